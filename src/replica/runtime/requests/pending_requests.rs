//! The queue of accepted requests that have no outcome yet.
//!
//! Request ids follow the order of arrival, and outcomes come in nearly the same order. A queue
//! with gaps therefore finds a request by subtraction, without a hash table. All requests have the
//! same timeout, so the front of the queue is the next one to expire.
//!
//! While one write waits for a disk, any number of reads can overtake it and leave gaps. Such a
//! request moves to a map, so that the gaps take bounded memory.

use crate::interface::error::Error;
use crate::interface::machine::StateMachine;
use crate::interface::request::ReplySink;
use quorate_core::RequestId;
use std::collections::{BTreeMap, VecDeque};
use std::mem;
use std::sync::Arc;
use std::time::Duration;

/// The number of gaps at which the front of the queue counts as overtaken.
const MAX_GAPS: usize = 16_384;

/// A request without an outcome.
pub(crate) struct PendingRequest<M: StateMachine> {
    /// The query of a read. A write has none: its command is in the log.
    pub(crate) query: Option<M::Query>,
    /// Whether the client has sent a read, even if that travels in the log.
    pub(crate) counts_as_read: bool,
    pub(crate) sink: Arc<dyn ReplySink<M::Reply>>,
    pub(crate) tag: u64,
    /// When the driver accepted the request, by the server's clock.
    pub(crate) accepted: Duration,
}

/// An outcome that has not been delivered yet.
pub(crate) struct Completion<M: StateMachine> {
    pub(crate) sink: Arc<dyn ReplySink<M::Reply>>,
    pub(crate) tag: u64,
    pub(crate) outcome: Result<M::Reply, Error>,
}

impl<M: StateMachine> PendingRequest<M> {
    pub(crate) fn is_write(&self) -> bool {
        self.query.is_none()
    }

    pub(crate) fn complete(self, outcome: Result<M::Reply, Error>) -> Completion<M> {
        Completion { sink: self.sink, tag: self.tag, outcome }
    }
}

/// All requests without an outcome. The front of the queue is never a gap.
pub(crate) struct PendingRequests<M: StateMachine> {
    queue: VecDeque<Option<PendingRequest<M>>>,
    /// The id of the front.
    first: u64,
    /// The requests before the front, by their ids.
    overtaken: BTreeMap<u64, PendingRequest<M>>,
    /// The number of requests in the queue, without gaps.
    count: usize,
    timeout: Duration,
}

impl<M: StateMachine> PendingRequests<M> {
    pub(crate) fn new(timeout: Duration) -> PendingRequests<M> {
        let queue = VecDeque::new();
        let overtaken = BTreeMap::new();
        PendingRequests { queue, first: 1, overtaken, count: 0, timeout }
    }

    pub(crate) fn count(&self) -> usize {
        self.count + self.overtaken.len()
    }

    /// Returns whether a shutdown must wait for any request.
    pub(crate) fn delay_shutdown(&self) -> bool {
        let mut requests = self.overtaken.values().chain(self.queue.iter().flatten());
        requests.any(|request| request.sink.delays_shutdown())
    }

    /// Adds a request and returns its id.
    pub(crate) fn add(&mut self, request: PendingRequest<M>) -> RequestId {
        if self.queue.len() - self.count >= MAX_GAPS {
            let first = self.first;
            let front = self.remove(RequestId(first));
            self.overtaken.extend(front.map(|front| (first, front)));
        }
        let id = RequestId(self.first + self.queue.len() as u64);
        self.queue.push_back(Some(request));
        self.count += 1;
        id
    }

    /// Returns an id that no request will have.
    pub(crate) fn unused_id(&mut self) -> RequestId {
        let id = RequestId(self.first + self.queue.len() as u64);
        self.queue.push_back(None);
        self.drop_gaps();
        id
    }

    /// Returns a pending request.
    pub(crate) fn get_mut(&mut self, id: RequestId) -> Option<&mut PendingRequest<M>> {
        match self.position(id) {
            Some(position) => self.queue.get_mut(position)?.as_mut(),
            None => self.overtaken.get_mut(&id.0),
        }
    }

    /// Removes a request, unless it has been removed already.
    pub(crate) fn remove(&mut self, id: RequestId) -> Option<PendingRequest<M>> {
        let Some(position) = self.position(id) else { return self.overtaken.remove(&id.0) };
        let request = self.queue.get_mut(position)?.take()?;
        self.count -= 1;
        self.drop_gaps();
        Some(request)
    }

    /// Returns the query of a pending read.
    pub(crate) fn query(&self, id: RequestId) -> Option<&M::Query> {
        let request = match self.position(id) {
            Some(position) => self.queue.get(position)?.as_ref(),
            None => self.overtaken.get(&id.0),
        };
        request?.query.as_ref()
    }

    fn position(&self, id: RequestId) -> Option<usize> {
        usize::try_from(id.0.checked_sub(self.first)?).ok()
    }

    /// Returns the oldest request, which expires first.
    fn oldest(&self) -> Option<(RequestId, &PendingRequest<M>)> {
        match self.overtaken.first_key_value() {
            Some((id, request)) => Some((RequestId(*id), request)),
            None => Some((RequestId(self.first), self.queue.front()?.as_ref()?)),
        }
    }

    /// Returns when the next request expires.
    pub(crate) fn next_deadline(&self) -> Option<Duration> {
        self.oldest().map(|(_, request)| request.accepted + self.timeout)
    }

    /// Removes the first request if it has expired.
    pub(crate) fn remove_expired(&mut self, now: Duration) -> Option<PendingRequest<M>> {
        self.next_deadline().filter(|deadline| *deadline <= now)?;
        let (id, _) = self.oldest()?;
        self.remove(id)
    }

    /// Removes all requests.
    pub(crate) fn drain(&mut self) -> impl Iterator<Item = PendingRequest<M>> {
        self.first += self.queue.len() as u64;
        self.count = 0;
        mem::take(&mut self.overtaken).into_values().chain(self.queue.drain(..).flatten())
    }

    fn drop_gaps(&mut self) {
        while self.queue.front().is_some_and(Option::is_none) {
            self.queue.pop_front();
            self.first += 1;
        }
    }
}

#[cfg(all(test, not(quorate_loom)))]
mod tests {
    use super::{MAX_GAPS, PendingRequest, PendingRequests};
    use crate::interface::machine::StateMachine;
    use crate::interface::request::PendingReply;
    use quorate_core::Index;
    use std::sync::Arc;
    use std::time::Duration;

    struct Echo;

    impl StateMachine for Echo {
        type Command = ();
        type Query = u64;
        type Reply = ();

        fn apply(&mut self, _: Index, (): &()) {}

        fn query(&self, _: &u64) {}
    }

    #[test]
    fn overtaken_requests_stay_pending_without_their_gaps() {
        let (timeout, seconds) = (Duration::from_secs(5), Duration::from_secs);
        let (_, sink) = PendingReply::<()>::new(false, timeout);
        let request = |tag| PendingRequest::<Echo> {
            query: Some(tag),
            counts_as_read: true,
            sink: Arc::clone(&sink) as _,
            tag,
            accepted: seconds(tag),
        };
        let mut pending = PendingRequests::new(timeout);
        let slow = [0, 1, 2, 3].map(|tag| {
            let slow = pending.add(request(tag));
            for _ in 0..MAX_GAPS + 2 {
                let fast = pending.add(request(tag));
                assert!(pending.remove(fast).is_some() && pending.queue.len() <= MAX_GAPS + 1);
            }
            slow
        });
        pending.add(request(4));
        assert_eq!((pending.count(), pending.overtaken.len()), (5, 4));
        assert_eq!(pending.query(slow[1]), Some(&1));
        assert_eq!(pending.remove(slow[1]).map(|request| request.tag), Some(1));
        assert!(pending.remove(slow[1]).is_none() && pending.query(slow[1]).is_none());
        let expired = std::iter::from_fn(|| pending.remove_expired(seconds(7)));
        assert_eq!(expired.map(|request| request.tag).collect::<Vec<_>>(), [0, 2]);
        assert_eq!(pending.next_deadline(), Some(seconds(8)));
        assert_eq!(pending.drain().map(|request| request.tag).collect::<Vec<_>>(), [3, 4]);
        assert_eq!(pending.count(), 0);
    }
}
