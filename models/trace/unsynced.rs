//! Finds the writes that would have let a refused step pass, if they had been synced.
//!
//! A guard sees only what is durable. Its reason, such as "not a candidate", would otherwise
//! contradict the states that the reader has just seen in the trace.

use crate::logs::{Log, Logs};
use crate::server::{Server, Stored, Write};
use crate::step::Step;
use quorate_core::{Index, ServerId, Term};

/// What a step needs of a disk.
enum Need {
    Vote {
        term: Term,
        candidate: ServerId,
    },
    /// This log, or a longer one, in this term.
    Entries {
        term: Term,
        log: Log,
    },
}

impl Need {
    fn is_met_by(&self, stored: Stored, logs: &Logs) -> bool {
        match *self {
            Need::Vote { term, candidate } => stored.term == term && stored.vote == Some(candidate),
            Need::Entries { term, log } => stored.term == term && logs.is_prefix(log, stored.log),
        }
    }

    fn describe(&self, logs: &Logs) -> String {
        match *self {
            Need::Vote { .. } => "voted".into(),
            Need::Entries { log, .. } => format!("took index {}", logs.last_index(log)),
        }
    }
}

/// Describes each such write. `led` returns the log of the leader of a term.
pub(crate) fn explain(
    actor: ServerId,
    step: &Step,
    rule: &str,
    servers: &[Server],
    logs: &Logs,
    led: impl Fn(Term) -> Log,
) -> Vec<String> {
    let entries = |term, index: Index| {
        let log = logs.prefix(led(term), index);
        (logs.last_index(log) == index).then_some(Need::Entries { term, log })
    };
    let need = match *step {
        Step::Lead { term, .. } => Some(Need::Vote { term, candidate: actor }),
        Step::SendVote { term, candidate } => Some(Need::Vote { term, candidate }),
        Step::Commit { term, index, .. } | Step::SendAck { term, index } => entries(term, index),
        _ => None,
    };
    let Some(need) = need else { return Vec::new() };

    let concerned = |server: &&Server| match rule {
        "become_leader.votes_are_a_quorum"
        | "commit.acknowledgers_are_a_quorum"
        | "DeclaredQuorum" => true,
        "become_leader.is_candidate" | "VoteIsDurable" | "AckIsDurable" => server.id == actor,
        _ => false,
    };
    servers.iter().filter(concerned).filter_map(|server| of(server, &need, logs)).collect()
}

fn of(server: &Server, need: &Need, logs: &Logs) -> Option<String> {
    if need.is_met_by(server.disk, logs) {
        return None;
    }
    let meets = |write: &&Write| need.is_met_by(write.stored, logs);
    let (write, fate) = match server.pending.iter().find(meets) {
        Some(write) => (write, "has not synced that".to_owned()),
        None => {
            let (line, writes) = &server.lost;
            (writes.iter().find(meets)?, format!("restarted in line {line} before a sync"))
        }
    };
    Some(format!("{} {} in line {}, but {fate}", server.id, need.describe(logs), write.line))
}
