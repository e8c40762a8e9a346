//! Checks your own state machine, in an ordinary test.
//!
//! Each seed runs three servers with crashes, lost messages and frequent snapshots, without sockets,
//! threads or real time. The state machine is its own specification: every reply, on every server,
//! must equal that of a fresh instance which has only applied the log. See [`machine`] for an
//! example, and [`Fault`] for what the check finds.
//!
//! As in production, each instance decodes its own copy of a command, and a snapshot is written some
//! time after `freeze`, and travels in short pieces.
//!
//! # Limitations
//! - A fault shows only if a generated command or query reveals it in a reply.
//! - All instances share a process and a moment. So the check misses a dependence on the machine, or
//!   on a clock that counts whole seconds.
//! - The runs use the real runtime, but neither the log files nor the forwarding of a replica.
//! - Replies that contain NaN are compared by their `Debug` text, so they need a stable order.

// Reading order:
// 1. `observed`: records what each instance of the state machine does. `harsh`: what it is given.
// 2. `run`: the servers, their clients and their faults.
// 3. `verdict`: finds the first wrong reply. `reference`: finds its cause. `failure`: reports it.

mod failure;
mod harsh;
mod observed;
mod reference;
mod run;
mod values;
mod verdict;

pub use failure::{Failure, Fault};
pub use fastrand::Rng;

use quorate_peers::forwarding::Replicated;
use quorate_runtime::sync::panic_text;
use std::fmt::{self, Debug};
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// A state machine whose commands, queries and replies can be compared and printed.
pub trait Checkable:
    Replicated<Command: PartialEq + Debug, Query: PartialEq + Debug, Reply: PartialEq + Debug>
{
}

impl<M> Checkable for M where
    M: Replicated<Command: PartialEq + Debug, Query: PartialEq + Debug, Reply: PartialEq + Debug>
{
}

/// A function that draws a request.
type Generator<'a, T> = Box<dyn Fn(&mut Rng) -> T + 'a>;

/// A check of a state machine.
#[must_use = "a check does nothing until it runs"]
pub struct Check<'a, M: Checkable> {
    new: Box<dyn Fn() -> M + 'a>,
    commands: Option<Generator<'a, M::Command>>,
    queries: Option<Generator<'a, M::Query>>,
    seeds: Range<u64>,
}

/// What the runs of a passed check have covered.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Report {
    /// The number of runs.
    pub seeds: u64,
    /// The replies that were compared, on all servers.
    pub replies: u64,
    /// The crashes of servers.
    pub crashes: u64,
    /// The snapshots from which a server has continued. Without `freeze`, there are none.
    pub restores: u64,
}

/// Begins a check of the state machine that `new` creates in its initial state.
///
/// ```
/// # use quorate_core::Index;
/// # #[derive(Default)]
/// # struct Counter(u64);
/// # impl quorate_runtime::StateMachine for Counter {
/// #     type Command = u64;
/// #     type Query = ();
/// #     type Reply = u64;
/// #     fn apply(&mut self, _: Index, amount: &u64) -> u64 { self.0 += amount; self.0 }
/// #     fn query(&self, (): &()) -> u64 { self.0 }
/// # }
/// quorate_testkit::machine(Counter::default)
///     .commands(|random| random.u64(..10))
///     .queries(|_| ())
///     .seeds(0..5)
///     .run();
/// ```
pub fn machine<'a, M: Checkable>(new: impl Fn() -> M + 'a) -> Check<'a, M> {
    Check { new: Box::new(new), commands: None, queries: None, seeds: 0..200 }
}

impl<'a, M: Checkable> Check<'a, M> {
    /// Sets the function that draws a command. Few keys make commands meet more often.
    pub fn commands(self, draw: impl Fn(&mut Rng) -> M::Command + 'a) -> Check<'a, M> {
        Check { commands: Some(Box::new(draw)), ..self }
    }

    /// Sets the function that draws a query. Without it, clients only write.
    pub fn queries(self, draw: impl Fn(&mut Rng) -> M::Query + 'a) -> Check<'a, M> {
        Check { queries: Some(Box::new(draw)), ..self }
    }

    /// Sets the seeds, each of which gives one run. The default is `0..200`.
    pub fn seeds(self, seeds: Range<u64>) -> Check<'a, M> {
        Check { seeds, ..self }
    }

    /// Runs all seeds, and prints what they have covered.
    ///
    /// # Panics
    /// At the first failure, with its seed and its first wrong reply.
    #[track_caller]
    pub fn run(self) -> Report {
        match self.try_run() {
            Ok(report) => {
                println!("{report}");
                report
            }
            Err(failure) => panic!("{failure}"),
        }
    }

    /// Runs all seeds.
    ///
    /// # Errors
    /// The failure of the first seed that has one.
    pub fn try_run(self) -> Result<Report, Failure> {
        let mut report = Report::default();
        for seed in self.seeds.clone() {
            let run =
                AssertUnwindSafe(|| verdict::judge(&self, &run::run(&self, seed), &mut report));
            let judged = catch_unwind(run)
                .unwrap_or_else(|panic| Err((Fault::Panic, panic_text(panic.as_ref()).into())));
            judged.map_err(|(fault, details)| Failure { seed, fault, details })?;
        }
        if report.replies == 0 || self.commands.is_none() {
            let details = "call `commands`, and give `seeds` a range that is not empty".into();
            return Err(Failure { seed: self.seeds.start, fault: Fault::NothingChecked, details });
        }
        Ok(report)
    }
}

impl<M: Checkable> Debug for Check<'_, M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Check").field("seeds", &self.seeds).finish_non_exhaustive()
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Report { seeds, replies, crashes, restores } = self;
        write!(
            f,
            "{seeds} seeds: {replies} right replies, {crashes} crashes, {restores} restored snapshots"
        )
    }
}
