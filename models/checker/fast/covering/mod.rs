//! The covering search: it leaves out each state that another state covers.
//!
//! A state consists of a *core*, which is its servers and its ghost state, and of a *supply*, which
//! is its messages in flight and what remains of its budgets. A state *covers* another one if it has
//! the same core, and its supply contains the other's. The search keeps only the *greatest* states,
//! which no other one covers.
//!
//! # Why nothing is missed
//! Let *t* cover *s*. Then *t* can take each step of *s*, and its successor covers that of *s*:
//!
//! - No action needs a message to be absent or a budget to be spent. A lost message is one that
//!   never arrives. The bounds on terms and logs read only the core.
//! - The core after a step, and the messages that the step sends, follow from the core and the
//!   action. The number of the next request is in the ghost state.
//! - Both states lose the same message and the same unit of a budget.
//! - Whether a message is dead follows from the core, and from whether a crash can follow. If it is
//!   dead while a crash can follow, it is dead afterwards. So *t* drops no message that *s* keeps.
//!
//! By induction, the search reaches every core and every step between cores. Checks, goals, the
//! abstract protocol and recovery read nothing else. The exception is a property that reads the
//! messages in flight, which the search refuses.
//!
//! Cores that differ only in the names of servers are one core. A renaming can leave a core as it is
//! and change its supplies, so supplies are compared under all such renamings. The greatest states
//! are then a property of the model, and their number depends neither on the order nor on threads.
//!
//! On small bounds, tests compare the kept states with the greatest that stateright reaches.
//!
//! The search takes independent steps in every order. In a broken core, a message can be dead after
//! one step and alive after two, so a partial-order reduction could lose it.
//!
//! # Reading order
//! - `supplies` and `budgets`: a supply as a set of bits, and the `index` of many supplies
//! - `cores` and `queue`: what the threads share
//! - `worker`: the visit of a core, with its `moves` and the `translation` of its supplies
//! - `trail` and `runs`: counterexamples.

mod budgets;
mod cores;
mod index;
mod moves;
mod queue;
mod runs;
mod supplies;
#[cfg(test)]
pub(super) mod tests;
mod trail;
mod translation;
mod worker;

pub(crate) use budgets::{MAX_UNITS, units};

use super::ids::StateId;
use super::model::FastModel;
use super::state::FastState;
use crate::StopReason;
use crate::model::counters::Counters;
use crate::model::protocol_model::{ProtocolModel, ViolatingPath};
use crate::model::recoveries::TestedServers;
use budgets::Budgets;
use cores::Cores;
use queue::Queue;
use quorate_search::Fingerprint;
use std::sync::OnceLock;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;
use trail::Trail;
use worker::Worker;

/// The work of a search.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Tally {
    pub(crate) cores: u64,
    /// The supplies that were added to a core, and those that were removed again.
    added: u64,
    removed: u64,
    pub(crate) explored: u64,
    pub(crate) generated: u64,
}

impl Tally {
    /// Returns the number of states that no other one covers.
    pub(crate) const fn greatest(&self) -> u64 {
        self.added.saturating_sub(self.removed)
    }
}

/// The reason why a thread ends the search early.
#[derive(Clone, Copy, Debug)]
enum Halt {
    /// A step from the explored state `origin` violates a property, or leads to a `core` that does.
    Violation {
        origin: StateId,
        core: Option<Fingerprint>,
    },
    Stopped,
    NeedsOldVotes,
    TooLarge,
}

/// The end of a search.
#[derive(Debug)]
pub(crate) enum Outcome {
    Exhausted,
    Violated(ViolatingPath),
    /// The stopper of the model has cut the search.
    Stopped,
    Panicked,
    /// A step could contradict a forgotten vote.
    NeedsOldVotes,
    /// The search has no numbers left for messages, writes or states.
    TooLarge,
    /// A violation occurred under some names of the servers, but no run leads to it.
    Unrepeatable,
}

/// A covering search of a model.
#[derive(Debug)]
pub(crate) struct Covering<'a> {
    model: &'a FastModel,
    threads: usize,
    /// The number of kept states at which the search stops.
    state_limit: Option<u64>,
    budgets: Budgets,
    cores: Cores,
    queue: Queue,
    /// Counts the sets of servers, unless the recovery tests of the model do.
    server_sets: TestedServers,
    totals: Counters<5>,
    /// The first reason to end early.
    halt: OnceLock<Halt>,
}

/// Closes the queue when a thread ends, even by a panic.
struct Closing<'a>(&'a Queue);

impl Drop for Closing<'_> {
    fn drop(&mut self) {
        self.0.close();
    }
}

impl<'a> Covering<'a> {
    /// Prepares a search. The budgets have at most [`MAX_UNITS`], and no check reads the messages
    /// in flight.
    pub(crate) fn new(model: &'a FastModel, threads: usize) -> Covering<'a> {
        let threads = threads.max(1);
        Covering {
            model,
            threads,
            state_limit: None,
            budgets: Budgets::new(&model.steps.bounds),
            cores: Cores::new(),
            queue: Queue::new(threads),
            server_sets: TestedServers::default(),
            totals: Counters::new(),
            halt: OnceLock::new(),
        }
    }

    /// Limits the kept states. The workers test this limit themselves, so a search with one thread
    /// stops at the same state however fast the machine is.
    pub(crate) fn with_state_limit(self, state_limit: Option<u64>) -> Covering<'a> {
        Covering { state_limit, ..self }
    }

    /// Returns the work so far.
    pub(crate) fn tally(&self) -> Tally {
        let [cores, added, removed, explored, generated] = self.totals.totals();
        Tally { cores, added, removed, explored, generated }
    }

    /// Returns the number of sets of servers so far.
    pub(crate) fn server_sets(&self) -> u64 {
        self.model.recoveries().unwrap_or(&self.server_sets).count()
    }

    /// Runs the search, and calls `watch` at each `interval`. Afterwards, only `is_interrupted` ends
    /// the search for the run to a violation.
    pub(crate) fn run(
        &self,
        interval: Duration,
        watch: &mut dyn FnMut(),
        is_interrupted: &dyn Fn() -> bool,
    ) -> Outcome {
        // Nothing is sent on this channel. It disconnects when the last worker ends.
        let (running, ended) = mpsc::channel::<()>();
        let trails: Vec<Option<Trail>> = thread::scope(|scope| {
            let _closing = Closing(&self.queue);
            let spawn = |(thread, running)| {
                scope.spawn(move || {
                    let _guards = (running, Closing(&self.queue));
                    self.work(thread)
                })
            };
            let senders = std::iter::repeat_n(running, self.threads);
            let threads: Vec<_> = senders.enumerate().map(spawn).collect();

            while ended.recv_timeout(interval) == Err(RecvTimeoutError::Timeout) {
                watch();
            }
            threads.into_iter().map(|thread| thread.join().ok()).collect()
        });
        let Some(trails) = trails.into_iter().collect::<Option<Vec<Trail>>>() else {
            return Outcome::Panicked;
        };

        let model = self.model;
        let status = self.model.status();
        match self.halt.get() {
            _ if model.needs_old_votes() => Outcome::NeedsOldVotes,
            Some(&Halt::Violation { origin, core }) => {
                status.repeat_steps(true);
                let may_continue = &mut || !is_interrupted() && !model.steps.parts.is_nearly_full();
                match model.retrace(&trail::cores_before(&trails, origin), core, may_continue) {
                    Some(path) => Outcome::Violated(path),
                    None if model.needs_old_votes() => Outcome::NeedsOldVotes,
                    None if is_interrupted() => Outcome::Stopped,
                    None if model.steps.parts.is_nearly_full() => Outcome::TooLarge,
                    None => Outcome::Unrepeatable,
                }
            }
            Some(Halt::TooLarge) => Outcome::TooLarge,
            None if !status.is_cut() => Outcome::Exhausted,
            None | Some(Halt::Stopped | Halt::NeedsOldVotes) => Outcome::Stopped,
        }
    }

    /// Returns the memory of a finished search.
    pub(crate) fn into_tables(self) -> impl Send + use<> {
        self.cores
    }

    fn work(&self, thread: usize) -> Trail {
        let mut worker = Worker::new(self, thread);
        match worker.run(thread) {
            // The status shows a stop, which must not hide the violation of another thread.
            Ok(()) | Err(Halt::Stopped) => {}
            Err(halt) => _ = self.halt.set(halt),
        }
        worker.trail
    }

    /// Fails if the search must end.
    fn proceed(&self) -> Result<(), Halt> {
        if self.model.needs_old_votes() {
            return Err(Halt::NeedsOldVotes);
        }
        if self.model.steps.parts.is_nearly_full() {
            return Err(Halt::TooLarge);
        }
        let may_continue = self.halt.get().is_none() && self.model.status().may_continue();
        if may_continue { Ok(()) } else { Err(Halt::Stopped) }
    }

    /// Returns whether a new core passes every check of states. `servers` is the fingerprint of its
    /// set of servers, if no earlier core has this set.
    fn holds(&self, core: &FastState, servers: Option<Fingerprint>) -> Result<bool, Halt> {
        self.proceed()?;
        let FastModel { steps, states, .. } = self.model;
        let tested = self.model.recoveries().unwrap_or(&self.server_sets);
        let recovers = |servers| {
            !tested.count_once(servers)
                || states.recovery.as_ref().is_none_or(|tests| tests.recovers(steps, core))
        };
        Ok(states.are_safe(steps, core) && servers.is_none_or(recovers))
    }

    /// Moves the work of a thread to the totals, and stops the search at its limit of states.
    fn report(&self, tally: &mut Tally) {
        let Tally { cores, added, removed, explored, generated } = std::mem::take(tally);
        for (index, count) in [cores, added, removed, explored, generated].into_iter().enumerate() {
            self.totals.add(index, count);
        }

        if let Some(limit) = self.state_limit
            && self.tally().greatest() >= limit
        {
            self.model.status().stop(StopReason::States(limit));
        }
    }
}
