//! The named models, each with a purpose, bounds, required goals and a recorded number of states.
//!
//! If a search finds a different number of distinct states, the protocol or the model has changed,
//! and the search fails. The commit that causes such a change explains it and records the new
//! number. The covering search has a number of its own. All searches in fast mode must reach the
//! same recorded number of sets of servers.

mod list;
#[cfg(test)]
mod tests;

use crate::{Bounds, Mode};
pub use list::NAMED;

/// A model with a name.
#[derive(Clone, Copy, Debug)]
pub struct Named {
    /// The name.
    pub name: &'static str,
    /// The purpose, in one line.
    pub purpose: &'static str,
    /// The bounds of the search.
    pub bounds: Bounds,
    /// The reachability goals that a search must reach. Without them its properties could hold
    /// vacuously.
    pub required: &'static [&'static str],
}

/// The recorded counts. Each line has a model, a kind of count, and a number.
const RECORDED: &str = include_str!("../counts.txt");

/// The kinds of counts besides the modes: kept states, and sets of servers.
const COVERING: &str = "covering";
const SETS: &str = "sets";

/// The models whose default is a search of all states, because scripts rely on their counts. All
/// other models use the covering search.
const ALL_STATES: [&str; 22] = [
    "standard",
    "smoke",
    "small",
    "single",
    "pair",
    "elections",
    "elections-4",
    "pre-vote",
    "snapshots",
    "change",
    "replace",
    "pipeline",
    "async-disk",
    "reads",
    "waiting-reads",
    "outcomes",
    "refinement",
    "figure-8",
    "five",
    "unbounded",
    "synchronous",
    "deep",
];

/// Returns the model with this name.
pub fn find(name: &str) -> Option<&'static Named> {
    NAMED.iter().find(|named| named.name == name)
}

impl Named {
    /// Returns the recorded number of distinct states of this model in a mode.
    pub fn recorded(&self, mode: Mode) -> Option<u64> {
        self.count(mode.name())
    }

    /// Returns the recorded number of kept states, which the covering search finds.
    pub fn recorded_covering(&self) -> Option<u64> {
        self.count(COVERING)
    }

    /// Returns the recorded number of sets of servers, which every search in fast mode finds.
    pub fn recorded_sets(&self) -> Option<u64> {
        self.count(SETS)
    }

    /// Returns whether the command checks this model with the covering search by default.
    pub fn covers_by_default(&self) -> bool {
        !ALL_STATES.contains(&self.name)
    }

    /// Returns the recorded number of states of the default search: greatest or distinct ones.
    pub fn recorded_by_default(&self) -> Option<u64> {
        match self.covers_by_default() {
            true => self.recorded_covering(),
            false => self.recorded(self.bounds.mode(Mode::Fast)),
        }
    }

    fn count(&self, kind: &str) -> Option<u64> {
        RECORDED.lines().find_map(|line| {
            let words: Vec<&str> = line.split_whitespace().collect();
            match words[..] {
                [name, of, count] if [name, of] == [self.name, kind] => count.parse().ok(),
                _ => None,
            }
        })
    }
}

/// Returns the line that records the number of distinct states of a model in a mode.
pub fn count_line(name: &str, mode: Mode, states: u64) -> String {
    format!("{name} {} {states}", mode.name())
}

/// Returns the line that records the number of kept states of a model.
pub fn covering_line(name: &str, states: u64) -> String {
    format!("{name} {COVERING} {states}")
}

/// Returns the line that records the number of sets of servers of a model.
pub fn sets_line(name: &str, sets: u64) -> String {
    format!("{name} {SETS} {sets}")
}
