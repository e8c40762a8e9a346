//! Describes the result of a search: a run that violates a property, or what a pass covers.

use super::bounds::Bounds;
use super::model::{Action, Cluster, Raft};
use super::server::{Event, SERVERS};
use quorate_core::Role;
use stateright::{Checker, Expectation, Model, Path, Property};
use std::collections::BTreeSet;

const NAMES_IN_A_LINE: usize = 4;

/// Returns the verdict of a search that has ended. Only a pass is `Ok`.
pub(crate) fn judge(name: &str, search: &impl Checker<Raft>) -> Result<String, String> {
    let model = search.model();
    refuse_unclear(&model.properties())?;
    let (invariants, witnesses): (Vec<_>, Vec<_>) =
        model.properties().into_iter().partition(|p| p.expectation == Expectation::Always);

    // Violations come first, because they end the search for the witnesses.
    for invariant in &invariants {
        if let Some(run) = search.discovery(invariant.name) {
            let run = describe_run(model, run, invariant);
            return Err(format!(
                "VIOLATED {name}: {} is false after this run\n{run}",
                invariant.name
            ));
        }
    }
    for witness in &witnesses {
        if search.discovery(witness.name).is_none() {
            return Err(format!("VACUOUS {name}: no run reaches {}\n", witness.name));
        }
    }

    let states = search.unique_state_count();
    Ok(describe_pass(name, states, &names(&invariants), &names(&witnesses), model.bounds))
}

/// Says what a search has shown, and within which bounds.
pub(crate) fn describe_pass(
    name: &str,
    states: usize,
    invariants: &[&str],
    witnesses: &[&str],
    bounds: Bounds,
) -> String {
    // Without an invariant, stateright stops at the last witness.
    let verdict = if invariants.is_empty() {
        format!("REACHED {name}: a run reaches each witness; there is no invariant to check\n")
    } else {
        format!("EXHAUSTED {name}: every property holds in all {states} states\n")
    };
    verdict + &row("checked", invariants) + &row("reached", witnesses) + &describe_limits(bounds)
}

/// Refuses the properties whose results would be misread.
pub(crate) fn refuse_unclear(properties: &[Property<Raft>]) -> Result<(), String> {
    let mut names = BTreeSet::new();
    for Property { name, expectation, .. } in properties {
        // No message has to arrive, so nothing has to happen eventually.
        if *expectation == Expectation::Eventually {
            return Err(format!("REFUSED: {name} needs fairness; use `always` or `sometimes`\n"));
        }
        // stateright keeps one result for each name.
        if !names.insert(name) {
            return Err(format!("REFUSED: two properties are named {name}; rename one\n"));
        }
    }
    Ok(())
}

fn names(properties: &[Property<Raft>]) -> Vec<&'static str> {
    properties.iter().map(|property| property.name).collect()
}

/// Lists some names after a label, if there are any.
fn row(label: &str, names: &[&str]) -> String {
    if names.is_empty() {
        return String::new();
    }
    let lines = Vec::from_iter(names.chunks(NAMES_IN_A_LINE).map(|line| line.join(", ")));
    format!("  {label:10}{}\n", lines.join(",\n            "))
}

fn describe_limits(bounds: Bounds) -> String {
    let Bounds { timeouts, writes, reads, crashes, heartbeats, slow_disks, parameters } = bounds;
    let either = |ids: &&[u32]| Vec::from_iter(ids.iter().map(|id| format!("n{id}"))).join(" or ");
    let timeouts = Vec::from_iter(timeouts.iter().map(either)).join(", then at ");

    let mut text = format!(
        "  bounds    servers {SERVERS}, writes {writes}, reads {reads}, crashes {crashes}\n"
    );
    text += &format!("  timeouts  at {timeouts}, and no others\n");
    text += "  lacks     ";
    text += if slow_disks { "" } else { "slow disks, " };
    text += if heartbeats { "" } else { "heartbeats, " };
    text += if parameters.pre_vote { "" } else { "Pre-Vote, " };
    text += "snapshots, membership changes, transfers, liveness\n";
    text + "An unsafe edit can pass. To check a change, see \"Check every change\" in README.md.\n"
}

/// Lists each event with its server afterwards. A log is shown as the terms of its entries.
fn describe_run(model: &Raft, run: Path<Cluster, Action>, invariant: &Property<Raft>) -> String {
    let mut text = String::new();
    for (number, pair) in (1..).zip(run.into_vec().windows(2)) {
        let [(before, Some(action)), (after, _)] = pair else { break };
        // stateright keeps the last violation that it has seen, so a run can continue after one.
        if !(invariant.condition)(model, before) {
            break;
        }

        let server = after.servers[action.at];
        let core = &server.core;
        let role = match core.role {
            Role::Follower(_) => "follower ",
            Role::Candidate(_) => "candidate",
            Role::Leader(_) => "leader   ",
        };
        let log = Vec::from_iter(core.log.entries().iter().map(|entry| entry.term.0));

        text += &format!("{number:3}. {}  {:33}", core.id, describe_event(action.event));
        text += &format!("{role} in term {}, ", core.current_term);
        text += &format!("log {log:?}, commit {}", core.commit_index);
        text += if server.pending.is_empty() { "\n" } else { ", not synced\n" };
    }
    text
}

fn describe_event(event: Event) -> String {
    let Event::Deliver(envelope) = event else { return format!("{event:?}") };
    let message = format!("{:?}", envelope.message);
    let kind = message.split(' ').next().unwrap_or_default();
    format!("{kind} of term {} from {}", envelope.term, envelope.from)
}
