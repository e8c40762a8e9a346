//! Evaluates the description of the protocol on every step and message of a real run, in addition
//! to the checks of the specification.

use super::abstraction::Abstraction;
use super::evaluator::{Evaluator, Exception, States};
use super::messages::{MESSAGES, MessageFacts, unknown_messages};
use super::tables::{Shape, Tables};
use super::universe::Universe;
use crate::forms::{REPLICATION, parse};
use quorate_cluster::{Command, Envelope};
use quorate_core::{AbstractAction, Index};
use quorate_specification::{Abstract, AbstractStep, ExtraCheck};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

/// The default limit on the length of logs. The size of some tables grows with its square.
pub const LONGEST_LOGS: u64 = 8;

/// Evaluates the description on steps and messages, and counts them.
#[derive(Debug)]
pub struct Formulas {
    evaluator: Evaluator,
    abstraction: Abstraction,
    /// The number of each action, in the order of [`AbstractAction::NAMES`].
    actions: [usize; AbstractAction::NAMES.len()],
    message_facts: MessageFacts,
    longest_logs: u64,
    counts: Counts,
}

/// The counters, which all threads share.
#[derive(Debug, Default)]
struct Counts {
    actions: [AtomicU64; AbstractAction::NAMES.len()],
    states: AtomicU64,
    messages: AtomicU64,
    beyond: AtomicU64,
    action_nanoseconds: AtomicU64,
    state_nanoseconds: AtomicU64,
}

/// The number of evaluations, and their cost.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Evaluated {
    /// The number of steps of each action, in the order of [`AbstractAction::NAMES`].
    pub actions: [u64; AbstractAction::NAMES.len()],
    /// The number of states in which all invariants and properties were evaluated.
    pub states: u64,
    /// The number of messages.
    pub messages: u64,
    /// The number of steps and messages that were skipped, because a log was too long or the
    /// structure too large. The specification still checks these.
    pub beyond: u64,
    /// The average time to convert and evaluate a step, in nanoseconds.
    pub nanoseconds_per_action: u64,
    /// The average time to evaluate all claims in a state, in nanoseconds.
    pub nanoseconds_per_state: u64,
}

impl Evaluated {
    /// Returns the number of steps of all actions.
    pub fn steps(&self) -> u64 {
        self.actions.iter().sum()
    }
}

/// The states before and after a step as structures.
struct Structures {
    universe: Universe,
    shape: Shape,
    before: Tables,
    after: Tables,
}

impl Formulas {
    /// Uses the description in `proofs/replication.epr`.
    ///
    /// # Errors
    /// Fails if the description is invalid or does not match the abstract state.
    pub fn own() -> Result<Formulas, String> {
        Formulas::of(REPLICATION, LONGEST_LOGS)
    }

    /// Uses another description with the same vocabulary, and another limit on the length of logs.
    ///
    /// # Errors
    /// Fails if the description is invalid or does not match the abstract state.
    pub fn of(description: &str, longest_logs: u64) -> Result<Formulas, String> {
        let description = format!("{description}\n{MESSAGES}");
        let description = parse(&description).map_err(|problem| problem.to_string())?;
        let evaluator = Evaluator::new(&description).map_err(|large| large.to_string())?;
        let abstraction = Abstraction::new(evaluator.vocabulary())?;
        let message_facts =
            MessageFacts::of(&evaluator).ok_or("messages: a definition is missing")?;
        let mut actions = [0; AbstractAction::NAMES.len()];
        for (action, name) in actions.iter_mut().zip(AbstractAction::NAMES) {
            *action = evaluator.action(name).ok_or_else(|| format!("action: no {name}"))?;
        }
        let counts = Counts::default();
        Ok(Formulas { evaluator, abstraction, actions, message_facts, longest_logs, counts })
    }

    /// Returns the counters.
    pub fn evaluated(&self) -> Evaluated {
        let read = |count: &AtomicU64| count.load(Ordering::Relaxed);
        let counts = &self.counts;
        let actions = std::array::from_fn(|action| read(&counts.actions[action]));
        let (steps, states) = (actions.iter().sum::<u64>(), read(&counts.states));
        Evaluated {
            actions,
            states,
            messages: read(&counts.messages),
            beyond: read(&counts.beyond),
            nanoseconds_per_action: read(&counts.action_nanoseconds) / steps.max(1),
            nanoseconds_per_state: read(&counts.state_nanoseconds) / states.max(1),
        }
    }

    /// Checks that this is an initial state in which all claims hold.
    ///
    /// # Errors
    /// Returns the first formula that does not hold.
    pub fn check_start(&self, state: &Abstract<Command>) -> Result<(), String> {
        let universe = Universe::of_state(state);
        let shape = self.abstraction.shape(&universe).map_err(|large| large.to_string())?;
        let tables = self.abstraction.structure(&shape, &universe, state);
        let tables = tables.map_err(|none| none.to_string())?;
        let in_words = |exception| exception_in_words(&self.evaluator, &universe, &exception);
        self.evaluator.axioms(&shape, &tables).map_err(in_words)?;
        self.evaluator.initial(&shape, &tables).map_err(in_words)?;
        self.evaluator.claims(&shape, &tables).map_err(in_words)
    }

    /// Converts a step. Returns `None` if it is too large.
    fn structures(&self, step: &AbstractStep<'_>) -> Result<Option<Structures>, String> {
        let universe = Universe::of_step(step);
        if universe.last_index > Index(self.longest_logs) {
            return Ok(None);
        }
        let Ok(shape) = self.abstraction.shape(&universe) else { return Ok(None) };
        let structure = |state| self.abstraction.structure(&shape, &universe, state);
        let before = structure(step.before).map_err(|none| none.to_string())?;
        let after = structure(step.after).map_err(|none| none.to_string())?;
        Ok(Some(Structures { universe, shape, before, after }))
    }
}

impl ExtraCheck for Formulas {
    fn unknown_messages(&self) -> Option<String> {
        unknown_messages()
    }

    fn check_step(&self, step: &AbstractStep<'_>) -> Result<(), String> {
        let begun = Instant::now();
        let Some(structures) = self.structures(step)? else {
            self.counts.beyond.fetch_add(1, Ordering::Relaxed);
            return Ok(());
        };
        let Structures { universe, shape, before, after } = &structures;
        let parameters = self.abstraction.parameters(universe, step);
        let parameters = parameters.map_err(|none| none.to_string())?;
        let name = step.action.name();
        let number = AbstractAction::NAMES.iter().position(|known| *known == name).unwrap_or(0);
        let states = States { shape, before, after };
        let allowed = self.evaluator.step(self.actions[number], &parameters, states);
        allowed.map_err(|refusal| format!("no step of {name}: {refusal}"))?;
        self.counts.actions[number].fetch_add(1, Ordering::Relaxed);
        let evaluated = Instant::now();
        add_time(&self.counts.action_nanoseconds, begun);
        let claims = self.evaluator.claims(shape, after);
        claims.map_err(|exception| exception_in_words(&self.evaluator, universe, &exception))?;
        self.counts.states.fetch_add(1, Ordering::Relaxed);
        add_time(&self.counts.state_nanoseconds, evaluated);
        Ok(())
    }

    fn check_message(&self, state: &Abstract<Command>, envelope: &Envelope) -> Result<(), String> {
        let universe = Universe::of_state(state);
        let shape = self.abstraction.shape(&universe);
        let fits = universe.last_index <= Index(self.longest_logs);
        let Some(shape) = shape.ok().filter(|_| fits) else {
            self.counts.beyond.fetch_add(1, Ordering::Relaxed);
            return Ok(());
        };
        let tables = self.abstraction.structure(&shape, &universe, state);
        let tables = tables.map_err(|none| none.to_string())?;
        self.message_facts.check(&self.evaluator, &shape, &universe, &tables, state, envelope)?;
        self.counts.messages.fetch_add(1, Ordering::Relaxed);
        Ok(())
    }
}

fn add_time(total: &AtomicU64, since: Instant) {
    let nanoseconds = u64::try_from(since.elapsed().as_nanos()).unwrap_or(u64::MAX);
    total.fetch_add(nanoseconds, Ordering::Relaxed);
}

/// Prints a failed formula with the names of servers, terms and indices.
fn exception_in_words(evaluator: &Evaluator, universe: &Universe, found: &Exception) -> String {
    let sorts = &evaluator.vocabulary().sorts;
    let values = found.values.iter().map(|(variable, sort, element)| {
        format!("{variable} = {}", universe.in_words(&sorts[*sort], *element))
    });
    let values: Vec<String> = values.collect();
    format!("{} does not hold for {}", found.name, values.join(", "))
}
