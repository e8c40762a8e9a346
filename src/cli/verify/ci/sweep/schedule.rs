//! Gives the threads to a list of checks: all to one check at a time, or one to each.
//!
//! **The results arrive in the order of the list, whichever check ends first.** So neither the rows
//! of the table nor the first violation depend on the number of threads.

use super::search::Checked;
use super::task::Task;
use crate::cli::shell::exit::Failure;
use crate::cli::shell::memory;
use crate::cli::shell::terminal::ProgressLine;
use crate::cli::verify::ci::context::{Budget, Context, Request};
use quorate_models::{ProcessLimit, Stopper};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::Duration;

/// The memory for each search that runs beside others. The largest one needs nearly that much with the
/// unchanged core, and most need far less. That leaves room for a variant with more states.
const MEMORY_PER_SEARCH: u64 = 3 << 29;

/// The stack of the main thread, for which the nesting limits of formulas are chosen.
const STACK_SIZE: usize = 8 << 20;

/// The longest time for which an interrupt goes unnoticed.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Ends the progress line of a check that delays the report of a violation.
const VIOLATION_WAITS: &str = "; a later check has found a violation, which Ctrl-C shows at once";

/// Why not all checks of a list have run.
pub(super) enum Halt {
    Violated,
    /// The budget has ended, or the user has interrupted the command.
    Stopped,
    Failed(Failure),
}

/// Receives the result of a check. An error ends the list.
pub(super) type Take<'a> = &'a mut dyn FnMut(&Task, Checked) -> Result<(), Halt>;

/// Runs one check at a time, with all threads.
pub(super) fn one_by_one(
    tasks: &[Task],
    request: &Request,
    budget: &Budget,
    take: Take<'_>,
) -> Result<(), Halt> {
    for task in tasks {
        if budget.why_ended().is_some() {
            return Err(Halt::Stopped);
        }
        let context = Context::new(&task.name(), budget.left(), request, &budget.stopper);
        take(task, task.run(&context))?;
    }
    Ok(())
}

/// What a worker reports about a check. If the check never begins, its channel just disconnects.
enum Event {
    Begun(Arc<Context>),
    Ended(Box<Checked>),
}

/// Runs several checks at a time, each with one thread. The calling thread shows the progress.
pub(super) fn side_by_side(
    tasks: &[Task],
    request: &Request,
    budget: &Budget,
    take: Take<'_>,
) -> Result<(), Halt> {
    let workers = searches_at_once(request.threads).min(tasks.len());
    let request = Request { threads: 1, ..request.clone() };
    let (senders, receivers): (Vec<_>, Vec<_>) = tasks.iter().map(|_| mpsc::channel()).unzip();
    let queue = Mutex::new(tasks.iter().zip(senders));

    let shared = Shared { budget, stopper: Stopper::default(), has_violation: false.into() };
    let next_task = || {
        // Under the lock, the checks begin in their order. So none before a violation is left out.
        let mut queue = queue.lock().unwrap_or_else(PoisonError::into_inner);
        queue.find(|_| shared.may_begin())
    };
    let work = || {
        while let Some((task, events)) = next_task() {
            shared.run(task, &request, &events);
        }
    };

    thread::scope(|scope| {
        let _stop_workers = InterruptOnDrop(&shared.stopper);
        for _ in 0..workers {
            let worker = thread::Builder::new().stack_size(STACK_SIZE);
            worker.spawn_scoped(scope, work).expect("the system starts a thread");
        }

        for (task, events) in tasks.iter().zip(&receivers) {
            take(task, shared.wait(events)?)?;
        }
        Ok(())
    })
}

/// Returns the number of searches that run side by side: one for each thread, if the memory suffices.
pub(in crate::cli::verify::ci) fn searches_at_once(threads: usize) -> usize {
    let limits = ProcessLimit::all().map(|limit| limit.left()).chain(memory::default_limit());
    let fitting = limits.min().unwrap_or(u64::MAX) / MEMORY_PER_SEARCH;
    usize::try_from(fitting).unwrap_or(usize::MAX).clamp(1, threads)
}

/// Stops the workers as soon as nobody waits for their results, even after a panic.
struct InterruptOnDrop<'a>(&'a Stopper);

impl Drop for InterruptOnDrop<'_> {
    fn drop(&mut self) {
        self.0.interrupt();
    }
}

/// What the workers share with the thread that waits for them.
struct Shared<'a> {
    budget: &'a Budget,
    /// Interrupts the workers. It is not that of the budget, so a violation does not look like Ctrl-C.
    stopper: Stopper,
    has_violation: AtomicBool,
}

impl Shared<'_> {
    /// Returns whether the result of another check may still be needed.
    fn may_begin(&self) -> bool {
        self.budget.why_ended().is_none()
            && !self.stopper.is_interrupted()
            && !self.has_violation.load(Ordering::Relaxed)
    }

    fn run(&self, task: &Task, request: &Request, events: &Sender<Event>) {
        let context = Context::new(&task.name(), self.budget.left(), request, &self.stopper);
        let context = Arc::new(context.without_line());
        // The receivers outlive the workers, so sending cannot fail.
        let _ = events.send(Event::Begun(Arc::clone(&context)));

        let checked = task.run(&context);
        self.has_violation.fetch_or(checked.outcome.is_violated(), Ordering::Relaxed);
        let _ = events.send(Event::Ended(Box::new(checked)));
    }

    /// Waits for the result of a check. Meanwhile, shows its progress, and passes Ctrl-C on.
    fn wait(&self, events: &Receiver<Event>) -> Result<Checked, Halt> {
        let mut line = ProgressLine::new();
        let mut running: Option<Arc<Context>> = None;
        let result = loop {
            if self.budget.stopper.is_interrupted() {
                self.stopper.interrupt();
            }
            match events.recv_timeout(POLL_INTERVAL) {
                Ok(Event::Begun(context)) => running = Some(context),
                Ok(Event::Ended(checked)) => break Ok(*checked),
                Err(RecvTimeoutError::Disconnected) => break Err(Halt::Stopped),
                Err(RecvTimeoutError::Timeout) => {}
            }
            if let Some(context) = &running {
                let is_late = self.has_violation.load(Ordering::Relaxed);
                context.show_progress(&mut line, if is_late { VIOLATION_WAITS } else { "" });
            }
        };
        line.end();
        result
    }
}
