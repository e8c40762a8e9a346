//! The commands with which a user judges an edit of the core. The step `edits` runs them on real edits.

use crate::session::{Run, Session, next_commands, quorate};
use std::fs;
use std::path::Path;
use std::process::Command;

fn run_in(directory: &Path, mut command: Command, line: &str) -> Run {
    command.args(line.split(' ')).current_dir(directory).env_remove("GITHUB_STEP_SUMMARY");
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

#[test]
fn a_command_warns_in_a_clone_with_another_core() {
    let session = Session::new("edits_clone");
    let core = session.directory.join("src/core");
    fs::create_dir_all(&core).unwrap();
    for entry in Path::new(env!("CARGO_MANIFEST_DIR")).join("src/core").read_dir().unwrap() {
        let entry = entry.unwrap();
        if let Ok(text) = fs::read_to_string(entry.path()) {
            fs::write(core.join(entry.file_name()), text.replace('\n', "\r\n")).unwrap();
        }
    }
    let check = || run_in(&core, quorate(), "check small --servers 1");
    assert!(!check().stderr.contains("warning"), "line ends are no edit");

    fs::write(core.join("read.rs"), "// edited").unwrap();
    let run = check();
    assert_eq!(run.code, Some(0));
    for expected in ["src/core/read.rs differs", "try cargo quorate check small --servers 1\n"] {
        assert!(run.stderr.contains(expected), "{}", run.stderr);
    }
    assert_eq!(run_in(&core, quorate(), "list").stderr, "");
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
