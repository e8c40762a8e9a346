//! Checks the early election in every order of reports, messages and syncs.
//!
//! The model runs the real core and the real `EarlyElection` of the runtime. The voter with the
//! greatest id has led term 1, and stays down. Each survivor has its last entry, lacks it, or is
//! still writing it.
//!
//! Links keep their order and lose nothing. No time passes, so no timer expires, and no server has
//! a handicap. Followers acknowledge nothing, so the search does not look at commits. The models of
//! the core allow any timeout and any loss, and so cover the safety of all other runs.
//!
//! # Properties
//! - If all survivors get a report of the exit, one server stands and leads, in one term and without
//!   a timer. The tests check this for three voters, four, and a joint configuration of four.
//! - If no more than half of the voters get a report, no term begins. The tests check this for two
//!   to five voters.
//!
//! With five or more voters, or outside the conditions above, the timers may have to finish the
//! election. Tests in simulated time cover these cases.

mod world;

pub use world::{Action, LastEntry, World};

use quorate_core::{Configuration, Term};
use stateright::{Checker, Model, Property};

/// The runs that a search covers.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    /// The voters, including the old leader.
    pub configuration: Configuration,
    /// The number of survivors that get a report.
    pub reports: usize,
}

impl Bounds {
    /// Explores all runs, and returns the number of states.
    ///
    /// # Errors
    /// The name of a violated property, with a run that shows it.
    pub fn check(self) -> Result<usize, String> {
        let checker =
            self.checker().finish_when(stateright::HasDiscoveries::Any).spawn_dfs().join();
        match checker.discoveries().into_iter().min_by_key(|(name, _)| *name) {
            Some((name, path)) => Err(format!("not {name}: {:?}", path.into_actions())),
            None => Ok(checker.unique_state_count()),
        }
    }

    fn voters(&self) -> usize {
        self.configuration.all_voters().len()
    }
}

impl Model for Bounds {
    type State = World;
    type Action = Action;

    fn init_states(&self) -> Vec<World> {
        let mut choices = vec![Vec::new()];
        for _ in 1..self.voters() {
            let extend = |logs: &Vec<_>| LastEntry::ALL.map(|last| [&logs[..], &[last]].concat());
            choices = choices.iter().flat_map(extend).collect();
        }
        choices.iter().map(|logs| World::new(self.configuration, logs)).collect()
    }

    fn actions(&self, world: &World, actions: &mut Vec<Action>) {
        actions.extend(world.actions(self.reports));
    }

    fn next_state(&self, world: &World, action: Action) -> Option<World> {
        let mut next = world.clone();
        next.perform(action);
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Bounds>> {
        if self.reports <= self.voters() / 2 {
            let no_term = |_: &Bounds, world: &World| world.greatest_term() == Term(1);
            return vec![Property::always("no new term", no_term)];
        }
        vec![
            Property::always("one candidate", |_, world: &World| world.candidates().len() <= 1),
            Property::always("one new term", |_, world: &World| world.greatest_term() <= Term(2)),
            Property::always("a leader without a timer", |bounds: &Bounds, world: &World| {
                world.leader().is_some() || !world.actions(bounds.reports).is_empty()
            }),
        ]
    }
}
