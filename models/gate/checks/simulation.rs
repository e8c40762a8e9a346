//! A simulation of the protocol, and the minimisation of its failure.

use super::{Activity, Context, Discovery, Ending, Finding, Outcome};
use quorate_models::simulation::minimise::minimise;
use quorate_models::simulation::{Checks, Failure, Faults, Plan, Settings, simulate_with_settings};
use quorate_specification::custom::Properties;
use quorate_specification::reachability::in_set;
use std::time::Instant;

/// The goals that a simulation must reach. Most stale reads and lost writes need a deposed leader.
const REQUIRED_GOALS: [&str; 4] =
    ["read_served", "write_done", "read_at_old_leader", "write_at_old_leader"];

/// The actions of an episode, as in `quorate simulate`.
const EPISODE: u64 = 1_000;

/// A simulation with all faults.
#[derive(Clone, Copy, Debug)]
pub struct Simulation {
    /// The size of the cluster.
    pub servers: u8,
    /// The seed of all random choices.
    pub seed: u64,
    /// The number of actions in all episodes.
    pub actions: u64,
    /// Whether it leaves out Raft's own rules.
    pub is_end_to_end: bool,
    /// Whether its episodes have [rare inputs](Settings::has_rare_inputs).
    pub has_rare_inputs: bool,
}

impl Simulation {
    /// Returns a simulation of the usual episodes, with all properties.
    pub const fn new(servers: u8, seed: u64, actions: u64) -> Simulation {
        Simulation { servers, seed, actions, is_end_to_end: false, has_rare_inputs: false }
    }

    pub(crate) const fn end_to_end(self) -> Simulation {
        Simulation { is_end_to_end: true, ..self }
    }

    pub(crate) const fn with_rare_inputs(self) -> Simulation {
        Simulation { has_rare_inputs: true, ..self }
    }

    pub(super) fn run(self, properties: &Properties, context: &Context<'_>) -> Outcome {
        let Simulation { servers, seed, actions, is_end_to_end, has_rare_inputs } = self;
        let plan = Plan {
            servers,
            seed,
            actions,
            episode: EPISODE,
            faults: Faults::ALL,
            checks: Checks::All,
        };
        let mut settings = Settings::new(None, properties);
        settings.is_end_to_end = is_end_to_end;
        settings.has_rare_inputs = has_rare_inputs;

        let Context { threads, stopper, .. } = context;
        let watch = &mut |done| context.watch(done);
        let result =
            simulate_with_settings(&plan, 0..plan.episodes(), *threads, stopper, settings, watch);

        if let Some(failure) = result.failure {
            // How many later episodes have run depends on the threads, so they do not count.
            let done = failure.episode * EPISODE;
            let finding = minimised(*failure, settings, context);
            return Outcome::new(Ending::Violated(Box::new(finding)), done);
        }
        let done = result.summary.actions;
        if !result.is_complete(&plan) {
            return Outcome::new(Ending::Stopped(context.stop_reason()), done);
        }

        let reached = Vec::from_iter(in_set(result.summary.goals).map(|goal| goal.name));
        let missing = REQUIRED_GOALS.into_iter().filter(|goal| !reached.contains(goal));
        let ending = Ending::unless_missing(Ending::Simulated, missing.collect());
        Outcome::new(ending, done)
    }
}

/// Minimises a failure, until the time for that ends or the user interrupts it.
fn minimised(failure: Failure, settings: Settings<'_>, context: &Context<'_>) -> Finding {
    let limit = context.time_to_minimise();
    context.report(Activity::Found(failure.violation.clone(), limit));

    let begun = Instant::now();
    let mut reported = None;
    let minimal = minimise(&failure, settings, &mut |length| {
        if reported != Some(length) {
            reported = Some(length);
            context.report(Activity::Minimising(length));
        }
        begun.elapsed() >= limit || context.stopper.is_interrupted()
    });

    Finding {
        violation: minimal.failure.violation.clone(),
        script: minimal.failure.script_with(settings.custom),
        discovery: Discovery::Episode(failure, minimal),
    }
}
