//! Keeps a cluster in service while some of its disks are slow or hang.
//!
//! **The promise:** with pre-votes and the default timers, once a fully connected quorum finishes
//! each sync within *d*, a write succeeds within 2.5 s + 15 *d*, whatever other disks do or did.
//! Each split vote adds up to 7.5 s + 4 *d*. `tests/disks` checks that on random histories.
//!
//! 1. **Without a leader, a server with unfinished writes neither times out nor grants pre-votes.**
//!    So no election overtakes a disk that it needs.
//! 2. **Only a candidate waits longer**, because it cannot see the disks of its voters: see `timers`.
//!    Meanwhile, `vote_requests` repeats a request that was lost.
//! 3. **A leader that waits for its disk gets no election timeout**, at which the core would step
//!    down. It gets one if its followers have committed what that disk lacks, and much sooner. They
//!    are then a faster quorum without it. It also gets one if it hears no majority (CheckQuorum).
//! 4. **A follower that is asked for a pre-vote gives up a leader that commits nothing.** Such a
//!    leader can still hear a majority, because replies to heartbeats do not wait for a disk. It is
//!    deposed only if these followers and the servers that it cannot reach are a quorum.
//!
//! To the protocol, these rules are late or early timeouts, and lost or split messages. `stuck_log`
//! covers a leader that writes nothing, because its log is full.
//!
//! Rule 4 has two limits:
//!
//! - If a link is cut and nothing commits, the followers may elect a leader whose quorum is no
//!   faster.
//! - A hung follower keeps its leader in office if the working servers reach each other only
//!   through a third one, or if their replies to the leader are lost.

use crate::interface::config::Timing;
use crate::interface::problem::Problem;
use quorate_core::{Envelope, Follower, Index, Message, ServerSet, State, Term};
use std::mem;
use std::time::Duration;

/// A server is late after an election timeout, plus this many times as long as the others took.
const LATE_FACTOR: u32 = 3;

/// The longest sync that raises the time after which a disk counts as hung, in election timeouts.
const LONGEST_USUAL_SYNC: u32 = 8;

/// How long a former leader reports its slow disk, so that monitoring sees it.
const REPORT_TIME: Duration = Duration::from_secs(60);

/// Returns whether a server leads, or relies on a leader.
pub(crate) fn has_leader<C>(state: &State<C>) -> bool {
    state.role.is_leader() || state.role.follower().is_some_and(Follower::hears_leader)
}

/// Returns whether a server stays out of elections until its disk has finished (rule 1).
pub fn waits_for_disk<C>(state: &State<C>) -> bool {
    !state.pending_writes.is_empty() && !has_leader(state)
}

/// Returns whether a message repeats entries that this follower may still be writing, and adds more.
///
/// The heartbeat for a follower that is being probed is such a message, if clients keep writing. The
/// core answers new entries only when they are durable, so the leader would hear nothing for a whole
/// sync, and step down. So the core first gets the part of the message that has no entries.
/// Only the transport of `quorate-peers` makes such parts, because the proof of the core reads it.
pub(crate) fn extends_probe<C>(envelope: &Envelope<C>, state: &State<C>) -> bool {
    let Message::AppendEntries { previous, entries, .. } = &envelope.message else { return false };
    let last = state.log.last_index();
    state.durable.index < last
        && previous.index < last
        && last < previous.index.plus(entries.len() as u64)
}

/// What the driver does with a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Handling {
    Step,
    Ignore,
    /// The core gets an election timeout first, so that it no longer relies on its leader.
    StepAfterTimeout,
}

/// The progress of the log writer and of commits.
#[derive(Default)]
pub(crate) struct SlowDisks {
    timing: Timing,
    /// The time of the current batch.
    now: Duration,
    /// The number of writes that the log writer has not finished. The pending writes of the core
    /// also include those whose report waits for the state machine.
    unfinished: usize,
    /// The time since which the log writer has had writes, and has finished none.
    since: Duration,
    /// The duration of the last sync.
    sync_time: Duration,
    /// The entry whose commit this leader times, and when it was appended.
    timed: Option<(Index, Duration)>,
    /// The duration of the last timed commit.
    commit_time: Duration,
    /// Whether this follower has missed a timeout since its last sync.
    has_missed_timeout: bool,
    /// The followers that have replied since the election timer last expired. The core knows only
    /// those since the last timeout that it got.
    heard: ServerSet,
    /// The time at which this server last stepped down for a faster quorum.
    outrun_at: Option<Duration>,
    /// The term and the commit index of this follower when it was asked for a pre-vote, and the time
    /// of the first request with these values.
    asked: Option<((Term, Index), Duration)>,
    /// The time until which this follower ignores its leader, so that pre-votes can be collected.
    /// That is too short for CheckQuorum to notice.
    ignores_leader_until: Duration,
}

impl SlowDisks {
    pub(crate) fn new(timing: Timing) -> SlowDisks {
        SlowDisks { timing, ..SlowDisks::default() }
    }

    /// Begins a batch, before which the log writer has finished this number of writes. Returns
    /// whether the election timer must restart: a follower that has dropped messages while its disk
    /// lagged needs time to hear its leader.
    pub(crate) fn begin_batch(&mut self, finished: usize, now: Duration) -> bool {
        self.now = now;
        self.unfinished = self.unfinished.saturating_sub(finished);
        if finished > 0 {
            self.sync_time = now.saturating_sub(mem::replace(&mut self.since, now));
        }
        finished > 0 && mem::take(&mut self.has_missed_timeout)
    }

    /// Notes writes that go to the log writer.
    pub(crate) fn note_writes<C>(&mut self, count: usize, state: &State<C>, now: Duration) {
        if self.unfinished == 0 {
            self.since = now;
        }
        self.unfinished += count;
        if state.role.is_leader() {
            self.timed.get_or_insert((state.log.last_index(), now));
        }
    }

    /// Notes the commit index, after the core has got durable writes and messages.
    pub(crate) fn note_commit<C>(&mut self, state: &State<C>) {
        let has_ended = |index| state.commit_index >= index || !state.role.is_leader();
        if let Some((_, begun)) = self.timed.take_if(|(index, _)| has_ended(*index)) {
            self.commit_time = self.now.saturating_sub(begun);
        }
    }

    /// Returns the problem of this disk. After a single stall, the next sync ends it.
    pub(crate) fn problem(&self) -> Option<Problem> {
        let was_outrun = self.outrun_at.is_some_and(|at| self.now < at + REPORT_TIME);
        let is_slow = was_outrun && self.sync_time >= self.timing.election_min;
        self.hangs().then_some(Problem::DiskHung).or(is_slow.then_some(Problem::DiskSlow))
    }

    /// Returns the duration of the last sync.
    pub(crate) fn sync_time(&self) -> Duration {
        self.sync_time
    }

    /// Returns the time of a sync at this leader, or at a faster quorum.
    pub(crate) fn best_sync_time(&self) -> Duration {
        self.sync_time.min(self.commit_time)
    }

    /// Applies rules 1 and 4 to a message.
    pub(crate) fn on_message<C>(&mut self, envelope: &Envelope<C>, state: &State<C>) -> Handling {
        let ignores_leader = self.now < self.ignores_leader_until;
        match envelope.message {
            Message::RequestPreVote { .. } if self.has_late_leader(state) => {
                self.ignores_leader_until = self.now + self.timing.election_min / 2;
                Handling::StepAfterTimeout
            }
            Message::RequestPreVote { .. } if waits_for_disk(state) && !ignores_leader => {
                Handling::Ignore
            }
            Message::AppendEntries { .. } if ignores_leader => Handling::Ignore,
            Message::AppendAccepted { .. } | Message::AppendRejected { .. } => {
                self.heard.insert(envelope.from);
                Handling::Step
            }
            _ => Handling::Step,
        }
    }

    /// Applies rules 1 and 3 when the election timer expires. Returns whether the core gets the
    /// timeout.
    pub(crate) fn on_timeout<C>(&mut self, state: &State<C>, pre_vote: bool) -> bool {
        let heard = mem::take(&mut self.heard);
        if !state.role.is_leader() {
            // Without pre-votes, the first timeout of a follower starts an election already.
            let waits = if pre_vote { waits_for_disk(state) } else { self.unfinished > 0 };
            self.has_missed_timeout |= waits;
            return !waits;
        }

        if !state.disk_lagging {
            return true;
        }

        // A commit that is still outstanding shows that the followers need at least this long.
        let age = self.timed.map_or(Duration::ZERO, |(_, begun)| self.now.saturating_sub(begun));
        let is_outrun = state.commit_index > state.durable.index
            && self.is_late(self.since, self.commit_time.max(age));
        if is_outrun {
            self.outrun_at = Some(self.now);
        }

        let is_alive = |voter| voter == state.id || heard.contains(voter);
        is_outrun || !state.configuration().has_majority(is_alive)
    }

    /// Notes a request for a pre-vote. Returns whether this server follows a leader that is late to
    /// commit an entry of its term, which this server has stored.
    fn has_late_leader<C>(&mut self, state: &State<C>) -> bool {
        let is_waiting = state.role.follower().is_some_and(Follower::hears_leader)
            && state.durable.index > state.commit_index
            && state.log.term_at(state.durable.index) == Some(state.current_term);
        if !is_waiting {
            return false;
        }

        let commit = (state.current_term, state.commit_index);
        self.asked = self.asked.filter(|(before, _)| *before == commit);
        let (_, since) = *self.asked.get_or_insert((commit, self.now));
        self.is_late(since, self.sync_time)
    }

    /// Returns whether a wait since this time is much longer than the time that was needed.
    fn is_late(&self, since: Duration, needed: Duration) -> bool {
        self.now >= since + self.timing.election_max + LATE_FACTOR * needed
    }

    /// Returns whether requests have expired while this disk was much slower than before.
    fn hangs(&self) -> bool {
        let usual = self.sync_time.min(LONGEST_USUAL_SYNC * self.timing.election_max);
        self.unfinished > 0
            && self.now >= self.since + self.timing.request_timeout
            && self.is_late(self.since, usual)
    }
}
