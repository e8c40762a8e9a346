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
//! With `--exhaust`, each *promised* model that the rounds have left open is then searched to its end.
//! These are `small-cluster`, and each feature and each pair on three servers. **The sweep then passes
//! only if each of them has ended, and is not vacuous.** No estimate decides what that pass covers.
//!
//! The sweep can refute an edit, but never shows that it is safe. Its [report] says what it covered.

mod features;
mod models;
pub(super) mod report;
pub(super) mod schedule;
mod search;
mod services;
mod task;
#[cfg(test)]
mod tests;

use crate::cli::shell::exit::Failure;
use crate::cli::verify::ci::context::{Budget, Request};
use crate::cli::verify::ci::outcome::{Kind, NotRun, Outcome};
use crate::cli::verify::ci::simulation::Simulation;
use models::{Model, Origin};
use schedule::Halt;
use search::{Checked, EXHAUSTED};
use services::Services;
use task::Task;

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
    /// All rounds have run, and each check has ended or reached its limit of states. With `--exhaust`,
    /// each promised model has passed too.
    Finished,
    /// No check was stopped, but a promised model is vacuous.
    Vacuous,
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
    /// Whether the promised models follow the rounds.
    exhausts: bool,
    /// Whether each check has ended, or reached its limit of states.
    is_whole: bool,
    /// The number of rounds after which that was still so.
    whole_rounds: u32,
    /// The advice for the story of `small-cluster`, if it no longer replays.
    outdated_story: Option<String>,
}

/// A model, and the result of its last search.
struct Search {
    model: Model,
    outcome: Option<Outcome>,
    /// Whether another round can add anything.
    is_open: bool,
}

impl Search {
    const fn new(model: Model) -> Search {
        Search { model, outcome: None, is_open: true }
    }

    fn has_passed(&self) -> bool {
        self.outcome.as_ref().is_some_and(|outcome| outcome.kind == Kind::Passed)
    }
}

impl Sweep {
    /// Creates a sweep of all models. Without a number of rounds, it ends with the last search.
    pub(super) fn new(rounds: Option<u32>) -> Sweep {
        let models = models::generated().into_iter().chain(models::named()).collect();
        Sweep { rounds, ..Sweep::of(models) }
    }

    fn of(models: Vec<Model>) -> Sweep {
        Sweep {
            searches: models.into_iter().map(Search::new).collect(),
            simulations: Vec::new(),
            services: Services::default(),
            rounds: None,
            exhausts: false,
            is_whole: true,
            whole_rounds: 0,
            outdated_story: None,
        }
    }

    /// Creates a sweep whose rounds are followed by the promised models.
    pub(super) fn exhausting(rounds: u32) -> Sweep {
        let mut sweep = Sweep { exhausts: true, ..Sweep::new(Some(rounds)) };
        // This search takes longest, so it begins first, and the pairs run beside it.
        sweep.searches.insert(0, Search::new(models::small_cluster()));
        sweep
    }

    /// Returns the number of rounds, if the user has fixed it.
    pub(super) const fn rounds(&self) -> Option<u32> {
        self.rounds
    }

    /// Returns the number of rounds in which no check was stopped.
    pub(super) const fn whole_rounds(&self) -> u32 {
        self.whole_rounds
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
        let first = [Task::Simulate(FIRST_SIMULATION)];
        if let Some(end) = self.run_round(&first, request, budget, show)? {
            return Ok(end);
        }
        before_rounds()?;

        for round in 0..self.rounds.unwrap_or(u32::MAX) {
            if let Some(end) = self.run_round(&self.tasks_of(round), request, budget, show)? {
                return Ok(end);
            }
            self.whole_rounds += u32::from(self.is_whole);
            if !self.searches.iter().any(|search| search.is_open) {
                break;
            }
        }

        if let Some(end) = self.run_round(&self.promised_tasks(), request, budget, show)? {
            return Ok(end);
        }
        Ok(self.end_without_violation())
    }

    /// Returns the end of a sweep in which each check has begun.
    fn end_without_violation(&self) -> End {
        if !self.is_whole {
            End::Stopped
        } else if self.promised().all(Search::has_passed) {
            End::Finished
        } else {
            End::Vacuous
        }
    }

    /// Runs the checks of one round. Returns the end of the sweep, if no further round may follow.
    fn run_round(
        &mut self,
        tasks: &[Task],
        request: &Request,
        budget: &Budget,
        show: &dyn Fn(&Outcome) -> Result<(), Failure>,
    ) -> Result<Option<End>, Failure> {
        let is_fixed = self.rounds.is_some();
        let mut take = |task: &Task, checked: Checked| {
            let outcome = self.record(task, checked);
            show(outcome).map_err(Halt::Failed)?;
            if outcome.is_violated() { Err(Halt::Violated) } else { Ok(()) }
        };

        for part in tasks.chunk_by(|task, next| task.is_search() == next.is_search()) {
            // With several threads in one search, chance would decide which states fit into its limit.
            let result = if is_fixed && part[0].is_search() {
                schedule::side_by_side(part, request, budget, &mut take)
            } else {
                schedule::one_by_one(part, request, budget, &mut take)
            };
            match result {
                Ok(()) => {}
                Err(Halt::Violated) => return Ok(Some(End::Violated)),
                Err(Halt::Stopped) => return Ok(Some(End::Stopped)),
                Err(Halt::Failed(failure)) => return Err(failure),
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
        for (index, search) in self.searches.iter().enumerate() {
            if search.is_open && search.model.size <= size {
                states = states.saturating_add(search.model.size);
                let task = self.task(index, Some(size.saturating_mul(SLACK)));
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

    /// Returns the searches of the promised models that the rounds have left open. They have no limit
    /// of states, so only time or memory can stop one.
    fn promised_tasks(&self) -> Vec<Task> {
        let mut tasks = Vec::new();
        for (index, search) in self.searches.iter().enumerate() {
            if self.is_promised(search) && search.is_open {
                tasks.push(self.task(index, None));
            }
        }
        tasks
    }

    fn task(&self, index: usize, state_limit: Option<u64>) -> Task {
        Task::Search { index, model: self.searches[index].model.clone(), state_limit }
    }

    fn is_promised(&self, search: &Search) -> bool {
        self.exhausts && search.model.is_promised
    }

    /// Returns the searches that must pass. Without `--exhaust`, there are none.
    fn promised(&self) -> impl Iterator<Item = &Search> {
        self.searches.iter().filter(|search| self.is_promised(search))
    }

    /// Records the result of a check, and returns its outcome.
    fn record(&mut self, task: &Task, checked: Checked) -> &Outcome {
        let Checked { mut outcome, needs_more_states, outdated_story } = checked;
        self.is_whole &= outcome.has_ended() || needs_more_states;
        self.outdated_story = self.outdated_story.take().or(outdated_story);

        let Task::Search { index, state_limit, .. } = *task else {
            self.services.note(&outcome, &[]);
            return self.simulations.push_mut(outcome);
        };
        if self.rounds.is_some() && outcome.verdict == EXHAUSTED {
            // Beside exit code 0, EXHAUSTED would read like a verdict on the edit.
            outcome.verdict = "ENDED";
        }

        let search = &mut self.searches[index];
        self.services.note(&outcome, &search.model.required);
        search.is_open = needs_more_states;
        if needs_more_states && let Some(state_limit) = state_limit {
            search.model.size = state_limit;
        }
        search.outcome.insert(outcome)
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
