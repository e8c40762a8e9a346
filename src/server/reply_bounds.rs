//! Bounds the reply to each write on the leader, so that its memory can be reserved.
//!
//! The store lacks the entries that are not applied yet. So the leader remembers the longest value
//! that they write, and the largest reply that they leave in a session of a client.

use crate::state_machine::{LogCommand, Machine};
use quorate_core::Index;
use quorate_kv::Reply;
use quorate_peers::forwarding::SessionCommand;
use quorate_runtime::Leadership;
use std::mem;

/// The greatest sizes among some entries, in bytes.
#[derive(Clone, Copy, Default)]
struct Greatest {
    value: usize,
    reply: usize,
}

/// The sizes of the entries that may not be applied yet.
#[derive(Default)]
pub(crate) struct ReplyBounds {
    /// Those of the entries up to `end`, and those of all later ones.
    older: Greatest,
    end: Index,
    newer: Greatest,
}

impl ReplyBounds {
    /// Begins a batch, and forgets the older entries once they are applied.
    pub(crate) fn begin(&mut self, leadership: &Leadership) {
        // Another leader may have truncated the log.
        if self.end.min(leadership.last_index) <= leadership.last_applied {
            (self.older, self.end) = (mem::take(&mut self.newer), leadership.last_index);
        }
    }

    /// Returns an upper bound on the size of the reply to the next entry.
    pub(crate) fn largest(&mut self, machine: &Machine, entry: &LogCommand) -> usize {
        let (SessionCommand::Once(_, command) | SessionCommand::Always(command)) = &**entry else {
            return 0;
        };
        let ReplyBounds { older, newer, .. } = self;
        let own = machine.machine().lock().largest_reply(command, older.value, &mut newer.value);
        let SessionCommand::Once(id, _) = &**entry else { return own };
        // A copy gets the reply of the original, which for a client may be any other command.
        let is_of_client = id.session % 2 == 1;
        if !is_of_client && !command.may_return_values() {
            return own;
        }
        let kept = machine.kept_reply(id).map_or(0, Reply::size);
        if is_of_client {
            newer.reply = newer.reply.max(own);
        }
        own.max(kept).max(if is_of_client { older.reply.max(newer.reply) } else { 0 })
    }
}
