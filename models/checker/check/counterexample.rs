//! Counterexamples: the actions that lead to a violation, in text notation.

use crate::InitialState;
use crate::model::symmetry::{SYMMETRY, SymmetryCheck};
use quorate_cluster::{Action, Permute, Setup};
use quorate_specification::custom::Properties;
use quorate_specification::properties::PropertyInfo;
use quorate_specification::recovery::Possibility;
use quorate_specification::{
    ASSERTIONS, ExtraCheck, Refinement, Transition, Violation, describe, guarded, properties,
};

/// A violation of a property.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Counterexample {
    /// The name of the property.
    pub property: &'static str,
    /// The violation in words.
    pub why: String,
    /// The steps that lead to it.
    pub steps: Vec<Step>,
    /// Whether no shorter counterexample exists within the bounds, not counting immediate syncs
    /// and snapshots.
    pub is_shortest: bool,
    /// A scenario that replays the steps.
    pub script: String,
}

/// A step of a counterexample.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Step {
    /// The action, in text notation.
    pub action: String,
    /// The effects of the action, one a line.
    pub did: Vec<String>,
}

impl Counterexample {
    /// Repeats a path on the core and describes it. `extra_check` and `custom` must be those of
    /// the search. Adds the reason of a failed assertion, of an asymmetry, or of a failed recovery.
    pub(crate) fn of_path(
        initial: &InitialState,
        violation: Violation,
        actions: &[Action],
        is_shortest: bool,
        extra_check: Option<&dyn ExtraCheck>,
        custom: &Properties,
    ) -> Counterexample {
        let Violation { property, mut why } = violation;
        let setup = initial.setup;
        let mut cluster = initial.cluster.clone();
        let mut refinement = Refinement::new(&cluster);
        let mut steps = Vec::new();
        let mut has_panicked = false;
        for action in actions {
            let before = cluster.clone();
            let result = match guarded(|| cluster.perform(&setup.parameters, action)) {
                Ok(Ok(result)) => result,
                Ok(Err(invalid)) => unreachable!("the search performed this action: {invalid}"),
                Err(failed) => {
                    why = failed;
                    has_panicked = true;
                    steps.push(Step { action: action.to_string(), did: Vec::new() });
                    break;
                }
            };
            let after = &cluster;
            let transition = Transition { before: &before, action, result: &result, after };
            steps.push(Step { action: action.to_string(), did: describe(&transition) });
            if property != SYMMETRY {
                continue;
            }
            if let Some(found) = asymmetry(&setup, &transition, &refinement, custom) {
                why = found;
                break;
            }
            // The test of the next step needs only the abstract state, and no verdict.
            let _ = refinement.check(&transition, extra_check);
        }
        if let Some(possibility) = Possibility::named(property) {
            why = possibility.check(&setup, &cluster).err().map_or(why, |violation| violation.why);
        }
        // Only a search takes syncs and snapshots at once, so no replay finds a step endless.
        let expected = if property == ASSERTIONS && !has_panicked { "" } else { property };
        let script = initial.script(&actions[..steps.len()], expected, custom);
        Counterexample { property, why, steps, is_shortest, script }
    }
}

/// Returns how a step differs under other names of the servers, if it does.
fn asymmetry(
    setup: &Setup,
    transition: &Transition<'_>,
    refinement: &Refinement,
    custom: &Properties,
) -> Option<String> {
    let checked: Vec<&PropertyInfo> = properties::PROPERTIES.iter().chain(custom.types()).collect();
    let check = SymmetryCheck {
        parameters: &setup.parameters,
        before: transition.before,
        action: transition.action,
        performed: Some((transition.after, transition.result)),
        refinement: Some(refinement),
        checked: &checked,
    };
    check.run(Permute::permute).err()
}
