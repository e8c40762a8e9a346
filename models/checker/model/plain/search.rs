//! What our search engines need of the plain model besides stateright's interface: fingerprints,
//! checkpoints, and the explanation of a violation.

use super::verdicts::CUSTOM;
use super::{PlainModel, PlainState};
use crate::SearchStatus;
use crate::hashing::fingerprint;
use crate::model::atomic_step::{AtomicStep, PerformedAction};
use crate::model::protocol_model::{self, ProtocolModel, ViolatingPath};
use crate::model::recoveries::TestedServers;
use quorate_cluster::{Action, Cluster};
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
        let parameters = &self.setup.parameters;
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
        let mut cluster = Cluster::new(&self.setup);
        let mut actions = Vec::new();

        // Only a repetition of the path shows which of the custom properties fails.
        let none = Properties::default();
        let custom = if discovered == CUSTOM { &self.custom } else { &none };
        if let Err(violation) = custom.check_state(&cluster) {
            return (violation.property, actions);
        }

        for action in path {
            let parameters = &self.setup.parameters;
            let step = AtomicStep::perform(cluster.clone(), parameters, &self.bounds, action);
            let AtomicStep { performed, failed } = step.expect("the search performed this action");
            for performed in performed {
                let verdict = custom.check_next(&performed.transition());
                actions.push(performed.action);
                if let Err(violation) = verdict {
                    return (violation.property, actions);
                }
                cluster = performed.after;
            }
            actions.extend(failed.map(|(_, action)| action));
        }

        // The possibility properties share one name too.
        let check = self.recoveries.as_ref().filter(|_| discovered == RECOVERABILITY);
        (check.and_then(|check| check.violated(&cluster)).unwrap_or(discovered), actions)
    }
}
