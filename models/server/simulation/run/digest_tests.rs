//! Prints one line for each run of any test, to show that a refactoring changes no behaviour.
//!
//! A line has the name of the test, the digests, the outcome, and the cases of each rule.
//! `src/server/README.md` has the command that compares two commits.

use super::{Simulation, run};
use crate::plan::{Choices, Plan};
use crate::testing::{ask, calm_plan, started};
use crate::world::digest::{Digest, Digests};
use std::sync::atomic::{AtomicU64, Ordering};
use std::{env, thread};

/// The environment variable that turns the lines on. Its value is the number of default plans.
const DIGESTS: &str = "QUORATE_DIGESTS";

thread_local! {
    /// The number of runs that have ended in the test on this thread.
    static RUNS: AtomicU64 = const { AtomicU64::new(0) };
}

impl Drop for Simulation {
    fn drop(&mut self) {
        if env::var_os(DIGESTS).is_none() {
            return;
        }

        let current = thread::current();
        let test = current.name().unwrap_or("unnamed");
        let number = 1 + RUNS.with(|runs| runs.fetch_add(1, Ordering::Relaxed));
        let summary = if thread::panicking() { "panicked".to_owned() } else { summary(self) };
        println!("digest {test} {number:04} seed {}: {summary}", self.world.plan.seed);
    }
}

fn summary(simulation: &Simulation) -> String {
    let Digests { replies, memory } = simulation.world.network.wires().digests;
    let cases = simulation.coverage.to_string().trim_end().replace('\n', "; ");

    // A scenario has thousands of lines.
    let mut outcome = simulation.outcome();
    if let Some(scenario) = &mut outcome.scenario {
        let mut digest = Digest::default();
        digest.add_bytes(scenario.as_bytes());
        *scenario = format!("{:016x}", digest.0);
    }

    format!("replies {:016x}, memory {:016x}, {outcome:?}, {cases}", replies.0, memory.0)
}

#[test]
fn the_first_seeds_keep_their_promises() {
    let seeds: u64 = env::var(DIGESTS).map_or(1, |text| text.parse().expect(DIGESTS));
    let mut violations = Vec::new();
    for seed in 1..=seeds {
        if let Some(violation) = run(Plan::new(seed, &Choices::default())).violation {
            violations.push((seed, violation));
        }
    }
    assert!(violations.is_empty(), "{violations:?}");
}

/// In the first, a follower must take the entries that its new leader has inherited, although its
/// log is full. The second draws a long window and a short mailbox.
#[test]
fn seeds_with_rare_settings_keep_their_promises() {
    for seed in [27_163_145, 164_000_126] {
        let violation = run(Plan::new(seed, &Choices::default())).violation;
        assert!(violation.is_none(), "{seed}: {violation:?}");
    }
}

/// Returns the digests of a run that writes and reads a value, with this share for requests.
fn digests_of(value: &str, share: u64) -> Digests {
    let (mut simulation, leader) = started(Plan { clients: 0, ..calm_plan() });
    let server = simulation.world.machines[leader].server().expect("it runs");
    server.client_memory().0.set_limit(share);

    ask(&mut simulation, leader, &[&format!("SET key {value}"), "GET key"]);
    simulation.world.network.wires().digests
}

#[test]
fn digests_repeat_and_depend_on_replies_and_memory() {
    let share = 1 << 24;
    let first = digests_of("a", share);
    assert_eq!(digests_of("a", share), first);
    assert_ne!(digests_of("b", share).replies, first.replies);
    // A share without a limit counts nothing.
    assert_ne!(digests_of("a", u64::MAX).memory, first.memory);
}
