//! Lets a leader hand over if its log is full, and its disk does not finish the snapshot.
//!
//! Such a leader refuses all writes. It therefore has no pending write, by which `slow_disks` would
//! notice a hung disk, and its followers see nothing wrong.
//!
//! **The promise: once that snapshot has failed or stood still for four election timeouts and some
//! syncs, the leader transfers its leadership to a voter that has caught up.** A long snapshot that
//! advances causes no transfer.
//!
//! The leader cannot know whether its successor has room. So leadership goes around in the order of
//! the ids, and a server tries each successor once a minute, unless it saves a snapshot in between.
//! That bounds the transfers if all disks are full. They leave no write in doubt.

use crate::config::Timing;
use quorate_core::{Index, ServerId, State, Term};
use std::time::Duration;

/// The time for which a snapshot may stand still, in election timeouts and in syncs.
const PATIENCE_IN_TIMEOUTS: u32 = 4;
const PATIENCE_IN_SYNCS: u32 = 8;

/// The time between two transfers to one server for the same snapshot.
const PAUSE: Duration = Duration::from_secs(60);

/// The snapshot that would make room in the log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct DueSnapshot {
    /// The end of the snapshot before it.
    pub(crate) after: Index,
    /// The number of its bytes on disk, or `None` once an attempt has failed. Further attempts
    /// write bytes too, but that is no progress.
    pub(crate) bytes: Option<u64>,
}

/// A time in which a leader has waited for a snapshot that did not advance.
#[derive(Clone, Copy)]
struct Standstill {
    snapshot: DueSnapshot,
    term: Term,
    since: Duration,
}

/// A transfer that this server has begun.
struct Transfer {
    successor: ServerId,
    cause: Standstill,
    at: Duration,
}

/// Follows the snapshot of a leader with a full log.
pub(crate) struct StuckLog {
    timing: Timing,
    standstill: Option<Standstill>,
    transfers: Vec<Transfer>,
}

impl StuckLog {
    pub(crate) fn new(timing: Timing) -> StuckLog {
        StuckLog { timing, standstill: None, transfers: Vec::new() }
    }

    /// Notes that the log waits for no snapshot.
    pub(crate) fn on_room(&mut self) {
        self.standstill = None;
    }

    /// Notes a heartbeat at which the full log waits for a snapshot. Returns the server to which
    /// this leader must hand over. `sync_time` is what a working disk needs for a sync.
    pub(crate) fn on_waiting<C>(
        &mut self,
        snapshot: DueSnapshot,
        state: &State<C>,
        sync_time: Duration,
        now: Duration,
    ) -> Option<ServerId> {
        let term = state.current_term;
        self.standstill.take_if(|before| before.snapshot != snapshot || before.term != term);
        let standstill = *self.standstill.get_or_insert(Standstill { snapshot, term, since: now });

        let patience =
            PATIENCE_IN_TIMEOUTS * self.timing.election_max + PATIENCE_IN_SYNCS * sync_time;
        if now < standstill.since + patience {
            return None;
        }

        // Reads would wait during a transfer that cannot end at once.
        let leader = state.role.leader()?;
        if leader.successor.is_some() || !leader.writes.is_empty() {
            return None;
        }

        // A transfer in this term was aborted, and does not count.
        self.transfers.retain(|Transfer { cause, at, .. }| {
            cause.term < term && cause.snapshot.after == snapshot.after && now < *at + PAUSE
        });
        let successor = successor(state, &self.transfers)?;
        self.transfers.push(Transfer { successor, cause: standstill, at: now });
        Some(successor)
    }
}

/// Returns the next voter that has caught up, and has not had its turn.
fn successor<C>(state: &State<C>, earlier: &[Transfer]) -> Option<ServerId> {
    let leader = state.role.leader()?;
    let is_untried = |voter: &ServerId| earlier.iter().all(|transfer| transfer.successor != *voter);
    let is_ready = |voter: &ServerId| {
        let stored = leader.progress_of(*voter).map(|progress| progress.match_index);
        leader.recently_heard.contains(*voter) && stored == Some(state.log.last_index())
    };
    let ready = state.configuration().voters().iter().filter(is_untried).filter(is_ready);
    ready.min_by_key(|voter| (*voter < state.id, *voter))
}
