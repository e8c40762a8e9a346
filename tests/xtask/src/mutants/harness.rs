//! Runs the tests that find mutations of the runtime.
//!
//! The header of such a patch names tests instead of a check:
//! - `check: loom TEST...` names tests of the runtime's threads, which run under loom.
//! - `check: loom-peers TEST...` names such tests of the peers.
//! - `check: loom-thin TEST...` names such tests of the small cluster.
//! - `check: test PROGRAM TEST...` names tests of another test program.
//! - `check: unit PACKAGE TEST...` names tests in the library of a package.
//!
//! A failed test corresponds to a violated property in the report of a check.

use super::verdict::Verdict;
use crate::commands::{LOOM, Line, PEERS_LOOM, THIN_LOOM, forget_package};
use crate::workspace_root;
use std::path::Path;
use std::process::{Command, Output};

/// The word for each test program that runs under loom.
const LOOM_WORDS: [(&str, &Line); 3] =
    [("loom", &LOOM), ("loom-peers", &PEERS_LOOM), ("loom-thin", &THIN_LOOM)];

const TEST_WORD: &str = "test";
const UNIT_WORD: &str = "unit";

/// Makes the builds of tests incremental, so that cargo compiles only what a patch changes.
const INCREMENTAL: [(&str, &str); 2] =
    [super::INCREMENTAL, ("CARGO_PROFILE_TEST_CODEGEN_UNITS", "256")];

/// Returns the test command and the names of the tests, unless the patch names a check.
pub(crate) fn tests_of(check: &[String]) -> Option<(Command, &[String])> {
    let target = workspace_root().join("target").join("mutants");
    let (word, rest) = check.split_first()?;
    let (mut command, tests, folder) = match (word.as_str(), rest) {
        (TEST_WORD, [program, tests @ ..]) => {
            let mut command = Command::new("cargo");
            command.args(["test", "--locked", "--workspace", "--test", program]);
            (command, tests, target.join("build"))
        }
        (UNIT_WORD, [package, tests @ ..]) => {
            let mut command = Command::new("cargo");
            // These tests take far less time than an optimised build of the simulation.
            command.args(["test", "--locked", "--profile=mutants", "--package", package, "--lib"]);
            (command, tests, target.join("build"))
        }
        (word, tests) => {
            let (_, line) = LOOM_WORDS.into_iter().find(|(known, _)| *known == word)?;
            let (program, arguments) = line.words.split_first()?;
            let mut command = Command::new(program);
            command.args(arguments).envs(line.environment.iter().copied());
            (command, tests, target.join("loom"))
        }
    };
    // The copy needs its own target directories. Otherwise, cargo would reuse mutated crates for
    // the source tree.
    command.env("CARGO_TARGET_DIR", folder).envs(INCREMENTAL);
    forget_package(&mut command);
    (!tests.is_empty()).then_some((command, tests))
}

/// Runs tests in a copy of the source tree.
pub(crate) fn check(
    tree: &Path,
    (mut command, tests): (Command, &[String]),
) -> Result<Verdict, String> {
    command.args(["--", "--include-ignored", "--exact"]).args(tests).current_dir(tree);
    let Output { status, stdout, stderr } =
        command.output().map_err(|error| format!("cargo: {error}"))?;
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let (stdout, stderr) = (text(&stdout), text(&stderr));
    match report(&(aborted_failure(&stdout) + &stdout), tests) {
        Some((code, report)) => Ok(Verdict::new(Some(code), &report, "")),
        None => Ok(Verdict::new(status.code(), "", &format!("{stderr}\n{stdout}"))),
    }
}

/// Returns the line that the test harness owes for a test whose failure has aborted it.
///
/// After a panic under loom, the threads that wait are unwound outside the model. Their locks then
/// panic again in a destructor, which ends the process.
fn aborted_failure(stdout: &str) -> String {
    if !stdout.contains("outside a Loom model") {
        return String::new();
    }
    let first_panic = stdout.lines().find(|line| line.contains(" panicked at "));
    let test = first_panic.and_then(|line| line.split('\'').nth(1));
    test.map(|test| format!("test {test} ... FAILED\n")).unwrap_or_default()
}

/// Converts the output of the test harness to the exit code and the report of a check. Returns
/// nothing if no test has failed and some tests did not run.
fn report(stdout: &str, tests: &[String]) -> Option<(i32, String)> {
    let test_name = |line: &str, end: &str| -> Option<String> {
        let name = line.strip_prefix("test ")?.strip_suffix(end)?;
        Some(name.trim_end_matches(" ... ").to_string())
    };
    let failed: Vec<_> = stdout.lines().filter_map(|line| test_name(line, " ... FAILED")).collect();
    // Tests run in parallel and end in any order. The order of the header is the same in each run.
    if let Some(name) = tests.iter().find(|test| failed.contains(test)) {
        let report =
            format!("{{\"verdict\": \"violated\", \"violation\": {{\"property\": \"{name}\"}}}}");
        return Some((1, report));
    }
    let passed = stdout.lines().filter(|line| test_name(line, " ... ok").is_some()).count();
    (passed == tests.len()).then(|| (0, "{\"verdict\": \"holds\"}".to_string()))
}

#[test]
fn output_of_the_harness_becomes_a_report() {
    let tests = ["servers::a".to_string(), "servers::b".to_string()];
    let passed = "running 1 test\ntest servers::a ... ok\n\ntest result: ok. 1 passed\n";
    let (code, text) = report(passed, &tests[..1]).unwrap();
    assert!(Verdict::new(Some(code), &text, "").pass().is_ok());
    let failed = "test servers::a ... ok\ntest servers::b ... FAILED\n";
    let (code, text) = report(failed, &tests).unwrap();
    let kill = Verdict::new(Some(code), &text, "").kill(&["servers::b".into()]).unwrap();
    assert_eq!(kill.property, "servers::b");
    // An unknown test does not pass, and a crash of the harness is no kill.
    assert_eq!(report("running 0 tests\n", &tests[..1]), None);
    assert_eq!(report("running 1 test\ntest servers::a ... ", &tests[..1]), None);
}

#[test]
fn test_that_fails_under_loom_may_abort_the_harness() {
    let panic = "thread 'servers::a' (7) panicked at cluster.rs:1:1:\nnot durable\n";
    let abort = "cannot access Loom execution state from outside a Loom model.\n";
    assert_eq!(aborted_failure(&[panic, abort].concat()), "test servers::a ... FAILED\n");
    assert_eq!(aborted_failure(panic), "");
}

#[test]
fn order_in_which_tests_fail_does_not_change_the_report() {
    let tests = ["faults::b".to_string(), "faults::a".to_string()];
    let (a, b) = ("test faults::a ... FAILED\n", "test faults::b ... FAILED\n");
    for output in [[a, b].concat(), [b, a].concat()] {
        let (code, text) = report(&output, &tests).unwrap();
        let kill = Verdict::new(Some(code), &text, "").kill(&tests).unwrap();
        assert_eq!(kill.property, "faults::b", "{output}");
    }
}

#[test]
fn headers_can_name_tests() {
    let count = |text: &str| {
        let words: Vec<String> = text.split_whitespace().map(String::from).collect();
        tests_of(&words).map(|(_, tests)| tests.len())
    };
    assert_eq!(count("loom servers::a servers::b"), Some(2));
    assert_eq!(count("loom-thin a"), Some(1));
    assert_eq!(count("test wal faults::a"), Some(1));
    assert_eq!(count("unit quorate-simulation run::a"), Some(1));
    for other in ["check elections", "loom", "test wal", "test", ""] {
        assert_eq!(count(other), None, "{other:?}");
    }
}
