//! The disk of one server.

use crate::{Log, Write};
use quorate_core::{AbstractAction, Durable, PendingWrite, ServerId, Term};
use std::collections::VecDeque;

/// A disk: its durable content and the pending writes. Writes become durable in the order in which
/// they were issued. A crash keeps any number of the oldest pending writes and loses the others.
///
/// Each pending write carries its abstract action. This adds no states to the exhaustive check,
/// because the action follows from the write and the content before it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Disk {
    /// The durable term.
    pub term: Term,
    /// The durable vote.
    pub voted_for: Option<ServerId>,
    /// The durable log.
    pub log: Log,
    /// The pending writes, the oldest first.
    pub pending_writes: VecDeque<Write>,
}

impl Disk {
    /// Issues a write after all earlier ones.
    pub fn issue(&mut self, write: Write) {
        self.pending_writes.push_back(write);
    }

    /// Makes the oldest `count` pending writes durable. Returns their abstract actions in order.
    pub fn sync(&mut self, count: usize) -> Vec<AbstractAction> {
        let finished = self.pending_writes.drain(..count.min(self.pending_writes.len()));
        let mut actions = Vec::with_capacity(count);
        for write in finished {
            self.term = write.term;
            self.voted_for = write.voted_for;
            match write.snapshot {
                Some(snapshot) => self.log = Log::from(snapshot),
                None => self.log.replace_after(write.truncate_to, &write.entries),
            }
            actions.push(write.action);
        }
        actions
    }

    /// Makes the oldest `keep` pending writes durable and loses the others, as a crash does.
    /// Returns the abstract actions of the durable ones in order.
    pub fn crash(&mut self, keep: usize) -> Vec<AbstractAction> {
        let actions = self.sync(keep);
        self.pending_writes.clear();
        actions
    }

    /// Returns the disk after all pending writes.
    pub fn settled(&self) -> Disk {
        let mut disk = self.clone();
        disk.sync(disk.pending_writes.len());
        disk
    }

    /// Returns the durable state that the server knows if every finished write was reported to it.
    pub fn confirmed(&self) -> Durable {
        // An entry that a pending write will remove no longer counts as durable.
        let untouched = self.pending_writes.iter().map(|write| write.truncate_to).min();
        let length = self.log.last_index();
        Durable {
            term: self.term,
            voted_for: self.voted_for,
            index: untouched.map_or(length, |limit| limit.min(length)),
        }
    }

    /// Returns the pending writes as the server remembers them.
    pub fn remembered(&self) -> VecDeque<PendingWrite> {
        let remembered = |write: &Write| PendingWrite {
            truncate_to: write.truncate_to,
            length: write.last_index(),
            term: write.term,
            voted_for: write.voted_for,
        };
        self.pending_writes.iter().map(remembered).collect()
    }
}
