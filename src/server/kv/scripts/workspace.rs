//! The private copy of the keys on which a group of scripts runs, and the transaction that it leaves.
//!
//! That transaction writes the final state of each key, and does not repeat the commands. A command
//! could have another effect a moment later, for example `INCR` after a deadline that is about to pass.
//!
//! **A deadline is never earlier than its script computed.** All times that the scripts of a group
//! see count from one instant: the later bound of the cluster clock at their server. But a lifetime
//! counts from the leader's later bound at the commit, which can be less. So once a script has looked
//! at a time, its deadlines are *pinned*: the transaction sets the later of the two.
//!
//! **Calls affect each other only through their keys.** Whatever else a call has done is in its
//! `CallState`, which the next call does not inherit.

mod execution;

pub use execution::{Halt, Written};

use crate::connection::watch::WatchState;
use crate::log::extension::{Answer, Guard, Question, Step, StepReply};
use crate::resp::Value;
use crate::{
    Bytes, Command, Condition, Deadline, DeadlineCondition, Expiry, Extension, Query, Reply, Stamp,
    Store, Transaction, Watched,
};
use imbl::OrdSet;
use std::collections::BTreeSet;
use std::sync::Arc;

const TOO_LARGE: &str =
    "ERR the values of the script's keys are over the limit of 4 MiB; name fewer keys";

/// The distance between the bounds of the clock up to which TIME answers, in milliseconds.
const TIME_TOLERANCE: u64 = 1000;

/// The same for the commands that show or compare deadlines. A pinned deadline can be this late.
const DEADLINE_TOLERANCE: u64 = 10_000;

/// A key as the group has found it.
struct Original {
    key: Bytes,
    value: Option<Bytes>,
    /// In milliseconds since 1970.
    deadline: Option<u64>,
}

/// What the current call has done.
#[derive(Clone, Default)]
struct CallState {
    written: BTreeSet<Bytes>,
    has_seen_time: bool,
}

/// The keys of one group of scripts. A clone is cheap.
#[derive(Clone)]
pub struct Workspace {
    /// Its time is at most the earlier bound of the clock, so no key expires early.
    store: Store,
    originals: Arc<[Original]>,
    watched: Arc<Watched>,
    /// The number of the last change of `store` before the first script.
    since: u64,
    /// The instant from which all times count, in milliseconds since 1970.
    now: u64,
    /// The distance between the bounds of the clock, in milliseconds.
    uncertainty: u64,
    /// The keys whose deadline was set as a lifetime.
    lifetimes: OrdSet<Bytes>,
    /// The keys whose present deadline a script may have seen, or computed from a time.
    pinned: OrdSet<Bytes>,
    current: CallState,
}

fn time_of(reply: &Reply) -> Option<u64> {
    if let Reply::Integer(time) = reply { u64::try_from(*time).ok() } else { None }
}

impl Workspace {
    /// Returns the queries that watch and then read some keys.
    pub fn reads(keys: &BTreeSet<Bytes>) -> Vec<Query> {
        let read = |key: &Bytes| {
            let deadline = Query::ExpiryTime { key: key.clone(), in_seconds: false };
            [Query::Get(key.clone()), deadline].map(Step::Read)
        };
        let steps = keys.iter().flat_map(read).collect();
        let values = Question::Transaction(Transaction { watched: Vec::new(), steps });
        vec![Question::Watch(keys.iter().cloned().collect()).into(), values.into()]
    }

    /// Fills a workspace with the replies to those queries, or with no keys. `bounds` are those of
    /// the cluster clock at this server.
    ///
    /// # Errors
    /// The reply for the client, if the keys could not be read.
    pub fn new(
        keys: &BTreeSet<Bytes>,
        replies: &[Reply],
        bounds: Stamp,
    ) -> Result<Workspace, Value> {
        let (originals, watched) = open_replies(keys.iter().cloned().collect(), replies)?;
        Ok(Workspace::with(originals, watched, bounds))
    }

    /// Fills a workspace with the reply to one MGET of the keys. It knows no deadlines and
    /// watches nothing, so it serves only [`Workspace::get`].
    ///
    /// # Errors
    /// The reply for the client, if a key could not be read.
    pub fn for_gets(keys: &BTreeSet<Bytes>, reply: &Reply) -> Result<Workspace, Value> {
        let Reply::Values(values) = reply else { return Err(reply.to_value()) };
        let pairs = keys.iter().cloned().zip(values.iter().cloned());
        let originals = pairs.map(|(key, value)| Original { key, value, deadline: None }).collect();
        let watched = Watched { keys: Vec::new() };
        Ok(Workspace::with(originals, watched, Stamp::at(0)))
    }

    fn with(originals: Vec<Original>, watched: Watched, bounds: Stamp) -> Workspace {
        // Beyond the tolerance, no script sees a time, and lifetimes can count from any instant.
        let uncertainty = bounds.latest.saturating_sub(bounds.earliest);
        let now = if uncertainty <= DEADLINE_TOLERANCE { bounds.latest } else { bounds.earliest };

        // Each key that was read must still exist.
        let last_moments =
            originals.iter().filter_map(|original| original.deadline?.checked_sub(1));
        let mut store = Store::new();
        store.apply(&Extension::TrackKeys.at(last_moments.fold(bounds.earliest, u64::min)));
        for Original { key, value, deadline } in &originals {
            if let Some(value) = value {
                store.apply(&set(key, value, deadline.map(Expiry::At)));
            }
        }

        Workspace {
            since: store.last_change(),
            store,
            originals: originals.into(),
            watched: Arc::new(watched),
            now,
            uncertainty,
            lifetimes: OrdSet::new(),
            pinned: OrdSet::new(),
            current: CallState::default(),
        }
    }

    /// Returns the guarded transaction with the effect of all scripts, unless they have changed nothing.
    pub fn into_command(self) -> Option<Command> {
        let writes = self.originals.iter().flat_map(|original| self.changes(original));
        let steps: Vec<Step> = writes.map(Step::Write).collect();
        let Watched { keys } = Arc::unwrap_or_clone(self.watched);
        (!steps.is_empty())
            .then(|| Transaction { watched: Vec::new(), steps }.into_write(keys).at(0))
    }

    /// Returns the commands that give a key its final state.
    fn changes(&self, original: &Original) -> Vec<Command> {
        let key = &original.key;
        let guard = Guard::Key { key: key.clone(), existed: original.value.is_some() };
        let watched = Watched { keys: vec![(guard, self.since)] };
        if !self.store.has_changed_since(&watched) {
            return Vec::new();
        }

        let Some(value) = self.value_of(key) else {
            let delete = Command::Delete(vec![key.clone()]);
            return match original.value {
                Some(_) => vec![delete],
                // A key that has come and gone is a change for its watchers.
                None => vec![set(key, &"".into(), None), delete],
            };
        };

        let deadline = self.deadline_of(key);
        let is_lifetime = deadline.is_some() && self.lifetimes.contains(key);
        if deadline == original.deadline && !is_lifetime {
            let condition = Condition::Always;
            return vec![Command::SetExpiring {
                key: key.clone(),
                value,
                condition,
                get: false,
                deadline: None,
            }];
        }

        let expiry = deadline
            .map(|at| if is_lifetime { Expiry::After(at - self.now) } else { Expiry::At(at) });
        let mut commands = if original.value.as_ref() == Some(&value) {
            vec![set_deadline(key, expiry, DeadlineCondition::Always)]
        } else {
            vec![set(key, &value, expiry)]
        };
        if is_lifetime && self.pinned.contains(key) {
            commands.push(set_deadline(key, deadline.map(Expiry::At), DeadlineCondition::IfLater));
        }
        commands
    }

    /// Returns the reply to a GET of one of its keys.
    pub fn get(&self, key: &Bytes) -> Value {
        self.store.query(&Query::Get(key.clone())).to_value()
    }

    fn value_of(&self, key: &Bytes) -> Option<Bytes> {
        if let Reply::Value(value) = self.store.query(&Query::Get(key.clone())) {
            Some(value)
        } else {
            None
        }
    }

    fn deadline_of(&self, key: &Bytes) -> Option<u64> {
        time_of(&self.store.query(&Query::ExpiryTime { key: key.clone(), in_seconds: false }))
    }
}

/// Returns the keys and their watch, from the replies to [`Workspace::reads`].
fn open_replies(keys: Vec<Bytes>, replies: &[Reply]) -> Result<(Vec<Original>, Watched), Value> {
    let mut watches = WatchState::default();
    if keys.is_empty() {
        return Ok((Vec::new(), watches.into_watched(usize::MAX)));
    }

    let answer = |place| replies.get(place).and_then(Reply::open).unwrap_or(Answer::OldVersion);
    watches.on_request(&keys);
    watches.on_answer(keys.clone(), answer(0));
    let steps = match answer(1) {
        Answer::Executed(steps) if watches.is_complete() => steps,
        Answer::TooLarge => return Err(Value::Error(TOO_LARGE.into())),
        _ => return Err(Reply::from(Answer::OldVersion).to_value()),
    };

    let mut originals = Vec::new();
    for (key, steps) in keys.into_iter().zip(steps.chunks(2)) {
        let [StepReply::Plain(value), StepReply::Plain(deadline)] = steps else { continue };
        let value = if let Reply::Value(value) = value { Some(value.clone()) } else { None };
        originals.push(Original { key, value, deadline: time_of(deadline) });
    }
    Ok((originals, watches.into_watched(usize::MAX)))
}

fn set_deadline(key: &Bytes, expiry: Option<Expiry>, condition: DeadlineCondition) -> Command {
    let deadline = expiry.map(|expiry| Deadline { now: 0, expiry });
    Command::SetDeadline { key: key.clone(), deadline, get: false, condition }
}

/// Returns the command that sets a key, with this deadline or without any.
fn set(key: &Bytes, value: &Bytes, expiry: Option<Expiry>) -> Command {
    let key = key.clone();
    let value = value.clone();
    let condition = Condition::Always;
    match expiry.map(|expiry| Deadline { now: 0, expiry }) {
        None => Command::Set { key, value, condition, get: false },
        deadline => Command::SetExpiring { key, value, condition, get: false, deadline },
    }
}
