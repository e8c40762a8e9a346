//! The named models, each with a purpose, bounds, required goals and a recorded number of states.
//!
//! If a search finds a different number of distinct states, the protocol or the model has changed,
//! and the search fails. The commit that causes such a change explains it and records the new
//! number. The covering and the product search have numbers of their own. All exact searches in fast mode must reach the
//! same recorded number of sets of servers.

mod list;
mod story;
#[cfg(test)]
mod tests;

use crate::{Bounds, Mode, ProductCounts};
pub use list::NAMED;
pub(crate) use story::Story;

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

/// The kinds of counts besides the modes: kept states, sets of servers, and those of the product search.
const COVERING: &str = "covering";
const SETS: &str = "sets";
const GROUPS: &str = "groups";
const MEMBERS: &str = "members";

/// The number of states up to which the covering search gains nothing.
const FEW_STATES: u64 = 100_000;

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

    /// Returns the recorded counts of the product search.
    pub fn recorded_product(&self) -> Option<ProductCounts> {
        Some(ProductCounts { groups: self.count(GROUPS)?, members: self.count(MEMBERS)? })
    }

    /// Returns whether a check of this model uses the product search by default. No exact search
    /// finishes such a model.
    pub fn uses_product_by_default(&self) -> bool {
        matches!(self.name, "small-cluster" | "small-cluster-read")
    }

    /// Returns whether a check of this model uses the covering search by default. That is the fastest
    /// exact search, except for few states, and for a single server, which has no messages to skip.
    pub fn covers_by_default(&self) -> bool {
        let is_small = self.recorded(Mode::Fast).is_some_and(|states| states <= FEW_STATES);
        !self.uses_product_by_default() && !is_small && self.bounds.servers > 1
    }

    /// Returns the recorded count of the default search: its groups, its kept states, or all states.
    pub fn recorded_by_default(&self) -> Option<u64> {
        if self.uses_product_by_default() {
            self.count(GROUPS)
        } else if self.covers_by_default() {
            self.recorded_covering()
        } else {
            self.recorded(self.bounds.mode(Mode::Fast))
        }
    }

    /// Returns a key that sorts models by the number of all their states. A model without that record
    /// has far more states than its other counts say.
    #[doc(hidden)]
    pub fn size(&self) -> impl Ord + use<> {
        let states = self.recorded(Mode::Fast).unwrap_or(u64::MAX);
        (states, self.recorded_covering().unwrap_or(u64::MAX))
    }

    /// Returns the story that reaches the required goals, if the model has one.
    pub(crate) fn story(&self) -> Option<Story> {
        story::of(self.name, self.required)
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

/// Returns the lines that record the counts of a product search of a model.
pub fn product_lines(name: &str, counts: ProductCounts) -> [String; 2] {
    [format!("{name} {GROUPS} {}", counts.groups), format!("{name} {MEMBERS} {}", counts.members)]
}
