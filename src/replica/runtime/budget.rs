//! Divides the memory limit of a server into shares, whose sum stays within the limit.
//!
//! **The rule: one component enforces each share. It checks for room before the memory is used, and
//! counts the bytes until they are freed.** If there is no room, it delays or refuses clients. So
//! no legal request makes a server exceed its limit, and a restart replays only a log that has
//! fitted into memory before.
//!
//! | share | enforced by |
//! |---|---|
//! | the store, and its copy for a snapshot | the proposer of the leader |
//! | the log | `driver/memory.rs` |
//! | requests in progress, of clients and of other servers | a [`Share`] for each |
//! | buffered pipelines and open transactions | the threads that serve clients |
//! | the replies that sessions keep | a limit in the replicated state |
//!
//! Two shares can borrow unused memory. The log borrows from the store. Buffered input borrows from
//! the store's copy, and from the part of the heap that no share has. Both return the memory when
//! the lender needs it.

mod ledger;
pub(crate) mod log_memory;
mod share;

pub use ledger::SMALL_REQUEST;
pub use share::{Charge, Share};

use crate::interface::machine::StateSize;
use crate::sync::{Gauge, Setting};
use std::sync::Arc;

const MIB: u64 = 1 << 20;

/// The memory that does not depend on the limit, in bytes: 6 KiB for each of 10,000 connections, the
/// largest request when it is decoded, the buffer of a group commit, the cached scripts, and the one
/// that runs, with its usual output. Each MiB here raises the smallest heap by four.
const FIXED: u64 = 10_000 * 6 * 1024 + 64 * MIB + 8 * MIB + 2 * MIB + 4 * MIB + MIB / 4;
/// The memory of the buffers for one peer, in bytes.
const PEER: u64 = 32 * MIB;
/// The memory of new entries at which a snapshot is due even without a limit, in bytes.
pub const SNAPSHOT_INTERVAL: u64 = 96 * MIB;

/// The shares of a server's heap, in bytes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Budget {
    /// The state machine. Its copy for a snapshot needs as much again.
    pub store: u64,
    /// The entries in memory.
    pub log: u64,
    /// The limit that applies separately to the entries that a leader has not applied, those that a
    /// follower has not made durable, and those in a follower's mailbox.
    pub unapplied: u64,
    /// The limit that applies separately to client requests, buffered input and forwarded requests.
    pub requests: u64,
    /// The replies that sessions keep. Four times as much is reserved, because a snapshot copies
    /// them.
    pub kept_replies: u64,
    /// The rest of the heap, which no share needs.
    pub unassigned: u64,
}

impl Budget {
    /// The budget of a server without a limit.
    pub const UNLIMITED: Budget = Budget {
        store: 0,
        log: u64::MAX,
        unapplied: u64::MAX,
        requests: u64::MAX,
        kept_replies: u64::MAX,
        unassigned: 0,
    };

    /// Divides a heap. A `quota` for the store counts only if it is below the store's usual share.
    pub fn of(heap: u64, quota: Option<u64>) -> Budget {
        Budget {
            store: (heap / 10 * 3).min(quota.unwrap_or(u64::MAX)).max(MIB),
            log: (heap / 100 * 8).max(16 * MIB),
            unapplied: 6 * MIB,
            requests: (heap / 64).max(8 * MIB),
            // A change costs a log entry, so servers with nearly equal heaps get the same value.
            kept_replies: (heap / 200 / MIB).clamp(6, 256) * MIB,
            unassigned: 0,
        }
    }

    /// Does the same for a server with this number of peers, and notes what is left of the heap.
    pub fn with_peers(heap: u64, quota: Option<u64>, peers: usize) -> Budget {
        let budget = Budget::of(heap, quota);
        Budget { unassigned: budget.rest_of(heap, peers).unwrap_or(0), ..budget }
    }

    /// Returns the smallest heap whose shares add up, in whole MiB, for a server with this number of
    /// peers.
    pub fn smallest_heap(peers: usize, quota: Option<u64>) -> u64 {
        let fits = |heap: &u64| Budget::of(*heap, quota).rest_of(*heap, peers).is_some();
        (1..).map(|mebibytes| mebibytes * MIB).find(fits).unwrap_or(u64::MAX)
    }

    /// Returns what the shares leave of a heap, if they fit. The gaps of the allocator take 3 %.
    fn rest_of(self, heap: u64, peers: usize) -> Option<u64> {
        let Budget { store, log, unapplied, requests, kept_replies, unassigned: _ } = self;
        let shares = 2 * store + log + 2 * unapplied + 3 * requests + 4 * kept_replies;
        (heap / 100 * 97).checked_sub(shares + FIXED + PEER * peers as u64)
    }

    /// Returns whether there is a limit.
    pub fn is_limited(&self) -> bool {
        self.log < u64::MAX
    }

    /// Returns the memory for entries beside a state of this size.
    pub(crate) fn log_beside(&self, state: StateSize) -> u64 {
        self.log.saturating_add(self.store.saturating_sub(state.memory))
    }

    /// Returns the memory of the entries after the snapshot of a state at which the next one is due.
    /// Without a limit, a snapshot is due when it frees about twice as much as it writes.
    pub(crate) fn snapshot_interval(&self, state: StateSize) -> u64 {
        let third = (self.log_beside(state) / 3).max(1);
        // With four significant bits, nearly equal heaps give snapshots at the same indices.
        let dropped = third.ilog2().saturating_sub(3);
        (third >> dropped << dropped).min(SNAPSHOT_INTERVAL.max(2 * state.snapshot))
    }
}

/// The budget of a running server, and what its driver tells other threads about its use.
#[derive(Debug)]
pub struct Memory {
    budget: Setting<Budget>,
    /// The requests of other servers, with the room for their replies.
    pub forwarded: Arc<Share>,
    spare: Gauge,
    log: Gauge,
}

impl Default for Memory {
    fn default() -> Memory {
        Memory {
            budget: Setting::new(Budget::UNLIMITED),
            forwarded: Arc::default(),
            spare: Gauge::default(),
            log: Gauge::default(),
        }
    }
}

impl Memory {
    /// Returns the budget.
    pub fn budget(&self) -> Budget {
        self.budget.get()
    }

    pub(crate) fn set_budget(&self, budget: Budget) {
        self.budget.set(budget);
        self.forwarded.set_limit(budget.requests);
    }

    /// Returns the memory that buffered input may borrow now, in bytes.
    pub fn spare(&self) -> u64 {
        self.spare.get()
    }

    /// Returns the memory of the entries, in bytes.
    pub fn log(&self) -> u64 {
        self.log.get()
    }

    pub(crate) fn publish_log(&self, bytes: u64) {
        self.log.set(bytes);
    }

    pub(crate) fn publish_spare(&self, bytes: u64) {
        self.spare.set(bytes);
    }
}

#[test]
fn the_shares_of_three_servers_add_up_below_one_gibibyte() {
    let smallest = |peers, quota: Option<u64>| Budget::smallest_heap(peers, quota) / MIB;
    assert_eq!([0, 2, 4, 6].map(|peers| smallest(peers, None)), [711, 975, 1238, 1518]);
    assert!(smallest(2, Some(64 * MIB)) < 450);
    let unassigned = |heap, quota| Budget::with_peers(heap * MIB, quota, 2).unassigned / MIB;
    assert_eq!([500, 975].map(|heap| unassigned(heap, None)), [0, 0]);
    assert!((590..620).contains(&unassigned(1024, Some(8 * MIB))));
    let interval = |heap| Budget::of(heap, None).snapshot_interval(StateSize::default());
    assert_eq!([300, 301, 4000].map(|heap| interval(heap * MIB) / MIB), [36, 36, 96]);
}
