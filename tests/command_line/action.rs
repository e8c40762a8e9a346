//! Runs the step `Check` of the GitHub action with the real command.

use crate::session::{Session, quorate};
use quorate_support::{Signal, signal};
use std::fs;
use std::io::{BufRead, BufReader};
use std::os::unix::fs::PermissionsExt;
use std::process::{Command, Stdio};

const ACTION: &str = include_str!("../../.github/actions/check/action.yml");
const WORKFLOW: &str = include_str!("../../.github/workflows/ci.yml");

/// Returns the default value of an input of the action.
fn default_of(input: &str) -> &'static str {
    let (_, rest) = ACTION.split_once(&format!("\n  {input}:\n")).expect("the input");
    let value = rest.lines().find_map(|line| line.strip_prefix("    default: "));
    value.expect("a default").trim_matches('"')
}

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
    for input in ["budget", "property", "rounds", "exhaust", "incomplete"] {
        bash.env(input.to_uppercase(), default_of(input));
    }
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
    let (code, output) = run_step(&session, &[("INCOMPLETE", "allow")], Some(Signal::TERM));
    assert_eq!(code, 2, "{output}");

    let has_reason = |report: &str| {
        let row = report.lines().find(|row| row.contains("deep ")).expect("a row for each check");
        row.contains("interrupted")
    };
    assert!(has_reason(&output) && has_reason(&session.read("summary.md")), "{output}");
}

/// Runs the step with a budget that ends after some checks have passed.
fn run_out_of_budget(session: &Session, inputs: &[(&str, &str)]) -> (i32, String) {
    let with_budget = |budget| run_step(session, &[inputs, &[("BUDGET", budget)]].concat(), None);
    let has_passed =
        |output: &str| output.contains(" EXHAUSTED ") || output.contains(" SIMULATED ");

    // A budget is wall time, so a busy machine needs a larger one to end the first check.
    let mut runs = ["2s", "6s", "20s", "60s"].into_iter().map(with_budget);
    runs.find(|(_, output)| has_passed(output)).expect("a check passes")
}

#[test]
fn the_end_of_the_budget_fails_the_job_unless_it_is_allowed() {
    let session = Session::new("action_budget");
    let (code, output) = run_out_of_budget(&session, &[]);
    assert_eq!(code, 2, "{output}");

    for property in ["all", "end-to-end"] {
        let allowed = [("PROPERTY", property), ("INCOMPLETE", "allow")];
        let (code, output) = run_out_of_budget(&session, &allowed);
        assert_eq!(code, 0, "{output}");
        assert!(session.read("summary.md").contains("| the budget is used up |"));
    }
}

#[test]
fn end_to_end_runs_seven_rounds_by_default() {
    let session = Session::new("action_rounds");
    let cases = [
        (("ROUNDS", ""), " --rounds 7 "),
        (("ROUNDS", "2"), " --rounds 2 "),
        (("EXHAUST", "true"), " --exhaust --rounds 7 "),
        (("INCOMPLETE", "allow"), " --allow-timeout "),
    ];
    for (input, option) in cases {
        let inputs = [("PROGRAM", "echo"), ("PROPERTY", "end-to-end"), input];
        let (_, arguments) = run_step(&session, &inputs, None);
        assert!(arguments.ends_with(&format!("end-to-end{option}--threads 1\n")), "{arguments}");
    }
}

#[test]
fn a_misspelt_promise_fails_the_job() {
    let session = Session::new("action_exhaust");
    let inputs = [("PROGRAM", "echo"), ("PROPERTY", "end-to-end"), ("EXHAUST", "yes")];
    let (code, output) = run_step(&session, &inputs, None);
    assert!(code == 64 && output.contains("expected true or false"), "{output}");
}

#[test]
fn the_job_for_branch_protection_needs_the_success_of_both_jobs() {
    let (_, job) = WORKFLOW.split_once("\n  test:\n").expect("the job");
    assert!(job.starts_with("    needs: [tiers, end-to-end]\n"), "{job}");

    let script = job.lines().find_map(|line| line.strip_prefix("      - run: ")).expect("a step");
    let passes = |results: &str| {
        let status = Command::new("bash").args(["-c", script]).env("RESULTS", results).status();
        status.expect("the system has bash").success()
    };
    assert!(passes("success success"));
    for results in ["failure success", "success failure", "success cancelled", "skipped success"] {
        assert!(!passes(results), "{results}");
    }
}

#[test]
fn tests_leave_the_summary_of_their_own_job_alone() {
    let session = Session::new("action_own_summary");
    let summary = session.directory.join("summary.md");
    let mut tests = Command::new(std::env::current_exe().expect("this program"));
    tests.args(["--exact", "action::a_budget_without_any_check_is_no_pass"]);
    let output = tests.env("GITHUB_STEP_SUMMARY", &summary).output().expect("the tests start");

    let report = String::from_utf8_lossy(&output.stdout);
    assert!(report.contains(" 1 passed"), "{report}");
    assert!(!summary.exists());
}

#[test]
fn a_budget_without_any_check_is_no_pass() {
    // The test above runs this one at the same time, so it uses no folder.
    let output = quorate().args(["ci", "--budget", "1e-9s", "--allow-timeout"]).output();
    assert_eq!(output.expect("the command was built").status.code(), Some(1));
}
