//! The files of release 833d06f that need a translation: logs of format 1, and records of scenarios.

use crate::observe::{self, Run};
use crate::release::Release;
use crate::{HARNESS, SERVERS};
use std::fs;
use std::path::{Path, PathBuf};

/// Every key with its value.
const KEYS: &str = "content/keys.txt";

const NOTHING_LOST: &str = "no acknowledged write is lost";

fn release() -> Release {
    Release::with(KEYS).remove(0)
}

fn unpack(test: &str) -> PathBuf {
    let release = release();
    release.unpack(HARNESS.directory(&release.scratch(test)))
}

/// Restores into the directory `new`, which it first removes.
fn restore(files: &Path, arguments: &str) -> Run {
    let _ = fs::remove_dir_all(files.join("new"));
    Run::of(files, &format!("restore {arguments} --id 1 --cluster test --data new"))
}

/// Returns the data that a restore writes, if it succeeds and prints a text.
#[track_caller]
fn restored(files: &Path, arguments: &str, text: &str) -> Vec<u8> {
    let Run { code, stdout, stderr } = restore(files, arguments);
    assert!(code == 0 && stdout.contains(text), "{arguments}: {code}\n{stdout}{stderr}");
    fs::read(files.join("new/snapshot-1-1.snap")).expect("a snapshot")
}

#[track_caller]
fn must_refuse(files: &Path, arguments: &str, expected: i32, text: &str) {
    let Run { code, stdout, stderr } = restore(files, arguments);
    assert!(code == expected && stderr.contains(text), "{arguments}: {code}\n{stdout}{stderr}");
    assert!(!files.join("new").exists(), "{arguments}: a directory was created");
}

/// Returns the names and contents of the files in a directory.
fn contents(directory: &Path) -> Vec<(PathBuf, Vec<u8>)> {
    let paths = fs::read_dir(directory).expect("a directory").flatten().map(|entry| entry.path());
    let mut contents: Vec<_> =
        paths.map(|path| (path.clone(), fs::read(path).expect("a file"))).collect();
    contents.sort();
    contents
}

#[test]
fn migrated_logs_have_every_key() {
    // n1 lags behind, and ends with a write that was never committed.
    let cases = [("single", 1), ("three/n1 three/n2 three/n3", 3)];
    for (directories, servers) in cases {
        let release = release();
        let mut cluster = SERVERS.prepare(&release.scratch(&format!("migrated-{servers}")), 1, &[]);
        let files = release.unpack(cluster.directory.clone());
        let read = || directories.split(' ').map(|name| contents(&files.join(name)));
        let before: Vec<_> = read().collect();
        restored(&files, &format!("{directories} --servers {servers}"), NOTHING_LOST);
        assert!(read().eq(before), "{directories}: a file has changed");

        cluster.set_data_directory(0, files.join("new"));
        cluster.start_server(0, &[]);
        let port = cluster.ports[cluster.leader()].clients;
        release.list(KEYS).must_hold(|section| observe::redis(port, &section.request));
    }
}

#[test]
fn every_majority_gives_the_same_data_and_a_minority_is_refused() {
    let files = unpack("majorities");
    let all = restored(&files, "three/n1 three/n2 three/n3 --servers 3", NOTHING_LOST);
    for two in ["three/n1 three/n2", "three/n3 three/n1"] {
        assert!(restored(&files, &format!("{two} --servers 3"), NOTHING_LOST) == all, "{two}");
    }
    must_refuse(&files, "three/n2 --servers 3", 65, "at least 2 of the 3 servers");
    must_refuse(&files, "three/n1 three/n1 --servers 3", 65, "only the log of n1;");
    must_refuse(&files, "three/n1 three/n2 --servers 4", 65, "at least 3 of the 4 servers");
    must_refuse(&files, "three/n1 three/n2 --servers 1", 64, "had at least 2: n1, n2");
    must_refuse(&files, "three/n1 three/n2", 64, "add --servers N");
    must_refuse(&files, "check.json --servers 3", 64, "only with logs of format 1");
    restored(&files, "three/n2 --servers 1", "may be lost: the logs name more than --servers 1");

    Release::all()[0].unpack(files.join("later"));
    must_refuse(&files, "three/n1 later/single --servers 3", 64, "later/single does not have");
}

#[test]
fn a_damaged_log_needs_consent_and_does_not_count() {
    let files = unpack("damaged");
    let segment = files.join("three/n2/segment-00000002.wal");
    let mut bytes = fs::read(&segment).expect("a segment");
    bytes[512 + 40] ^= 1;
    fs::write(&segment, bytes).expect("a writable file");
    must_refuse(&files, "three/n2 three/n3 --servers 3", 65, "add --accept-damage");
    restored(&files, "three/n2 three/n3 --servers 3 --accept-damage", "may be lost: the intact");
}

#[test]
fn serve_and_log_name_the_format_and_the_migration() {
    let files = unpack("refusals");
    let listen = "--peer-listen 127.0.0.1:0 --client-listen 127.0.0.1:0";
    let serve = format!("serve --id 1 --cluster orders --data single --stop-on-eof {listen}");
    for line in [&serve, "log single"] {
        let Run { code, stdout, stderr } = Run::of(&files, line);
        let text = stdout + &stderr;
        assert!(
            text.contains("log format 1") && text.contains("quorate restore OLD-DIR"),
            "{text}"
        );
        assert!(code == 65 && !text.contains("DAMAGED"), "{code}: {text}");
    }
}

#[test]
fn records_of_scenarios_agree_until_they_are_changed() {
    let files = unpack("records");
    for name in release().names_in("files/scenarios") {
        let Run { code, stdout, stderr } = Run::of(&files, &format!("replay scenarios/{name}"));
        assert!(code <= 1 && !stdout.contains("DIFFERS"), "{name}: {stdout}{stderr}");
    }
    let changed =
        release().text("files/scenarios/one_server.txt").replace("*commit=3", "*commit=2");
    let line = 1 + changed.lines().position(|line| line.contains("*commit=2")).expect("a change");
    fs::write(files.join("changed.txt"), changed).expect("a writable directory");
    let output = Run::output_of(&files, "replay changed.txt");
    assert!(output.contains(&format!("DIFFERS from the record in the file, from line {line}\n")));
}
