//! Random runs within the bounds of a model, which show that it is not vacuous. A product search cannot
//! show that, because its groups include states that no run reaches.

use crate::{ANY, ASSERTIONS, Bounds, PlainModel, SearchStatus, Stopper};
use quorate_cluster::{Action, ActionKind, NetworkKind};
use quorate_specification::Transition;
use stateright::Model;

/// The number of actions that a run tries.
const LENGTH: usize = 80;

/// The weights of which a run draws one for each kind of action.
const WEIGHTS: [u64; 3] = [1, 4, 16];

/// The same for deliveries and syncs, without which nothing ends.
const WEIGHTS_OF_PROGRESS: [u64; 3] = [16, 16, 64];

/// Shows `is_enough` the transitions of at most so many runs, until it returns `true`. The runs
/// depend only on the bounds and on the core.
pub fn walk(bounds: &Bounds, runs: usize, is_enough: &mut dyn FnMut(&Transition<'_>) -> bool) {
    // In a network of facts, most deliveries would repeat a message. It has the same runs as this one.
    let duplicates = if bounds.network == NetworkKind::Facts { ANY } else { bounds.duplicates };
    let bounds = Bounds { network: NetworkKind::InFlight, duplicates, ..*bounds };

    // The model tests no step for a goal that counts as reached.
    let status = SearchStatus::new(Stopper::default());
    status.add_goals(!0);
    let model = PlainModel::new(bounds, Some(ASSERTIONS), status);

    let mut random = fastrand::Rng::with_seed(0);
    for _ in 0..runs {
        if walk_once(&model, &mut random, is_enough) {
            return;
        }
    }
}

/// Performs one run. Returns whether it has shown enough.
fn walk_once(
    model: &PlainModel,
    random: &mut fastrand::Rng,
    is_enough: &mut dyn FnMut(&Transition<'_>) -> bool,
) -> bool {
    let weights = Vec::from_iter(ActionKind::all().map(|kind| {
        let is_progress = matches!(kind, ActionKind::Deliver | ActionKind::Sync);
        let weights = if is_progress { WEIGHTS_OF_PROGRESS } else { WEIGHTS };
        weights[random.usize(..weights.len())]
    }));

    let mut state = model.init_states().remove(0);
    let mut enabled = Vec::new();
    model.actions(&state, &mut enabled);

    let mut has_enough = false;
    for _ in 0..LENGTH {
        let Some(action) = take_any(&mut enabled, &weights, random) else { break };
        let next =
            model.step(&state, action, &mut |step| has_enough = has_enough || is_enough(step));
        if has_enough {
            return true;
        }

        // After an action that leaves the bounds, the run tries the others.
        if let Some(next) = next {
            state = next;
            enabled.clear();
            model.actions(&state, &mut enabled);
        }
    }
    false
}

/// Removes a random action from a list, by the weight of its kind.
fn take_any(
    actions: &mut Vec<Action>,
    weights: &[u64],
    random: &mut fastrand::Rng,
) -> Option<Action> {
    let weight = |action: &Action| weights[action.kind() as usize];
    let point = random.u64(..actions.iter().map(weight).sum::<u64>().max(1));

    let mut sum = 0;
    let index = actions.iter().position(|action| {
        sum += weight(action);
        point < sum
    })?;
    Some(actions.swap_remove(index))
}
