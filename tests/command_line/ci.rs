use crate::session::{Run, Session, quorate};
use std::collections::BTreeSet;
use std::path::Path;

#[test]
fn checks_beyond_the_budget_do_not_count_as_passed() {
    let session = Session::new("ci");
    let summary = session.directory.join("summary.md");
    let with_budget = |budget| {
        std::fs::write(&summary, "").expect("a writable file");
        let mut command = quorate();
        command.args(["ci", "--budget", budget, "--junit", "junit.xml"]);
        command.env("GITHUB_ACTIONS", "true").env("GITHUB_STEP_SUMMARY", &summary);
        Run::of(&command.current_dir(&session.directory).output().expect("the command was built"))
    };
    // A budget is wall time, so a busy machine needs a larger one to end the first check.
    let mut runs = ["3s", "10s", "30s", "90s"].into_iter().map(with_budget);
    let run = runs.find(|run| !run.stdout.contains("no check has ended")).expect("a check ends");
    assert_eq!(run.code, Some(2), "{}{}", run.stdout, run.stderr);
    let is_row = |line: &str| line.starts_with("deep ") && line.contains(" NOT RUN ");
    assert!(run.stdout.lines().any(is_row), "{}", run.stdout);
    assert!(run.stdout.contains("::warning title=quorate deep%3A NOT RUN::"), "{}", run.stdout);
    let junit = session.read("junit.xml");
    assert!(junit.contains("<skipped message=\"NOT RUN: the budget is used up\"/>"), "{junit}");
    assert!(session.read("summary.md").contains("| deep | NOT RUN |"));
}

#[test]
fn run_in_which_no_check_ends_fails() {
    let session = Session::new("ci_vacuous");
    let mut command = quorate();
    command.args(["ci", "--budget", "1e-9s"]).current_dir(&session.directory);
    command.env("GITHUB_ACTIONS", "true");
    let run = Run::of(&command.output().expect("the command was built"));
    assert_eq!(run.code, Some(1), "{}{}", run.stdout, run.stderr);
    assert!(run.stdout.contains("::error title=quorate budget%3A VACUOUS::"), "{}", run.stdout);
}

/// `cargo xtask mutants` compares the record with real runs.
#[test]
fn checks_that_are_the_first_to_catch_a_mutation_run_before_all_others() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("models/mutants");
    let read = |path: &Path| std::fs::read_to_string(path).expect("a text file");
    let record = read(&folder.join("caught_in_ci.txt"));
    let lines = record.lines().filter(|line| !line.starts_with('#'));
    let (mut mutations, mut catching): (BTreeSet<&str>, BTreeSet<&str>) =
        lines.filter_map(|line| line.split_once(' ')).unzip();
    for entry in folder.read_dir().expect("a folder") {
        let patch = read(&entry.expect("an entry").path());
        let Some(name) = patch.lines().find_map(|line| line.strip_prefix("# name: ")) else {
            continue;
        };
        // "Assurance" names the mutation that needs a model which `quorate ci` leaves out.
        let needs_line = patch.contains("\n# check: check ")
            && patch.contains("\n# killed by: ")
            && name != "trust_the_log_of_the_last_leader";
        assert!(mutations.remove(name) || !needs_line, "caught_in_ci.txt lacks {name}");
    }
    assert!(mutations.is_empty(), "no patches: {mutations:?}");
    if !cfg!(feature = "servers") {
        catching.remove("servers");
    }
    let (session, mut command) = (Session::new("ci_order"), quorate());
    command.args(["ci", "--budget", "1e-9s"]).current_dir(&session.directory);
    let table = Run::of(&command.output().expect("the command was built")).stdout;
    let order = table.lines().skip(1).filter_map(|row| row.split(' ').next());
    assert_eq!(BTreeSet::from_iter(order.take(catching.len())), catching);
}
