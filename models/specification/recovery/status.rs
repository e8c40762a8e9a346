//! The facts about a server from which a schedule chooses its next action.

use quorate_cluster::State;
use quorate_core::{Follower, Index, LogPosition, ServerId, ServerSet, Successor, Term};

/// Returns the place of a server in its cluster: 0 for n1.
#[inline]
pub(super) const fn place_of(server: ServerId) -> usize {
    server.get() as usize - 1
}

/// A set of servers, with one bit for each place. Schedules compare many sets, which is slow with a
/// [`ServerSet`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Places(pub(super) u8);

impl Places {
    /// Returns the places of a cluster with `count` servers.
    #[inline]
    pub(super) const fn all(count: usize) -> Places {
        Places(((1_u32 << count) - 1) as u8)
    }

    fn of(servers: ServerSet) -> Places {
        let places = servers.iter().map(place_of).filter(|place| *place < u8::BITS as usize);
        Places(places.fold(0, |bits, place| bits | 1 << place))
    }

    #[inline]
    pub(super) const fn contains(self, place: usize) -> bool {
        place < u8::BITS as usize && self.0 >> place & 1 == 1
    }

    #[inline]
    pub(super) const fn without(self, place: usize) -> Places {
        Places(self.0 & !(1 << place))
    }

    /// Returns the places in increasing order.
    #[inline]
    pub(super) fn iter(mut self) -> impl Iterator<Item = usize> {
        core::iter::from_fn(move || {
            let place = (self.0 != 0).then(|| self.0.trailing_zeros() as usize)?;
            self = self.without(place);
            Some(place)
        })
    }
}

/// The part of a server's state that schedules read.
#[derive(Clone, Copy, Debug)]
pub(super) struct Status {
    pub(super) id: ServerId,
    pub(super) term: Term,
    /// The end of its log.
    pub(super) last: LogPosition,
    pub(super) last_applied: Index,
    pub(super) is_leader: bool,
    /// The server to which this leader hands over.
    pub(super) successor: Option<Successor>,
    /// Whether it is a follower that has heard from its leader since its last election timeout.
    pub(super) hears_leader: bool,
    pub(super) may_lead: bool,
    /// The voters of its configuration. In a joint configuration, these are the new ones.
    pub(super) voters: Places,
    pub(super) outgoing: Places,
    pub(super) members: Places,
}

impl Status {
    pub(super) fn of(state: &State) -> Status {
        let configuration = state.configuration();
        let [voters, outgoing, learners] =
            [configuration.voters(), configuration.outgoing(), configuration.learners()]
                .map(Places::of);
        Status {
            id: state.id,
            term: state.current_term,
            last: state.log.last_position(),
            last_applied: state.last_applied,
            is_leader: state.role.is_leader(),
            successor: state.role.leader().and_then(|leader| leader.successor),
            hears_leader: state.role.follower().is_some_and(Follower::hears_leader),
            may_lead: state.may_lead(),
            voters,
            outgoing,
            members: Places(voters.0 | outgoing.0 | learners.0),
        }
    }

    /// Returns whether `servers` are a quorum of this server's configuration. It does not ask the
    /// core, because a core that demands too many servers must fail the check.
    #[inline]
    pub(super) fn is_quorum(&self, servers: Places) -> bool {
        let has_majority =
            |voters: Places| 2 * (voters.0 & servers.0).count_ones() > voters.0.count_ones();
        has_majority(self.voters) && (self.outgoing.0 == 0 || has_majority(self.outgoing))
    }
}
