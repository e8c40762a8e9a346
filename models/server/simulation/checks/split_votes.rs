//! Measures the time that split votes take, which the promise of `service` does not include.
//!
//! Candidates wait for a random time, so any number of split votes can happen. The guide allows
//! 7.5 s and four syncs for each. A wait is excused only for the time that they have really taken,
//! and only for a few, so that candidates which keep splitting the votes are still found.

use crate::time::{MILLISECOND, Time};
use crate::world::machine::Machine;
use crate::world::{TICK, World};
use quorate_core::Term;
use quorate_runtime::RoleName;
use std::ops::Range;

/// The time that the guide allows for one split vote, besides its syncs.
const LONGEST: Time = 7_500 * MILLISECOND;
const SYNCS: Time = 4;

/// The number of split votes that excuse one wait. Two candidates with equal, slow disks split the
/// votes about every second time.
const MAX_IN_A_WAIT: usize = 16;

/// The periods in which the latest term had several candidates.
#[derive(Default)]
pub(crate) struct SplitVotes(Vec<(Term, Range<Time>)>);

impl SplitVotes {
    /// Notes whether the votes are split now, which then counts for the time since the last tick.
    pub(crate) fn observe(&mut self, world: &World) {
        let statuses = Vec::from_iter(world.machines.iter().filter_map(Machine::status));
        let Some(term) = statuses.iter().map(|status| status.term).max() else { return };
        let in_term = statuses.iter().filter(|status| status.term == term);
        if in_term.filter(|status| status.role == RoleName::Candidate).count() > 1 {
            self.note(term, world.now, LONGEST + SYNCS * world.plan.sync.most);
        }
    }

    fn note(&mut self, term: Term, now: Time, longest: Time) {
        match self.0.last_mut() {
            Some((last, period)) if *last == term => period.end = now.min(period.start + longest),
            _ => self.0.push((term, now.saturating_sub(TICK)..now)),
        }
    }

    /// Returns the time that split votes add to a promise which would otherwise end now.
    pub(crate) fn time_within(&self, promise: Time, now: Time) -> Time {
        let mut added = 0;
        for (_, period) in self.0.iter().rev().take(MAX_IN_A_WAIT) {
            if period.end + promise + added <= now {
                break;
            }
            added += period.end - period.start;
        }
        added
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::{FaultKind, Plan};
    use crate::testing::{begin, calm_plan, pass, started};
    use crate::time::{SECOND, Span};

    #[test]
    fn neither_a_long_split_vote_nor_many_excuse_a_wait_without_end() {
        let mut votes = SplitVotes::default();
        for term in 0..100 {
            for tick in 1..10 {
                votes.note(Term(term), (10 * term + tick) * TICK, 3 * TICK);
            }
        }
        let added_ticks = |promise| votes.time_within(promise * TICK, 1000 * TICK) / TICK;
        assert_eq!([7, 8, 14, 15].map(added_ticks), [0, 3, 3, 6]);
        assert_eq!(added_ticks(1000), 3 * MAX_IN_A_WAIT as Time);
    }

    /// Both remaining voters are needed, and the pre-votes of both often cross on their slow link.
    #[test]
    fn two_voters_end_their_split_votes_by_themselves() {
        let latency = Span::exactly(60 * MILLISECOND);
        let (mut simulation, _) = started(Plan { latency, clients: 0, ..calm_plan() });
        let begun = simulation.world.now;

        for _ in 0..10 {
            let leader = simulation.world.leader().expect("a leader");
            begin(&mut simulation, FaultKind::Hang, leader, 8);
            pass(&mut simulation, 7 * SECOND);
            assert!(simulation.world.leader().is_some_and(|next| next != leader));
            pass(&mut simulation, 3 * SECOND);
        }

        let now = simulation.world.now;
        let split_time = simulation.checks.service.split_votes.time_within(now - begun, now);
        assert!(split_time > 0, "no vote was split");
    }
}
