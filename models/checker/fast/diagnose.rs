//! Explains a violation that a search found: the property that fails, and the actions before it.

use super::action_names;
use super::model::FastModel;
use super::state::{FastAction, FastState};
use crate::hashing::fingerprint;
use crate::model::assumptions::{Assumption, CONTRADICTED, Contradiction};
use crate::model::atomic_step::PerformedAction;
use crate::model::explanation::{Criteria, Explanation, without_reason};
use crate::model::protocol_model::{self, ProtocolModel, ViolatingPath};
use crate::model::recoveries::TestedServers;
use crate::model::term_bound::TermBound;
use crate::{SYMMETRY, SearchStatus};
use quorate_search::{Fingerprint, Resumable, Searchable};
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
    fn terms(&self) -> &TermBound {
        &self.steps.scope.terms
    }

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

    fn test_after_search(&self, threads: usize, may_continue: &mut dyn FnMut() -> bool) {
        self.test_dropped_messages(threads, may_continue);
    }

    /// Repeats the path on whole clusters, up to the first property that fails.
    fn explain(&self, _: &'static str, path: Path<FastState, FastAction>) -> ViolatingPath {
        let parts = &self.steps.parts;
        let checks = &self.steps.checks;
        let steps = path.into_vec();
        let is_marked = steps.last().is_some_and(|(state, _)| state.is_violated);
        let path = steps
            .into_iter()
            .filter_map(|(state, action)| action.map(|action| parts.action(&state, action)));

        let criteria = Criteria {
            properties: &checks.properties,
            custom: &checks.custom,
            checks_refinement: checks.refinement,
            extra_check: checks.extra.as_deref(),
        };
        let (actions, mut cluster) = match criteria.explain(&self.steps.scope, path.collect()) {
            Explanation::Violated(found) => return found,
            Explanation::Passed { actions, end } => (actions, end),
        };

        // No check of a step shows the remaining violations.
        if self.steps.scope.contradiction().is_some() {
            return (without_reason(CONTRADICTED), actions);
        }
        if is_marked && checks.rename.is_some() {
            return (without_reason(SYMMETRY), actions);
        }
        let recovery = self.states.recovery.as_ref();
        if let Some(property) = recovery.and_then(|recovery| recovery.check.violated(&cluster)) {
            return (without_reason(property), actions);
        }

        // The search tested the recovery without the dead fields. If it fails only in that way, the
        // fields are not dead.
        cluster.servers.iter_mut().for_each(|server| parts.forget_dead_fields(&mut server.state));
        if recovery.is_some_and(|recovery| recovery.check.violated(&cluster).is_some()) {
            let why = "the recovery of the cluster depends on `recently_heard`";
            self.steps.scope.contradict(Contradiction::new(Assumption::DeadFields, why));
            return (without_reason(CONTRADICTED), actions);
        }
        unreachable!("whole clusters do not show the violation that the fast model reports")
    }
}
