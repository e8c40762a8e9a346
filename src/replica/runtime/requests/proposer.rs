//! Lets a leader add its clock or random numbers to the log of a deterministic state machine.
//!
//! A state machine must not read a clock, so the time reaches it in commands. The leader is the
//! place to add it: it knows the order of all commands, and the version of the cluster at the end
//! of its log. A [`Proposer`] sees each command before it enters the log, and each query before it
//! is answered.
//!
//! A query whose answer depends on the time waits for a *barrier*: a command that brings the state
//! up to date. Later queries with the same sink wait too, so a pipeline never reads an older state
//! after a newer one.

use crate::budget::Budget;
use crate::interface::machine::StateMachine;
use crate::interface::request::ReplySink;
use crate::requests::applier::Applier;
use quorate_core::{Index, Outcome, Proposal, Reply, RequestId};
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

/// Prepares the commands and queries of a state machine on the leader. Unlike the state machine, it
/// may read clocks. The driver calls it, so it must not block.
pub trait Proposer<M: StateMachine>: Send {
    /// Begins a batch of commands or queries, all of which have arrived before this call.
    fn begin(&mut self, leadership: &Leadership);

    /// Prepares a command for the log. `machine` lacks the entries that are not applied yet.
    fn prepare(&mut self, machine: &M, command: &mut M::Command) -> Preparation<M::Command>;

    /// Returns whether a query must wait for the barrier of this batch. Otherwise, the state
    /// machine answers it at once.
    fn needs_barrier(&mut self, query: &mut M::Query) -> bool;

    /// Returns the command after which the waiting queries of this batch are answered. It is
    /// prepared like any other, and is appended even to a log that is full on the disk.
    fn barrier(&mut self) -> M::Command;

    /// Returns an upper bound on the memory of the reply to the next command, in bytes, or `None`
    /// if it must wait for earlier entries. Each call of [`Proposer::prepare`] follows one of this.
    #[doc(hidden)]
    fn largest_reply(&mut self, _machine: &M, _command: &M::Command) -> Option<u64> {
        Some(0)
    }

    /// Returns the cluster version that its commands need. The transport must refuse older peers,
    /// because a leader rises to this version before its first request, and asks nobody.
    #[doc(hidden)]
    fn needed_version(&self) -> u16 {
        0
    }
}

/// The state of a leader at the beginning of a batch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Leadership {
    /// The version of the cluster at the end of the log. A closed system records none, so there it
    /// is the newest one that all servers have announced.
    pub version: u16,
    /// Whether the version is expected to rise in a moment, as in a new cluster.
    pub is_version_rising: bool,
    /// The index of the first entry of this leader.
    pub first_index: Index,
    /// The last index of the log.
    pub last_index: Index,
    /// The last index that the state machine has applied.
    pub last_applied: Index,
    /// The shares of its memory.
    #[doc(hidden)]
    pub budget: Budget,
}

/// The way of a command into the log.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Preparation<C> {
    /// The command is appended.
    Ready,
    /// The command is appended after this one, whose reply is discarded.
    After(C),
    /// The command and all later ones are prepared again in the next batch.
    Wait,
    /// Like `Wait`, but the next batch follows at once, so that long work can proceed in slices.
    #[doc(hidden)]
    Yield,
    /// This command is appended, and then the other one is prepared again.
    #[doc(hidden)]
    Before(C),
}

/// The proposer of a driver, and the reads that wait because of it.
pub(crate) struct Proposals<M: StateMachine> {
    pub(crate) proposer: Box<dyn Proposer<M>>,
    barriers: Vec<Barrier<M::Reply>>,
}

/// The reads that wait for one command.
struct Barrier<R> {
    request: RequestId,
    reads: Vec<RequestId>,
    /// Their sinks, by address. If a read expires, the weak reference keeps the address from being
    /// reused, so the allocator never decides which reads wait.
    sinks: BTreeMap<usize, Weak<dyn ReplySink<R>>>,
}

impl<M: StateMachine> Proposals<M> {
    pub(crate) fn new(proposer: Box<dyn Proposer<M>>) -> Proposals<M> {
        Proposals { proposer, barriers: Vec::new() }
    }

    /// Takes the reads that must wait out of the replies of the core, and adds those whose barrier
    /// has an outcome. Returns the new barrier, if there is one.
    pub(crate) fn delay_reads(
        &mut self,
        replies: &mut Vec<Reply>,
        applier: &mut Applier<M>,
    ) -> Option<Proposal<M::Command>> {
        let released = self.release(replies);

        let mut reads = Vec::new();
        let mut sinks = BTreeMap::new();
        replies.retain(|reply| {
            let Outcome::Readable(_) = reply.outcome else { return true };
            let Some(read) = applier.pending_mut(reply.request) else { return true };
            let Some(query) = &mut read.query else { return true };

            let sink = Arc::as_ptr(&read.sink).addr();
            let must_wait = self.proposer.needs_barrier(query)
                || sinks.contains_key(&sink)
                || self.barriers.iter().any(|barrier| barrier.sinks.contains_key(&sink));
            if must_wait {
                reads.push(reply.request);
                sinks.insert(sink, Arc::downgrade(&read.sink));
            }
            !must_wait
        });

        // The released reads are older, so they are answered first.
        replies.splice(..0, released);
        if reads.is_empty() {
            return None;
        }

        let request = applier.unused_id();
        self.barriers.push(Barrier { request, reads, sinks });
        Some(Proposal { request, command: self.proposer.barrier() })
    }

    /// Ends the barriers with an outcome among these replies. Returns the outcomes of their reads.
    fn release(&mut self, replies: &[Reply]) -> Vec<Reply> {
        let mut released = Vec::new();
        self.barriers.retain(|barrier| {
            let reply = replies.iter().find(|reply| reply.request == barrier.request);
            let outcome = match reply.map(|reply| reply.outcome) {
                None => return true,
                Some(Outcome::Written(index)) => Outcome::Readable(index),
                // A read has no effect, so it is never in doubt.
                Some(Outcome::Unknown) => Outcome::ReadFailed(None),
                Some(refusal) => refusal,
            };
            released.extend(barrier.reads.iter().map(|&request| Reply { request, outcome }));
            false
        });
        released
    }
}
