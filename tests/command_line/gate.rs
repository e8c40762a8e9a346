//! `quorate gate` on the unchanged core. The steps `gate` and `edits` run all of it, and on real edits.

use crate::edits::run_in;
use crate::session::{Run, Session, quorate};
use quorate_support::{Signal, signal};
use std::io::{BufRead, BufReader};
use std::process::Stdio;

/// Leaves out the features whose checks of liveness take longest.
const FEW_FEATURES: &str = "--leave-out change,two-changes,joint,learner,command,crash";

fn in_github_actions(session: &Session, line: &str) -> Run {
    let mut command = quorate();
    command.env("GITHUB_ACTIONS", "true").env("GITHUB_STEP_SUMMARY", "summary.md");
    run_in(&session.directory, command, line)
}

#[test]
fn a_violation_has_a_diagram_and_a_command_that_repeats_it() {
    let mut session = Session::new("gate_violated");
    session.write("short.tla", r"Short == \A i \in Server : Len(log[i]) < 3");
    let run = in_github_actions(&session, "gate --invariant short.tla");
    assert_eq!(run.code, Some(1), "{}{}", run.stdout, run.stderr);
    assert!(run.stdout.starts_with("simulation-3/seed-0:\n"), "{}", run.stdout);
    assert!(run.stdout.contains(": candidate of term 1"), "{}", run.stdout);
    assert!(session.read("counterexample.html").contains("\"frames\":"));

    let annotations = Vec::from_iter(run.stdout.lines().filter(|line| line.starts_with("::")));
    assert!(annotations.len() == 1 && annotations[0].contains("VIOLATED"), "{annotations:?}");

    let next = run.stdout.lines().find_map(|line| line.strip_prefix("  next       quorate "));
    let again = session.run(next.expect("a command"));
    assert!(again.stdout.contains("VIOLATED Short"), "{}{}", again.stdout, again.stderr);
}

#[test]
fn a_pass_fits_on_one_screen_and_names_what_was_left_out() {
    let session = Session::new("gate_rounds");
    let run = in_github_actions(&session, &format!("gate --rounds 1 --no-exhaust {FEW_FEATURES}"));
    assert_eq!(run.code, Some(0), "{}{}", run.stdout, run.stderr);

    let verdict = "PASSED without change, two-changes, joint, learner, command, crash, and with only \
                   1 of 7 rounds, and without small-cluster and the other large";
    assert!(run.stdout.starts_with(verdict), "{}", run.stdout);
    assert!(session.read("summary.md").starts_with(&format!("### quorate: {verdict}")));
    let rules = "own rules  9 short checks found no violation";
    for row in ["exhausted ", "liveness ", "simulated ", "not seen ", rules, "proof "] {
        assert!(run.stdout.contains(&format!("\n  {row}")), "{row}: {}", run.stdout);
    }
    for unwanted in ["safe", "EXHAUSTED", "::warning", "seed-"] {
        assert!(!run.stdout.contains(unwanted), "{unwanted}: {}", run.stdout);
    }
    let lines_of_80_columns = run.stdout.lines().map(|line| line.len().div_ceil(80));
    assert!(lines_of_80_columns.sum::<usize>() <= 24, "{}", run.stdout);
}

#[test]
fn a_log_gets_a_line_when_a_phase_begins() {
    let session = Session::new("gate_phases");
    session.write("one.tla", r"One == \A i \in Server : currentTerm[i] < 1");
    let mut command = quorate();
    command.args(["gate", "--invariant", "one.tla"]).current_dir(&session.directory);
    let log = String::from_utf8(command.output().unwrap().stderr).unwrap();
    assert!(log.lines().any(|line| line.ends_with(" s: 0 %, a short simulation")), "{log}");
}

#[test]
fn a_formula_that_no_check_has_tested_is_no_pass() {
    let session = Session::new("gate_untested");
    session.write("idle.tla", "Idle == Len(committed) > 9999 => Len(committed) > 0");
    let line =
        format!("gate --rounds 1 --no-exhaust {FEW_FEATURES} --allow-timeout --invariant idle.tla");
    let run = run_in(&session.directory, quorate(), &line);
    assert_eq!(run.code, Some(2), "{}{}", run.stdout, run.stderr);
    assert!(run.stdout.contains("\n  unchecked  Idle: "), "{}", run.stdout);
}

#[test]
fn the_verdict_says_that_small_cluster_takes_no_formula() {
    let session = Session::new("gate_formula");
    session.write("mine.tla", "Mine == TRUE");
    let run = run_in(&session.directory, quorate(), "gate --budget 1e-9s --invariant mine.tla");
    let verdict = run.stdout.lines().next().unwrap_or_default();
    assert!(verdict.contains("small-cluster gets only the built-in properties"), "{verdict}");
}

#[test]
fn the_verdict_repeats_what_is_left_out() {
    let mut session = Session::new("gate_left_out");
    let run =
        session.run("gate --budget 1e-9s --leave-out two-changes,change --leave-out convergence");
    let verdict = "INCOMPLETE without change, two-changes, convergence: ";
    assert!(run.stdout.starts_with(verdict), "{}", run.stdout);
    let run = session.run("gate --budget 1e-9s --leave-out crash");
    assert!(run.stdout.starts_with("INCOMPLETE without crash, and without small-cluster: "));
    session.run("gate --leave-out chnage").must_fail(64);
}

#[test]
fn the_gate_has_no_other_name() {
    let mut session = Session::new("gate_refused");
    let options = ["ci --property end-to-end", "ci --rounds 1", "ci --exhaust", "gate --rounds 0"];
    session.must_refuse(&options);
}

#[test]
fn a_gate_that_is_stopped_never_passes_and_names_the_rounds_that_have_ended() {
    let session = Session::new("gate_stopped");
    let mut command = quorate();
    command
        .args(format!("gate -v {FEW_FEATURES} --rounds 1 --threads 2 --allow-timeout").split(' '));
    command.current_dir(&session.directory).stdout(Stdio::piped()).stderr(Stdio::null());
    let mut gate = command.spawn().expect("the command was built");

    let mut report = String::new();
    for line in BufReader::new(gate.stdout.take().unwrap()).lines().map(Result::unwrap) {
        // This is the last check of liveness, which follows the round.
        if line.starts_with("live-2of2/deposed+read+transfer ") {
            signal(Signal::TERM, gate.id());
        }
        report += &format!("{line}\n");
    }

    assert_eq!(gate.wait().unwrap().code(), Some(2), "{report}");
    let next = " --threads 2 --allow-timeout --no-exhaust --rounds 1\n";
    for expected in [" EXHAUSTED ", "but the gate was interrupted\n", next] {
        assert!(report.contains(expected), "{expected}: {report}");
    }
    let unwrapped = Vec::from_iter(report.split_whitespace()).join(" ");
    assert!(unwrapped.contains(", but only "), "{report}");
}

#[test]
fn a_gate_beyond_its_budget_is_incomplete() {
    let session = Session::new("gate_incomplete");
    for options in ["", " --no-exhaust --longer", " --allow-timeout"] {
        let line = format!("gate --budget 1e-9s --junit junit.xml{options}");
        let run = run_in(&session.directory, quorate(), &line);
        assert_eq!(run.code, Some(2), "{}{}", run.stdout, run.stderr);
        for expected in ["but the budget has ended\n", "exhausted  no model", " --budget 1m\n"] {
            assert!(run.stdout.contains(expected), "{expected}: {}", run.stdout);
        }
        assert!(run.stdout.contains("\n  own rules  INCOMPLETE: "), "{}", run.stdout);
        assert!(session.read("junit.xml").contains("name=\"3of4/change+read\""));
        assert!(!session.read("junit.xml").contains("\"></testcase>"), "no check has passed");
    }
}
