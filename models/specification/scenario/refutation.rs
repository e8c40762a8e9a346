//! The calm schedule behind a verdict on liveness, as a scenario of its own.
//!
//! The verdict of a replay is about all schedules from the line `calm`. So the one that violates a
//! property need not be in the file.

use super::calm::Refutation;
use super::record::is_record;
use super::replay::Replay;
use super::{END, unquoted};
use crate::assertions::ASSERTIONS;
use crate::custom::EVALUATION;
use crate::transition::Violation;
use quorate_core::Index;

impl Replay {
    /// Returns the text of the scenario with the schedule behind its verdict in place of the lines
    /// after `calm`. Returns nothing unless that verdict comes from a calm schedule.
    #[doc(hidden)]
    pub fn with_schedule(&self, text: &str) -> Option<String> {
        let Refutation { violation, calm_line, schedule, .. } = self.refutation_of_verdict()?;
        let expectation = format!("expect violated {}", violation.property);
        Some(replaced_after(text, *calm_line, &[&schedule[..], &[expectation]].concat()))
    }

    /// Returns the text of a counterexample to liveness without the lines after `calm`. Returns
    /// nothing unless the scenario expects that violation.
    #[doc(hidden)]
    pub fn without_schedule(&self, text: &str) -> Option<String> {
        self.as_expected().ok()?;
        Some(replaced_after(text, self.refutation_of_verdict()?.calm_line, &[]))
    }

    /// Returns whether the verdict comes from a calm schedule, and the run has steps after `calm`.
    #[doc(hidden)]
    pub fn has_steps_after_calm(&self) -> bool {
        let ends = self.refutation_of_verdict().zip(self.performed.last());
        ends.is_some_and(|(refutation, last)| last.line > refutation.calm_line)
    }

    /// Returns the last committed index at `calm`, if the verdict comes from a calm schedule.
    #[doc(hidden)]
    pub fn committed_at_calm(&self) -> Option<Index> {
        Some(self.refutation_of_verdict()?.committed)
    }

    fn refutation_of_verdict(&self) -> Option<&Refutation> {
        let refutation = self.refutation.as_ref()?;
        (self.violation.as_ref() == Some(&refutation.violation)).then_some(refutation)
    }

    /// Returns the first violation that is more than a lack of progress.
    #[doc(hidden)]
    pub fn unsafe_violation(&self) -> Option<&Violation> {
        let lacks_only_progress = |found: &Violation| {
            self.refutation.as_ref().is_some_and(|refutation| refutation.violation == *found)
                && ![ASSERTIONS, EVALUATION].contains(&found.property)
        };
        self.violation.iter().chain(self.unexpected()).find(|found| !lacks_only_progress(found))
    }
}

/// Returns a scenario without records, and with other lines between the one with this number and
/// `end`.
fn replaced_after(text: &str, last_kept: usize, added: &[String]) -> String {
    let mut lines = Vec::new();
    for (number, line) in (1..).zip(text.lines()) {
        // A scenario may carry its properties in any lines.
        if (number <= last_kept && !is_record(line)) || unquoted(line).is_some() {
            lines.push(line);
        }
    }
    lines.extend(added.iter().map(String::as_str));
    lines.push(END);
    lines.join("\n") + "\n"
}
