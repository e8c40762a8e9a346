//! The ghost states, which are the history and the clients, and how steps change them.
//!
//! A cluster changes its ghost state only by the [`Observation`]s of an action. Thousands of steps have
//! equal ones, so the next ghost state is computed once for all of them. The checks of a step may read
//! more, and share nothing.

use super::halt::Halt;
use super::names::{Id, Names, Renaming, Table};
use crate::fast::old_votes;
use crate::model::atomic_step::ServerAction;
use crate::{ASSERTIONS, Bounds};
use quorate_cluster::{
    BeforeStep, Clients, History, Log, Observation, Permutation, Permute, observe,
};
use quorate_core::{ServerId, Term};
use quorate_specification::guarded;
use quorate_specification::properties::{Check, PropertyInfo};
use rustc_hash::FxHashMap;
use smallvec::SmallVec;

/// The history and the clients.
pub(super) type Ghost = (History, Clients);

/// The ghost state after each action of an atomic step.
type Ghosts = SmallVec<Id, 4>;

/// The votes that the history keeps.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum KeptVotes {
    /// No property reads them.
    None,
    /// It forgets [old votes](old_votes). It also records each durable vote, even one that a crash has
    /// kept from being sent. The disks then determine the votes, which halves the groups.
    Recent,
    /// As in a cluster.
    All,
}

impl KeptVotes {
    /// Returns the votes that a search of these properties needs.
    pub(crate) fn needed(bounds: &Bounds, properties: &[&PropertyInfo]) -> KeptVotes {
        let mut checks = properties.iter().flat_map(|property| property.checks);
        if bounds.can_lose_durable_data() {
            // A lost disk takes its vote along, so only the history keeps different pasts apart.
            KeptVotes::All
        } else if !checks.any(|check| matches!(check, Check::Votes(_))) {
            KeptVotes::None
        } else if properties.iter().copied().all(old_votes::are_ignored_by) {
            KeptVotes::Recent
        } else {
            KeptVotes::All
        }
    }
}

/// What the ghost state learns from one action.
#[derive(Clone, Hash)]
struct Observed {
    observations: Vec<Observation<Log>>,
    /// The server, and its durable term and vote, if they change and only recent votes are kept.
    disk: Option<(ServerId, (Term, Option<ServerId>))>,
}

impl Permute for Observed {
    fn permute(&self, names: Permutation<'_>) -> Observed {
        Observed { observations: self.observations.permute(names), disk: self.disk.permute(names) }
    }
}

/// All ghost states that a search has met. The initial one has the id 0.
pub(super) struct GhostStates {
    votes: KeptVotes,
    states: Table<Ghost>,
    /// What each action of an atomic step shows.
    observed: Table<Vec<Observed>>,
    /// The results of [`GhostStates::during`].
    steps: FxHashMap<(Id, Id), Ghosts>,
}

impl GhostStates {
    pub(super) fn new(names: &Names, votes: KeptVotes) -> GhostStates {
        let mut states = Table::new(names);
        states.id(names, &Ghost::default());
        GhostStates { votes, states, observed: Table::new(names), steps: FxHashMap::default() }
    }

    pub(super) fn get(&self, ghost: Id) -> &Ghost {
        self.states.get(ghost)
    }

    #[cfg(test)]
    pub(super) fn id(&mut self, names: &Names, ghost: &Ghost) -> Id {
        self.states.id(names, ghost)
    }

    pub(super) fn rename(&self, ghost: Id, renaming: Renaming) -> Id {
        self.states.rename(ghost, renaming)
    }

    pub(super) fn rename_observed(&self, observed: Id, renaming: Renaming) -> Id {
        self.observed.rename(observed, renaming)
    }

    /// Returns the id of what the actions of an atomic step show.
    pub(super) fn observe(&mut self, names: &Names, step: &[ServerAction<'_>]) -> Result<Id, Halt> {
        let observed = step.iter().map(|done| self.observe_action(done));
        let observed = observed.collect::<Result<Vec<Observed>, Halt>>()?;
        Ok(self.observed.id(names, &observed))
    }

    fn observe_action(&self, done: &ServerAction<'_>) -> Result<Observed, Halt> {
        let ServerAction { before, action, effects, after } = *done;
        let mut observations = Vec::new();
        let see = &mut |seen| {
            if self.votes != KeptVotes::None || !matches!(seen, Observation::Vote { .. }) {
                observations.push(seen);
            }
        };
        observe(action, BeforeStep::of(&before.state), &after.state, effects, Log::clone, see);
        if self.votes != KeptVotes::Recent {
            return Ok(Observed { observations, disk: None });
        }

        if touches_old_term(done, &observations) {
            return Err(Halt::NeedsOldVotes);
        }
        let [old, new] = [before, after].map(|server| (server.disk.term, server.disk.voted_for));
        Ok(Observed { observations, disk: (old != new).then_some((after.state.id, new)) })
    }

    /// Returns the ghost state after an atomic step.
    pub(super) fn after(&mut self, names: &Names, ghost: Id, observed: Id) -> Result<Id, Halt> {
        Ok(*self.during(names, ghost, observed)?.last().expect("a step has an action"))
    }

    /// Returns the ghost state after each action of an atomic step.
    pub(super) fn during(
        &mut self,
        names: &Names,
        ghost: Id,
        observed: Id,
    ) -> Result<Ghosts, Halt> {
        if let Some(known) = self.steps.get(&(ghost, observed)) {
            return Ok(known.clone());
        }

        let mut state = self.states.get(ghost).clone();
        let mut ghosts = Ghosts::new();
        for action in self.observed.get(observed) {
            self.record(action, &mut state)?;
            ghosts.push(self.states.id(names, &state));
        }
        self.steps.insert((ghost, observed), ghosts.clone());
        Ok(ghosts)
    }

    fn record(&self, action: &Observed, (history, clients): &mut Ghost) -> Result<(), Halt> {
        // A durable vote would hide from `LeaderVotes` that a leader has not counted its own.
        if self.votes == KeptVotes::Recent && leads_without_own_vote(history, &action.observations)
        {
            return Err(Halt::NeedsOldVotes);
        }

        // The history reads logs with the functions of the core.
        let record = || action.observations.iter().for_each(|seen| seen.record(history, clients));
        guarded(record).map_err(|_| Halt::Suspicion(ASSERTIONS))?;

        if let Some((voter, (term, vote))) = action.disk {
            if let Some(candidate) = vote {
                Observation::<Log>::Vote { term, voter, candidate }.record(history, clients);
            }
            old_votes::forget_before(history, voter, term);
        }
        Ok(())
    }
}

/// Returns whether a server returns to a term that its disk has left, or votes or leads in one.
fn touches_old_term(done: &ServerAction<'_>, observations: &[Observation<Log>]) -> bool {
    let durable = done.before.disk.term;
    let is_old = |term, server| term < durable || server != done.before.state.id;
    let shows_old_term = |seen: &Observation<Log>| {
        matches!(*seen, Observation::Vote { term, voter, .. } if is_old(term, voter))
            || matches!(*seen, Observation::Leader { term, server } if is_old(term, server))
    };
    done.after.disk.term < durable || observations.iter().any(shows_old_term)
}

/// Returns whether an action makes a server a leader, but does not itself show its own vote.
fn leads_without_own_vote(history: &History, observations: &[Observation<Log>]) -> bool {
    observations.iter().any(|seen| {
        let Observation::Leader { term, server } = *seen else { return false };
        let is_new = !history.leaders.get(&term).is_some_and(|all| all.contains(server));
        let own_vote = Observation::Vote { term, voter: server, candidate: server };
        is_new && !observations.contains(&own_vote)
    })
}
