//! The ways in which a search ends without a pass, and the counts that its limits refer to.

use crate::{ProductCounts, StopReason, Stopper};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The reason why a search does not pass.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Halt {
    /// This property fails in a group. No run need reach the failure.
    Suspicion(&'static str),
    /// The stopper has cut the search.
    Stopped,
    /// The core contradicts an assumption, which the scope names.
    Contradicted,
    /// A step could contradict a forgotten vote.
    NeedsOldVotes,
    /// The messages or the pending writes seem to grow without end, or the search has reached its
    /// limit of steps.
    TooLarge,
    /// A step leaves the groups of a finished search, which is a bug in the checker.
    NotClosed,
}

/// What stops a search from outside.
#[derive(Clone, Debug, Default)]
pub(crate) struct Brake {
    pub(crate) stopper: Stopper,
    /// The sum of the members of all groups at which the search stops.
    pub(crate) member_limit: Option<u64>,
    /// The number of steps of the core, or of members, at which it gives up.
    pub(crate) step_limit: Option<u64>,
    pub(crate) tally: Arc<Tally>,
}

impl Brake {
    /// Fails if the search must end.
    pub(super) fn proceed(&self) -> Result<(), Halt> {
        let members = self.tally.counts().members;
        if let Some(limit) = self.member_limit
            && members >= limit
        {
            self.stopper.stop(StopReason::States(limit));
        }
        if self.stopper.is_stopped() {
            return Err(Halt::Stopped);
        }
        if self.step_limit.is_some_and(|limit| members.max(self.tally.steps()) >= limit) {
            return Err(Halt::TooLarge);
        }
        Ok(())
    }
}

/// The work of a search so far, which another thread can watch.
#[derive(Debug, Default)]
pub(crate) struct Tally {
    groups: AtomicU64,
    members: AtomicU64,
    steps: AtomicU64,
    retested: AtomicU64,
}

impl Tally {
    pub(crate) fn counts(&self) -> ProductCounts {
        ProductCounts {
            groups: self.groups.load(Ordering::Relaxed),
            members: self.members.load(Ordering::Relaxed),
        }
    }

    /// Returns the number of steps that the core has taken.
    pub(crate) fn steps(&self) -> u64 {
        self.steps.load(Ordering::Relaxed)
    }

    /// Returns the number of groups that have passed the test of closure.
    pub(crate) fn retested(&self) -> u64 {
        self.retested.load(Ordering::Relaxed)
    }

    pub(super) fn note(&self, counts: ProductCounts, steps: u64) {
        self.groups.store(counts.groups, Ordering::Relaxed);
        self.members.store(counts.members, Ordering::Relaxed);
        self.steps.store(steps, Ordering::Relaxed);
    }

    pub(super) fn add_retested(&self) {
        self.retested.fetch_add(1, Ordering::Relaxed);
    }
}
