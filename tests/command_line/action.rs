//! Runs the step `Check` of the GitHub action with the real command.

use crate::session::{Session, quorate};
use quorate_support::{Signal, signal};
use std::fs;
use std::io::{BufRead, BufReader};
use std::os::unix::fs::PermissionsExt;
use std::process::{Command, Stdio};

const ACTION: &str = include_str!("../../.github/actions/check/action.yml");

/// Runs the step, and returns its exit code and its output. Sends a signal to the command, if one is
/// given, as soon as a check has passed.
fn run_step(session: &Session, inputs: &[(&str, &str)], stop: Option<Signal>) -> (i32, String) {
    let (_, step) = ACTION.split_once("- name: Check\n").expect("the step");
    let (_, script) = step.split_once("run: |\n").expect("its script");
    let (script, _) = script.split_once("\n    - name:").expect("the next step");

    fs::create_dir_all(session.directory.join("target/release")).expect("a folder");
    let wrapper = "target/release/quorate";
    session.write(wrapper, "#!/bin/sh\necho $$ > pid\nexec \"$PROGRAM\" \"$@\" --threads 1\n");
    let executable = fs::Permissions::from_mode(0o755);
    fs::set_permissions(session.directory.join(wrapper), executable).expect("a file");

    let mut bash = Command::new("bash");
    bash.args(["-eo", "pipefail", "-c", script]).current_dir(&session.directory);
    bash.env("PROGRAM", quorate().get_program());
    bash.envs([("PROPERTY", "all"), ("ROUNDS", ""), ("INCOMPLETE", "allow")]);
    bash.envs([("JUNIT", "junit.xml"), ("PAGE", "page.html")]).envs(inputs.iter().copied());
    bash.envs([("GITHUB_OUTPUT", "output"), ("GITHUB_STEP_SUMMARY", "summary.md")]);
    let mut job = bash.stdout(Stdio::piped()).spawn().expect("the system has bash");

    let mut stop = stop;
    let mut output = String::new();
    for line in BufReader::new(job.stdout.take().expect("a pipe")).lines() {
        let line = line.expect("text");
        if line.contains(" EXHAUSTED ")
            && let Some(stop) = stop.take()
        {
            signal(stop, session.read("pid").trim().parse().expect("a process id"));
        }
        output += &format!("{line}\n");
    }
    (job.wait().expect("a child").code().expect("an exit code"), output)
}

#[test]
fn a_signal_fails_the_job_and_the_reports_say_so() {
    let session = Session::new("action_signal");
    let (code, output) = run_step(&session, &[("BUDGET", "10m")], Some(Signal::TERM));
    assert_eq!(code, 2, "{output}");

    let has_reason = |report: &str| {
        let row = report.lines().find(|row| row.contains("deep ")).expect("a row for each check");
        row.contains("interrupted")
    };
    assert!(has_reason(&output) && has_reason(&session.read("summary.md")), "{output}");
}

#[test]
fn the_end_of_the_budget_is_excused() {
    let session = Session::new("action_budget");
    for property in ["all", "end-to-end"] {
        // A budget is wall time, so a busy machine needs a larger one to end the first check.
        let with_budget =
            |budget| run_step(&session, &[("BUDGET", budget), ("PROPERTY", property)], None);
        let mut runs = ["2s", "6s", "20s", "60s"].into_iter().map(with_budget);
        let has_passed =
            |output: &str| output.contains(" EXHAUSTED ") || output.contains(" SIMULATED ");
        let (code, output) = runs.find(|(_, output)| has_passed(output)).expect("a check passes");
        assert_eq!(code, 0, "{output}");
        assert!(session.read("summary.md").contains("| the budget is used up |"));
    }
}
