//! Keeps mixed batches from filling the queues of the leader, the store, or the sessions.
//!
//! A batch is *mixed* if it carries reads, or local replies between its writes. It sends requests at
//! once that would otherwise follow each other. That needs room in the leader's queues. It also
//! needs room in the store, because near the quota the leader awaits a commit whenever a write that
//! fits precedes one that may not.
//!
//! **The mixed batches of a server take at most an eighth of either room.** Only a single batch may
//! take more of the queues. A batch without room runs unmixed.
//!
//! A batch is *heavy* if several of its writes return values, as `EXEC` and `GETSET` can. If a stall
//! leaves it in doubt, it cannot confirm these replies until all earlier batches of its session have
//! ended, and a mixed one can take a commit for each request. The replies would pile up until the
//! session evicts some.
//!
//! **So a heavy batch is never in flight together with another batch that is mixed,** whatever
//! the size of its values. Instead, the kinds take turns, in the order of the [`WaitingLine`]. No
//! batch is idle while it waits: a mixed one proceeds unmixed, and a heavy one value by value.
//!
//! Taking turns has these limits:
//!
//! - A mixed batch that needs at most five syncs unmixed does not enter the line, because the wait
//!   could take as long. So it stays unmixed beside a steady stream of heavy batches.
//! - Consecutive writes that are heavy by themselves, such as two `GETEX`, are not mixed again.
//!   Beside other mixed batches, each later write of their pipeline can then cost a sync.
//! - Batches that are both mixed and heavy run one at a time.
//! - After a cut, an unmixed heavy batch or one in doubt stays in flight until it ends, even if its
//!   client reads slowly. No mixed batch enters the line meanwhile.

#[cfg(test)]
mod tests;

use crate::clients::batch::BatchSize;
use crate::clients::waiting_line::{Kind, Ticket, WaitingLine};
use quorate_runtime::sync::Mutex;
use std::sync::Arc;

/// The greatest number of servers in a cluster.
const SERVERS: u64 = 8;
/// An eighth of the default limits of a leader's mailbox, and of its unapplied entries.
const MAX_REQUESTS: usize = 2048;
/// The estimated growth of the store by a request besides its keys and values, in bytes.
const REQUEST_GROWTH: u64 = 128;
/// The divisor of the quota that is left for writes which this server has not applied yet.
const MARGIN: u64 = 20;

/// A batch that needs admission.
#[derive(Clone, Copy)]
pub(super) enum Demand {
    /// A mixed batch that does not wait for its turn.
    Mixed(Load),
    /// The long rest of a mixed batch that was refused, which does.
    MixedRest(Load),
    /// A heavy batch that is not mixed. It waits for its turn too.
    Heavy,
}

/// What a batch puts in flight.
#[derive(Clone, Copy, Default)]
pub(super) struct Load {
    /// Its size if it is mixed, and otherwise zero.
    pub(super) mixed: BatchSize,
    pub(super) is_heavy: bool,
}

/// The mixed and heavy batches of a server.
#[derive(Default)]
pub(super) struct MixedBatches(Arc<Mutex<Batches>>);

#[derive(Default)]
struct Batches {
    /// The size of the mixed batches in flight.
    mixed: BatchSize,
    /// The number of heavy batches in flight.
    heavy: usize,
    /// The number of batches that have stayed in flight beyond a cut.
    slow: usize,
    line: WaitingLine,
}

/// What one batch holds among those of its server, until this is dropped.
pub(super) struct BatchRoom {
    batches: Arc<Mutex<Batches>>,
    state: RoomState,
    /// Its position in the line.
    ticket: Option<Ticket>,
}

#[derive(Clone, Copy)]
enum RoomState {
    NotAdmitted,
    InFlight(Load),
    /// It is in flight, and may stay so for many commits, or until its client reads.
    Slow(Load),
    Paused(Load),
}

/// The size of a server's store and its quota, in bytes. A quota of 0 is none.
#[derive(Clone, Copy)]
pub(super) struct StoreUse {
    pub(super) footprint: u64,
    pub(super) quota: u64,
}

impl StoreUse {
    /// Returns whether the store has room if each server sends this much.
    fn has_room_for(self, size: BatchSize) -> bool {
        let growth = size.bytes as u64 + REQUEST_GROWTH * size.requests as u64;
        self.quota == 0 || self.footprint + SERVERS * growth <= self.quota - self.quota / MARGIN
    }
}

impl Load {
    fn kind(self) -> Kind {
        match (self.mixed.requests, self.is_heavy) {
            (0, _) => Kind::Heavy,
            (_, false) => Kind::Mixed,
            (_, true) => Kind::MixedAndHeavy,
        }
    }
}

impl Batches {
    /// Returns whether the queues and the store have room for a batch in its turn.
    fn have_room_for(&self, load: Load, store: StoreUse) -> bool {
        if load.kind() == Kind::Heavy {
            return true;
        }
        if self.mixed.requests == 0 || self.exclude(load.kind()) {
            return store.has_room_for(load.mixed);
        }
        let requests = self.mixed.requests + load.mixed.requests;
        let bytes = self.mixed.bytes + load.mixed.bytes;
        requests <= MAX_REQUESTS && store.has_room_for(BatchSize { requests, bytes })
    }

    /// Returns whether the batches in flight exclude one of this kind.
    fn exclude(&self, kind: Kind) -> bool {
        match kind {
            Kind::Mixed => self.heavy > 0,
            Kind::Heavy => self.mixed.requests > 0,
            Kind::MixedAndHeavy => self.heavy > 0 || self.mixed.requests > 0,
        }
    }

    fn add(&mut self, load: Load) {
        self.mixed.requests += load.mixed.requests;
        self.mixed.bytes += load.mixed.bytes;
        self.heavy += usize::from(load.is_heavy);
    }

    fn remove(&mut self, load: Load) {
        self.mixed.requests -= load.mixed.requests;
        self.mixed.bytes -= load.mixed.bytes;
        self.heavy -= usize::from(load.is_heavy);
    }
}

impl MixedBatches {
    /// Returns the room for a batch, which holds nothing yet.
    pub(super) fn room(&self) -> BatchRoom {
        let batches = Arc::clone(&self.0);
        BatchRoom { batches, state: RoomState::NotAdmitted, ticket: None }
    }
}

impl BatchRoom {
    /// Returns whether the batch may start as it is. If not, it may enter the line. `held` is the
    /// [ticket](Self::ticket) of the connection's last batch.
    pub(super) fn admit(&mut self, demand: Demand, held: Option<Ticket>, store: StoreUse) -> bool {
        debug_assert!(matches!(self.state, RoomState::NotAdmitted | RoomState::Paused(_)));
        debug_assert!(self.ticket.is_none());
        let mut batches = self.batches.lock();
        let (load, enters_line) = match demand {
            Demand::Mixed(load) => (load, false),
            // Behind a slow batch, it would hold up the others for long, and gain nothing.
            Demand::MixedRest(load) => (load, batches.slow == 0),
            Demand::Heavy => (Load { mixed: BatchSize::default(), is_heavy: true }, true),
        };
        if !batches.have_room_for(load, store) {
            return false;
        }

        let Some(ticket) = batches.line.ticket(load.kind(), held) else { return false };
        if batches.line.is_first(ticket) && !batches.exclude(load.kind()) {
            batches.add(load);
            self.state = RoomState::InFlight(load);
            return true;
        }
        if enters_line {
            batches.line.enter(ticket);
            self.ticket = Some(ticket);
        }
        false
    }

    /// Returns the position in the line, which the next part of the batch takes again.
    pub(super) fn ticket(&self) -> Option<Ticket> {
        self.ticket
    }

    /// Notes that the batch pauses. Its client may read slowly, so a mixed one leaves the line, or
    /// frees its room unless it is in doubt. A heavy one keeps either, because it is cut often.
    pub(super) fn pause(&mut self, is_in_doubt: bool) {
        let mut batches = self.batches.lock();
        if let Some(ticket) = self.ticket.take_if(|ticket| ticket.kind() != Kind::Heavy) {
            batches.line.leave(ticket);
        }

        let RoomState::InFlight(load) = self.state else { return };
        if is_in_doubt || load.kind() == Kind::Heavy {
            batches.slow += 1;
            self.state = RoomState::Slow(load);
        } else {
            batches.remove(load);
            self.state = RoomState::Paused(load);
        }
    }

    /// Takes the room again. Returns `false` if the rest of the batch must run unmixed.
    pub(super) fn resume(&mut self, store: StoreUse) -> bool {
        let RoomState::Paused(load) = self.state else { return true };
        self.admit(Demand::Mixed(load), None, store)
    }
}

impl Drop for BatchRoom {
    fn drop(&mut self) {
        let mut batches = self.batches.lock();
        if let Some(ticket) = self.ticket {
            batches.line.leave(ticket);
        }
        match self.state {
            RoomState::NotAdmitted | RoomState::Paused(_) => {}
            RoomState::InFlight(load) => batches.remove(load),
            RoomState::Slow(load) => {
                batches.remove(load);
                batches.slow -= 1;
            }
        }
    }
}
