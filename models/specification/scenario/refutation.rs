//! The calm schedule behind a verdict on liveness, as a scenario of its own.
//!
//! The verdict of a replay is about all schedules from the line `calm`. So the one that violates a
//! property need not be in the file.

use super::calm::Refutation;
use super::record::is_record;
use super::replay::Replay;
use super::{END, script_of, unquoted};
use crate::assertions::ASSERTIONS;
use crate::custom::EVALUATION;
use crate::transition::Violation;
use quorate_cluster::Action;

/// The beginning of the line with which a scenario expects a violation.
const EXPECT_VIOLATED: &str = "expect violated ";

impl Replay {
    /// Returns the text of the scenario with the schedule behind its verdict in place of the lines
    /// after `calm`. Returns nothing unless that verdict comes from a calm schedule.
    ///
    /// A saved counterexample keeps its loop, although the search may have found another one first.
    #[doc(hidden)]
    pub fn with_schedule(&self, text: &str) -> Option<String> {
        let Refutation { violation, calm_line, schedule } = self.refutation.as_ref()?;
        if self.violation.as_ref() != Some(violation) {
            return None;
        }
        if self.as_expected().is_ok() && is_saved_loop(text.lines().skip(*calm_line)) {
            return Some(text.to_owned());
        }

        let mut lines = Vec::new();
        for (number, line) in (1..).zip(text.lines()) {
            // A scenario may carry its properties in any lines.
            if (number <= *calm_line && !is_record(line)) || unquoted(line).is_some() {
                lines.push(line.to_owned());
            }
        }
        lines.extend_from_slice(schedule);
        lines.push(format!("{EXPECT_VIOLATED}{}", violation.property));
        lines.push(END.to_owned());
        Some(lines.join("\n") + "\n")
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

/// Returns whether the lines after `calm` have a loop, and name each action, as a search writes them.
fn is_saved_loop<'a>(lines: impl Iterator<Item = &'a str>) -> bool {
    let others = lines.filter(|line| line.parse::<Action>().is_err()).map(script_of);
    let others = Vec::from_iter(others.filter(|script| !script.is_empty()));
    // The last two lines are `expect violated` and `end`.
    matches!(&others[..], [begins, ends, _, _] if begins == "loop" && ends == "repeat")
}

/// Returns the text of a scenario without its line `expect violated`, so that actions can follow.
pub fn without_expected_violation(text: &str) -> String {
    let kept = text.lines().filter(|line| !script_of(line).starts_with(EXPECT_VIOLATED));
    kept.flat_map(|line| [line, "\n"]).collect()
}
