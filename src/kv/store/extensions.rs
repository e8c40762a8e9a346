//! The effects of transactions, and of the other commands that need cluster version 2 or 3.
//!
//! Such a command changes a private copy, which replaces the store at the end. So a transaction can
//! be undone, and a server can apply it in slices while reads and snapshots see the earlier state.
//! An MSET or a DEL with more keys than one slice takes the same way.

use super::compat::Changes;
use super::parts::Parts;
use super::queries::View;
use super::removals::Removals;
use super::step_replies::StepReplies;
use super::tree::Tree;
use super::watches::Tracking;
use super::{FREED_BY_OTHERS, Store};
use crate::encoded::ListReader;
use crate::request::{Answer, MAX_COPIED, Marked, Step, StepReply};
use crate::versions;
use crate::{Command, Expiry, Extension, Query, Reply, Transaction};
use std::mem;

/// The number of bytes that APPEND copies in the time of a step with one key.
const COPIED_IN_A_STEP: i64 = 4096;

/// Upper bounds on the memory of a leaf of the tree, and of one place in a half-empty leaf, in bytes.
const LEAF: u64 = 2400;
const PLACE: u64 = 150;

/// An [`Extension`] or a long plain command that is being applied to a copy of a store.
#[derive(Clone, Debug, Default)]
pub struct Execution {
    next: Store,
    /// The store before the first step of a transaction.
    before: Store,
    /// The size of the command in bytes.
    size: usize,
    /// The time from which lifetimes count, in milliseconds since 1970.
    latest: u64,
    watched: Marked,
    /// The number of watched keys that were found unchanged. All are checked before the first step.
    checked: usize,
    /// The remaining steps.
    steps: ListReader<Step>,
    /// The current step, if it takes several slices.
    parts: Option<Parts>,
    /// Whether that step is the whole command.
    is_plain: bool,
    replies: StepReplies,
    /// The number of bytes that APPEND has copied.
    copied: i64,
    work: usize,
    /// The part of the work that slices have counted.
    counted: usize,
    /// `Some` once the command has ended.
    reply: Option<Reply>,
}

impl Store {
    /// Begins to apply an [`Extension`] or a long plain command. Returns `None` for any other.
    #[doc(hidden)]
    pub fn begin(&self, command: &Command) -> Option<Execution> {
        if command.key_count() > self.slice_keys() {
            let (next, size) = (self.clone(), command.size());
            let parts = Some(Parts::of(Step::Write(command.clone())));
            return Some(Execution { next, size, parts, is_plain: true, ..Execution::default() });
        }
        let stamp = command.stamp()?;
        let (extension, steps) = command.open_head().filter(|(_, steps)| steps.is_valid())?;
        let (mut next, size, latest) = (self.clone(), command.size(), stamp.latest);
        // The time moves only here, so no key expires in the middle of a transaction.
        next.advance(stamp.earliest, FREED_BY_OTHERS);
        let mut execution = Execution { next, size, latest, steps, ..Execution::default() };
        execution.reply = execution.begin(extension);
        Some(execution)
    }
}

impl Execution {
    /// Returns whether [`Store::begin`] may return an execution. This decodes nothing.
    pub fn is_needed(command: &Command) -> bool {
        command.version() > versions::PLAIN || command.key_count() > 1
    }

    /// Executes steps until the command ends or the slice is full, and returns whether it is full.
    /// `used` is the work in the current slice, which consecutive commands share.
    pub fn run_slice(&mut self, used: &mut usize) -> bool {
        loop {
            *used += self.work - self.counted;
            self.counted = self.work;
            if *used >= self.next.thresholds.slice_steps.max(1) {
                *used = 0;
                return true;
            }
            if self.reply.is_some() {
                return false;
            }
            self.reply = self.step();
        }
    }

    /// Executes the remaining steps, and replaces the store, which must be unchanged since
    /// [`Store::begin`]. Afterwards the execution only holds the memory that is no longer needed.
    pub fn finish(&mut self, store: &mut Store) -> Reply {
        let reply = loop {
            if let Some(reply) = self.reply.take().or_else(|| self.step()) {
                break reply;
            }
        };
        mem::swap(store, &mut self.next);
        store.count_command(self.size);
        reply
    }

    /// Returns the work so far, in steps with one key. More work leaves more memory to free.
    pub fn work(&self) -> usize {
        self.work
    }

    /// Returns an upper bound on the memory that the private copy does not share, in bytes.
    pub fn copied_bytes(&self) -> u64 {
        let nodes = (LEAF * self.work as u64).min(PLACE * self.next.len() as u64);
        nodes + self.copied.unsigned_abs()
    }

    /// Returns the reply, unless steps must follow.
    fn begin(&mut self, extension: Extension) -> Option<Reply> {
        match extension {
            Extension::Transaction(transaction) => self.begin_transaction(Vec::new(), transaction),
            Extension::Guarded(watched, transaction) => {
                self.begin_transaction(watched, transaction)
            }
            Extension::Flush => Some(self.flush()),
            Extension::ResetTime => Some(self.reset_time()),
            Extension::TrackChanges => {
                if matches!(self.next.tracking, Tracking::Off) {
                    self.next.tracking = Tracking::Buckets(Changes::new());
                }
                Some(Reply::Done)
            }
            Extension::TrackKeys => {
                if !matches!(self.next.tracking, Tracking::Keys(_)) {
                    self.next.tracking = Tracking::Keys(Removals::default());
                }
                Some(Reply::Done)
            }
            Extension::Refusal(error) => Some(Answer::error(&error).into()),
        }
    }

    fn begin_transaction(&mut self, watched: Marked, transaction: Transaction) -> Option<Reply> {
        let is_unchanged = self.next.are_buckets_unchanged(&transaction);
        (self.watched, self.before) = (watched, self.next.clone());
        (!is_unchanged).then(|| self.abort().into())
    }

    /// Ends a transaction whose watched keys have changed.
    fn abort(&mut self) -> Answer {
        // Decoding the rest was work, too.
        self.work += self.watched.len() - self.checked + self.steps.len();
        self.next.pin(&self.watched);
        Answer::Aborted
    }

    /// Checks the next watched key, or executes the next step or a part of it. Returns the reply if
    /// the command has ended.
    fn step(&mut self) -> Option<Reply> {
        if let Some(key) = self.watched.get(self.checked..=self.checked) {
            if !self.next.are_keys_unchanged(key) {
                return Some(self.abort().into());
            }
            self.checked += 1;
            self.work += 1;
            return None;
        }
        let most = self.next.thresholds.slice_steps;
        let reply = if let Some(part) = self.parts.as_mut().and_then(|parts| parts.next(most)) {
            let reply = self.execute(part);
            self.parts.as_mut()?.add(reply)?
        } else {
            let Some(step) = self.steps.next() else {
                return Some(mem::take(&mut self.replies).into_reply());
            };
            if step.key_count() > most.max(1) {
                self.parts = Some(Parts::of(step));
                return None;
            }
            self.execute(step)
        };
        if self.is_plain {
            return Some(reply.into_reply());
        }
        if self.copied <= MAX_COPIED && self.replies.push(&reply) {
            return None;
        }
        // A transaction over a limit has no effect.
        mem::swap(&mut self.next, &mut self.before);
        self.work += self.steps.len();
        Some(if self.copied > MAX_COPIED { Answer::TooCostly } else { Answer::TooLarge }.into())
    }

    fn execute(&mut self, mut step: Step) -> StepReply {
        self.count_from_latest(&mut step);
        self.work += step.key_count();
        let reply = match &step {
            Step::Write(command) => StepReply::Plain(self.next.execute(command)),
            Step::Flush => StepReply::Plain(self.flush()),
            step => View::of(&self.next, 0).step(step),
        };
        if let Step::Write(Command::Append { .. }) = step
            && let StepReply::Plain(Reply::Integer(length)) = reply
        {
            self.copied += length;
            self.work += (length / COPIED_IN_A_STEP) as usize;
        }
        reply
    }

    /// Makes a step count a lifetime from the latest possible time, so that no key expires early.
    fn count_from_latest(&self, step: &mut Step) {
        match step {
            Step::Write(
                Command::SetExpiring { deadline: Some(deadline), .. }
                | Command::SetDeadline { deadline: Some(deadline), .. },
            ) => {
                if let Expiry::After(time @ 1..) = deadline.expiry {
                    let lag = self.latest.saturating_sub(self.next.time());
                    deadline.expiry = Expiry::After(time.saturating_add(lag));
                }
            }
            Step::Read(Query::TimeToLive { now, .. }) => *now = self.latest.max(*now),
            _ => {}
        }
    }

    fn flush(&mut self) -> Reply {
        let store = &mut self.next;
        self.work += store.len();
        store.record_flush();
        store.values = Tree::default();
        store.deadlines.clear();
        store.size = 0;
        Reply::Done
    }

    /// Sets the time back, and replies by how many milliseconds. Expired keys are freed first, or
    /// they would return. The others keep their time to live.
    fn reset_time(&mut self) -> Reply {
        let store = &mut self.next;
        let lead = store.time().saturating_sub(self.latest);
        if lead > 0 {
            self.work += store.expiring();
            store.advance(self.latest, usize::MAX);
            store.deadlines.set_back(lead, &mut store.values);
        }
        Reply::Integer(i64::try_from(lead).unwrap_or(i64::MAX))
    }
}

#[cfg(test)]
mod tests;
