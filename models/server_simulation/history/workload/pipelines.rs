//! Checks that the commands of one pipeline take effect in their order, and at most once.
//!
//! Linearizability cannot show this, because the commands of a pipeline overlap in time. So each
//! pipeline has a key of its own, and appends 1, 2, 4 and 8 bytes to it. The bits of any length then
//! tell which of these writes have taken effect.
//!
//! The pipelines also carry the commands that no history contains: `ONCE`, `READONLY`, `TTL` and `SCAN`.

use super::{Call, Calls};
use quorate_kv::resp::Value;
use std::collections::BTreeMap;

/// The only client with a session. More would evict the sessions of the servers all the time.
const SESSION_CLIENT: u64 = 0;

/// A command of a pipeline.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct PipelineCall {
    key: String,
    step: Step,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Step {
    Session,
    /// Appends this many bytes. In a session, a retry may follow.
    Append {
        bytes: i64,
        is_in_session: bool,
    },
    Get,
    /// `READONLY` or `READWRITE`.
    Mode,
    StaleGet,
    TimeToLive,
    /// The time to live of a key that has always had a deadline.
    Deadline,
    Scan,
}

impl PipelineCall {
    pub(super) fn may_grow(&self) -> bool {
        matches!(self.step, Step::Session | Step::Append { .. })
    }

    /// Returns whether a server answers without the others.
    pub(super) fn is_local(&self) -> bool {
        matches!(self.step, Step::Mode | Step::StaleGet)
    }

    /// Returns whether the session can be unknown, or can have forgotten the reply.
    pub(super) fn is_in_session(&self) -> bool {
        matches!(self.step, Step::Append { is_in_session: true, .. })
    }
}

/// The writes to one key, as the bits of its length. Replies arrive in the order of the commands, so
/// these are the writes before the current command.
#[derive(Clone, Copy, Default)]
struct Writes {
    acknowledged: i64,
    /// Those that are acknowledged or in doubt.
    possible: i64,
}

#[derive(Default)]
pub(crate) struct Pipelines {
    pub(crate) is_enabled: bool,
    writes: BTreeMap<String, Writes>,
    /// The id of the session.
    session: Option<String>,
    /// The number of the last command in a session.
    number: u64,
}

impl Pipelines {
    /// Returns the commands of a random pipeline. `name` is new in this run.
    pub(super) fn next_calls(
        &mut self,
        client: u64,
        name: &str,
        random: &mut fastrand::Rng,
    ) -> Calls {
        let (key, mut calls) = (format!("order{name}"), Calls::new());
        let mut add = |step, line: String| {
            let call = Call::Pipeline(PipelineCall { key: key.clone(), step });
            calls.push((call, line.split(' ').map(String::from).collect()));
        };
        let session = self.session.clone().filter(|_| client == SESSION_CLIENT);
        if client == SESSION_CLIENT && session.is_none() {
            add(Step::Session, "SESSION".into());
        }
        if random.bool() {
            add(Step::Get, format!("GET {key}"));
        }
        let received = self.number;
        for bit in 0..random.u8(2..=4) {
            let step = Step::Append { bytes: 1 << bit, is_in_session: session.is_some() };
            let append = format!("APPEND {key} {}", "-".repeat(1 << bit));
            let Some(session) = &session else {
                add(step, append);
                continue;
            };
            self.number += 1;
            let once = format!("ONCE {session} {} {received} {append}", self.number);
            (0..random.u8(1..=2)).for_each(|_| add(step, once.clone()));
        }
        match random.u8(..5) {
            0 => add(Step::Get, format!("GET {key}")),
            1 => add(Step::TimeToLive, format!("TTL {key}")),
            2 => add(Step::Scan, format!("SCAN 0 MATCH {key} COUNT 300")),
            3 => {
                add(Step::Mode, "READONLY".into());
                add(Step::StaleGet, format!("GET {key}"));
                add(Step::Mode, "READWRITE".into());
            }
            _ => {
                add(Step::Deadline, format!("TTL brief{name}"));
                let set = ["SET", &format!("brief{name}"), name, "EX", "1"].map(String::from);
                calls.insert(calls.len() - 1, (Call::Status("OK"), set.into()));
            }
        }
        calls
    }

    /// Records an error, which must not leave the connection in an unknown mode.
    pub(super) fn fail(&mut self, call: PipelineCall, may_have_effect: bool) -> Result<(), String> {
        match call.step {
            Step::Append { bytes, .. } if may_have_effect => {
                self.writes.entry(call.key).or_default().possible |= bytes;
            }
            Step::Mode => return Err("READONLY or READWRITE has failed".into()),
            _ => {}
        }
        Ok(())
    }

    /// Records that the cluster has evicted the session.
    pub(super) fn end_session(&mut self) {
        self.session = None;
    }

    /// Checks a reply against the earlier ones.
    pub(super) fn complete(&mut self, call: PipelineCall, reply: &Value) -> Result<(), String> {
        let writes = self.writes.entry(call.key.clone()).or_default();
        if let Step::Append { bytes, .. } = call.step {
            writes.acknowledged |= bytes;
            writes.possible |= bytes;
        }
        let Writes { acknowledged, possible } = *writes;
        let is_between =
            |least: i64, length: i64| length & least == least && length & !possible == 0;
        let may_exist = |exists: bool| if exists { possible > 0 } else { acknowledged == 0 };
        let fits = match (call.step, reply) {
            (Step::Session, Value::Integer(id)) => {
                self.session = Some(id.to_string());
                true
            }
            (Step::Append { .. }, Value::Integer(length)) => is_between(acknowledged, *length),
            (Step::Get, Value::Bulk(value)) => is_between(acknowledged, value.len() as i64),
            (Step::StaleGet, Value::Bulk(value)) => is_between(0, value.len() as i64),
            (Step::Get, Value::Null) | (Step::TimeToLive, Value::Integer(-2)) => may_exist(false),
            (Step::TimeToLive, Value::Integer(-1)) => may_exist(true),
            (Step::StaleGet, Value::Null) | (Step::Deadline, Value::Integer(-2 | 0..)) => true,
            (Step::Mode, reply) => *reply == Value::OK,
            (Step::Scan, Value::Array(parts)) => match &parts[..] {
                [cursor, Value::Array(keys)] if keys.is_empty() => {
                    *cursor != Value::bulk("0") || may_exist(false)
                }
                [_, Value::Array(keys)] => *keys == [Value::bulk(&*call.key)] && may_exist(true),
                _ => false,
            },
            _ => false,
        };
        fits.then_some(()).ok_or_else(|| {
            format!(
                "{call:?} was answered with {reply:?}; its pipeline has appended {acknowledged} \
                 bytes, and {possible} with the writes in doubt"
            )
        })
    }
}
