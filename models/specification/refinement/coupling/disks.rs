//! Coupling predicates for disks and for the pending writes that servers track.

use super::text::{different_entries, different_logs};
use crate::abstract_protocol::{Abstract, ensure};
use quorate_cluster::notation::{Notation, Written};
use quorate_cluster::{Command, Server};
use quorate_core::{Durable, Index};

pub(crate) fn nodes_are_disks(
    state: &Abstract<Command>,
    Server { state: server, disk }: &Server,
) -> Result<(), String> {
    let id = server.id;
    let Some(node) = state.nodes.get(&id) else { return Err(format!("there is no server {id}")) };
    ensure(node.term == disk.term, || {
        format!(
            "the disk of {id} has term {}, the abstract protocol has term {}",
            disk.term, node.term
        )
    })?;
    ensure(node.log == *disk.log.entries(), || {
        let [log, expected] = different_entries([&disk.log.entries(), &node.log]);
        format!("the disk of {id} has the log {log}, the abstract protocol has {expected}")
    })?;
    let voted = state.voted.get(&(node.term, id)).copied();
    ensure(voted == disk.voted_for, || {
        let (term, vote, voted) = (node.term, Written(&disk.voted_for), Written(&voted));
        format!(
            "the disk of {id} has vote {vote} in term {term}, the abstract protocol has {voted}"
        )
    })
}

pub(super) fn volatile_is_settled(
    _: &Abstract<Command>,
    Server { state: server, disk }: &Server,
) -> Result<(), String> {
    let settled = (!disk.pending_writes.is_empty()).then(|| disk.settled());
    let settled = settled.as_ref().unwrap_or(disk);
    let id = server.id;
    ensure(settled.term == server.current_term, || {
        format!(
            "{id} is in term {}, but its writes lead to term {}",
            server.current_term, settled.term
        )
    })?;
    ensure(settled.voted_for == server.voted_for, || {
        let (vote, settled) = (Written(&server.voted_for), Written(&settled.voted_for));
        format!("{id} has vote {vote}, but its writes lead to {settled}")
    })?;
    ensure(settled.log == server.log, || {
        let [log, settled] = different_logs([&server.log, &settled.log]);
        format!("{id} has the log {log}, but its writes lead to {settled}")
    })
}

pub(super) fn unfinished_is_mirrored(
    _: &Abstract<Command>,
    Server { state: server, disk }: &Server,
) -> Result<(), String> {
    let remembered = server.pending_writes.iter();
    let remembered = remembered.map(|w| (w.truncate_to, w.length, w.term, w.voted_for));
    let issued = disk.pending_writes.iter().map(|write| {
        let length = write.truncate_to.plus(write.entries.len() as u64);
        (write.truncate_to, length, write.term, write.voted_for)
    });
    ensure(remembered.eq(issued), || {
        let remembered = Vec::from_iter(server.pending_writes.iter().cloned()).to_notation();
        let issued = Vec::from_iter(disk.pending_writes.iter().cloned()).to_notation();
        format!(
            "{} remembers the writes {remembered}, but its disk has {issued} pending",
            server.id
        )
    })
}

pub(super) fn confirmed_is_durable(
    _: &Abstract<Command>,
    Server { state: server, disk }: &Server,
) -> Result<(), String> {
    let touched = disk.pending_writes.iter().map(|write| write.truncate_to);
    let index = touched.fold(disk.log.last_index(), Index::min);
    let durable = Durable { term: disk.term, voted_for: disk.voted_for, index };
    ensure(server.durable == durable, || {
        let (counted, durable) = (Written(&server.durable), Written(&durable));
        format!("{} counts {counted} as durable, but it is {durable}", server.id)
    })
}
