//! Tests of the facts about the core on which the shortcuts of the checks rest.
//!
//! An edit of the core can falsify such a fact, and a check that relied on it would then miss runs.
//! So a check asks the core before it takes a shortcut:
//!
//! - `refusals`: a server that does not lead gets no request only if it would just refuse it.
//! - `symmetry`: one step stands for the same step under other names only if their results agree.

mod refusals;
mod symmetry;

pub use refusals::{add_unrefused, leader_inputs, only_refuse, remove_refused};
pub use symmetry::{SymmetryTest, keeps_first_configuration, permutations};

use crate::assertions::guarded;
use quorate_cluster::{Command, Effects, Permutation, Permute, State, step_core};
use quorate_core::{Input, Parameters};

/// The result of a step of the core. Its messages are sorted, because a leader sends them in the
/// order of the followers' names.
#[derive(PartialEq, Eq, Debug)]
pub struct Stepped {
    /// The state after the step.
    pub state: State,
    /// The effects of the step.
    pub effects: Effects,
}

impl Stepped {
    /// Takes a step. Returns nothing if an assertion fails.
    pub fn of(parameters: &Parameters, mut state: State, input: Input<Command>) -> Option<Stepped> {
        let mut effects = Effects::default();
        guarded(|| step_core(parameters, &mut state, input, &mut effects)).ok()?;
        Some(Stepped { state, effects }.sorted())
    }

    fn sorted(mut self) -> Stepped {
        self.effects.send.sort_unstable();
        self
    }
}

impl Permute for Stepped {
    fn permute(&self, names: Permutation<'_>) -> Stepped {
        Stepped { state: self.state.permute(names), effects: self.effects.permute(names) }.sorted()
    }
}
