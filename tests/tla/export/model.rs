//! Adds every transition of a small plain model to a graph of runs.

use crate::runs::{Node, Runs, Step};
use quorate_cluster::{Action, Cluster};
use quorate_models::{Bounds, PlainModel, find};
use stateright::Model;
use std::collections::BTreeMap;

/// The limit on the states of a model, all of which TLC must parse and keep in memory.
const MAX_STATES: usize = 200_000;

/// Adds the transitions of the plain model with this name.
pub(crate) fn add_transitions(runs: &mut Runs, name: &str) -> Result<(), String> {
    let named = find(name).ok_or(format!("{name}; expected a model that `quorate list` names"))?;
    let bounds = named.bounds;
    let model = PlainModel::within(bounds);

    let mut open = model.init_states();
    let mut nodes = BTreeMap::new();
    for start in &open {
        nodes.insert(start.clone(), runs.add_start(name, &bounds.setup()));
    }

    while let Some(state) = open.pop() {
        let from = nodes[&state];
        let mut actions = Vec::new();
        model.actions(&state, &mut actions);
        for action in actions {
            let Some(next) = model.next_state(&state, action.clone()) else { continue };
            let to = *nodes.entry(next.clone()).or_insert_with(|| {
                open.push(next);
                runs.add_node()
            });
            let transition = Transition { from, before: state.cluster.clone(), action, to };
            transition.add_to(runs, &bounds)?;
        }

        if nodes.len() > MAX_STATES {
            return Err(format!("{name} has over {MAX_STATES} states; expected a smaller model"));
        }
    }

    // The model has no action after a step in which our own checker finds a violation.
    if let Some(property) = nodes.keys().find_map(|state| state.violated) {
        runs.omissions.push(format!("the steps of {name} after a violation of {property}"));
    }
    Ok(())
}

/// A transition of a model: an action, and the syncs and snapshots that follow it at once.
struct Transition {
    from: Node,
    before: Cluster,
    action: Action,
    to: Node,
}

impl Transition {
    /// Adds one edge for each step of this transition.
    fn add_to(self, runs: &mut Runs, bounds: &Bounds) -> Result<(), String> {
        let Transition { mut from, before: mut cluster, mut action, to } = self;
        let parameters = bounds.setup().parameters;
        loop {
            let step = Step::perform(&mut cluster, &parameters, &action)?;
            let due = match step.has_panicked {
                true => None,
                false => cluster.due_action(bounds.sync, bounds.snapshots),
            };
            let Some(due) = due else {
                runs.add_edge(from, step, to);
                return Ok(());
            };

            let between = runs.add_node();
            runs.add_edge(from, step, between);
            from = between;
            action = due;
        }
    }
}
