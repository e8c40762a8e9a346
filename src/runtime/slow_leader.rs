//! Decides when a leader with a slow disk hands over [Ongaro14 §3.10].
//!
//! A leader answers a write only when its own disk has it. Election timeouts adapt to the disk, so
//! the core never takes a disk that slows down gradually for hung.
//!
//! The leader therefore times one write after another. A write is *late* if the followers have
//! committed it long before the leader's disk has it. They are then a faster quorum without this
//! server. Fewer fast followers are no reason to hand over: commits would still wait for a slow
//! disk, and so would the election. Slow links and uniformly slow disks delay the commit too.

use crate::config::Timing;
use quorate_core::{Index, ServerId, State, Successor, Term};
use std::mem;
use std::time::Duration;

/// A late write takes at least this many times as long as its commit. Equal disks can differ by a
/// factor of 2, because a write may wait for a sync in progress.
const LATE_FACTOR: u32 = 4;

/// The delay by late writes at which a leader hands over.
const MAX_DELAY: Duration = Duration::from_secs(3);

/// The most that one write adds to the delay, so that a single stall has no effect.
const MAX_DELAY_PER_WRITE: Duration = Duration::from_secs(1);

/// How long a transfer is reported as a problem, so that monitoring sees it.
const REPORT_TIME: Duration = Duration::from_secs(60);

/// The comparison of a leader's disk with its followers.
#[derive(Default)]
pub(crate) struct SlowLeader {
    /// No faster write is late.
    tolerance: Duration,
    /// The term of `sample` and `delay`.
    term: Term,
    sample: Option<Sample>,
    /// The time at which the previous sample became durable.
    sampled_at: Duration,
    /// The duration of late writes, minus the time in which writes were not late.
    delay: Duration,
    reported_until: Option<Duration>,
}

/// The write that is being timed.
struct Sample {
    index: Index,
    begun: Duration,
    /// The duration of its commit by the followers, and the one that was furthest ahead then.
    commit: Option<(Duration, ServerId)>,
}

impl SlowLeader {
    pub(crate) fn new(timing: Timing) -> SlowLeader {
        let tolerance = timing.election_min.min(timing.request_timeout / 4);
        SlowLeader { tolerance, ..SlowLeader::default() }
    }

    /// Notes that the end of the log goes to the log writer.
    pub(crate) fn note_writes<C>(&mut self, state: &State<C>, now: impl FnOnce() -> Duration) {
        if mem::replace(&mut self.term, state.current_term) != state.current_term {
            (self.sample, self.delay) = (None, Duration::ZERO);
        }
        if self.sample.is_none() && state.role.is_leader() {
            let index = state.log.last_index();
            self.sample = Some(Sample { index, begun: now(), commit: None });
        }
    }

    /// Observes the state after durable writes and acknowledgements. Returns a successor if this
    /// server should begin to hand over.
    pub(crate) fn update<C>(
        &mut self,
        state: &State<C>,
        now: impl FnOnce() -> Duration,
    ) -> Option<Successor> {
        let (leader, sample) = (state.role.leader()?, self.sample.as_mut()?);
        if state.durable.index < sample.index {
            if sample.commit.is_none() && state.commit_index >= sample.index {
                let voters = state.configuration().voters();
                let followers = leader.progress.iter().filter(|peer| voters.contains(peer.server));
                let fastest = followers.max_by_key(|peer| peer.match_index)?.server;
                sample.commit = Some((now().saturating_sub(sample.begun), fastest));
            }
            return None;
        }
        let (Sample { begun, commit, .. }, now) = (self.sample.take()?, now());
        let own = now.saturating_sub(begun);
        let interval = now.saturating_sub(mem::replace(&mut self.sampled_at, now));
        let late = commit.filter(|(time, _)| own >= self.tolerance.max(LATE_FACTOR * *time));
        let Some((_, fastest)) = late else {
            self.delay = self.delay.saturating_sub(interval);
            return None;
        };
        self.delay = MAX_DELAY.min(self.delay + own.min(MAX_DELAY_PER_WRITE));
        if self.delay < MAX_DELAY || leader.successor.is_some() {
            return None;
        }
        self.reported_until = Some(now + REPORT_TIME);
        Some(Successor::Server(fastest))
    }

    /// Returns the successor of a transfer that still waits for the slow disk of this leader.
    pub(crate) fn waiting_successor<C>(&self, state: &State<C>) -> Option<Successor> {
        let is_waiting = self.delay >= MAX_DELAY && !state.pending_writes.is_empty();
        state.role.leader()?.successor.filter(|_| is_waiting)
    }

    /// Returns whether this server has recently begun to hand over.
    pub(crate) fn is_reported(&mut self, now: impl FnOnce() -> Duration) -> bool {
        self.reported_until = self.reported_until.filter(|until| now() < *until);
        self.reported_until.is_some()
    }
}
