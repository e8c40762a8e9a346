//! Applies backpressure when the in-memory log exceeds its budget.
//!
//! The log has a *share* of the server's memory: see `budget`. An entry counts against it from its
//! append until it is freed, whether or not the entry has an effect.
//!
//! - When new entries take a third of the share, a snapshot is due until one succeeds.
//! - When only a quarter is free, the core drops the entries that it keeps for slow followers.
//! - A leader whose share is full keeps new writes waiting, and refuses them after half a request
//!   timeout. That is early enough for their clients to learn that the writes had no effect.
//!   Without a proposer, only the core limits the writes.
//! - A follower whose share is full accepts no further commands, provided that a snapshot of the
//!   entries that are already committed can make room.

use super::Driver;
use crate::budget::log_memory::LogMemory;
use crate::budget::{Budget, Memory};
use crate::interface::clock::Clock;
use crate::interface::machine::{SnapshotRule, StateMachine, StateSize};
use crate::interface::transport::{Transport, is_sign_of_life};
use crate::requests::waiting_writes::Room;
use quorate_core::{Envelope, Flow, Index, Log, Message};
use std::mem;
use std::sync::Arc;
use std::time::Duration;

/// The number of messages that the share of unapplied entries holds at least.
const MESSAGES: u64 = 3;

/// The weight above which a message is split, even without a memory limit. A slow link delivers
/// only whole messages.
const MESSAGE_BYTES: u64 = 2 * 1024 * 1024;

/// The same for a probe, which each heartbeat repeats unless it is split: see `split_probes`.
const PROBE_BYTES: u64 = 32 * 1024;

/// How much of its share the log takes, in quarters.
#[derive(Clone, Copy)]
pub(super) enum Level {
    Half = 2,
    NearlyFull = 3,
    Full = 4,
}

/// The budget of the current batch, and the memory of the log.
pub(crate) struct LogGate {
    pub(super) shared: Arc<Memory>,
    pub(super) budget: Budget,
    pub(super) entries: LogMemory,
    /// The memory of the state that the last snapshot has frozen, in bytes.
    pub(super) saved_bytes: u64,
    /// The time before which a full follower answers no message with commands.
    quiet_until: Duration,
}

impl LogGate {
    pub(crate) fn new<M: StateMachine>(shared: Arc<Memory>, log: &Log<M::Command>) -> LogGate {
        let budget = shared.budget();
        let entries = LogMemory::of::<M>(log);
        LogGate { shared, budget, entries, saved_bytes: 0, quiet_until: Duration::ZERO }
    }
}

impl<M: StateMachine, T: Transport<Command = M::Command>, K: Clock> Driver<M, T, K> {
    /// Accounts for the entries that the last step has added or removed. Another thread frees the
    /// removed ones.
    pub(super) fn track_log_memory(&mut self) {
        let replaced = mem::take(&mut self.batch.effects.replaced);
        let write = self.batch.effects.write.as_ref();
        let entries = &mut self.memory.entries;
        if write.is_some() || !replaced.is_empty() {
            let bytes = entries.follow::<M>(&self.state.log, write);
            if !replaced.is_empty() {
                self.snapshots.discard((replaced, entries.garbage(bytes)));
            }
        }
    }

    /// Returns the size of the state under a limit. Without one, nothing depends on it.
    fn state_size(&self) -> StateSize {
        let size = self.memory.budget.is_limited().then(|| self.applier.machine().state_size());
        size.flatten().unwrap_or_default()
    }

    /// Returns the memory that the log may have now, in bytes.
    fn log_share(&self) -> u64 {
        self.memory.budget.log_beside(self.state_size())
    }

    /// Returns whether the log takes at least this much of its share.
    pub(super) fn has_filled(&self, level: Level) -> bool {
        self.memory.entries.used() >= self.log_share() / 4 * level as u64
    }

    /// Returns the room for the commands of this leader.
    pub(super) fn room_for_commands(&self) -> Room {
        let LogGate { budget, entries, .. } = &self.memory;
        let bytes = budget.is_limited().then(|| {
            let unapplied = budget.unapplied.saturating_sub(entries.after(self.last_applied()));
            unapplied.min(self.log_share().saturating_sub(entries.used()))
        });
        Room { entries: self.state.room_for_commands(self.parameters.max_uncommitted), bytes }
    }

    /// Returns the part of a message for which this server has room. Without its entries, it still
    /// shows that the leader lives, and what is committed.
    pub(super) fn trim_to_room(
        &mut self,
        envelope: Envelope<M::Command>,
    ) -> Option<Envelope<M::Command>> {
        if self.has_room_for(&envelope.message) {
            return Some(envelope);
        }

        // The leader answers each reply with more entries, so replies must be rare.
        let now = self.timers.now();
        if now < self.memory.quiet_until {
            return None;
        }
        self.memory.quiet_until = now + self.timing.heartbeat / 2;
        T::without_entries(&envelope)
    }

    /// Returns whether this follower can take the entries of a message.
    fn has_room_for(&self, message: &Message<M::Command>) -> bool {
        let LogGate { budget, entries, .. } = &self.memory;
        let Message::AppendEntries { previous, commit_index, .. } = message else { return true };
        if !budget.is_limited() || is_sign_of_life(message) {
            return true;
        }

        let share = self.log_share();
        let is_known = self.state.log.matches(previous.index, previous.term);
        let announced = if is_known { previous.index.min(*commit_index) } else { Index::ZERO };
        let committed = self.state.commit_index.max(announced);

        // A follower has more room than its leader, which therefore stops first.
        let is_full = entries.used() >= share + budget.unapplied;
        let can_make_room = entries.used() - entries.after(committed) >= share / 2;
        !(is_full && can_make_room) && entries.after(self.state.durable.index) < budget.unapplied
    }

    /// Splits the messages that are too heavy for a slow link, or for the shares of a follower.
    pub(super) fn split_heavy_messages(&mut self) {
        let LogGate { budget, entries: memory, .. } = &self.memory;
        let Some(leader) = self.state.role.leader() else { return };
        let is_probe = |envelope: &Envelope<M::Command>| {
            let peer = leader.progress_of(envelope.to);
            peer.is_some_and(|peer| matches!(peer.flow, Flow::Probing { .. }))
        };
        let is_heavy = |envelope: &Envelope<M::Command>| match &envelope.message {
            Message::AppendEntries { previous, entries, .. } => {
                let last = previous.index.plus(entries.len() as u64);
                let limit = if is_probe(envelope) { PROBE_BYTES } else { MESSAGE_BYTES };
                memory.between(previous.index, last) > limit.min(budget.unapplied / MESSAGES)
            }
            _ => false,
        };
        let split = |whole: &Envelope<M::Command>| is_heavy(whole).then(|| T::halves(whole))?;

        // A half may still be heavy, so the loop advances only past a message that stays whole.
        let messages = &mut self.batch.messages;
        let mut place = 0;
        while let Some(whole) = messages.get(place) {
            let Some([first, second]) = split(whole) else {
                place += 1;
                continue;
            };

            if !is_probe(whole) {
                messages.splice(place..=place, [first, second]);
            } else if let Some(heartbeat) = self.split_probes.heartbeat_for::<T>(whole) {
                messages[place] = heartbeat;
            } else {
                // The first part of a probe is enough to find out whether the logs match.
                messages[place] = first;
                while let Some([shorter, _]) = split(&messages[place]) {
                    messages[place] = shorter;
                }
            }
        }
    }

    /// Returns the index after which the memory of the log makes a snapshot due. It depends only on
    /// the last snapshot and the entries, so servers agree on it, unless the store has grown fast.
    pub(super) fn snapshot_index(&self) -> Option<Index> {
        let size = match (self.applier.frozen_size(), M::snapshot_rule()) {
            (Some(size), _) => size,
            (None, SnapshotRule::DiskLimit) => return None,
            (None, SnapshotRule::BoundedMemory) => {
                StateSize { snapshot: self.snapshots.length(), ..StateSize::default() }
            }
        };

        let interval = self.memory.budget.snapshot_interval(size).min(self.log_share() / 2);
        // A state machine without snapshots is asked only once in each interval.
        let start = self.snapshots.latest().max(self.applier.declined_at());
        self.memory.entries.reaching(start, interval)
    }

    /// Returns whether a long command must wait for the end of a snapshot. Both hold a copy of the
    /// state, and there is a share for only one.
    pub(super) fn awaits_snapshot(&self) -> bool {
        let budget = &self.memory.budget;
        let snapshots = &self.snapshots;
        let exceeds = |size: StateSize| {
            size.copied > budget.requests + 2 * budget.store.saturating_sub(size.memory)
        };
        self.backlog.exists()
            && budget.is_limited()
            && (snapshots.is_saving() || snapshots.is_transferring())
            && exceeds(self.state_size())
    }

    /// Returns whether a replaced state or log still takes the room for the leader's snapshot.
    pub(super) fn awaits_garbage(&self) -> bool {
        self.memory.budget.is_limited() && self.memory.entries.has_garbage()
    }

    /// Tells other threads how much memory the log takes, and how much they can borrow.
    pub(super) fn publish_memory(&self) {
        let LogGate { shared, budget, entries, .. } = &self.memory;
        shared.publish_log(entries.after(Index::ZERO));
        if budget.is_limited() {
            let frozen = if self.snapshots.is_saving() { self.memory.saved_bytes } else { 0 };
            let size = self.state_size();
            // A leader with a larger quota can take the store beyond its share.
            let needed = frozen + size.copied + size.memory.saturating_sub(budget.store);

            // The size of the leader's store is unknown until its snapshot has arrived.
            let spare =
                if self.snapshots.is_fetching() { 0 } else { budget.store + budget.unassigned };
            shared.publish_spare(spare.saturating_sub(needed));
        }
    }
}
