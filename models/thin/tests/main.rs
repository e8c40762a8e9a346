//! Runs the command of the small model, and compares its counts with the table in the README.
//!
//! `models/checker/tests/thin_model.rs` compares its states with those of the plain model. The step
//! `thin-model` of `cargo xtask test --all` tests that it finds bugs.

#![allow(dead_code, reason = "only the command uses some items of its modules")]

#[path = "../bounds.rs"]
mod bounds;
#[path = "../memo.rs"]
mod memo;
#[path = "../model.rs"]
mod model;
#[path = "../properties.rs"]
mod properties;
#[path = "../server.rs"]
mod server;
#[path = "../verdict.rs"]
mod verdict;

use quorate_core::{Parameters, Payload};
use stateright::{Checker, Model, Property};
use std::process::{Command, Output};
use std::time::Instant;

const README: &str = include_str!("../README.md");

/// The number of steps that [`is_reached`] tries.
const SHORT_RUN: usize = 5;

fn run(arguments: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_quorate-thin-model")).args(arguments).output().unwrap()
}

/// Returns the name and the number of states of each model in the README.
fn table() -> Vec<(&'static str, String)> {
    let mut rows = Vec::new();
    let (_, table) = README.split_once("| model | adds | states |\n|---|---|---|\n").unwrap();
    for line in table.lines().take_while(|line| line.starts_with('|')) {
        let cells = Vec::from_iter(line.split('|').map(str::trim));
        rows.push((cells[1].trim_matches('`'), cells[3].replace(',', "")));
    }
    rows
}

/// Checks a model, which must pass. Returns the first line of its verdict, and the rest.
#[track_caller]
fn pass(name: &str) -> (String, String) {
    let begun = Instant::now();
    let output = run(&[name]);
    let verdict = String::from_utf8(output.stdout).unwrap();
    assert_eq!(output.status.code(), Some(0), "{verdict}");

    let progress = String::from_utf8(output.stderr).unwrap();
    if begun.elapsed().as_secs() >= 10 {
        assert!(progress.starts_with(&format!("searching {name}: ")), "no progress: {progress}");
    }

    let (first_line, rest) = verdict.split_once('\n').unwrap();
    assert!(
        first_line.starts_with(&format!("EXHAUSTED {name}: every property holds")),
        "{verdict}"
    );
    (first_line.to_owned(), rest.to_owned())
}

#[test]
fn a_failover_passes_and_the_verdict_names_its_limits() {
    let expected = "  \
  checked   ElectionSafety, LeaderAppendOnly, LogMatching, LeaderCompleteness,
            StateMachineSafety, NoLostWrite
  reached   Commit, Write, Overwrite, Failover
  bounds    servers 3, writes 1, reads 0, crashes 0
  timeouts  at n1, then at n1 or n2, and no others
  lacks     slow disks, heartbeats, Pre-Vote, snapshots, membership changes, transfers, liveness
An unsafe edit can pass. To check a change, see \"Check every change\" in README.md.
";
    assert_eq!(pass("failover").1, expected);
}

#[test]
fn a_read_is_checked_and_answered() {
    let (_, verdict) = pass("read");
    assert!(verdict.contains(" NoStaleRead\n  reached   Commit, Read, Overwrite\n"), "{verdict}");
}

#[test]
fn the_shipped_parameters_have_pre_vote() {
    let (_, verdict) = pass("shipped");
    assert!(verdict.contains("  lacks     slow disks, heartbeats, snapshots, "), "{verdict}");
}

#[test]
fn every_model_has_the_count_in_the_readme() {
    for (name, states) in table() {
        assert_eq!(
            pass(name).0,
            format!("EXHAUSTED {name}: every property holds in all {states} states"),
            "if the change of the count is intended, update models/thin/README.md"
        );
    }
}

#[test]
fn a_search_that_misses_a_witness_is_no_pass() {
    let (_, failover) = bounds::models()[0];
    let judge = |timeouts| {
        let model = model::Raft::new(bounds::Bounds { timeouts, ..failover });
        verdict::judge("example", &model.checker().spawn_bfs().join())
    };

    assert!(judge(&[&[1]]).is_ok());
    assert_eq!(judge(&[]).unwrap_err(), "VACUOUS example: no run reaches Commit\n");
    // The second timeout may happen at no server.
    assert_eq!(judge(&[&[1], &[]]).unwrap_err(), "VACUOUS example: no run reaches Overwrite\n");
}

/// Returns whether a short run leads to a state in which a condition holds.
fn is_reached(bounds: bounds::Bounds, condition: impl Fn(&model::Cluster) -> bool) -> bool {
    let model = model::Raft::new(bounds);
    let mut level = model.init_states();
    for _ in 0..SHORT_RUN {
        level = level.iter().flat_map(|cluster| model.next_states(cluster)).collect();
        if level.iter().any(&condition) {
            return true;
        }
    }
    false
}

#[test]
fn a_timeout_without_effect_still_enables_the_next_one() {
    let (_, failover) = bounds::models()[0];
    let parameters = Parameters::default();
    let both_ask = |cluster: &model::Cluster| {
        cluster.servers[..2].iter().all(|server| {
            let follower = server.core.role.follower();
            server.core.current_term.0 == 0 && follower.is_some_and(|f| f.pre_votes.is_some())
        })
    };

    let with = |timeouts| bounds::Bounds { timeouts, parameters, writes: 0, ..failover };
    assert!(is_reached(with(&[&[1], &[1], &[2]]), both_ask));
    assert!(!is_reached(with(&[&[1], &[1], &[1]]), both_ask));
}

#[test]
fn a_refused_write_still_enables_the_next_one() {
    let (_, failover) = bounds::models()[0];
    let has_only_the_second = |cluster: &model::Cluster| {
        let log = cluster.servers[0].core.log.entries();
        log.len() == 2 && log[1].payload == Payload::Command(2)
    };
    let bounds = bounds::Bounds { timeouts: &[&[1]], writes: 2, ..failover };
    assert!(is_reached(bounds, has_only_the_second));
}

#[test]
fn a_step_that_changes_only_the_history_is_taken() {
    let (_, failover) = bounds::models()[0];
    let model = model::Raft::new(bounds::Bounds { timeouts: &[], reads: 1, ..failover });
    let start = &model.init_states()[0];

    // Each follower refuses both requests. The history records only the read.
    let steps = model.next_steps(start);
    assert_eq!(steps.len(), server::SERVERS);
    for (action, next) in steps {
        assert!(matches!(action.event, server::Event::Read(_)) && next.servers == start.servers);
    }
}

#[test]
fn a_pass_lists_any_number_of_properties() {
    let (_, failover) = bounds::models()[0];
    let pass = |invariants: usize, witnesses: usize| {
        let names = ["A", "B", "C", "D", "E"];
        let some = |count| Vec::from_iter(names[..count].iter().copied());
        verdict::describe_pass("m", 7, &some(invariants), &some(witnesses), failover)
    };

    assert!(pass(1, 0).contains("in all 7 states\n  checked   A\n  bounds "));
    assert!(pass(5, 1).contains("  checked   A, B, C, D,\n            E\n  reached   A\n"));
    assert!(pass(0, 2).starts_with("REACHED m: ") && !pass(0, 2).contains("  checked "));
}

#[test]
fn liveness_and_a_repeated_name_are_refused() {
    let with = |added| {
        let mut properties = model::Raft::new(bounds::models()[0].1).properties();
        properties.push(added);
        verdict::refuse_unclear(&properties)
    };

    assert_eq!(with(Property::sometimes("New", |_, _| false)), Ok(()));
    assert!(
        with(Property::sometimes("Commit", |_, _| false)).unwrap_err().contains("named Commit")
    );
    assert!(
        with(Property::eventually("New", |_, _| false)).unwrap_err().contains("needs fairness")
    );
}

#[test]
fn bad_arguments_are_refused_with_the_models_of_the_readme() {
    let models = Vec::from_iter(table().into_iter().map(|(name, _)| name)).join(", ");
    let cases: [(&[&str], &str); 3] = [
        (&[], "expected the name of one model"),
        (&["failover", "read"], "expected the name of one model"),
        (&["failure"], "\"failure\" is not a model"),
    ];

    for (arguments, problem) in cases {
        let output = run(arguments);
        assert_eq!(output.status.code(), Some(2), "{arguments:?}");
        assert!(output.stdout.is_empty(), "{arguments:?}");
        assert_eq!(
            String::from_utf8(output.stderr).unwrap(),
            format!("error: {problem}\nusage: cargo thin-model MODEL\nmodels: {models}\n")
        );
    }
}
