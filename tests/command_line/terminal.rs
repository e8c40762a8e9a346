//! Reports fit a terminal, and say the same as in a pipe.

use crate::session::next_commands::suggested;
use crate::session::{Session, quorate};
use nix::pty::{Winsize, openpty};
use std::fs::File;
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Command, Stdio};

/// Marks the end of the output. Children of other tests may inherit a terminal and keep it open.
const END: &str = "the command has ended";

/// An invariant that the first leader violates.
const EMPTY_LOGS: &str = r"Empty == \A i \in Server : Len(log[i]) = 0";

/// Connects standard output or standard error of a command.
type Stream = fn(&mut Command, Stdio) -> &mut Command;

/// Runs a line with one of its streams on a terminal, and returns what appears there.
fn on_terminal(line: &str, columns: u16, stream: Stream) -> String {
    on_terminal_in(Path::new("."), line, columns, stream)
}

/// Like [`on_terminal`], for a command that uses the files of a directory.
fn on_terminal_in(directory: &Path, line: &str, columns: u16, stream: Stream) -> String {
    let size = Winsize { ws_row: 24, ws_col: columns, ws_xpixel: 0, ws_ypixel: 0 };
    let terminal = openpty(&size, None).expect("a terminal");
    let mut command = quorate();
    command.args(line.split(' ')).current_dir(directory).env("NO_COLOR", "1");
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    stream(&mut command, terminal.slave.try_clone().expect("a descriptor").into());

    let screen = BufReader::new(File::from(terminal.master));
    let reader = std::thread::spawn(move || {
        let mut text = String::new();
        for line in screen.lines() {
            let line = line.expect("text");
            if line.ends_with(END) {
                break;
            }
            text.push_str(&line);
            text.push('\n');
        }
        text
    });
    command.status().expect("the command was built");
    let end = format!("{END}\n");
    File::from(terminal.slave).write_all(end.as_bytes()).expect("written");
    reader.join().expect("the terminal can be read")
}

#[test]
fn reports_fit_and_keep_their_words() {
    let mut session = Session::new("terminal_reports");
    for line in ["help", "list", "replay failover", "replay figure-8"] {
        let piped = session.run(line).stdout;
        let shown = on_terminal(line, 80, Command::stdout);
        let commands = suggested(&piped);
        for row in shown.lines().filter(|row| row.chars().count() > 80) {
            assert!(commands.iter().any(|command| row.ends_with(*command)), "{line}: {row}");
        }
        assert!(shown.split_whitespace().eq(piped.split_whitespace()), "{shown}");
    }
}

#[test]
fn notes_fit_but_an_error_is_one_line() {
    let notes = on_terminal("check small --elections 0", 40, Command::stderr);
    assert!(notes.contains("checking small --elections 0: servers 3,\n  terms "), "{notes}");
    assert_eq!(on_terminal("history", 40, Command::stderr).lines().count(), 1);
}

#[test]
fn commands_scripts_and_json_are_not_wrapped() {
    let mut session = Session::new("terminal_whole");
    let line = "simulate --servers 3 --steps 100 --faults none --threads 1";
    let report = on_terminal(line, 40, Command::stdout);
    assert_eq!(suggested(&report), [format!("{line} --seed 2")]);

    let script = on_terminal("completions fish", 40, Command::stdout);
    assert_eq!(script, session.run("completions fish").stdout);

    let line = "check small --elections 0 --format json";
    let json = on_terminal(line, 10, Command::stdout);
    assert_eq!(json.lines().count(), session.run(line).stdout.lines().count(), "{json}");
}

#[test]
fn a_junit_file_does_not_depend_on_the_terminal() {
    let session = Session::new("terminal_junit");
    session.write("empty.tla", EMPTY_LOGS);
    let line = "gate --invariant empty.tla --threads 1 --junit junit.xml";
    let shown = on_terminal_in(&session.directory, line, 30, Command::stdout);
    assert!(shown.contains("VIOLATED Empty: the formula is\n"), "{shown}");

    let junit = session.read("junit.xml");
    assert!(junit.contains("VIOLATED Empty: the formula is false for i = n"), "{junit}");
}

#[test]
fn a_scenario_that_ci_prints_can_be_replayed() {
    let mut session = Session::new("terminal_scenario");
    session.write("empty.tla", EMPTY_LOGS);
    let line = "ci --invariant empty.tla --threads 1";
    let shown = on_terminal_in(&session.directory, line, 30, Command::stdout);
    let start = shown.find("scenario version=").expect(&shown);
    let (steps, _) = shown[start..].split_once("\nend\n").expect(&shown);

    session.write("copied.txt", format!("{steps}\nend\n"));
    let run = session.run("replay copied.txt");
    assert!(run.stdout.contains("VIOLATED Empty"), "{}{}", run.stdout, run.stderr);
}

#[test]
fn the_gate_shows_a_bar_instead_of_a_line_for_each_phase() {
    let session = Session::new("terminal_gate");
    session.write("empty.tla", EMPTY_LOGS);
    let line = "gate --invariant empty.tla";
    let shown = on_terminal_in(&session.directory, line, 80, Command::stderr);
    assert!(shown.contains("[                    ]   0 % after "), "{shown:?}");
    assert!(!shown.contains(" %, "), "{shown:?}");
}
