//! Each entry crosses a connection about once.
//!
//! A *transfer* begins with the first command that a follower appends in a term and from one
//! connection. The logs match from then on, and the connection loses nothing. So the follower gets
//! few entries that it must reject, or that it already has. They may take a quarter of the
//! delivered bytes, plus two messages and 128 KiB.
//!
//! The leader repeats a probe with each heartbeat, for as long as a fault delays the answer. So the
//! rule limits the size of these copies instead of their number.
//!
//! A case is a tick before which a transfer has carried commands.

use crate::address::machine_of;
use crate::coverage::{Coverage, Rule};
use crate::time::{MILLISECOND, Time};
use crate::violation::{ENTRIES_CROSS_ONCE, Violation};
use crate::world::World;
use crate::world::arrivals::{Arrival, Batch, Content};
use quorate_core::{Index, ServerId, Term};
use quorate_peers::mesh::network::Event as PeerEvent;
use std::collections::BTreeMap;
use std::mem;

/// The reasons for which a case is not judged. Each one lasts until the transfer ends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// A follower drops the entries for which its memory or its queues have no room.
    LittleRoom,
    /// A follower drops messages while its disk lags.
    SlowDisks,
    /// A late driver may get the entries of a connection after the next one has opened.
    LateThreads,
    /// The follower has had a fault, in which it may have dropped messages.
    FollowerFault,
    /// An acknowledgement has overtaken a rejection, which the leader must take for a current one.
    LateRejection,
}

/// The duration of a sync from which a disk counts as slow.
const SLOW_SYNC: Time = 30 * MILLISECOND;

/// The greatest size of a message with several entries, in bytes.
const MAX_BATCH: u64 = 2 << 20;

/// The bytes that even the shortest transfer may waste.
const SLACK: u64 = 128 << 10;

/// Follows the current transfer to each follower.
#[derive(Default)]
pub(crate) struct CatchUp {
    transfers: BTreeMap<ServerId, Transfer>,
}

/// The commands that one connection has carried in one term. Sizes are in bytes.
struct Transfer {
    leader: ServerId,
    term: Term,
    /// The commands that the follower has appended.
    delivered: u64,
    /// The other commands in the copies of probes.
    repeated: u64,
    /// All remaining commands.
    wasted: u64,
    largest_batch: u64,
    /// The largest batch with more than one entry.
    largest_divisible_batch: u64,
    /// The index before the last batch.
    previous: Option<Index>,
    has_rejected: bool,
    /// Whether commands have arrived since the last tick.
    is_active: bool,
    excuse: Option<Excuse>,
}

impl CatchUp {
    /// Adds a message to its transfer.
    pub(crate) fn note_arrival(&mut self, world: &World, arrival: Arrival) {
        let Arrival { leader, follower, term, content } = arrival;
        if let Content::Batch(batch) = content
            && batch.new_bytes > 0
            && self.transfers.get(&follower).is_none_or(|transfer| transfer.term != term)
        {
            self.transfers.insert(follower, Transfer::new(leader, term));
        }

        let current = self.transfers.get_mut(&follower).filter(|transfer| transfer.term == term);
        let Some(transfer) = current else { return };
        transfer.note_excuse(excuse(world, follower));
        match content {
            Content::Batch(batch) => transfer.add(batch),
            Content::Rejection if transfer.has_rejected => {}
            Content::Rejection => transfer.note_excuse(Some(Excuse::LateRejection)),
        }
    }

    /// Ends the transfer to a server if its leader has opened another connection.
    pub(crate) fn note_connection(&mut self, server: ServerId, event: &PeerEvent) {
        if let PeerEvent::Accepted { peer, .. } = event
            && self.transfers.get(&server).is_some_and(|transfer| transfer.leader == *peer)
        {
            self.transfers.remove(&server);
        }
    }

    /// Checks the transfers that have carried commands since the last tick.
    pub(crate) fn check(
        &mut self,
        world: &World,
        coverage: &mut Coverage,
    ) -> Result<(), Violation> {
        self.transfers.retain(|follower, _| !world.machines[machine_of(*follower)].is_gone);
        for (follower, transfer) in &mut self.transfers {
            transfer.note_excuse(excuse(world, *follower));
            if !mem::take(&mut transfer.is_active) {
                continue;
            }

            coverage.count(Rule::CatchUp, transfer.excuse);
            if transfer.excuse.is_none() {
                transfer.check(*follower)?;
            }
        }
        Ok(())
    }

    /// Returns the bytes that a judged transfer has carried for each delivered one.
    #[cfg(test)]
    pub(crate) fn ratio(&self, follower: ServerId) -> f64 {
        let transfer = &self.transfers[&follower];
        assert_eq!(transfer.excuse, None);
        transfer.carried() as f64 / transfer.delivered as f64
    }
}

impl Transfer {
    fn new(leader: ServerId, term: Term) -> Transfer {
        Transfer {
            leader,
            term,
            delivered: 0,
            repeated: 0,
            wasted: 0,
            largest_batch: 0,
            largest_divisible_batch: 0,
            previous: None,
            has_rejected: false,
            is_active: false,
            excuse: None,
        }
    }

    fn note_excuse(&mut self, excuse: Option<Excuse>) {
        self.excuse = self.excuse.or(excuse);
    }

    fn add(&mut self, batch: Batch) {
        self.has_rejected |= batch.is_rejected;
        if batch.bytes == 0 {
            return;
        }

        let useless = batch.bytes - batch.new_bytes;
        if self.previous == Some(batch.previous) {
            self.repeated += useless;
        } else {
            self.wasted += useless;
        }
        self.delivered += batch.new_bytes;
        self.previous = Some(batch.previous);
        self.is_active = true;

        self.largest_batch = self.largest_batch.max(batch.bytes);
        if batch.entries > 1 {
            self.largest_divisible_batch = self.largest_divisible_batch.max(batch.bytes);
        }
    }

    fn carried(&self) -> u64 {
        self.delivered + self.repeated + self.wasted
    }

    fn check(&self, follower: ServerId) -> Result<(), Violation> {
        let Transfer { leader, delivered, largest_divisible_batch: size, .. } = *self;
        if size > MAX_BATCH {
            let why =
                format!("{leader} has sent {follower} {size} bytes of entries in one message");
            return Err(Violation::new(ENTRIES_CROSS_ONCE, why));
        }

        // A probe grows with the log. Once an early copy is acknowledged, the leader sends the rest
        // of the later ones again.
        let allowed = delivered / 4 + 2 * self.largest_batch + SLACK;
        if self.wasted > allowed {
            let carried = self.carried();
            let why =
                format!("{leader} has sent {follower} {carried} bytes to deliver {delivered}");
            return Err(Violation::new(ENTRIES_CROSS_ONCE, why));
        }
        Ok(())
    }
}

fn excuse(world: &World, follower: ServerId) -> Option<Excuse> {
    if world.thresholds.budget.is_some() || world.thresholds.has_short_queues {
        return Some(Excuse::LittleRoom);
    }
    if world.plan.sync.most >= SLOW_SYNC {
        return Some(Excuse::SlowDisks);
    }
    if world.plan.lateness.per_million > 0 {
        return Some(Excuse::LateThreads);
    }
    if world.machines[machine_of(follower)].fault.is_some() {
        return Some(Excuse::FollowerFault);
    }
    None
}
