//! Finds the first wrong reply of a run, and its cause.
//!
//! The right reply comes from a fresh instance that has only applied the log. If a server has
//! replied otherwise, more replays tell the causes apart: with the same input, and through the same
//! snapshots.

use crate::failure::{Fault, Finding};
use crate::observed::{Call, Journal, Observation};
use crate::{Check, Checkable, Report};
use quorate_core::Index;
use quorate_peers::encoding::{MAX_REPLY, MAX_REQUEST, read_back};
use quorate_peers::forwarding::Wire;
use std::collections::BTreeMap;
use std::fmt::Debug;

/// The number of replays that must agree before a state machine counts as deterministic.
const REPLAYS: usize = 30;

/// The longest text of a value in a failure, in characters.
const SHOWN: usize = 500;

fn shown(value: &impl Debug) -> String {
    let text = format!("{value:?}");
    match text.char_indices().nth(SHOWN) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text,
    }
}

/// Checks that another server would receive an equal value.
pub(crate) fn survives<T: Wire + PartialEq + Debug>(
    kind: &str,
    value: &T,
    limit: usize,
) -> Result<(), String> {
    match read_back(value, limit) {
        Ok((copy, _)) if copy == *value => Ok(()),
        Ok((copy, _)) => Err(format!("the {kind} {} decodes as {}", shown(value), shown(&copy))),
        Err(error) => Err(format!("the {kind} {} {error}", shown(value))),
    }
}

/// The committed commands of a run, and a source of fresh instances.
struct Reference<'a, M: Checkable> {
    new: &'a dyn Fn() -> M,
    log: BTreeMap<Index, &'a M::Command>,
}

/// Checks a run, and adds it to the report.
pub(crate) fn judge<M: Checkable>(
    check: &Check<'_, M>,
    journal: &Journal<M>,
    report: &mut Report,
) -> Result<(), Finding> {
    let commands = journal.observations.iter().filter_map(|seen| match &seen.call {
        Call::Command(command) => Some((seen.index, command)),
        Call::Query(_) => None,
    });
    let reference = Reference { new: &*check.new, log: commands.collect() };
    // One replay serves all commands. Each query needs its own, because it might change the state.
    let mut machine = (reference.new)();
    let apply = |(index, command): (&Index, &&M::Command)| (*index, machine.apply(*index, command));
    let replies: BTreeMap<Index, M::Reply> = reference.log.iter().map(apply).collect();
    for seen in &journal.observations {
        let expected = match &seen.call {
            Call::Command(_) => replies.get(&seen.index).cloned(),
            Call::Query(query) => {
                survives("query", query, MAX_REQUEST).map_err(|why| (Fault::Encoding, why))?;
                reference.replay(seen, &[])
            }
        };
        survives("reply", &seen.reply, MAX_REPLY).map_err(|why| (Fault::Encoding, why))?;
        if let Some(expected) = expected.filter(|expected| *expected != seen.reply) {
            return Err(reference.explain(seen, &expected));
        }
    }
    report.seeds += 1;
    report.replies += journal.observations.len() as u64;
    report.crashes += journal.crashes;
    report.restores += journal.restores;
    journal.finding.clone().map_or(Ok(()), Err)
}

impl<M: Checkable> Reference<'_, M> {
    /// Returns the reply of a fresh instance to an observed call. Its state passes through a snapshot
    /// at each of these indices. Returns `None` if one of them fails.
    fn replay(&self, seen: &Observation<M>, snapshots: &[Index]) -> Option<M::Reply> {
        let (mut machine, mut reply) = ((self.new)(), None);
        for (index, command) in self.log.range(..=seen.index) {
            reply = Some(machine.apply(*index, command));
            if snapshots.contains(index) {
                let mut data = Vec::new();
                machine.freeze()?(&mut data).ok()?;
                machine = (self.new)();
                machine.replace(M::read(&mut &data[..]).ok()?);
            }
        }
        match &seen.call {
            Call::Command(_) => reply,
            Call::Query(query) => Some(machine.query(query)),
        }
    }

    fn explain(&self, seen: &Observation<M>, expected: &M::Reply) -> Finding {
        let differs = |snapshots| {
            (0..REPLAYS).any(|_| self.replay(seen, snapshots).as_ref() != Some(expected))
        };
        let fault = if differs(&[]) {
            Fault::Nondeterminism
        } else if differs(&seen.restored_at) {
            Fault::Snapshot
        } else {
            Fault::NotLinearizable
        };
        let call = match &seen.call {
            Call::Command(command) => format!("the command {} at", shown(command)),
            Call::Query(query) => format!("the query {} after", shown(query)),
        };
        let (server, index) = (seen.server + 1, seen.index);
        let restored = seen.restored_at.last().filter(|_| fault == Fault::Snapshot);
        let restored = restored.map(|at| format!(", restored from a snapshot at index {at},"));
        let details = format!(
            "n{server}{} replied to {call} index {index}\n  with     {}\n  expected {}",
            restored.unwrap_or_default(),
            shown(&seen.reply),
            shown(expected)
        );
        (fault, details)
    }
}
