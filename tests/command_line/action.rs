//! Runs the steps of the GitHub action that choose and run a check, with the real command.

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

/// Returns the script of a step.
fn script_of(name: &str) -> &'static str {
    let (_, step) = ACTION.split_once(&format!("- name: {name}\n")).expect("the step");
    let (_, script) = step.split_once("run: |\n").expect("its script");
    script.split_once("\n    - name:").expect("the next step").0
}

/// Runs both steps, and returns their exit code and their output. Sends a signal to the command, if
/// one is given, as soon as a check has passed.
fn run_step(session: &Session, inputs: &[(&str, &str)], stop: Option<Signal>) -> (i32, String) {
    let pass_on = r#"COMMAND=$(sed -n 's/^command=//p' "$GITHUB_OUTPUT" | tail -n 1)"#;
    let script = &[script_of("Choose the command"), pass_on, script_of("Check")].join("\n");

    fs::create_dir_all(session.directory.join("target/release")).expect("a folder");
    let wrapper = "target/release/quorate";
    session.write(wrapper, "#!/bin/sh\necho $$ > pid\nexec \"$PROGRAM\" \"$@\" --threads 1\n");
    let executable = fs::Permissions::from_mode(0o755);
    fs::set_permissions(session.directory.join(wrapper), executable).expect("a file");

    let mut bash = Command::new("bash");
    bash.args(["-eo", "pipefail", "-c", script]).current_dir(&session.directory);
    bash.env("PROGRAM", quorate().get_program());
    for input in ["budget", "property", "rounds", "exhaust", "leave-out", "incomplete"] {
        bash.env(input.to_uppercase().replace('-', "_"), default_of(input));
    }
    bash.envs([("JUNIT", "junit.xml"), ("PAGE", "page.html")]).envs(inputs.iter().copied());
    bash.envs([("GITHUB_OUTPUT", "output"), ("GITHUB_STEP_SUMMARY", "summary.md")]);
    bash.env("RUNNER_TEMP", ".");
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
    let has_passed = |output: &str| output.contains(" EXHAUSTED ") || output.contains(" accepts");

    // A budget is wall time, so a busy machine needs a larger one to end the first check.
    let mut runs = ["2s", "6s", "20s", "60s"].into_iter().map(with_budget);
    runs.find(|(_, output)| has_passed(output)).expect("a check passes")
}

#[test]
fn the_end_of_the_budget_fails_the_job_unless_it_is_allowed() {
    let session = Session::new("action_budget");
    let (code, output) = run_out_of_budget(&session, &[("PROPERTY", "all")]);
    assert_eq!(code, 2, "{output}");

    for property in ["all", "end-to-end"] {
        let allowed = [("PROPERTY", property), ("INCOMPLETE", "allow")];
        let (code, output) = run_out_of_budget(&session, &allowed);
        assert_eq!(code, 0, "{output}");
        assert!(session.read("summary.md").contains("| the budget is used up |"));
    }
}

#[test]
fn the_inputs_choose_the_command_and_by_default_the_whole_gate() {
    let session = Session::new("action_inputs");
    let gate = ("PROPERTY", "end-to-end");
    let allow = ("INCOMPLETE", "allow");
    let cases: [(&[(&str, &str)], &str); 12] = [
        (&[], "gate"),
        (&[gate], "gate"),
        (&[("LEAVE_OUT", "change, read")], "gate --leave-out change,read"),
        (&[("BUDGET", "1 h")], "gate --budget 1 h"),
        (&[("PROPERTY", "all")], "ci"),
        (&[("PROPERTY", "all"), ("EXHAUST", "false")], "ci"),
        (&[allow], "ci --allow-timeout"),
        (&[gate, ("ROUNDS", "2")], "gate --rounds 2"),
        (&[gate, ("EXHAUST", "false")], "gate --no-exhaust"),
        (&[gate, allow], "gate --no-exhaust --longer --allow-timeout --budget 10m"),
        (&[gate, allow, ("ROUNDS", "2")], "gate --no-exhaust --rounds 2"),
        (&[gate, allow, ("EXHAUST", "true")], "gate"),
    ];
    for (inputs, expected) in cases {
        let (_, arguments) = run_step(&session, &[inputs, &[("PROGRAM", "echo")]].concat(), None);
        let arguments = arguments.replace(" --junit junit.xml --html page.html", "");
        assert_eq!(arguments, format!("{expected} --threads 1\n"), "{inputs:?}");
    }
}

#[test]
fn a_misspelt_or_misplaced_input_fails_the_job() {
    let session = Session::new("action_refused");
    for (input, message) in [
        (("EXHAUST", "yes"), "expected true or false"),
        (("PROPERTY", "gate"), "expected all or end-to-end"),
        (("LEAVE_OUT", "read"), "set property: end-to-end"),
        (("ROUNDS", "2"), "set property: end-to-end"),
        (("EXHAUST", "true"), "set property: end-to-end"),
    ] {
        let (code, output) = run_step(&session, &[("PROPERTY", "all"), input], None);
        assert!(code == 64 && output.contains(message), "{input:?}: {output}");
    }
}

/// Returns whether a fork has given a job the line `if: false`.
fn is_dropped(job: &str) -> bool {
    let (_, rest) = WORKFLOW.split_once(&format!("\n  {job}:\n")).expect("the job");
    rest.lines().take_while(|line| !line.is_empty()).any(|line| line == "    if: false")
}

#[test]
fn the_job_for_branch_protection_needs_the_success_of_each_job() {
    let (_, job) = WORKFLOW.split_once("\n  test:\n").expect("the job");
    let kept =
        ["gate", "tests", "still-raft", "proof"].into_iter().filter(|name| !is_dropped(name));
    let needs = format!("    needs: [{}]\n", Vec::from_iter(kept).join(", "));
    assert!(job.starts_with(&needs), "{job}");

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
