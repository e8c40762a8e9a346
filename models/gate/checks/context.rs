//! The time and the threads of a running check, and its reports of progress.

use super::NotRun;
use quorate_models::simulation::minimise;
use quorate_models::{StopReason, Stopper};
use quorate_specification::Violation;
use std::time::{Duration, Instant};

/// The time that several checks share.
#[derive(Clone, Debug)]
pub struct Budget {
    /// The beginning of that time.
    pub begun: Instant,
    /// Its length.
    pub total: Duration,
    /// Tells of an interrupt, which ends the budget early.
    pub stopper: Stopper,
}

impl Budget {
    /// Begins a budget now.
    pub fn begin(total: Duration, stopper: Stopper) -> Budget {
        Budget { begun: Instant::now(), total, stopper }
    }

    /// Returns the time that is left.
    pub fn left(&self) -> Duration {
        self.total.saturating_sub(self.begun.elapsed())
    }

    /// Returns the reason why no further check may begin, if there is one.
    pub fn why_ended(&self) -> Option<NotRun> {
        if self.stopper.is_interrupted() {
            return Some(NotRun::Interrupted);
        }
        self.left().is_zero().then_some(NotRun::Budget)
    }
}

/// What a running check does.
#[derive(Clone, Debug)]
pub enum Activity {
    /// It has visited this many states, or performed this many random actions.
    Working(u64),
    /// It has found a violation, and will minimise its run for at most this time. A check reports
    /// this once.
    Found(Violation, Duration),
    /// It has minimised that run to this many actions.
    Minimising(usize),
}

/// The surroundings of a running check.
pub struct Context<'a> {
    /// The beginning of the check.
    pub begun: Instant,
    /// The part of the budget that was left then.
    pub limit: Duration,
    /// The threads that the check may use.
    pub threads: usize,
    /// Stops this check alone.
    pub stopper: Stopper,
    report: &'a (dyn Fn(Activity) + Sync),
}

impl<'a> Context<'a> {
    /// Begins a check that may use the rest of a budget, and that reports to a function.
    pub fn new(budget: &Budget, threads: usize, report: &'a (dyn Fn(Activity) + Sync)) -> Self {
        let stopper = budget.stopper.follow_up();
        Context { begun: Instant::now(), limit: budget.left(), threads, stopper, report }
    }

    /// Reports the work so far, and stops the check at its time limit or after an interrupt.
    pub fn watch(&self, work: u64) {
        if self.stopper.is_interrupted() {
            self.stopper.stop(StopReason::Interrupted);
        }
        if self.begun.elapsed() >= self.limit {
            self.stopper.stop(StopReason::Time(self.limit));
        }
        self.report(Activity::Working(work));
    }

    pub(super) fn report(&self, activity: Activity) {
        (self.report)(activity);
    }

    /// Returns the time for minimising a failure.
    pub fn time_to_minimise(&self) -> Duration {
        minimise::TIME_LIMIT.min(self.limit.saturating_sub(self.begun.elapsed()))
    }

    /// Returns why this check was stopped.
    pub fn stop_reason(&self) -> StopReason {
        self.stopper.reason().unwrap_or(StopReason::Interrupted)
    }
}
