//! An inductive check from random states.

use super::{Absence, Context, Discovery, Ending, Finding, Outcome};
use quorate_models::inductive::{self, Plan, States, induct};

/// An inductive check with the bounds and the seed of `quorate inductive`.
#[derive(Clone, Copy, Debug)]
pub struct Induction {
    /// The size of the cluster.
    pub servers: u8,
    /// The number of generated states.
    pub states: u64,
}

impl Induction {
    pub(super) fn run(self, context: &Context<'_>) -> Outcome {
        let unknown = inductive::unknown_parts();
        if !unknown.is_empty() {
            return Outcome::new(Ending::UnknownParts(unknown), 0);
        }

        let states = States::Random(self.states);
        let plan =
            Plan { servers: self.servers, terms: 3, logs: 3, seed: 1, states, without: None };
        let watch = &mut |states, _| context.watch(states);
        let result = induct(&plan, context.threads, &context.stopper, watch);

        let is_kept = result.is_kept();
        let ending = match result.failure {
            Some(failure) => Ending::Violated(Box::new(Finding {
                violation: failure.violation.clone(),
                script: String::new(),
                discovery: Discovery::Step(failure),
            })),
            None if is_kept => Ending::Kept,
            None if result.is_stopped => Ending::Stopped(context.stop_reason()),
            None => Ending::Vacuous(Absence::States),
        };
        Outcome::new(ending, result.summary.states)
    }
}
