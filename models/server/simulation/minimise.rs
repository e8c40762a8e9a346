//! Shrinks the plan of a failing run, so that a person can follow it.
//!
//! A run is determined by its plan, so a part of the plan can be dropped and the rest run again.
//! Dropping a fault changes later random choices. The new plan replaces the old one if the same
//! check fails. As in delta debugging, the first attempts drop many faults at once \[Zeller02\].

use crate::plan::Plan;
use crate::run::{Outcome, run_unless_stopped};
use crate::series::Failure;
use std::time::Duration;

/// Returns a failure of the same check with fewer faults and clients, and a shorter time. Tries
/// until `is_stopped` returns true.
pub fn minimise(failure: Failure, is_stopped: &dyn Fn() -> bool) -> Failure {
    minimise_by(failure, is_stopped, &|plan| {
        run_unless_stopped(plan, is_stopped).map(|(outcome, _)| outcome)
    })
}

fn minimise_by(
    failure: Failure,
    is_stopped: &dyn Fn() -> bool,
    run: &dyn Fn(Plan) -> Option<Outcome>,
) -> Failure {
    let mut best = failure;
    let check = best.outcome.violation.as_ref().map(|violation| violation.check);
    let attempt = |best: &mut Failure, plan: Plan| {
        if plan == best.plan || is_stopped() {
            return false;
        }
        let Some(outcome) = run(plan.clone()) else { return false };
        let is_same = outcome.violation.as_ref().map(|violation| violation.check) == check;
        if is_same {
            *best = Failure { plan, outcome };
        }
        is_same
    };
    // Later faults have not happened.
    let end = best.outcome.simulated.min(best.plan.duration);
    let mut plan = best.plan.clone();
    plan.faults.retain(|fault| fault.at() <= end);
    attempt(&mut best, plan);
    let mut size = best.plan.faults.len();
    while size > 0 {
        let mut from = 0;
        while from < best.plan.faults.len() {
            let mut plan = best.plan.clone();
            plan.faults.drain(from..(from + size).min(plan.faults.len()));
            if !attempt(&mut best, plan) {
                from += size;
            }
        }
        size /= 2;
    }
    for number in best.plan.changes.clone().iter().rev().map(|change| change.number) {
        let mut plan = best.plan.clone();
        plan.changes.retain(|change| change.number != number);
        attempt(&mut best, plan);
    }
    while best.plan.clients > 1 {
        let plan = Plan { clients: best.plan.clients - 1, ..best.plan.clone() };
        if !attempt(&mut best, plan) {
            break;
        }
    }
    let last = best.plan.faults.last().map_or(Duration::ZERO, |fault| fault.at());
    let last = best.plan.changes.last().map_or(last, |change| change.at().max(last));
    for share in [0.0, 0.25, 0.5] {
        let duration = last + (best.plan.duration.saturating_sub(last)).mul_f64(share);
        // The command that reproduces the run takes whole milliseconds.
        let duration = Duration::from_millis(duration.as_millis() as u64 + 1);
        let plan = Plan { duration, ..best.plan.clone() };
        if attempt(&mut best, plan) {
            break;
        }
    }
    best
}

#[cfg(test)]
mod tests {
    use super::minimise_by;
    use crate::plan::{Choices, Plan};
    use crate::run::Outcome;
    use crate::series::Failure;
    use crate::violation::{STORES_AGREE, Violation};
    use std::time::Duration;

    /// Fails if two particular faults happen, and at least two clients watch.
    fn run(plan: &Plan) -> Outcome {
        let has = |number| plan.faults.iter().any(|fault| fault.number == number);
        let fails = has(3) && has(17) && plan.clients >= 2;
        Outcome {
            violation: fails.then(|| Violation::new(STORES_AGREE, "an example")),
            simulated: plan.duration,
            requests: 0,
            faults: 0,
            replacements: 0,
            dead: 0,
            is_undecided: false,
            events: 0,
            checksum: 0,
            scenario: None,
        }
    }

    #[test]
    fn only_the_causes_of_a_failure_remain() {
        let plans = (1..).map(|seed| Plan::new(seed, &Choices::default()));
        let plan = plans.into_iter().find(|plan| plan.faults.len() > 20).expect("many faults");
        let failure = Failure { outcome: run(&plan), plan };
        let least = minimise_by(failure.clone(), &|| false, &|plan| Some(run(&plan)));
        let numbers: Vec<usize> = least.plan.faults.iter().map(|fault| fault.number).collect();
        assert_eq!((numbers, least.plan.clients), (vec![3, 17], 2));
        // The command that reproduces the run takes milliseconds, and must include the last fault.
        let last = least.plan.faults[1].at();
        assert!(
            least.plan.duration > last && least.plan.duration < last + Duration::from_millis(2)
        );
        assert_eq!(minimise_by(failure.clone(), &|| true, &|plan| Some(run(&plan))), failure);
    }
}
