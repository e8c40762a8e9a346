//! Prints figures as they are measured, and counts targets for the exit code.
//!
//! A missed target is no failure, because the machine may be slow.

use crate::figure::Figure;
use std::fmt::Display;

/// The exit code after a failed measurement.
const NOT_RUN: u8 = 3;

#[derive(Default)]
pub(crate) struct Summary {
    met: usize,
    missed: usize,
    not_run: usize,
}

impl Summary {
    /// Prints figures, or the reason why they are missing.
    pub(crate) fn add(&mut self, name: &str, figures: Result<Vec<Figure>, impl Display>) {
        match figures {
            Ok(figures) => {
                for figure in figures {
                    println!("{figure}");
                    match figure.is_met() {
                        Some(true) => self.met += 1,
                        Some(false) => self.missed += 1,
                        None => (),
                    }
                }
            }
            Err(error) => {
                println!("NOT RUN {name}: {error}");
                self.not_run += 1;
            }
        }
    }

    /// Prints the last line and returns the exit code.
    pub(crate) fn finish(&self) -> u8 {
        let Summary { met, missed, not_run } = self;
        println!("targets: {met} met, {missed} missed; not run: {not_run}");
        if *not_run == 0 { 0 } else { NOT_RUN }
    }
}

#[cfg(test)]
mod tests {
    use super::Summary;
    use crate::figure::{Figure, Goal};

    #[test]
    fn only_failed_measurements_change_the_exit_code() {
        let figure = |goal| Figure { name: "x".into(), rounds: vec![2.0], unit: "us", goal };
        let goals = [Some(Goal::at_most(1.0)), Some(Goal::at_least(3.0)), Some(Goal::at_most(2.0))];
        let mut summary = Summary::default();
        summary.add("x", Ok::<_, String>(goals.map(figure).to_vec()));
        summary.add("y", Ok::<_, String>(vec![figure(None)]));
        assert_eq!((summary.met, summary.missed, summary.finish()), (1, 2, 0));
        summary.add("z", Err("no such program"));
        assert_eq!((summary.not_run, summary.finish()), (1, 3));
    }
}
