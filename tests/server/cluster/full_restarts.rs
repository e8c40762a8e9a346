//! Whenever `quorate status --check` passes, all servers can restart at once, and will serve.
//!
//! An operator takes random steps, many of them mistakes. The test does not know which are harmful:
//! after each one, it runs the check, and restarts all servers if that passes. At the end, the
//! operator corrects everything, and the check must pass.

mod operator;

use crate::replacements::setting;
use operator::{Operator, Scope, Step};
use std::thread;

/// The number of steps in one sequence.
const STEPS: usize = 6;

/// The number of sequences that run at the same time. They mostly wait.
const THREADS: usize = 3;

/// Runs some steps, and returns how often the check has passed before the operator's corrections.
fn run(name: &str, seed: u64, mut next: impl FnMut(&mut Operator) -> Option<Step>) -> usize {
    let mut operator = Operator::new(name, seed);
    let mut restarts = 0;
    while let Some(step) = next(&mut operator) {
        operator.take(step);
        if operator.check_passes_soon() {
            operator.restart_all_and_write();
            restarts += 1;
        }
    }

    operator.take(Step::CorrectEverything);
    operator.wait_until_healthy();
    operator.restart_all_and_write();
    restarts
}

#[test]
fn a_cluster_that_passes_the_check_survives_a_restart_of_all_servers() {
    let first = setting("QUORATE_SEED", 1);
    let seeds = first..first + setting("QUORATE_SEQUENCES", 3);
    let sequence = |seed| {
        let mut steps = 0..STEPS;
        let next = |operator: &mut Operator| steps.next().map(|_| operator.draw());
        run(&format!("full_restarts_{seed}"), seed, next)
    };

    let restarts: usize = thread::scope(|scope| {
        let share = |thread| seeds.clone().skip(thread).step_by(THREADS);
        let begin = |thread| scope.spawn(move || share(thread).map(sequence).sum::<usize>());
        let threads = Vec::from_iter((0..THREADS).map(begin));
        threads.into_iter().map(|thread| thread.join().expect("each sequence passes")).sum()
    });
    println!("the check has passed after {restarts} of {} steps", seeds.count() * STEPS);
    assert!(restarts > 0, "no step has tested the promise");
}

/// Asserts that the check fails after each of these steps, which all servers take.
fn assert_noticed(name: &str, steps: &[Step]) {
    let mut steps = steps.iter().copied();
    assert_eq!(run(name, 0, |_| steps.next()), 0);
}

#[test]
fn deleting_a_wrong_peer_does_not_correct_it() {
    let steps = [Step::MistypePeers(Scope::All), Step::DeletePeers(Scope::All)];
    assert_noticed("deleted_peers", &steps);
}

#[test]
fn credentials_that_would_fail_after_a_restart_are_noticed_at_once() {
    assert_noticed("duplicate_user", &[Step::DuplicateUser(Scope::One(0))]);
    assert_noticed("other_authority", &[Step::ChangeAuthority(Scope::One(1))]);
}
