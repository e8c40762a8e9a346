//! Explains a violation that a search found: the property that fails, and the actions before it.

use super::action_names;
use super::model::FastModel;
use super::parts::Ghost;
use super::state::{FastAction, FastState};
use crate::hashing::fingerprint;
use crate::model::assumptions::{Assumption, CONTRADICTED, Contradiction};
use crate::model::atomic_step::{AtomicStep, PerformedAction};
use crate::model::protocol_model::{self, ProtocolModel, ViolatingPath};
use crate::model::recoveries::TestedServers;
use crate::{SYMMETRY, SearchStatus};
use quorate_cluster::Cluster;
use quorate_search::{Fingerprint, Resumable, Searchable};
use quorate_specification::ASSERTIONS;
use quorate_specification::custom::Properties;
use stateright::Path;

impl Searchable for FastModel {
    fn fingerprint(state: &FastState) -> Fingerprint {
        state.fingerprint()
    }
}

impl Resumable for FastModel {
    fn action_name(&self, state: &FastState, action: &FastAction, _: usize) -> u32 {
        action_names::name(&self.steps.parts, state, *action)
    }

    fn follow(&self, state: &FastState, name: u32) -> Option<(FastAction, FastState)> {
        let action = action_names::action(&self.steps.parts, state, name)?;
        Some((action, self.repeat(state, action)?))
    }

    fn repeat_steps(&self, is_repeating: bool) {
        self.steps.status.repeat_steps(is_repeating);
    }

    fn notes(&self) -> Vec<u8> {
        protocol_model::notes(self)
    }

    fn restore_notes(&self, notes: &[u8]) -> bool {
        protocol_model::restore_notes(self, notes)
    }

    fn goals(&self) -> u128 {
        self.status().reached_goals()
    }

    fn add_goals(&self, goals: u128) {
        self.status().add_goals(goals);
    }
}

impl ProtocolModel for FastModel {
    fn status(&self) -> &SearchStatus {
        &self.steps.status
    }

    fn recoveries(&self) -> Option<&TestedServers> {
        self.states.recovery.as_ref().map(|recovery| &recovery.check.tested)
    }

    fn custom(&self) -> &Properties {
        &self.steps.checks.custom
    }

    fn unfold(&self, state: &FastState, action: &FastAction) -> Vec<PerformedAction> {
        self.steps.perform(state, *action, |step| std::mem::take(&mut step.performed))
    }

    fn step_key(&self, state: &FastState, action: &FastAction) -> Fingerprint {
        fingerprint(&(state.servers(), action.place, action.kind as u8, action.argument))
    }

    fn test_after_search(&self) {
        self.test_dropped_messages();
    }

    /// Repeats the path on whole clusters, up to the first property that fails.
    fn explain(&self, _: &'static str, path: Path<FastState, FastAction>) -> ViolatingPath {
        let parts = &self.steps.parts;
        let checks = &self.steps.checks;
        let setup = &parts.setup;
        let bounds = &self.steps.bounds;
        let mut cluster = Cluster::new(setup);
        let mut refinement = Ghost::initial(&cluster, checks.refinement).refinement;
        let mut actions = Vec::new();
        if let Err(violation) = checks.custom.check_state(&cluster) {
            return (violation.property, actions);
        }

        let mut is_marked = false;
        for (state, action) in path.into_vec() {
            is_marked = state.is_violated;
            let Some(action) = action.map(|action| parts.action(&state, action)) else { break };
            let step = AtomicStep::perform(cluster.clone(), &setup.parameters, bounds, action);
            let AtomicStep { performed, failed } = step.expect("no action needs a dropped message");

            for performed in performed {
                actions.push(performed.action.clone());
                let transition = performed.transition();
                let broken = checks.properties.iter().find(|property| {
                    let step = property.step(&transition);
                    step.and_then(|()| property.state(&performed.after)).is_err()
                });
                if let Some(property) = broken {
                    return (property.name, actions);
                }

                let diverged = refinement.as_mut().and_then(|refinement| {
                    refinement.check(&transition, checks.extra.as_deref()).err()
                });
                if let Some(violation) = diverged.or(checks.custom.check_next(&transition).err()) {
                    return (violation.property, actions);
                }
                cluster = performed.after;
            }
            if let Some((_, failed)) = failed {
                actions.push(failed);
                return (ASSERTIONS, actions);
            }
        }

        // No check of a step shows the remaining violations.
        if self.steps.scope.contradiction().is_some() {
            return (CONTRADICTED, actions);
        }
        if is_marked && checks.rename.is_some() {
            return (SYMMETRY, actions);
        }
        let recovery = self.states.recovery.as_ref();
        if let Some(property) = recovery.and_then(|recovery| recovery.check.violated(&cluster)) {
            return (property, actions);
        }

        // The search tested the recovery without the dead fields. If it fails only in that way, the
        // fields are not dead.
        cluster.servers.iter_mut().for_each(|server| parts.forget_dead_fields(&mut server.state));
        if recovery.is_some_and(|recovery| recovery.check.violated(&cluster).is_some()) {
            let why = "the recovery of the cluster depends on `recently_heard`";
            self.steps.scope.contradict(Contradiction::new(Assumption::DeadFields, why));
            return (CONTRADICTED, actions);
        }
        unreachable!("whole clusters do not show the violation that the fast model reports")
    }
}
