//! Lets a model pass without its exact search, if the product search finds no violation in a superset
//! of its states, and random runs show all that must happen in it.
//!
//! **The shortcut never reports a violation, and never calls a model vacuous.** The exact search decides
//! both, so its counterexamples and their commands are the same as without the shortcut.

use super::{Evidence, Search};
use crate::checks::{Context, Ending, NotRun, Outcome};
use quorate_models::{Assumption, ModelCheck, ProductAttempt, walk};
use quorate_specification::{Transition, reachability};

/// The random runs that may show the features of a model, before the exact search takes over.
const RUNS: usize = 2_000;

/// The same for a model whose exact search would take far longer than these runs.
const RUNS_IF_REQUIRED: usize = 40_000;

/// How a search uses the product search.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Shortcut {
    /// The steps of the core after which the product search gives up. Its superset can be infinite
    /// although the model is finite.
    pub step_limit: u64,
    /// Whether the model is left out if the product search does not apply, because the exact search
    /// would take too long. That still decides a suspicion.
    pub is_required: bool,
}

impl Shortcut {
    /// Returns the outcome of a search, unless the exact search must decide it. `check` returns that
    /// search with its resources.
    pub(super) fn outcome(
        self,
        search: &Search,
        check: &dyn Fn() -> ModelCheck,
        context: &Context<'_>,
    ) -> Option<Outcome> {
        let attempt = |check: ModelCheck| {
            check.try_product(self.step_limit, &mut |now| context.watch(now.search.counts.distinct))
        };
        let mut result = attempt(check());

        // Without symmetry, the groups multiply as the states of the exact search do.
        let mut contradictions = Vec::new();
        if let ProductAttempt::Contradicted(found) = &result
            && found.assumption == Assumption::Symmetry
            && !self.is_required
        {
            contradictions.push(found.clone());
            result = attempt(check().without(Assumption::Symmetry));
        }

        let runs = if self.is_required { RUNS_IF_REQUIRED } else { RUNS };
        let (ending, members) = match result {
            ProductAttempt::Safe(counts) if shows_evidence(search, runs, context) => {
                (Ending::Safe, counts.members)
            }
            ProductAttempt::Safe(_) | ProductAttempt::Suspicion => return None,
            ProductAttempt::Stopped(reason) => (Ending::Stopped(reason), 0),
            ProductAttempt::Contradicted(_) | ProductAttempt::Unsuitable if self.is_required => {
                (Ending::NotRun(NotRun::NoProductSearch), 0)
            }
            ProductAttempt::Contradicted(_) | ProductAttempt::Unsuitable => return None,
        };
        Some(Outcome { contradictions, ..Outcome::new(ending, members) })
    }
}

/// Returns whether random runs show all that a search requires.
fn shows_evidence(search: &Search, runs: usize, context: &Context<'_>) -> bool {
    let goals = search.model_check().required_goals().iter().copied().map(Evidence::Goal);
    let required = search.required.iter().map(|requirement| requirement.evidence);
    let mut missing = Vec::from_iter(goals.chain(required));

    walk(&search.bounds, runs, &mut |step| {
        missing.retain(|evidence| !shows(step, *evidence));
        missing.is_empty()
            || context.stopper.is_interrupted()
            || context.begun.elapsed() >= context.limit
    });
    missing.is_empty()
}

fn shows(step: &Transition<'_>, evidence: Evidence) -> bool {
    match evidence {
        Evidence::Goal(name) => reachability::find(name).is_some_and(|goal| (goal.seen)(step)),
        Evidence::Step(is_wanted) => is_wanted(step),
        // The product search has tested that no step skips a term.
        Evidence::Terms(count) => {
            let mut states = step.after.servers.iter().map(|server| &server.state);
            states.any(|state| state.role.is_leader() && state.current_term.0 >= count)
        }
        Evidence::Action(kind) => {
            step.action.kind() == kind && step.before.servers != step.after.servers
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::checks::{Check, Context, Ending, NotRun, Shortcut};
    use crate::testing::{adapted, budget, model, outcome_of, wiped};
    use quorate_specification::custom::Properties;

    const NAME: &str = "3of3/split-vote";

    fn with(mut check: Check, shortcut: Option<Shortcut>) -> Check {
        check.adapt_search(|search| search.shortcut = shortcut);
        check
    }

    #[test]
    fn a_model_is_safe_only_if_a_real_run_shows_its_feature() {
        assert!(matches!(outcome_of(&model(NAME).check).ending, Ending::Safe));

        let without_rivals = adapted(NAME, |bounds| bounds.elections = 1);
        assert!(matches!(outcome_of(&without_rivals.check).ending, Ending::Vacuous(_)));
    }

    #[test]
    fn a_violation_is_that_of_the_exact_search_even_if_the_shortcut_is_required() {
        let script = |shortcut| {
            let ending = outcome_of(&with(wiped(NAME).check, shortcut)).ending;
            ending.finding().expect("a violation").script.clone()
        };
        assert_eq!(
            script(Some(Shortcut { step_limit: u64::MAX, is_required: true })),
            script(None)
        );
    }

    #[test]
    fn a_formula_or_too_many_steps_leave_a_model_to_the_exact_search_unless_that_is_too_slow() {
        let formula = Properties::parse("Mine == TRUE").unwrap();
        for (properties, step_limit) in [(formula, u64::MAX), (Properties::default(), 10)] {
            let ending = |is_required| {
                let check = with(model(NAME).check, Some(Shortcut { step_limit, is_required }));
                check.run(&properties, &Context::new(&budget(), 1, &|_| {})).ending
            };
            assert!(matches!(ending(false), Ending::Exhausted));
            assert!(matches!(ending(true), Ending::NotRun(NotRun::NoProductSearch)));
        }
    }
}
