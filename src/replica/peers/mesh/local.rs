//! The identity that this server presents to its peers, its bootstrap state, and the peer
//! incarnations that it has seen.

use crate::clocks::exchange::ClockExchange;
use crate::handshake::{Identity, Refusal};
use quorate_core::{Conflict, Founding, Index, ServerId, Stage};
use quorate_runtime::{ClusterStatus, RetiredIds};
use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Weak};
use std::time::Instant;

/// The number of superseded incarnations that are remembered.
const MAX_SUPERSEDED: usize = 256;

/// The identity of a server, and its knowledge of its peers.
pub(crate) struct Local {
    pub(crate) me: Identity,
    founding: Founding,
    /// A permanent conflict with another server.
    pub(crate) conflict: Option<Conflict>,
    /// The members of the cluster, once the protocol core knows them.
    pub(crate) cluster: Option<Arc<ClusterStatus>>,
    /// The ids that the last committed membership has retired.
    pub(crate) retired: RetiredIds,
    /// The system clock in this turn, in milliseconds since 1970.
    pub(crate) unix_time: Option<u64>,
    /// See [`ClockReading::slew`](crate::ClockReading::slew).
    pub(crate) slew: i64,
    pub(crate) clock_exchange: ClockExchange,
    /// The index of a committed configuration without this server, if a peer has named one.
    removed_at: Option<Index>,
    /// For each peer, the incarnation that has connected last, and its connection.
    newest: BTreeMap<ServerId, (u64, Weak<Admission>)>,
    /// Incarnations that a later one has replaced.
    superseded: VecDeque<(ServerId, u64)>,
}

/// The right of an incarnation to be connected. Its connection owns it.
#[derive(Debug)]
pub(crate) struct Admission;

impl Local {
    pub(crate) fn new(me: Identity, now: Instant) -> Local {
        let founding = Founding::new(me.member.clone(), me.stage.clone());
        Local {
            clock_exchange: ClockExchange::new(me.incarnation, now),
            me,
            founding,
            conflict: None,
            cluster: None,
            retired: RetiredIds::default(),
            unix_time: None,
            slew: 0,
            removed_at: None,
            newest: BTreeMap::new(),
            superseded: VecDeque::new(),
        }
    }

    /// Returns the next bootstrap stage, which the caller must make durable.
    pub(crate) fn next_stage(&self) -> Option<Stage> {
        self.founding.next()
    }

    /// Enters a bootstrap stage that is durable.
    pub(crate) fn enter(&mut self, stage: Stage) {
        self.founding.enter(stage.clone());
        self.me.stage = stage;
    }

    /// Processes the identity of another server. Returns whether both take part in the protocol.
    ///
    /// # Errors
    /// The two servers cannot belong to the same cluster.
    pub(crate) fn hear(&mut self, other: &Identity) -> Result<bool, Refusal> {
        if self.me.has_started() {
            self.me.check_founding(other)?;
            let cluster = self.cluster.as_ref();
            let listed = cluster.and_then(|cluster| cluster.membership.member(other.id()));
            if other.has_started() && listed.is_some_and(|listed| listed.log != other.member.log) {
                return Err(Refusal::OtherLog(other.id()));
            }
            return Ok(other.has_started());
        }
        self.founding.hear(&other.member, &other.stage).map_err(|conflict| {
            if conflict.is_final() {
                self.conflict = Some(conflict.clone());
            }
            Refusal::Conflict(conflict)
        })?;
        Ok(false)
    }

    /// Returns the index of a committed configuration without a server, if this one must refuse it.
    pub(crate) fn removal_of(&self, server: ServerId) -> Option<Index> {
        let cluster = self.cluster.as_ref()?;
        if cluster.leaving.contains(server) {
            return None;
        }
        self.retired.removal_of(server)
    }

    /// Notes that a peer knows a committed configuration without this server. Returns whether that
    /// is new.
    pub(crate) fn note_removal(&mut self, index: Index) -> bool {
        self.removed_at.replace(index).is_none()
    }

    /// Returns whether a peer has refused this server because it was removed.
    pub(crate) fn is_removed(&self) -> bool {
        self.removed_at.is_some()
    }

    /// Returns the incarnation of a peer that has connected last.
    pub(crate) fn last_admitted(&self, peer: ServerId) -> Option<u64> {
        self.newest.get(&peer).map(|(incarnation, _)| *incarnation)
    }

    /// Returns whether that incarnation is still connected.
    pub(crate) fn is_connected(&self, peer: ServerId) -> bool {
        self.newest.get(&peer).is_some_and(|(_, connection)| connection.strong_count() > 0)
    }

    /// Admits an incarnation of a peer, which replaces earlier ones.
    ///
    /// Connections do not always arrive in the order in which their processes started: an earlier
    /// process's hello can be retransmitted after it has exited. So a superseded incarnation may
    /// return once the newest one is disconnected.
    ///
    /// # Errors
    /// A later incarnation is connected.
    pub(crate) fn admit(
        &mut self,
        peer: ServerId,
        incarnation: u64,
    ) -> Result<Arc<Admission>, Refusal> {
        if self.is_connected(peer) && self.superseded.contains(&(peer, incarnation)) {
            return Err(Refusal::Superseded(peer));
        }
        let admission = Arc::new(Admission);
        let old = self.newest.insert(peer, (incarnation, Arc::downgrade(&admission)));
        if let Some((old, _)) = old.filter(|(old, _)| *old != incarnation) {
            self.superseded.retain(|known| *known != (peer, incarnation));
            self.superseded.push_back((peer, old));
            if self.superseded.len() > MAX_SUPERSEDED {
                self.superseded.pop_front();
            }
        }
        Ok(admission)
    }
}

#[cfg(test)]
mod tests {
    use super::Local;
    use crate::handshake::Refusal;
    use crate::testing::identity;
    use quorate_core::ServerId;

    /// The hello of the first process arrives after that of the second one.
    #[test]
    fn late_connection_of_an_earlier_start_does_not_lock_out_the_later_one() {
        let servers = [1, 2].map(|number| ServerId::new(number).expect("not zero"));
        let [me, peer] = servers;
        let mut local = Local::new(identity(&servers, me, 7), std::time::Instant::now());
        let (first, second) = (1, 2);
        let connected = local.admit(peer, second).expect("new");
        let late = local.admit(peer, first).expect("unknown until now");
        drop(connected);
        assert_eq!(local.admit(peer, second).err(), Some(Refusal::Superseded(peer)));
        drop(late);
        let connected = local.admit(peer, second).expect("the other process is gone");
        assert_eq!(local.admit(peer, first).err(), Some(Refusal::Superseded(peer)));
        drop(connected);
    }
}
