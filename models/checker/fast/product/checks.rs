//! Checks all states of a group, without listing the product of its sets.
//!
//! A check of states reads either one server and the ghost state, or the replica of each server.
//! Many members share a replica, so there are few combinations of replicas.

use super::key::Key;
use super::{Halt, Product};
use crate::fast::ids::ServerPartId;
use crate::fast::state::FastState;
use rustc_hash::FxHashSet;

impl Product<'_> {
    /// Checks the group with this key, and with these members of each server.
    pub(super) fn check_states(&self, key: &Key, members: &[&[ServerPartId]]) -> Result<(), Halt> {
        let parts = &self.model.steps.parts;
        let mut state = self.any_state(key);
        for (server, members) in state.servers.iter_mut().zip(members) {
            *server = members[0];
        }

        // Each member, beside any members of the other servers.
        for (place, members) in members.iter().enumerate() {
            for member in *members {
                state.servers[place] = *member;
                self.check_state(&state)?;
            }
        }

        // Each combination of replicas.
        let mut distinct = Vec::new();
        for members in members {
            let mut replicas = FxHashSet::default();
            let is_first = |member: &ServerPartId| replicas.insert(parts.server(*member).replica);
            distinct.push(Vec::from_iter(members.iter().copied().filter(is_first)));
        }
        self.check_combinations(&mut state, &distinct, 0)
    }

    /// Checks a state with each choice of the servers from this place on.
    fn check_combinations(
        &self,
        state: &mut FastState,
        choices: &[Vec<ServerPartId>],
        place: usize,
    ) -> Result<(), Halt> {
        let Some(servers) = choices.get(place) else { return self.check_state(state) };
        for server in servers {
            state.servers[place] = *server;
            self.check_combinations(state, choices, place + 1)?;
        }
        Ok(())
    }

    fn check_state(&self, state: &FastState) -> Result<(), Halt> {
        self.proceed()?;
        let steps = &self.model.steps;
        if self.model.states.are_safe(steps, state) {
            return Ok(());
        }

        let cluster = steps.parts.cluster(state);
        let violated = steps.checks.first_violation(|check| check.state(&cluster));
        Err(Halt::Suspicion(violated.expect("a clause fails only if its property does")))
    }
}
