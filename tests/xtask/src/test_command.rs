//! `cargo xtask test`: selects steps, runs them, and prints their results and times.

use crate::passed::Passed;
use crate::programs::WEB_ASSEMBLY;
use crate::step::Step;
use crate::steps::{self, CI, FULL, INDEPENDENT, QUICK};
use crate::tally::Tally;
use crate::version::version;
use crate::{USAGE_ERROR, install, workspace_root};
use std::fmt::Write;
use std::panic::resume_unwind;
use std::time::Instant;

/// Selects the steps that CI runs after the test command.
const CI_OPTION: &str = "--ci";

/// Selects all tiers.
const ALL_OPTION: &str = "--all";

/// Lets `--all` repeat the steps that have passed.
const AGAIN_OPTION: &str = "--again";

/// The file in which `--all` records what has passed.
const PASSED: &str = "target/passed.txt";

/// The selected steps of each tier.
struct Selection {
    quick: Vec<&'static Step>,
    ci: Vec<&'static Step>,
    full: Vec<&'static Step>,
    /// Whether the run records what has passed, and skips what an earlier run has recorded.
    resumes: bool,
    /// Whether the selected steps run even if they have passed.
    is_again: bool,
}

impl Selection {
    /// Selects steps by options and names.
    ///
    /// A name selects a step with the sizes that CI runs, or with all sizes if `--all` is given.
    fn parse(arguments: &[String]) -> Result<Selection, String> {
        let (options, names): (Vec<&str>, Vec<&str>) =
            arguments.iter().map(String::as_str).partition(|word| word.starts_with('-'));
        if let Some(unknown) = names.iter().find(|name| !steps::names().contains(name)) {
            let known = steps::names().join(", ");
            return Err(format!("step: {unknown:?}; expected one of {known}"));
        }
        let named = |tier: &'static [Step]| {
            Vec::from_iter(
                tier.iter().filter(|step| names.is_empty() || names.contains(&step.name)),
            )
        };
        let (mut quick, mut ci, mut full) = (named(QUICK), named(CI), named(FULL));
        match (&options[..], &names[..]) {
            ([], []) => (ci, full) = (Vec::new(), Vec::new()),
            ([], _) => {
                full.retain(|step| QUICK.iter().chain(CI).all(|other| other.name != step.name))
            }
            ([CI_OPTION], _) => (quick, full) = (Vec::new(), Vec::new()),
            ([ALL_OPTION] | [ALL_OPTION, AGAIN_OPTION] | [AGAIN_OPTION, ALL_OPTION], _) => {}
            _ => {
                let options = options.join(" ");
                let expected = format!("{CI_OPTION}, {ALL_OPTION}, or {ALL_OPTION} {AGAIN_OPTION}");
                return Err(format!("option: {options:?}; expected {expected}"));
            }
        }
        let [resumes, is_again] =
            [ALL_OPTION, AGAIN_OPTION].map(|option| options.contains(&option));
        let selection = Selection { quick, ci, full, resumes, is_again };
        match names.iter().find(|name| selection.steps().all(|step| step.name != **name)) {
            Some(name) => {
                Err(format!("step: {name:?} has no part in {CI_OPTION}; omit the option"))
            }
            None => Ok(selection),
        }
    }

    fn steps(&self) -> impl Iterator<Item = &'static Step> {
        [&self.quick, &self.ci, &self.full].into_iter().flatten().copied()
    }

    /// Returns the record from which `--all` resumes. `--again` forgets the selected steps.
    fn passed(&self) -> Result<Passed, String> {
        if !self.resumes {
            return Ok(Passed::default());
        }
        let current = || version(ALL_OPTION, &workspace_root()).map_err(|not_run| not_run.why);
        Passed::open(&workspace_root().join(PASSED), current, |part| self.keeps(part))
            .map_err(|error| format!("{PASSED}: {error}"))
    }

    /// Returns whether an earlier result of a step, or of one of its parts, still counts.
    fn keeps(&self, part: &str) -> bool {
        !self.is_again || self.steps().all(|step| part.split(':').next() != Some(step.name))
    }

    /// Runs one tier after the other. The [independent](INDEPENDENT) steps of CI run beside its
    /// other steps.
    fn run(&self, passed: &Passed) -> Vec<Finished> {
        let (independent, others): (Vec<&Step>, Vec<&Step>) =
            self.ci.iter().partition(|step| INDEPENDENT.contains(&step.name));
        let mut finished = run_steps("first", &self.quick, passed);
        std::thread::scope(|scope| {
            let beside = scope.spawn(|| run_steps("second", &independent, passed));
            finished.extend(run_steps("second", &others, passed));
            finished.extend(beside.join().unwrap_or_else(|panic| resume_unwind(panic)));
        });
        finished.extend(run_steps("third", &self.full, passed));
        finished
    }
}

/// A step that has ended.
struct Finished {
    name: &'static str,
    result: Tally,
    /// Its time, or nothing if it has passed in an earlier run.
    seconds: Option<f64>,
}

fn run_steps(tier: &str, steps: &[&Step], passed: &Passed) -> Vec<Finished> {
    let run = |step: &&Step| {
        let (name, mut seconds) = (step.name, None);
        let result = passed.or_run(&format!("{name}: {tier} tier"), || {
            let begun = Instant::now();
            let result = step.resume(passed);
            let seconds = seconds.insert(begun.elapsed().as_secs_f64());
            println!("== {name} {} in {seconds:.1} s", verdict(&result));
            result
        });
        Finished { name, result, seconds }
    };
    steps.iter().map(run).collect()
}

/// Runs the selected steps, and prints a summary. Returns the exit code.
pub(crate) fn run(arguments: &[String]) -> u8 {
    let selection = match Selection::parse(arguments) {
        Ok(selection) => selection,
        Err(problem) => return usage_error(&problem),
    };
    let passed = selection.passed().unwrap_or_else(|why| {
        println!("== this run cannot be resumed: {why}");
        Passed::default()
    });
    let begun = Instant::now();
    let mut tally = Tally::default();
    let mut times = String::new();
    for Finished { name, result, seconds } in selection.run(&passed) {
        let earlier = || format!("in an earlier run; {AGAIN_OPTION} repeats it");
        let time = seconds.map_or_else(earlier, |seconds| format!("{seconds:7.1} s"));
        let _ = writeln!(times, "{name:12} {:10} {time}", verdict(&result));
        tally.add(result);
    }
    println!("\n{times}{:23} {:7.1} s\n", "elapsed", begun.elapsed().as_secs_f64());
    let code = tally.report();
    if arguments.iter().any(|word| word == CI_OPTION) { exit_code_in_ci(&tally) } else { code }
}

fn verdict(tally: &Tally) -> &'static str {
    match tally.exit_code() {
        0 => "passed",
        1 => "FAILED",
        _ if tally.passed == 0 => "NOT RUN",
        _ => "ran partly",
    }
}

/// Returns the exit code in CI, where a step that cannot run is a failure. The only exception is
/// the Rust target of `standalone`, which rustup cannot fetch on every machine.
fn exit_code_in_ci(tally: &Tally) -> u8 {
    let is_excused = tally.not_run.iter().all(|step| step.how == WEB_ASSEMBLY.install);
    u8::from(tally.failed > 0 || !is_excused)
}

/// `cargo xtask install [STEP...]`: installs what these steps need, or all steps. Returns the exit
/// code.
pub(crate) fn install(names: &[String]) -> u8 {
    match Selection::parse(&[names, &[ALL_OPTION.into()]].concat()) {
        Ok(selection) => {
            install::run(selection.steps().flat_map(|step| step.needs));
            0
        }
        Err(problem) => usage_error(&problem),
    }
}

fn usage_error(problem: &str) -> u8 {
    eprintln!("{problem}");
    USAGE_ERROR
}

#[cfg(test)]
mod tests {
    use super::{Selection, Tally, WEB_ASSEMBLY, exit_code_in_ci};
    use crate::programs::{Program, Z3};
    use crate::tally::NotRun;

    fn parse(line: &str) -> Result<Selection, String> {
        Selection::parse(&line.split_whitespace().map(String::from).collect::<Vec<_>>())
    }

    fn names(line: &str) -> Result<String, String> {
        Ok(parse(line)?.steps().map(|step| step.name).collect::<Vec<_>>().join(" "))
    }

    #[test]
    fn options_and_names_select_tiers() {
        assert_eq!(names("").unwrap(), "tests loom models servers");
        assert_eq!(names("models api").unwrap(), "models models api");
        assert_eq!(names("--ci models").unwrap(), "models");
        assert_eq!(names("models --all").unwrap(), "models models models");
        let in_ci = format!("{} {}", names("").unwrap(), names("--ci").unwrap());
        assert!(names("--all").unwrap().starts_with(&in_ci));
        for wrong in ["--al", "--ci --all", "--ci api", "modles", "--again", "--ci --again"] {
            assert!(names(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn only_all_resumes_and_again_forgets_the_selected_steps() {
        let resumes = ["", "--ci", "api", "--all"].map(|line| parse(line).unwrap().resumes);
        assert_eq!(resumes, [false, false, false, true]);
        let parts = ["redis: second tier", "redis-py: second tier", "mutations: a"];
        let kept = |line| parts.map(|part| parse(line).unwrap().keeps(part));
        assert_eq!(kept("--all redis"), [true; 3]);
        assert_eq!(kept("--all --again redis"), [false, true, true]);
        assert_eq!(kept("--again --all"), [false; 3]);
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
