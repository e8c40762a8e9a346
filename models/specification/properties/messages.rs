//! The property that servers send only valid messages.

use super::{Check, Property, ServerChange, Verdict};
use crate::scenario::describe::refusal_in_words;
use crate::subject::Subject;
use quorate_core::Event;

const FILE: &str = "models/specification/properties/messages.rs";

/// No server receives a message that the protocol makes impossible.
///
/// The core refuses messages that no correct server sends: from a second leader of a term, with
/// entries that would replace committed ones, or as a reply to a request that was never made. All
/// servers of a cluster under test run the core, so a refusal is an early sign of a bug. It also
/// shows that the rules of refusal accept all correct messages.
#[derive(Clone, Copy, Debug)]
pub struct NoRefusal;

impl Property for NoRefusal {
    const NAME: &'static str = "NoRefusal";
    const CITATION: &'static str = "[Ongaro14 §2.1]";
    const READING: &'static str = "No server receives a message that no correct server sends.";
    const BROKEN_BY: &'static str = "\
        a server that sends a message before its write is durable, by two leaders of one term, \
        and by a reply to another request";
    const FILE: &'static str = FILE;
    const SUBJECT: Option<Subject> = Some(Subject::FOLLOWER);
    const CHECKS: &'static [Check] = &[Check::Server(refuses_nothing)];
}

fn refuses_nothing(change: &ServerChange<'_>) -> Verdict {
    for event in change.events {
        if let Event::Refused { from, why } = event {
            let state = &change.after.state;
            let id = state.id;
            let term = state.current_term;
            let why = refusal_in_words(*why);
            return Err(format!("{id} in term {term} refused a message from {from}: {why}"));
        }
    }
    Ok(())
}
