//! The step `tests`: the unit, integration and documentation tests of all crates.
//!
//! The test command compiles them without optimisation, and leaves the tests in [`SLOW`] and those
//! of [some packages](ci_packages) to CI. CI compiles only their programs, with optimisation.

use crate::artifacts::{Artifacts, TestProgram};
use crate::commands::UNOPTIMISED;
use crate::tally::Tally;
use crate::test_processes::{self, Finished, Test};
use crate::{ci_packages, jobs};
use std::collections::BTreeSet;
use std::num::NonZero;
use std::process::Command;

/// The file with the tests that only CI runs, and its text.
const SLOW: (&str, &str) = ("tests/slow.txt", include_str!("../../slow.txt"));

/// The CPU seconds above which a test takes too long for the test command.
const LIMIT: f64 = 10.0;

/// The programs that take longest, which start first. Those that mostly wait alternate with those
/// that compute.
const FIRST: [&str; 6] = ["cluster", "command_line", "server", "wal", "runtime", "architecture"];

/// Packages that together give each dependency the features that it has in the whole workspace.
/// Without them, a build of some unit tests would compile most packages again.
const ALL_FEATURES: [&str; 3] =
    ["--package=quorate", "--package=quorate-distributed", "--package=quorate-redis-crate"];

/// The commands that have unit tests.
const COMMANDS: [&str; 3] = ["quorate", "quorate-bench", "xtask"];

/// Runs the tests of the test command.
pub(crate) fn quick() -> Tally {
    try_quick().unwrap_or_else(|problem| Tally::failure(&problem))
}

fn try_quick() -> Result<Tally, String> {
    let mut options = ci_packages::select_others();
    options.push(UNOPTIMISED.into());
    let artifacts = Artifacts::build(&options)?;
    let (slow, quick) = split(test_processes::list(&artifacts.tests)?, &slow_tests(SLOW.1)?)?;

    let mut tally = check_share(slow.len(), quick.len());
    tally.add(run(quick).into_iter().map(judged).sum());
    tally.add(ci_packages::test_others("tests", &["--doc", "--no-fail-fast"]));
    Ok(tally)
}

/// Runs the tests that the test command leaves to CI.
pub(crate) fn slow() -> Tally {
    try_slow().unwrap_or_else(|problem| Tally::failure(&problem))
}

fn try_slow() -> Result<Tally, String> {
    let listed = slow_tests(SLOW.1)?;
    let whole_programs = ci_packages::test_programs()?;
    let mut names: BTreeSet<&str> = listed.iter().map(|(program, _)| *program).collect();
    names.extend(whole_programs.iter().map(String::as_str));
    let programs = build(names)?;

    let (mut tests, unlisted) = split(test_processes::list(&programs)?, &listed)?;
    tests.extend(unlisted.into_iter().filter(|test| whole_programs.contains(&test.program.name)));
    Ok(run(tests).into_iter().map(|finished| finished.tally).sum())
}

/// Builds test programs with optimisation. A program with unit tests has the name of its crate.
fn build(names: BTreeSet<&str>) -> Result<Vec<TestProgram>, String> {
    let mut of_crates = vec!["--lib".to_owned()];
    of_crates.extend(ALL_FEATURES.map(String::from));
    let mut others = vec!["--workspace".to_owned()];
    for name in names {
        match name.strip_prefix("quorate_") {
            Some(rest) => of_crates.push(format!("--package=quorate-{rest}")),
            None if COMMANDS.contains(&name) => others.push(format!("--bin={name}")),
            None => others.push(format!("--test={name}")),
        }
    }
    let mut programs = Artifacts::build(&of_crates)?.tests;
    programs.extend(Artifacts::build(&others)?.tests);
    Ok(programs)
}

/// Parses the list of slow tests into the names of programs and tests.
fn slow_tests(text: &str) -> Result<BTreeSet<(&str, &str)>, String> {
    let lines =
        text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
    let parse = |line| match str::split_whitespace(line).collect::<Vec<&str>>()[..] {
        [program, test] => Ok((program, test)),
        _ => Err(format!("{}: {line:?}; expected a program and a test", SLOW.0)),
    };
    lines.map(parse).collect()
}

/// Splits tests into the slow ones and the others, and drops the ignored ones.
///
/// Each slow test must exist. It may be ignored, as those that need Linux are on macOS.
fn split<'a>(
    tests: Vec<Test<'a>>,
    slow: &BTreeSet<(&str, &str)>,
) -> Result<(Vec<Test<'a>>, Vec<Test<'a>>), String> {
    if let Some((program, name)) = slow.iter().find(|id| tests.iter().all(|test| test.id() != **id))
    {
        return Err(format!(
            "{}: {program} has no test {name}; correct or remove the line",
            SLOW.0
        ));
    }
    let runnable = tests.into_iter().filter(|test| !test.is_ignored);
    Ok(runnable.partition(|test| slow.contains(&test.id())))
}

/// Fails if the test command has less than four fifths of the tests.
fn check_share(slow: usize, quick: usize) -> Tally {
    if quick >= 4 * slow {
        return Tally::default();
    }
    let (file, all) = (SLOW.0, slow + quick);
    Tally::failure(&format!(
        "{file}: {slow} of {all} tests; expected at most a fifth; shorten some"
    ))
}

/// Runs several programs at once.
fn run(mut tests: Vec<Test<'_>>) -> Vec<Finished<'_>> {
    // Otherwise, the system writes the build output during the tests. That delays the syncs of their
    // servers for seconds, which causes elections.
    let _ = Command::new("sync").status();
    tests.sort_by_key(|test| {
        FIRST.iter().position(|name| *name == test.id().0).unwrap_or(FIRST.len())
    });
    let programs = tests.chunk_by(|one, other| one.program == other.program).collect();
    jobs::side_by_side(programs, jobs::AT_ONCE, run_program).into_iter().flatten().collect()
}

/// Runs tests of one program, as many at once as its harness would, and prints their results.
fn run_program<'a>(tests: &[Test<'a>]) -> Vec<Finished<'a>> {
    let program = tests.first().map(|test| test.id().0).unwrap_or_default();
    println!("== starts tests: {program}");
    let threads = std::env::var("RUST_TEST_THREADS").ok().and_then(|number| number.parse().ok());
    let at_once = threads.or(std::thread::available_parallelism().ok()).map_or(1, NonZero::get);
    let finished = jobs::side_by_side(tests.to_vec(), at_once, Test::run);
    let lines: String = finished.iter().map(Finished::shown).collect();
    let seconds: f64 = finished.iter().map(|finished| finished.cpu_seconds).sum();
    println!("== tests: {program}\n{lines}== took {seconds:.1} CPU seconds");
    finished
}

/// Returns the result of a test, and names it if it has taken too long. That is no failure, because
/// the time depends on the machine.
fn judged(Finished { test, mut tally, cpu_seconds, .. }: Finished<'_>) -> Tally {
    if cpu_seconds > LIMIT {
        let (program, name) = test.id();
        let took = format!("{cpu_seconds:.0} CPU seconds, more than {LIMIT}");
        tally
            .too_long
            .push(format!("{program} {name}: {took}; shorten it, or add it to {}", SLOW.0));
    }
    tally
}

#[cfg(test)]
mod tests {
    use super::{Finished, Tally, Test, TestProgram, check_share, judged, slow_tests, split};

    fn program() -> TestProgram {
        TestProgram { name: "wal".into(), path: "wal".into(), folder: ".".into() }
    }

    #[test]
    fn each_test_is_either_slow_or_quick() {
        let program = program();
        let split = |list: &str| {
            let tests = ["a", "a::b", "c"].map(|name| Test {
                program: &program,
                name: name.into(),
                is_ignored: false,
            });
            let (slow, quick) = split(tests.into(), &slow_tests(list)?)?;
            Ok::<_, String>(
                [slow, quick].map(|tests| Vec::from_iter(tests.into_iter().map(|test| test.name))),
            )
        };
        assert_eq!(split("# comment\r\n\nwal  a \r\n").unwrap(), [&["a"][..], &["a::b", "c"]]);
        assert!(split("wal b").unwrap_err().contains("wal has no test b"));
        assert!(split("kv a").unwrap_err().contains("kv has no test a"));
        assert!(split("wal").unwrap_err().contains("expected a program and a test"));
    }

    #[test]
    fn an_ignored_test_may_be_listed_as_slow_and_never_runs() {
        let program = program();
        let tests = ["listed", "unlisted"].map(|name| Test {
            program: &program,
            name: name.into(),
            is_ignored: true,
        });
        let (slow, quick) = split(tests.into(), &slow_tests("wal listed").unwrap()).unwrap();
        assert!(slow.is_empty() && quick.is_empty());
    }

    #[test]
    fn at_most_a_fifth_of_the_tests_is_slow() {
        assert_eq!([check_share(20, 80).failed, check_share(20, 79).failed], [0, 1]);
    }

    #[test]
    fn the_summary_names_a_long_test_that_passes() {
        let program = program();
        let after = |cpu_seconds| {
            let test = Test { program: &program, name: "a".into(), is_ignored: false };
            let tally = Tally { passed: 1, ..Tally::default() };
            judged(Finished { test, tally, cpu_seconds, output: String::new() })
        };
        assert_eq!(after(10.0).summary(), "1 passed, 0 failed");
        let named = "TOO LONG wal a: 12 CPU seconds, more than 10; shorten it, or add it to \
                     tests/slow.txt\n1 passed, 0 failed";
        assert_eq!((after(12.0).summary(), after(12.0).exit_code()), (named.into(), 0));
    }

    #[test]
    fn the_unoptimised_configuration_overrides_each_of_our_packages() {
        let read = |file| std::fs::read_to_string(crate::workspace_root().join(file)).unwrap();
        let overrides = read(".cargo/unoptimised.toml");
        for text in ["Cargo.toml", ".cargo/config.toml"].map(read) {
            let table = text.split("[profile.test.package]").nth(1).unwrap().split("\n[").next();
            let ours = table.unwrap().lines().filter(|line| line.starts_with("quorate"));
            for line in ours.filter(|line| !line.contains("opt-level = 0")) {
                let expected =
                    format!("\n{} = {{ opt-level = 0 }}", line.split(' ').next().unwrap());
                assert!(overrides.contains(&expected), "add to unoptimised.toml: {expected}");
            }
        }
    }
}
