//! Writes the results of a run below the lines of its scenario.
//!
//! - [`record`] shows each action with all its effects and the full state of each changed server.
//! - [`summarise`] shows one short line for each changed server. The files in `tests/scenarios`
//!   contain this record, and their test compares it.

use super::checked_cluster::CheckedCluster;
use super::describe::{describe, mark_changed_parts};
use super::replay::{Performed, Replay, all_actions};
use super::version::Version;
use super::{END, Scenario, ScenarioError, script_of};
use super::{abridged, carried};
use crate::assertions::ASSERTIONS;
use crate::custom::{EVALUATION, Properties};
use quorate_cluster::notation::Notation;
use quorate_cluster::{Action, Cluster, Server, Setup};
use quorate_core::{LogPosition, Role, ServerSet};
use std::collections::BTreeSet;

/// The number of entries that an abridged record shows of a log.
const KEPT: u64 = 64;

/// Returns the text of a scenario with a full record of a run. Its length grows with the square of
/// the logs.
pub fn record(text: &str, run: &Replay) -> String {
    annotate(text, run, Kind::Full { kept: u64::MAX }).collect()
}

/// Returns the [`record`] with only the last 64 entries of each log.
pub fn abridged_record(text: &str, run: &Replay) -> String {
    annotate(text, run, Kind::Full { kept: KEPT }).collect()
}

/// Returns the text of a scenario with a short record of a run.
pub fn summarise(text: &str, run: &Replay) -> String {
    annotate(text, run, Kind::Short).collect()
}

/// Returns the first line at which the record in a file differs from a run. The file can have a
/// record of any kind, or none.
pub fn first_difference(text: &str, run: &Replay) -> Option<usize> {
    if !text.lines().any(is_record) {
        return None;
    }
    let differs = |kind| {
        let lines = |part: String| part.lines().map(str::to_owned).collect::<Vec<_>>();
        let now = annotate(text, run, kind).flat_map(lines);
        let place = text.lines().zip(now).position(|(then, now)| then.trim() != now.trim());
        place.map(|place| place + 1)
    };
    let kinds = [Kind::Short, Kind::Full { kept: KEPT }, Kind::Full { kept: u64::MAX }];
    kinds.into_iter().try_fold(0, |last, kind| Some(differs(kind)?.max(last)))
}

/// Returns each action of a scenario with its effects, and with the marks that follow it.
///
/// # Errors
/// Returns the first line that is invalid or impossible.
pub fn steps_of(script: &str) -> Result<Vec<(String, Vec<String>)>, ScenarioError> {
    let scenario = Scenario::parse(script)?;
    let (performed, liveness) = all_actions(&scenario)?;
    let mut stepper = CheckedCluster::begin(&scenario).stepper;
    let mut did = Vec::from_iter(liveness.marks_after(0).map(|(_, meaning)| meaning));
    let steps = (1..).zip(performed).map(|(number, Performed { action, parameters, .. })| {
        stepper.parameters = parameters;
        if let Ok(Ok(effects)) = stepper.perform(&action, describe) {
            did.extend(effects);
        }
        did.extend(liveness.marks_after(number).map(|(_, meaning)| meaning));
        (action.to_string(), std::mem::take(&mut did))
    });
    Ok(steps.collect())
}

pub(super) fn is_record(line: &str) -> bool {
    line.trim_start().starts_with('|')
}

/// A kind of record.
#[derive(Clone, Copy)]
enum Kind {
    /// All effects, and each changed server with this many entries of its logs.
    Full { kept: u64 },
    /// The outcomes, and a summary of each changed server.
    Short,
}

impl Kind {
    const fn prefix(self) -> &'static str {
        match self {
            Kind::Full { .. } => "  | ",
            Kind::Short => "    | ",
        }
    }

    /// Describes the actions of one line of the script.
    fn actions(self, line: &str, performed: &[Performed]) -> Vec<String> {
        if matches!(self, Kind::Short) {
            return performed.iter().flat_map(|action| action.observed.outcomes.clone()).collect();
        }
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
        out
    }

    /// Describes a server, if it has changed.
    fn change(self, servers: [&Server; 2]) -> Option<String> {
        let Kind::Full { kept } = self else {
            let [before, after] = servers.map(summary);
            return (before != after).then_some(after);
        };
        let [one, other] = servers.map(|server| abridged::last_omitted(server, kept));
        let [before, after] = servers.map(|server| abridged::notation(server, one.min(other)));
        (before != after).then(|| format!("  {}", mark_changed_parts(&before, &after)))
    }
}

/// Replaces the record in a text. Returns each line of the script with the lines below it.
fn annotate(text: &str, run: &Replay, kind: Kind) -> impl Iterator<Item = String> {
    let (mut before, mut after) = (run.start.clone(), run.start.clone());
    let mut later = run.performed.as_slice();
    let last = run.performed.last().map(|performed| performed.line);
    (1..).zip(text.lines()).filter(|(_, line)| !is_record(line)).map(move |(number, line)| {
        let performed;
        (performed, later) = later.split_at(later.partition_point(|next| next.line <= number));
        let mut results = kind.actions(&script_of(line), performed);
        repeat(&mut after, performed);
        let acting: ServerSet = performed.iter().filter_map(|one| one.observed.acting).collect();
        let servers = acting.iter().filter_map(|id| Some([before.server(id)?, after.server(id)?]));
        results.extend(servers.filter_map(|servers| kind.change(servers)));
        repeat(&mut before, performed);
        for (_, violation) in run.other_violations.iter().filter(|(line, _)| *line == number) {
            results.push(format!("violates {}: {}", violation.property, violation.why));
        }
        if let Some(violation) = &run.violation
            && last == Some(number)
            && run.other_violations.iter().all(|(_, other)| other != violation)
        {
            results.push(format!("VIOLATED {}: {}", violation.property, violation.why));
        }
        let results = results.iter().flat_map(|result| [kind.prefix(), result, "\n"]);
        [line, "\n"].into_iter().chain(results).collect()
    })
}

/// Performs actions of a run again, except one that failed an assertion.
fn repeat(cluster: &mut Cluster, performed: &[Performed]) {
    for Performed { action, parameters, observed, .. } in performed {
        if observed.violation.as_ref().is_none_or(|found| found.property != ASSERTIONS) {
            // The action was possible in the run.
            let _ = cluster.perform(parameters, action);
        }
    }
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
    write_script(setup, actions, violated, &Properties::default())
}

/// Returns the text of a scenario whose actions lead to a violation, in a run with these properties.
///
/// If the violation stems from a formula, the scenario carries their text. It expects the violation
/// if it can name the property, which excludes the Rust types of `properties`.
pub fn script_with(
    setup: &Setup,
    actions: &[Action],
    violated: &str,
    properties: &Properties,
) -> String {
    let is_formula = properties.formulas().any(|formula| formula.name() == violated);
    if properties.text().is_some() && (is_formula || violated == EVALUATION) {
        return write_script(setup, actions, is_formula.then_some(violated), properties);
    }
    let built_in = crate::property_names().find(|known| *known == violated);
    script(setup, actions, built_in.filter(|name| !properties.contains(name)))
}

/// Returns the text of a scenario with a comment and more actions at its end. It loses its record,
/// which would lack these actions.
pub fn continued(text: &str, comment: &str, actions: &[Action]) -> String {
    let mut lines = Vec::new();
    for line in text.lines().filter(|line| !is_record(line)) {
        if script_of(line) == END && !actions.is_empty() {
            lines.push(format!("# {comment}"));
            lines.extend(actions.iter().map(Action::to_string));
        }
        lines.push(line.to_owned());
    }
    lines.join("\n") + "\n"
}

fn write_script(
    setup: &Setup,
    actions: &[Action],
    violated: Option<&str>,
    properties: &Properties,
) -> String {
    let version = Version::needed(setup, properties.text().is_some(), None);
    let first = [version.to_string(), setup.to_string()];
    let heading = first.into_iter().chain(carried::lines(properties));
    let actions = actions.iter().map(Action::to_string);
    let violated = violated.map(|property| format!("expect violated {property}"));
    let lines = heading.chain(actions).chain(violated).chain([END.to_owned()]);
    lines.map(|line| line + "\n").collect()
}
