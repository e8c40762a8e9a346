//! The model that a check searches in plain mode: the plain model, with the order of timers if the
//! check assumes one.

use crate::hashing::fingerprint;
use crate::model::atomic_step::PerformedAction;
use crate::model::periods::Periods;
use crate::model::plain::ContainsPlain;
use crate::model::protocol_model::{ProtocolModel, ViolatingPath};
use crate::model::recoveries::TestedServers;
use crate::model::term_bound::TermBound;
use crate::{PlainModel, PlainState, SearchStatus};
use quorate_cluster::{Action, Requests};
use quorate_search::{Fingerprint, Resumable, Searchable};
use quorate_specification::custom::Properties;
use stateright::{Model, Path, Property};

/// The plain model, without the reads that ordered timers hold back.
#[derive(Debug)]
pub(crate) struct TimedModel {
    pub(crate) plain: PlainModel,
    /// Whether timers are ordered. If not, there are no periods.
    pub(crate) is_ordered: bool,
}

/// A state of the plain model, with the periods of its leaders.
type TimedState = (PlainState, Periods);

impl TimedModel {
    fn step(&self, (last, periods): &TimedState, action: Action) -> Option<TimedState> {
        let is_read = matches!(action.requests(), Requests::Read(_));
        if is_read && action.server().is_some_and(|server| !periods.admit_read(server)) {
            return None;
        }

        let mut periods = periods.clone();
        let next = self.plain.step(last, action, &mut |transition| {
            if self.is_ordered {
                periods.note(transition);
            }
        })?;
        Some((next, periods))
    }
}

impl Model for TimedModel {
    type State = TimedState;
    type Action = Action;

    fn init_states(&self) -> Vec<TimedState> {
        self.plain.init_states().into_iter().map(|state| (state, Periods::default())).collect()
    }

    fn actions(&self, (state, _): &TimedState, actions: &mut Vec<Action>) {
        self.plain.actions(state, actions);
    }

    fn next_state(&self, last: &TimedState, action: Action) -> Option<TimedState> {
        let kind = action.kind();
        let next = self.step(last, action)?;
        self.status().count_action(kind, || next.0.cluster.servers != last.0.cluster.servers);
        Some(next)
    }

    fn properties(&self) -> Vec<Property<TimedModel>> {
        self.plain.properties_of()
    }
}

impl ContainsPlain for TimedModel {
    fn plain<'a>(&'a self, (state, _): &'a TimedState) -> (&'a PlainModel, &'a PlainState) {
        (&self.plain, state)
    }
}

impl Searchable for TimedModel {
    fn fingerprint(state: &TimedState) -> Fingerprint {
        fingerprint(state)
    }
}

impl Resumable for TimedModel {
    fn follow(&self, state: &TimedState, name: u32) -> Option<(Action, TimedState)> {
        let mut actions = Vec::new();
        self.plain.enabled_actions(&state.0, &mut actions);
        let action = actions.into_iter().nth(name as usize)?;
        Some((action.clone(), self.step(state, action)?))
    }

    fn repeat_steps(&self, is_repeating: bool) {
        self.plain.repeat_steps(is_repeating);
    }

    fn notes(&self) -> Vec<u8> {
        self.plain.notes()
    }

    fn restore_notes(&self, notes: &[u8]) -> bool {
        self.plain.restore_notes(notes)
    }

    fn goals(&self) -> u128 {
        self.plain.goals()
    }

    fn add_goals(&self, goals: u128) {
        self.plain.add_goals(goals);
    }
}

impl ProtocolModel for TimedModel {
    fn terms(&self) -> &TermBound {
        self.plain.terms()
    }

    fn status(&self) -> &SearchStatus {
        self.plain.status()
    }

    fn recoveries(&self) -> Option<&TestedServers> {
        self.plain.recoveries()
    }

    fn custom(&self) -> &Properties {
        self.plain.custom()
    }

    fn unfold(&self, (state, _): &TimedState, action: &Action) -> Vec<PerformedAction> {
        self.plain.unfold(state, action)
    }

    fn step_key(&self, (state, _): &TimedState, action: &Action) -> Fingerprint {
        self.plain.step_key(state, action)
    }

    fn explain(&self, discovered: &'static str, path: Path<TimedState, Action>) -> ViolatingPath {
        self.plain.explain_actions(discovered, path.into_actions())
    }
}
