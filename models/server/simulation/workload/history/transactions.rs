//! The workload for transactions, watches and deadlines.
//!
//! Transactions and single commands share two values and a counter. A client often watches the
//! values, sends other requests for a while, and then executes a transaction.
//!
//! A script is a transaction without a watch, and a WAITWATCH is an empty transaction with one.
//!
//! Other keys are *leases*: clients set them with a deadline, and then read, increment or persist
//! them. No request that is sent after a deadline may see the key. A request that is under way may,
//! so each lease is checked on its own.

use super::scripts::{failing_script, script};
use super::{
    Anomaly, Call, Calls, EPOCH, ExactWatches, Lifetime, MAX_TIME_TO_LIVE, Time, may_grow, search,
    text,
};
use quorate_kv::resp::Value;
use quorate_linearizability::key_value::{self as basic, Bytes, bytes};
use quorate_linearizability::transactions::{
    Deadline, Request, Response, Step, Transactions, Watch,
};
use quorate_linearizability::{History, OperationId};
use std::collections::BTreeMap;
use std::ops::Range;

const MILLISECOND: Time = 1_000_000;

/// The distance between two written numbers. Increments lead to none of the others.
pub(crate) const STRIDE: u64 = 100_000;

/// The amounts by which the clocks of the servers may move a deadline.
pub(crate) struct ClockErrors {
    /// Counted from the request.
    pub(crate) early: Time,
    /// Counted from the reply.
    pub(crate) late: Time,
}

#[cfg(test)]
impl ClockErrors {
    /// Returns the same bound for both directions.
    pub(crate) fn within(most: Time) -> ClockErrors {
        ClockErrors { early: most, late: most }
    }
}

/// An operation without a reply.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct TransactionCall {
    id: OperationId,
    kind: CallKind,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum CallKind {
    Single,
    Script,
    Watch,
    Exec {
        /// The WATCH before it.
        watch: Option<OperationId>,
        /// Whether it may abort only if a watched key has changed.
        is_exact: bool,
    },
    Wait {
        watch: OperationId,
        is_exact: bool,
        timeout: Time,
    },
}

impl TransactionCall {
    pub(super) fn is_script(self) -> bool {
        self.kind == CallKind::Script
    }

    pub(super) fn timeout(self) -> Option<Time> {
        if let CallKind::Wait { timeout, .. } = self.kind { Some(timeout) } else { None }
    }
}

/// The last WATCH on a connection.
struct OpenWatch {
    id: OperationId,
    epoch: u64,
}

/// A step that sets a deadline.
struct Lease {
    id: OperationId,
    deadline: Deadline,
    time_to_live: Time,
    /// Whether the key must be gone after its deadline.
    is_exact: bool,
}

/// The steps of an operation that is being drawn.
struct Draft<'a> {
    random: &'a mut fastrand::Rng,
    /// The last number that a value or a deadline has used.
    last: &'a mut u64,
    steps: Vec<Step>,
    words: Vec<Vec<String>>,
    deadlines: Vec<(Deadline, Time)>,
}

impl Draft<'_> {
    fn push(&mut self, step: Step, words: &[&str]) {
        self.steps.push(step);
        self.words.push(words.iter().map(|word| (*word).into()).collect());
    }

    fn new_value(&mut self) -> String {
        *self.last += 1;
        (*self.last * STRIDE).to_string()
    }

    fn get(&mut self, key: &str) {
        self.push(Step::Basic(basic::Request::Get(bytes(key))), &["GET", key]);
    }

    fn increment(&mut self, key: &str) {
        self.push(Step::Basic(basic::Request::Increment(bytes(key), 1)), &["INCR", key]);
    }

    fn set_expiring(&mut self, key: &str, is_lock: bool) {
        let (value, time) = (self.new_value(), self.random.u64(1..=MAX_TIME_TO_LIVE / MILLISECOND));
        let deadline = Deadline::new(bytes(key), *self.last);
        self.deadlines.push((deadline.clone(), time * MILLISECOND));
        let words = ["SET", key, &value, "PX", &time.to_string(), "NX"];
        match is_lock {
            true => self.push(Step::Lock(deadline, bytes(&value)), &words),
            false => self.push(Step::SetExpiring(deadline, bytes(&value)), &words[..5]),
        }
    }

    /// Adds a step on the keys that transactions share.
    fn add_shared_step(&mut self, epoch: u64) {
        let key = &shared_key(epoch, self.random.bool());
        match self.random.u8(..16) {
            0..7 => self.get(key),
            7..10 => self.increment(&format!("total{epoch}")),
            10..13 => {
                let value = self.new_value();
                let set = basic::Request::Set(bytes(key), bytes(&value));
                self.push(Step::Basic(set), &["SET", key, &value]);
            }
            13 => self.set_expiring(key, false),
            _ => self.push(Step::Basic(basic::Request::Delete(vec![bytes(key)])), &["DEL", key]),
        }
    }

    fn add_lease_step(&mut self, key: &str) {
        match self.random.u8(..32) {
            0..20 => self.get(key),
            20..26 => self.set_expiring(key, true),
            26..29 => self.set_expiring(key, false),
            29..31 => self.increment(key),
            _ => self.push(Step::Persist(bytes(key)), &["PERSIST", key]),
        }
    }
}

pub(super) fn shared_key(epoch: u64, is_first: bool) -> String {
    format!("{}{epoch}", if is_first { "first" } else { "second" })
}

/// The operations on the keys for transactions and deadlines.
#[derive(Default)]
pub(crate) struct TransactionRecorder {
    pub(crate) history: History<Request, Response>,
    pub(crate) exact_watches: ExactWatches,
    /// For each WAITWATCH with a reply, its WATCH, and the time from its request to that reply.
    waits: Vec<(OperationId, Range<Time>)>,
    /// The time at which a read was sent that has found each key, for the last such reply.
    found: BTreeMap<Bytes, Time>,
    watches: BTreeMap<u64, OpenWatch>,
    leases: Vec<Lease>,
    last: u64,
}

impl TransactionRecorder {
    fn draft<'a>(&'a mut self, random: &'a mut fastrand::Rng) -> Draft<'a> {
        let (steps, words, deadlines) = Default::default();
        Draft { random, last: &mut self.last, steps, words, deadlines }
    }

    /// Returns the commands of a random request.
    pub(super) fn next_calls(
        &mut self,
        client: u64,
        random: &mut fastrand::Rng,
        now: Time,
    ) -> Calls {
        let (watched, epoch) = (self.watches.get(&client).map(|watch| watch.epoch), now / EPOCH);
        let kind = random.u8(..16);
        if kind >= 13 && watched.is_none() {
            return vec![self.watch(client, random, now)];
        }
        let is_script = random.u8(..4) == 0;
        // Each EXEC ends the watch, so a transaction on a lease would join it to the watched keys.
        let is_lease = kind < 8 || kind == 10 && watched.is_none();
        let (is_multi, lease) = (kind >= 10, format!("lease{epoch}:{}", random.u8(..2)));
        let count = if is_multi { random.u8(1..=4) } else { 1 };
        let mut draft = self.draft(random);
        for _ in 0..count {
            match is_lease {
                true => draft.add_lease_step(&lease),
                false => draft.add_shared_step(watched.filter(|_| is_multi).unwrap_or(epoch)),
            }
        }
        let Draft { steps, words, deadlines, .. } = draft;
        let open = if is_multi && !is_script { self.watches.remove(&client) } else { None };
        let watch = open.as_ref().and_then(|open| self.confirmed(open));
        let id = self.history.invoke(client, Request::Execute(watch, steps), now);
        for (deadline, time_to_live) in deadlines {
            self.leases.push(Lease { id, deadline, time_to_live, is_exact: is_lease });
        }
        let call = |kind| Call::Transaction(TransactionCall { id, kind });
        if is_script {
            return vec![(call(CallKind::Script), script(&words))];
        }
        if !is_multi {
            return words.into_iter().map(|words| (call(CallKind::Single), words)).collect();
        }
        let mut calls = queued(words);
        let is_exact = open.as_ref().is_some_and(|open| self.is_exact(open));
        calls.push((
            call(CallKind::Exec { watch: open.map(|open| open.id), is_exact }),
            vec!["EXEC".into()],
        ));
        calls
    }

    /// Returns a pipeline of scripts on the shared keys, which their server runs as one group. Some
    /// fail. The history omits those, so it cannot explain any effect of them. GETs stand between
    /// the scripts.
    pub(super) fn next_scripts(
        &mut self,
        client: u64,
        random: &mut fastrand::Rng,
        now: Time,
    ) -> Calls {
        let mut calls = Calls::new();
        for _ in 0..random.u8(2..=3) {
            if !calls.is_empty() && random.bool() {
                calls.push(self.read(client, &shared_key(now / EPOCH, random.bool()), now));
            }

            let fails = random.u8(..4) == 0;
            let mut draft = self.draft(random);
            draft.add_shared_step(now / EPOCH);
            let Draft { steps, words, deadlines, .. } = draft;
            if fails {
                calls.push((Call::FailingScript, failing_script(&words)));
                continue;
            }

            let id = self.history.invoke(client, Request::Execute(None, steps), now);
            for (deadline, time_to_live) in deadlines {
                self.leases.push(Lease { id, deadline, time_to_live, is_exact: false });
            }
            let kind = CallKind::Script;
            calls.push((Call::Transaction(TransactionCall { id, kind }), script(&words)));
        }
        calls
    }

    fn watch(&mut self, client: u64, random: &mut fastrand::Rng, now: Time) -> (Call, Vec<String>) {
        let epoch = now / EPOCH;
        let keys = [true, false].map(|is_first| shared_key(epoch, is_first));
        let keys = &keys[..random.usize(1..=2)];
        self.last += 1;
        let watch = Watch::new(keys.iter().map(|key| bytes(key)).collect(), self.last);
        let id = self.history.invoke(client, Request::Watch(watch), now);
        self.watches.insert(client, OpenWatch { id, epoch });
        let words = ["WATCH".into()].into_iter().chain(keys.iter().cloned()).collect();
        (Call::Transaction(TransactionCall { id, kind: CallKind::Watch }), words)
    }

    /// Returns a WAITWATCH, if the client has a confirmed watch. It must have no other request.
    pub(crate) fn wait(
        &mut self,
        client: u64,
        random: &mut fastrand::Rng,
        now: Time,
    ) -> Option<(Call, Vec<String>)> {
        let watch = self.confirmed(self.watches.get(&client)?).filter(|_| random.u8(..8) == 0)?;
        let open = self.watches.remove(&client)?;
        let milliseconds = if random.u8(..4) == 0 { 2000 } else { random.u64(1..50) };
        let id = self.history.invoke(client, Request::Execute(Some(watch), Vec::new()), now);
        let kind = CallKind::Wait {
            watch: open.id,
            is_exact: self.is_exact(&open),
            timeout: milliseconds * MILLISECOND,
        };
        Some((
            Call::Transaction(TransactionCall { id, kind }),
            vec!["WAITWATCH".into(), milliseconds.to_string()],
        ))
    }

    /// Returns the times for which clients have waited although a change of their keys was acknowledged.
    pub(crate) fn delays(&self) -> impl Iterator<Item = Range<Time>> {
        self.waits.iter().filter_map(|(watch, wait)| {
            let watch = self.history.get(*watch)?;
            let (Request::Watch(Watch { keys, .. }), Some((since, _))) = (&watch.op, &watch.completed) else { return None };
            let is_set = |step: &Step| matches!(step, Step::Basic(basic::Request::Set(key, _)) if keys.contains(key));
            let changes = self.history.operations().filter_map(|(_, write)| match (&write.op, &write.completed) {
                (Request::Execute(_, steps), Some((at, Response::Committed(_)))) if write.invoked > *since && steps.iter().any(is_set) => Some(*at),
                _ => None,
            });
            Some(changes.min()?.max(wait.start)..wait.end)
        })
    }

    /// Returns the keys of a watch, if the server has confirmed it.
    fn confirmed(&self, open: &OpenWatch) -> Option<Watch> {
        match self.history.get(open.id).filter(|watch| watch.completed.is_some())?.op {
            Request::Watch(ref watch) => Some(watch.clone()),
            _ => None,
        }
    }

    /// Returns whether an EXEC that is sent now may abort only if a watched key has changed.
    fn is_exact(&self, open: &OpenWatch) -> bool {
        let reply = self.history.get(open.id).and_then(|watch| watch.completed.as_ref());
        let Some((watch, (since, _))) = self.confirmed(open).zip(reply) else { return false };
        // A key that was found after the WATCH has either existed then, or has changed.
        let is_found = |key: &Bytes| self.found.get(key).is_some_and(|at| at > since);
        match self.exact_watches {
            ExactWatches::OfExistingKeys => watch.keys.iter().all(is_found),
            ExactWatches::All => true,
        }
    }

    /// Returns whether this is an EXEC whose WATCH got an error.
    pub(super) fn has_failed_watch(&self, call: TransactionCall) -> bool {
        let CallKind::Exec { watch: Some(id), .. } = call.kind else { return false };
        self.history.get(id).is_none()
    }

    fn steps(&self, call: TransactionCall) -> &[Step] {
        match self.history.get(call.id).map(|operation| &operation.op) {
            Some(Request::Execute(_, steps)) => steps,
            _ => &[],
        }
    }

    pub(super) fn sets_deadline(&self, call: TransactionCall) -> bool {
        self.steps(call).iter().any(|step| matches!(step, Step::SetExpiring(..) | Step::Lock(..)))
    }

    pub(super) fn may_grow(&self, call: TransactionCall) -> bool {
        let grows = |step: &Step| matches!(step, Step::Basic(request) if may_grow(request));
        self.sets_deadline(call) || self.steps(call).iter().any(grows)
    }

    /// Returns whether a call only reads. A script does not count, because it shares the fate of
    /// its group.
    pub(super) fn is_read(&self, call: TransactionCall) -> bool {
        let is_get = |step: &Step| matches!(step, Step::Basic(basic::Request::Get(_)));
        !call.is_script() && self.steps(call).iter().all(is_get)
    }

    pub(super) fn is_watching(&self, client: u64) -> bool {
        self.watches.contains_key(&client)
    }

    pub(super) fn unwatch(&mut self, client: u64) {
        self.watches.remove(&client);
    }

    /// Returns the beginning of a transaction that the history does not contain.
    pub(super) fn unfinished(&self, now: Time) -> Calls {
        queued(vec![vec!["SET".into(), shared_key(now / EPOCH, true), "unfinished".into()]])
    }

    /// Returns a read of one key, and its words.
    pub(crate) fn read(&mut self, client: u64, key: &str, now: Time) -> (Call, Vec<String>) {
        let get = Step::Basic(basic::Request::Get(bytes(key)));
        let (id, kind) = (self.history.invoke(client, get.into(), now), CallKind::Single);
        (Call::Transaction(TransactionCall { id, kind }), vec!["GET".into(), key.into()])
    }

    /// Records that an operation has no result.
    pub(super) fn fail(
        &mut self,
        TransactionCall { id, kind }: TransactionCall,
        may_have_effect: bool,
    ) {
        let is_read = self.history.get(id).is_some_and(|operation| operation.op.is_read());
        if !may_have_effect || is_read || kind == CallKind::Watch {
            // It is pending, so it can be discarded.
            let _ = self.history.discard(id);
        }
    }

    /// Records a reply that is no error.
    pub(super) fn complete(
        &mut self,
        call: TransactionCall,
        reply: Value,
        now: Time,
    ) -> Result<(), String> {
        let operation = self.history.get(call.id).ok_or("a reply to a discarded request")?;
        if self.has_failed_watch(call) {
            return Err(format!("EXEC was answered with {reply:?}, although its WATCH has failed"));
        }
        if let CallKind::Wait { watch, timeout, .. } = call.kind {
            self.waits.push((watch, operation.invoked..now));
            // The timer of a server may be a tenth too fast.
            if reply == Value::Integer(0) && now - operation.invoked < timeout / 8 * 7 {
                return Err("WAITWATCH has returned 0 before its timeout".into());
            }
        }
        let response = match (call.kind, &operation.op, reply) {
            (CallKind::Wait { .. }, _, Value::Integer(0)) => Response::Committed(Vec::new()),
            (CallKind::Wait { is_exact: true, .. }, _, Value::Integer(1)) => Response::Aborted,
            (CallKind::Wait { .. }, _, Value::Integer(1)) => {
                self.fail(call, false);
                return Ok(());
            }
            (CallKind::Watch, _, Value::Simple(_)) => Response::Done,
            (CallKind::Exec { is_exact: true, .. }, _, Value::Null) => Response::Aborted,
            (CallKind::Exec { watch: Some(_), .. }, _, Value::Null) => {
                self.fail(call, false);
                return Ok(());
            }
            (CallKind::Single, Request::Execute(_, steps), reply) => responses(steps, vec![reply])?,
            (
                CallKind::Exec { .. } | CallKind::Script,
                Request::Execute(_, steps),
                Value::Array(replies),
            ) if replies.len() == steps.len() => responses(steps, replies)?,
            (_, request, reply) => return Err(format!("{request} was answered with {reply:?}")),
        };
        if let (Request::Execute(_, steps), Response::Committed(replies)) =
            (&operation.op, &response)
        {
            for pair in steps.iter().zip(replies) {
                if let (Step::Basic(basic::Request::Get(key)), basic::Response::Value(Some(_))) =
                    pair
                {
                    self.found.insert(key.clone(), operation.invoked);
                }
            }
        }
        self.history.complete(call.id, now, response).map_err(|error| error.to_string())
    }

    /// Returns the lifetime of each key with a deadline, and whether its end is checked.
    pub(crate) fn lifetimes(&self) -> impl Iterator<Item = (Lifetime, bool)> {
        self.leases.iter().filter_map(|lease| {
            let set = self.history.get(lease.id)?;
            let answered = set.completed.as_ref().map(|(at, _)| *at);
            let life = Lifetime { sent: set.invoked, answered, time_to_live: lease.time_to_live };
            Some((life, lease.is_exact))
        })
    }

    /// Adds the expiries to the history, and checks it. Returns false if the search was too long.
    pub(super) fn check(&self, clocks: &dyn Fn(Lifetime) -> ClockErrors) -> Result<bool, Anomaly> {
        let mut history = self.history.clone();
        for Lease { id, deadline, time_to_live, is_exact } in &self.leases {
            let Some(set) = self.history.get(*id) else { continue };
            let answered = set.completed.as_ref().map(|(at, _)| *at);
            let life = Lifetime { sent: set.invoked, answered, time_to_live: *time_to_live };
            let ClockErrors { early, late } = clocks(life);
            let lives = time_to_live.saturating_sub(early);
            history.invoke(set.client, Request::Expire(deadline.clone()), set.invoked + lives);
            if *is_exact && let Some(end) = life.end() {
                let latest = end + late;
                let passed =
                    history.invoke(set.client, Request::IsPending(deadline.clone()), latest);
                // The operation is pending.
                let _ = history.complete(passed, latest, Response::Pending(false));
            }
        }
        search::<Transactions>(&history)
    }
}

/// Returns MULTI, and the commands that it queues.
pub(super) fn queued(commands: Vec<Vec<String>>) -> Calls {
    let queued = commands.into_iter().map(|words| (Call::Status("QUEUED"), words));
    [(Call::Status("OK"), vec!["MULTI".into()])].into_iter().chain(queued).collect()
}

/// Converts the replies to some steps.
fn responses(steps: &[Step], replies: Vec<Value>) -> Result<Response, String> {
    let response = |(step, reply)| match (step, reply) {
        (_, Value::Simple(_)) => Ok(basic::Response::Done),
        (_, Value::Integer(number)) => Ok(basic::Response::Number(number)),
        (&Step::Lock(..), Value::Null) => Ok(basic::Response::NotDone),
        (_, value) => text(value).map(|text| {
            let value: Option<Bytes> = text.as_deref().map(bytes);
            basic::Response::Value(value)
        }),
    };
    steps.iter().zip(replies).map(response).collect::<Result<_, _>>().map(Response::Committed)
}
