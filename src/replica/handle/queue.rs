//! Bounds the requests of a handle that are under way.
//!
//! **The promise: the handle holds a bounded amount of memory, besides the requests whose callers
//! still wait.** A request that finds no room waits in order of arrival. It has no effect until it
//! is admitted, so it is discarded if its future is dropped, and fails at the request timeout.
//!
//! The number of requests has a bound too, so that the leader has room for the handles of all
//! servers at once.

use quorate_peers::forwarding::RouteError;
use std::collections::VecDeque;
use std::time::{Duration, Instant};

/// The memory of the requests that are under way, in bytes. One request alone may exceed it.
const CAPACITY: usize = 32 * 1024 * 1024;

/// The memory of a request in all queues, besides its content, in bytes.
const OVERHEAD: usize = 512;

/// Returns the number of requests that the handle of each member may have under way.
///
/// Half of the leader's capacity stays free for retransmitted copies, registrations and barriers.
pub(super) fn max_requests(leader_capacity: usize, members: usize) -> usize {
    leader_capacity / 2 / members.max(1)
}

/// Returns the time after its arrival within which a request may be started.
///
/// In the last quarter of its time, it would probably end in doubt, and under lasting overload so
/// would all others.
pub(super) fn patience(timeout: Duration) -> Duration {
    timeout / 4 * 3
}

/// The room that admitted requests take.
#[derive(Clone, Copy, Default)]
pub(super) struct Load {
    pub(super) requests: usize,
    /// Their memory, in bytes.
    pub(super) weight: usize,
}

impl Load {
    pub(super) fn add_request(&mut self, weight: usize) {
        self.requests += 1;
        self.weight += weight;
    }
}

/// The sender of the result of one request.
pub(super) type Answer<R> = oneshot::Sender<Result<R, RouteError>>;

/// A request with the content `T`, whose reply is `R`.
pub(super) struct Request<T, R> {
    pub(super) content: T,
    /// The size of the content, in bytes.
    pub(super) size: usize,
    pub(super) answer: Answer<R>,
}

impl<T, R> Request<T, R> {
    pub(super) fn weight(&self) -> usize {
        self.size + OVERHEAD
    }
}

/// The requests that wait for room, and the account of those under way.
pub(super) struct Queue<T, R> {
    timeout: Duration,
    /// Each with the time of its arrival.
    waiting: VecDeque<(Request<T, R>, Instant)>,
    /// The callers that only wait for their deadline.
    overdue: VecDeque<(Answer<R>, Instant)>,
    /// The admitted requests without a result.
    admitted: Load,
    /// The weight that may still arrive before the next search for dropped futures.
    until_sweep: usize,
}

impl<T, R> Queue<T, R> {
    pub(super) fn new(timeout: Duration) -> Queue<T, R> {
        Queue {
            timeout,
            waiting: VecDeque::new(),
            overdue: VecDeque::new(),
            admitted: Load::default(),
            until_sweep: 0,
        }
    }

    pub(super) fn push(&mut self, request: Request<T, R>, now: Instant) {
        self.until_sweep = self.until_sweep.saturating_sub(request.weight());
        self.waiting.push_back((request, now));
    }

    /// Admits the oldest request, if there is room or it is alone. Returns it with its arrival.
    pub(super) fn admit(&mut self, max_requests: usize) -> Option<(Request<T, R>, Instant)> {
        let (next, _) = self.waiting.front()?;
        let Load { requests, weight } = self.admitted;
        let fits = requests < max_requests && weight + next.weight() <= CAPACITY;
        if !fits && requests > 0 {
            return None;
        }
        self.admitted.add_request(next.weight());
        self.waiting.pop_front()
    }

    /// Frees the room of admitted requests that have ended.
    pub(super) fn release(&mut self, load: Load) {
        self.admitted.requests -= load.requests;
        self.admitted.weight -= load.weight;
    }

    /// Discards the waiting requests whose futures were dropped. It looks only after as much has
    /// arrived as was left the last time, so the work for each request is constant.
    pub(super) fn sweep(&mut self) {
        if self.until_sweep == 0 {
            self.waiting.retain(|(request, _)| !request.answer.is_closed());
            self.until_sweep = self.waiting.iter().map(|(request, _)| request.weight()).sum();
        }
    }

    /// Fails the requests whose timeout has passed, and admits none beyond its [`patience`].
    pub(super) fn expire(&mut self, now: Instant) {
        let patience = patience(self.timeout);
        while let Some((request, arrival)) =
            self.waiting.pop_front_if(|(_, at)| *at + patience <= now)
        {
            self.overdue.push_back((request.answer, arrival + self.timeout));
        }
        while let Some((answer, _)) = self.overdue.pop_front_if(|(_, deadline)| *deadline <= now) {
            // The caller may have dropped its future.
            let _ = answer.send(Err(RouteError::Busy));
        }
    }

    /// Returns the next time at which a request fails.
    pub(super) fn deadline(&self) -> Option<Instant> {
        let overdue = self.overdue.front().map(|(_, deadline)| *deadline);
        overdue.or_else(|| self.waiting.front().map(|(_, arrival)| *arrival + self.timeout))
    }

    /// Removes all callers that still wait.
    pub(super) fn take_callers(&mut self) -> impl Iterator<Item = Answer<R>> {
        let waiting = self.waiting.drain(..).map(|(request, _)| request.answer);
        waiting.chain(self.overdue.drain(..).map(|(answer, _)| answer))
    }
}

#[cfg(test)]
mod tests {
    use super::{CAPACITY, Load, Queue, Request, max_requests};
    use quorate_peers::forwarding::RouteError;
    use std::time::{Duration, Instant};

    const TIMEOUT: Duration = Duration::from_secs(4);

    type Future = oneshot::Receiver<Result<(), RouteError>>;

    fn push(queue: &mut Queue<(), ()>, size: usize, now: Instant) -> Future {
        let (answer, future) = oneshot::channel();
        queue.push(Request { content: (), size, answer }, now);
        future
    }

    /// Returns a queue that one request fills, and the load of that.
    fn full(now: Instant) -> (Queue<(), ()>, Load) {
        let mut queue = Queue::new(TIMEOUT);
        drop(push(&mut queue, 2 * CAPACITY, now));
        let (request, _) = queue.admit(usize::MAX).expect("it is alone, so it fits");
        (queue, Load { requests: 1, weight: request.weight() })
    }

    #[test]
    fn the_members_share_half_of_the_leader_and_each_makes_progress() {
        for (capacity, members, expected) in [(60, 1, 30), (60, 3, 10), (60, 7, 4), (1, 3, 1)] {
            let mut queue = Queue::new(TIMEOUT);
            let _futures = Vec::from_iter((0..100).map(|_| push(&mut queue, 1, Instant::now())));
            let admitted = std::iter::from_fn(|| queue.admit(max_requests(capacity, members)));
            assert_eq!(admitted.count(), expected);
        }
    }

    #[test]
    fn a_request_waits_for_room() {
        let now = Instant::now();
        let (mut queue, load) = full(now);
        let _future = push(&mut queue, 1, now);
        queue.expire(now + TIMEOUT / 2);
        assert!(queue.admit(usize::MAX).is_none());
        queue.release(load);
        assert_eq!(queue.admit(usize::MAX).map(|(_, arrival)| arrival), Some(now));
    }

    #[test]
    fn a_request_that_waits_too_long_fails_at_its_timeout_and_is_never_admitted() {
        let now = Instant::now();
        let (mut queue, load) = full(now);
        let future = push(&mut queue, 1, now);
        queue.expire(now + TIMEOUT - Duration::from_millis(1));
        queue.release(load);
        assert!(queue.admit(usize::MAX).is_none() && future.try_recv().is_err());
        assert_eq!(queue.deadline(), Some(now + TIMEOUT));

        queue.expire(now + TIMEOUT);
        assert_eq!(future.try_recv(), Ok(Err(RouteError::Busy)));
        assert_eq!(queue.deadline(), None);
    }

    #[test]
    fn dropped_futures_never_outnumber_those_that_wait() {
        let now = Instant::now();
        let (mut queue, _) = full(now);
        let futures = Vec::from_iter((0..100).map(|_| push(&mut queue, 1, now)));
        for _ in 0..1000 {
            drop(push(&mut queue, 1, now));
            queue.sweep();
            assert!((futures.len()..=2 * futures.len()).contains(&queue.waiting.len()));
        }
    }
}
