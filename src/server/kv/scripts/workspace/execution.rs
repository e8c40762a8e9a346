//! Executes the commands of a script in its workspace.
//!
//! RENAME, MSETNX and GETRANGE exist only here, because the log has no entries for them.

use super::{DEADLINE_TOLERANCE, TIME_TOLERANCE, Workspace, set};
use crate::commands::{check_in_script, parse_in_script};
use crate::log::extension::Question;
use crate::parsed::problem::{NOT_AN_INTEGER, Problem, check_length, shown, wrong_number};
use crate::parsed::script::ScriptCall;
use crate::parsed::{Parsed, Typed, time_reply};
use crate::resp::{Request, Value, parse_integer};
use crate::scripts::keys::{read_keys, written_keys};
use crate::{Bytes, Command, DeadlineCondition, Expiry, Failure, Query, Reply};
use std::mem;

/// The reason why a script must end, even if it has used `redis.pcall`.
#[derive(Debug)]
pub enum Halt {
    /// A reply exceeds the memory of the script.
    TooLarge,
    /// It looks at a time while the bounds of the clock are too far apart for that.
    UncertainTime,
    /// Redis would execute the command. The text is the error for the client.
    Unsupported(String),
}

impl From<Problem> for Halt {
    fn from(problem: Problem) -> Halt {
        Halt::Unsupported(problem.text.into())
    }
}

/// What a call has written.
#[derive(Default, Debug)]
pub struct Written {
    /// The keys, each once.
    pub keys: Vec<Bytes>,
    /// The most bytes that they add to the transaction.
    pub bytes: usize,
}

/// Returns a key, if the call has named it. Other calls of its group may have named more.
fn own_key<'a>(call: &'a ScriptCall, key: &[u8]) -> Result<&'a Bytes, Halt> {
    call.keys.iter().find(|named| named[..] == *key).ok_or_else(|| {
        let key = shown(key, 64);
        Halt::Unsupported(format!(
            "ERR the script uses the key '{key}', which is not among its KEYS"
        ))
    })
}

impl Workspace {
    /// Executes a command of a call, whose reply may have `room` bytes. An error that Redis would give
    /// too is a reply.
    ///
    /// # Errors
    /// The script must end.
    pub fn execute(
        &mut self,
        call: &ScriptCall,
        words: &[Vec<u8>],
        room: usize,
    ) -> Result<Value, Halt> {
        let Some((name, arguments)) = words.split_first() else { return Ok(Value::Null) };
        let longest = arguments.iter().map(Vec::len).max().unwrap_or(0);
        check_length("value", longest, call.limits.value.max(call.limits.key))?;

        match (&name.to_ascii_lowercase()[..], arguments) {
            (b"rename", [from, to]) => Ok(self.rename(own_key(call, from)?, own_key(call, to)?)),
            (b"getrange", [key, first, last]) => Ok(self.range(own_key(call, key)?, first, last)),
            (b"msetnx", [_, ..]) if arguments.len() % 2 == 0 => {
                self.set_all_if_absent(call, arguments)
            }
            (name @ (b"rename" | b"getrange" | b"msetnx"), _) => {
                Ok(Value::Error(wrong_number(&shown(name, 64)).text))
            }
            _ => Request::with_words(words, |request| {
                check_in_script(request)?;
                match parse_in_script(request, &call.limits, self.now) {
                    Ok(typed) => self.apply(call, typed, name, room),
                    Err(problem) if problem.is_unsupported => Err(problem.into()),
                    Err(problem) => Ok(Value::Error(problem.text)),
                }
            }),
        }
    }

    /// Ends a call that has succeeded. The next one inherits only the keys.
    ///
    /// # Errors
    /// The reply for the client, if its writes exceed the limit of a command.
    pub fn end_call(&mut self, call: &ScriptCall) -> Result<Written, String> {
        let keys = mem::take(&mut self.current).written;
        // Even an empty key with an empty value is a write.
        let size =
            |key: &Bytes| key.len().max(1) + self.value_of(key).map_or(0, |value| value.len());
        let bytes = keys.iter().map(size).sum();
        check_length("script's effect", bytes, call.limits.command)
            .map_err(|problem| problem.text)?;
        Ok(Written { keys: keys.into_iter().collect(), bytes })
    }

    fn apply(
        &mut self,
        call: &ScriptCall,
        typed: Typed,
        name: &[u8],
        room: usize,
    ) -> Result<Value, Halt> {
        let check =
            |keys: Vec<&Bytes>| keys.iter().try_for_each(|key| own_key(call, key).map(drop));
        if let Some(tolerance) = tolerance_of(&typed) {
            if self.uncertainty > tolerance {
                return Err(Halt::UncertainTime);
            }
            self.current.has_seen_time = true;
            self.pinned.extend(call.keys.iter().cloned());
        }

        let reply = match typed {
            Typed::Time => return Ok(time_reply(self.now)),
            Typed::Plain(Parsed::Reply(value)) => return Ok(value),
            Typed::Plain(Parsed::Write(command)) => {
                check(written_keys(&command))?;
                self.write(command)
            }
            Typed::Plain(Parsed::Read(query)) if !read_keys(&query).is_empty() => {
                check(read_keys(&query))?;
                self.read(&query)
            }
            Typed::Read(Question::Type(key)) => {
                own_key(call, &key)?;
                self.store.query(&Question::Type(key).into())
            }
            _ => {
                let name = shown(name, 64);
                return Err(Halt::Unsupported(format!("ERR '{name}' is not allowed in a script")));
            }
        };

        if reply.size() > room {
            return Err(Halt::TooLarge);
        }
        match (reply.to_value(), reply) {
            (Value::Error(why), Reply::Failed(Failure::TooLong(_))) => {
                Err(Halt::Unsupported(why.into()))
            }
            (value, _) => Ok(value),
        }
    }

    fn read(&self, query: &Query) -> Reply {
        match (query, self.store.query(query)) {
            // The deadline may not have come. A script that copied a lifetime of 0 would end the key.
            (Query::TimeToLive { in_seconds: false, .. }, Reply::Integer(0)) => Reply::Integer(1),
            (_, reply) => reply,
        }
    }

    fn write(&mut self, mut command: Command) -> Reply {
        // A lifetime counts from `now`, but must not move the time of the store there.
        let mut is_lifetime = None;
        if let Command::SetExpiring { deadline: Some(deadline), .. }
        | Command::SetDeadline { deadline: Some(deadline), .. } = &mut command
        {
            // A lifetime of 0 or less may be computed from a time that has not come yet.
            if deadline.expiry == Expiry::After(0) && self.current.has_seen_time {
                deadline.expiry = Expiry::At(self.now);
            }
            deadline.now = 0;
            is_lifetime = Some(matches!(deadline.expiry, Expiry::After(_)));
            if let Expiry::After(lifetime @ 1..) = deadline.expiry {
                deadline.expiry = Expiry::At(self.now.saturating_add(lifetime));
            }
        }

        let mut existing = written_keys(&command);
        existing.retain(|key| self.value_of(key).is_some());
        let before = self.store.last_change();
        let reply = self.store.apply(&command);

        // The store numbers new values and deadlines, but no removals.
        for key in existing {
            if self.value_of(key).is_none() {
                self.current.written.insert(key.clone());
            }
        }
        if self.store.last_change() > before {
            for key in written_keys(&command) {
                self.current.written.insert(key.clone());
                match is_lifetime {
                    Some(true) => drop(self.lifetimes.insert(key.clone())),
                    Some(false) => drop(self.lifetimes.remove(key)),
                    None => continue,
                }
                // The pin of an earlier call ends with the deadline that it has protected.
                if !self.current.has_seen_time {
                    self.pinned.remove(key);
                }
            }
        }
        reply
    }

    /// RENAME, which moves the deadline too.
    fn rename(&mut self, from: &Bytes, to: &Bytes) -> Value {
        let Some(value) = self.value_of(from) else {
            return Value::Error("ERR no such key".into());
        };
        if from == to {
            return Value::OK;
        }

        self.write(set(to, &value, self.deadline_of(from).map(Expiry::At)));
        for marked in [&mut self.lifetimes, &mut self.pinned] {
            if marked.contains(from) {
                marked.insert(to.clone());
            }
        }
        self.write(Command::Delete(vec![from.clone()]));
        Value::OK
    }

    /// MSETNX.
    fn set_all_if_absent(
        &mut self,
        call: &ScriptCall,
        arguments: &[Vec<u8>],
    ) -> Result<Value, Halt> {
        let mut pairs = Vec::new();
        for [key, value] in arguments.as_chunks().0 {
            check_length("value", value.len(), call.limits.value)?;
            pairs.push((own_key(call, key)?.clone(), Bytes::from(&value[..])));
        }

        let are_absent = pairs.iter().all(|(key, _)| self.value_of(key).is_none());
        if are_absent {
            self.write(Command::SetMany(pairs));
        }
        Ok(Value::Integer(are_absent.into()))
    }

    /// GETRANGE. Both ends are included, and negative ones count from the end.
    fn range(&self, key: &Bytes, first: &[u8], last: &[u8]) -> Value {
        let Some((first, last)) = parse_integer(first).zip(parse_integer(last)) else {
            return Value::Error(NOT_AN_INTEGER.text);
        };
        let value = self.value_of(key).unwrap_or_else(|| "".into());
        if last < first && first < 0 {
            return Value::bulk("");
        }

        let length = value.len() as i64;
        let place =
            |end: i64| if end < 0 { (end + length).max(0) } else { end.min(length) } as usize;
        let end = value.len().min(place(last) + 1);
        Value::Bulk(value.get(place(first)..end).unwrap_or_default().to_vec())
    }
}

/// Returns the uncertainty of the clock that a command tolerates, if it shows a time or compares two.
fn tolerance_of(typed: &Typed) -> Option<u64> {
    match typed {
        Typed::Time => Some(TIME_TOLERANCE),
        Typed::Plain(Parsed::Read(Query::TimeToLive { .. } | Query::ExpiryTime { .. })) => {
            Some(DEADLINE_TOLERANCE)
        }
        Typed::Plain(Parsed::Write(Command::SetDeadline { condition, .. }))
            if *condition != DeadlineCondition::Always =>
        {
            Some(DEADLINE_TOLERANCE)
        }
        _ => None,
    }
}
