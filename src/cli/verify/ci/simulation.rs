//! Simulates the protocol for `quorate ci`.

use crate::cli::report::minimise::{found_in_words, minimise, readable_diagram};
use crate::cli::shell::invocation::QUORATE;
use crate::cli::verify::ci::context::Context;
use crate::cli::verify::ci::outcome::{Kind, Outcome};
use quorate_models::simulation::{Checks, Failure, Faults, Plan, Settings, simulate_with_settings};
use quorate_specification::properties::END_TO_END;
use quorate_specification::reachability::{in_set, missing_from};

/// The goals that a simulation must reach. Most stale reads and lost writes need a deposed leader.
const REQUIRED_GOALS: [&str; 4] =
    ["read_served", "write_done", "read_at_old_leader", "write_at_old_leader"];

/// The actions of an episode, as in `quorate simulate`.
const EPISODE: u64 = 1_000;

/// A simulation with all faults.
#[derive(Clone, Copy)]
pub(super) struct Simulation {
    pub(super) servers: u8,
    pub(super) seed: u64,
    pub(super) actions: u64,
    pub(super) is_end_to_end: bool,
    pub(super) has_rare_inputs: bool,
}

impl Simulation {
    /// Returns a simulation of the usual episodes, with all properties.
    pub(super) const fn new(servers: u8, seed: u64, actions: u64) -> Simulation {
        Simulation { servers, seed, actions, is_end_to_end: false, has_rare_inputs: false }
    }

    pub(super) const fn end_to_end(self) -> Simulation {
        Simulation { is_end_to_end: true, ..self }
    }

    pub(super) const fn with_rare_inputs(self) -> Simulation {
        Simulation { has_rare_inputs: true, ..self }
    }

    pub(super) fn run(self, context: &Context) -> Outcome {
        let Simulation { servers, seed, actions, is_end_to_end, has_rare_inputs } = self;
        let plan = Plan {
            servers,
            seed,
            actions,
            episode: EPISODE,
            faults: Faults::ALL,
            checks: Checks::All,
        };
        let custom = context.custom.without_temporal();
        let mut settings = Settings::new(None, &custom);
        settings.is_end_to_end = is_end_to_end;
        settings.has_rare_inputs = has_rare_inputs;

        let Context { threads, stopper, .. } = context;
        let watch = &mut |done| context.watch(done);
        let result =
            simulate_with_settings(&plan, 0..plan.episodes(), *threads, stopper, settings, watch);

        if let Some(failure) = &result.failure {
            // How many later episodes have run depends on the threads, so they do not count.
            return self.violated(failure, failure.episode * EPISODE, settings, context);
        }
        let done = result.summary.actions;
        if !result.is_complete(&plan) {
            return context.stopped(done);
        }
        let missing = missing_from(result.summary.goals).map(|goal| goal.name);
        let missing = Vec::from_iter(missing.filter(|goal| REQUIRED_GOALS.contains(goal)));
        // A variant may have a good reason to miss a goal, but Raft has none.
        let if_missing = if is_end_to_end { Kind::Incomplete } else { Kind::Failed };
        let reached = in_set(result.summary.goals).map(|goal| goal.name).collect();
        Outcome { reached, ..Outcome::ended("SIMULATED", done, &missing, if_missing) }
    }

    /// Minimises a failure that has come after `done` actions, and describes it.
    fn violated(
        self,
        failure: &Failure,
        done: u64,
        settings: Settings<'_>,
        context: &Context,
    ) -> Outcome {
        context.end_line();
        let minimal = minimise(failure, settings, context.time_to_minimise(), &context.stopper);
        let script = minimal.failure.script_with(settings.custom);

        let Simulation { servers, seed, actions, .. } = self;
        // `simulate` refuses a file that has only temporal formulas.
        let files = if settings.custom.is_empty() { "" } else { context.option.as_str() };
        let mut next = format!(
            "{QUORATE} simulate --servers {servers} --seed {seed} --steps {actions} --only {}{}",
            failure.episode, files
        );
        if self.has_rare_inputs {
            next.push_str(" --rare-inputs");
        }

        let violation = &minimal.failure.violation;
        let outcome = if self.is_end_to_end {
            let next = format!("{next} --property {END_TO_END}");
            let diagram = readable_diagram(&minimal, &script).unwrap_or_default();
            Outcome::of_diagram(violation, done, &next, script, &diagram)
        } else {
            Outcome::of_script(violation, done, &next, script)
        };
        outcome.with_row("found", &found_in_words(failure, &minimal))
    }
}

#[cfg(test)]
mod tests {
    use super::{Checks, Context, Faults, Plan, Settings, Simulation};
    use crate::cli::verify::ci::context::Request;
    use quorate_models::Stopper;
    use quorate_models::simulation::simulate_with_settings;
    use quorate_specification::custom::Properties;
    use std::time::Duration;

    #[test]
    fn a_counterexample_has_its_setting_and_says_if_it_is_not_minimal() {
        let custom = Properties::parse("NoCommit == Len(committed) = 0").expect("a formula");
        let request = Request { threads: 1, custom, option: String::new() };
        let settings = Settings::new(None, &request.custom);
        let plan = Plan {
            servers: 3,
            seed: 1,
            actions: 1_000,
            episode: 1_000,
            faults: Faults::NONE,
            checks: Checks::All,
        };
        let result =
            simulate_with_settings(&plan, 0..1, 1, &Stopper::default(), settings, &mut |_| ());
        let failure = result.failure.expect("a commit");

        let simulation = Simulation::new(3, 1, 1_000).end_to_end();
        for limit in [Duration::ZERO, Duration::from_secs(600)] {
            let context = Context::new("", limit, &request, &Stopper::default());
            let details = simulation.violated(&failure, 0, settings, &context).details;
            assert!(details.contains("\n  setting    servers=3 "), "{details}");
            assert_eq!(details.contains("before it was stopped"), limit.is_zero(), "{details}");
        }
    }
}
