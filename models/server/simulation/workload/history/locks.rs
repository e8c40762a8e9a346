//! Checks the times that scripts see and set, whatever the clocks of their servers show.
//!
//! A client takes a new lock, and extends it as redis-py does: a script adds to the rest of its
//! lifetime. The deadline must then have moved by at least that much. Other scripts only call TIME.

use super::{Call, Calls, MAX_TIME_TO_LIVE, Time};
use quorate_kv::resp::{Value, parse_integer};
use std::collections::BTreeMap;

/// The beginning of the key of each lock, and of no other key.
pub(crate) const PREFIX: &str = "lock";

/// The lifetime of a new lock, and that of its extension, in milliseconds.
const LIFETIME: Time = MAX_TIME_TO_LIVE / 2_000_000;

/// Returns the least deadline that the lock has afterwards, or 0 if it has expired.
const EXTEND: &str = "local deadline = redis.call('PEXPIRETIME', KEYS[1]) \
                      if deadline < 0 then return 0 end \
                      redis.call('PEXPIRE', KEYS[1], redis.call('PTTL', KEYS[1]) + ARGV[1]) \
                      return deadline + ARGV[1]";

/// The reply of PEXPIRETIME for a missing key.
const MISSING: i64 = -2;

/// A command without a reply.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum LockCall {
    Acquire,
    Extend(String),
    ReadDeadline(String),
    /// A script that calls TIME, and the time at which it was sent.
    ReadTime(Time),
}

/// What TIME has shown to a script.
#[derive(Debug)]
pub(crate) struct ShownTime {
    pub(crate) sent: Time,
    pub(crate) answered: Time,
    /// In milliseconds since 1970.
    pub(crate) shown: u64,
}

#[derive(Default)]
pub(crate) struct Locks {
    /// The least deadline of each extended lock, until its client has read the real one.
    promised: BTreeMap<String, i64>,
    pub(crate) times: Vec<ShownTime>,
}

impl Locks {
    /// Returns the commands of a random request. `name` is new in this run.
    pub(super) fn next_calls(name: &str, random: &mut fastrand::Rng, now: Time) -> Calls {
        let call = |call, words: &[&str]| {
            (Call::Lock(call), words.iter().map(|word| (*word).to_owned()).collect())
        };
        if random.u8(..4) == 0 {
            return vec![call(
                LockCall::ReadTime(now),
                &["EVAL", "return redis.call('TIME')", "0"],
            )];
        }

        let key = format!("{PREFIX}{name}");
        let lifetime = LIFETIME.to_string();
        vec![
            call(LockCall::Acquire, &["SET", &key, name, "PX", &lifetime]),
            call(LockCall::Extend(key.clone()), &["EVAL", EXTEND, "1", &key, &lifetime]),
            call(LockCall::ReadDeadline(key.clone()), &["PEXPIRETIME", &key]),
        ]
    }

    /// Records a reply that is no error.
    pub(super) fn complete(
        &mut self,
        call: LockCall,
        reply: Value,
        now: Time,
    ) -> Result<(), String> {
        match (call, reply) {
            (LockCall::Acquire, Value::Simple(_)) => {}
            (LockCall::Extend(key), Value::Integer(deadline)) => {
                self.promised.insert(key, deadline);
            }
            (LockCall::ReadDeadline(key), Value::Integer(deadline)) => {
                let promised = self.promised.remove(&key).unwrap_or(0);
                if deadline != MISSING && deadline < promised {
                    let early = promised - deadline;
                    return Err(format!("{key} ends {early} ms earlier than its script computed"));
                }
            }
            (LockCall::ReadTime(sent), reply) if let Some(shown) = milliseconds(&reply) => {
                self.times.push(ShownTime { sent, answered: now, shown });
            }
            (call, reply) => return Err(format!("{call:?} was answered with {reply:?}")),
        }
        Ok(())
    }
}

/// Converts the reply to TIME.
fn milliseconds(reply: &Value) -> Option<u64> {
    let Value::Array(parts) = reply else { return None };
    let [Value::Bulk(seconds), Value::Bulk(microseconds)] = &parts[..] else { return None };
    u64::try_from(parse_integer(seconds)? * 1000 + parse_integer(microseconds)? / 1000).ok()
}
