//! What commands do for a user who edits the core. The tests of `quorate gate` have their own file.

use crate::session::{Run, Session, next_commands, quorate};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

pub(crate) fn run_in(directory: &Path, mut command: Command, line: &str) -> Run {
    command.args(line.split(' ')).current_dir(directory);
    let run = Run::of(&command.output().expect("the command was built"));
    next_commands::must_be_accepted(&run.stdout, directory);
    run
}

#[test]
fn an_end_to_end_check_compares_no_counts() {
    let mut session = Session::new("edits_counts");
    assert!(session.run("check small --property VoteOnce").stdout.contains("as expected"));
    let run = session.run("check small --property end-to-end");
    assert!(run.code == Some(0) && !run.stdout.contains("as expected"), "{}", run.stdout);
}

#[test]
fn an_end_to_end_simulation_looks_past_local_rules() {
    let mut session = Session::new("edits_simulate");
    let mut is_end_to_end = |option: &str| {
        let line = format!("simulate --faults wipes --episode 100 --format json {option}");
        let report: serde_json::Value = serde_json::from_str(&session.run(&line).stdout).unwrap();
        let property = report["violation"]["property"].as_str().expect("a violation");
        quorate_specification::properties::find(property).is_some_and(|found| found.end_to_end)
    };
    assert!(!is_end_to_end(""));
    assert!(is_end_to_end("--property end-to-end"));
    session.must_refuse(&["simulate --property end-to-end --formulas"]);
}

/// Copies the core into the folder of a session, with the line ends of Windows. Returns its folder.
fn clone_core(session: &Session) -> PathBuf {
    let core = session.directory.join("src/core");
    fs::create_dir_all(&core).unwrap();
    for entry in Path::new(env!("CARGO_MANIFEST_DIR")).join("src/core").read_dir().unwrap() {
        let entry = entry.unwrap();
        if let Ok(text) = fs::read_to_string(entry.path()) {
            fs::write(core.join(entry.file_name()), text.replace('\n', "\r\n")).unwrap();
        }
    }
    core
}

#[test]
fn counts_are_recorded_only_in_the_surrounding_clone() {
    let session = Session::new("edits_counts_of_clone");
    let core = clone_core(&session);
    fs::create_dir_all(session.directory.join("models/checker")).unwrap();
    session.write("models/checker/counts.txt", "# counts\n");

    let line = "check small --update-counts";
    assert_eq!(run_in(&core, quorate(), line).code, Some(0));
    assert!(session.read("models/checker/counts.txt").starts_with("# counts\nsmall fast "));
    run_in(Path::new("/"), quorate(), line).must_fail(64);
}

#[test]
fn no_command_gives_a_verdict_in_a_clone_with_another_core() {
    let mut session = Session::new("edits_clone");
    fs::write(clone_core(&session).join("read.rs"), "// edited").unwrap();
    for line in [
        "check small --servers 1",
        "check small --servers 1 --continue",
        "show leader_elected --model small",
        "simulate --steps 10",
        #[cfg(feature = "servers")]
        "simulate-servers --seeds 1 --duration 1s",
        "replay run.txt",
        "inductive --states 1",
        "ci --budget 1ms",
        "gate --budget 1ms",
    ] {
        let run = session.run(line);
        run.must_fail(64);
        assert!(run.stderr.contains("src/core/read.rs differs"), "{}", run.stderr);
        assert!(run.stderr.ends_with(&format!(" {line}\n")), "{}", run.stderr);
    }

    assert_eq!(session.run("list").stderr, "");
    let explored = session.run("explore --html page.html");
    assert_eq!(explored.code, Some(0), "{}", explored.stderr);
    assert!(explored.stderr.contains("warning: this command checks"), "{}", explored.stderr);
}

#[test]
fn added_and_deleted_modules_change_the_core_but_line_ends_do_not() {
    let mut session = Session::new("edits_modules");
    let core = clone_core(&session);
    let line = "check small --servers 1";

    // The compiler does not read a file without its `mod` line either.
    fs::write(core.join("lease.rs"), "// new").unwrap();
    let run = session.run(line);
    assert!(run.code == Some(0) && !run.stderr.contains("warning"), "{}", run.stderr);

    session.write("src/core/lib.rs", session.read("src/core/lib.rs") + "mod lease;");
    session.run(line).must_fail(64);

    fs::remove_file(clone_core(&session).join("read.rs")).unwrap();
    session.run(line).must_fail(64);
}

#[test]
fn the_remedy_for_another_core_fits_the_folder_and_a_stale_build() {
    let session = Session::new("edits_remedy");
    let core = clone_core(&session);
    fs::write(core.join("read.rs"), "// edited").unwrap();
    let remedy = |directory: &Path, command: Command| {
        let refusal = run_in(directory, command, "check").stderr;
        refusal.split_once(", try ").expect(&refusal).1.to_owned()
    };

    assert_eq!(remedy(&session.directory, quorate()), "cargo quorate check\n");
    let below = remedy(&core, quorate());
    assert!(below.starts_with("cargo run --manifest-path ../../Cargo.toml --profile "), "{below}");

    let mut by_cargo = quorate();
    by_cargo.env("CARGO_PKG_NAME", "quorate");
    let stale = remedy(&session.directory, by_cargo);
    assert_eq!(stale, "touch src/core/lib.rs && cargo quorate check\n");
}

#[test]
fn hints_name_the_cargo_command_that_started_the_program() {
    let session = Session::new("edits_hints");
    let program = session.directory.join("release/quorate");
    fs::create_dir_all(program.parent().unwrap()).unwrap();
    fs::hard_link(quorate().get_program(), &program).unwrap();
    let hint = |package: &str| {
        let mut command = Command::new(&program);
        command.env("CARGO_PKG_NAME", package);
        run_in(&session.directory, command, "chek").stderr
    };
    assert!(hint("quorate").contains("try cargo run --release "), "{}", hint("quorate"));
    assert!(hint("another").ends_with("try quorate check\n"), "{}", hint("another"));
}
