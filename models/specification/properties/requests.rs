//! Properties of client requests.

use super::application::newly_committed;
use super::text::entry;
use super::{Check, Clause, Facts, Property, Requests, ServerChange, Verdict};
use crate::scenario::describe::outcome_in_words;
use quorate_cluster::{Command, Entry, Server, Waiting, WaitingKind};
use quorate_core::{Index, Outcome, Payload, Reply, RequestId, Role};

const FILE: &str = "models/specification/properties/requests.rs";

/// Every request gets exactly one answer, and it is correct, unless the server crashes.
///
/// - The answer must fit the kind of request, and the request must be waiting at this server.
/// - *Written* at an index means that the command is committed and applied there.
/// - *Not leader* and *busy* mean that the command is not in the server's log.
/// - A leader knows all requests that it has accepted and not answered.
#[derive(Clone, Copy, Debug)]
pub struct OneOutcome;

impl Property for OneOutcome {
    const NAME: &'static str = "OneOutcome";
    const CITATION: &'static str = "[Ongaro14 §6.3]";
    const READING: &'static str =
        "Every request gets exactly one correct answer, unless its server crashes.";
    const BROKEN_BY: &'static str = "\
        answering a write when another entry is committed in its place, by forgetting requests at \
        the end of a leadership, and by denying an effect that is still possible";
    const FILE: &'static str = FILE;
    const END_TO_END: bool = true;
    const CLAUSE: Option<Clause> = Some(Clause::Facts(waiting_requests_are_known));
    const CHECKS: &'static [Check] =
        &[Check::clause::<Self>(), Check::ServerAndFacts { of: answers, holds: answers_are_true }];
}

fn waiting_requests_are_known(server: &Server, facts: &Facts<'_>) -> Verdict {
    let (id, known, mut waiting) = (server.state.id, requests_known(server), 0);
    for (request, wait) in facts.clients.waiting.iter().filter(|(_, wait)| wait.server == id) {
        if !knows(server, *request, wait.kind) {
            return Err(format!("{request} is waiting, but {id} does not know it"));
        }
        waiting += 1;
    }
    if known > waiting {
        return Err(format!("{id} knows {known} requests, but {waiting} are waiting there"));
    }
    Ok(())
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
            let must_see = before.history.commit_index();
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

/// Returns the number of waiting requests that a server knows.
fn requests_known(server: &Server) -> usize {
    match &server.state.role {
        Role::Leader(leader) => leader.writes.len() + leader.reads.len(),
        Role::Follower(_) | Role::Candidate(_) => 0,
    }
}

/// Returns whether a server knows a request. The requests are sorted by id.
fn knows(server: &Server, request: RequestId, kind: WaitingKind) -> bool {
    let Role::Leader(leader) = &server.state.role else { return false };
    match kind {
        WaitingKind::Write => {
            let place = leader.writes.binary_search_by_key(&request, |write| write.request);
            let write = place.ok().and_then(|place| leader.writes.get(place));
            write.is_some_and(|write| {
                is_command_of(server.state.log.get(write.index), request)
                    && write.index > server.state.last_applied
            })
        }
        WaitingKind::Read { .. } => {
            leader.reads.binary_search_by_key(&request, |read| read.request).is_ok()
        }
    }
}

/// Returns whether an entry has the command of a request.
fn is_command_of(entry: Option<&Entry>, request: RequestId) -> bool {
    entry.is_some_and(|entry| entry.payload == Payload::Command(Command(request.0)))
}

/// Checks that an answer belongs to a waiting request and is correct.
fn answer_is_true(
    change: &ServerChange<'_>,
    before: &Facts<'_>,
    after: &Facts<'_>,
    reply: &Reply,
) -> Verdict {
    let (state, Reply { request, outcome }) = (&change.after.state, reply);
    let id = state.id;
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
    const END_TO_END: bool = true;
    const CHECKS: &'static [Check] =
        &[Check::ServerAndFacts { of: commits, holds: commands_come_from_clients }];
}

fn commits(change: &ServerChange<'_>) -> bool {
    newly_committed(change).next().is_some()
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
