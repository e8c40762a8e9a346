//! Confirms the last replies of a session that gets no more writes: its thread has retired it, in
//! order to stop or to use a new one.
//!
//! Each write confirms the replies of the batches that have ended before it [Lee15 §3]. So nothing
//! confirms those of the last ones, and the session would keep them until its eviction.
//!
//! A *confirmation* is a write that has received its own number. The sessions treat it like a late
//! copy: the session forgets the replies up to that number, and executes nothing.
//!
//! **The promise: a confirmation takes no reply from an open batch, and delays its server by no more
//! than its patience.** It is sent once, outside the retry, and may be lost.

use super::{PendingBatch, ReplyOf, Router};
use crate::forwarding::error::RouteError;
use crate::forwarding::packet::{BatchId, Header, Packet, Requests};
use crate::forwarding::reply_batch::ReplyBatch;
use crate::forwarding::table::Destination;
use crate::replicated::Replicated;
use crate::sessions::{RequestId, SessionCommand};
use quorate_runtime::{Error, ReplySink, ReplySlot};
use std::sync::Arc;
use std::time::Duration;

#[doc(hidden)]
impl<M: Replicated> Router<M> {
    /// Retires the session in which the thread writes.
    pub fn retire_session(&mut self) {
        self.session.retire_current();
    }

    /// Tries once to confirm each retired session without a batch. `unused` is never executed.
    ///
    /// Blocks until the leader has answered the last confirmation, but at most for `patience`.
    pub fn finish(mut self, unused: &M::Command, patience: Duration) {
        let mut entries = Vec::new();
        let mut last_answer = None;
        while let Some(id) = self.session.take_retired() {
            let signal = Arc::clone(last_answer.insert(Arc::new(ReplySlot::default())));
            let replies = ReplyBatch::new(1, None, move |_| signal.put(()));
            entries
                .extend(self.add_confirmation(SessionCommand::Once(id, unused.clone()), replies));
        }
        let Some(last_answer) = last_answer else { return };

        self.may_run_driver = false;
        self.submit();
        last_answer.wait(patience);
        for entry in entries {
            self.links.forwarded.remove(entry);
        }
    }

    /// Lets later batches use a new session, because this one may keep its numbers for long. The
    /// thread must then call [`Router::confirm_retired`] regularly.
    pub fn retire_session_of(&mut self, batch: &PendingBatch<M>) {
        if let Some(session) = batch.retry.session() {
            self.session.retire(session);
        }
        self.wake_waiters();
    }

    /// Adds a confirmation of each retired session without a batch to what [`Router::submit`] sends.
    /// Nothing waits for its answer.
    pub fn confirm_retired(&mut self, unused: &M::Command) {
        while let Some(id) = self.session.take_retired() {
            self.confirm_without_answer(id, unused);
        }
    }

    /// Returns whether a retired session still waits for the end of a batch.
    pub fn has_retired(&self) -> bool {
        self.session.retired().next().is_some()
    }

    /// Adds a confirmation of no reply for each such session. That counts as a use, so the leader
    /// does not take the session for idle while its batch waits for a slow client.
    pub fn keep_retired_alive(&mut self, unused: &M::Command) {
        for session in Vec::from_iter(self.session.retired()) {
            self.confirm_without_answer(RequestId { session, number: 0, received: 0 }, unused);
        }
    }

    fn confirm_without_answer(&mut self, id: RequestId, unused: &M::Command) {
        let confirmation = SessionCommand::Once(id, unused.clone());
        let ignored = ReplyBatch::new(1, None, |_| {});
        if let Some(entry) = self.add_confirmation(confirmation, ignored) {
            self.links.forwarded.remove(entry);
        }
    }

    /// Wakes the owners of the batches for which the session is ready.
    pub(super) fn wake_waiters(&mut self) {
        for owner in self.session.take_woken() {
            (self.wake)(owner);
        }
    }

    /// Adds a confirmation to what [`Router::submit`] sends, or fails it at once. Returns its entry
    /// in the table, if it has one.
    fn add_confirmation(
        &mut self,
        confirmation: SessionCommand<M::Command>,
        replies: Arc<ReplyBatch<ReplyOf<M>>>,
    ) -> Option<BatchId> {
        let requests = Requests::Writes(vec![Arc::new(confirmation)]);
        match self.links.route(&requests, &replies, None) {
            Ok(Destination::ThisServer) => {
                requests.into_requests(&(Arc::new(BestEffort(replies)) as _), &mut self.local);
                None
            }
            Ok(Destination::Leader(Header { from, to, batch })) => {
                self.outbox.push(Packet::Forward { from, to, batch, requests });
                Some(batch)
            }
            Ok(Destination::Unreachable(batch)) => {
                replies.fail(&RouteError::NoLeader);
                Some(batch)
            }
            Err(error) => {
                replies.fail(&error);
                None
            }
        }
    }
}

/// The sink of a leader's own confirmation. Without a majority, an ordinary write would delay the
/// shutdown until the leader steps down, or the request times out.
struct BestEffort<R>(Arc<ReplyBatch<R>>);

impl<R: Send> ReplySink<R> for BestEffort<R> {
    fn deliver(&self, tag: u64, outcome: Result<R, Error>) {
        self.0.deliver(tag, outcome);
    }

    fn delays_shutdown(&self) -> bool {
        false
    }
}
