//! Distributes the episodes of a simulation among threads.

use super::episode::{Settings, run_episode_while};
use super::{Failure, Plan, Summary};
use crate::Stopper;
use quorate_specification::ExtraCheck;
use quorate_specification::custom::Properties;
use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::Duration;

const PROGRESS_INTERVAL: Duration = Duration::from_millis(100);

/// The result of a simulation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SimulationResult {
    /// Statistics of the successful episodes.
    pub summary: Summary,
    /// The first failing episode, if there is one.
    pub failure: Option<Box<Failure>>,
}

impl SimulationResult {
    /// Returns whether every episode of the plan succeeded. A plan without actions checks nothing,
    /// and is never complete.
    pub fn is_complete(&self, plan: &Plan) -> bool {
        self.failure.is_none() && self.summary.actions == plan.actions && plan.actions > 0
    }
}

/// Runs a simulation. Regularly calls `progress` with the number of actions.
///
/// The simulation ends early if `stopper` stops it, or if an episode fails. In the latter case,
/// every earlier episode still runs. The reported failure therefore does not depend on the speed of
/// the threads.
///
/// # Panics
/// If a thread panics.
pub fn simulate(
    plan: &Plan,
    threads: usize,
    stopper: &Stopper,
    extra_check: Option<&dyn ExtraCheck>,
    progress: &mut dyn FnMut(u64),
) -> SimulationResult {
    simulate_episodes(plan, 0..plan.episodes(), threads, stopper, extra_check, progress)
}

/// Runs some episodes of a simulation, as [`simulate`] runs all.
///
/// # Panics
/// If a thread panics.
pub fn simulate_episodes(
    plan: &Plan,
    episodes: Range<u64>,
    threads: usize,
    stopper: &Stopper,
    extra_check: Option<&dyn ExtraCheck>,
    progress: &mut dyn FnMut(u64),
) -> SimulationResult {
    simulate_with(plan, episodes, threads, stopper, extra_check, &Properties::default(), progress)
}

/// Does the same as [`simulate_episodes`], and checks properties of your own after each action.
///
/// # Panics
/// If a thread panics.
pub fn simulate_with(
    plan: &Plan,
    episodes: Range<u64>,
    threads: usize,
    stopper: &Stopper,
    extra_check: Option<&dyn ExtraCheck>,
    custom: &Properties,
    progress: &mut dyn FnMut(u64),
) -> SimulationResult {
    let settings = Settings::new(extra_check, custom);
    simulate_with_settings(plan, episodes, threads, stopper, settings, progress)
}

/// Does the same as [`simulate_with`], with more parameters.
///
/// # Panics
/// If a thread panics.
pub fn simulate_with_settings(
    plan: &Plan,
    episodes: Range<u64>,
    threads: usize,
    stopper: &Stopper,
    settings: Settings<'_>,
    progress: &mut dyn FnMut(u64),
) -> SimulationResult {
    let counters = Counters {
        next: AtomicU64::new(episodes.start),
        end: AtomicU64::new(episodes.end.min(plan.episodes())),
        actions: AtomicU64::new(0),
    };
    std::thread::scope(|scope| {
        let (sender, receiver) = channel();
        let (counters, stopper) = (&counters, stopper.clone());
        for _ in 0..threads.max(1) {
            let (sender, stopper) = (sender.clone(), stopper.clone());
            scope.spawn(move || {
                let part = Box::new(run_episodes(plan, counters, &stopper, settings));
                // The receiver outlives all senders.
                sender.send(part).ok()
            });
        }
        drop(sender);
        let mut result = SimulationResult { summary: Summary::default(), failure: None };
        loop {
            match receiver.recv_timeout(PROGRESS_INTERVAL) {
                Ok(part) => result.merge(*part),
                Err(RecvTimeoutError::Timeout) => {
                    progress(counters.actions.load(Ordering::Relaxed));
                }
                Err(RecvTimeoutError::Disconnected) => return result,
            }
        }
    })
}

impl SimulationResult {
    /// Adds the result of another thread.
    fn merge(&mut self, other: SimulationResult) {
        self.summary.add(&other.summary);
        let failures = self.failure.take().into_iter().chain(other.failure);
        self.failure = failures.min_by_key(|failure| failure.episode);
    }
}

/// Counters that the threads share.
struct Counters {
    /// The next episode to run.
    next: AtomicU64,
    /// The threads run only episodes with smaller numbers.
    end: AtomicU64,
    actions: AtomicU64,
}

/// Runs episodes until none is left.
fn run_episodes(
    plan: &Plan,
    counters: &Counters,
    stopper: &Stopper,
    settings: Settings<'_>,
) -> SimulationResult {
    let mut result = SimulationResult { summary: Summary::default(), failure: None };
    while !stopper.is_stopped() {
        let episode = counters.next.fetch_add(1, Ordering::Relaxed);
        if episode >= counters.end.load(Ordering::Relaxed) {
            break;
        }
        let known = result.summary.goals;
        // An episode can take minutes. After the failure of an earlier one, it is not needed.
        let is_needed = || episode < counters.end.load(Ordering::Relaxed) && !stopper.is_stopped();
        match run_episode_while(plan, episode, known, settings, &mut |_| is_needed()) {
            Ok(summary) => {
                result.summary.add(&summary);
                counters.actions.fetch_add(summary.actions, Ordering::Relaxed);
            }
            Err(failure) => {
                counters.end.fetch_min(episode, Ordering::Relaxed);
                result.merge(SimulationResult {
                    summary: Summary::default(),
                    failure: Some(failure),
                });
            }
        }
    }
    result
}
