//! Tells the caller of a search whether certain steps have happened in it.
//!
//! A witness is like a reachability goal that no report and no coverage file lists.

use quorate_specification::Transition;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Watches a search for a kind of step. Clones share the result.
#[derive(Clone, Debug)]
pub struct Witness {
    is_wanted: fn(&Transition<'_>) -> bool,
    has_seen: Arc<AtomicBool>,
}

impl Witness {
    /// Creates a witness of the steps that pass a test.
    ///
    /// The fast mode computes each step of a server only once, so the test may read no other server.
    /// It may miss a timeout that starts an election.
    pub fn new(is_wanted: fn(&Transition<'_>) -> bool) -> Witness {
        Witness { is_wanted, has_seen: Arc::default() }
    }

    /// Returns whether such a step has happened.
    pub fn has_seen(&self) -> bool {
        self.has_seen.load(Ordering::Relaxed)
    }

    pub(crate) fn observe(&self, transition: &Transition<'_>) {
        if !self.has_seen() && (self.is_wanted)(transition) {
            self.has_seen.store(true, Ordering::Relaxed);
        }
    }
}
