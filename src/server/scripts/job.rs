//! The consecutive scripts of one connection and the GETs behind them, on their way through the
//! queue.
//!
//! A job returns to its connection as soon as its first commands have replies. The connection writes
//! those, and submits the rest again. So connections take turns, and a slow reader holds up nobody.

use crate::error_texts::NO_MEMORY;
use quorate_kv::Bytes;
use quorate_kv::resp::Value;
use quorate_kv::scripts::ScriptCommand;
use quorate_runtime::{Charge, ReplySlot};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The scripts of a connection that have no reply yet, and what the queue has learned about it.
#[derive(Default)]
pub(crate) struct PendingScripts {
    pub(crate) commands: VecDeque<ScriptCommand>,
    /// The number of commands at the front that must each have a group of their own.
    pub(super) singles: usize,
    /// Whether the last script has reached a limit. The connection is then served last.
    pub(super) was_over_limit: bool,
    /// Whether any of these commands has been in a part. It ends with the last of them.
    pub(super) has_met_conflict: bool,
}

/// What a connection gets back.
pub(crate) struct Returned {
    pub(crate) replies: Vec<Value>,
    /// Whether a script among those commands was not executed, or may not have been.
    pub(crate) has_failed: bool,
    pub(crate) rest: PendingScripts,
    /// The memory of the connection, which includes the replies.
    pub(crate) charge: Charge,
}

/// The scripts of a connection while the queue has them.
pub(crate) struct Job {
    pub(super) scripts: PendingScripts,
    pub(super) memory: JobMemory,
    pub(super) deadline: Instant,
    /// The time after which it neither waits for memory, nor runs again after a conflict.
    pub(super) gives_up_at: Instant,
    pub(super) not_before: Option<Instant>,
    /// The time since which its first script waits for the clocks to agree.
    pub(super) awaits_clocks_since: Option<Instant>,
    /// After a conflict, it shares a group only with jobs of the same part.
    pub(super) part: Option<u64>,
    /// The keys that it has written in the group that had the conflict.
    pub(super) written: Vec<Bytes>,
    /// The most calls with which it joins a group. Each conflict halves that, so that a hot key
    /// does not starve the calls before it in the pipeline.
    pub(super) most_calls: usize,
    owner: Owner,
}

/// The memory of a connection, which it lends to its job. With a charge of its own, the job could
/// wait for an exemption that its connection holds.
pub(super) struct JobMemory {
    charge: Charge,
    /// The bytes that the connection itself holds.
    held: u64,
    /// The further bytes of the current group.
    used: u64,
    /// The further bytes that the first command has lacked in an earlier group.
    wanted: u64,
}

/// The way back to the connection. If a panic drops the job, the connection gets `None`.
struct Owner {
    slot: Arc<ReplySlot<Option<Returned>>>,
    returned: Option<Returned>,
    wake: Option<Box<dyn FnOnce() + Send + Sync>>,
}

impl Drop for Owner {
    fn drop(&mut self) {
        self.slot.put(self.returned.take());
        if let Some(wake) = self.wake.take() {
            wake();
        }
    }
}

impl Job {
    /// Creates a job whose `timeout` counts from `begun`. `charge` covers the `held` bytes of its
    /// connection. `wake` is called when the returned slot is filled.
    pub(crate) fn new(
        scripts: PendingScripts,
        charge: Charge,
        held: u64,
        begun: Instant,
        timeout: Duration,
        wake: impl FnOnce() + Send + Sync + 'static,
    ) -> (Job, Arc<ReplySlot<Option<Returned>>>) {
        let slot = Arc::new(ReplySlot::default());
        let job = Job {
            scripts,
            memory: JobMemory { charge, held, used: 0, wanted: 0 },
            deadline: begun + timeout,
            gives_up_at: begun + timeout / 2,
            not_before: None,
            awaits_clocks_since: None,
            part: None,
            written: Vec::new(),
            most_calls: usize::MAX,
            owner: Owner { slot: Arc::clone(&slot), returned: None, wake: Some(Box::new(wake)) },
        };
        (job, slot)
    }

    /// Returns the keys of its first command.
    pub(super) fn first_keys(&self) -> &[Bytes] {
        self.scripts.commands.front().map_or(&[], ScriptCommand::keys)
    }

    pub(super) fn begins_with_get(&self) -> bool {
        self.scripts.commands.front().is_some_and(ScriptCommand::is_get)
    }

    pub(super) fn join_part(&mut self, part: u64) {
        self.part = Some(part);
        self.scripts.has_met_conflict = true;
    }

    /// Returns the job with the replies to its first commands.
    pub(super) fn finish(self, replies: Vec<Value>) {
        self.give_back(replies, false);
    }

    /// Returns the job with the errors of commands that were not executed, or may not have been.
    pub(super) fn fail(self, errors: impl IntoIterator<Item = impl Into<String>>) {
        let errors = errors.into_iter().map(|text| Value::Error(text.into().into()));
        // A failed read does not hold back the commands behind it.
        let has_failed = !self.begins_with_get();
        self.give_back(errors.collect(), has_failed);
    }

    /// Fails its first script, or else all its leading GETs, so that they share one timeout.
    pub(super) fn fail_first(self, error: &str) {
        let gets = self.scripts.commands.iter().take_while(|command| command.is_get()).count();
        self.fail(vec![error; gets.max(1)]);
    }

    /// Reserves the memory to begin the first command. If the job must wait, `wake` ends that.
    pub(super) fn admit(mut self, bytes: u64, now: Instant, wake: &Wake) -> Admission {
        let JobMemory { charge, held, used, wanted } = &mut self.memory;
        let total = *held + bytes.max(*wanted);
        *used = bytes;
        let wake = Arc::clone(wake);
        if charge.acquire(*held, total, || move || wake()) {
            return Admission::Admitted(self);
        }
        if now < self.gives_up_at {
            return Admission::Waiting(self);
        }

        // A request that fits is never refused, so in the end it may pass older ones.
        if charge.try_set(total) {
            return Admission::Admitted(self);
        }
        self.fail_first(NO_MEMORY);
        Admission::Refused
    }

    fn give_back(self, replies: Vec<Value>, has_failed: bool) {
        let Job { scripts: mut rest, memory, mut owner, .. } = self;
        rest.commands.drain(..replies.len());
        rest.singles = rest.singles.saturating_sub(replies.len());
        if rest.commands.is_empty() {
            rest.has_met_conflict = false;
        }
        owner.returned = Some(Returned { replies, has_failed, rest, charge: memory.charge });
        drop(owner);
    }
}

/// Wakes the thread of the queue.
pub(super) type Wake = Arc<dyn Fn() + Send + Sync>;

/// Whether a job has the memory to join a group.
pub(super) enum Admission {
    Admitted(Job),
    Waiting(Job),
    /// It has waited too long, and has returned to its connection.
    Refused,
}

/// None of these waits, because all other scripts would wait too.
impl JobMemory {
    /// Uses more bytes if they fit. Returns whether it does.
    pub(super) fn try_use(&mut self, bytes: u64) -> bool {
        let fits = self.try_reserve(bytes);
        if fits {
            self.used += bytes;
        }
        fits
    }

    /// Reserves bytes beyond the used ones, if they fit.
    pub(super) fn try_reserve(&mut self, bytes: u64) -> bool {
        let total = self.held + self.used + bytes;
        if total <= self.charge.bytes() {
            return true;
        }
        self.charge.try_set(total)
    }

    /// Does the same only if memory is plentiful.
    pub(super) fn try_spare(&mut self, bytes: u64) -> bool {
        let total = self.held + self.used + bytes;
        self.charge.try_spare(total.max(self.charge.bytes()))
    }

    /// Frees what is reserved beyond the used bytes.
    pub(super) fn shrink(&mut self) {
        self.charge.set(self.held + self.used);
    }

    /// Notes that the first command has lacked these bytes. It waits for them before its next group.
    pub(super) fn lack(&mut self, bytes: u64) {
        self.wanted = self.used + bytes;
    }

    /// Takes over the memory that another job has reserved for their group, because that job leaves.
    pub(super) fn inherit(&mut self, other: &mut JobMemory) {
        let bytes = other.used.max(other.charge.bytes().saturating_sub(other.held));
        other.release();
        self.used += bytes;
        self.charge.set(self.charge.bytes() + bytes);
    }

    /// Frees the memory of a group that has ended.
    pub(super) fn release(&mut self) {
        self.used = 0;
        self.charge.set(self.held);
    }
}
