//! What our search engines need of the plain model besides stateright's interface: fingerprints,
//! checkpoints, and the explanation of a violation.

use super::{PlainModel, PlainState};
use crate::SearchStatus;
use crate::hashing::fingerprint;
use crate::model::atomic_step::{AtomicStep, PerformedAction};
use crate::model::explanation::{Criteria, Explanation, without_reason};
use crate::model::protocol_model::{self, ProtocolModel, ViolatingPath};
use crate::model::recoveries::TestedServers;
use crate::model::term_bound::TermBound;
use quorate_cluster::Action;
use quorate_search::{Fingerprint, Resumable, Searchable};
use quorate_specification::custom::Properties;
use quorate_specification::recovery::RECOVERABILITY;
use stateright::Path;

impl Searchable for PlainModel {
    fn fingerprint(state: &PlainState) -> Fingerprint {
        fingerprint(state)
    }
}

impl Resumable for PlainModel {
    fn follow(&self, state: &PlainState, name: u32) -> Option<(Action, PlainState)> {
        let mut actions = Vec::new();
        self.enabled_actions(state, &mut actions);
        let action = actions.into_iter().nth(name as usize)?;
        Some((action.clone(), self.step(state, action, &mut |_| {})?))
    }

    fn repeat_steps(&self, is_repeating: bool) {
        self.status.repeat_steps(is_repeating);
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

impl ProtocolModel for PlainModel {
    fn terms(&self) -> &TermBound {
        &self.scope.terms
    }

    fn status(&self) -> &SearchStatus {
        &self.status
    }

    fn recoveries(&self) -> Option<&TestedServers> {
        self.recoveries.as_ref().map(|check| &check.tested)
    }

    fn custom(&self) -> &Properties {
        &self.custom
    }

    fn unfold(&self, state: &PlainState, action: &Action) -> Vec<PerformedAction> {
        let cluster = state.cluster.clone();
        let parameters = &self.scope.initial.setup.parameters;
        let step = AtomicStep::perform(cluster, parameters, &self.bounds, action.clone());
        step.expect("the action is enabled").performed
    }

    fn step_key(&self, state: &PlainState, action: &Action) -> Fingerprint {
        fingerprint(&(&state.cluster.servers, action))
    }

    fn explain(&self, discovered: &'static str, path: Path<PlainState, Action>) -> ViolatingPath {
        self.explain_actions(discovered, path.into_actions())
    }
}

impl PlainModel {
    /// Explains a violation at the end of these actions.
    pub(in crate::model) fn explain_actions(
        &self,
        discovered: &'static str,
        path: Vec<Action>,
    ) -> ViolatingPath {
        let properties = Vec::from_iter(self.checked.iter().copied().chain(self.custom.types()));
        let criteria = Criteria {
            properties: &properties,
            custom: &self.custom,
            checks_refinement: self.checks_refinement,
            extra_check: self.extra_check.as_deref(),
        };
        match criteria.explain(&self.scope, path) {
            Explanation::Violated(found) => found,
            Explanation::Passed { actions, end } => {
                // The search knows all possibility properties by one name.
                let check = self.recoveries.as_ref().filter(|_| discovered == RECOVERABILITY);
                let property = check.and_then(|check| check.violated(&end)).unwrap_or(discovered);
                (without_reason(property), actions)
            }
        }
    }
}
