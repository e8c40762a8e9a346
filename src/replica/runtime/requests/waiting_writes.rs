//! The one queue of the writes that a server has accepted, but not appended.
//!
//! A write waits here for a backlog, for room in the log, or for its proposer. Only the first one can
//! enter the log, so the writes of a pipeline keep their order. The writes that arrive together have
//! the same age, and so a refusal never takes one from the middle of a pipeline.
//!
//! These writes also share one timeout, and a proposer can await a commit for each. So a write that
//! would wait for its proposer is first offered back to its sink, with the rest of its pipeline.

use crate::interface::machine::StateMachine;
use crate::requests::applier::Applier;
use crate::requests::proposer::{Preparation, Proposer};
use quorate_core::{Outcome, Proposal, Reply};
use std::collections::VecDeque;
use std::mem;
use std::time::Duration;

/// The waiting writes, in order of arrival.
pub(crate) struct WaitingWrites<C> {
    /// Each write with the time of its arrival.
    queue: VecDeque<(Proposal<C>, Duration)>,
    /// Whether the memory for the reply to the first one is reserved.
    is_first_reserved: bool,
    /// Whether the preparation has paused, and continues in the next batch.
    has_yielded: bool,
}

/// The room for further entries in the log of a leader.
#[derive(Clone, Copy)]
pub(crate) struct Room {
    pub(crate) entries: u64,
    /// `None` without a memory limit. The last entry may exceed it.
    pub(crate) bytes: Option<u64>,
}

impl Room {
    pub(crate) fn is_full(self) -> bool {
        self.entries == 0 || self.bytes == Some(0)
    }
}

impl<C> Default for WaitingWrites<C> {
    fn default() -> WaitingWrites<C> {
        WaitingWrites { queue: VecDeque::new(), is_first_reserved: false, has_yielded: false }
    }
}

impl<C> WaitingWrites<C> {
    pub(crate) fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    pub(crate) fn push(&mut self, proposal: Proposal<C>, now: Duration) {
        self.queue.push_back((proposal, now));
    }

    /// Returns whether the writes need another batch, even without input. They may have waited for
    /// entries that this batch has applied.
    pub(crate) fn take_wake(&mut self, has_applied: bool) -> bool {
        let has_yielded = mem::take(&mut self.has_yielded);
        has_yielded || (has_applied && !self.is_empty())
    }

    /// Removes all writes.
    pub(crate) fn take_all(&mut self) -> Vec<Proposal<C>> {
        self.is_first_reserved = false;
        self.queue.drain(..).map(|(proposal, _)| proposal).collect()
    }

    /// Removes the writes that have waited for this long, and returns a refusal for each.
    pub(crate) fn refuse_older(&mut self, age: Duration, now: Duration) -> Vec<Reply> {
        let count = self.queue.iter().take_while(|(_, since)| *since + age <= now).count();
        self.is_first_reserved &= count == 0;
        let refuse = |(Proposal { request, .. }, _)| Reply { request, outcome: Outcome::Busy };
        self.queue.drain(..count).map(refuse).collect()
    }

    /// Removes and prepares writes until one must wait. The core has room for all of the result: if
    /// it refused one, a later one could overtake it.
    pub(crate) fn take_prepared<M: StateMachine<Command = C>>(
        &mut self,
        proposer: &mut dyn Proposer<M>,
        applier: &mut Applier<M>,
        mut room: Room,
        must_pause: impl Fn() -> bool,
    ) -> Vec<Proposal<C>> {
        let mut prepared = Vec::with_capacity(self.queue.len().min(room.entries as usize));
        while let Some((first, _)) = self.queue.front_mut().filter(|_| !room.is_full()) {
            let Some(reply_bytes) = proposer.largest_reply(applier.machine(), &first.command)
            else {
                break;
            };
            if !self.is_first_reserved && !applier.reserve(first.request, reply_bytes) {
                // Without room for its reply, the request has already ended.
                self.queue.pop_front();
                continue;
            }
            self.is_first_reserved = true;

            if let Some(bytes) = &mut room.bytes {
                *bytes = bytes.saturating_sub(M::weigh_command(&first.command));
            }
            let (earlier, is_ready) = match proposer.prepare(applier.machine(), &mut first.command)
            {
                Preparation::Ready => (None, true),
                // Without room for both, the command is prepared again.
                Preparation::After(command) => (Some(command), room.entries > 1),
                Preparation::Before(command) => (Some(command), false),
                Preparation::Wait => {
                    if !applier.hand_back(first.request, reply_bytes) {
                        break;
                    }
                    self.queue.pop_front();
                    self.is_first_reserved = false;
                    continue;
                }
                Preparation::Yield => {
                    self.has_yielded = true;
                    break;
                }
            };

            let before = prepared.len();
            prepared
                .extend(earlier.map(|command| Proposal { request: applier.unused_id(), command }));
            prepared.extend(self.queue.pop_front_if(|_| is_ready).map(|(proposal, _)| proposal));
            self.is_first_reserved &= !is_ready;
            room.entries -= (prepared.len() - before) as u64;

            if is_ready && !self.is_empty() && must_pause() {
                self.has_yielded = true;
                break;
            }
        }
        prepared
    }
}
