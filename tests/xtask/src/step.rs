//! A step of `cargo xtask test`: commands and the programs that they need.
//!
//! It passes, fails, or cannot run because a program is missing. A step that cannot run never
//! counts as passed.

use crate::commands::{BUILD, Line, QUORATE, run_line};
use crate::programs::Program;
use crate::tally::{NotRun, Tally};
use crate::{coq, mutants, package};
use std::time::Instant;

/// A step.
pub(crate) struct Step {
    pub(crate) name: &'static str,
    pub(crate) needs: &'static [Program],
    pub(crate) work: Work,
}

/// The work of a step.
pub(crate) enum Work {
    /// Runs these commands.
    Lines(&'static [Line]),
    /// Checks models with these arguments. All properties must hold in all states.
    Models(&'static [&'static [&'static str]]),
    /// Checks the Coq proofs.
    Coq,
    /// Applies some of the mutations, which the checks must find.
    Mutations,
    /// Installs the command from its packages.
    Package,
}

impl Step {
    /// Runs the step, unless a program is missing. Prints its result.
    pub(crate) fn run(&self) -> Tally {
        if let Some(not_run) = self.missing_program() {
            println!("== {}: not run: {}", self.name, not_run.why);
            return Tally { not_run: vec![not_run], ..Tally::default() };
        }
        let begun = Instant::now();
        let mut tally = Tally::default();
        match &self.work {
            Work::Lines(lines) => {
                for line in *lines {
                    tally.add(run_line(self.name, line.words, line.environment));
                }
            }
            Work::Models(models) => {
                tally.add(run_line(self.name, BUILD.words, BUILD.environment));
                for model in *models {
                    let words = [&[QUORATE, "check"], *model].concat();
                    tally.add(run_line(self.name, &words, &[]));
                }
            }
            Work::Coq => tally.add(coq::run()),
            Work::Mutations => {
                println!("== {}: a sample of cargo xtask mutants", self.name);
                tally.add(mutants::run_sample());
            }
            Work::Package => tally.add(package::run()),
        }
        if tally.failed > 0 && tally.failures.is_empty() {
            tally.failures.push(self.name.into());
        }
        let verdict = match tally.exit_code() {
            0 => "passed",
            1 => "FAILED",
            _ => "ran partly",
        };
        println!("== {} {verdict} in {:.1} s", self.name, begun.elapsed().as_secs_f64());
        tally
    }

    /// Returns the first program that is missing after an attempt to install it.
    fn missing_program(&self) -> Option<NotRun> {
        self.needs.iter().find_map(|program| {
            let why = program.ensure().err()?;
            Some(NotRun { name: self.name.into(), why, how: program.install.into() })
        })
    }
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
