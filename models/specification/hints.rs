//! The usual reasons why a formula fails although the protocol is correct.

use crate::custom::Properties;
use crate::scenario::{Command, Scenario};
use quorate_cluster::ActionKind;

/// Returns the hints that fit the violation of a formula in a run. An unknown run may have crashes.
pub fn hints(custom: &Properties, property: &str, run: Option<&Scenario>) -> Vec<String> {
    let defined = custom.defined().find(|defined| defined.name() == property);
    let Some(formula) = defined.map(|defined| defined.formula()) else { return Vec::new() };
    let mut hints = Vec::new();
    if let Some(user) = formula.used_by() {
        let name = formula.name();
        hints.push(format!(
            "{name} is checked as a property of its own. If it only helps to define {user}, write \
             LOCAL before its definition."
        ));
    }
    let (volatile, durable): (Vec<&str>, Vec<&str>) = formula.volatile().unzip();
    let is_crash = |kind: ActionKind| kind.restarts() && !kind.loses_durable_data();
    if !volatile.is_empty() && run.is_none_or(|run| has(run, is_crash)) {
        let (volatile, durable) = (volatile.join(" and "), durable.join(" and "));
        let how = if custom.is_specification() { " through --mapping" } else { "" };
        hints.push(format!(
            "A crash can undo recent changes of {volatile}, which Ongaro's raft.tla treats as \
             durable. Read {durable}{how}, or run check with --sync at-once."
        ));
    }

    // The last hint tells a formula to read the voters.
    if formula.reads().voters() {
        return hints;
    }
    let Some(run) = run else { return hints };
    let (voters, servers) = (run.setup.voters, run.setup.servers);
    let remedy = "so a majority of Server need not be a quorum. Read voters[i], or run";
    if has(run, |kind| kind == ActionKind::Change) {
        hints.push(format!(
            "This run changes the members, {remedy} check with --changes 0, or simulate with \
             --voters {servers} --faults crashes,loss."
        ));
    } else if run.setup.learners > 0 {
        hints.push(format!(
            "The voters are only {voters} of {servers} servers, {remedy} check with \
             --voters {servers} --learners 0."
        ));
    } else if voters < servers {
        hints.push(format!(
            "The voters are only {voters} of {servers} servers, {remedy} check or simulate with \
             --voters {servers}."
        ));
    }
    hints
}

fn has(run: &Scenario, is_wanted: fn(ActionKind) -> bool) -> bool {
    let mut commands = run.instructions.iter().map(|instruction| &instruction.command);
    commands.any(|command| matches!(command, Command::Perform(action) if is_wanted(action.kind())))
}
