//! Validates the symmetry reduction: checks that renaming the servers does not change a step.
//!
//! A search can represent states that differ only in the names of servers by one of them
//! \[IpDill96\], if the protocol treats all names alike. A core that broke ties by the smaller
//! name, or a field that is forgotten when servers are renamed, would hide states from the search.
//! So a validating run repeats every remembered step after every renaming. It compares the
//! clusters, the effects of the step, the abstract protocol and the verdicts on the properties.

use quorate_cluster::{Action, ActionResult, Cluster, Permutation, Permute};
use quorate_core::{Parameters, ServerId};
use quorate_specification::assumptions::permutations;
use quorate_specification::properties::PropertyInfo;
use quorate_specification::{Refinement, Transition, guarded, refine};

/// The name of the property that a validating run checks.
pub const SYMMETRY: &str = "Symmetry";

/// A function that renames the servers of a cluster: [`Permute::permute`], or a broken one in
/// tests.
pub(crate) type Rename = fn(&Cluster, Permutation<'_>) -> Cluster;

/// A step that is repeated after every renaming.
pub(crate) struct SymmetryCheck<'a> {
    pub(crate) parameters: &'a Parameters,
    pub(crate) before: &'a Cluster,
    pub(crate) action: &'a Action,
    /// The cluster after the action and the result, unless an assertion of a server failed.
    pub(crate) performed: Option<(&'a Cluster, &'a ActionResult)>,
    /// The abstract protocol before the step, if steps are compared with it.
    pub(crate) refinement: Option<&'a Refinement>,
    /// The properties whose verdicts are compared.
    pub(crate) checked: &'a [&'static PropertyInfo],
}

impl SymmetryCheck<'_> {
    /// Repeats the step after every renaming of the servers.
    ///
    /// # Errors
    /// A renaming after which the step differs, and the difference.
    pub(crate) fn run(&self, rename: Rename) -> Result<(), String> {
        let ids: Vec<ServerId> = self.before.servers.iter().map(|server| server.state.id).collect();
        permutations(&ids).iter().try_for_each(|order| {
            let names = |server: ServerId| order[server.get() as usize - 1];
            self.compare(&names, rename).map_err(|difference| {
                let join = |servers: &[ServerId]| {
                    servers.iter().map(ServerId::to_string).collect::<Vec<String>>().join(", ")
                };
                let action = self.action;
                let old = join(&ids);
                let new = join(order);
                format!("{action}: with {old} renamed to {new}, {difference}")
            })
        })
    }

    /// Compares the step with the same step after one renaming.
    fn compare(&self, names: Permutation<'_>, rename: Rename) -> Result<(), &'static str> {
        let before = rename(self.before, names);
        let action = self.action.permute(names);
        let mut after = before.clone();
        let performed = guarded(|| after.perform(self.parameters, &action));
        let (result, (original_after, original_result)) = match (performed, self.performed) {
            (Err(_), None) => return Ok(()),
            (Err(_), Some(_)) | (Ok(_), None) => {
                return Err("only one of the two steps fails an assertion");
            }
            (Ok(Err(_)), Some(_)) => return Err("the action is invalid"),
            (Ok(Ok(result)), Some(expected)) => (result, expected),
        };

        ensure(after == rename(original_after, names), "the cluster afterwards differs")?;
        ensure(has_same_effects(&result, original_result, names), "the effects differ")?;

        let renamed =
            Transition { before: &before, action: &action, result: &result, after: &after };
        let original = Transition {
            before: self.before,
            action: self.action,
            result: original_result,
            after: original_after,
        };
        let verdicts = |transition: &Transition<'_>| -> Vec<bool> {
            let holds = |property: &&PropertyInfo| {
                property.step(transition).is_ok() && property.state(transition.after).is_ok()
            };
            self.checked.iter().map(holds).collect()
        };
        ensure(verdicts(&renamed) == verdicts(&original), "only one of them has a property")?;

        self.refinement.map_or(Ok(()), |refinement| {
            compare_refinements(refinement, &original, &renamed, names)
        })
    }
}

fn ensure(holds: bool, difference: &'static str) -> Result<(), &'static str> {
    if holds { Ok(()) } else { Err(difference) }
}

/// Returns whether the effects of a renamed step are the renamed effects. The order of messages
/// does not count, because a leader sends them in the order of the followers' names.
fn has_same_effects(
    renamed: &ActionResult,
    original: &ActionResult,
    names: Permutation<'_>,
) -> bool {
    let synced = original.synced.iter().map(|action| action.permute(names));
    let effects = |result: &ActionResult| {
        let mut step = result.step.clone();
        if let Some(step) = &mut step {
            step.effects.send.sort_unstable();
        }
        step.map(|step| (step.server, step.effects))
    };

    let mut expected = original.clone();
    if let Some(step) = &mut expected.step {
        step.server = names(step.server);
        step.effects = step.effects.permute(names);
    }
    synced.eq(renamed.synced.iter().copied()) && effects(&expected) == effects(renamed)
}

/// Checks that the abstract protocol follows both steps in the same way, or neither.
fn compare_refinements(
    refinement: &Refinement,
    original: &Transition<'_>,
    renamed: &Transition<'_>,
    names: Permutation<'_>,
) -> Result<(), &'static str> {
    let mut after_original = refinement.clone();
    let mut after_renamed = refinement.permute(names);
    let holds = refine(&mut after_original.abstract_state, original, None).is_ok();
    let renamed_holds = refine(&mut after_renamed.abstract_state, renamed, None).is_ok();

    ensure(holds == renamed_holds, "the abstract protocol follows only one of them")?;
    let is_same = !holds || after_original.permute(names) == after_renamed;
    ensure(is_same, "the abstract protocol differs")
}
