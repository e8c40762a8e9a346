//! Tests of the rule for output files, with links and pipes in a scratch directory.

use super::{Destination, PRIVATE, PUBLIC, Replacement, write};
use std::fs::{self, File, Permissions};
use std::io::{self, ErrorKind, Write};
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileTypeExt, PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::{self, Command};
use std::thread;

/// An empty directory, which is removed at the end of a test.
struct Scratch(PathBuf);

impl Scratch {
    fn new(name: &str) -> Scratch {
        let path = std::env::temp_dir().join(format!("quorate-output-{name}-{}", process::id()));
        fs::create_dir_all(&path).expect("created");
        Scratch(path.canonicalize().expect("it exists"))
    }

    fn at(&self, name: &str) -> PathBuf {
        self.0.join(name)
    }

    fn count(&self) -> usize {
        fs::read_dir(&self.0).expect("readable").count()
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

fn read(path: &Path) -> String {
    fs::read_to_string(path).expect("readable")
}

fn mode(path: &Path) -> u32 {
    fs::metadata(path).expect("it exists").permissions().mode() & 0o777
}

#[test]
fn links_stay_and_their_target_is_replaced_with_its_permissions() {
    let scratch = Scratch::new("links");
    fs::create_dir(scratch.at("volume")).expect("created");
    symlink("volume/second", scratch.at("first")).expect("linked");
    symlink("target", scratch.at("volume/second")).expect("linked");
    let target = scratch.at("volume/target");

    write(&scratch.at("first"), b"old", PRIVATE).expect("the target need not exist");
    assert_eq!(mode(&target), 0o600);

    fs::set_permissions(&target, Permissions::from_mode(0o640)).expect("permitted");
    let reader = File::open(&target).expect("it exists");
    write(&scratch.at("first"), b"new", PUBLIC).expect("written");
    assert_eq!(read(&target), "new");
    assert_eq!(mode(&target), 0o640);
    assert_eq!(io::read_to_string(reader).expect("readable"), "old");
    assert!(scratch.at("first").is_symlink() && scratch.at("volume/second").is_symlink());
}

#[test]
fn a_named_pipe_receives_the_data_and_stays() {
    let scratch = Scratch::new("pipe");
    let pipe = scratch.at("pipe");
    assert!(Command::new("mkfifo").arg(&pipe).status().expect("started").success());
    symlink("pipe", scratch.at("link")).expect("linked");

    let reader = thread::spawn(move || read(&pipe));
    write(&scratch.at("link"), b"data", PUBLIC).expect("written");
    assert!(fs::metadata(scratch.at("link")).expect("it exists").file_type().is_fifo());
    assert_eq!(reader.join().expect("it has read"), "data");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "reads /proc")]
fn a_file_behind_a_descriptor_keeps_its_earlier_content() {
    let scratch = Scratch::new("descriptor");
    let mut log = File::options().create(true).append(true).open(scratch.at("log")).expect("open");
    symlink(format!("/proc/self/fd/{}", log.as_raw_fd()), scratch.at("link")).expect("linked");

    log.write_all(b"before ").expect("written");
    write(&scratch.at("link"), b"data", PUBLIC).expect("written");
    log.write_all(b" after").expect("written");
    assert_eq!(read(&scratch.at("log")), "before data after");
}

#[test]
fn paths_that_lead_to_no_file_are_refused() {
    let scratch = Scratch::new("refusals");
    symlink("loop", scratch.at("loop")).expect("linked");
    symlink("unmounted/file", scratch.at("dangling")).expect("linked");
    let refusal = |name| Destination::of(&scratch.at(name)).expect_err(name);

    assert_eq!(refusal(".").kind(), ErrorKind::IsADirectory);
    assert_eq!(refusal("new/").kind(), ErrorKind::IsADirectory);
    assert!(refusal("loop").to_string().ends_with("check the path and its links"));
    let remedy = format!("create the directory {}", scratch.at("unmounted").display());
    assert!(refusal("dangling").to_string().ends_with(&remedy));
}

#[test]
fn writers_share_no_temporary_file_and_leave_none() {
    let scratch = Scratch::new("writers");
    let target = scratch.at("target");
    fs::write(scratch.at(".quorate-0.tmp"), "of a killed process").expect("written");

    let slow = Replacement::create(&target, PRIVATE).expect("created");
    slow.file().write_all(b"slow").expect("written");
    write(&target, b"fast", PUBLIC).expect("written");
    drop(Replacement::create(&target, PRIVATE).expect("created"));
    assert_eq!(read(&target), "fast");

    slow.commit().expect("its file is still there");
    assert_eq!(read(&target), "slow");
    assert_eq!(scratch.count(), 1);
}
