//! Runs a series of seeds on several threads.
//!
//! A single run uses one thread, so a series runs several at once to use all CPUs. A long series
//! can stop at any time, and resume later from its [`Total`].

use crate::coverage::Coverage;
use crate::plan::{Choices, Plan};
use crate::run::{Outcome, run_unless_stopped};
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

/// The totals of several runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Total {
    /// The number of runs.
    pub runs: u64,
    /// The simulated time.
    pub simulated: Duration,
    /// The number of requests with a result.
    pub requests: u64,
    /// The number of faults.
    pub faults: u64,
    /// The number of servers that were replaced.
    pub replacements: u64,
    /// The number of replaced servers that had been lost.
    pub dead: u64,
    /// The number of runs whose linearizability check gave up.
    pub undecided: u64,
    /// The seed of the next run.
    pub next_seed: u64,
}

impl Total {
    /// Counts the run of [`Total::next_seed`].
    pub fn add(&mut self, outcome: &Outcome) {
        self.runs += 1;
        self.simulated += outcome.simulated;
        self.requests += outcome.requests;
        self.faults += outcome.faults;
        self.replacements += outcome.replacements;
        self.dead += outcome.dead;
        self.undecided += u64::from(outcome.is_undecided);
        self.next_seed += 1;
    }
}

/// A run with a violation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Failure {
    /// The plan.
    pub plan: Plan,
    /// The outcome.
    pub outcome: Outcome,
}

/// The end of a series.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Goal {
    /// Stop before this seed.
    Seed(u64),
    /// Together, all runs have simulated this time.
    Simulated(Duration),
    /// Together, all runs have replaced this number of servers.
    Replaced(u64),
}

impl Goal {
    /// Returns whether runs with this sum have reached the goal.
    pub fn is_reached(self, total: &Total) -> bool {
        match self {
            Goal::Seed(end) => total.next_seed >= end,
            Goal::Simulated(time) => total.simulated >= time,
            Goal::Replaced(servers) => total.replacements >= servers,
        }
    }
}

struct State {
    total: Total,
    /// The total before its last run, which has not reached the goal.
    previous: Total,
    coverage: Coverage,
    /// The outcomes that wait for those of smaller seeds. A resumed series repeats their runs.
    waiting: BTreeMap<u64, (Outcome, Coverage)>,
    next: u64,
    failure: Option<Failure>,
}

impl State {
    fn new(total: Total) -> State {
        State {
            total,
            previous: total,
            coverage: Coverage::default(),
            waiting: BTreeMap::new(),
            next: total.next_seed,
            failure: None,
        }
    }
}

/// Runs one seed after another until a goal is reached, a run fails, or `is_stopped` returns true.
/// A stop abandons the current runs. The sum begins with `total`. Calls `show` after each run.
///
/// Of several failures, the one with the smallest seed counts. So the result does not depend on the
/// number of threads. The sum never includes a failed run, so a resumed series repeats it.
pub fn run_series(
    choices: &Choices,
    total: Total,
    goal: Goal,
    threads: usize,
    is_stopped: &(dyn Fn() -> bool + Sync),
    show: &(dyn Fn(&Total) + Sync),
) -> (Total, Option<Failure>) {
    let (total, failure, _) =
        run_series_with_coverage(choices, total, goal, threads, is_stopped, show);
    (total, failure)
}

/// Like [`run_series`], and also returns what the rules have judged in the runs of this call.
pub fn run_series_with_coverage(
    choices: &Choices,
    total: Total,
    goal: Goal,
    threads: usize,
    is_stopped: &(dyn Fn() -> bool + Sync),
    show: &(dyn Fn(&Total) + Sync),
) -> (Total, Option<Failure>, Coverage) {
    let state = Mutex::new(State::new(total));
    std::thread::scope(|scope| {
        for _ in 0..threads.max(1) {
            scope.spawn(|| {
                while let Some(seed) = take_seed(&state, goal, is_stopped) {
                    let plan = Plan::new(seed, choices);
                    let Some((outcome, cases)) = run_unless_stopped(plan.clone(), is_stopped)
                    else {
                        break;
                    };
                    finish(&state, goal, plan, outcome, cases, show);
                }
            });
        }
    });
    conclude(state, goal, show)
}

/// Returns the result of a series whose threads have ended.
fn conclude(
    state: Mutex<State>,
    goal: Goal,
    show: &dyn Fn(&Total),
) -> (Total, Option<Failure>, Coverage) {
    let State { mut total, previous, failure, coverage, .. } =
        state.into_inner().unwrap_or_else(PoisonError::into_inner);

    // A run beyond the goal has failed. A series that resumed at the goal would not repeat it.
    if let Some(failure) = &failure
        && goal.is_reached(&total)
    {
        total = Total { next_seed: failure.plan.seed, ..previous };
        show(&total);
    }
    (total, failure, coverage)
}

/// Returns the next seed, unless the series ends.
fn take_seed(
    state: &Mutex<State>,
    goal: Goal,
    is_stopped: &(dyn Fn() -> bool + Sync),
) -> Option<u64> {
    let mut state = state.lock().unwrap_or_else(PoisonError::into_inner);
    // Other threads run the seeds before the next one.
    let total = Total { next_seed: state.next, ..state.total };
    if goal.is_reached(&total) || state.failure.is_some() || is_stopped() {
        return None;
    }
    let seed = state.next;
    state.next += 1;
    Some(seed)
}

fn finish(
    state: &Mutex<State>,
    goal: Goal,
    plan: Plan,
    outcome: Outcome,
    cases: Coverage,
    show: &dyn Fn(&Total),
) {
    let mut state = state.lock().unwrap_or_else(PoisonError::into_inner);
    let State { total, previous, coverage, waiting, failure, .. } = &mut *state;
    let seed = plan.seed;
    if outcome.violation.is_none() {
        waiting.insert(seed, (outcome, cases));
    } else if failure.as_ref().is_none_or(|other| seed < other.plan.seed) {
        *failure = Some(Failure { plan, outcome });
    }

    // Other threads may have run beyond the goal, by a distance that depends on their speed.
    while !goal.is_reached(total)
        && let Some((outcome, cases)) = waiting.remove(&total.next_seed)
    {
        coverage.add(&cases);
        *previous = *total;
        total.add(&outcome);
    }
    show(total);
}

#[cfg(test)]
mod tests {
    use super::{Goal, State, Total, conclude, finish, run_series, run_series_with_coverage};
    use crate::Violation;
    use crate::coverage::{Coverage, Rule};
    use crate::plan::{Choices, Plan};
    use crate::world::clock::simulated_time;
    use std::sync::Mutex;
    use std::time::Duration;

    #[test]
    fn a_series_resumes_at_its_failure_even_beyond_the_goal() {
        let choices = Choices { duration: Some(Duration::from_secs(1)), ..Choices::default() };
        let passed = crate::run(Plan::new(1, &choices));
        let mut failed = passed.clone();
        failed.violation = Some(Violation { check: "seeded", why: String::new() });

        for goal in [Goal::Seed(4), Goal::Simulated(Duration::from_millis(1))] {
            let state = Mutex::new(State::new(Total { next_seed: 1, ..Total::default() }));
            for (seed, outcome) in [(1, &passed), (3, &passed), (2, &failed)] {
                let plan = Plan::new(seed, &choices);
                finish(&state, goal, plan, outcome.clone(), Coverage::default(), &|_| ());
            }

            let (total, ..) = conclude(state, goal, &|_| ());
            assert_eq!(total.next_seed, 2, "{goal:?}");
            assert!(!goal.is_reached(&total), "{goal:?}");
        }
    }

    #[test]
    fn runs_beyond_the_goal_do_not_count() {
        let choices = Choices { duration: Some(Duration::from_secs(1)), ..Choices::default() };
        let begin = Total { next_seed: 1, ..Total::default() };
        let goal = Goal::Simulated(Duration::from_millis(1));
        let (total, failure, coverage) =
            run_series_with_coverage(&choices, begin, goal, 3, &|| false, &|_| ());
        assert_eq!((total.runs, total.next_seed, failure), (1, 2, None));
        assert_eq!(coverage.judged(Rule::Linearizability), 1);
    }

    #[test]
    fn stop_abandons_a_long_run() {
        let choices = Choices { duration: Some(Duration::from_secs(3_600)), ..Choices::default() };
        let is_stopped = || {
            assert!(simulated_time() < Duration::from_secs(2), "the run continues");
            simulated_time() > Duration::from_millis(500)
        };
        let begin = Total { next_seed: 1, ..Total::default() };
        let ended = run_series(&choices, begin, Goal::Seed(2), 1, &is_stopped, &|_| ());
        assert_eq!(ended, (begin, None));
    }
}
