//! Finds a goal for `quorate explore` from the start of a run, by checking the named models
//! exhaustively.

use crate::cli::shell::memory;
use crate::cli::shell::terminal::{BUILD_HINT, note};
use quorate_cluster::notation::Notation;
use quorate_cluster::{Action, cold_sort};
use quorate_explorer::{Search, Target};
use quorate_models::{
    Bounds, Counterexample, Engine, Limits, ModelCheck, NAMED, Named, Stopper, Verdict,
};
use quorate_specification::Goal;
use std::sync::Once;
use std::time::Duration;

/// The time allowed for breadth-first search. It finds the shortest path to a goal, but reaches
/// distant goals later than depth-first search does.
const PATIENCE: Duration = Duration::from_secs(5);

/// Searches the models with the same number of servers until one reaches the goal.
///
/// The models that must reach the goal come first, then the model of the run, then the others. A
/// run's parameters differ from those of most models, so a path may be impossible in the run. The
/// search then continues with the next model. Within each group, the smallest model is first.
pub(crate) fn search_models(search: &Search) {
    if !quorate_models::IS_OPTIMISED {
        // The search has a time limit, so it may miss a goal that an optimised build finds.
        static HINTED: Once = Once::new();
        HINTED.call_once(|| note(BUILD_HINT));
    }
    let Target::Goal(goal) = *search.target() else { return };
    let setup = search.setup();
    let has_size = |model: &&Named| model.bounds.servers == setup.servers;
    let mut models: Vec<&Named> =
        NAMED.iter().filter(has_size).filter(|model| !model.uses_product_by_default()).collect();
    cold_sort(&mut models, |model| {
        let is_required = model.required.contains(&goal.name);
        (!is_required, model.bounds.setup() != *setup, model.size())
    });
    for model in models {
        if search.is_over() || finds(search, goal, model) {
            return;
        }
    }
}

/// Searches a model. Returns whether the run has accepted a path to the goal.
fn finds(search: &Search, goal: &'static Goal, model: &Named) -> bool {
    for engine in [Engine::BreadthFirst, Engine::Fastest] {
        match check_model(search, goal, model, engine) {
            Verdict::Violated(found) if actions(&found).is_some_and(|path| search.offer(&path)) => {
                return true;
            }
            Verdict::Exhausted => break,
            _ => {}
        }
    }
    false
}

/// Searches a model for the goal. A breadth-first search gets only a short time.
fn check_model(search: &Search, goal: &'static Goal, model: &Named, engine: Engine) -> Verdict {
    let parameters = &search.setup().parameters;
    let bounds = Bounds {
        batch: parameters.batch as u64,
        window: parameters.window as u64,
        commit_notice: parameters.commit_notice,
        pre_vote: parameters.pre_vote,
        ..model.bounds
    };
    let memory = memory::default_limit();
    let time = (engine == Engine::BreadthFirst).then_some(PATIENCE);
    let stopper = Stopper::default();
    let check = ModelCheck::named(model)
        .bounds(bounds)
        .goal(Some(goal))
        .engine(engine)
        .threads(1)
        .recovery(false)
        .limits(Limits { time, memory, states: None })
        .stopper(stopper.clone());
    let result = check.run(&mut |progress| {
        // The depth belongs to a different search, and says nothing about the shortest path.
        search.note_states(progress.search.counts.distinct, 0);
        // The run minimises the path faster than a second search.
        if search.is_over() || progress.search.is_shortening {
            stopper.interrupt();
        }
    });
    match result {
        Ok(outcome) => outcome.report.verdict,
        // The covering search has failed. A depth-first search never does.
        Err(_) => check_model(search, goal, model, Engine::DepthFirst),
    }
}

fn actions(path: &Counterexample) -> Option<Vec<Action>> {
    path.steps.iter().map(|step| Action::from_notation(&step.action).ok()).collect()
}
