//! JSON reports, JUnit and log lines, compared with real output.

use crate::fields::Fields;
use crate::page::{Page, code, first_word};
use crate::{HARNESS, assert_same, output, scenarios};
use quorate_specification::{Scenario, frames};
use serde_json::{Value, json};
use std::fs;
use std::path::Path;

const PAGE: Page = Page(include_str!("../../src/guide/reference_reports.md"));

// The tables that stand beside their code.
const CHECKER: Page = Page(include_str!("../../models/checker/README.md"));
const INDUCTIVE: Page = Page(include_str!("../../models/checker/inductive/README.md"));

/// Runs a subcommand, checks its exit code, and returns its report.
#[track_caller]
fn report(directory: &Path, arguments: &str, code: i32) -> Value {
    let text = output(directory, &format!("{arguments} --format json"), code);
    serde_json::from_str(&text).expect("JSON")
}

/// Writes a file with a vacuous implication, and adds it to some arguments.
fn with_vacuous_invariant(directory: &Path, arguments: &str) -> String {
    fs::write(directory.join("mine.tla"), r"P == TRUE /\ (FALSE => TRUE)").expect("a folder");
    format!("{arguments} --invariant mine.tla")
}

/// Writes a file with a property that no state satisfies, and adds it to some arguments.
fn with_false_invariant(directory: &Path, arguments: &str) -> String {
    fs::write(directory.join("false.tla"), "P == FALSE").expect("a folder");
    format!("{arguments} --invariant false.tla")
}

#[test]
fn check_and_coverage() {
    let directory = HARNESS.directory("check");
    let mine = with_vacuous_invariant(&directory, "small --servers 1");
    let check = |options, code| report(&directory, &format!("check {options} --threads 1"), code);
    let mut samples = vec![
        check("pair", 0),
        check("pair --search covering", 0),
        check("small --servers 2 --search product", 0),
        check(&mine, 0),
        check("small --servers 1 --continue", 0),
        check("small --servers 1 --convergence", 0),
        check("small --servers 1 --refinement yes --formulas --coverage coverage.json", 0),
        check("small --servers 1 --validate --search disk --checkpoint states", 0),
        check("small --servers 1 --wipes 1", 1),
    ];
    // A short counterexample lacks most parts of a frame. The examples of scenarios have them.
    for text in scenarios::examples() {
        let frames = frames(&Scenario::parse(text).expect("a scenario")).expect("a run");
        samples.push(json!({ "violation": { "frames": frames } }));
    }
    Fields::of(PAGE, "Check").assert_describes(&samples);

    let coverage = report(&directory, "coverage coverage.json", 1);
    Fields::of(PAGE, "Coverage").assert_describes(&[coverage]);
}

#[test]
fn quorum_without_leader() {
    let sample = report(Path::new("."), "check quorum-without-leader", 1);
    let mut fields = Fields::of(CHECKER, "Report of quorum-without-leader");
    // Only the first of the three registers violates the property.
    fields.remove_below("with_leader.violation");
    fields.remove_below("with_write_back.violation");
    fields.assert_describes(&[sample]);
}

#[test]
fn inductive() {
    Fields::of(INDUCTIVE, "Report").assert_describes(&[
        report(Path::new("."), "inductive --states 5 --threads 1", 0),
        report(Path::new("."), "inductive --without ack_seen --states 2000 --threads 1", 1),
    ]);
}

#[test]
fn simulate() {
    let directory = HARNESS.directory("simulate");
    Fields::of(PAGE, "Simulate").assert_describes(&[
        report(&directory, "simulate --steps 50 --formulas --coverage coverage.json", 0),
        report(
            &directory,
            &with_vacuous_invariant(&directory, "simulate --steps 50 --checks steps"),
            0,
        ),
        report(&directory, "simulate --seed 3 --faults loss,wipes --steps 50000 --threads 1", 1),
    ]);
}

#[cfg(feature = "servers")]
#[test]
fn simulate_servers() {
    let sample = report(Path::new("."), "simulate-servers --seeds 1 --servers 1 --duration 1s", 0);
    // Correct servers violate nothing. A unit test compares this file with the rendering of a
    // constructed violation.
    let violation = include_str!("../../src/cli/verify/simulate_servers/violation.json");
    let violation: Value = serde_json::from_str(violation).expect("JSON");
    Fields::of(PAGE, "Simulate-servers")
        .assert_describes(&[sample, json!({ "violation": violation })]);
}

#[cfg(feature = "servers")]
#[test]
fn audit_and_log_lines() {
    let mut cluster = crate::SERVERS.prepare("audit", 1, &["--log-format", "json"]);
    cluster.is_recorded = true;
    cluster.start_all();
    cluster.stop(0);

    let recordings = cluster.recordings();
    let audit = |line: &str, code| report(&recordings, line, code);
    Fields::of(PAGE, "Audit").assert_describes(&[
        audit("audit .", 0),
        audit(&with_vacuous_invariant(&recordings, "audit ."), 0),
        audit(&with_false_invariant(&recordings, "audit ."), 1),
    ]);

    // Warnings have more fields, and depend on the machine.
    let lines = cluster.lines(0);
    let lines = lines.lines().map(|line| serde_json::from_str::<Value>(line).expect("JSON"));
    let lines: Vec<Value> = lines.filter(|line| line["level"] == "INFO").collect();
    Fields::of(PAGE, "Log lines").assert_describes(&lines);
}

#[test]
fn history() {
    let directory = HARNESS.directory("history");
    fs::write(directory.join("log"), "0 :invoke :read nil\n0 :ok :read 1\n").expect("written");
    Fields::of(PAGE, "History").assert_describes(&[
        report(&directory, "history log", 1),
        report(&directory, "history log --initial 1", 0),
    ]);
}

#[test]
fn junit() {
    let directory = HARNESS.directory("junit");
    // The first check fails, and the others are skipped.
    output(&directory, &with_false_invariant(&directory, "ci --threads 1 --junit report.xml"), 1);
    let xml = fs::read_to_string(directory.join("report.xml")).expect("a report");
    let tags = xml.split('<').filter(|tag| tag.starts_with(|c: char| c.is_ascii_lowercase()));
    let actual = tags.flat_map(|tag| {
        let names = tag.split('"').step_by(2).filter_map(|part| part.strip_suffix('='));
        let names = names.filter_map(|part| part.rsplit(' ').next());
        names.map(move |attribute| format!("{} {attribute}", first_word(tag)))
    });

    let documented = PAGE.rows("element").into_iter().flat_map(|row| {
        let element = code(&row[0]).remove(0);
        code(&row[1]).into_iter().map(move |attribute| format!("{element} {attribute}"))
    });
    assert_same("JUnit", documented, actual);
}
