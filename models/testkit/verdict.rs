//! Finds the first wrong reply of a run. The right one comes from the [`Reference`].

use crate::failure::{Fault, Finding};
use crate::observed::{Call, Journal, Observation};
use crate::reference::Reference;
use crate::values::{is_same, shown, survives};
use crate::{Check, Checkable, Report};
use quorate_peers::encoding::{MAX_REPLY, MAX_REQUEST};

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
    let replies = reference.replies();
    for seen in &journal.observations {
        let expected = match &seen.call {
            Call::Command(_) => replies.get(&seen.index).cloned(),
            Call::Query(query) => {
                survives("query", query, MAX_REQUEST).map_err(|why| (Fault::Encoding, why))?;
                reference.reply(seen)
            }
        };
        survives("reply", &seen.reply, MAX_REPLY).map_err(|why| (Fault::Encoding, why))?;
        if let Some(expected) = expected.filter(|expected| !is_same(expected, &seen.reply)) {
            return Err(explain(&reference, seen, &expected));
        }
    }
    report.seeds += 1;
    report.replies += journal.observations.len() as u64;
    report.crashes += journal.crashes;
    report.restores += journal.restores;
    journal.finding.clone().map_or(Ok(()), Err)
}

/// Describes a wrong reply, and its cause.
fn explain<M: Checkable>(
    reference: &Reference<'_, M>,
    seen: &Observation<M>,
    expected: &M::Reply,
) -> Finding {
    let (fault, advice) = reference.cause(seen, expected);
    let call = match &seen.call {
        Call::Command(command) => format!("the command {} at", shown(command)),
        Call::Query(query) => format!("the query {} after", shown(query)),
    };
    let restored = match seen.restored_at.last() {
        Some(at) if fault == Fault::Snapshot => {
            format!(", restored from a snapshot at index {at},")
        }
        _ => String::new(),
    };

    let mut details = format!(
        "n{}{restored} replied to {call} index {}\n  with     {}\n  expected {}",
        seen.server + 1,
        seen.index,
        shown(&seen.reply),
        shown(expected)
    );
    if let Some(advice) = advice {
        details += &format!("\n{advice}");
    }
    (fault, details)
}
