//! The table of batches that this server has forwarded, or will forward once it knows a leader.
//!
//! Requests go to the leader that this server itself knows. The runtime reports each change of the
//! term or of the leader ([`Forwarded::follow`]). That interrupts all batches here, and the router
//! sends them to the next leader. It does not wait for the connection to the previous one to break,
//! which takes seconds if that server hangs.

use crate::forwarding::error::{RouteError, RouteResult};
use crate::forwarding::packet::{BatchId, Header};
use crate::forwarding::reply_batch::ReplyBatch;
use quorate_core::ServerId;
use quorate_runtime::sync::{Guard, Mutex};
use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

/// The forwarded batches of one server, and those that wait for a leader.
pub(crate) struct Forwarded<R> {
    id: ServerId,
    table: Mutex<Table<R>>,
}

/// Where a batch must go.
pub(crate) enum Destination {
    ThisServer,
    Leader(Header),
    /// No leader is connected. The batch is interrupted when there is a reason to try again.
    Unreachable(BatchId),
}

#[derive(Hash)]
struct Table<R> {
    /// The server that takes requests now, as far as this server knows.
    leader: Option<ServerId>,
    next_id: BatchId,
    batches: BTreeMap<BatchId, Entry<R>>,
}

#[derive(Hash)]
struct Entry<R> {
    replies: Arc<ReplyBatch<R>>,
    /// The results so far, if they arrive in several packets.
    parts: Option<Arc<ReplyBatch<R>>>,
    are_writes: bool,
    /// The server that it was sent to; `None` while it waits for a leader.
    sent_to: Option<ServerId>,
}

impl<R> Table<R> {
    fn new_id(&mut self) -> BatchId {
        let id = self.next_id;
        self.next_id.number += 1;
        id
    }

    /// Implements [`Forwarded::add`]. It cannot release the lock between its decision and the entry.
    fn add(
        &mut self,
        me: ServerId,
        entry: Entry<R>,
        allowance: Option<u64>,
        is_connected: impl Fn(ServerId) -> bool,
    ) -> Destination {
        if self.leader == Some(me) {
            return Destination::ThisServer;
        }

        let sent_to = self.leader.filter(|leader| is_connected(*leader));
        let id = self.new_id().with_allowance(allowance);
        self.batches.insert(id, Entry { sent_to, ..entry });
        match sent_to {
            Some(to) => Destination::Leader(Header { from: me, to, batch: id }),
            None => Destination::Unreachable(id),
        }
    }

    /// Returns whether a removed batch has reads that another copy may still answer. The refusal of
    /// one copy must not end them, because the other copy may be what has taken the room.
    fn has_other_copy_of_reads(&self, removed: &Entry<R>) -> bool {
        // Most replies belong only to their owner and to one copy, and need no search.
        let is_shared = Arc::strong_count(&removed.replies) > 2;
        let is_copy = |other: &Entry<R>| Arc::ptr_eq(&other.replies, &removed.replies);
        !removed.are_writes && is_shared && self.batches.values().any(is_copy)
    }
}

impl<R> Entry<R> {
    /// Adds the results of one packet. Returns all results of this copy, once they are complete.
    fn assemble(
        &mut self,
        first: usize,
        results: Vec<RouteResult<R>>,
    ) -> Option<Vec<RouteResult<R>>> {
        let len = self.replies.len();
        if first == 0 && results.len() >= len {
            return Some(results);
        }
        let parts = self.parts.get_or_insert_with(|| ReplyBatch::new(len, None, |_| {}));
        parts.add(first, results);
        parts.take()
    }
}

impl<R> Forwarded<R> {
    /// Creates the table for one start of a server. The incarnation differs between starts, so a
    /// late result for an earlier start matches no batch of this one.
    pub(crate) fn new(id: ServerId, incarnation: u64) -> Forwarded<R> {
        let next_id = BatchId { incarnation, number: 0 };
        Forwarded {
            id,
            table: Mutex::new(Table { leader: None, next_id, batches: BTreeMap::new() }),
        }
    }

    /// Returns the leader that this server knows.
    pub(crate) fn leader(&self) -> Option<ServerId> {
        self.lock().leader
    }

    /// Finds the destination of a batch, and adds the batch unless this server leads. One lock
    /// covers both, so no change of the leader goes unnoticed.
    pub(crate) fn add(
        &self,
        are_writes: bool,
        replies: &Arc<ReplyBatch<R>>,
        allowance: Option<u64>,
        is_connected: impl Fn(ServerId) -> bool,
    ) -> Destination {
        let entry = Entry { replies: Arc::clone(replies), parts: None, are_writes, sent_to: None };
        self.lock().add(self.id, entry, allowance, is_connected)
    }

    /// Adds a batch that only waits for its interruption. Returns `None` if the leader has changed
    /// already.
    pub(crate) fn watch(&self, leader: ServerId, replies: &Arc<ReplyBatch<R>>) -> Option<BatchId> {
        let mut table = self.lock();
        if table.leader != Some(leader) {
            return None;
        }

        let id = table.new_id();
        let replies = Arc::clone(replies);
        table.batches.insert(id, Entry { replies, parts: None, are_writes: false, sent_to: None });
        Some(id)
    }

    /// Removes a batch when its results are no longer needed.
    pub(crate) fn remove(&self, id: BatchId) {
        self.lock().batches.remove(&id);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.lock().batches.is_empty()
    }

    /// Returns an id that no batch has.
    pub(crate) fn new_id(&self) -> BatchId {
        self.lock().new_id()
    }

    /// Ends a batch that was not sent after all.
    pub(crate) fn refuse(&self, id: BatchId, error: &RouteError) {
        let mut table = self.lock();
        let Some(batch) = table.batches.remove(&id) else { return };
        if table.has_other_copy_of_reads(&batch) {
            return;
        }
        drop(table);
        batch.replies.fail(error);
    }

    /// Adds results to a batch, beginning with that of the request at `first`.
    ///
    /// All copies of a batch share their `replies`, which take only a whole answer. If the parts of two
    /// copies mixed, a read could see an older state than the read before it.
    pub(crate) fn add_results(&self, id: BatchId, first: usize, results: Vec<RouteResult<R>>) {
        let mut table = self.lock();
        let Some(batch) = table.batches.get_mut(&id) else { return };
        if batch.sent_to.is_none() {
            return;
        }
        let Some(whole) = batch.assemble(first, results) else { return };
        let Some(batch) = table.batches.remove(&id) else { return };
        let is_busy = whole.iter().any(|result| matches!(result, Err(RouteError::Busy)));
        if is_busy && table.has_other_copy_of_reads(&batch) {
            return;
        }
        drop(table);
        batch.replies.add(0, whole);
    }

    /// Switches to another leader, or to none. Every pending batch was meant for the previous one.
    pub(crate) fn follow(&self, leader: Option<ServerId>) {
        self.lock().leader = leader;
        self.interrupt_each(|_| true);
    }

    /// Interrupts the batches that were sent to a server, because a connection to or from it is lost.
    pub(crate) fn on_disconnect(&self, peer: ServerId) {
        self.interrupt_each(|batch| batch.sent_to == Some(peer));
    }

    /// Lets waiting batches try again if the leader can be reached now.
    pub(crate) fn on_connect(&self, peer: ServerId) {
        if self.lock().leader == Some(peer) {
            self.interrupt_each(|batch| batch.sent_to.is_none());
        }
    }

    fn interrupt_each(&self, is_affected: impl Fn(&Entry<R>) -> bool) {
        let ended: Vec<_> =
            self.lock().batches.extract_if(.., |_, batch| is_affected(batch)).collect();
        ended.iter().for_each(|(_, batch)| batch.replies.interrupt());
    }

    /// No code panics while it holds the lock.
    fn lock(&self) -> Guard<'_, Table<R>> {
        self.table.lock()
    }
}

impl<R: Hash> Hash for Forwarded<R> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.lock().hash(hasher);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_read_fails_as_busy_only_with_its_last_copy() {
        let [follower, leader] = [1, 2].map(|id| ServerId::new(id).unwrap());
        for last_answer in [Ok(()), Err(RouteError::Busy)] {
            let forwarded = Forwarded::new(follower, 0);
            forwarded.follow(Some(leader));
            let replies = ReplyBatch::new(1, None, |_| {});
            let copies = [(); 3].map(|()| match forwarded.add(false, &replies, None, |_| true) {
                Destination::Leader(header) => header.batch,
                _ => panic!("the leader is connected"),
            });

            forwarded.refuse(copies[2], &RouteError::Busy);
            forwarded.add_results(copies[1], 0, vec![Err(RouteError::Busy)]);
            assert_eq!(replies.take(), None);
            forwarded.add_results(copies[0], 0, vec![last_answer.clone()]);
            assert_eq!(replies.take(), Some(vec![last_answer]));
        }
    }

    /// A batch finds the new route, or is interrupted. Otherwise it would wait until its deadline.
    #[cfg(quorate_loom)]
    #[test]
    fn no_batch_misses_a_new_route_in_any_order() {
        let [follower, old, new] = [1, 2, 3].map(|id| ServerId::new(id).unwrap());
        let mut model = loom::model::Builder::new();
        // No environment variable may silently limit the search.
        model.preemption_bound = None;
        model.max_duration = None;
        model.max_permutations = None;
        model.check(move || {
            let forwarded = Arc::new(Forwarded::<()>::new(follower, 0));
            forwarded.follow(Some(old));
            let is_dialed = Arc::new(Mutex::new(false));

            let table = Arc::clone(&forwarded);
            let driver = loom::thread::spawn(move || table.follow(Some(new)));
            let table = Arc::clone(&forwarded);
            let dialed = Arc::clone(&is_dialed);
            let network = loom::thread::spawn(move || {
                *dialed.lock() = true;
                table.on_connect(new);
            });

            let replies = ReplyBatch::new(1, None, |_| {});
            let destination =
                forwarded.add(true, &replies, None, |peer| peer == old || *is_dialed.lock());
            driver.join().unwrap();
            network.join().unwrap();
            let has_new_route =
                matches!(destination, Destination::Leader(header) if header.to == new);
            assert!(has_new_route || replies.take_arrival().is_some());
        });
    }
}
