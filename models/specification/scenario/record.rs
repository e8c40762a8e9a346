//! Writes the results of a run below the lines of its scenario.
//!
//! - [`record`] shows each action with all its effects and the full state of each changed server.
//! - [`summarise`] shows one short line for each changed server. The files in `tests/scenarios`
//!   contain this record, and their test compares it.

use super::describe::mark_changes;
use super::replay::{Performed, Replay};
use super::{END, VERSION, script_of};
use quorate_cluster::notation::Notation;
use quorate_cluster::{Action, Server, Setup};
use quorate_core::{LogPosition, Role, ServerId};
use std::collections::{BTreeMap, BTreeSet};

/// Returns the text of a scenario with a full record of a run.
pub fn record(text: &str, run: &Replay) -> String {
    annotate(text, run, "  | ", |line, performed| {
        // The same line delivers these messages, so their sending is not news.
        let delivered: BTreeSet<String> = performed
            .iter()
            .filter_map(|performed| match &performed.action {
                Action::Deliver(envelope) => Some(format!("sends {}", envelope.to_notation())),
                _ => None,
            })
            .collect();
        let mut out = Vec::new();
        for performed in performed {
            let notation = performed.action.to_string();
            out.extend((notation != line).then_some(notation));
            let effects =
                performed.observed.effects.iter().filter(|effect| !delivered.contains(*effect));
            out.extend(effects.map(|effect| format!("  {effect}")));
        }
        let changed = changed_servers(performed).into_values();
        let changed = changed.filter(|(before, after)| before != after);
        out.extend(changed.map(|(before, after)| format!("  {}", mark_changes(before, after))));
        out
    })
}

/// Returns the text of a scenario with a short record of a run.
pub fn summarise(text: &str, run: &Replay) -> String {
    annotate(text, run, "    | ", |_, performed| {
        let mut out: Vec<String> =
            performed.iter().flat_map(|performed| performed.observed.outcomes.clone()).collect();
        let changed = changed_servers(performed).into_values();
        let changed = changed.map(|(before, after)| (summary(before), summary(after)));
        out.extend(changed.filter(|(before, after)| before != after).map(|(_, after)| after));
        out
    })
}

/// Returns the first line at which the record in a file differs from a run. The file can have a
/// record of either kind, or none.
pub fn first_difference(text: &str, run: &Replay) -> Option<usize> {
    if !text.lines().any(is_record) {
        return None;
    }
    let differs = |now: String| {
        let place = text.lines().zip(now.lines()).position(|(then, now)| then.trim() != now.trim());
        place.map(|place| place + 1)
    };
    Some(differs(record(text, run))?.max(differs(summarise(text, run))?))
}

fn is_record(line: &str) -> bool {
    line.trim_start().starts_with('|')
}

/// Replaces the record in a text. `results` returns the lines for one line of the script.
fn annotate(
    text: &str,
    run: &Replay,
    prefix: &str,
    results: impl Fn(&str, &[&Performed]) -> Vec<String>,
) -> String {
    let mut by_line: BTreeMap<usize, Vec<&Performed>> = BTreeMap::new();
    for performed in &run.performed {
        by_line.entry(performed.line).or_default().push(performed);
    }
    let mut out = String::new();
    let mut add = |prefix: &str, line: &str| out.extend([prefix, line, "\n"]);
    let last = run.performed.last().map(|performed| performed.line);
    for (number, line) in (1..).zip(text.lines()).filter(|(_, line)| !is_record(line)) {
        add("", line);
        if let Some(performed) = by_line.get(&number) {
            results(&script_of(line), performed).iter().for_each(|result| add(prefix, result));
        }
        for (_, violation) in run.other_violations.iter().filter(|(line, _)| *line == number) {
            add(prefix, &format!("violates {}: {}", violation.property, violation.why));
        }
        if let Some(violation) = &run.violation
            && last == Some(number)
            && run.other_violations.iter().all(|(_, other)| other != violation)
        {
            add(prefix, &format!("VIOLATED {}: {}", violation.property, violation.why));
        }
    }
    out
}

/// Returns the servers that some actions changed, before the first and after the last of them.
fn changed_servers<'a>(
    performed: &[&'a Performed],
) -> BTreeMap<ServerId, (&'a Server, &'a Server)> {
    let mut changed: BTreeMap<ServerId, (&Server, &Server)> = BTreeMap::new();
    for (before, after) in performed.iter().flat_map(|performed| &performed.observed.changed) {
        changed.entry(after.state.id).or_insert((before, after)).1 = after;
    }
    changed
}

/// Returns the state of a server in one short line: its id and term, its role and its vote. Then
/// follow its last entry, its commit and last applied index, and the end of its snapshot.
///
/// While writes are pending, `durable` shows the state after a crash: the index up to which the log
/// is safe, the term and the vote.
fn summary(Server { state, disk }: &Server) -> String {
    let role = match state.role {
        Role::Follower(_) => "follower",
        Role::Candidate(_) => "candidate",
        Role::Leader(_) => "leader",
    };
    let vote = state.voted_for.map_or("-".to_owned(), |vote| vote.to_string());
    let mut line = format!(
        "{}@{} {role:9} vote={vote:2} last={} commit={} applied={}",
        state.id,
        state.current_term,
        state.log.last_position(),
        state.commit_index,
        state.last_applied
    );
    let snapshot = state.log.snapshot().last;
    if snapshot != LogPosition::default() {
        line.push_str(&format!(" snapshot={snapshot}"));
    }
    if !disk.pending_writes.is_empty() {
        line.push_str(&format!(" durable={}", disk.confirmed().to_notation()));
    }
    line
}

/// Returns the text of a scenario that performs some actions, and expects a violation if one is
/// named.
pub fn script(setup: &Setup, actions: &[Action], violated: Option<&str>) -> String {
    let heading = [VERSION.to_owned(), setup.to_string()];
    let actions = actions.iter().map(Action::to_string);
    let violated = violated.map(|property| format!("expect violated {property}"));
    let lines = heading.into_iter().chain(actions).chain(violated).chain([END.to_owned()]);
    lines.map(|line| line + "\n").collect()
}
