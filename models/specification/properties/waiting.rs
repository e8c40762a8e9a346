//! The local property that servers lose no request.

use super::requests::is_command_of;
use super::{Check, Clause, Facts, Property, ServerChange, Verdict};
use crate::subject::Subject;
use quorate_cluster::{Server, WaitingKind};

/// A server keeps each request until it answers, and answers before it leaves its term or office.
///
/// Clients cannot tell a lost request from a slow one, so this is a rule for servers. Only its rule
/// for leaders reads where the requests are kept.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct RequestsKept;

impl Property for RequestsKept {
    const NAME: &'static str = "RequestsKept";
    const CITATION: &'static str = "[Ongaro14 §6.2]";
    const READING: &'static str =
        "A server keeps each request until it answers, at the latest when its term ends.";
    const BROKEN_BY: &'static str = "dropping a request without an answer, and by forgetting requests at the end of a leadership";
    const FILE: &'static str = "models/specification/properties/waiting.rs";
    const SUBJECT: Option<Subject> = Some(Subject::ANSWER);
    const CLAUSE: Option<Clause> = Some(Clause::Facts(leader_knows_its_requests));
    const CHECKS: &'static [Check] =
        &[Check::clause::<Self>(), Check::ServerAndFacts { of: moves_on, holds: nothing_waits }];
}

fn leader_knows_its_requests(Server { state, .. }: &Server, facts: &Facts<'_>) -> Verdict {
    let id = state.id;
    let Some(leader) = state.role.leader() else { return Ok(()) };

    let mut writes = 0;
    for (request, wait) in facts.clients.waiting.iter().filter(|(_, wait)| wait.server == id) {
        // The queues are sorted by id, unless followers forward their reads.
        let is_known = match wait.kind {
            WaitingKind::Write => {
                writes += 1;
                let place = leader.writes.binary_search_by_key(request, |write| write.request);
                let index = place.map(|place| leader.writes[place].index);
                index.is_ok_and(|index| {
                    is_command_of(state.log.get(index), *request) && index > state.last_applied
                })
            }
            WaitingKind::Read { .. } => {
                leader.reads.binary_search_by_key(request, |read| read.request).is_ok()
                    || leader.reads.iter().any(|read| read.request == *request)
            }
        };
        if !is_known {
            return Err(format!("{request} is waiting, but {id} does not know it"));
        }
    }

    // The leader holds each waiting write, so a greater count means that it holds another one.
    match leader.writes.len() {
        held if held > writes => {
            Err(format!("{id} holds {held} writes, but {writes} are waiting there"))
        }
        _ => Ok(()),
    }
}

/// Returns whether a server leaves its term or its office. A crash ends its requests anyway.
fn moves_on(ServerChange { before, after, restarted, .. }: &ServerChange<'_>) -> bool {
    let steps_down = before.state.role.is_leader() && !after.state.role.is_leader();
    !restarted && (steps_down || before.state.current_term != after.state.current_term)
}

fn nothing_waits(change: &ServerChange<'_>, _: &Facts<'_>, after: &Facts<'_>) -> Verdict {
    let id = change.before.state.id;
    let term = change.before.state.current_term;
    let Some((request, _)) = after.clients.waiting.iter().find(|(_, wait)| wait.server == id)
    else {
        return Ok(());
    };

    Err(match change.after.state.current_term == term {
        true => format!("{request} is still waiting at {id}, which no longer leads"),
        false => format!("{request} is still waiting at {id}, which has left term {term}"),
    })
}
