//! Checks that the commands of one pipeline take effect in their order, and at most once.
//!
//! Linearizability cannot show this, because the commands of a pipeline overlap in time. So each
//! pipeline has a key of its own, and appends 1, 2, 4 and 8 bytes to it. The bits of any length then
//! tell which of these writes have taken effect.
//!
//! A write is a plain command, a transaction or a script. Reads and commands with local replies
//! stand between the writes. Each read must see all acknowledged writes before it, and no write
//! behind it, however the server batches them.
//!
//! The pipelines also carry the commands that no history contains: `ONCE`, `READONLY`, `TTL` and `SCAN`.

use super::transactions::queued;
use super::{Call, Calls};
use quorate_kv::resp::Value;
use std::collections::BTreeMap;

/// The only client with a session. More would evict the sessions of the servers all the time.
const SESSION_CLIENT: u64 = 0;

/// Appends to the first key. It also reads the last key, so a change of that key is a conflict.
const SCRIPT: &str = "redis.call('GET', KEYS[#KEYS]) return redis.call('APPEND', KEYS[1], ARGV[1])";

/// What the writes of a client depend on.
pub(super) struct WriteOptions {
    /// Whether the client may send a transaction now.
    pub(super) has_transactions: bool,
    /// A key that other clients change.
    pub(super) contended_key: String,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum WriteKind {
    Plain,
    /// A write in a session. A retry may follow.
    Once,
    Transaction,
    Script,
}

/// A command of a pipeline.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct PipelineCall {
    key: String,
    step: Step,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Step {
    Session,
    /// Appends this many bytes.
    Append {
        bytes: i64,
        kind: WriteKind,
    },
    Get,
    GetMany,
    Length,
    Exists,
    /// `READONLY` or `READWRITE`.
    Mode,
    StaleGet,
    TimeToLive,
    /// The time to live of a key that has always had a deadline.
    Deadline,
    Scan,
}

impl PipelineCall {
    pub(super) fn is_write(&self) -> bool {
        matches!(self.step, Step::Session | Step::Append { .. })
    }

    /// Returns whether a server answers without the others.
    pub(super) fn is_local(&self) -> bool {
        matches!(self.step, Step::Mode | Step::StaleGet)
    }

    /// Returns whether the session can be unknown, or can have forgotten the reply.
    pub(super) fn is_in_session(&self) -> bool {
        matches!(self.step, Step::Append { kind: WriteKind::Once, .. })
    }

    pub(super) fn is_script(&self) -> bool {
        matches!(self.step, Step::Append { kind: WriteKind::Script, .. })
    }
}

/// The writes to one key, as the bits of its length. Replies arrive in the order of the commands, so
/// these are the writes before the current command.
#[derive(Clone, Copy, Default)]
struct Writes {
    /// Those that are acknowledged, or that a reply has shown.
    acknowledged: i64,
    /// Those that are acknowledged or in doubt.
    possible: i64,
}

impl Writes {
    /// Returns whether the key can have this length now. Its writes must then stay visible.
    fn observe(&mut self, length: i64) -> bool {
        let fits = length & self.acknowledged == self.acknowledged && length & !self.possible == 0;
        if fits {
            self.acknowledged = length;
        }
        fits
    }
}

/// The commands of a pipeline that is being drawn.
struct Draft<'a> {
    key: &'a str,
    random: &'a mut fastrand::Rng,
    calls: Calls,
}

pub(super) fn owned(words: &[&str]) -> Vec<String> {
    words.iter().map(|word| (*word).to_owned()).collect()
}

impl Draft<'_> {
    fn add(&mut self, step: Step, words: &[&str]) {
        let call = Call::Pipeline(PipelineCall { key: self.key.into(), step });
        self.calls.push((call, owned(words)));
    }

    /// Adds a command that a batch of writes can carry: a short read, or one with a local reply.
    fn add_carried(&mut self) {
        let key = self.key;
        match self.random.u8(..12) {
            0 => self.add(Step::GetMany, &["MGET", key, "absent"]),
            1 => self.add(Step::Length, &["STRLEN", key]),
            2 => self.add(Step::Exists, &["EXISTS", key]),
            3 => self.add(Step::TimeToLive, &["TTL", key]),
            4 => self.calls.push((Call::Status("PONG"), owned(&["PING"]))),
            5 | 6 => {
                let text = format!("{key}:{}", self.calls.len());
                self.calls.push((Call::Echo(text.clone()), owned(&["ECHO", &text])));
            }
            _ => self.add(Step::Get, &["GET", key]),
        }
    }

    /// Adds the commands behind the last write.
    fn add_ending(&mut self, name: &str) {
        let key = self.key;
        match self.random.u8(..5) {
            0 | 1 => self.add_carried(),
            2 => self.add(Step::Scan, &["SCAN", "0", "MATCH", key, "COUNT", "300"]),
            3 => {
                self.add(Step::Mode, &["READONLY"]);
                self.add(Step::StaleGet, &["GET", key]);
                self.add(Step::Mode, &["READWRITE"]);
            }
            _ => {
                let brief = format!("brief{name}");
                self.calls.push((Call::Status("OK"), owned(&["SET", &brief, name, "EX", "1"])));
                self.add(Step::Deadline, &["TTL", &brief]);
            }
        }
    }
}

#[derive(Default)]
pub(crate) struct Pipelines {
    /// The number of GETs that have seen a write of their pipeline.
    pub(crate) checked_reads: u64,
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
        options: &WriteOptions,
        random: &mut fastrand::Rng,
    ) -> Calls {
        let key = &format!("order{name}");
        let mut draft = Draft { key, random, calls: Calls::new() };
        if client == SESSION_CLIENT && self.session.is_none() {
            draft.add(Step::Session, &["SESSION"]);
        }

        let mut in_session = 0;
        let mut kind = WriteKind::Plain;
        for bit in 0..draft.random.u8(2..=4) {
            for _ in 0..draft.random.u8(..=2) {
                draft.add_carried();
            }
            // The kind rarely changes, because that can end a batch.
            if bit == 0 || draft.random.u8(..4) == 0 {
                kind = self.next_kind(client, options, draft.random);
            }

            let step = Step::Append { bytes: 1 << bit, kind };
            let suffix = &"-".repeat(1 << bit);
            match kind {
                WriteKind::Plain => draft.add(step, &["APPEND", key, suffix]),
                WriteKind::Once => {
                    let once = self.next_once(client, in_session).expect("a session");
                    in_session += 1;
                    let line = format!("{} APPEND {key} {suffix}", once.join(" "));
                    for _ in 0..draft.random.u8(1..=2) {
                        draft.add(step, &Vec::from_iter(line.split(' ')));
                    }
                }
                WriteKind::Transaction => {
                    draft.calls.extend(queued(vec![owned(&["APPEND", key, suffix])]));
                    draft.add(step, &["EXEC"]);
                }
                WriteKind::Script if draft.random.u8(..4) == 0 => {
                    draft.add(step, &["EVAL", SCRIPT, "2", key, &options.contended_key, suffix]);
                }
                WriteKind::Script => draft.add(step, &["EVAL", SCRIPT, "1", key, suffix]),
            }
        }

        draft.add_ending(name);
        draft.calls
    }

    /// Returns the words in front of a new write with ONCE, if the client has a session. `before`
    /// is the number of such writes that its pipeline already has, whose replies must be kept.
    pub(super) fn next_once(&mut self, client: u64, before: u64) -> Option<Vec<String>> {
        if client != SESSION_CLIENT {
            return None;
        }
        let session = self.session.as_ref()?;
        let received = self.number - before;
        self.number += 1;
        Some(owned(&["ONCE", session, &self.number.to_string(), &received.to_string()]))
    }

    fn next_kind(
        &self,
        client: u64,
        options: &WriteOptions,
        random: &mut fastrand::Rng,
    ) -> WriteKind {
        let has_session = client == SESSION_CLIENT && self.session.is_some();
        if has_session && random.u8(..4) > 0 {
            return WriteKind::Once;
        }
        match random.u8(..4) {
            0 if options.has_transactions => WriteKind::Transaction,
            1 => WriteKind::Script,
            _ => WriteKind::Plain,
        }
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
        let may_exist = |exists: bool| if exists { possible > 0 } else { acknowledged == 0 };
        let fits = match (call.step, reply) {
            (Step::Session, Value::Integer(id)) => {
                self.session = Some(id.to_string());
                true
            }
            (Step::Append { kind: WriteKind::Transaction, .. }, reply) => match reply {
                Value::Array(replies) if let [Value::Integer(length)] = replies[..] => {
                    writes.observe(length)
                }
                _ => false,
            },
            (Step::Append { .. } | Step::Length, Value::Integer(length)) => writes.observe(*length),
            (Step::Get, Value::Bulk(value)) => {
                self.checked_reads += 1;
                writes.observe(value.len() as i64)
            }
            (Step::GetMany, Value::Array(values)) => match &values[..] {
                [Value::Bulk(value), Value::Null] => writes.observe(value.len() as i64),
                [Value::Null, Value::Null] => may_exist(false),
                _ => false,
            },
            (Step::StaleGet, Value::Bulk(value)) => value.len() as i64 & !possible == 0,
            (Step::Get, Value::Null) | (Step::TimeToLive, Value::Integer(-2)) => may_exist(false),
            (Step::TimeToLive, Value::Integer(-1)) => may_exist(true),
            (Step::Exists, Value::Integer(count @ (0 | 1))) => may_exist(*count == 1),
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
