//! The reads and local replies between the writes of a batch.
//!
//! A *carried read* is an entry of the log, so it sees exactly the writes before it. A local reply
//! only waits until the results before it are written. Neither ends the batch, which would cost a
//! sync. But every server executes a carried read and keeps its reply, so reads are carried only
//! where that is cheaper, and are *deferred* to a batch of their own otherwise.
//!
//! A *place* is the number of the connection's reads and writes before something.

use super::aside;
use crate::clients::batch::{self, BatchBuilder, Outcome, Write};
use quorate_kv::Query;
use quorate_kv::resp::Value;
use quorate_peers::forwarding::{RequestEffect, RouteError, SessionCommand, SessionReply};
use std::collections::VecDeque;

/// The number of keys that may be read between two writes. Carrying them saves a sync.
const MAX_KEYS_BETWEEN: usize = 64;
/// The same behind the last write, where carrying saves only a round trip.
const MAX_KEYS_BEHIND: usize = 16;
/// The maximum size of the keys of a carried read, in bytes.
const MAX_QUERY: usize = 1024;
/// The maximum length of a local reply that waits, in bytes. The memory of its request covers it.
const MAX_LOCAL_REPLY: usize = 256;

/// What a connection has parsed behind the first write of a batch, besides the writes in it.
#[derive(Default)]
pub(super) struct Carried {
    /// The reads in the batch that have no result, with their places.
    reads: VecDeque<(u64, Query)>,
    /// The result of the first of them, if it was asked [aside].
    aside: Option<Outcome>,
    /// The local replies, with their places.
    replies: VecDeque<(u64, Value)>,
    /// The requests behind the batch. Until it starts, these are reads that it may still take.
    deferred: VecDeque<Deferred>,
    /// The number of keys that are read behind the last write.
    keys: usize,
}

enum Deferred {
    Read(Query),
    Write(Write),
}

/// The first deferred requests, up to the end of a run of writes.
#[derive(Clone, Copy, Default)]
pub(super) struct Runs {
    pub(super) requests: usize,
    /// The number of runs of writes. Each takes a sync unmixed.
    pub(super) syncs: usize,
    /// The number of writes that leave values.
    pub(super) values: usize,
}

/// Returns whether a local reply may wait in a batch. An error may announce a failure.
pub(super) fn is_short(reply: &Value) -> bool {
    match reply {
        Value::Simple(_) => true,
        Value::Bulk(bytes) => bytes.len() <= MAX_LOCAL_REPLY,
        _ => false,
    }
}

/// Returns the result of a request behind a failed write.
pub(super) fn after_failure() -> Outcome {
    Err(RouteError::Unavailable("a write before this command failed on this connection".into()))
}

impl Carried {
    pub(super) fn has_room_for(&self, query: &Query) -> bool {
        query.can_be_carried()
            && query.size() <= MAX_QUERY
            && self.keys + query.key_count() <= MAX_KEYS_BETWEEN
    }

    /// Keeps a read until the next write, or the end of the batch, decides about it.
    pub(super) fn add_read(&mut self, query: Query) {
        self.keys += query.key_count();
        self.deferred.push_back(Deferred::Read(query));
    }

    /// Keeps a reply behind all requests so far. The batch ends at the place `end`.
    pub(super) fn add_reply(&mut self, reply: Value, end: u64) {
        self.replies.push_back((end + self.deferred.len() as u64, reply));
    }

    /// Puts the reads behind the last write into the batch, which begins at the place `first`.
    pub(super) fn carry_reads(&mut self, batch: &mut BatchBuilder, first: u64) {
        self.keys = 0;
        while let Some(Deferred::Read(query)) = self.deferred.pop_front() {
            self.carry_read(query, batch, first);
        }
    }

    /// Does the same at the end of the batch, if they are few.
    pub(super) fn end_batch(&mut self, batch: &mut BatchBuilder, first: u64) {
        if (1..=MAX_KEYS_BEHIND).contains(&self.keys) {
            self.carry_reads(batch, first);
        }
        self.keys = 0;
    }

    fn carry_read(&mut self, query: Query, batch: &mut BatchBuilder, first: u64) {
        let place = first + batch.len() as u64;
        batch.add_write(SessionCommand::Always(query.to_carried()), query.size());
        self.reads.push_back((place, query));
    }

    /// Turns results, from the place `first` on, into those of the client's commands. `has_failed`
    /// says whether a write has failed so far.
    pub(super) fn settle(&mut self, results: &mut [Outcome], first: u64, has_failed: &mut bool) {
        for (place, result) in (first..).zip(results) {
            if self.reads.pop_front_if(|read| read.0 == place).is_none() {
                *has_failed |= batch::has_failed(result);
                continue;
            }
            let aside = self.aside.take();
            *result = if *has_failed { after_failure() } else { result_of_read(result, aside) };
        }
    }

    /// Returns the position of the first error of a mixed batch, if nothing from there on has had an
    /// effect, and may succeed unmixed. A read needs no log, and fewer writes need less room.
    pub(super) fn refused_rest(&self, results: &[Outcome], first: u64) -> Option<usize> {
        let position = results.iter().position(Result::is_err)?;
        let is_refusal = |result: &Outcome| matches!(result, Err(error) if error.effect() == RequestEffect::None);
        let lacks_room =
            matches!(results[position], Err(RouteError::Busy | RouteError::OutOfSpace(_)));
        let may_succeed = lacks_room || self.is_read(first + position as u64);
        (may_succeed && results[position..].iter().all(is_refusal)).then_some(position)
    }

    /// Defers the rest of a batch, from the place `first` on. No copy of it may have an effect.
    pub(super) fn take_back(&mut self, rest: &[Write], first: u64) {
        for (position, write) in rest.iter().enumerate().rev() {
            let request = match self.reads.pop_back_if(|read| read.0 == first + position as u64) {
                Some((_, query)) => Deferred::Read(query),
                None => Deferred::Write(write.clone()),
            };
            self.deferred.push_front(request);
        }
    }

    /// Returns the first read, if it is at this place and has not been asked aside.
    pub(super) fn unasked_read(&self, place: u64) -> Option<&Query> {
        let (first, query) = self.reads.front()?;
        (*first == place && self.aside.is_none()).then_some(query)
    }

    /// Keeps the result of that read, until the result of its entry shows whether it counts.
    pub(super) fn set_aside(&mut self, result: Outcome) {
        self.aside = Some(result);
    }

    /// Moves the first deferred requests into an empty batch, which begins at the place `first`: only
    /// reads, or only the writes before the next local reply.
    pub(super) fn take_run(&mut self, batch: &mut BatchBuilder, first: u64) {
        let is_read = |request: &Deferred| matches!(request, Deferred::Read(_));
        let are_reads = self.deferred.front().is_some_and(is_read);
        while let Some(request) = self.deferred.pop_front_if(|next| is_read(next) == are_reads) {
            match request {
                Deferred::Read(query) => batch.add_read(query),
                // The writes have fitted into one batch before, and no other joins them.
                Deferred::Write(write) => batch.add_write(write, 0),
            }
            if !are_reads && self.has_reply(first + batch.len() as u64) {
                break;
            }
        }
    }

    /// Returns the deferred runs before the first heavy one. They begin at the place `first`.
    pub(super) fn runs_before_heavy(&self, first: u64) -> Runs {
        let mut runs = Runs::default();
        let mut earlier = runs;
        for (position, request) in self.deferred.iter().enumerate() {
            let Deferred::Write(write) = request else { continue };
            let place = first + position as u64;
            let follows_read = position > runs.requests;
            let follows_reply = self.replies.binary_search_by_key(&place, |reply| reply.0).is_ok();
            if position == 0 || follows_read || follows_reply {
                earlier = runs;
                runs.syncs += 1;
            }

            runs.requests = position + 1;
            runs.values += usize::from(batch::leaves_values(write));
            if runs.values - earlier.values > 1 {
                return earlier;
            }
        }
        runs
    }

    /// Turns a run, which begins at the place `first`, into a mixed batch with this many of the
    /// deferred requests.
    pub(super) fn mix_again(&mut self, count: usize, batch: &mut BatchBuilder, first: u64) {
        let run = batch.take_reads().into_iter().map(Deferred::Read);
        for request in Vec::from_iter(run.chain(self.deferred.drain(..count))) {
            match request {
                Deferred::Read(query) => self.carry_read(query, batch, first),
                Deferred::Write(write) => batch.add_write(write, 0),
            }
        }
    }

    /// Drops the first deferred request.
    pub(super) fn drop_deferred(&mut self) {
        self.deferred.pop_front();
    }

    /// Takes the next local reply at this place.
    pub(super) fn take_reply(&mut self, place: u64) -> Option<Value> {
        self.replies.pop_front_if(|reply| reply.0 == place).map(|(_, reply)| reply)
    }

    /// Returns whether a batch, which begins at the place `first`, is mixed.
    pub(super) fn mixes(&self, batch: &BatchBuilder, first: u64) -> bool {
        let is_inside = |reply: &(u64, Value)| reply.0 < first + batch.len() as u64;
        self.has_reads() || self.replies.front().is_some_and(is_inside) && batch.has_writes()
    }

    pub(super) fn has_reply(&self, place: u64) -> bool {
        self.replies.front().is_some_and(|reply| reply.0 == place)
    }

    pub(super) fn is_read(&self, place: u64) -> bool {
        self.reads.iter().any(|read| read.0 == place)
    }

    fn has_reads(&self) -> bool {
        !self.reads.is_empty()
    }

    pub(super) fn has_deferred(&self) -> bool {
        !self.deferred.is_empty()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.reads.is_empty() && self.replies.is_empty() && self.deferred.is_empty()
    }

    /// Returns whether any of its queues has memory.
    pub(super) fn has_memory(&self) -> bool {
        self.reads.capacity() + self.replies.capacity() + self.deferred.capacity() > 0
    }
}

/// Returns the result of a read, given that of its entry. A read is never in doubt, but it cannot be
/// asked again either, because it could then see the writes behind it.
fn result_of_read(result: &Outcome, aside: Option<Outcome>) -> Outcome {
    if let Ok(SessionReply::Reply(reply)) = result {
        if let Some(reply) = reply.of_carried() {
            return Ok(SessionReply::Reply(reply));
        }
        if let Some(result) = aside
            && aside::is_of_placeholder(reply)
        {
            return result;
        }
    }
    Err(RouteError::Unavailable("the leader has not answered this read".into()))
}
