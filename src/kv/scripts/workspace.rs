//! The private copy of the keys on which a script runs, and the transaction that it leaves.
//!
//! That transaction writes the final state of each key, and does not repeat the commands. A command
//! could have another effect a moment later, for example `INCR` after a deadline that is about to pass.

use crate::commands::parse_in_script;
use crate::parse::{Parsed, Problem, Typed, check_length, shown, time_reply};
use crate::request::{Answer, Guard, Question, Step, StepReply};
use crate::resp::{Request, Value};
use crate::script_command::ScriptCall;
use crate::watch_state::{WatchState, Watched};
use crate::{
    Bytes, Command, Condition, Deadline, DeadlineCondition, Expiry, Extension, Limits, Query,
    Reply, Store, Transaction,
};
use std::collections::BTreeSet;

const TOO_LARGE: &str =
    "ERR the values of the script's keys are over the limit of 4 MiB; name fewer keys";

/// A key as the script has found it.
struct Original {
    key: Bytes,
    value: Option<Bytes>,
    /// In milliseconds since 1970.
    deadline: Option<u64>,
}

/// The keys of one run of a script.
pub struct Workspace {
    store: Store,
    originals: Vec<Original>,
    /// The number of the last change of `store` before the script.
    since: u64,
    /// The keys to which the script has given a lifetime. It counts from the commit.
    lifetimes: BTreeSet<Bytes>,
    watched: Watched,
    limits: Limits,
    /// A time that has surely come. That of `store` may be later, because lifetimes count from it.
    earliest: u64,
    /// The reply to TIME, in milliseconds since 1970.
    clock: u64,
}

fn time_of(reply: &Reply) -> Option<u64> {
    if let Reply::Integer(time) = reply { u64::try_from(*time).ok() } else { None }
}

impl Workspace {
    /// Fills a workspace with the replies to [`ScriptCall::reads`]. `earliest` is a time that has
    /// surely come, and `clock` that of this server, both in milliseconds since 1970.
    ///
    /// # Errors
    /// The reply for the client, if the keys could not be read.
    pub fn new(
        call: &ScriptCall,
        replies: &[Reply],
        earliest: u64,
        clock: u64,
    ) -> Result<Workspace, Value> {
        let (keys, mut watches) = (call.distinct_keys(), WatchState::default());
        let answer = |place| replies.get(place).and_then(Reply::open).unwrap_or(Answer::OldVersion);
        let steps = if keys.is_empty() {
            Vec::new()
        } else {
            watches.on_request(&keys);
            watches.on_answer(keys.clone(), answer(0));
            match answer(1) {
                Answer::Executed(steps) if watches.is_complete() => steps,
                Answer::TooLarge => return Err(Value::Error(TOO_LARGE.into())),
                _ => return Err(Reply::from(Answer::OldVersion).to_value()),
            }
        };
        let (mut originals, mut now) = (Vec::new(), None);
        for (key, steps) in keys.into_iter().zip(steps.chunks(3)) {
            let [StepReply::Plain(value), StepReply::Plain(end), StepReply::Plain(rest)] = steps
            else {
                continue;
            };
            let value = if let Reply::Value(value) = value { Some(value.clone()) } else { None };
            // At this time the key exists, and has the lifetime that the leader has reported.
            let seen =
                time_of(end).zip(time_of(rest)).map(|(end, rest)| end.saturating_sub(rest.max(1)));
            now = now.into_iter().chain(seen).min();
            originals.push(Original { key, value, deadline: time_of(end) });
        }
        let (mut store, now) = (Store::new(), now.unwrap_or(earliest));
        store.apply(&Extension::TrackKeys.at(now));
        for Original { key, value, deadline } in &originals {
            let expiry = deadline.map(Expiry::At);
            value.iter().for_each(|value| drop(store.apply(&set(key, value, expiry))));
        }
        let (since, lifetimes, watched) =
            (store.last_change(), BTreeSet::new(), watches.into_watched(usize::MAX));
        Ok(Workspace {
            store,
            originals,
            since,
            lifetimes,
            watched,
            limits: call.limits,
            earliest,
            clock,
        })
    }

    /// Executes a command of the script. Returns `None` if its reply has more than `room` bytes.
    pub fn execute(&mut self, words: &[Vec<u8>], room: usize) -> Option<Value> {
        let parsed = Request::with_words(words, |request| {
            parse_in_script(request, &self.limits, self.store.time())
        });
        let reply = parsed.and_then(|typed| self.apply(typed, words));
        match reply {
            Ok(Ok(reply)) => (reply.size() <= room).then(|| reply.to_value()),
            Ok(Err(value)) => Some(value),
            Err(problem) => Some(Value::Error(problem.text)),
        }
    }

    /// Returns the reply of the store, or that of a command which does not need it.
    fn apply(&mut self, typed: Typed, words: &[Vec<u8>]) -> Result<Result<Reply, Value>, Problem> {
        let keys = match &typed {
            Typed::Time => return Ok(Err(time_reply(self.clock))),
            Typed::Plain(Parsed::Reply(value)) => return Ok(Err(value.clone())),
            Typed::Plain(Parsed::Write(command)) => written_keys(command),
            Typed::Plain(Parsed::Read(query)) => read_keys(query),
            Typed::Read(Question::Type(key)) => vec![key],
            _ => Vec::new(),
        };
        let is_named = |key: &Bytes| self.originals.iter().any(|original| original.key == *key);
        if let Some(key) = keys.iter().find(|key| !is_named(key)) {
            let key = shown(key, 64);
            return Err(format!(
                "ERR the script uses the key '{key}', which is not among its KEYS"
            )
            .into());
        }
        let names_keys = !keys.is_empty();
        Ok(Ok(match typed {
            Typed::Plain(Parsed::Write(command)) => self.write(command),
            Typed::Plain(Parsed::Read(query)) if names_keys => self.store.query(&query),
            Typed::Read(question @ Question::Type(_)) => self.store.query(&question.into()),
            _ => {
                let name = shown(words.first().map_or(&[], Vec::as_slice), 64);
                return Err(format!("ERR '{name}' is not allowed in a script").into());
            }
        }))
    }

    fn write(&mut self, mut command: Command) -> Reply {
        // Uncertain clocks may delay an expiry, but must not delete a key before its deadline.
        if let Command::SetExpiring { deadline: Some(deadline), .. }
        | Command::SetDeadline { deadline: Some(deadline), .. } = &mut command
            && let Expiry::At(at) = &mut deadline.expiry
            && *at > self.earliest
        {
            *at = (*at).max(self.store.time() + 1);
        }
        let before = self.store.last_change();
        let reply = self.store.apply(&command);
        if let Command::SetExpiring { key, deadline: Some(deadline), .. }
        | Command::SetDeadline { key, deadline: Some(deadline), .. } = &command
            && self.store.last_change() > before
        {
            match deadline.expiry {
                Expiry::After(_) => self.lifetimes.insert(key.clone()),
                Expiry::At(_) => self.lifetimes.remove(key),
            };
        }
        reply
    }

    /// Returns the guarded transaction with the effect of the script, unless it has changed nothing.
    ///
    /// # Errors
    /// The reply for the client, if the transaction is too large.
    pub fn into_command(self) -> Result<Option<Command>, Value> {
        let writes = self.originals.iter().flat_map(|original| self.changes(original));
        let writes: Vec<Command> = writes.collect();
        let size = writes.iter().map(Command::size).sum();
        check_length("script's effect", size, self.limits.command)
            .map_err(|problem| Value::Error(problem.text))?;
        let Watched { keys, buckets } = self.watched;
        let steps: Vec<Step> = writes.into_iter().map(Step::Write).collect();
        Ok((!steps.is_empty())
            .then(|| Transaction { watched: buckets, steps }.into_write(keys).at(0)))
    }

    /// Returns the commands that give a key its final state.
    fn changes(
        &self,
        Original { key, value: old, deadline: old_deadline }: &Original,
    ) -> Vec<Command> {
        let guard = Guard::Key { key: key.clone(), existed: old.is_some() };
        if !self
            .store
            .has_changed_since(&Watched { keys: vec![(guard, self.since)], buckets: Vec::new() })
        {
            return Vec::new();
        }
        let delete = Command::Delete(vec![key.clone()]);
        let Reply::Value(value) = self.store.query(&Query::Get(key.clone())) else {
            // A key that has come and gone is a change for its watchers.
            return old
                .is_none()
                .then(|| set(key, &"".into(), None))
                .into_iter()
                .chain([delete])
                .collect();
        };
        let deadline =
            time_of(&self.store.query(&Query::ExpiryTime { key: key.clone(), in_seconds: false }));
        let is_lifetime = deadline.is_some() && self.lifetimes.contains(key);
        let expiry = deadline.map(|at| {
            if is_lifetime { Expiry::After(at - self.store.time()) } else { Expiry::At(at) }
        });
        let (key, condition, get) = (key.clone(), Condition::Always, false);
        vec![if deadline == *old_deadline && !is_lifetime {
            Command::SetExpiring { key, value, condition, get, deadline: None }
        } else if old.as_ref() == Some(&value) {
            let deadline = expiry.map(|expiry| Deadline { now: 0, expiry });
            Command::SetDeadline { key, deadline, get, condition: DeadlineCondition::Always }
        } else {
            set(&key, &value, expiry)
        }]
    }
}

/// Returns the command that sets a key, with this deadline or without any.
fn set(key: &Bytes, value: &Bytes, expiry: Option<Expiry>) -> Command {
    let (key, value, condition, get) = (key.clone(), value.clone(), Condition::Always, false);
    match expiry.map(|expiry| Deadline { now: 0, expiry }) {
        None => Command::Set { key, value, condition, get },
        deadline => Command::SetExpiring { key, value, condition, get, deadline },
    }
}

fn written_keys(command: &Command) -> Vec<&Bytes> {
    match command {
        Command::Set { key, .. }
        | Command::SetIfAbsent { key, .. }
        | Command::SetExpiring { key, .. }
        | Command::SetDeadline { key, .. }
        | Command::Add { key, .. }
        | Command::Append { key, .. }
        | Command::DeleteIfEqual { key, .. } => vec![key],
        Command::SetMany(pairs) => pairs.iter().map(|(key, _)| key).collect(),
        Command::Delete(keys) => keys.iter().collect(),
        Command::Expire { .. } => Vec::new(),
    }
}

/// Returns no key for a query that reads all.
fn read_keys(query: &Query) -> Vec<&Bytes> {
    match query {
        Query::Get(key)
        | Query::Length(key)
        | Query::TimeToLive { key, .. }
        | Query::ExpiryTime { key, .. } => vec![key],
        Query::GetMany(keys) | Query::Exists(keys) => keys.iter().collect(),
        Query::Size | Query::Keys(_) | Query::Scan { .. } => Vec::new(),
    }
}
