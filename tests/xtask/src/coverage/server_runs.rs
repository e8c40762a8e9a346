//! Runs the simulation and the tests that can enter the crates of the servers, with instrumentation.

use super::profiles::{self, PROFILE_VARIABLE, Profiles};
use crate::artifacts::TestProgram;
use crate::commands::run_command;
use crate::jobs;
use crate::test_processes::{self, Test};
use crate::test_programs::SecondTier;
use crate::test_targets::{self, Build, Target};
use std::process::Command;

/// Several threads would contend for the same counters.
const SIMULATION: &str = "simulate-servers --seeds 40 --threads 1";

/// Test programs that test only the checker or the source text, although their package has servers.
const WITHOUT_SERVERS: [&str; 3] = ["architecture", "scenarios", "simulation"];

/// Test programs whose slow tests are mostly searches, which take too long without optimisation.
const ONLY_QUICK_TESTS: [&str; 2] = ["command_line", "forwarding_model"];

/// The seconds after which a test is ended, so that it cannot hold up the report.
const TIME_LIMIT: &str = "300";

/// What has run, and what has not.
pub(super) struct Runs {
    pub(super) programs: Vec<TestProgram>,
    /// The names of the runs that have failed. Their counters are kept.
    pub(super) failed: Vec<String>,
    /// Descriptions of the tests that have not run.
    pub(super) omitted: Vec<String>,
}

/// Builds and runs the tests of these packages and of their dependents, and the simulation.
pub(super) fn run(packages: &[&str], profiles: &Profiles) -> Result<Runs, String> {
    let targets = test_targets::list()?;
    let second_tier = SecondTier::new(&targets)?;
    let (unbuilt, selected): (Vec<&Target>, Vec<&Target>) = targets
        .iter()
        .filter(|target| packages.iter().any(|package| target.uses(package)))
        .partition(|target| {
            target.is_only_in_ci() || WITHOUT_SERVERS.contains(&target.name.as_str())
        });
    let programs = Build::Instrumented.only(&selected)?;

    // Listing the tests writes a profile too.
    let variable = format!("{PROFILE_VARIABLE}={}", profiles.pattern().display());
    let wrapper = ["env", variable.as_str(), "timeout", "--verbose", "--kill-after=10", TIME_LIMIT];
    let mut tests = test_processes::list_under(&wrapper, &programs)?;
    let ignored = tests.iter().filter(|test| test.is_ignored).count();
    tests.retain(|test| !test.is_ignored);
    tests.retain(|test| !(ONLY_QUICK_TESTS.contains(&test.id().0) && second_tier.has(test)));

    let mut failed = Vec::new();
    let mut simulation = Command::new(profiles::quorate());
    simulation.args(SIMULATION.split(' ')).env(PROFILE_VARIABLE, profiles.pattern());
    if run_command(&format!("coverage: quorate {SIMULATION}"), &mut simulation).failed > 0 {
        failed.push(format!("quorate {SIMULATION}"));
    }
    failed.extend(run_tests(&wrapper, tests));

    let unbuilt = Vec::from_iter(unbuilt.iter().map(|target| target.name.as_str()));
    let omitted = vec![
        format!("{ignored} ignored tests, such as those with full disks, Redis clients or torture"),
        format!("the test programs {}", unbuilt.join(", ")),
        format!("the slow tests of {}", ONLY_QUICK_TESTS.join(" and ")),
        "documentation tests, tests under loom, and other workspaces".to_owned(),
    ];
    Ok(Runs { programs, failed, omitted })
}

/// Runs tests, and returns the names of those that fail.
fn run_tests(wrapper: &[&str], tests: Vec<Test<'_>>) -> Vec<String> {
    println!("== coverage: {} tests", tests.len());
    let results = jobs::side_by_side(tests, jobs::AT_ONCE, |test| {
        let finished = test.run_under(wrapper);
        if finished.tally.failed == 0 {
            return None;
        }
        let (program, name) = finished.test.id();
        print!("{program}: {}", finished.shown());
        Some(format!("{program} {name}"))
    });
    results.into_iter().flatten().collect()
}
