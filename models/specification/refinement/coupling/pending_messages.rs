//! The coupling predicate for pending writes, and for the messages that a server sends after them.

use super::text::{as_disk, entries};
use crate::abstract_protocol::{Abstract, ensure};
use quorate_cluster::notation::Written;
use quorate_cluster::{Command, Disk, Server, Write};
use quorate_core::{AbstractAction, Index, Role, ServerId, ServerSet};

pub(super) fn pending_writes_refine(
    state: &Abstract<Command>,
    server: &Server,
) -> Result<(), String> {
    // Without pending writes, the other predicates imply this one.
    if server.disk.pending_writes.is_empty() {
        return Ok(());
    }
    let id = server.state.id;
    let mut later = relevant_part(state, server);
    let mut disk = server.disk.clone();
    for write in &server.disk.pending_writes {
        let performed = later.perform(&write.action, None);
        let action = Written(&write.action);
        performed.map_err(|why| format!("a pending write of {id}: {action}: {why}"))?;
        disk.sync(1);
        write_performs_its_action(&later, id, &disk, write)?;
    }
    writes_lead_to_memory(&later, server)?;
    pending_messages_are_true(&mut later, server)
}

/// Returns the part of the abstract state that the pending writes of a server can read or change.
fn relevant_part(state: &Abstract<Command>, server: &Server) -> Abstract<Command> {
    let id = server.state.id;
    let mut part = Abstract::new(state.founders, ServerSet::EMPTY);
    if let Some(node) = state.nodes.get(&id) {
        part.nodes.insert(id, node.clone());
    }
    let pending_writes = server.disk.pending_writes.iter();
    for term in pending_writes.map(|write| write.term).chain([server.state.current_term]) {
        if let Some(candidate) = state.voted.get(&(term, id)) {
            part.voted.insert((term, id), *candidate);
        }
        if let Some(index) = state.acked.get(&(term, id)) {
            part.acked.insert((term, id), *index);
        }
        if let Some(leader) = state.leaders.get(&term) {
            part.leaders.insert(term, leader.clone());
        }
        for candidate in state.nodes.keys().copied() {
            if let Some(log) = state.candidates.get(&(term, candidate)) {
                part.candidates.insert((term, candidate), log.clone());
            }
        }
    }
    part
}

/// Checks that a write has the effect of its abstract action.
fn write_performs_its_action(
    later: &Abstract<Command>,
    id: ServerId,
    disk: &Disk,
    write: &Write,
) -> Result<(), String> {
    let Some(node) = later.nodes.get(&id) else { return Err(format!("there is no server {id}")) };
    let voted = later.voted.get(&(node.term, id)).copied();
    let log = disk.log.entries();
    let held = (disk.term, disk.voted_for, &*log);
    ensure(held == (node.term, voted, &node.log[..]), || {
        let (action, held) = (Written(&write.action), as_disk(&log, disk.term, disk.voted_for));
        let wanted = as_disk(&node.log, node.term, voted);
        format!("a pending write of {id}: {action}: it leads to {held}, not {wanted}")
    })
}

/// Checks that the pending writes lead to the state in memory.
fn writes_lead_to_memory(later: &Abstract<Command>, server: &Server) -> Result<(), String> {
    let Server { state: server, .. } = server;
    let id = server.id;
    let Some(node) = later.nodes.get(&id) else { return Err(format!("there is no server {id}")) };
    ensure(node.term == server.current_term && node.log == *server.log.entries(), || {
        let (term, log) = (node.term, entries(&node.log));
        format!("the pending writes of {id} lead to term {term} and the log {log}")
    })?;
    let voted = later.voted.get(&(node.term, id)).copied();
    ensure(voted == server.voted_for, || {
        let (voted, vote) = (Written(&voted), Written(&server.voted_for));
        format!("the pending writes of {id} lead to vote {voted}, not {vote}")
    })
}

/// Checks that the messages which a server sends after its writes state facts.
fn pending_messages_are_true(later: &mut Abstract<Command>, server: &Server) -> Result<(), String> {
    let Server { state: server, .. } = server;
    let (id, term) = (server.id, server.current_term);
    let last = server.log.last_index();
    match &server.role {
        // The server will ask for votes with its current log.
        Role::Candidate(_) => {
            let standing = later.candidates.get(&(term, id)).map(Vec::as_slice);
            ensure(standing == Some(&*server.log.entries()), || {
                let standing = standing.map_or_else(|| "no log".to_owned(), entries);
                format!("candidate {id} of term {term} will ask for votes with {standing}")
            })
        }
        // The server will count its own whole log.
        Role::Leader(_) => {
            let acked = later.acked_index(term, id);
            ensure(acked == last, || {
                format!("leader {id} will have acknowledged index {acked}, not {last}")
            })
        }
        // The server will acknowledge its verified entries.
        Role::Follower(follower) => {
            let index = follower.verified.min(last);
            if index == Index::ZERO {
                return Ok(());
            }
            let acknowledge =
                AbstractAction::Replicate { server: id, term, previous: index, last: index };
            let performed = later.perform(&acknowledge, None);
            performed.map_err(|why| format!("{id} will acknowledge index {index}: {why}"))
        }
    }
}
