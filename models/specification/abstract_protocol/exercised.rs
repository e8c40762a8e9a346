//! Guard coverage: which guards a run has exercised.
//!
//! A correct core performs an action only if its guards hold. So a guard that never failed may
//! never have been tested. The measure is:
//!
//! > An action *exercises* each of its guards that is not vacuously true.
//!
//! A guard on votes is vacuously true before the first vote, and a guard on the previous entry
//! while there is none. [`Vacuity`] lists these cases. Each implies its guard. A guard without a
//! vacuity is exercised by every action.
//!
//! [`Exercised`] is a set without counts. The exhaustive check memoizes steps and evaluates each
//! only once, so counts would have no meaning.

use super::guards::{COUNTS, GUARDS, Guard, Vacuity};
use super::{Abstract, logs};
use quorate_core::{AbstractAction, Index, Term};

/// A set of exercised guards.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Exercised(u64);

const _: () = assert!(GUARDS.len() <= 64, "a set of guards is 64 bits");

impl Exercised {
    /// All guards.
    pub const ALL: Exercised = Exercised(u64::MAX >> (64 - GUARDS.len()));

    /// Returns the set with these bits. Bit `i` is the guard `GUARDS[i]`.
    #[doc(hidden)]
    pub const fn from_bits(bits: u64) -> Exercised {
        Exercised(bits & Exercised::ALL.0)
    }

    /// Returns the bits of the set.
    #[doc(hidden)]
    pub const fn bits(self) -> u64 {
        self.0
    }

    /// Adds the guards of another set.
    pub const fn add(&mut self, other: Exercised) {
        self.0 |= other.0;
    }

    /// Returns the exercised guards, in the order of [`GUARDS`].
    pub fn guards(self) -> impl Iterator<Item = &'static Guard> {
        let places = GUARDS.iter().enumerate();
        places.filter(move |(place, _)| self.0 & 1 << place != 0).map(|(_, guard)| guard)
    }

    /// Returns the abstract actions that have happened. Every action has a guard without a vacuity,
    /// so it exercises at least one.
    pub fn actions(self) -> impl Iterator<Item = &'static str> {
        let has_happened = move |name: &&str| self.guards().any(|guard| guard.action == *name);
        AbstractAction::NAMES.into_iter().filter(has_happened)
    }

    /// Returns the abstract actions that have not happened.
    pub fn idle_actions(self) -> impl Iterator<Item = &'static str> {
        let has_happened = move |name: &&str| self.guards().any(|guard| guard.action == *name);
        AbstractAction::NAMES.into_iter().filter(move |name| !has_happened(name))
    }

    /// Returns the unexercised guards of actions that have happened.
    pub fn silent_guards(self) -> impl Iterator<Item = &'static Guard> {
        let others = Exercised(Exercised::ALL.0 & !self.0).guards();
        others.filter(move |guard| self.actions().any(|name| name == guard.action))
    }
}

/// Returns the position of an abstract action in [`AbstractAction::NAMES`].
pub const fn place_of(action: &AbstractAction) -> usize {
    match action {
        AbstractAction::BumpTerm { .. } => 0,
        AbstractAction::BecomeCandidate { .. } => 1,
        AbstractAction::GrantVote { .. } => 2,
        AbstractAction::BecomeLeader { .. } => 3,
        AbstractAction::LeaderAppend { .. } => 4,
        AbstractAction::ChangeConfiguration { .. } => 5,
        AbstractAction::Replicate { .. } => 6,
        AbstractAction::Commit { .. } => 7,
        AbstractAction::Apply { .. } => 8,
    }
}

impl<C> Abstract<C> {
    /// Returns the guards that an action exercises in this state.
    #[doc(hidden)]
    pub fn exercised_by(&self, action: &AbstractAction) -> Exercised {
        let place = place_of(action);
        let first: usize = COUNTS[..place].iter().sum();
        let guards = GUARDS[first..first + COUNTS[place]].iter().zip(first..);
        let exercised = guards.filter(|(guard, _)| {
            guard.vacuity.is_none_or(|vacuity| !self.applies(vacuity, action))
        });
        Exercised(exercised.fold(0, |bits, (_, place)| bits | 1 << place))
    }

    /// Returns whether a vacuity applies to an action.
    fn applies(&self, vacuity: Vacuity, action: &AbstractAction) -> bool {
        let node = |server| self.nodes.get(&server);
        match (vacuity, *action) {
            (
                Vacuity::InNoTerm,
                AbstractAction::BumpTerm { server, .. }
                | AbstractAction::GrantVote { server, .. }
                | AbstractAction::Replicate { server, .. },
            ) => node(server).is_none_or(|node| node.term == Term::ZERO),
            (Vacuity::NoVote, AbstractAction::GrantVote { server, term, .. }) => {
                !self.voted.contains_key(&(term, server))
            }
            (Vacuity::EmptyLog, AbstractAction::GrantVote { server, .. }) => {
                node(server).is_none_or(|node| logs::last_index(&node.log) == Index::ZERO)
            }
            (Vacuity::NoLeader, AbstractAction::BecomeLeader { term, .. }) => {
                !self.leaders.contains_key(&term)
            }
            (Vacuity::NothingBefore, AbstractAction::Replicate { previous, .. }) => {
                previous == Index::ZERO
            }
            (vacuity, action) => unreachable!("no guard of {action:?} has the vacuity {vacuity:?}"),
        }
    }
}
