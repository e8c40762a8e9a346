//! Generates the requests of clients, records the replies, and checks them.
//!
//! Most requests use keys that all clients share. Their history must be linearizable. The keys
//! change every few seconds, which keeps the search for a linearization short. Other requests write
//! a key only once, and each acknowledged write must be found at the end.
//!
//! The keys for transactions and deadlines have a history of their own ([`transactions`]). The order
//! within a connection has its own check ([`pipelines`]), and so have the times of scripts ([`locks`]).
//! In [`races`], clients append to shared keys and read them, and one [`order`] across all keys and
//! connections must explain the replies.
//!
//! `tests/server/cluster` includes this module to run the same workload on real processes, without making
//! it public API. So it does no I/O, reads no clock, and imports nothing from its own crate.

pub(crate) mod locks;
pub(crate) mod order;
mod pipelines;
mod precedence;
pub(crate) mod races;
mod scripts;
pub(crate) mod transactions;

pub(crate) use transactions::ClockErrors;

use Anomaly::WrongReply;
use locks::{LockCall, Locks};
use pipelines::{PipelineCall, Pipelines, WriteOptions};
use quorate_kv::resp::Value;
use quorate_linearizability::key_value::{Bytes, KeyValue, Request, Response, bytes};
use quorate_linearizability::{BUDGET, History, Object, OperationId, Verdict, check};
use races::{RaceCall, Races};
use transactions::{TransactionCall, TransactionRecorder, shared_key};

/// Nanoseconds since the start of the run.
type Time = u64;

/// The number of shared keys of each kind at any time.
const KEYS: usize = 4;

/// The time after which clients use other keys.
pub(crate) const EPOCH: Time = 2_000_000_000;

/// The longest time after which a key expires.
pub(crate) const MAX_TIME_TO_LIVE: Time = 1_000_000_000;

/// Commands that a client sends together, each with its words.
type Calls = Vec<(Call, Vec<String>)>;

/// The watches that only a change of their keys may abort.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum ExactWatches {
    /// The watch of a missing key may also abort, if the store has forgotten removals since.
    #[default]
    OfExistingKeys,
    /// The store remembers all removals of the run.
    All,
}

/// The times of a request that sets a deadline.
#[derive(Clone, Copy)]
pub(crate) struct Lifetime {
    pub(crate) sent: Time,
    /// Without a reply, the request may take effect at any later time.
    pub(crate) answered: Option<Time>,
    pub(crate) time_to_live: Time,
}

impl Lifetime {
    /// Returns the time by which exact clocks have ended the key.
    pub(crate) fn end(self) -> Option<Time> {
        self.answered.map(|at| at + self.time_to_live)
    }
}

/// A request without a reply.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Call {
    /// An operation on shared keys.
    Shared(OperationId),
    /// An operation on the keys for transactions and deadlines.
    Transaction(TransactionCall),
    /// A command of a pipeline whose order is checked.
    Pipeline(PipelineCall),
    /// A command on the keys of a race.
    Race(RaceCall),
    /// A command that checks the times of scripts.
    Lock(LockCall),
    /// A script that ends with an error.
    FailingScript,
    /// A command that no history contains, and its reply.
    Status(&'static str),
    /// A large SET that no history contains. Unlike a status, its reply shows that the cluster works.
    LargeWrite,
    /// The only write of a key.
    Once { key: String, value: String },
    /// A request that a server answers without the others, and its reply.
    Echo(String),
    /// A read of keys that were written once, from this position on.
    Check { from: usize, count: usize },
}

impl Call {
    /// Returns the timeout, if this is a WAITWATCH.
    pub(crate) fn timeout(&self) -> Option<Time> {
        if let Call::Transaction(call) = self { call.timeout() } else { None }
    }

    /// Returns whether it waits in the queue of scripts, for reads and commits.
    pub(crate) fn is_script_with_keys(&self) -> bool {
        match self {
            Call::Transaction(call) => call.is_script(),
            Call::Pipeline(call) => call.is_script(),
            Call::Race(call) => call.waits_for_scripts,
            Call::Lock(LockCall::Extend(_)) | Call::FailingScript => true,
            _ => false,
        }
    }

    /// Returns whether a server answers without the others.
    pub(crate) fn is_local(&self) -> bool {
        match self {
            Call::Echo(_) | Call::Lock(LockCall::ReadTime(_)) => true,
            Call::Pipeline(call) => call.is_local(),
            _ => false,
        }
    }

    /// Returns whether it is a write with ONCE.
    fn is_in_session(&self) -> bool {
        match self {
            Call::Pipeline(call) => call.is_in_session(),
            Call::Race(call) => call.is_in_session(),
            _ => false,
        }
    }
}

/// A result that correct servers cannot produce.
#[derive(PartialEq, Eq, Debug)]
pub(crate) enum Anomaly {
    /// No order of the requests explains their results.
    NotLinearizable(String),
    /// An acknowledged write is missing.
    LostWrite(String),
    /// A reply contradicts the earlier commands of its pipeline.
    OutOfOrder(String),
    /// A reply does not fit its request.
    WrongReply(String),
    /// The quota has refused a request that cannot grow the store.
    WrongRefusal(String),
}

/// A reply with CLOCKSKEW.
#[derive(Clone, Copy)]
pub(crate) struct ClockRefusal {
    pub(crate) at: Time,
    /// Whether it answers a script without keys, which a server runs without a leader.
    pub(crate) is_keyless_script: bool,
}

/// All requests of a run.
#[derive(Default)]
pub(crate) struct Recorder {
    /// The operations on shared keys.
    pub(crate) history: History<Request, Response>,
    pub(crate) transactions: TransactionRecorder,
    pub(crate) pipelines: Pipelines,
    pub(crate) races: Races,
    pub(crate) locks: Locks,
    /// The keys that were written once, and their values.
    pub(crate) acknowledged: Vec<(String, String)>,
    /// The keys whose only write the quota has refused.
    pub(crate) refused: Vec<String>,
    /// The replies that have refused a command because of the clocks.
    pub(crate) clock_refusals: Vec<ClockRefusal>,
    /// Whether each request is a single command on the basic keys.
    pub(crate) has_only_basic_requests: bool,
    next: u64,
    /// The length of the longest value.
    pub(crate) longest: usize,
    /// The last value that a client has read, and its key.
    last_read: Option<(Bytes, Bytes)>,
    /// The number of acknowledged keys that were read and compared.
    pub(crate) compared: usize,
    /// The number of requests with a result.
    pub(crate) completed: u64,
}

impl Recorder {
    /// Returns the commands of a random request.
    pub(crate) fn next_calls(
        &mut self,
        client: u64,
        random: &mut fastrand::Rng,
        now: Time,
    ) -> Calls {
        if self.has_only_basic_requests {
            return vec![self.next_call(client, random, now)];
        }
        if self.races.takes_request(client, random) {
            let options = self.write_options(client, now);
            return self.races.next_calls(client, &options, &mut self.pipelines, random, now);
        }

        match random.u8(..24) {
            0..8 => self.transactions.next_calls(client, random, now),
            8 => {
                self.next += 1;
                let name = format!("{client}-{}", self.next);
                let options = self.write_options(client, now);
                self.pipelines.next_calls(client, &name, &options, random)
            }
            9 => {
                if random.bool() {
                    return self.transactions.next_scripts(client, random, now);
                }
                self.next += 1;
                Locks::next_calls(&format!("{client}-{}", self.next), random, now)
            }
            _ => vec![self.next_call(client, random, now)],
        }
    }

    fn write_options(&self, client: u64, now: Time) -> WriteOptions {
        WriteOptions {
            // An EXEC would end the watch.
            has_transactions: !self.transactions.is_watching(client),
            contended_key: shared_key(now / EPOCH, true),
        }
    }

    /// Returns the commands of a transaction without its EXEC. They must have no effect.
    pub(crate) fn unfinished_transaction(&self, now: Time) -> Calls {
        self.transactions.unfinished(now)
    }

    /// Records that the connection of a client has ended.
    pub(crate) fn disconnect(&mut self, client: u64) {
        self.transactions.unwatch(client);
    }

    /// Returns a random request for the basic keys, and its words.
    pub(super) fn next_call(
        &mut self,
        client: u64,
        random: &mut fastrand::Rng,
        now: Time,
    ) -> (Call, Vec<String>) {
        self.next += 1;
        let (epoch, key) = (now / EPOCH, random.usize(..KEYS));
        let value = format!("{client}-{}", self.next);
        let value_key = format!("value{epoch}:{key}");
        let pair = [format!("left{epoch}"), format!("right{epoch}")];
        let (request, words) = match random.u8(..20) {
            0..6 => (
                Request::Set(bytes(&value_key), bytes(&value)),
                vec!["SET".into(), value_key, value],
            ),
            6..12 => (Request::Get(bytes(&value_key)), vec!["GET".into(), value_key]),
            12 => (Request::Delete(vec![bytes(&value_key)]), vec!["DEL".into(), value_key]),
            13..15 => {
                let count_key = format!("count{epoch}:{key}");
                (Request::Increment(bytes(&count_key), 1), vec!["INCR".into(), count_key])
            }
            15 => {
                let pairs = pair.iter().map(|key| (bytes(key), bytes(&value))).collect();
                let [left, right] = pair;
                let words = vec!["MSET".into(), left, value.clone(), right, value];
                (Request::SetAll(pairs), words)
            }
            16 => {
                let keys = pair.iter().map(|key| bytes(key)).collect();
                let [left, right] = pair;
                (Request::GetAll(keys), vec!["MGET".into(), left, right])
            }
            17 if random.bool() => {
                return (Call::Echo(value.clone()), vec!["ECHO".into(), value]);
            }
            17 if let Some((key, expected)) = self.last_read.clone() => {
                let text = |bytes: &Bytes| String::from_utf8_lossy(&bytes.0).into_owned();
                let condition = ["IFEQ".into(), text(&expected)];
                let words = ["SET".into(), text(&key), value.clone()].into_iter().chain(condition);
                let value = bytes(&value);
                (Request::SetIfEqual { key, expected, value }, words.collect())
            }
            _ => {
                let key = format!("once{client}:{}", self.next);
                let long = match random.u32(..1000) {
                    0 => random.usize(..=self.longest),
                    1..10 => random.usize(..=self.longest.min(100_000)),
                    _ => 0,
                };
                let value = value + &"-".repeat(long);
                let words = vec!["SET".into(), key.clone(), value.clone()];
                return (Call::Once { key, value }, words);
            }
        };
        (Call::Shared(self.history.invoke(client, request, now)), words)
    }

    /// Returns a read of some keys that were written once, and its words.
    pub(crate) fn check_call(&self, from: usize, count: usize) -> (Call, Vec<String>) {
        let keys = self.acknowledged[from..].iter().take(count).map(|(key, _)| key.clone());
        (Call::Check { from, count }, ["MGET".into()].into_iter().chain(keys).collect())
    }

    /// Records a reply. Returns whether the request has succeeded.
    ///
    /// # Errors
    /// The reply is impossible.
    pub(crate) fn complete(
        &mut self,
        call: Call,
        reply: Value,
        now: Time,
    ) -> Result<bool, Anomaly> {
        if call == Call::FailingScript && reply == Value::Error(scripts::FAILURE.into()) {
            return Ok(true);
        }

        if let Value::Error(why) = &reply {
            let may_have_effect = self.note_error(&call, why, now)?;
            self.fail(call, may_have_effect)?;
            return Ok(false);
        }

        match call {
            Call::Race(call) => self.races.complete(call, &reply, now)?,
            Call::Pipeline(call) => {
                self.pipelines.complete(call, &reply).map_err(Anomaly::OutOfOrder)?;
            }
            Call::Transaction(call) => {
                self.transactions.complete(call, reply, now).map_err(WrongReply)?;
            }
            Call::Lock(call) => self.locks.complete(call, reply, now).map_err(WrongReply)?,
            Call::Status(expected) => {
                return match reply {
                    Value::Simple(status) if status == expected => Ok(true),
                    other => Err(WrongReply(format!("{other:?}; expected {expected}"))),
                };
            }
            Call::LargeWrite if reply == Value::OK => {}
            Call::Echo(text) if reply == Value::bulk(text.as_str()) => {}
            call @ (Call::LargeWrite | Call::Echo(_) | Call::FailingScript) => {
                return Err(WrongReply(format!("{call:?} was answered with {reply:?}")));
            }
            Call::Shared(id) => {
                let response = self.response(id, reply).map_err(WrongReply)?;
                let completed = self.history.complete(id, now, response);
                completed.map_err(|error| WrongReply(error.to_string()))?;
            }
            Call::Once { key, value } => match reply {
                Value::Simple(_) => self.acknowledged.push((key, value)),
                other => return Err(WrongReply(format!("SET {key} was answered with {other:?}"))),
            },
            Call::Check { from, count } => {
                self.compare(from, count, reply)?;
                self.compared += count;
            }
        }
        self.completed += 1;
        Ok(true)
    }

    /// Records the reply to an EXEC after the server has refused one of its queued commands.
    ///
    /// # Errors
    /// The reply allows an effect, so the server may have executed a part of the transaction.
    pub(crate) fn complete_discarded(&mut self, call: Call, reply: &Value) -> Result<(), Anomaly> {
        match reply {
            Value::Error(why) if why.starts_with("EXECABORT ") || why.starts_with("TRYAGAIN ") => {
                self.fail(call, false)
            }
            _ => Err(WrongReply(format!(
                "{call:?} was answered with {reply:?}, although one of its commands was refused"
            ))),
        }
    }

    /// Records that a request was answered with an error.
    fn fail(&mut self, call: Call, may_have_effect: bool) -> Result<(), Anomaly> {
        match call {
            Call::Shared(id) if may_have_effect => self.give_up(Call::Shared(id)),
            Call::Shared(id) => {
                self.history.discard(id).map_err(|error| WrongReply(error.to_string()))?;
            }
            Call::Transaction(call) => self.transactions.fail(call, may_have_effect),
            Call::Pipeline(call) => {
                self.pipelines.fail(call, may_have_effect).map_err(WrongReply)?
            }
            Call::Race(call) if !may_have_effect => self.races.refuse(call),
            _ => {}
        }
        Ok(())
    }

    /// Checks that an error fits its request. Returns whether the request may still have an effect.
    fn note_error(&mut self, call: &Call, why: &str, now: Time) -> Result<bool, Anomaly> {
        let answered = || format!("{call:?} was answered with {why:?}");
        let is_keyless_script = matches!(call, Call::Lock(LockCall::ReadTime(_)));
        let refusal = ClockRefusal { at: now, is_keyless_script };

        match (why.split(' ').next().unwrap_or_default(), call) {
            ("OOM", _) if why.contains("'maxmemory'") => match call {
                Call::Once { key, .. } => self.refused.push(key.clone()),
                _ if self.may_grow(call) => {}
                _ => return Err(Anomaly::WrongRefusal(answered())),
            },
            // A read does not inherit the errors of the writes and scripts in its batch.
            ("INDOUBT" | "OOM", _) if self.is_read(call) => return Err(WrongReply(answered())),
            ("TRYAGAIN", _) if self.is_read(call) && why.contains(scripts::CONFLICT) => {
                return Err(WrongReply(answered()));
            }
            ("INDOUBT", _) => return Ok(true),
            // A full log refuses any write.
            ("TRYAGAIN" | "OOM", _) => {}
            ("CLOCKSKEW", Call::Transaction(call)) if self.transactions.sets_deadline(*call) => {
                self.clock_refusals.push(refusal);
            }
            ("CLOCKSKEW", Call::Status("OK") | Call::LargeWrite | Call::Lock(_)) => {
                self.clock_refusals.push(refusal)
            }
            ("EXECABORT", Call::Transaction(call)) if self.transactions.has_failed_watch(*call) => {
            }
            // An earlier copy of the command may have had an effect.
            (code @ ("NOSESSION" | "ERR"), _) if call.is_in_session() => {
                if code == "NOSESSION" {
                    self.pipelines.end_session();
                }
                return Ok(true);
            }
            _ => return Err(WrongReply(answered())),
        }
        Ok(false)
    }

    /// Returns whether a call is a read, or has a local reply.
    fn is_read(&self, call: &Call) -> bool {
        match call {
            Call::Shared(id) => self
                .history
                .get(*id)
                .is_some_and(|shared| matches!(shared.op, Request::Get(_) | Request::GetAll(_))),
            Call::Transaction(call) => self.transactions.is_read(*call),
            Call::Pipeline(call) => !call.is_write(),
            Call::Race(call) => call.is_read(),
            Call::Lock(call) => matches!(call, LockCall::ReadDeadline(_)),
            Call::Once { .. } | Call::Status("OK") | Call::LargeWrite | Call::FailingScript => {
                false
            }
            Call::Status(_) | Call::Echo(_) | Call::Check { .. } => true,
        }
    }

    fn may_grow(&self, call: &Call) -> bool {
        match call {
            Call::Shared(id) => self.history.get(*id).is_some_and(|shared| may_grow(&shared.op)),
            Call::Transaction(call) => self.transactions.may_grow(*call),
            Call::Pipeline(call) => call.is_write(),
            Call::Race(call) => call.is_write(),
            Call::Once { .. } | Call::Status("OK") | Call::LargeWrite => true,
            Call::Lock(call) => matches!(call, LockCall::Acquire | LockCall::Extend(_)),
            Call::Status(_) | Call::Echo(_) | Call::Check { .. } | Call::FailingScript => false,
        }
    }

    /// Converts the reply to an operation on shared keys.
    fn response(&mut self, id: OperationId, reply: Value) -> Result<Response, String> {
        let found = |value| Ok::<_, String>(text(value)?.map(|text| bytes(&text)));
        let request = self.history.get(id).map(|operation| &operation.op);
        Ok(match (reply, request) {
            (Value::Simple(_), _) => Response::Done,
            (Value::Integer(number), _) => Response::Number(number),
            (Value::Array(values), _) => {
                Response::Values(values.into_iter().map(found).collect::<Result<_, _>>()?)
            }
            // A failed condition has the same reply as a missing key.
            (Value::Null, Some(Request::SetIfEqual { .. })) => Response::NotDone,
            (value, request) => {
                let value = found(value)?;
                if let (Some(Request::Get(key)), Some(value)) = (request, &value) {
                    self.last_read = Some((key.clone(), value.clone()));
                }
                Response::Value(value)
            }
        })
    }

    /// Compares keys that were written once with their acknowledged values.
    fn compare(&self, from: usize, count: usize, reply: Value) -> Result<(), Anomaly> {
        let Value::Array(values) = reply else {
            return Err(WrongReply(format!("MGET: {reply:?}")));
        };
        let expected = self.acknowledged[from..].iter().take(count);
        if values.len() != expected.len() {
            return Err(WrongReply(format!("MGET: {} values for {count} keys", values.len())));
        }
        for ((key, value), found) in expected.zip(values) {
            let found = text(found).map_err(WrongReply)?;
            if found.as_ref() != Some(value) {
                let why = format!("{key}: {found:?}; expected the acknowledged {value:?}");
                return Err(Anomaly::LostWrite(why));
            }
        }
        Ok(())
    }

    /// Records that a request has no reply.
    pub(crate) fn give_up(&mut self, call: Call) {
        match call {
            Call::Shared(id) if self.is_read(&call) => {
                // A read has no effect. It is pending, so it can be discarded.
                let _ = self.history.discard(id);
            }
            Call::Transaction(call) => self.transactions.fail(call, true),
            _ => {}
        }
    }

    /// Searches for an order of all requests that explains their results. Returns false if the
    /// search was too long. `clocks` returns the errors of a deadline.
    ///
    /// # Errors
    /// There is no such order.
    pub(crate) fn check(&self, clocks: &dyn Fn(Lifetime) -> ClockErrors) -> Result<bool, Anomaly> {
        let is_decided = search::<KeyValue>(&self.history)?;
        Ok(self.transactions.check(clocks)? && is_decided)
    }
}

/// Returns whether a request can make the store larger.
fn may_grow(request: &Request) -> bool {
    !matches!(request, Request::Get(_) | Request::GetAll(_) | Request::Delete(_))
}

/// Checks one history. Returns false if the search was too long.
fn search<O: Object>(history: &History<O::Op, O::Response>) -> Result<bool, Anomaly> {
    match check::<O>(history, BUDGET) {
        Verdict::Linearizable { .. } => Ok(true),
        Verdict::Incomplete { .. } => Ok(false),
        verdict => Err(Anomaly::NotLinearizable(verdict.to_string())),
    }
}

/// Returns the text of a value, or nothing if the key has none.
fn text(value: Value) -> Result<Option<String>, String> {
    match value {
        Value::Null => Ok(None),
        Value::Bulk(bytes) => {
            String::from_utf8(bytes.to_vec()).map(Some).map_err(|error| error.to_string())
        }
        other => Err(format!("the value {other:?}, expected a string")),
    }
}
