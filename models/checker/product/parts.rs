//! The tables of the parts of which keys and groups consist.

use super::ghosts::{GhostStates, KeptVotes};
use super::members::Members;
use super::names::Names;
use crate::model::assumptions::Scope;

/// The states of servers and the ghost states, each under all names.
pub(super) struct Parts {
    pub(super) names: Names,
    pub(super) members: Members,
    pub(super) ghosts: GhostStates,
}

impl Parts {
    pub(super) fn new(scope: &Scope, votes: KeptVotes) -> Parts {
        let setup = &scope.initial.setup;
        let is_symmetric = scope.symmetry.is_some();
        let names = if is_symmetric { Names::symmetric(setup) } else { Names::fixed(setup) };
        Parts { members: Members::new(&names), ghosts: GhostStates::new(&names, votes), names }
    }
}
