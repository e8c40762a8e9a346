//! The time, the threads and the progress line of one check of `quorate ci`.

use crate::cli::report::minimise;
use crate::cli::shell::terminal::ProgressLine;
use crate::cli::shell::text::{grouped, seconds};
use crate::cli::verify::ci::outcome::{NotRun, Outcome};
use quorate_models::{StopReason, Stopper};
use quorate_specification::custom::Properties;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// What the user asks of every check.
#[derive(Clone)]
pub(crate) struct Request {
    pub(crate) threads: usize,
    /// The properties of `--invariant`.
    pub(crate) custom: Properties,
    /// That option, for the end of a command that repeats a check.
    pub(crate) option: String,
}

/// The time that several checks share.
pub(crate) struct Budget {
    pub(crate) begun: Instant,
    pub(crate) total: Duration,
    /// Tells of an interrupt, which ends the budget early.
    pub(crate) stopper: Stopper,
}

impl Budget {
    pub(crate) fn begin(total: Duration, stopper: Stopper) -> Budget {
        Budget { begun: Instant::now(), total, stopper }
    }

    pub(crate) fn left(&self) -> Duration {
        self.total.saturating_sub(self.begun.elapsed())
    }

    /// Returns the reason why no further check may begin, if there is one.
    pub(crate) fn why_ended(&self) -> Option<NotRun> {
        if self.stopper.is_interrupted() {
            return Some(NotRun::Interrupted);
        }
        self.left().is_zero().then_some(NotRun::Budget)
    }
}

/// The surroundings of a running check.
pub(crate) struct Context {
    name: String,
    pub(crate) begun: Instant,
    /// The part of the budget that was left at the beginning.
    pub(crate) limit: Duration,
    /// The number of states at which the search of a model stops.
    pub(crate) max_states: Option<u64>,
    pub(crate) threads: usize,
    pub(crate) custom: Properties,
    pub(crate) option: String,
    pub(crate) stopper: Stopper,
    /// The work so far, as in [`Outcome::states`].
    states: AtomicU64,
    /// `None` if another thread shows the progress.
    line: Option<Mutex<ProgressLine>>,
}

impl Context {
    /// Begins a check. Interrupts of `stopper` stop it.
    pub(crate) fn new(
        name: &str,
        limit: Duration,
        request: &Request,
        stopper: &Stopper,
    ) -> Context {
        let Request { threads, custom, option } = request.clone();
        Context {
            name: name.into(),
            begun: Instant::now(),
            limit,
            max_states: None,
            threads,
            custom,
            option,
            stopper: stopper.follow_up(),
            states: AtomicU64::new(0),
            line: Some(Mutex::new(ProgressLine::new())),
        }
    }

    /// Leaves the progress line to a thread that calls [`Context::show_progress`].
    pub(crate) fn without_line(self) -> Context {
        Context { line: None, ..self }
    }

    /// Shows the progress, and stops the check at its time limit or after an interrupt.
    pub(crate) fn watch(&self, states: u64) {
        if self.stopper.is_interrupted() {
            self.stopper.stop(StopReason::Interrupted);
        }
        if self.begun.elapsed() >= self.limit {
            self.stopper.stop(StopReason::Time(self.limit));
        }

        self.states.store(states, Ordering::Relaxed);
        if let Some(line) = &self.line {
            self.show_progress(&mut line.lock().unwrap_or_else(PoisonError::into_inner), "");
        }
    }

    /// Writes the name of the check, its work, its time and a remark to a progress line.
    pub(crate) fn show_progress(&self, line: &mut ProgressLine, remark: &str) {
        let elapsed = self.begun.elapsed();
        let states = self.states.load(Ordering::Relaxed);
        line.show(elapsed, || {
            format!("{}: {}, {}{remark}", self.name, grouped(states), seconds(elapsed))
        });
    }

    /// Removes the progress line.
    pub(crate) fn end_line(&self) {
        if let Some(line) = &self.line {
            line.lock().unwrap_or_else(PoisonError::into_inner).end();
        }
    }

    /// Ends the check, and gives its outcome a name and a time.
    pub(crate) fn finish(&self, outcome: Outcome) -> Outcome {
        self.end_line();
        Outcome { name: self.name.clone(), elapsed: self.begun.elapsed(), ..outcome }
    }

    /// Returns the time for minimising a failure.
    pub(crate) fn time_to_minimise(&self) -> Duration {
        minimise::TIME_LIMIT.min(self.limit.saturating_sub(self.begun.elapsed()))
    }

    /// Returns the outcome of this check, which was stopped after so many states.
    pub(crate) fn stopped(&self, states: u64) -> Outcome {
        Outcome::stopped(states, self.stopper.reason().unwrap_or(StopReason::Interrupted))
    }
}
