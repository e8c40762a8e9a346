//! Properties of logs.

use super::text::{common_prefix, entry_at, equal_up_to, last_same_term};
use super::{Check, Clause, Property, Replica, Replicas, ServerChange, Verdict};
use crate::rules;
use crate::subject::Subject;
use quorate_cluster::{Committed, Log, Server};
use quorate_core::{Index, Role, ServerId};

const FILE: &str = "models/specification/properties/logs.rs";

/// A leader never removes or replaces entries of its log.
///
/// Followers copy the leader's log. A server that learns of a newer term is no longer leader, so it
/// may replace entries in the same step.
#[derive(Clone, Copy, Debug)]
pub struct LeaderAppendOnly;

impl Property for LeaderAppendOnly {
    const NAME: &'static str = "LeaderAppendOnly";
    const CITATION: &'static str = "[Ongaro14 §3.5]";
    const READING: &'static str = "A leader only appends to its log.";
    const BROKEN_BY: &'static str = "a leader that accepts AppendEntries of its own term";
    const FILE: &'static str = FILE;
    const SUBJECT: Option<Subject> = Some(Subject::LEADER);
    const END_TO_END: bool = true;
    const CHECKS: &'static [Check] = &[Check::Server(leaders_only_append)];
}

fn leaders_only_append(change: &ServerChange<'_>) -> Verdict {
    let before = &change.before.state;
    let after = &change.after.state;
    let is_in_own_term = matches!(before.role, Role::Leader(_))
        && before.current_term == after.current_term
        && !change.restarted;
    if !is_in_own_term || equal_up_to(&before.log, &after.log, before.log.last_index()) {
        return Ok(());
    }

    let index = common_prefix(&before.log, &after.log).next();
    Err(format!(
        "{}, leader of term {}, had {} at index {index} and now has {}",
        before.id,
        before.current_term,
        entry_at(&before.log, index),
        entry_at(&after.log, index),
    ))
}

/// If two logs have an entry of the same term at the same index, they are equal up to that index.
///
/// So AppendEntries needs to compare only the previous entry. The property holds for all volatile
/// and durable logs.
#[derive(Clone, Copy, Debug)]
pub struct LogMatching;

impl Property for LogMatching {
    const NAME: &'static str = "LogMatching";
    const CITATION: &'static str = "[Ongaro14 §3.5]";
    const READING: &'static str =
        "Two logs with an entry of the same term at the same index are equal up to it.";
    const BROKEN_BY: &'static str =
        "taking entries without comparing the previous term, and by two leaders of one term";
    const FILE: &'static str = FILE;
    const SUBJECT: Option<Subject> = Some(Subject::FOLLOWER);
    const END_TO_END: bool = true;
    const CLAUSE: Option<Clause> = Some(Clause::Replicas(logs_match));
    const CHECKS: &'static [Check] = &[Check::clause::<Self>()];
}

/// Compares each pair of logs once, including the two logs of one server.
fn logs_match(servers: Replicas<'_>, _: &[Committed]) -> Verdict {
    for (place, server) in servers.iter().enumerate() {
        for (own, log) in logs(server).enumerate() {
            logs(server).skip(own + 1).try_for_each(|other| match_logs(log, other))?;
            for other in servers.iter().skip(place + 1) {
                logs(other).try_for_each(|other| match_logs(log, other))?;
            }
        }
    }
    Ok(())
}

/// A log with its server and its kind.
type NamedLog<'a> = (ServerId, &'static str, &'a Log);

fn volatile(server: Replica<'_>) -> NamedLog<'_> {
    (server.id, "volatile", server.log)
}

fn durable(server: Replica<'_>) -> NamedLog<'_> {
    (server.id, "durable", server.durable_log)
}

/// Returns the volatile log of a server, and the durable one if it differs.
fn logs(server: Replica<'_>) -> impl Iterator<Item = NamedLog<'_>> {
    let differs = server.log != server.durable_log;
    [Some(volatile(server)), differs.then(|| durable(server))].into_iter().flatten()
}

/// Checks that two logs match.
fn match_logs(one: NamedLog<'_>, other: NamedLog<'_>) -> Verdict {
    let (id, kind, log) = one;
    let (other_id, other_kind, other_log) = other;

    // Logs that are equal up to the last such index are also equal up to each earlier one.
    let last_match = last_same_term(log, other_log);
    if last_match == Index::ZERO || equal_up_to(log, other_log, last_match) {
        return Ok(());
    }

    let index = common_prefix(log, other_log).next();
    Err(format!(
        "the {kind} log of {id} and the {other_kind} log of {other_id} both have an entry of term {} \
         at index {last_match}, but at index {index} the first has {} and the second {}",
        log.term_at(last_match).unwrap_or_default(),
        entry_at(log, index),
        entry_at(other_log, index),
    ))
}

/// Terms never decrease along a log, and none is zero or later than the term of the server.
///
/// Elections compare only the last entries of logs, and a rejected leader skips whole terms. Both
/// depend on this order.
#[derive(Clone, Copy, Debug)]
pub struct LogTerms;

impl Property for LogTerms {
    const NAME: &'static str = "LogTerms";
    const CITATION: &'static str = "[Ongaro14 §3.5]";
    const READING: &'static str =
        "Terms never decrease along a log and never exceed the server's term.";
    const BROKEN_BY: &'static str = "\
        entries from a leader of an older term, and by a disk that stores entries without their \
        term";
    const FILE: &'static str = FILE;
    const SUBJECT: Option<Subject> = Some(Subject::LEADER);
    const CLAUSE: Option<Clause> = Some(Clause::Server(log_terms_are_ordered));
    const CHECKS: &'static [Check] = &[Check::clause::<Self>()];
}

fn log_terms_are_ordered(server: &Server, _: &[Committed]) -> Verdict {
    let replica = Replica::of(server);
    let logs =
        [(volatile(replica), server.state.current_term), (durable(replica), server.disk.term)];

    for ((id, kind, log), newest) in logs {
        if !rules::terms_are_ordered(log, newest) {
            let snapshot = Some(log.snapshot().last.term.0).filter(|term| *term > 0);
            let terms =
                snapshot.into_iter().chain(log.indexed_entries().map(|(_, entry)| entry.term.0));
            let terms: Vec<u64> = terms.collect();
            return Err(format!(
                "the {kind} log of {id} in term {newest} has entries of the terms {terms:?}"
            ));
        }
    }
    Ok(())
}
