//! The effects of transactions, and of the other commands that need cluster version 2.

use super::changes::{Changes, bucket};
use super::queries::View;
use super::{FREED_BY_OTHERS, Store};
use crate::extension::{Answer, MAX_COPIED, Step, StepReply};
use crate::{Command, Extension, Reply, Transaction};

/// The number of keys above which FLUSHDB changes every bucket instead of looking at every key.
const MAX_VISITED: usize = 100_000;

impl Store {
    /// Executes the content of an envelope with this stamp.
    pub(super) fn extend(&mut self, extension: &Extension, now: u64) -> Reply {
        // The time moves only here, so no key expires in the middle of a transaction.
        self.advance(now, FREED_BY_OTHERS);
        match extension {
            Extension::Transaction(transaction) => self.transact(transaction).into(),
            Extension::Flush => self.flush(),
            Extension::ResetTime => self.reset_time(now),
            Extension::TrackChanges => {
                self.changes.get_or_insert_with(Changes::new);
                Reply::Done
            }
        }
    }

    fn transact(&mut self, transaction: &Transaction) -> Answer {
        if !self.is_unchanged(transaction) {
            return Answer::Aborted;
        }
        // The steps change a copy, because a reply that is too large must undo them.
        let (mut next, mut copied) = (self.clone(), 0);
        let answer = Answer::of_steps(transaction.steps.iter().map_while(|step| {
            let reply = match step {
                Step::Write(command) => StepReply::Plain(next.execute(command)),
                Step::Flush => StepReply::Plain(next.flush()),
                step => View::of(&next, 0).step(step),
            };
            if let Step::Write(Command::Append { .. }) = step
                && let StepReply::Plain(Reply::Integer(length)) = reply
            {
                copied += length;
            }
            (copied <= MAX_COPIED).then_some(reply)
        }));
        if copied > MAX_COPIED {
            return Answer::TooCostly;
        }
        if answer != Answer::TooLarge {
            *self = next;
        }
        answer
    }

    /// Returns whether no watched key of a transaction has changed.
    pub(super) fn is_unchanged(&self, transaction: &Transaction) -> bool {
        transaction.watched.iter().all(|&(bucket, since)| {
            self.changes.as_ref().is_some_and(|changes| changes.is_unchanged(bucket, since))
        })
    }

    fn flush(&mut self) -> Reply {
        match &mut self.changes {
            Some(changes) if self.values.len() > MAX_VISITED => {
                (0..=u16::MAX).for_each(|bucket| changes.record(bucket));
            }
            Some(changes) => {
                let living = self.values.keys().filter(|place| !self.deadlines.has_passed(place));
                living.for_each(|place| changes.record(bucket(place.hash)));
            }
            None => {}
        }
        self.values.clear();
        self.deadlines.clear();
        self.size = 0;
        Reply::Done
    }

    /// Sets the time back, and replies by how many milliseconds. Expired keys are freed first, or
    /// they would return. The others keep their time to live.
    fn reset_time(&mut self, now: u64) -> Reply {
        let lead = self.time() - now;
        if lead > 0 {
            self.advance(now, usize::MAX);
            self.deadlines.set_back(lead);
        }
        Reply::Integer(i64::try_from(lead).unwrap_or(i64::MAX))
    }
}
