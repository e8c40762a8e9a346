//! Stops a search, and remembers why.

use core::fmt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

/// The reason why a search stopped before its end.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StopReason {
    /// The search reached the time limit.
    Time(Duration),
    /// The search reached the limit of distinct states.
    States(u64),
    /// The process reached the memory limit, in bytes.
    Memory(u64),
    /// The user interrupted the search.
    Interrupted,
    /// Another process of the search reached a limit, or was interrupted.
    Process(usize),
    /// A thread of the search panicked, because of a bug in the checker.
    Panicked,
}

impl fmt::Display for StopReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StopReason::Time(limit) => write!(f, "the time limit of {} s", limit.as_secs_f64()),
            StopReason::States(limit) => write!(f, "the limit of {limit} distinct states"),
            StopReason::Memory(limit) => write!(f, "the memory limit of {} MiB", limit >> 20),
            StopReason::Interrupted => write!(f, "an interrupt"),
            StopReason::Process(process) => write!(f, "process {process}"),
            StopReason::Panicked => write!(f, "a bug in the checker, which panicked"),
        }
    }
}

/// Stops a search from outside. All clones stop the same search.
#[derive(Clone, Debug, Default)]
pub struct Stopper {
    stopped: Arc<AtomicBool>,
    reason: Arc<Mutex<Option<StopReason>>>,
    interrupted: Arc<AtomicBool>,
    /// Whether an interrupt waits for a checkpoint.
    waits: Arc<AtomicBool>,
}

impl Stopper {
    /// Stops the search. The first reason is kept.
    pub fn stop(&self, reason: StopReason) {
        self.reason.lock().unwrap_or_else(PoisonError::into_inner).get_or_insert(reason);
        self.stopped.store(true, Ordering::Relaxed);
    }

    /// Stops the search and its follow-up searches on behalf of the user.
    pub fn interrupt(&self) {
        self.interrupted.store(true, Ordering::Relaxed);
        if !self.waits.load(Ordering::Relaxed) {
            self.stop(StopReason::Interrupted);
        }
    }

    /// Lets interrupts wait until the search has made a checkpoint, and stops itself.
    pub(crate) fn wait_for_checkpoint(&self) {
        self.waits.store(true, Ordering::Relaxed);
    }

    /// Returns the stopper of a follow-up search. Only interrupts stop both searches.
    pub fn follow_up(&self) -> Stopper {
        Stopper { interrupted: self.interrupted.clone(), ..Stopper::default() }
    }

    /// Returns whether the user interrupted this search or an earlier one.
    pub fn is_interrupted(&self) -> bool {
        self.interrupted.load(Ordering::Relaxed)
    }

    /// Returns whether the search has been stopped.
    pub fn is_stopped(&self) -> bool {
        self.stopped.load(Ordering::Relaxed)
    }

    /// Returns the reason for the stop.
    pub fn reason(&self) -> Option<StopReason> {
        *self.reason.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
