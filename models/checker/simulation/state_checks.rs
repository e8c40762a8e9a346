//! Checks the state after each action of an episode.
//!
//! The state before the action has passed. So a [`Clause`] that compares logs runs only if one of its
//! arguments has changed, which most actions avoid.

use quorate_specification::properties::{Clause, PROPERTIES, PropertyInfo, Replica, Verdict};
use quorate_specification::{Transition, Violation};
use std::slice;

/// The selected properties, each with its clause.
#[derive(Clone)]
pub(super) struct StateChecks(Vec<(&'static PropertyInfo, Option<Clause>)>);

impl StateChecks {
    pub(super) fn new(is_end_to_end: bool) -> StateChecks {
        let selected = PROPERTIES.iter().filter(|property| property.end_to_end || !is_end_to_end);
        StateChecks(selected.map(|property| (property, property.clause())).collect())
    }

    /// Returns the first violation in the state after an action.
    pub(super) fn after(&self, step: &Transition<'_>) -> Result<(), Violation> {
        let has_new_commits = step.before.history.committed != step.after.history.committed;
        for (property, clause) in &self.0 {
            let verdict = match clause {
                Some(clause) if !has_new_commits => check_changes(property, clause, step),
                _ => property.state(step.after),
            };
            verdict.map_err(|why| Violation { property: property.name, why })?;
        }
        Ok(())
    }
}

/// Checks a property after an action that has left the committed entries as they are.
fn check_changes(property: &PropertyInfo, clause: &Clause, step: &Transition<'_>) -> Verdict {
    let Transition { before, after, .. } = *step;
    let acting = step.acting().and_then(|id| before.server(id).zip(after.server(id)));
    let votes = &after.history.votes;

    match (clause, acting) {
        (Clause::Server(_) | Clause::Replicas(_), None) => {}
        (Clause::Server(_), Some((_, new))) => {
            clause.holds(slice::from_ref(new), &after.into(), votes)?
        }
        (Clause::Replicas(_), Some((old, new))) if Replica::of(old) == Replica::of(new) => {}
        _ => clause.holds(&after.servers, &after.into(), votes)?,
    }

    // A clause is the first check of its property.
    property.checks[1..].iter().try_for_each(|check| check.state(after))
}

#[cfg(test)]
mod tests {
    use super::{StateChecks, Transition};
    use crate::simulation::{Checks, Faults, Plan, episode_actions};
    use quorate_cluster::Cluster;
    use quorate_specification::guarded;
    use quorate_specification::properties::check_state;
    use std::collections::BTreeSet;

    #[test]
    fn the_first_violation_is_that_of_a_check_of_whole_states() {
        let faults = Faults { wipes: true, ..Faults::ALL };
        let plan = Plan {
            servers: 3,
            seed: 1,
            actions: 20_000,
            episode: 500,
            faults,
            checks: Checks::All,
        };
        let checks = StateChecks::new(false);

        let mut violated = BTreeSet::new();
        for number in 0..plan.episodes() {
            let (setup, actions) = episode_actions(&plan, number);
            let mut cluster = Cluster::new(&setup);
            for action in &actions {
                let before = cluster.clone();
                let Ok(Ok(result)) = guarded(|| cluster.perform(&setup.parameters, action)) else {
                    break;
                };

                let step = Transition { before: &before, action, result: &result, after: &cluster };
                let expected = check_state(&cluster);
                assert_eq!(checks.after(&step), expected, "{action}");
                if let Err(violation) = expected {
                    violated.insert(violation.property);
                    break;
                }
            }
        }
        assert!(violated.contains("CommittedDurable") && violated.len() > 1, "{violated:?}");
    }
}
