//! The reference store, which applies the committed log. It never restarts, and never reads a
//! snapshot. Several checks compare with it.

use crate::plan::thresholds::Thresholds;
use crate::time::Time;
use crate::workload::history::transactions::STRIDE;
use crate::world::committed::CommittedLog;
use quorate_core::Index;
use quorate_core::Term;
use quorate_kv::resp::parse_integer;
use quorate_kv::{Bytes, Command, Query, Reply, Store};
use quorate_peers::forwarding::{SessionCommand, SessionReply, Sessions};
use quorate_runtime::StateMachine;
use std::collections::BTreeMap;

/// The state after a prefix of the committed log.
pub(crate) struct Reference {
    machine: Sessions<ReferenceStore>,
    applied: Index,
    /// Earlier states, for servers that lag. They share most of their memory.
    earlier: BTreeMap<Index, Sessions<ReferenceStore>>,
    /// The last time at which a write was committed that its session had forgotten.
    forgotten_at: Option<Time>,
    /// The effects that have not been checked yet.
    effects: Vec<Effect>,
}

/// What a committed command has done to the store.
pub(crate) struct Effect {
    pub(crate) index: Index,
    pub(crate) term: Term,
    /// The size of the store afterwards, in bytes.
    pub(crate) size: u64,
    /// A value of a client that the command has tried to write.
    pub(crate) written: Option<Bytes>,
    /// Whether that write is part of a transaction that has aborted.
    pub(crate) has_aborted: bool,
}

/// A store, and the value that the command at an index has written.
#[derive(Clone)]
pub(crate) struct ReferenceStore {
    pub(crate) store: Store,
    written: Option<(Index, Bytes)>,
    /// Whether that command is a transaction that has aborted. A script then writes the value
    /// again.
    has_aborted: bool,
}

/// Returns whether a script has computed this value of a key: a count, the bytes that a pipeline
/// appends, or the value of a key which it deletes again. Unlike the values of clients, these
/// repeat.
fn is_computed(key: &[u8], value: &[u8]) -> bool {
    let is_count = parse_integer(value).is_some_and(|number| number % STRIDE as i64 != 0);
    value.is_empty()
        || key.starts_with(b"order")
        || is_count && (key.starts_with(b"total") || key.starts_with(b"lease"))
}

/// Returns a value that a command writes, unless a condition prevents it.
fn written_value(command: &Command) -> Option<Bytes> {
    match (command, command.extension()) {
        (_, Some(extension)) => extension.transaction()?.commands().find_map(written_value),
        (Command::Set { key, value, .. } | Command::SetExpiring { key, value, .. }, _) => {
            (!is_computed(key, value)).then(|| value.clone())
        }
        (Command::SetMany(pairs), _) => pairs.first().map(|(_, value)| value.clone()),
        _ => None,
    }
}

impl StateMachine for ReferenceStore {
    type Command = Command;
    type Query = Query;
    type Reply = Reply;

    fn apply(&mut self, index: Index, command: &Command) -> Reply {
        self.written = written_value(command).map(|value| (index, value));
        let reply = self.store.apply(command);
        self.has_aborted = self.written.is_some() && reply.has_committed() == Ok(false);
        reply
    }

    fn query(&self, query: &Query) -> Reply {
        self.store.query(query)
    }
}

impl Reference {
    pub(crate) fn new(thresholds: &Thresholds) -> Reference {
        let store = Store::new().with_thresholds(thresholds.store);
        let machine =
            thresholds.with_sessions(ReferenceStore { store, written: None, has_aborted: false });
        let mut earlier = BTreeMap::new();
        earlier.insert(Index::ZERO, machine.clone());
        Reference {
            earlier,
            machine,
            applied: Index::ZERO,
            forgotten_at: None,
            effects: Vec::new(),
        }
    }

    /// Applies the entries up to a committed index.
    fn advance(&mut self, log: &CommittedLog, last: Index) {
        while self.applied < last {
            let entry = &log.entries[self.applied.0 as usize];
            self.applied = self.applied.next();
            let Some(command) = &entry.command else { continue };
            let reply = self.machine.apply(self.applied, command);

            let is_confirmation =
                matches!(&**command, SessionCommand::Once(id, _) if id.number == id.received);
            let is_forgotten =
                matches!(reply, SessionReply::UnknownSession | SessionReply::Outdated);
            if is_forgotten && !is_confirmation {
                self.forgotten_at = Some(entry.committed_at);
            }

            // The sessions answer a repeated command, so the store may remember an earlier one.
            let ReferenceStore { store, written, has_aborted } = self.machine.machine();
            let written = written.as_ref().filter(|(index, _)| *index == self.applied);
            self.effects.push(Effect {
                index: self.applied,
                term: entry.term,
                size: store.footprint(),
                written: written.map(|(_, value)| value.clone()),
                has_aborted: *has_aborted,
            });
        }
    }

    /// Takes the effects of the commands that were applied since the last call.
    pub(crate) fn take_effects(&mut self) -> Vec<Effect> {
        std::mem::take(&mut self.effects)
    }

    /// Returns the last time at which a write was committed that its session had forgotten.
    pub(crate) fn last_forgotten_write(&mut self, log: &CommittedLog) -> Option<Time> {
        self.advance(log, log.last_index());
        self.forgotten_at
    }

    /// Keeps the current state, so that later indices need no earlier entries.
    pub(crate) fn keep_state(&mut self) {
        self.earlier.insert(self.applied, self.machine.clone());
    }

    /// Returns the store and the sessions at an index, if that is committed.
    pub(crate) fn state_at(
        &mut self,
        log: &CommittedLog,
        index: Index,
    ) -> Option<Sessions<ReferenceStore>> {
        log.entries.get(..index.0 as usize)?;
        if index >= self.applied {
            self.advance(log, index);
            return Some(self.machine.clone());
        }
        let (from, machine) = self.earlier.range(..=index).next_back()?;
        let mut machine = machine.clone();
        for at in from.0..index.0 {
            if let Some(command) = &log.entries[at as usize].command {
                machine.apply(Index(at).next(), command);
            }
        }
        Some(machine)
    }
}
