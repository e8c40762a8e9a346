//! `cargo xtask test`: runs the selected steps or tests, and prints their results.

use crate::lanes::{self, Scheduled};
use crate::named_tests::{self, Filter, NAME_OPTION, PROGRAM_OPTION, WITHOUT_CHECKER_OPTION};
use crate::passed::Passed;
use crate::programs::WEB_ASSEMBLY;
use crate::selection::{ALL_OPTION, CI_OPTION, Selection, WITHOUT_SERVER_OPTION};
use crate::step::Step;
use crate::step_process::{self, Report};
use crate::step_table::{Cost, Row, table, verdict};
use crate::steps::{self, CI, FULL, QUICK, QUICK_WITHOUT_SERVER};
use crate::tally::Tally;
use crate::test_targets::Build;
use crate::version::version;
use crate::{USAGE_ERROR, install, jobs, renew, workspace_root};
use std::ffi::OsStr;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Instant;

/// The file in which `--all` records what has passed.
const PASSED: &str = "target/passed.txt";

/// The internal command that runs one step. See [`run_as_step`].
pub(crate) const STEP_COMMAND: &str = "run-step";

/// A tier, with its name in [`PASSED`].
struct Tier {
    name: &'static str,
    steps: &'static [Step],
}

const FIRST: Tier = Tier { name: "first", steps: QUICK };
const WITHOUT_SERVER: Tier = Tier { name: "first without server", steps: QUICK_WITHOUT_SERVER };
const SECOND: Tier = Tier { name: "second", steps: CI };
const THIRD: Tier = Tier { name: "third", steps: FULL };

/// Runs the selected steps or tests, and prints a summary. Returns the exit code.
pub(crate) fn run(arguments: &[String]) -> u8 {
    match Filter::parse(arguments) {
        Ok((filter, others)) if filter.is_empty() => run_steps(&others),
        Ok((filter, others)) => run_named_tests(&filter, &others),
        Err(problem) => usage_error(&problem),
    }
}

fn run_named_tests(filter: &Filter, other_arguments: &[String]) -> u8 {
    let mut build = Build::Unoptimised;
    for argument in other_arguments {
        match argument.as_str() {
            CI_OPTION if build == Build::Unoptimised => build = Build::Optimised,
            WITHOUT_SERVER_OPTION if build == Build::Unoptimised => build = Build::WithoutServer,
            "tests" => {}
            _ => {
                return usage_error(&format!(
                    "{NAME_OPTION} TEXT, {PROGRAM_OPTION} PROGRAM and {WITHOUT_CHECKER_OPTION} \
                     select from the step tests; omit {argument:?}"
                ));
            }
        }
    }
    named_tests::run(filter, build, &steps::assignments()).report()
}

fn run_steps(arguments: &[String]) -> u8 {
    let selection = match Selection::parse(arguments) {
        Ok(selection) => selection,
        Err(problem) => return usage_error(&problem),
    };
    let xtask = match std::env::current_exe() {
        Ok(path) => path,
        Err(error) => {
            return Tally::failure(&format!("xtask cannot find itself: {error}")).report();
        }
    };
    let mut passed = Passed::default();
    if selection.resumes {
        let file = workspace_root().join(PASSED);
        passed = or_unrecorded(Passed::open(&file, current_version, |part| selection.keeps(part)));
    }

    let begun = Instant::now();
    let runner = Runner { xtask, passed };
    let mut rows = runner.run_tier(&FIRST, vec![lanes::single(&selection.quick)]);
    rows.extend(runner.run_tier(&WITHOUT_SERVER, vec![lanes::single(&selection.without_server)]));
    rows.extend(runner.run_tier(&SECOND, lanes::divide(&selection.ci)));
    rows.extend(runner.run_tier(&THIRD, vec![lanes::single(&selection.full)]));
    println!("\n{}\n", table(&rows, begun.elapsed().as_secs_f64()));

    if rows.iter().any(|row| row.result.failed > 0 && renew::STEPS.contains(&row.name)) {
        println!("{}\n", renew::ADVICE);
    }

    let tally: Tally = rows.into_iter().map(|row| row.result).sum();
    let code = tally.report();
    if arguments.iter().any(|word| word == CI_OPTION) { exit_code_in_ci(&tally) } else { code }
}

fn current_version() -> Result<String, String> {
    version(ALL_OPTION, &workspace_root()).map_err(|not_run| not_run.why)
}

/// Lets a run continue without the record of `--all` if that cannot be opened.
fn or_unrecorded(opened: io::Result<Passed>) -> Passed {
    opened.unwrap_or_else(|error| {
        println!("== this run cannot be resumed: {PASSED}: {error}");
        Passed::default()
    })
}

/// Starts a [process](step_process) for each step that has not passed yet.
struct Runner {
    /// The path of this program. The system forgets it if a build replaces the file.
    xtask: PathBuf,
    passed: Passed,
}

impl Runner {
    /// Runs lanes side by side. Returns their results in the order of the tier.
    fn run_tier(&self, tier: &Tier, lanes: Vec<Vec<Scheduled>>) -> Vec<Row> {
        let run_lane = |lane: Vec<Scheduled>| {
            Vec::from_iter(lane.iter().map(|scheduled| self.run_step(tier, scheduled)))
        };
        let threads = lanes.len();
        let results = jobs::side_by_side(lanes, threads, run_lane);

        let mut rows = Vec::from_iter(results.into_iter().flatten());
        rows.sort_by_key(|row| tier.steps.iter().position(|step| step.name == row.name));
        rows
    }

    fn run_step(&self, tier: &Tier, scheduled: &Scheduled) -> Row {
        let name = scheduled.step.name;
        let mut cost = Cost::Skipped;
        let result = self.passed.or_run(&format!("{name}: {} tier", tier.name), || {
            let begun = Instant::now();
            match self.run_process(tier, scheduled) {
                Ok(Report { tally, cpu_seconds }) => {
                    let elapsed_seconds = begun.elapsed().as_secs_f64();
                    println!("== {name} {} in {elapsed_seconds:.1} s", verdict(&tally));
                    cost = Cost::Measured { elapsed_seconds, cpu_seconds };
                    tally
                }
                Err(error) => {
                    cost = Cost::Unknown;
                    Tally::failure(&format!("{name}: {error}"))
                }
            }
        });
        Row { name, result, cost }
    }

    fn run_process(&self, tier: &Tier, scheduled: &Scheduled) -> io::Result<Report> {
        let name = scheduled.step.name;
        let report = workspace_root().join(format!("target/steps/{name}-{}", std::process::id()));

        let mut words = vec![self.xtask.as_os_str()];
        words.extend([STEP_COMMAND, tier.name, name].map(OsStr::new));
        words.push(report.as_os_str());
        if self.passed.is_recording() {
            words.push(OsStr::new(ALL_OPTION));
        }
        step_process::run(&words, scheduled.priority, &report)
    }
}

/// `run-step TIER STEP REPORT [--all]`: runs a step for a [`Runner`]. The exit code only says
/// whether the report is written.
pub(crate) fn run_as_step(arguments: &[String]) -> u8 {
    let [tier_name, name, report, options @ ..] = arguments else {
        return usage_error(&format!("{STEP_COMMAND} is internal; use cargo xtask test STEP"));
    };
    let tiers = [FIRST, WITHOUT_SERVER, SECOND, THIRD];
    let tier = tiers.into_iter().find(|tier| tier.name == tier_name);
    let Some(step) = tier.and_then(|tier| tier.steps.iter().find(|step| step.name == name)) else {
        return usage_error(&format!("the {tier_name} tier has no step {name}"));
    };

    step_process::exit_with_parent();
    let mut passed = Passed::default();
    if options == [ALL_OPTION] {
        passed = or_unrecorded(Passed::join(&workspace_root().join(PASSED), current_version));
    }
    match step_process::write_report(&step.resume(&passed), Path::new(report)) {
        Ok(()) => 0,
        Err(error) => Tally::failure(&format!("{report}: {error}")).exit_code(),
    }
}

/// Returns the exit code in CI, where a step that cannot run is a failure. The only exception is
/// the Rust target of `standalone`, which rustup cannot fetch on every machine.
fn exit_code_in_ci(tally: &Tally) -> u8 {
    let is_excused = tally.not_run.iter().all(|step| step.how == WEB_ASSEMBLY.install);
    u8::from(tally.failed > 0 || !is_excused)
}

/// `cargo xtask install [--ci] [STEP...]`: installs what these steps need, or all steps. Returns
/// the exit code.
pub(crate) fn install(arguments: &[String]) -> u8 {
    match to_install(arguments) {
        Ok(selection) => {
            install::run(selection.steps().flat_map(|step| step.needs));
            0
        }
        Err(problem) => usage_error(&problem),
    }
}

/// Selects steps from all tiers, unless an option selects a tier.
fn to_install(arguments: &[String]) -> Result<Selection, String> {
    let tiers = [WITHOUT_SERVER_OPTION, CI_OPTION, ALL_OPTION];
    if arguments.iter().any(|word| tiers.contains(&word.as_str())) {
        return Selection::parse(arguments);
    }
    Selection::parse(&[arguments, &[ALL_OPTION.into()]].concat())
}

fn usage_error(problem: &str) -> u8 {
    eprintln!("{problem}");
    USAGE_ERROR
}

#[cfg(test)]
mod tests {
    use super::{Tally, WEB_ASSEMBLY, exit_code_in_ci, to_install};
    use crate::programs::{Program, Z3};
    use crate::tally::NotRun;

    fn words(line: &str) -> Vec<String> {
        line.split_whitespace().map(String::from).collect()
    }

    #[test]
    fn an_installation_for_ci_leaves_out_the_third_tier() {
        let has =
            |line, name| to_install(&words(line)).unwrap().steps().any(|step| step.name == name);
        assert!(has("", "other-systems") && has("--all", "other-systems"));
        assert!(has("--ci", "coq") && !has("--ci", "other-systems"));
        assert!(has("--ci coq", "coq") && !has("--ci coq", "browser"));
    }

    #[test]
    fn ci_excuses_only_the_missing_target_for_web_assembly() {
        let code = |failed, missing: &[Program]| {
            let not_run = |program: &Program| NotRun {
                name: "example".into(),
                why: program.name.into(),
                how: program.install.into(),
            };
            let not_run = missing.iter().map(not_run).collect();
            exit_code_in_ci(&Tally { failed, not_run, ..Tally::default() })
        };
        assert_eq!([code(0, &[]), code(0, &[WEB_ASSEMBLY])], [0, 0]);
        assert_eq!(
            [code(0, &[Z3]), code(0, &[WEB_ASSEMBLY, Z3]), code(1, &[WEB_ASSEMBLY])],
            [1; 3]
        );
    }
}
