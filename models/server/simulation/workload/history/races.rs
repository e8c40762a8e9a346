//! Records the *races*, which are the workload for the check of one [`order`](super::order).
//!
//! In a race, one client appends to shared keys, and the next two clients read them in pipelines.
//! Reads can show a wrong order only if a write takes effect between them. Independent requests
//! would have to be most of the load to meet that often. [`draft`] draws the commands.
//!
//! An `MGET`, a transaction, a script, and a `ONCE` with its retry each count as one operation.
//! Failed reads do not count, and races do not use `READONLY`.

mod draft;

use super::order::{Action, AppendHistory, Fate, FinalValues, Seen, Step};
use super::pipelines::{Pipelines, WriteOptions};
use super::{Anomaly, Calls, Time, text};
use draft::{Draft, EXPIRING_VALUE};
use quorate_kv::resp::Value;
use std::collections::BTreeSet;

/// One of this many requests begins a race in the usual workload.
pub(crate) const USUAL_RARITY: u8 = 48;

/// The padding of the longest token, in bytes. A server that is short of memory cuts a batch at it.
pub(crate) const MAX_PADDING: usize = 5_000;

/// The number of pipelines of reads in a race.
const READERS: u8 = 2;

/// The number of races after which clients use other keys. It keeps the values short, because a
/// server may run the reads of long values one by one, which hides a wrong order.
const RACES_PER_EPOCH: usize = 12;

/// One of this many epochs has a long value.
const LONG_VALUE_RARITY: u8 = 8;

/// The way in which a client sends the steps of an operation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Form {
    Plain,
    Once,
    GetMany,
    Transaction,
    Script,
}

/// A command of a race.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct RaceCall {
    role: Role,
    form: Form,
    /// Whether it is a script with keys, or a GET that joins the batch of a script.
    pub(super) waits_for_scripts: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Role {
    /// The operation with this index appends.
    Write(usize),
    /// The operation with this index only reads. Its pipeline begins with the operation `first`.
    Read { index: usize, first: usize },
    /// A GET of the key that expires, which the history does not contain.
    ReadExpiring,
}

impl RaceCall {
    pub(super) fn is_write(self) -> bool {
        matches!(self.role, Role::Write(_))
    }

    /// Returns whether it only reads. A script does not count, because it shares the fate of its
    /// group.
    pub(super) fn is_read(self) -> bool {
        !self.is_write() && self.form != Form::Script
    }

    pub(super) fn is_in_session(self) -> bool {
        self.form == Form::Once
    }
}

/// All races of a run.
#[derive(Default)]
pub(crate) struct Races {
    /// One of this many requests begins a race. `None` turns races off.
    pub(crate) rarity: Option<u8>,
    /// The padding of the longest token, in bytes.
    pub(crate) max_padding: usize,
    /// Whether the servers have so little memory that they may refuse a transaction above 4 KiB.
    pub(crate) has_small_transactions: bool,
    history: AppendHistory,
    /// The keys of each epoch. No operation uses those of two.
    epochs: Vec<BTreeSet<String>>,
    /// The number of races that have begun.
    count: usize,
    /// The number of pipelines of reads that the last race still lacks.
    missing_readers: u8,
    last_client: u64,
    /// The padding of the next token.
    padding: usize,
    /// The writes that were sent twice, until one copy is refused.
    retried: BTreeSet<usize>,
    /// The first operation of each pipeline that has seen a foreign write between two reads.
    interleaved: BTreeSet<usize>,
}

impl Races {
    /// Returns the number of pipelines that have seen a write of another client take effect between
    /// two of their reads. Without any, the check says little about the order of reads.
    pub(crate) fn interleaved_pipelines(&self) -> usize {
        self.interleaved.len()
    }

    /// Returns whether the next request of a client would join a race.
    pub(crate) fn awaits(&self, client: u64) -> bool {
        self.missing_readers > 0 && client != self.last_client
    }

    /// Decides whether the next request of a client belongs to a race.
    pub(super) fn takes_request(&self, client: u64, random: &mut fastrand::Rng) -> bool {
        if self.awaits(client) {
            return true;
        }
        self.rarity.is_some_and(|rarity| random.u8(..rarity) == 0)
    }

    /// Returns the commands with which a client begins or joins a race.
    pub(super) fn next_calls(
        &mut self,
        client: u64,
        options: &WriteOptions,
        pipelines: &mut Pipelines,
        random: &mut fastrand::Rng,
        now: Time,
    ) -> Calls {
        self.last_client = client;
        if self.missing_readers > 0 {
            self.missing_readers -= 1;
            return Draft::new(self, client, options, pipelines, random, now).into_reader();
        }

        if self.count.is_multiple_of(RACES_PER_EPOCH) {
            self.epochs.push(BTreeSet::new());
            if random.u8(..LONG_VALUE_RARITY) == 0 {
                self.padding = random.usize(..=self.max_padding);
            }
        }
        self.count += 1;
        self.missing_readers = READERS;
        Draft::new(self, client, options, pipelines, random, now).into_writer()
    }

    /// Records that a command had no effect. A write is refused only if all its copies are.
    pub(super) fn refuse(&mut self, call: RaceCall) {
        let Role::Write(index) = call.role else { return };
        let has_other_copy = self.retried.remove(&index);
        if !has_other_copy {
            self.history.operations[index].fate = Fate::Refused;
        }
    }

    /// Records a reply that is no error.
    pub(super) fn complete(
        &mut self,
        call: RaceCall,
        reply: &Value,
        now: Time,
    ) -> Result<(), Anomaly> {
        let unfit = || Anomaly::WrongReply(format!("{call:?} was answered with {reply:?}"));
        let (Role::Write(index) | Role::Read { index, .. }) = call.role else {
            let fits = [Value::Null, Value::bulk(EXPIRING_VALUE)].contains(reply);
            return if fits { Ok(()) } else { Err(unfit()) };
        };

        let operation = &mut self.history.operations[index];
        let results = results(call.form, &operation.steps, reply).ok_or_else(unfit)?;
        match &operation.fate {
            Fate::Acknowledged { results: first, .. } if *first == results => {}
            Fate::Acknowledged { .. } => {
                let why = format!("{operation}: its retry was answered with {reply:?}");
                return Err(Anomaly::OutOfOrder(why));
            }
            _ => operation.fate = Fate::Acknowledged { at: now, results },
        }

        if let Role::Read { first, .. } = call.role {
            let history = &self.history;
            let mut reads = (first..index).filter(|other| !history.operations[*other].is_write());
            if reads.any(|earlier| history.has_foreign_write_between(earlier, index)) {
                self.interleaved.insert(first);
            }
        }
        Ok(())
    }

    /// Checks that one order explains all replies. `get_many` returns the reply to an MGET that
    /// follows all of them. It must be atomic, because a write in doubt may still take effect.
    ///
    /// # Errors
    /// There is no such order.
    pub(crate) fn check(&self, get_many: &mut dyn FnMut(&[&str]) -> Value) -> Result<(), Anomaly> {
        let mut final_values = FinalValues::new();
        for keys in &self.epochs {
            let keys = Vec::from_iter(keys.iter().map(String::as_str));
            let values = match get_many(&keys) {
                Value::Array(values) if values.len() == keys.len() => values,
                other => return Err(Anomaly::WrongReply(format!("MGET {keys:?}: {other:?}"))),
            };
            for (key, value) in keys.into_iter().zip(values) {
                let value = text(value).map_err(Anomaly::WrongReply)?;
                final_values.insert(key.into(), value.unwrap_or_default());
            }
        }

        self.history.check(&final_values).map_err(Anomaly::NotLinearizable)
    }
}

/// Returns the result of each step, if the reply has the right form.
fn results(form: Form, steps: &[Step], reply: &Value) -> Option<Vec<Seen>> {
    let replies = match (form, reply) {
        (Form::Plain | Form::Once, reply) => std::slice::from_ref(reply),
        (_, Value::Array(replies)) if replies.len() == steps.len() => replies,
        _ => return None,
    };
    let results = steps.iter().zip(replies).map(|(step, reply)| match (&step.action, reply) {
        (Action::Get, value) => Some(Seen::Value(text(value.clone()).ok()?.unwrap_or_default())),
        (_, Value::Integer(length)) => usize::try_from(*length).ok().map(Seen::Length),
        _ => None,
    });
    results.collect()
}
