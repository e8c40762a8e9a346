//! Collects the replies to a batch of requests.
//!
//! Requests of a client that arrive together are executed together, by this server or by the
//! leader. A [`ReplyBatch`] collects their results, in any order, and reports when it is complete.

use crate::forwarding::allowance::Allowance;
use crate::forwarding::error::{RouteError, RouteResult};
use quorate_runtime::sync::{Guard, Mutex};
use quorate_runtime::{Error, ReplySink};
use std::collections::VecDeque;
use std::hash::{Hash, Hasher};
use std::mem;
use std::sync::Arc;

type OnComplete<R> = dyn Fn(&ReplyBatch<R>) + Send + Sync;

/// The results of a batch of requests.
pub(crate) struct ReplyBatch<R> {
    results: Mutex<Results<R>>,
    /// Called when the batch has all results, or is interrupted.
    on_complete: Box<OnComplete<R>>,
    allowance: Mutex<Allowance>,
    /// Whether the allowance has a bound. If not, no request takes its lock.
    is_bounded: bool,
}

struct Results<R> {
    /// The result of each request, in the order of the requests.
    slots: Vec<Option<RouteResult<R>>>,
    missing: usize,
    is_interrupted: bool,
}

/// The end of the wait for a batch.
pub(crate) enum Arrival<R> {
    Results(Vec<RouteResult<R>>),
    /// The route has changed, so the results may never come.
    Interruption,
}

impl<R> ReplyBatch<R> {
    /// Creates a batch of `len` requests. `on_complete` is called when it has all results.
    pub(crate) fn new(
        len: usize,
        allowance: Option<u64>,
        on_complete: impl Fn(&ReplyBatch<R>) + Send + Sync + 'static,
    ) -> Arc<ReplyBatch<R>> {
        ReplyBatch::within(len, Allowance::new(allowance), on_complete)
    }

    /// Does the same with any allowance, which lasts until the last request has left the runtime.
    pub(crate) fn within(
        len: usize,
        allowance: Allowance,
        on_complete: impl Fn(&ReplyBatch<R>) + Send + Sync + 'static,
    ) -> Arc<ReplyBatch<R>> {
        let slots = (0..len).map(|_| None).collect();
        let results = Mutex::new(Results { slots, missing: len, is_interrupted: false });
        let is_bounded = allowance.is_bounded();
        let allowance = Mutex::new(allowance);
        Arc::new(ReplyBatch { results, on_complete: Box::new(on_complete), allowance, is_bounded })
    }

    /// Takes the results out, in the order of the requests, if the batch is complete.
    pub(crate) fn take(&self) -> Option<Vec<RouteResult<R>>> {
        match self.take_arrival()? {
            Arrival::Results(results) => Some(results),
            Arrival::Interruption => None,
        }
    }

    /// Does the same, or else tells of an interruption.
    pub(crate) fn take_arrival(&self) -> Option<Arrival<R>> {
        let mut results = self.lock();
        if results.missing > 0 {
            return results.is_interrupted.then_some(Arrival::Interruption);
        }
        // This reuses the memory of the slots.
        mem::take(&mut results.slots).into_iter().collect::<Option<_>>().map(Arrival::Results)
    }

    /// Takes the results out that have arrived so far. Later ones are ignored.
    pub(crate) fn take_partial(&self) -> Vec<Option<RouteResult<R>>> {
        mem::take(&mut self.lock().slots)
    }

    /// Tells the owner that the results may never come, unless they have.
    pub(crate) fn interrupt(&self) {
        let mut results = self.lock();
        if results.missing > 0 && !results.is_interrupted {
            results.is_interrupted = true;
            drop(results);
            (self.on_complete)(self);
        }
    }

    /// Adds results, beginning with that of the request at `first`.
    pub(crate) fn add(&self, first: usize, results: impl IntoIterator<Item = RouteResult<R>>) {
        // The position comes from another server, so it may be as large as `usize::MAX`.
        self.fill((first..=usize::MAX).zip(results));
    }

    /// Returns the number of requests, until the results are taken.
    pub(crate) fn len(&self) -> usize {
        self.lock().slots.len()
    }

    /// Completes the batch: requests without a result fail with this error.
    pub(crate) fn fail(&self, error: &RouteError) {
        self.fill((0..self.len()).map(|position| (position, Err(error.clone()))));
    }

    /// Sets results at their positions. The first result of a request counts.
    fn fill(&self, new: impl Iterator<Item = (usize, RouteResult<R>)>) {
        let mut results = self.lock();
        let was_complete = results.missing == 0;
        for (position, result) in new {
            if let Some(slot @ None) = results.slots.get_mut(position) {
                *slot = Some(result);
                results.missing -= 1;
            }
        }
        let is_complete = results.missing == 0;
        drop(results);
        if is_complete && !was_complete {
            (self.on_complete)(self);
        }
    }

    /// No code panics while it holds the lock.
    fn lock(&self) -> Guard<'_, Results<R>> {
        self.results.lock()
    }
}

/// The tag of a request is its position in the batch.
impl<R: Send> ReplySink<R> for ReplyBatch<R> {
    fn deliver(&self, tag: u64, result: Result<R, Error>) {
        self.fill([(position(tag), result.map_err(RouteError::from))].into_iter());
    }

    fn reserve(&self, tag: u64, bytes: u64) -> bool {
        if !self.is_bounded {
            return true;
        }
        let Err(error) = self.allowance.lock().take(bytes) else { return true };
        self.add(position(tag), [Err(error)]);
        false
    }

    fn hand_back(&self, tag: u64, bytes: u64) -> bool {
        // After a cut without any reply, the owner would ask again at once.
        if !self.is_bounded || tag == 0 {
            return false;
        }
        let error = self.allowance.lock().cut(bytes);
        self.add(position(tag), [Err(error)]);
        true
    }

    fn refuse(&self, tag: u64, why: &str) {
        self.add(position(tag), [Err(RouteError::Refused(why.into()))]);
    }

    fn deliver_all(&self, results: &mut VecDeque<(u64, Result<R, Error>)>) {
        let results = results.drain(..);
        self.fill(results.map(|(tag, result)| (position(tag), result.map_err(Into::into))));
    }
}

/// What is left of the allowance follows from the calls of `reserve`, which a model knows.
impl<R: Hash> Hash for ReplyBatch<R> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        let Results { slots, is_interrupted, missing: _ } = &*self.lock();
        (slots, is_interrupted).hash(hasher);
    }
}

fn position(tag: u64) -> usize {
    usize::try_from(tag).unwrap_or(usize::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::{AtomicUsize, Ordering};

    fn batch(len: usize) -> (Arc<ReplyBatch<u8>>, Arc<AtomicUsize>) {
        let completions = Arc::new(AtomicUsize::new(0));
        let counted = Arc::clone(&completions);
        let batch = ReplyBatch::new(len, None, move |_| {
            counted.fetch_add(1, Ordering::Relaxed);
        });
        (batch, completions)
    }

    #[test]
    fn results_are_returned_in_the_order_of_the_requests() {
        let (batch, completions) = batch(3);
        batch.add(2, [Ok(2)]);
        batch.deliver(0, Ok(0));
        assert_eq!((batch.take(), completions.load(Ordering::Relaxed)), (None, 0));
        batch.deliver_all(&mut VecDeque::from([(1, Err(Error::Busy))]));
        assert_eq!(batch.take(), Some(vec![Ok(0), Err(RouteError::Busy), Ok(2)]));
        assert_eq!(completions.load(Ordering::Relaxed), 1);
    }

    #[test]
    fn first_result_of_a_request_counts() {
        let (batch, completions) = batch(2);
        batch.add(0, [Ok(1)]);
        batch.add(0, [Ok(2)]);
        batch.fail(&RouteError::InDoubt);
        batch.fail(&RouteError::Busy);
        // Results beyond the end of the batch are ignored.
        batch.add(1, [Ok(3), Ok(4)]);
        assert_eq!(batch.take(), Some(vec![Ok(1), Err(RouteError::InDoubt)]));
        assert_eq!(completions.load(Ordering::Relaxed), 1);
    }
}
