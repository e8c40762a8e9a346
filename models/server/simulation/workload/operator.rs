//! A simulated operator who adds, replaces and removes servers while faults occur.
//!
//! Like the command line, the operator repeats a request until the change is complete. Each request
//! goes to one server, which might not be the leader, might be down, or might not answer.
//!
//! The cluster has *places*. A new server takes the place of the one that it replaces, with its
//! clients and its future faults. The machine of a removed server is turned off soon, and that of a
//! dead one is gone at once. Ids are never reused, so each new server has a new machine.

mod steps;
#[cfg(test)]
mod tests;

use crate::plan::changes::Change;
use crate::time::Time;
use quorate_runtime::{ChangeResult, OperatorRequest};
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, PoisonError};

/// The operator, and the change that is under way.
pub(crate) struct SimulatedOperator {
    /// The number of planned changes that have begun.
    pub(crate) begun: usize,
    task: Option<Task>,
    /// The outcome of the last request, once it has arrived.
    answer: Arc<Mutex<Option<ChangeResult>>>,
    /// The last outcome, which the log does not repeat.
    last_answer: Option<ChangeResult>,
    /// The time of the last request, if there is no answer.
    asked_at: Option<Time>,
    /// The pause before the next turn. It doubles until a step of the change begins.
    pause: Time,
    /// The machine whose server gets the next request, or `None` for any machine.
    contact: Option<usize>,
    random: fastrand::Rng,
    /// The number of completed replacements, and how many of them replaced a dead server.
    pub(crate) replacements: (u64, u64),
}

/// A change that is under way.
struct Task {
    change: Change,
    place: usize,
    /// The machines of the old and of the new server.
    old: Option<usize>,
    new: Option<usize>,
    /// The requests that are not complete.
    requests: VecDeque<OperatorRequest>,
    began_at: Time,
    /// Whether the operator has given up, and removes the new server.
    is_given_up: bool,
}

impl SimulatedOperator {
    pub(crate) fn new(seed: u64) -> SimulatedOperator {
        SimulatedOperator {
            begun: 0,
            task: None,
            answer: Arc::default(),
            last_answer: None,
            asked_at: None,
            pause: 0,
            contact: None,
            random: fastrand::Rng::with_seed(seed ^ 0x94d0_49bb_1331_11eb),
            replacements: (0, 0),
        }
    }

    /// Returns whether no change is under way.
    pub(crate) fn is_idle(&self) -> bool {
        self.task.is_none()
    }

    /// Returns the machine of the server that joins in the current change, if there is one.
    pub(crate) fn newcomer(&self) -> Option<usize> {
        self.task.as_ref()?.new
    }

    fn take_answer(&self) -> Option<ChangeResult> {
        self.answer.lock().unwrap_or_else(PoisonError::into_inner).take()
    }
}
