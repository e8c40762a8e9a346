//! The effects of transactions, and of the other commands that need cluster version 2 or 3.
//!
//! Such a command changes a private copy, which replaces the store at the end. So a transaction can
//! be undone, and a server can apply it in slices while reads and snapshots see the earlier state.
//! An MSET or a DEL with more keys than one slice takes the same way.
//!
//! Each write to a copy also copies a path of the tree, which costs more than the write itself. A
//! *short* transaction avoids that: it fits into one slice and cannot exceed a limit, so it never
//! pauses and is never undone. The same steps then run on the store itself, with the same result.

use super::buckets::Changes;
use super::parts::Parts;
use super::queries::View;
use super::removals::Removals;
use super::reply_sizes::KEY_REPLY;
use super::step_replies::StepReplies;
use super::tree::Tree;
use super::watches::Tracking;
use super::{FREED_BY_OTHERS, Store};
use crate::log::encoded::ListReader;
use crate::log::extension::{Answer, MAX_COPIED, MAX_STORE_REPLY, Marked, Step, StepReply};
use crate::versions;
use crate::{Command, Expiry, Extension, Query, Reply, Stamp, Transaction};
use std::mem;

/// The number of bytes that APPEND copies in the time of a step with one key.
const COPIED_IN_A_STEP: i64 = 4096;

/// The maximum number of written and watched keys of a short transaction.
const MAX_SHORT_KEYS: usize = 1000;

// The replies of a short transaction fit, with room for their header.
const _: () = assert!((MAX_SHORT_KEYS + 1) * KEY_REPLY < MAX_STORE_REPLY);

/// Upper bounds on the memory of a leaf of the tree, and of one place in a half-empty leaf, in bytes.
const LEAF: u64 = 2400;
const PLACE: u64 = 150;

/// An [`Extension`] or a long plain command that is being applied.
#[derive(Clone, Debug, Default)]
pub struct Execution {
    /// The private copy of the store, or `None` for a short transaction.
    copy: Option<Store>,
    /// The keys of a short transaction, until a slice has counted them.
    short_keys: usize,
    /// The work that fills a slice.
    slice_steps: usize,
    /// The size of the command in bytes.
    size: usize,
    stamp: Stamp,
    /// The command without its steps, until it has begun.
    head: Option<Extension>,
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
    /// Whether the transaction has exceeded a limit, so that its copy must be discarded.
    is_over_limit: bool,
    /// `Some` once the command has ended.
    reply: Option<Reply>,
}

/// Returns the number of written and watched keys of a transaction that is short enough to be
/// applied in place.
fn short_keys(head: &Extension, steps: &ListReader<Step>, slice_steps: usize) -> Option<usize> {
    let mut keys = match head {
        Extension::Transaction(_) => 0,
        Extension::Guarded(watched, _) => watched.len(),
        _ => return None,
    };

    let most = slice_steps.min(MAX_SHORT_KEYS);
    let mut rest = steps.clone();
    for _ in 0..steps.len() {
        let step = rest.next()?;
        // A step without keys has a reply, too.
        keys += step.key_count().max(1);

        // A blind write neither returns a value nor appends to one, so it reaches neither
        // `MAX_STORE_REPLY` nor `MAX_COPIED`. Any new limit must be ruled out here, too.
        let is_blind = matches!(step, Step::Write(write) if write.longest_blind_write().is_some());
        if !is_blind || keys > most {
            return None;
        }
    }
    (keys <= most).then_some(keys)
}

impl Store {
    /// Begins to apply an [`Extension`] or a long plain command. Returns `None` for any other.
    pub fn begin(&self, command: &Command) -> Option<Execution> {
        let slice_steps = self.thresholds.slice_steps.max(1);
        if command.key_count() > self.slice_keys() {
            return Some(Execution {
                copy: Some(self.clone()),
                slice_steps,
                size: command.size(),
                parts: Some(Parts::of(Step::Write(command.clone()))),
                is_plain: true,
                ..Execution::default()
            });
        }

        let stamp = command.stamp()?;
        let (head, steps) = command.open_head()?;
        let short_keys = short_keys(&head, &steps, slice_steps);
        if short_keys.is_none() && !steps.is_valid() {
            return None;
        }
        Some(Execution {
            copy: short_keys.is_none().then(|| self.clone()),
            short_keys: short_keys.unwrap_or(0),
            slice_steps,
            size: command.size(),
            stamp,
            head: Some(head),
            steps,
            ..Execution::default()
        })
    }
}

impl Execution {
    /// Returns whether [`Store::begin`] may return an execution. This decodes nothing.
    pub fn is_needed(command: &Command) -> bool {
        command.version() > versions::PLAIN || command.key_count() > 1
    }

    /// Executes steps until the command ends or the slice is full, and returns whether it is full.
    /// `used` is the work in the current slice, which consecutive commands share.
    ///
    /// A short transaction only counts its keys here. Its steps wait for [`Execution::finish`].
    pub fn run_slice(&mut self, used: &mut usize) -> bool {
        let Some(mut copy) = self.copy.take() else {
            // The keys that do not fit count towards the next slice.
            let total = *used + mem::take(&mut self.short_keys);
            let is_full = total >= self.slice_steps;
            *used = if is_full { total - self.slice_steps } else { total };
            return is_full;
        };
        let is_full = self.fill_slice(&mut copy, used);
        self.copy = Some(copy);
        is_full
    }

    /// Executes the remaining steps, and changes the store, which must be unchanged since
    /// [`Store::begin`]. Afterwards the execution only holds the memory that is no longer needed.
    ///
    /// A panic in this call can leave half a transaction in the store.
    pub fn finish(&mut self, store: &mut Store) -> Reply {
        let mut copy = self.copy.take();
        let reply = match &mut copy {
            Some(copy) => self.run_to_end(copy),
            None => self.run_to_end(store),
        };
        match &mut copy {
            // A transaction over a limit has no effect, except that it moves the time.
            Some(_) if self.is_over_limit => store.advance(self.stamp.earliest, FREED_BY_OTHERS),
            Some(copy) => mem::swap(store, copy),
            None => {}
        }
        // The caller frees it outside its lock.
        self.copy = copy;

        store.count_command(self.size);
        reply
    }

    /// Returns the work so far, in steps with one key. More work leaves more memory to free.
    pub fn work(&self) -> usize {
        self.work
    }

    /// Returns an upper bound on the memory that the private copy does not share, in bytes.
    pub fn copied_bytes(&self) -> u64 {
        let Some(copy) = &self.copy else { return 0 };
        let nodes = (LEAF * self.work as u64).min(PLACE * copy.len() as u64);
        nodes + self.copied.unsigned_abs()
    }

    /// Executes steps until the command ends or the slice is full, and returns whether it is full.
    fn fill_slice(&mut self, copy: &mut Store, used: &mut usize) -> bool {
        loop {
            *used += self.work - self.counted;
            self.counted = self.work;
            if *used >= self.slice_steps {
                *used = 0;
                return true;
            }
            if self.reply.is_some() {
                return false;
            }
            self.reply = self.step(copy);
        }
    }

    fn run_to_end(&mut self, store: &mut Store) -> Reply {
        loop {
            if let Some(reply) = self.reply.take() {
                return reply;
            }
            self.reply = self.step(store);
        }
    }

    /// Returns the reply, unless steps must follow.
    fn begin(&mut self, store: &mut Store, extension: Extension) -> Option<Reply> {
        // The time moves only here, so no key expires in the middle of a transaction.
        store.advance(self.stamp.earliest, FREED_BY_OTHERS);
        match extension {
            Extension::Transaction(transaction) => self.check_buckets(store, &transaction),
            Extension::Guarded(watched, transaction) => {
                self.watched = watched;
                self.check_buckets(store, &transaction)
            }
            Extension::Flush => Some(self.flush(store)),
            Extension::ResetTime => Some(self.reset_time(store)),
            Extension::TrackChanges => {
                if matches!(store.tracking, Tracking::Off) {
                    store.tracking = Tracking::Buckets(Changes::new());
                }
                Some(Reply::Done)
            }
            Extension::TrackKeys => {
                if !matches!(store.tracking, Tracking::Keys(_)) {
                    store.tracking = Tracking::Keys(Removals::default());
                }
                Some(Reply::Done)
            }
            Extension::Refusal(error) => Some(Answer::error(&error).into()),
        }
    }

    /// Aborts a transaction if a watched bucket has changed, and then returns the reply.
    fn check_buckets(&mut self, store: &mut Store, transaction: &Transaction) -> Option<Reply> {
        if store.are_buckets_unchanged(transaction) {
            return None;
        }
        Some(self.abort(store).into())
    }

    /// Ends a transaction whose watched keys have changed.
    fn abort(&mut self, store: &mut Store) -> Answer {
        // Decoding the rest was work, too.
        self.work += self.watched.len() - self.checked + self.steps.len();
        store.pin(&self.watched);
        Answer::Aborted
    }

    /// Begins the command, checks the next watched key, or executes the next step or a part of it.
    /// Returns the reply if the command has ended.
    fn step(&mut self, store: &mut Store) -> Option<Reply> {
        if let Some(head) = self.head.take() {
            return self.begin(store, head);
        }
        if let Some(key) = self.watched.get(self.checked..=self.checked) {
            if !store.are_keys_unchanged(key) {
                return Some(self.abort(store).into());
            }
            self.checked += 1;
            self.work += 1;
            return None;
        }

        let most = self.slice_steps;
        let reply = if let Some(part) = self.parts.as_mut().and_then(|parts| parts.next(most)) {
            let reply = self.execute(store, part);
            self.parts.as_mut()?.add(reply)?
        } else {
            let Some(step) = self.steps.next() else {
                return Some(mem::take(&mut self.replies).into_reply());
            };
            if step.key_count() > most {
                self.parts = Some(Parts::of(step));
                return None;
            }
            self.execute(store, step)
        };

        if self.is_plain {
            return Some(reply.into_reply());
        }
        if self.copied <= MAX_COPIED && self.replies.push(&reply) {
            return None;
        }
        self.is_over_limit = true;
        self.work += self.steps.len();
        Some(if self.copied > MAX_COPIED { Answer::TooCostly } else { Answer::TooLarge }.into())
    }

    fn execute(&mut self, store: &mut Store, mut step: Step) -> StepReply {
        self.count_from_latest(store, &mut step);
        self.work += step.key_count();
        let reply = match &step {
            Step::Write(command) => StepReply::Plain(store.execute(command)),
            Step::Flush => StepReply::Plain(self.flush(store)),
            step => View::of(store, 0).step(step),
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
    fn count_from_latest(&self, store: &Store, step: &mut Step) {
        match step {
            Step::Write(
                Command::SetExpiring { deadline: Some(deadline), .. }
                | Command::SetDeadline { deadline: Some(deadline), .. },
            ) => {
                if let Expiry::After(time @ 1..) = deadline.expiry {
                    let lag = self.stamp.latest.saturating_sub(store.time());
                    deadline.expiry = Expiry::After(time.saturating_add(lag));
                }
            }
            Step::Read(Query::TimeToLive { now, .. }) => *now = self.stamp.latest.max(*now),
            _ => {}
        }
    }

    fn flush(&mut self, store: &mut Store) -> Reply {
        self.work += store.len();
        store.record_flush();
        store.values = Tree::default();
        store.deadlines.clear();
        store.size = 0;
        Reply::Done
    }

    /// Sets the time back, and replies by how many milliseconds. Expired keys are freed first, or
    /// they would return. The others keep their time to live.
    fn reset_time(&mut self, store: &mut Store) -> Reply {
        let lead = store.time().saturating_sub(self.stamp.latest);
        if lead > 0 {
            self.work += store.expiring();
            store.advance(self.stamp.latest, usize::MAX);
            store.deadlines.set_back(lead, &mut store.values);
        }
        Reply::Integer(i64::try_from(lead).unwrap_or(i64::MAX))
    }
}

#[cfg(test)]
mod short_tests;
#[cfg(test)]
mod tests;
