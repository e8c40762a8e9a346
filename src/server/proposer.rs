//! Adds the cluster clock and the secret of sessions to the log, on the leader.
//!
//! A key must be gone at its deadline, but only log entries move the time of the store. So the
//! leader appends its time before a write that could find a due key, and a read that would find one
//! waits for such an entry. A command that carries a clock, such as EXEC, counts as setting a
//! deadline until it is applied. Otherwise, a store without deadlines gets no extra entry.
//!
//! The clock of the server that has received a command never counts: the leader overwrites it.

use crate::cluster_clock::ClusterClock;
use crate::state_machine::{LogCommand, Machine, SharedStore};
use quorate_core::Index;
use quorate_kv::{Command, Condition, Query};
use quorate_peers::forwarding::SessionCommand;
use quorate_runtime::{Leadership, Preparation, Proposer};
use std::mem;
use std::sync::Arc;

/// The first version of the cluster that knows envelopes and the secret of sessions.
const EXTENDED: u16 = 2;

/// The proposer of a key-value server.
pub(crate) struct StoreProposer {
    store: SharedStore,
    clock: ClusterClock,
    /// The secret for sessions, in case the cluster has none.
    random: [u64; 2],
    /// No entry after this index sets a deadline, unless the current batch has one.
    last_deadline: Index,
    batch: Batch,
}

/// What the proposer knows about the current batch.
#[derive(Default)]
struct Batch {
    version: Version,
    /// The time of the whole batch, once it is needed.
    now: Option<u64>,
    /// Whether the applied store has a due key, once that is needed.
    has_due_keys: Option<bool>,
    /// Whether an earlier entry that is not applied yet may set a deadline.
    follows_deadline: bool,
    sets_deadline: bool,
    /// Whether an entry of this batch has moved the store to `now`.
    has_advanced: bool,
    /// The command that the waiting reads need, if it must do more than move the time.
    barrier: Option<Command>,
}

#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum Version {
    #[default]
    Old,
    Rising,
    Extended,
}

/// The way in which a command depends on the time.
enum TimeUse {
    /// It has the same effect and reply whether or not its keys have expired.
    None,
    /// It may find a key that is due.
    Keys,
    /// It carries a clock, and may set a deadline.
    Clock,
}

fn time_use(command: &Command) -> TimeUse {
    match command {
        Command::Set { condition: Condition::Always, get: false, .. }
        | Command::SetMany(_)
        | Command::Expire { .. } => TimeUse::None,
        Command::SetExpiring { deadline: Some(_), .. }
        | Command::SetDeadline { deadline: Some(_), .. } => TimeUse::Clock,
        _ if command.is_envelope() => TimeUse::Clock,
        _ => TimeUse::Keys,
    }
}

impl StoreProposer {
    pub(crate) fn new(store: SharedStore, clock: ClusterClock, random: [u64; 2]) -> StoreProposer {
        StoreProposer { store, clock, random, last_deadline: Index::ZERO, batch: Batch::default() }
    }

    fn now(&mut self) -> u64 {
        *self.batch.now.get_or_insert_with(|| self.clock.now(self.store.time()))
    }

    fn has_due_keys(&mut self) -> bool {
        let Batch { has_due_keys, now, .. } = &mut self.batch;
        *has_due_keys.get_or_insert_with(|| {
            let store = self.store.lock();
            let read_clock = || self.clock.now(store.time());
            store.expiring() > 0 && store.has_due_keys(*now.get_or_insert_with(read_clock))
        })
    }

    /// Returns the entry that must precede a command that may find a due key.
    fn advance(&mut self) -> Preparation<LogCommand> {
        let Batch { has_advanced, follows_deadline, sets_deadline, .. } = self.batch;
        if has_advanced || !(follows_deadline || sets_deadline || self.has_due_keys()) {
            return Preparation::Ready;
        }
        self.batch.has_advanced = true;
        Preparation::After(SessionCommand::Always(Command::Expire { now: self.now() }).into())
    }

    fn stamp(&mut self, command: &mut Command) -> Preparation<LogCommand> {
        match self.batch.version {
            Version::Old if command.is_envelope() => {
                // Without a stamp it moves no time, but it may be the barrier of reads.
                command.remove_stamp();
                return self.advance();
            }
            Version::Rising if command.is_envelope() => return Preparation::Wait,
            _ => command.set_clock(self.now()),
        }
        self.batch.sets_deadline = true;
        Preparation::Ready
    }

    /// Returns the entry that must precede the first session of a client.
    fn add_secret(&self) -> Preparation<LogCommand> {
        let unused = Command::Expire { now: 0 };
        match self.batch.version {
            Version::Old => Preparation::Ready,
            Version::Rising => Preparation::Wait,
            Version::Extended => {
                Preparation::After(SessionCommand::with_secret(self.random, unused).into())
            }
        }
    }
}

impl Proposer<Machine> for StoreProposer {
    fn begin(&mut self, leadership: &Leadership) {
        if mem::take(&mut self.batch).sets_deadline {
            self.last_deadline = leadership.last_index;
        }
        // The entries of earlier leaders may set deadlines, too.
        let unknown = self.last_deadline.max(leadership.first_index);
        self.batch.follows_deadline = leadership.last_applied < unknown;
        self.batch.version = match leadership.version {
            EXTENDED.. => Version::Extended,
            _ if leadership.is_version_rising => Version::Rising,
            _ => Version::Old,
        };
    }

    fn prepare(&mut self, machine: &Machine, entry: &mut LogCommand) -> Preparation<LogCommand> {
        let command = match &**entry {
            SessionCommand::Once(_, command) | SessionCommand::Always(command) => command,
            SessionCommand::RegisterClient if !machine.has_secret() => return self.add_secret(),
            SessionCommand::RegisterClient | SessionCommand::Register => return Preparation::Ready,
        };
        match time_use(command) {
            TimeUse::None => Preparation::Ready,
            TimeUse::Keys => self.advance(),
            TimeUse::Clock => match Arc::make_mut(entry) {
                SessionCommand::Once(_, command) | SessionCommand::Always(command) => {
                    self.stamp(command)
                }
                SessionCommand::RegisterClient | SessionCommand::Register => Preparation::Ready,
            },
        }
    }

    fn needs_barrier(&mut self, query: &mut Query) -> bool {
        if query.is_envelope() || matches!(query, Query::TimeToLive { .. }) {
            query.set_clock(self.now());
        } else if !self.has_due_keys() {
            return false;
        }
        let now = self.now();
        match self.store.lock().prerequisite(query, now) {
            Some(command) if command.is_envelope() => {
                // At an old version, the store answers WATCH with an error.
                self.batch.barrier = Some(command).filter(|_| self.batch.version != Version::Old);
                self.batch.barrier.is_some()
            }
            command => command.is_some(),
        }
    }

    fn barrier(&mut self) -> LogCommand {
        let advance = Command::Expire { now: self.now() };
        SessionCommand::Always(self.batch.barrier.take().unwrap_or(advance)).into()
    }
}
