//! The settings of the gate.

use crate::checks::Budget;
use crate::plan::{Extent, MAX_ROUNDS, Plan};
use crate::run::Run;
use crate::schedule::Schedule;
use crate::{Event, Judgement, LeftOut, Record};
use quorate_models::Stopper;
use quorate_specification::custom::Properties;
use std::thread;
use std::time::Duration;

/// Judges the core. By default it is the whole gate, without a limit of time.
///
/// ```
/// use quorate_gate::{Gate, GateVerdict};
/// use quorate_specification::custom::Properties;
/// use quorate_specification::{Check, Property};
///
/// struct NoLeader;
///
/// impl Property for NoLeader {
///     const NAME: &'static str = "NoLeader";
///     const READING: &'static str = "No server ever leads.";
///     const CITATION: &'static str = "";
///     const CHECKS: &'static [Check] = &[Check::Server(|change| {
///         if change.after.state.role.is_leader() { Err("it leads".into()) } else { Ok(()) }
///     })];
/// }
///
/// let mine = Properties::default().with_symmetric::<NoLeader>()?;
/// let judgement = Gate::default().properties(&mine).run(&mut |_event| {});
///
/// assert_eq!(judgement.verdict, GateVerdict::Violated("NoLeader"));
/// let (record, finding) = judgement.violation().expect("a violation");
/// println!("{}:\n{}", record.name(), finding.script);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[must_use]
#[derive(Clone, Debug)]
pub struct Gate {
    extent: Extent,
    left_out: LeftOut,
    properties: Properties,
    budget: Duration,
    threads: usize,
    stopper: Stopper,
}

impl Default for Gate {
    fn default() -> Gate {
        Gate {
            extent: Extent { rounds: Gate::ROUNDS, exhausts: true, searches_longer: false },
            left_out: LeftOut::default(),
            properties: Properties::default(),
            budget: Duration::MAX,
            threads: thread::available_parallelism().map_or(1, usize::from),
            stopper: Stopper::default(),
        }
    }
}

impl Gate {
    /// The number of rounds of the whole gate.
    pub const ROUNDS: u32 = 7;

    /// The greatest number of rounds. Each doubles the size of the models, so no machine gets
    /// further.
    pub const MAX_ROUNDS: u32 = MAX_ROUNDS;

    /// Sets the number of rounds, up to [`Gate::MAX_ROUNDS`]. Fewer than [`Gate::ROUNDS`] weaken a
    /// pass.
    pub fn rounds(mut self, rounds: u32) -> Gate {
        self.extent.rounds = rounds.clamp(1, Gate::MAX_ROUNDS);
        self
    }

    /// Sets whether `small-cluster`, each feature and each pair of features on three servers, and each
    /// feature on four must be searched to the end. By default they must; anything else weakens a pass.
    pub fn exhaust(mut self, exhausts: bool) -> Gate {
        self.extent.exhausts = exhausts;
        self
    }

    /// Names the features and assumptions that a variant gives up on purpose. Each weakens a pass.
    pub fn leave_out(self, left_out: LeftOut) -> Gate {
        Gate { left_out, ..self }
    }

    /// Sets whether further rounds follow until the [budget](Self::budget) ends. They can find a
    /// violation, but a pass does not need them to finish.
    pub fn longer(mut self, searches_longer: bool) -> Gate {
        self.extent.searches_longer = searches_longer;
        self
    }

    /// Also checks properties of your own, in each model but `small-cluster`, and in the
    /// simulations. A temporal formula stays unchecked, and so prevents a pass.
    pub fn properties(self, properties: &Properties) -> Gate {
        let mut properties = properties.clone();
        properties.give_up_temporal();
        Gate { properties, ..self }
    }

    /// Limits the time for all checks.
    pub fn budget(self, budget: Duration) -> Gate {
        Gate { budget, ..self }
    }

    /// Sets the number of threads. The default is one per CPU.
    pub fn threads(self, threads: usize) -> Gate {
        Gate { threads: threads.max(1), ..self }
    }

    /// Lets another thread end the gate, with [`Stopper::interrupt`].
    pub fn stopper(self, stopper: Stopper) -> Gate {
        Gate { stopper, ..self }
    }

    /// Returns a record for each model that the gate knows, before any has run.
    #[doc(hidden)]
    pub fn models(&self) -> Vec<Record> {
        Plan::new(self.extent, &self.left_out).into_records()
    }

    /// Runs the checks until one finds a violation. Calls `observer` on this thread with each
    /// event.
    pub fn run(self, observer: &mut dyn FnMut(Event<'_>)) -> Judgement {
        let plan = Plan::new(self.extent, &self.left_out);
        self.run_plan(plan, observer)
    }

    pub(crate) fn run_plan(self, plan: Plan, observer: &mut dyn FnMut(Event<'_>)) -> Judgement {
        let budget = &Budget::begin(self.budget, self.stopper);
        let schedule = Schedule { threads: self.threads, properties: &self.properties, budget };
        Run::new(plan, &self.left_out, schedule, observer).judge()
    }
}
