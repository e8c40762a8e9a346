//! Runs an inductive check on several threads.

use super::case::{AllCases, Case, Rejected, random_case};
use super::plan::{Plan, States};
use super::step::{actions, check_step};
use super::{Failure, Summary, unknown_parts};
use crate::Stopper;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::Duration;

const PROGRESS_INTERVAL: Duration = Duration::from_millis(100);

/// The result of an inductive check.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct InductionResult {
    /// Statistics about the checked states.
    pub summary: Summary,
    /// The first state from which a step violates a property, if there is one. Its absence is no
    /// verdict; [`InductionResult::is_kept`] is.
    pub failure: Option<Box<Failure>>,
    /// Whether the check was stopped before its end.
    pub is_stopped: bool,
}

/// Checks the states of a plan. Regularly calls `progress` with the numbers of generated states and
/// of steps.
///
/// The check ends early if `stopper` stops it, or if a step violates a property. In the latter
/// case, every state with a smaller number is still checked. The reported failure therefore does
/// not depend on the speed of the threads.
///
/// # Panics
/// If a thread panics.
pub fn induct(
    plan: &Plan,
    threads: usize,
    stopper: &Stopper,
    progress: &mut dyn FnMut(u64, u64),
) -> InductionResult {
    let end = AtomicU64::new(plan.count().unwrap_or(u64::MAX));
    let counters = Counters { end, generated: AtomicU64::new(0), steps: AtomicU64::new(0) };
    let threads = threads.max(1) as u64;
    std::thread::scope(|scope| {
        let (sender, receiver) = channel();
        let counters = &counters;
        for thread in 0..threads {
            let (sender, stopper) = (sender.clone(), stopper.clone());
            scope.spawn(move || {
                let part = match plan.states {
                    States::Random(_) => check_random(plan, thread, threads, counters, &stopper),
                    States::All => check_all(plan, thread, threads, counters, &stopper),
                };
                // The receiver outlives all senders.
                sender.send(part).ok()
            });
        }
        drop(sender);
        let mut result = InductionResult::default();
        loop {
            match receiver.recv_timeout(PROGRESS_INTERVAL) {
                Ok(part) => result.merge(part),
                Err(RecvTimeoutError::Timeout) => progress(
                    counters.generated.load(Ordering::Relaxed),
                    counters.steps.load(Ordering::Relaxed),
                ),
                Err(RecvTimeoutError::Disconnected) => return result,
            }
        }
    })
}

/// Checks a single state of a plan.
pub fn check_one(plan: &Plan, number: u64) -> InductionResult {
    let mut result = InductionResult::default();
    let place = usize::try_from(number).unwrap_or(usize::MAX);
    let case = match plan.states {
        States::Random(_) => Some(random_case(plan, number)),
        States::All => AllCases::new(plan).nth(place),
    };
    if let Some(case) = case {
        result.check(plan, number, case);
    }
    result
}

/// Counters that the threads share.
struct Counters {
    /// The threads check only states with smaller numbers.
    end: AtomicU64,
    generated: AtomicU64,
    steps: AtomicU64,
}

impl Counters {
    /// Records a checked state. `steps_before` is the number of steps before that state.
    fn record(&self, steps_before: u64, result: &InductionResult) {
        self.generated.fetch_add(1, Ordering::Relaxed);
        self.steps.fetch_add(result.summary.all_steps() - steps_before, Ordering::Relaxed);
        if let Some(failure) = &result.failure {
            self.end.fetch_min(failure.number, Ordering::Relaxed);
        }
    }
}

/// Checks every random state whose number is `thread` modulo `threads`.
fn check_random(
    plan: &Plan,
    thread: u64,
    threads: u64,
    counters: &Counters,
    stopper: &Stopper,
) -> InductionResult {
    let mut result = InductionResult::default();
    let mut number = thread;
    while number < counters.end.load(Ordering::Relaxed) {
        if stopper.is_stopped() {
            result.is_stopped = true;
            break;
        }
        let before = result.summary.all_steps();
        result.check(plan, number, random_case(plan, number));
        counters.record(before, &result);
        number += threads;
    }
    result
}

/// Checks every listed state whose number is `thread` modulo `threads`. Each thread generates all
/// states, which is cheap compared with checking them.
fn check_all(
    plan: &Plan,
    thread: u64,
    threads: u64,
    counters: &Counters,
    stopper: &Stopper,
) -> InductionResult {
    let mut result = InductionResult::default();
    for (number, case) in (0..).zip(AllCases::new(plan)) {
        if stopper.is_stopped() {
            result.is_stopped = true;
            break;
        }
        if number >= counters.end.load(Ordering::Relaxed) {
            break;
        }
        if number % threads == thread {
            let before = result.summary.all_steps();
            result.check(plan, number, case);
            counters.record(before, &result);
        }
    }
    result
}

impl InductionResult {
    /// Returns whether the check ended, and every step kept the invariant. That needs at least one
    /// state: all are rejected if [`Plan::without`] names no lemma, for example. The check must
    /// also know each message and field of an edited core.
    pub fn is_kept(&self) -> bool {
        let is_complete = !self.is_stopped && unknown_parts().is_empty();
        self.failure.is_none() && is_complete && self.summary.states > 0
    }

    /// Performs every possible action on a state, up to the first violation.
    fn check(&mut self, plan: &Plan, number: u64, case: Result<Case, Rejected>) {
        let case = match case {
            Ok(case) => case,
            Err(reason) => return self.summary.record_rejected(reason),
        };
        self.summary.record_case(&case);
        for action in actions(&case) {
            match check_step(&case, &action, plan.without) {
                Ok(checked) => self.summary.record_step(&action, &checked),
                Err(violation) => {
                    let failure = Failure { number, case, action, violation };
                    self.failure = Some(Box::new(failure));
                    return;
                }
            }
        }
    }

    /// Adds the result of another thread.
    fn merge(&mut self, other: InductionResult) {
        self.summary.merge(other.summary);
        self.is_stopped |= other.is_stopped;
        let failures = self.failure.take().into_iter().chain(other.failure);
        self.failure = failures.min_by_key(|failure| failure.number);
    }
}
