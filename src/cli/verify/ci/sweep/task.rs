//! One check of the sweep: a search or a simulation.

use super::models::Model;
use super::search::{Checked, search};
use crate::cli::verify::ci::context::Context;
use crate::cli::verify::ci::simulation::Simulation;

/// A check, with all that it needs to run on any thread.
pub(super) enum Task {
    Search {
        /// The index of the model in the sweep.
        index: usize,
        model: Model,
        state_limit: Option<u64>,
    },
    Simulate(Simulation),
}

impl Task {
    /// Returns the name of its row.
    pub(super) fn name(&self) -> String {
        match self {
            Task::Search { model, .. } => model.name.clone(),
            Task::Simulate(Simulation { servers, seed, has_rare_inputs, .. }) => {
                let kind = if *has_rare_inputs { "rare-inputs" } else { "simulation" };
                format!("{kind}-{servers}/seed-{seed}")
            }
        }
    }

    pub(super) const fn is_search(&self) -> bool {
        matches!(self, Task::Search { .. })
    }

    /// Runs the check, and gives its outcome a name and a time.
    pub(super) fn run(&self, context: &Context) -> Checked {
        let checked = match self {
            Task::Search { model, state_limit, .. } => search(model, *state_limit, context),
            Task::Simulate(simulation) => simulation.run(context).into(),
        };
        Checked { outcome: context.finish(checked.outcome), ..checked }
    }
}
