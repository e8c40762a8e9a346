//! Lets a leader hand over if its log is full, and its disk does not finish the snapshot.
//!
//! Such a leader refuses all writes. It therefore has no pending write, by which `slow_disks` would
//! notice a hung disk, and its followers see nothing wrong.
//!
//! **The promise: once that snapshot has failed or stood still for four election timeouts and some
//! syncs, the leader transfers its leadership if a quorum can store votes.** Otherwise it stays,
//! because it still serves reads. A long snapshot that advances causes no transfer.
//!
//! Without writes, a follower with a hung disk looks caught up. So the leader first *tests the
//! disks* with one entry, which repeats the membership: the core has no other input for an entry
//! without a command. Reads do not wait for an uncommitted entry. The entry also lets rules 3 and 4
//! of `slow_disks` depose a hung leader that cannot hand over. Each server that has stored the
//! entry counts towards the quorum, including the leader.
//!
//! If a transfer is aborted, the leader repeats the test, after a pause that doubles up to a
//! minute.
//!
//! The leader cannot know whether its successor has room. So leadership goes around in the order of
//! the ids, and a server tries each successor once a minute, unless it saves a snapshot in between.
//! That bounds the transfers if all disks are full. They leave no write in doubt.

use crate::interface::config::Timing;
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

/// The next step of a leader whose log is stuck.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Remedy {
    /// It appends its membership again.
    TestDisks,
    /// It hands over to this server.
    Transfer(ServerId),
}

/// A test of the disks that a leader has asked its core for.
#[derive(Clone, Copy)]
struct DiskTest {
    /// The index of its entry.
    index: Index,
    /// The server whose turn it was.
    successor: ServerId,
}

/// A time in which a leader has waited for a snapshot that did not advance.
#[derive(Clone, Copy)]
struct Standstill {
    snapshot: DueSnapshot,
    term: Term,
    since: Duration,
    test: Option<DiskTest>,
    /// The earliest time at which an aborted transfer is repeated.
    retry_at: Duration,
    /// The wait after the next transfer. It doubles, because each test adds an entry to a full log.
    backoff: Duration,
}

impl Standstill {
    /// Returns the test, unless the core has refused its entry.
    fn appended_test<C>(&self, state: &State<C>) -> Option<DiskTest> {
        self.test.filter(|test| state.log.last_membership_index() >= test.index)
    }

    /// Returns whether the servers whose disks are known to work are a quorum.
    fn has_ready_quorum<C>(&self, state: &State<C>) -> bool {
        let is_own_disk_ready =
            self.appended_test(state).is_some_and(|test| state.durable.index >= test.index);
        let counts = |voter: ServerId| {
            if voter == state.id { is_own_disk_ready } else { is_ready(state, voter) }
        };
        state.configuration().has_majority(counts)
    }
}

/// A transfer that this server has begun.
struct Transfer {
    successor: ServerId,
    term: Term,
    /// The end of the last snapshot that had succeeded.
    snapshot_end: Index,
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

    /// Returns whether a quorum and the intended successor have stored the entry of the test. The
    /// transfer must then not wait for a heartbeat: a leader with a hung disk cannot apply that
    /// entry, so the next read would never end, and block the transfer.
    pub(crate) fn has_passed_test<C>(&self, state: &State<C>) -> bool {
        let Some(standstill) = &self.standstill else { return false };
        let Some(test) = standstill.appended_test(state) else { return false };
        is_ready(state, test.successor) && standstill.has_ready_quorum(state)
    }

    /// Notes that the full log waits for a snapshot, and returns what this leader must do.
    /// `sync_time` is what a working disk needs for a sync.
    pub(crate) fn on_waiting<C>(
        &mut self,
        snapshot: DueSnapshot,
        state: &State<C>,
        sync_time: Duration,
        now: Duration,
    ) -> Option<Remedy> {
        let term = state.current_term;
        self.standstill.take_if(|before| before.snapshot != snapshot || before.term != term);
        let standstill = self.standstill.get_or_insert(Standstill {
            snapshot,
            term,
            since: now,
            test: None,
            retry_at: now,
            backoff: self.timing.election_min,
        });
        let is_tested = standstill.appended_test(state).is_some();

        let patience =
            PATIENCE_IN_TIMEOUTS * self.timing.election_max + PATIENCE_IN_SYNCS * sync_time;
        if !is_tested && now < standstill.retry_at.max(standstill.since + patience) {
            return None;
        }

        // Reads would wait during a transfer that cannot end at once.
        let leader = state.role.leader()?;
        if leader.successor.is_some() || !leader.writes.is_empty() {
            return None;
        }

        // A transfer in this term was aborted, and does not count.
        self.transfers.retain(|transfer| {
            transfer.term < term
                && transfer.snapshot_end == snapshot.after
                && now < transfer.at + PAUSE
        });
        let successor = successor(state, &self.transfers)?;

        if !is_tested {
            standstill.test = Some(DiskTest { index: state.log.last_index().next(), successor });
            return Some(Remedy::TestDisks);
        }
        if !standstill.has_ready_quorum(state) {
            return None;
        }

        standstill.test = None;
        standstill.retry_at = now + standstill.backoff;
        standstill.backoff = PAUSE.min(2 * standstill.backoff);
        self.transfers.push(Transfer { successor, term, snapshot_end: snapshot.after, at: now });
        Some(Remedy::Transfer(successor))
    }
}

/// Returns the next voter that has caught up, and has not had its turn.
fn successor<C>(state: &State<C>, earlier: &[Transfer]) -> Option<ServerId> {
    let is_untried = |voter: &ServerId| earlier.iter().all(|transfer| transfer.successor != *voter);
    let untried = state.configuration().voters().iter().filter(is_untried);
    let ready = untried.filter(|voter| is_ready(state, *voter));
    ready.min_by_key(|voter| (*voter < state.id, *voter))
}

/// Returns whether a server follows this one, answers, and has stored the whole log.
fn is_ready<C>(state: &State<C>, server: ServerId) -> bool {
    let Some(leader) = state.role.leader() else { return false };
    let stored = leader.progress_of(server).map(|progress| progress.match_index);
    leader.recently_heard.contains(server) && stored == Some(state.log.last_index())
}

#[cfg(test)]
mod tests;
