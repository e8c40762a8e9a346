//! Gives the threads to a list of checks: all to one check at a time, or one to each.
//!
//! **The outcomes arrive in the order of the list, whichever check ends first.** So the first
//! violation does not depend on the number of threads.

use crate::checks::{Activity, Budget, Context, Outcome};
use crate::plan::Task;
use quorate_models::{ProcessLimit, Stopper, default_memory_limit};
use quorate_specification::custom::Properties;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::Duration;

/// The memory for each search that runs beside others. The largest one needs nearly that much with
/// the unchanged core, and most need far less. That leaves room for a variant with more states.
const MEMORY_PER_SEARCH: u64 = 3 << 29;

/// The stack of the main thread, for which the nesting limits of formulas are chosen.
const STACK_SIZE: usize = 8 << 20;

/// The longest time for which an interrupt goes unnoticed.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// What all checks of the gate share.
#[derive(Clone, Copy)]
pub(crate) struct Schedule<'a> {
    pub(crate) threads: usize,
    pub(crate) properties: &'a Properties,
    pub(crate) budget: &'a Budget,
}

/// How checks share the threads.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Sharing {
    /// One check runs at a time, with all threads and all memory.
    OneByOne,
    /// Several checks run at a time, each with one thread. With more, chance would decide which
    /// states fit into the limit of a search.
    SideBySide,
}

/// News about the earliest task that has no outcome yet.
pub(crate) enum Update<'a> {
    Running {
        activity: &'a Activity,
        /// The cost of all tasks that have ended, including later ones.
        ended_cost: u64,
        has_later_violation: bool,
    },
    Ended(Outcome),
}

/// Why not all tasks of a list have run without a violation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Halt {
    Violated,
    /// The budget has ended, or the user has interrupted the gate.
    Stopped,
}

/// Returns the number of searches that run side by side: one for each thread, if the memory
/// suffices.
pub fn searches_at_once(threads: usize) -> usize {
    let limits = ProcessLimit::all().map(|limit| limit.left()).chain(default_memory_limit());
    let fitting = limits.min().unwrap_or(u64::MAX) / MEMORY_PER_SEARCH;
    usize::try_from(fitting).unwrap_or(usize::MAX).clamp(1, threads)
}

impl Schedule<'_> {
    /// Runs tasks on other threads until one finds a violation. Calls `update` on this thread.
    pub(crate) fn run(
        self,
        tasks: &[Task],
        sharing: Sharing,
        update: &mut dyn FnMut(&Task, Update<'_>),
    ) -> Result<(), Halt> {
        let (workers, threads) = match sharing {
            Sharing::OneByOne => (1, self.threads),
            Sharing::SideBySide => (searches_at_once(self.threads), 1),
        };
        let shared = Shared {
            schedule: Schedule { threads, ..self },
            budget: Budget { stopper: Stopper::default(), ..self.budget.clone() },
            has_violation: AtomicBool::new(false),
            ended_cost: AtomicU64::new(0),
        };

        let (senders, receivers): (Vec<_>, Vec<_>) = tasks.iter().map(|_| mpsc::channel()).unzip();
        let queue = Mutex::new(tasks.iter().zip(senders));
        let next_task = || {
            // Under the lock, the tasks begin in their order. So none before a violation is left
            // out.
            let mut queue = queue.lock().unwrap_or_else(PoisonError::into_inner);
            queue.find(|_| shared.may_begin())
        };
        let work = || {
            while let Some((task, messages)) = next_task() {
                shared.run(task, &messages);
            }
        };

        thread::scope(|scope| {
            let _stop_workers = InterruptOnDrop(&shared.budget.stopper);
            for _ in 0..workers.min(tasks.len()) {
                let worker = thread::Builder::new().stack_size(STACK_SIZE);
                worker.spawn_scoped(scope, work).expect("the system starts a thread");
            }

            for (task, messages) in tasks.iter().zip(&receivers) {
                let outcome = shared.wait(messages, &mut |running| update(task, running))?;
                let is_violated = outcome.ending.finding().is_some();
                update(task, Update::Ended(outcome));
                if is_violated {
                    return Err(Halt::Violated);
                }
            }
            Ok(())
        })
    }
}

/// What a worker reports about a task. If the task never begins, its channel just disconnects.
enum Message {
    Activity(Activity),
    Ended(Box<Outcome>),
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
    /// The schedule, with the threads of one task.
    schedule: Schedule<'a>,
    /// The budget of the workers. It has its own stopper, so a violation does not look like Ctrl-C.
    budget: Budget,
    has_violation: AtomicBool,
    ended_cost: AtomicU64,
}

impl Shared<'_> {
    /// Returns whether the outcome of another task may still be needed.
    fn may_begin(&self) -> bool {
        self.schedule.budget.why_ended().is_none()
            && !self.budget.stopper.is_interrupted()
            && !self.has_violation.load(Ordering::Relaxed)
    }

    fn run(&self, task: &Task, messages: &Sender<Message>) {
        // The receivers outlive the workers, so sending cannot fail.
        let report = |activity| drop(messages.send(Message::Activity(activity)));
        report(Activity::Working(0));

        let context = Context::new(&self.budget, self.schedule.threads, &report);
        let outcome = task.check.run(self.schedule.properties, &context);

        self.has_violation.fetch_or(outcome.ending.finding().is_some(), Ordering::Relaxed);
        self.ended_cost.fetch_add(task.cost, Ordering::Relaxed);
        drop(messages.send(Message::Ended(Box::new(outcome))));
    }

    /// Waits for the outcome of a task. Meanwhile, reports its activity, and passes Ctrl-C on.
    fn wait(
        &self,
        messages: &Receiver<Message>,
        update: &mut dyn FnMut(Update<'_>),
    ) -> Result<Outcome, Halt> {
        let mut activity = Activity::Working(0);
        loop {
            if self.schedule.budget.stopper.is_interrupted() {
                self.budget.stopper.interrupt();
            }
            match messages.recv_timeout(POLL_INTERVAL) {
                Ok(Message::Activity(latest)) => activity = latest,
                Ok(Message::Ended(outcome)) => return Ok(*outcome),
                Err(RecvTimeoutError::Disconnected) => return Err(Halt::Stopped),
                // A violation is announced only once.
                Err(RecvTimeoutError::Timeout) if matches!(activity, Activity::Found(..)) => {
                    continue;
                }
                Err(RecvTimeoutError::Timeout) => {}
            }
            update(Update::Running {
                activity: &activity,
                ended_cost: self.ended_cost.load(Ordering::Relaxed),
                has_later_violation: self.has_violation.load(Ordering::Relaxed),
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Budget, Halt, Properties, Schedule, Sharing, Task, Update};
    use crate::checks::Ending;
    use crate::models::Model;
    use crate::testing::{adapted, budget, model, wiped};
    use quorate_models::{StopReason, Stopper};
    use std::time::Duration;

    /// Searches models side by side. Calls `on_end` with the ending and the states of each.
    fn search(
        models: Vec<Model>,
        state_limit: Option<u64>,
        (threads, budget): (usize, &Budget),
        on_end: &mut dyn FnMut(Ending, u64),
    ) -> Result<(), Halt> {
        let task = |Model { mut check, .. }| {
            check.adapt_search(|search| {
                search.state_limit = state_limit;
                search.shortcut = None;
            });
            Task { check, cost: 0, model: None }
        };
        let tasks = Vec::from_iter(models.into_iter().map(task));
        let schedule = Schedule { threads, properties: &Properties::default(), budget };
        schedule.run(&tasks, Sharing::SideBySide, &mut |_, update| {
            if let Update::Ended(outcome) = update {
                on_end(outcome.ending, outcome.states);
            }
        })
    }

    #[test]
    fn the_outcomes_and_the_first_violation_do_not_depend_on_the_threads() {
        let states_with = |threads| {
            // With several threads, the first search ends last, and the last one fails first.
            let models = vec![
                model("3of3/read+crash"),
                model("2of2/read"),
                wiped("3of3/split-vote"),
                wiped("2of2/split-vote"),
            ];
            let budget = budget();
            let mut endings = Vec::new();
            let mut states = Vec::new();
            let halt = search(models, Some(5_000), (threads, &budget), &mut |ending, count| {
                endings.push(ending);
                states.push(count);
            });

            assert_eq!(halt, Err(Halt::Violated));
            assert!(matches!(
                endings[..],
                [
                    Ending::Stopped(StopReason::States(5_000)),
                    Ending::Exhausted,
                    Ending::Violated(_)
                ]
            ));
            assert_eq!(budget.why_ended(), None, "a violation is no interrupt");
            states
        };
        assert_eq!(states_with(4), states_with(1));
    }

    #[test]
    fn a_violation_or_an_interrupt_ends_the_searches_beside_it() {
        let endless = || {
            adapted("4of4/joint+crash", |bounds| {
                bounds.commands = 2;
                bounds.max_log = 6;
            })
        };
        let budget = budget();

        let models = vec![wiped("2of2/split-vote"), endless()];
        assert_eq!(search(models, None, (2, &budget), &mut |_, _| {}), Err(Halt::Violated));

        let models = vec![model("2of2/read"), endless(), endless(), endless()];
        let interrupt = &mut |_, _| budget.stopper.interrupt();
        assert_eq!(search(models, None, (2, &budget), interrupt), Err(Halt::Stopped));
    }

    #[test]
    fn no_check_begins_after_the_budget() {
        let no_time = Budget::begin(Duration::ZERO, Stopper::default());
        let fail = &mut |ending, _| panic!("{ending:?}");
        assert_eq!(search(vec![model("2of2/read")], None, (1, &no_time), fail), Err(Halt::Stopped));
    }
}
