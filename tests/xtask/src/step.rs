//! A step of `cargo xtask test`: commands and the programs that they need.
//!
//! It passes, fails, or cannot run because a program is missing. A step that cannot run never
//! counts as passed.

use crate::commands::{BUILD, Line, QUORATE, run_line, shown};
use crate::ignored_tests::IgnoredTests;
use crate::jobs::{self, Job};
use crate::passed::Passed;
use crate::programs::Program;
use crate::tally::{NotRun, Tally};
use crate::test_targets::Build;

/// A step, or the part of a step that belongs to one tier.
pub(crate) struct Step {
    pub(crate) name: &'static str,
    pub(crate) needs: &'static [Program],
    pub(crate) work: Work,
}

/// The work of a step.
pub(crate) enum Work {
    /// Runs these commands, one after the other.
    Lines(&'static [Line]),
    /// Like `Lines`, for long commands that need no earlier one. An interrupted run resumes after
    /// those that have passed.
    Parts(&'static [Line]),
    /// Builds the command, and runs these commands side by side.
    Jobs(&'static [Line]),
    /// Like `Jobs`, with the command as the step `tests` builds it in the first tier.
    UnoptimisedJobs(Build, &'static [Line]),
    /// Checks models with these arguments. All properties must hold in all states. An interrupted
    /// run resumes after those that have passed.
    Models(&'static [&'static [&'static str]]),
    /// Builds test programs with optimisation, and runs their ignored tests side by side. An
    /// interrupted run resumes after those that have passed.
    Ignored(&'static [IgnoredTests]),
    /// Does several kinds of work, one after the other.
    Sequence(&'static [Work]),
    /// Calls a function.
    Call(fn() -> Tally),
    /// Calls a function, which can resume an interrupted run.
    Resume(fn(&Passed) -> Tally),
}

impl Work {
    /// Returns the ignored tests that this work runs.
    pub(crate) fn ignored_tests(&self) -> Vec<IgnoredTests> {
        match self {
            Work::Ignored(tests) => tests.to_vec(),
            Work::Sequence(parts) => parts.iter().flat_map(Work::ignored_tests).collect(),
            _ => Vec::new(),
        }
    }
}

impl Step {
    /// Runs the step, unless a program is missing.
    pub(crate) fn run(&self) -> Tally {
        self.resume(&Passed::default())
    }

    /// Like [`Step::run`], without the parts that have passed. The name of a part begins with that
    /// of its step, and a colon.
    pub(crate) fn resume(&self, passed: &Passed) -> Tally {
        if let Some(not_run) = self.missing_program() {
            return Tally { not_run: vec![not_run], ..Tally::default() };
        }

        let mut tally = self.perform(&self.work, passed);
        if tally.failed > 0 && tally.failures.is_empty() {
            tally.failures.push(self.name.into());
        }
        tally
    }

    fn perform(&self, work: &Work, passed: &Passed) -> Tally {
        let part = |words: &[&str], environment| {
            let name = shown(self.name, words, environment);
            passed.or_run(&name, || run_line(self.name, words, environment))
        };
        let jobs = |lines: &[Line]| {
            let job = |line: &Line| Job::of_line(self.name, line.words, line.environment);
            jobs::run(lines.iter().map(job).collect())
        };
        match *work {
            Work::Lines(lines) => {
                lines.iter().map(|line| run_line(self.name, line.words, line.environment)).sum()
            }
            Work::Parts(lines) => lines.iter().map(|line| part(line.words, line.environment)).sum(),
            Work::Jobs(lines) => after(self.build(), || jobs(lines)),
            Work::UnoptimisedJobs(build, lines) => {
                after(build.cargo_test(self.name, &["--no-run", "--test=guide"]), || jobs(lines))
            }
            Work::Models(models) => after(self.build(), || {
                let check = |model: &&[&'static str]| [&[QUORATE, "check"], *model].concat();
                models.iter().map(|model| part(&check(model), &[])).sum()
            }),
            Work::Ignored(selections) => self.run_ignored(selections, passed),
            Work::Sequence(parts) => parts.iter().map(|work| self.perform(work, passed)).sum(),
            Work::Call(function) => function(),
            Work::Resume(function) => function(passed),
        }
    }

    fn run_ignored(&self, selections: &[IgnoredTests], passed: &Passed) -> Tally {
        let build = selections.iter().map(|tests| tests.build(self.name)).sum();
        after(build, || {
            let jobs = selections.iter().map(|tests| tests.job(self.name)).collect();
            let run = if selections.len() == 1 { Job::run_alone } else { Job::run };
            let resume = |job: Job| passed.or_run(&job.name.clone(), || run(job));
            jobs::side_by_side(jobs, jobs::AT_ONCE, resume).into_iter().sum()
        })
    }

    /// Builds the command with optimisation.
    fn build(&self) -> Tally {
        run_line(self.name, BUILD.words, BUILD.environment)
    }

    /// Returns the first program that is missing.
    fn missing_program(&self) -> Option<NotRun> {
        self.needs.iter().find_map(|program| {
            let why = program.ensure().err()?;
            Some(NotRun { name: self.name.into(), why, how: program.install.into() })
        })
    }
}

/// Does the work if the build has succeeded. An outdated command is never run.
fn after(build: Tally, work: impl FnOnce() -> Tally) -> Tally {
    if build.failed > 0 { build } else { work() }
}

#[cfg(test)]
mod tests {
    use super::{Step, Work};
    use crate::commands::line;
    use crate::programs::Program;

    #[test]
    fn steps_without_their_program_do_not_run() {
        const NOTHING: Program = Program {
            name: "nothing",
            probe: &["quorate-no-such-program"],
            package: None,
            install: "do nothing",
        };
        const WORK: Work = Work::Lines(&[line(&["cargo", "--version"])]);
        let tally = Step { name: "example", needs: &[NOTHING], work: WORK }.run();
        assert_eq!((tally.passed, tally.failed), (0, 0));
        assert_eq!(tally.exit_code(), 3);
        let expected =
            "NOT RUN example: nothing is missing; to run it: do nothing\n0 passed, 0 failed";
        assert_eq!(tally.summary(), expected);
    }
}
