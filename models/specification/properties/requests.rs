//! End-to-end properties of client requests.

use super::application::commits_or_applies;
use super::text::entry;
use super::{Check, Facts, Property, Requests, ServerChange, Verdict};
use crate::scenario::describe::outcome_in_words;
use crate::subject::Subject;
use quorate_cluster::{Command, Entry, Waiting, WaitingKind};
use quorate_core::{Index, Outcome, Payload, Reply, RequestId};

const FILE: &str = "models/specification/properties/requests.rs";

/// A request gets at most one answer, and it is correct.
///
/// - The answer must fit the kind of request, and the request must be waiting at this server.
/// - *Written* at an index means that the command is committed and applied there.
/// - *Not leader* and *busy* mean that the command is not in the server's log.
///
/// It does not read where a server keeps its requests. [`RequestsKept`](super::RequestsKept) checks
/// that none is lost.
#[derive(Clone, Copy, Debug)]
pub struct OneOutcome;

impl Property for OneOutcome {
    const NAME: &'static str = "OneOutcome";
    const CITATION: &'static str = "[Ongaro14 §6.3]";
    const READING: &'static str = "A request gets at most one answer, and it is correct.";
    const BROKEN_BY: &'static str = "\
        answering a write when another entry is committed in its place, and by denying an effect \
        that is still possible";
    const FILE: &'static str = FILE;
    const SUBJECT: Option<Subject> = Some(Subject::ANSWER);
    const END_TO_END: bool = true;
    const CHECKS: &'static [Check] =
        &[Check::ServerAndFacts { of: answers, holds: answers_are_true }];
}

/// Returns whether a server answered a client.
pub(super) fn answers(change: &ServerChange<'_>) -> bool {
    !change.replies.is_empty()
}

fn answers_are_true(change: &ServerChange<'_>, before: &Facts<'_>, after: &Facts<'_>) -> Verdict {
    let replies = change.replies;
    replies.iter().try_for_each(|reply| answer_is_true(change, before, after, reply))?;

    // Every answer removes one waiting request, unless a request is answered twice.
    let waited = before.clients.waiting.len() + issued(change.requests);
    let waits = after.clients.waiting.len();
    if waited.saturating_sub(waits) == replies.len() {
        return Ok(());
    }

    let twice = replies.iter().enumerate().find(|(place, reply)| {
        replies.iter().take(*place).any(|earlier| earlier.request == reply.request)
    });
    let id = change.after.state.id;
    match twice {
        Some((_, reply)) => Err(format!("{id} answered {} twice", reply.request)),
        None => Err(format!(
            "{id} gave {} answers, but {waits} of {waited} requests are still waiting",
            replies.len(),
        )),
    }
}

/// Returns the state of a request when it was answered. The action itself can have issued it.
pub(super) fn waiting_for(
    change: &ServerChange<'_>,
    before: &Facts<'_>,
    request: RequestId,
) -> Option<Waiting> {
    let known = before.clients.waiting.get(&request).copied();
    let server = change.after.state.id;
    known.or_else(|| match change.requests {
        Requests::Writes(writes) if writes.contains(&request) => {
            Some(Waiting { server, kind: WaitingKind::Write })
        }
        Requests::Read(issued) if issued == request => {
            let must_see = before.history.published_index();
            Some(Waiting { server, kind: WaitingKind::Read { must_see } })
        }
        _ => None,
    })
}

/// Returns the number of requests that clients issued in an action.
const fn issued(requests: Requests<'_>) -> usize {
    match requests {
        Requests::Nothing => 0,
        Requests::Writes(writes) => writes.len(),
        Requests::Read(_) => 1,
    }
}

/// Returns whether an entry has the command of a request.
pub(super) fn is_command_of(entry: Option<&Entry>, request: RequestId) -> bool {
    entry.is_some_and(|entry| entry.payload == Payload::Command(Command(request.0)))
}

/// Checks that an answer belongs to a waiting request and is correct.
fn answer_is_true(
    change: &ServerChange<'_>,
    before: &Facts<'_>,
    after: &Facts<'_>,
    reply: &Reply,
) -> Verdict {
    let state = &change.after.state;
    let Reply { request, outcome } = reply;
    let id = state.id;

    // The answer must end a request of its kind that was waiting at this server.
    let Some(waiting) = waiting_for(change, before, *request) else {
        return Err(format!("{id} answered {request}, which is not waiting"));
    };
    if waiting.server != id {
        return Err(format!("{id} answered {request}, which is waiting at {}", waiting.server));
    }
    if after.clients.waiting.contains_key(request) {
        return Err(format!("{id} answered {request}, which is still waiting"));
    }
    if !waiting.kind.can_end_in(outcome) {
        let kind = if waiting.kind == WaitingKind::Write { "write" } else { "read" };
        let outcome = outcome_in_words(outcome);
        return Err(format!("{id} answered {request}, a {kind}: {outcome}"));
    }

    // What the answer claims must be true.
    match outcome {
        Outcome::Written(index) => {
            let committed = after.history.committed_at(*index).map(|known| &known.entry);
            if !is_command_of(committed, *request) {
                let found = entry(committed);
                return Err(format!(
                    "{id} answered that {request} is written at index {index}, which has {found}"
                ));
            }
            if state.last_applied < *index {
                let applied = state.last_applied;
                return Err(format!(
                    "{id} answered that {request} is written at index {index}, but applied only {applied}"
                ));
            }
        }
        Outcome::NotLeader(_) | Outcome::Busy => {
            for (index, entry) in state.log.indexed_entries() {
                if is_command_of(Some(entry), *request) {
                    return Err(format!(
                        "{id} answered that {request} had no effect, but has it at index {index}"
                    ));
                }
            }
        }
        // `ReadNeverStale` checks reads, and the other two outcomes promise nothing.
        Outcome::Readable(_) | Outcome::Unknown | Outcome::ReadFailed(_) => {}
    }
    Ok(())
}

/// Every committed command comes from a client and is committed at one index only.
///
/// Without this property, a protocol that commits only invented commands would be correct. A client
/// that repeats a request under a new number issues a new command.
#[derive(Clone, Copy, Debug)]
pub struct Integrity;

impl Property for Integrity {
    const NAME: &'static str = "Integrity";
    const CITATION: &'static str = "[Ongaro14 §6.3]";
    const READING: &'static str =
        "Every committed command comes from a client and is committed at one index only.";
    const BROKEN_BY: &'static str =
        "a leader that appends a request twice, and by invented entries";
    const FILE: &'static str = FILE;
    const SUBJECT: Option<Subject> = Some(Subject::COMMAND);
    const END_TO_END: bool = true;
    const CHECKS: &'static [Check] =
        &[Check::ServerAndFacts { of: commits_or_applies, holds: commands_come_from_clients }];
}

fn commands_come_from_clients(
    _: &ServerChange<'_>,
    before: &Facts<'_>,
    after: &Facts<'_>,
) -> Verdict {
    let known = before.history.committed().len();
    let committed = after.history.committed();
    for (place, new) in committed.iter().enumerate().skip(known) {
        let Payload::Command(Command(number)) = new.entry.payload else { continue };
        let index = Index(place as u64).next();

        // A command is the number of its request, and requests count from 1.
        let issued = after.clients.issued;
        if number == 0 || number > issued {
            return Err(format!(
                "command {number} is committed at index {index}, but clients issued only {issued}"
            ));
        }

        let earlier = committed.iter().take(place).zip(1..);
        for (other, first) in earlier {
            if other.entry.payload == new.entry.payload {
                return Err(format!(
                    "command {number} is committed at index {first} and at index {index}"
                ));
            }
        }
    }
    Ok(())
}
