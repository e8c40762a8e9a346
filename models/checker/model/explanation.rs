//! Finds the property that a path of a search violates, by repeating it on whole clusters.
//!
//! **The explanation blames an invariant only if it fails in a state of the model.** The clusters
//! inside an [atomic step](super::atomic_step) are no such states. An invariant that fails only
//! there passes a search of its own, so it must not hide the violation of another property.

use crate::model::assumptions::Scope;
use crate::model::atomic_step::{AtomicStep, why_endless};
use crate::model::protocol_model::ViolatingPath;
use quorate_cluster::{Action, Cluster};
use quorate_specification::custom::Properties;
use quorate_specification::properties::PropertyInfo;
use quorate_specification::{ASSERTIONS, ExtraCheck, Refinement, Transition, Violation, guarded};

/// What a search has checked in its steps and states.
pub(crate) struct Criteria<'a> {
    /// The properties that are Rust types, custom ones included.
    pub(crate) properties: &'a [&'static PropertyInfo],
    /// The source of the formulas.
    pub(crate) custom: &'a Properties,
    pub(crate) checks_refinement: bool,
    pub(crate) extra_check: Option<&'a dyn ExtraCheck>,
}

/// The result of repeating a path.
pub(crate) enum Explanation {
    /// The actions end with the first one that shows the violation.
    Violated(ViolatingPath),
    /// The path meets all criteria, so another test has failed, such as that of recovery.
    Passed { actions: Vec<Action>, end: Box<Cluster> },
}

/// Returns a violation whose reason only the counterexample works out.
pub(crate) const fn without_reason(property: &'static str) -> Violation {
    Violation { property, why: String::new() }
}

impl Criteria<'_> {
    /// Repeats a path, which has the first action of each atomic step.
    pub(crate) fn explain(&self, scope: &Scope, path: Vec<Action>) -> Explanation {
        let Scope { bounds, initial, .. } = scope;
        let mut cluster = initial.cluster.clone();
        let mut refinement = self.checks_refinement.then(|| Refinement::new(&cluster));
        let mut actions = Vec::new();
        // Only a custom property can fail in the initial state.
        if let Err(violation) = self.custom.check_state(&cluster) {
            return Explanation::Violated((violation, actions));
        }

        for action in path {
            let parameters = &initial.setup.parameters;
            let step = AtomicStep::perform(cluster.clone(), parameters, bounds, action);
            let AtomicStep { performed, failed } = step.expect("the search performed this action");
            // A step in which an assertion fails reaches no state.
            let end = match failed {
                Some(_) => None,
                None => performed.last().map(|last| &last.after),
            };

            for part in &performed {
                actions.push(part.action.clone());
                if let Err(violation) = self.check(&part.transition(), end, refinement.as_mut()) {
                    return Explanation::Violated((violation, actions));
                }
            }
            if let Some((mut before, action)) = failed {
                // The counterexample finds the text of a failed assertion by itself.
                let mut violation = without_reason(ASSERTIONS);
                if guarded(|| before.perform(parameters, &action)).is_ok() {
                    let due = before.due_action(bounds.sync, bounds.snapshots);
                    violation.why.extend(why_endless(&action, due.as_ref(), performed.len()));
                }
                actions.push(action);
                return Explanation::Violated((violation, actions));
            }
            cluster.clone_from(end.expect("a step has an action"));
        }
        Explanation::Passed { actions, end: Box::new(cluster) }
    }

    /// Checks one action of an atomic step. An invariant counts only if it fails in the same way
    /// at the `end` of that step.
    fn check(
        &self,
        transition: &Transition<'_>,
        end: Option<&Cluster>,
        refinement: Option<&mut Refinement>,
    ) -> Result<(), Violation> {
        for property in self.properties {
            let named = |why| Violation { property: property.name, why };
            property.step(transition).map_err(named)?;
            if end.is_some_and(|end| property.state(end).is_err()) {
                property.state(transition.after).map_err(named)?;
            }
        }
        if let Some(refinement) = refinement {
            refinement.check(transition, self.extra_check)?;
        }

        self.custom.formulas().try_for_each(|formula| formula.check_step(transition))?;
        let Some(end) = end else { return Ok(()) };
        for formula in self.custom.formulas() {
            // The names differ if the formula is undefined in one cluster, and false in the other.
            if let Err(lasting) = formula.check_state(end)
                && let Err(violation) = formula.check_state(transition.after)
                && violation.property == lasting.property
            {
                return Err(violation);
            }
        }
        Ok(())
    }
}
