//! The property that reads are never stale.

use super::requests::{answers, waiting_for};
use super::{Check, Facts, Property, ServerChange, Verdict};
use crate::subject::Subject;
use quorate_cluster::WaitingKind;
use quorate_core::Outcome;

const FILE: &str = "models/specification/properties/reads.rs";

/// A read sees all entries that were committed when the client asked.
///
/// Writes are answered only once they are committed, so reads are linearizable. An entry that
/// only followers have committed counts once a client has been answered from it.
#[derive(Clone, Copy, Debug)]
pub struct ReadNeverStale;

impl Property for ReadNeverStale {
    const NAME: &'static str = "ReadNeverStale";
    const CITATION: &'static str = "[Ongaro14 §6.4]";
    const READING: &'static str =
        "A read sees all entries that were committed when the client asked.";
    const BROKEN_BY: &'static str = "\
        a read without a confirmation by a majority, by a confirmation older than the read, by a \
        read index from before the term's first commit, and by an answer before applying it";
    const FILE: &'static str = FILE;
    const SUBJECT: Option<Subject> = Some(Subject::READ);
    const END_TO_END: bool = true;
    const CHECKS: &'static [Check] =
        &[Check::ServerAndFacts { of: answers, holds: reads_are_fresh }];
}

fn reads_are_fresh(change: &ServerChange<'_>, before: &Facts<'_>, _: &Facts<'_>) -> Verdict {
    let id = change.after.state.id;
    let applied = change.after.state.last_applied;

    for reply in change.replies {
        let Outcome::Readable(index) = reply.outcome else { continue };
        // `OneOutcome` reports an answer to a request that is not waiting.
        let waiting = waiting_for(change, before, reply.request);
        let Some(WaitingKind::Read { must_see }) = waiting.map(|waiting| waiting.kind) else {
            continue;
        };

        // The read index must cover what the client may know, and the state machine must reach it.
        if index < must_see || applied < index {
            return Err(format!(
                "{id} answered read {} for index {index} after applying index {applied}, but index \
                 {must_see} was committed when the client asked",
                reply.request,
            ));
        }
    }
    Ok(())
}
