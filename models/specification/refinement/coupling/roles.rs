//! Coupling predicates for the roles of servers, and for committed and applied entries.

use super::text::entries;
use crate::abstract_protocol::{Abstract, ensure, logs};
use crate::refinement::message_truth::{is_chosen, leads};
use crate::rules;
use quorate_cluster::notation::{Notation, Written};
use quorate_cluster::{Command, Server};
use quorate_core::{Index, Leader, Role};

pub(super) fn candidate_log_matches(
    state: &Abstract<Command>,
    Server { state: server, .. }: &Server,
) -> Result<(), String> {
    let (id, term) = (server.id, server.current_term);
    let has_durable_vote = server.durable.term == term && server.durable.voted_for == Some(id);
    if !matches!(server.role, Role::Candidate(_)) || !has_durable_vote {
        return Ok(());
    }
    let standing = state.candidates.get(&(term, id)).map(Vec::as_slice);
    ensure(standing == Some(&*server.log.entries()), || {
        let (log, asked) =
            (Written(&server.log), standing.map_or_else(|| "no log".into(), entries));
        format!("candidate {id} of term {term} has the log {log}, but asked for votes with {asked}")
    })
}

pub(super) fn candidate_does_not_lead(
    state: &Abstract<Command>,
    Server { state: server, .. }: &Server,
) -> Result<(), String> {
    let (id, term) = (server.id, server.current_term);
    let leads = state.leaders.get(&term).is_some_and(|leader| leader.server == id);
    ensure(!leads || !matches!(server.role, Role::Candidate(_)), || {
        format!("{id} is a candidate of term {term}, which it leads")
    })
}

pub(super) fn counted_votes_were_cast(
    state: &Abstract<Command>,
    Server { state: server, .. }: &Server,
) -> Result<(), String> {
    let (id, term) = (server.id, server.current_term);
    let votes = match &server.role {
        Role::Candidate(candidate) => candidate.votes,
        Role::Leader(_) => leads(state, id, term)?.votes,
        Role::Follower(_) => return Ok(()),
    };
    let missing = votes.iter().find(|voter| state.voted.get(&(term, *voter)) != Some(&id));
    missing.map_or(Ok(()), |voter| {
        let cast = state.voted.get(&(term, voter)).copied().to_notation();
        Err(format!("{id} counts the vote of {voter} in term {term}, which was for {cast}"))
    })
}

pub(super) fn leader_log_matches(
    state: &Abstract<Command>,
    Server { state: server, .. }: &Server,
) -> Result<(), String> {
    if !matches!(server.role, Role::Leader(_)) {
        return Ok(());
    }
    let leader = leads(state, server.id, server.current_term)?;
    ensure(leader.log == *server.log.entries(), || {
        let (id, log, led) = (server.id, Written(&server.log), entries(&leader.log));
        format!("leader {id} has the log {log}, the abstract protocol has {led}")
    })
}

pub(super) fn first_index_begins_the_term(
    _: &Abstract<Command>,
    Server { state: server, .. }: &Server,
) -> Result<(), String> {
    let Role::Leader(leader) = &server.role else { return Ok(()) };
    let first = server.log.entries().iter().position(|entry| entry.term == server.current_term);
    let first = first.map(|position| Index(position as u64 + 1));
    ensure(first == Some(leader.first_index), || {
        let (id, log) = (server.id, Written(&server.log));
        format!("{id} has the first index {} of its term, but the log {log}", leader.first_index)
    })
}

pub(super) fn reign_begins_with_the_last_change(
    _: &Abstract<Command>,
    Server { state: server, .. }: &Server,
) -> Result<(), String> {
    let (id, Role::Leader(Leader { reign, .. })) = (server.id, &server.role) else { return Ok(()) };
    let begun = logs::reign(&server.log.entries(), server.current_term);
    ensure(begun == *reign, || {
        format!("the reign of leader {id} began at index {begun}, but it counts from {reign}")
    })
}

pub(super) fn joint_configuration_is_pending(
    _: &Abstract<Command>,
    Server { state: server, .. }: &Server,
) -> Result<(), String> {
    let (id, Role::Leader(Leader { reign, .. })) = (server.id, &server.role) else { return Ok(()) };
    // Otherwise, the next step could append entries twice.
    ensure(!rules::is_joint(rules::configuration(server)) || server.commit_index < *reign, || {
        format!("leader {id} has committed index {reign} and still has a joint configuration")
    })
}

pub(super) fn members_are_tracked(
    _: &Abstract<Command>,
    Server { state: server, .. }: &Server,
) -> Result<(), String> {
    let Role::Leader(leader) = &server.role else { return Ok(()) };
    let mut members = rules::members(rules::configuration(server)).iter();
    // A leader counts its own disk for each voter that it does not track.
    let wrong =
        members.find(|member| leader.progress_of(*member).is_some() == (*member == server.id));
    wrong.map_or(Ok(()), |member| {
        Err(format!("leader {} does not track exactly its followers, see {member}", server.id))
    })
}

pub(super) fn next_is_within_reach(
    _: &Abstract<Command>,
    Server { state: server, .. }: &Server,
) -> Result<(), String> {
    let Role::Leader(leader) = &server.role else { return Ok(()) };
    let end = server.log.last_index().next();
    leader.progress.iter().try_for_each(|progress| {
        let (peer, next, counted) = (progress.server, progress.next_index, progress.match_index);
        ensure(counted < next && next <= end, || {
            let id = server.id;
            format!("leader {id} has match index {counted} and next index {next} for {peer}; its log ends before {end}")
        })
    })
}

pub(super) fn match_is_acknowledged(
    state: &Abstract<Command>,
    Server { state: server, .. }: &Server,
) -> Result<(), String> {
    let (id, term) = (server.id, server.current_term);
    let Role::Leader(leader) = &server.role else { return Ok(()) };
    // A leader counts its own disk only for entries of its own term.
    let itself = Some((id, server.durable.index)).filter(|(_, i)| *i >= leader.first_index);
    let others = leader.progress.iter().map(|progress| (progress.server, progress.match_index));
    others.chain(itself).try_for_each(|(peer, index)| {
        let acked = state.acked_index(term, peer);
        ensure(index <= acked, || {
            format!(
                "leader {id} of term {term} counts index {index} for {peer}, which acknowledged {acked}"
            )
        })
    })
}

pub(super) fn verified_is_the_leaders(
    state: &Abstract<Command>,
    Server { state: server, .. }: &Server,
) -> Result<(), String> {
    let (id, term) = (server.id, server.current_term);
    let Role::Follower(follower) = &server.role else { return Ok(()) };
    let verified = follower.verified;
    let Some(leader) = follower.leader else {
        return ensure(verified == Index::ZERO, || {
            format!("{id} has verified index {verified} without a leader of term {term}")
        });
    };
    let leader = leads(state, leader, term)?;
    ensure(logs::agree(&leader.log, &server.log.entries(), verified), || {
        let (log, led) = (Written(&server.log), entries(&leader.log));
        format!(
            "{id} has verified index {verified} of {log}, but the leader of term {term} has {led}"
        )
    })
}

pub(super) fn commit_is_chosen(
    state: &Abstract<Command>,
    Server { state: server, .. }: &Server,
) -> Result<(), String> {
    is_chosen(state, &server.log.entries(), server.commit_index, server.current_term)
        .map_err(|why| format!("the commit index of {} is wrong: {why}", server.id))
}

pub(super) fn last_applied_is_applied(
    state: &Abstract<Command>,
    Server { state: server, .. }: &Server,
) -> Result<(), String> {
    let (id, last) = (server.id, server.last_applied);
    let reached = server.commit_index.min(server.durable.index);
    ensure(last <= reached, || {
        format!("{id} has applied index {last}, but only {reached} is committed and durable")
    })?;
    let mut applied = state.applied.range((id, Index(1))..=(id, last.max(Index(1))));
    server.log.entries().iter().zip(1..=last.0).try_for_each(|(entry, index)| {
        let found = applied.next().filter(|((_, at), _)| at.0 == index);
        let is_applied = found.is_some_and(|(_, applied)| applied.values().any(|a| a == entry));
        ensure(is_applied, || {
            format!("{id} has applied index {last}, but not {} at index {index}", Written(entry))
        })
    })
}
