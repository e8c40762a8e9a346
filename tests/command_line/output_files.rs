//! All output files of the checker follow one rule: links stay, and a pipe receives a stream.

use crate::session::Session;
use std::fs::{self, File};
use std::os::unix::fs::symlink;
use std::process::Command;
use std::{io, thread};

/// Command lines that end with an option for an output file. Some of them read that file first.
const LINES: &[&str] = &[
    "replay figure-8 --html",
    "replay figure-8 --mermaid",
    "replay figure-8 --itf",
    "show leader_elected --save",
    "simulate --steps 100 --coverage",
    #[cfg(feature = "servers")]
    "simulate-servers --seeds 1 --duration 100ms --progress",
];

#[test]
fn the_target_of_a_link_is_replaced() {
    let mut session = Session::new("output_links");
    for (number, line) in LINES.iter().enumerate() {
        let link = session.directory.join(format!("link-{number}"));
        let target = session.directory.join(format!("target-{number}"));
        symlink(&target, &link).expect("linked");

        let run = session.run(&format!("{line} link-{number}"));
        let is_written = fs::metadata(&target).is_ok_and(|file| file.len() > 0);
        assert!(link.is_symlink() && is_written, "{line}: {}", run.stderr);
    }
}

#[test]
fn a_named_pipe_receives_the_output() {
    let mut session = Session::new("output_pipes");
    let pipe = session.directory.join("pipe");
    assert!(Command::new("mkfifo").arg(&pipe).status().expect("started").success());

    for line in LINES {
        // While this end is open, the reader neither waits for a writer nor sees the end.
        let keeper = File::options().read(true).write(true).open(&pipe).expect("opened");
        let reading = File::open(&pipe).expect("opened");
        let reader = thread::spawn(|| io::read_to_string(reading).expect("readable"));

        let run = session.run(&format!("{line} pipe"));
        drop(keeper);
        assert_ne!(reader.join().expect("it has read"), "", "{line}: {}", run.stderr);
    }
}
