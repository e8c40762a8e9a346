//! Divides the steps of the second tier into lanes, which run side by side.
//!
//! Many steps of the main lane wait for servers, or use one core. The background lanes fill the
//! idle cores. Their priority is low, so their work is not used up while the main lane compiles.
//!
//! **No step replaces a file that another lane uses.** In particular, only the main lane runs
//! `target/debug/quorate`, which the steps `without-proc`, `processes` and `installation` replace.

use crate::step::Step;

/// The share of the CPU that a step gets while others compete for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Priority {
    Normal,
    Low,
}

/// The steps outside the main lane, in the order in which they run.
const BACKGROUND: [&[&str]; 2] = [
    // These share the build in `target/clippy`.
    &["lint", "docs", "patches"],
    // `gate`, `mutations` and `edits` share the build in `target/sample`.
    &["loom", "job-queue", "coq", "gate", "mutations", "edits"],
];

/// The background steps that would miss their time limits at a low priority.
const WITH_TIME_LIMITS: [&str; 2] = ["job-queue", "coq"];

/// A step in its lane.
pub(crate) struct Scheduled {
    pub(crate) step: &'static Step,
    pub(crate) priority: Priority,
}

/// Returns one lane with these steps, at the normal priority.
pub(crate) fn single(steps: &[&'static Step]) -> Vec<Scheduled> {
    steps.iter().map(|step| Scheduled { step, priority: Priority::Normal }).collect()
}

/// Returns the lanes for some steps of the second tier. The main lane is the first.
pub(crate) fn divide(steps: &[&'static Step]) -> Vec<Vec<Scheduled>> {
    let mut main = steps.to_vec();
    main.retain(|step| !BACKGROUND.concat().contains(&step.name));

    let mut lanes = vec![single(&main)];
    for names in BACKGROUND {
        let mut lane = Vec::new();
        for name in names {
            let Some(step) = steps.iter().find(|step| step.name == *name) else { continue };
            let yields = !main.is_empty() && !WITH_TIME_LIMITS.contains(name);
            let priority = if yields { Priority::Low } else { Priority::Normal };
            lane.push(Scheduled { step, priority });
        }
        lanes.push(lane);
    }
    lanes
}

#[cfg(test)]
mod tests {
    use super::{BACKGROUND, Priority, divide};
    use crate::steps::CI;

    #[test]
    fn each_step_is_in_one_lane() {
        let lanes = divide(&Vec::from_iter(CI));
        for step in CI {
            let copies = lanes.iter().flatten().filter(|other| other.step.name == step.name);
            assert_eq!(copies.count(), 1, "{}", step.name);
        }
        for name in BACKGROUND.concat() {
            assert!(CI.iter().any(|step| step.name == name), "there is no step {name}");
        }
    }

    #[test]
    fn a_step_yields_only_to_the_main_lane_and_only_without_time_limits() {
        let yielding = |names: &[&str]| {
            let steps = Vec::from_iter(CI.iter().filter(|step| names.contains(&step.name)));
            let all = divide(&steps).into_iter().flatten();
            let low = all.filter(|scheduled| scheduled.priority == Priority::Low);
            Vec::from_iter(low.map(|scheduled| scheduled.step.name))
        };
        assert_eq!(yielding(&["redis", "lint", "coq"]), ["lint"]);
        assert!(yielding(&["lint", "loom"]).is_empty());
    }
}
