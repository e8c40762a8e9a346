//! Tracks the members of the cluster, and the servers that were removed from it.

use crate::interface::cluster_status::ClusterStatus;
use crate::interface::retired_ids::RetiredIds;
use crate::policy::leaving::Leaving;
use quorate_core::{Index, Membership, ServerSet, State, Term};
use std::mem;
use std::sync::Arc;

/// The membership that the driver publishes.
pub(crate) struct Members {
    /// The membership in force while the log holds none.
    founders: Membership,
    /// The values that identify the last published status.
    published: Option<(Index, Term, ServerSet)>,
    /// The index of the first membership that was not committed at the last status.
    first_pending: Option<Index>,
    /// The ids that were retired at the last status.
    pub(crate) retired: RetiredIds,
    /// The servers that are not refused yet.
    pub(crate) leaving: Leaving,
    /// The index of a committed configuration without this server, if it was removed.
    pub(crate) removed: Option<Index>,
}

impl Members {
    pub(crate) fn new(founders: Membership) -> Members {
        Members {
            founders,
            published: None,
            first_pending: None,
            retired: RetiredIds::default(),
            leaving: Leaving::default(),
            removed: None,
        }
    }

    /// Returns the membership in force.
    pub(crate) fn membership<'a, C>(&'a self, state: &'a State<C>) -> &'a Membership {
        state.log.last_membership().unwrap_or(&self.founders)
    }

    /// Returns the members of the cluster if they have changed since the last call.
    pub(crate) fn new_status<C>(&mut self, state: &State<C>) -> Option<Arc<ClusterStatus>> {
        let index = state.log.last_membership_index();
        let term = state.log.term_at(index).unwrap_or_default();
        let identity = Some((index, term, self.leaving.servers(state)));
        let is_new = mem::replace(&mut self.published, identity) != identity;
        let has_committed = self.first_pending.is_some_and(|first| first <= state.commit_index);
        (is_new || has_committed).then(|| self.status(state))
    }

    /// Returns the members of the cluster. Notes the retired ids, which may include this server's.
    pub(crate) fn status<C>(&mut self, state: &State<C>) -> Arc<ClusterStatus> {
        let index = state.log.last_membership_index();
        let is_committed = state.membership_is_committed();
        let membership = self.membership(state).clone();
        let leaving = self.leaving.servers(state);

        self.first_pending = first_pending(state);
        self.retired = RetiredIds::of_state(state, &self.founders);
        self.removed = self.retired.removal_of(state.id).or(self.removed);
        Arc::new(ClusterStatus { membership, index, is_committed, leaving })
    }
}

/// Returns the index of the first membership that is not known to be committed.
fn first_pending<C>(state: &State<C>) -> Option<Index> {
    let uncommitted = state.commit_index.next().0..=state.log.last_membership_index().0;
    uncommitted.map(Index).find(|index| {
        state.log.get(*index).is_some_and(|entry| entry.payload.membership().is_some())
    })
}

#[cfg(test)]
mod tests {
    use super::{Members, Membership};
    use quorate_core::{Configuration, Entry, Index, Payload, ServerId, State, Term};

    #[test]
    fn exactly_the_committed_removals_count() {
        let ids = [1, 2, 3].map(|number| ServerId::new(number).unwrap());
        let first = |count: usize| {
            let voters = Configuration::new(ids[..count].iter().copied().collect()).unwrap();
            Membership { greatest_id: Some(ids[2]), ..Membership::from(voters) }
        };
        let mut members = Members::new(first(3));
        let mut state = State::<()>::new(ids[2], first(3).configuration);
        for count in [2, 1] {
            let payload = Payload::Membership(Box::new(first(count)));
            state.log.push(Entry { term: Term(1), payload });
        }

        let removals = [[None, None, None], [None, None, Some(1)], [None, Some(2), Some(2)]];
        for (committed, expected) in (0..).zip(removals) {
            let expected = expected.map(|removal| removal.map(Index));
            state.commit_index = Index(committed);
            assert!(members.new_status(&state).is_some());
            assert_eq!(ids.map(|id| members.retired.removal_of(id)), expected);
            assert_eq!(members.removed, expected[2]);
            assert!(members.new_status(&state).is_none());
        }
    }
}
