//! All output files of the checker follow one rule: links stay, and a pipe receives a stream.

use crate::session::Session;
use std::fs::{self, File};
use std::os::unix::fs::symlink;
use std::process::Command;
use std::{io, thread};

/// Command lines that end with an option for an output file. Some of them read that file first.
const LINES: &[&str] = &[
    "replay split-vote --html",
    "replay split-vote --mermaid",
    "replay split-vote --itf",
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

/// Command lines in which an output is an input or another output. `link` leads to `run.txt`.
const CLASHES: &[&str] = &[
    "check single --invariant own.tla --save own.tla",
    "check single --invariant own.cfg --itf own.tla",
    "check single --save new --coverage new",
    "simulate --steps 10 --invariant own.tla --save own.tla",
    "simulate --steps 10 --save new --html new",
    "ci --budget 1s --invariant own.tla --junit own.tla",
    "gate --budget 1s --junit counterexample.html",
    "explore run.txt --html link",
    "replay link --mermaid ./run.txt",
    "show leader_elected --from run.txt --save run.txt",
    "audit . --invariant own.tla --itf own.tla",
    "audit . --mermaid n1-000001.record",
    "audit --trace page.html --html page.html",
    #[cfg(feature = "servers")]
    "simulate-servers --seeds 1 --duration 100ms --progress new --save new",
];

#[test]
fn no_output_replaces_an_input_or_another_output() {
    let mut session = Session::new("output_clashes");
    session.write("own.tla", "Holds == TRUE");
    session.write("own.cfg", "INVARIANT Holds");
    session.write("run.txt", "scenario version=1\nsetting servers=3 network=faulty\nend\n");
    session.write("n1-000001.record", "a recording");
    session.write("page.html", "<!doctype html>");
    symlink("run.txt", session.directory.join("link")).expect("linked");

    for line in CLASHES {
        let run = session.run(line);
        assert!(run.stderr.contains("which this command also uses"), "{line}: {}", run.stderr);
        run.must_fail(64);
    }
}

#[test]
fn a_page_replaces_only_a_page_or_an_empty_file() {
    let mut session = Session::new("output_pages");
    session.write("notes.txt", "notes");
    for command in [
        "explore",
        "replay busy",
        "check single",
        "simulate --steps 10",
        "ci --budget 1s",
        "audit --trace absent",
    ] {
        let run = session.run(&format!("{command} --html notes.txt"));
        run.must_fail(64);
        assert!(run.stderr.contains("--html notes-2.html"), "{command}: {}", run.stderr);
        assert_eq!(session.read("notes.txt"), "notes");
    }

    session.write("empty", "");
    session.write("old.html", "<!DOCTYPE html>");
    for file in ["empty", "empty", "old.html", "notes-2.html", "/dev/null"] {
        assert_eq!(session.run(&format!("explore --html {file}")).code, Some(0), "{file}");
    }
}
