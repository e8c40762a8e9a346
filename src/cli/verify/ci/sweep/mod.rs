//! `quorate ci --property end-to-end`: asks whether an edit of the protocol can harm a client.
//!
//! An optimisation usually fails only together with one or two other features, and its author does
//! not know which. A model with all features is too large to search. So the sweep searches many
//! small models, one for each pair of [features](features), and for the cheap triples.
//!
//! It works in rounds, so that a bug costs about as much time as the cheapest check that shows it.
//! Each round searches the generated models up to some size, then simulates, and then searches the
//! named models up to that size. A search that outgrows its round is repeated in a later one. A short
//! simulation precedes the first round, because it finds most crude bugs at once.
//!
//! The sweep can refute an edit, but never shows that it is safe. Its [report] says what it covered.

mod features;
mod models;
pub(super) mod report;
mod search;
mod services;
#[cfg(test)]
mod tests;

use crate::cli::shell::exit::Failure;
use crate::cli::verify::ci::context::{Budget, Context, Request};
use crate::cli::verify::ci::outcome::{Kind, NotRun, Outcome};
use crate::cli::verify::ci::simulation::Simulation;
use models::{Model, Origin};
use services::Services;

/// The estimated size of the largest models of the first round, in states.
const FIRST_SIZE: u64 = 1_000;

/// The factor by which each round raises that size.
const GROWTH: u64 = 2;

/// The factor by which a search may exceed the size of its round. Estimates are rough, and the states
/// of some models are cheap.
const SLACK: u64 = 8;

/// The sizes of the simulated clusters.
const SIMULATED_SERVERS: [u8; 3] = [3, 4, 5];

/// The least number of actions in a simulation. A shorter one may never depose a leader.
const MIN_ACTIONS: u64 = 100_000;

/// The simulation that runs before all other checks.
const FIRST_SIMULATION: Simulation = Simulation::new(3, 0, 50_000).end_to_end();

/// Why a sweep has ended.
#[derive(PartialEq, Eq, Debug)]
pub(super) enum End {
    /// A check has found a violation.
    Violated,
    /// After a whole round, no run has shown these [services].
    Unserved(Vec<&'static str>),
    /// All rounds have run, and each check has ended or reached its limit of states.
    Finished,
    /// Time, memory, an interrupt or an error has stopped a check, or kept it from running.
    Stopped,
}

/// The checks of a sweep, with their results so far.
pub(super) struct Sweep {
    searches: Vec<Search>,
    simulations: Vec<Outcome>,
    services: Services,
    /// The number of rounds, if the user has fixed it.
    rounds: Option<u32>,
    /// Whether each check has ended, or reached its limit of states.
    is_whole: bool,
}

/// A model, and the result of its last search.
struct Search {
    model: Model,
    outcome: Option<Outcome>,
    /// Whether another round can add anything.
    is_open: bool,
}

/// One check of a round.
enum Task {
    Search { place: usize, state_limit: u64 },
    Simulate(Simulation),
}

impl Sweep {
    /// Creates a sweep of all models. Without a number of rounds, it ends with the last search.
    pub(super) fn new(rounds: Option<u32>) -> Sweep {
        let models = models::generated().into_iter().chain(models::named()).collect();
        Sweep { rounds, ..Sweep::of(models) }
    }

    fn of(models: Vec<Model>) -> Sweep {
        let search = |model| Search { model, outcome: None, is_open: true };
        Sweep {
            searches: models.into_iter().map(search).collect(),
            simulations: Vec::new(),
            services: Services::default(),
            rounds: None,
            is_whole: true,
        }
    }

    /// Returns the length of the longest name of a model.
    pub(super) fn name_width(&self) -> usize {
        self.searches.iter().map(|search| search.model.name.len()).max().unwrap_or(0)
    }

    /// Runs checks until the sweep ends. Calls `show` with each outcome, and `before_rounds` unless
    /// the first simulation already ends the sweep.
    pub(super) fn run(
        &mut self,
        request: &Request,
        budget: &Budget,
        show: &dyn Fn(&Outcome) -> Result<(), Failure>,
        before_rounds: &mut dyn FnMut() -> Result<(), Failure>,
    ) -> Result<End, Failure> {
        let first = vec![Task::Simulate(FIRST_SIMULATION)];
        if let Some(end) = self.run_round(first, request, budget, show)? {
            return Ok(end);
        }
        before_rounds()?;

        for round in 0..self.rounds.unwrap_or(u32::MAX) {
            if let Some(end) = self.run_round(self.tasks_of(round), request, budget, show)? {
                return Ok(end);
            }
            if !self.searches.iter().any(|search| search.is_open) {
                break;
            }
        }
        Ok(if self.is_whole { End::Finished } else { End::Stopped })
    }

    /// Runs the checks of one round. Returns the end of the sweep, if no further round may follow.
    fn run_round(
        &mut self,
        tasks: Vec<Task>,
        request: &Request,
        budget: &Budget,
        show: &dyn Fn(&Outcome) -> Result<(), Failure>,
    ) -> Result<Option<End>, Failure> {
        for task in tasks {
            if budget.why_ended().is_some() {
                return Ok(Some(End::Stopped));
            }
            let outcome = self.perform(&task, request, budget);
            show(outcome)?;
            if outcome.is_violated() {
                return Ok(Some(End::Violated));
            }
        }

        // A check that was stopped might still have shown the service.
        let missing = self.services.missing();
        Ok((self.is_whole && !missing.is_empty()).then_some(End::Unserved(missing)))
    }

    /// Returns the checks of a round, in their order. The first round has the number 0.
    fn tasks_of(&self, round: u32) -> Vec<Task> {
        let size = FIRST_SIZE.saturating_mul(GROWTH.saturating_pow(round));

        let mut tasks = Vec::new();
        let mut named = Vec::new();
        let mut states: u64 = 0;
        for (place, search) in self.searches.iter().enumerate() {
            if search.is_open && search.model.size <= size {
                states = states.saturating_add(search.model.size);
                let task = Task::Search { place, state_limit: size.saturating_mul(SLACK) };
                match search.model.origin {
                    Origin::Generated { .. } => tasks.push(task),
                    Origin::Named => named.push(task),
                }
            }
        }

        // A state costs about as much as one action in each simulation. So the simulations get a
        // third of the round's time, and the order of the checks does not depend on a clock.
        let actions = MIN_ACTIONS.max(states / 2);
        let seed = u64::from(round) + 1;
        for servers in SIMULATED_SERVERS {
            tasks.push(Task::Simulate(Simulation::new(servers, seed, actions).end_to_end()));
        }
        // Episodes with rare inputs cost more, and aim at fewer kinds of bugs.
        let rare_actions = (actions / 4).max(MIN_ACTIONS / 2);
        for servers in SIMULATED_SERVERS {
            let simulation = Simulation::new(servers, seed, rare_actions).end_to_end();
            tasks.push(Task::Simulate(simulation.with_rare_inputs()));
        }
        tasks.extend(named);
        tasks
    }

    /// Runs a check, and records its outcome.
    fn perform(&mut self, task: &Task, request: &Request, budget: &Budget) -> &Outcome {
        let begin = |name: &str| Context::new(name, budget.left(), request, &budget.stopper);
        match *task {
            Task::Search { place, state_limit } => {
                let Search { model, outcome, is_open } = &mut self.searches[place];
                let mut context = begin(&model.name);
                if self.rounds.is_some() {
                    // With several threads, chance would decide which states fit into the limit.
                    context.threads = 1;
                }
                let mut searched = search::search(model, state_limit, &context);
                if self.rounds.is_some() && searched.outcome.kind == Kind::Passed {
                    // Beside exit code 0, EXHAUSTED would read like a verdict on the edit.
                    searched.outcome.verdict = "ENDED";
                }

                self.services.note(&searched.outcome, &model.required);
                self.is_whole &= searched.outcome.has_ended() || searched.needs_more_states;
                *is_open = searched.needs_more_states;
                if *is_open {
                    model.size = state_limit;
                }
                outcome.insert(context.finish(searched.outcome))
            }
            Task::Simulate(simulation) => {
                let Simulation { servers, seed, has_rare_inputs, .. } = simulation;
                let kind = if has_rare_inputs { "rare-inputs" } else { "simulation" };
                let context = begin(&format!("{kind}-{servers}/seed-{seed}"));
                let outcome = simulation.run(&context);

                self.services.note(&outcome, &[]);
                self.is_whole &= outcome.has_ended();
                self.simulations.push_mut(context.finish(outcome))
            }
        }
    }

    /// Returns the check that has found a violation.
    fn violation(&self) -> Option<&Outcome> {
        let searches = self.searches.iter().filter_map(|search| search.outcome.as_ref());
        searches.chain(&self.simulations).find(|outcome| outcome.is_violated())
    }

    /// Returns the last outcome of each check. `why_not_run` is the reason for those without one.
    pub(super) fn outcomes(&self, why_not_run: NotRun) -> Vec<Outcome> {
        let last = |Search { model, outcome, .. }: &Search| {
            outcome.clone().unwrap_or_else(|| Outcome::not_run(&model.name, why_not_run))
        };
        self.searches.iter().map(last).chain(self.simulations.iter().cloned()).collect()
    }
}
