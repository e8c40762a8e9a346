//! Decides whether a follower has applied what was committed a moment ago.
//!
//! No message tells a follower that, and messages can wait in socket buffers for seconds. So the
//! follower forwards a read, the *probe*, and waits until it has applied the index in the reply.
//!
//! A leader names no index if it has applied no command since it loaded its snapshot.
//! It still confirms the read by a new round [Ongaro14 §6.4], which it sends to this
//! follower before the result. A message with that round or a later one was therefore sent after the
//! probe began. It bounds the leader's commit index in two cases:
//!
//! - Its commit index is less than its last index, and so is not capped. This happens under load.
//! - It is a heartbeat at an index that the follower had acknowledged before the probe. The leader
//!   would have sent any later entry first. This happens in an idle cluster.

use quorate_core::{Index, Round, Term};
use quorate_runtime::{Evidence, LeaderView};
use std::time::{Duration, Instant};

/// A probe, and what the follower knew when it began.
pub(super) struct Probe {
    begun: Instant,
    before: LeaderView,
    /// The end of the log, if the leader has had time to continue it.
    acknowledged: Option<Index>,
}

/// A probe with a result.
struct Answered {
    probe: Probe,
    /// Whether the leader was too busy for the read. It has then begun no round.
    is_busy: bool,
    awaits: Awaits,
}

#[derive(Clone, Copy)]
enum Awaits {
    /// The driver reaches this number of batches, and so has seen the round of the probe.
    Batches(u64),
    /// A message with at least this round bounds the commit index.
    Evidence(Round),
    /// The follower applies this index.
    Applied(Index),
}

impl Answered {
    /// Returns whether the follower has applied all that was committed when the probe began.
    fn advance(&mut self, view: &LeaderView, applied: Index) -> bool {
        let Probe { before, acknowledged, .. } = self.probe;
        if matches!(self.awaits, Awaits::Batches(batches) if view.batches >= batches) {
            let least = Round(before.round.0.saturating_add(u64::from(!self.is_busy)));
            self.awaits = Awaits::Evidence(view.round.max(least));
        }
        if let Awaits::Evidence(round) = self.awaits {
            let is_fresh = |seen: &Evidence| seen.round >= round && seen.batches > before.batches;
            let end = view.quiet.filter(|quiet| Some(quiet.index) == acknowledged);
            if let Some(bound) = view.commit.into_iter().chain(end).find(is_fresh) {
                self.awaits = Awaits::Applied(bound.index);
            }
        }
        // The reply can overtake a backlog of repeated entries, which would delay the next write.
        let is_link_clear = self.is_busy || view.ordered_round > before.round;
        is_link_clear && matches!(self.awaits, Awaits::Applied(index) if applied >= index)
    }
}

/// The probes of one server, and their verdict.
pub(super) struct CatchUp {
    heartbeat: Duration,
    /// The time for which a successful probe counts.
    max_lag: Duration,
    /// The index that heartbeats keep naming in a term, and the time of the first one.
    quiet: Option<((Term, Index), Instant)>,
    answered: Vec<Answered>,
    /// The time until which the server counts as caught up.
    pub(super) until: Instant,
}

impl CatchUp {
    pub(super) fn new(heartbeat: Duration, max_lag: Duration, now: Instant) -> CatchUp {
        CatchUp { heartbeat, max_lag, quiet: None, answered: Vec::new(), until: now }
    }

    /// Begins a probe. The caller forwards its read afterwards.
    pub(super) fn begin(&self, view: &LeaderView, now: Instant) -> Probe {
        // A leader repeats lost entries with its next heartbeat.
        let settled = self.quiet.filter(|(_, since)| now >= *since + 2 * self.heartbeat);
        Probe { begun: now, before: *view, acknowledged: settled.map(|((_, index), _)| index) }
    }

    /// Notes the index with which the leader has answered a probe.
    pub(super) fn answer_with(&mut self, probe: Probe, index: Index) {
        self.answered.push(Answered { probe, is_busy: false, awaits: Awaits::Applied(index) });
    }

    /// Notes a result without an index. `view` was read after the result.
    pub(super) fn answer(&mut self, probe: Probe, is_busy: bool, view: &LeaderView) {
        // The current batch may have begun before the round arrived.
        self.answered.push(Answered { probe, is_busy, awaits: Awaits::Batches(view.batches + 2) });
    }

    /// Advances all probes.
    pub(super) fn update(&mut self, view: &LeaderView, applied: Index, now: Instant) {
        let end = view.quiet.map(|quiet| (view.term, quiet.index));
        if self.quiet.map(|(known, _)| known) != end {
            self.quiet = end.map(|end| (end, now));
        }
        let (max_lag, until) = (self.max_lag, &mut self.until);
        self.answered.retain_mut(|answered| {
            let Probe { begun, before, .. } = answered.probe;
            if before.term != view.term || now >= begun + max_lag {
                return false;
            }
            let has_succeeded = answered.advance(view, applied);
            // Becoming ready takes more than staying ready, so a steady lag causes no flapping.
            let is_prompt = !answered.is_busy && now < begun + max_lag / 3;
            if has_succeeded && (is_prompt || now < *until) {
                *until = (begun + max_lag).max(*until);
            }
            !has_succeeded
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A follower with a manual clock.
    struct Follower {
        catch_up: CatchUp,
        view: LeaderView,
        now: Instant,
    }

    impl Follower {
        fn new() -> Follower {
            let now = Instant::now();
            let catch_up = CatchUp::new(Duration::from_millis(50), Duration::from_secs(5), now);
            Follower { catch_up, view: LeaderView::default(), now }
        }

        fn probe(&mut self, is_busy: bool) {
            let probe = self.catch_up.begin(&self.view, self.now);
            self.view.round.0 += u64::from(!is_busy);
            self.view.ordered_round = self.view.round;
            self.catch_up.answer(probe, is_busy, &self.view);
            self.view.batches += 2;
        }

        fn evidence(&self, index: u64, round: u64) -> Option<Evidence> {
            Some(Evidence { index: Index(index), round: Round(round), batches: self.view.batches })
        }

        fn is_ready_after(&mut self, milliseconds: u64, applied: u64) -> bool {
            self.now += Duration::from_millis(milliseconds);
            self.catch_up.update(&self.view, Index(applied), self.now);
            self.now < self.catch_up.until
        }
    }

    #[test]
    fn only_a_fresh_commit_index_counts_and_only_once_it_is_applied() {
        let mut follower = Follower::new();
        follower.probe(false);
        follower.view.commit = follower.evidence(1, 0);
        assert!(!follower.is_ready_after(100, 1), "the message is older than the probe");
        follower.view.commit = follower.evidence(213, 1);
        assert!(!follower.is_ready_after(100, 212));
        follower.view.commit = follower.evidence(300, 1);
        assert!(follower.is_ready_after(100, 213), "later commits do not move the goal");
        assert!(!follower.is_ready_after(5000, 213));
    }

    /// Under full load, a follower can stay so far behind that each commit index is capped.
    #[test]
    fn a_follower_that_trails_by_a_moment_stays_ready() {
        let mut follower = Follower::new();
        for index in (1..20).map(|second| second * 40_000) {
            let probe = follower.catch_up.begin(&follower.view, follower.now);
            follower.catch_up.answer_with(probe, Index(index));
            follower.view.round.0 += 1;
            assert_eq!(follower.is_ready_after(0, index), index > 40_000, "the link has a backlog");
            follower.view.ordered_round = follower.view.round;
            assert_eq!(follower.is_ready_after(500, index - 1), index > 40_000);
            assert!(follower.is_ready_after(500, index));
        }
    }

    #[test]
    fn a_heartbeat_counts_if_its_index_was_acknowledged_before_the_probe() {
        let mut follower = Follower::new();
        follower.probe(false);
        follower.view.quiet = follower.evidence(8, 1);
        assert!(!follower.is_ready_after(100, 8), "the leader's window may have been full");
        assert!(!follower.is_ready_after(100, 8));
        follower.probe(false);
        follower.view.quiet = follower.evidence(8, 2);
        assert!(follower.is_ready_after(100, 8));
    }

    #[test]
    fn a_busy_leader_or_a_steady_lag_changes_no_verdict() {
        for (is_busy, lag) in [(true, 1000), (false, 2000)] {
            let mut follower = Follower::new();
            let mut probe = |is_busy, lag| {
                follower.probe(is_busy);
                follower.view.commit = follower.evidence(1, follower.view.round.0);
                follower.is_ready_after(lag, 1)
            };
            assert!((0..10).all(|_| !probe(is_busy, lag)));
            assert!(probe(false, 100));
            assert!((0..10).all(|_| probe(is_busy, lag)));
        }
    }
}
