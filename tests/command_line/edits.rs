//! The commands with which a user judges an edit of the core. The step `edits` runs them on real edits.

use crate::session::{Run, Session, next_commands, quorate};
use quorate_support::{Signal, signal};
use std::fs;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

fn run_in(directory: &Path, mut command: Command, line: &str) -> Run {
    command.args(line.split(' ')).current_dir(directory);
    let run = Run::of(&command.output().expect("the command was built"));
    next_commands::must_be_accepted(&run.stdout, directory);
    run
}

fn in_github_actions() -> Command {
    let mut command = quorate();
    command.env("GITHUB_ACTIONS", "true");
    command
}

#[test]
fn a_violation_has_a_diagram_and_a_command_that_repeats_it() {
    let mut session = Session::new("edits_violated");
    session.write("short.tla", r"Short == \A i \in Server : Len(log[i]) < 3");
    let line = "ci --property end-to-end --invariant short.tla";
    let run = run_in(&session.directory, in_github_actions(), line);
    assert_eq!(run.code, Some(1), "{}{}", run.stdout, run.stderr);
    assert!(run.stdout.contains(": candidate of term 1"), "{}", run.stdout);
    assert!(!run.stdout.contains("own rules"), "the first simulation refutes it: {}", run.stdout);
    assert!(session.read("counterexample.html").contains("\"frames\":"));

    let annotations = Vec::from_iter(run.stdout.lines().filter(|line| line.starts_with("::")));
    assert!(annotations.len() == 2 && annotations[0].contains("VIOLATED"), "{annotations:?}");

    let next = run.stdout.lines().find_map(|line| line.strip_prefix("  next       quorate "));
    let again = session.run(next.expect("a command"));
    assert!(again.stdout.contains("VIOLATED Short"), "{}{}", again.stdout, again.stderr);
}

#[test]
fn whole_rounds_pass_without_a_claim_of_safety() {
    let session = Session::new("edits_rounds");
    let line = "ci --property end-to-end --rounds 1";
    let run = run_in(&session.directory, in_github_actions(), line);
    assert_eq!(run.code, Some(0), "{}{}", run.stdout, run.stderr);
    let rules = "\n  own rules  9 short checks found no violation";
    for expected in ["\nPASSED 1 round: no violation found", "cargo prove-core", rules] {
        assert!(run.stdout.contains(expected), "{expected}: {}", run.stdout);
    }
    let after_first_simulation = run.stdout.lines().nth(2).unwrap_or_default();
    assert!(after_first_simulation.starts_with("  own rules  2 short checks"), "{}", run.stdout);
    for unwanted in ["safe", "EXHAUSTED", "::warning", "seed-2"] {
        assert!(!run.stdout.contains(unwanted), "{unwanted}: {}", run.stdout);
    }
}

#[test]
fn rounds_that_cannot_run_never_pass() {
    let mut session = Session::new("edits_no_rounds");
    let line = "ci --property end-to-end --rounds 1 --budget 1ms";
    assert_eq!(run_in(&session.directory, quorate(), line).code, Some(2));
    session.must_refuse(&["ci --property end-to-end --rounds 0", "ci --rounds 1"]);
}

#[test]
fn a_gate_that_is_stopped_never_passes_and_names_the_rounds_that_have_ended() {
    let session = Session::new("edits_gate");
    let mut command = quorate();
    command.args("ci --property end-to-end --rounds 1 --exhaust --threads 2".split(' '));
    command.current_dir(&session.directory).stdout(Stdio::piped());
    let mut gate = command.spawn().expect("the command was built");

    let mut report = String::new();
    for line in BufReader::new(gate.stdout.take().unwrap()).lines().map(Result::unwrap) {
        // This is the last row of the round.
        if line.starts_with("rare-inputs-5/seed-1 ") {
            signal(Signal::TERM, gate.id());
        }
        report += &format!("{line}\n");
    }

    assert_eq!(gate.wait().unwrap().code(), Some(2), "{report}");
    let next = "  next       quorate ci --property end-to-end --threads 2 --rounds 1\n";
    for expected in ["\nINCOMPLETE: no violation found", " of 161 are exhausted", next] {
        assert!(report.contains(expected), "{expected}: {report}");
    }
}

#[test]
fn a_promise_that_cannot_be_kept_is_refused_with_a_remedy() {
    let mut session = Session::new("edits_no_promise");
    session.write("mine.tla", "Mine == TRUE");
    for (line, remedy) in [
        ("ci --exhaust", "ci --exhaust --property end-to-end --rounds 7"),
        (
            "ci --property end-to-end --rounds 7 --exhaust --invariant mine.tla",
            "ci --property end-to-end --rounds 7 --invariant mine.tla",
        ),
    ] {
        let run = session.run(line);
        run.must_fail(64);
        assert!(run.stderr.ends_with(&format!("; try quorate {remedy}\n")), "{}", run.stderr);
    }
}

#[test]
fn a_sweep_beyond_its_budget_is_incomplete() {
    let session = Session::new("edits_incomplete");
    let line = "ci --property end-to-end --budget 1e-9s --junit junit.xml";
    let run = run_in(&session.directory, quorate(), line);
    assert_eq!(run.code, Some(2), "{}{}", run.stdout, run.stderr);
    for expected in ["\nINCOMPLETE: no violation found", "exhausted  no model", "\n  never ran  "] {
        assert!(run.stdout.contains(expected), "{expected}: {}", run.stdout);
    }
    assert!(run.stdout.contains("\n  own rules  INCOMPLETE: "), "{}", run.stdout);
    assert!(!run.stdout.contains("safe"), "{}", run.stdout);
    assert!(session.read("junit.xml").contains("name=\"3of4/change+read\""));
    // The GitHub action takes this text for a check that has passed.
    assert!(!session.read("junit.xml").contains("\"></testcase>"));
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
    session.must_refuse(&["simulate --property end-to-end --formulas", "ci --property VoteOnce"]);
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
        "ci --property end-to-end --budget 1ms",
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
