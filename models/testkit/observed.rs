//! Wraps a state machine, to record its replies and to give it frequent snapshots.

use crate::Checkable;
use crate::failure::{Fault, Finding};
use crate::harsh::{own_copy, read_snapshot, write_snapshot};
use quorate_core::Index;
use quorate_runtime::sync::Mutex;
use quorate_runtime::sync::panic_text;
use quorate_runtime::{Frozen, StateMachine};
use std::io::{self, Read};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

/// The distance between the indices of two snapshots.
const SNAPSHOT_INTERVAL: u64 = 7;

const SHORT_PIECES: &str =
    "a snapshot is written and read in short pieces, so use `write_all` and `read_exact`";

/// A command or a query.
pub(crate) enum Call<M: Checkable> {
    Command(M::Command),
    Query(M::Query),
}

/// One reply of an instance of the state machine.
pub(crate) struct Observation<M: Checkable> {
    pub(crate) server: usize,
    /// The index of the command, or that of the last command before the query.
    pub(crate) index: Index,
    pub(crate) call: Call<M>,
    pub(crate) reply: M::Reply,
    /// The indices of the snapshots through which the state has passed, on any server.
    pub(crate) restored_at: Vec<Index>,
}

/// Everything that happened in a run.
pub(crate) struct Journal<M: Checkable> {
    pub(crate) observations: Vec<Observation<M>>,
    /// The first fault that needed no comparison of replies.
    pub(crate) finding: Option<Finding>,
    pub(crate) crashes: u64,
    pub(crate) restores: u64,
}

impl<M: Checkable> Journal<M> {
    pub(crate) fn new() -> Journal<M> {
        Journal { observations: Vec::new(), finding: None, crashes: 0, restores: 0 }
    }

    pub(crate) fn note(&mut self, fault: Fault, details: String) {
        self.finding.get_or_insert((fault, details));
    }
}

/// The state machine of one server. Each reply comes with the index of its state.
pub(crate) struct Observed<M: Checkable> {
    /// An error if the snapshot of this instance could not be read.
    machine: io::Result<M>,
    last_index: Index,
    restored_at: Vec<Index>,
    /// The number of the server and its journal. An instance from a snapshot has none, because it
    /// only replaces the state of another one.
    owner: Option<(usize, Arc<Mutex<Journal<M>>>)>,
}

impl<M: Checkable> Observed<M> {
    pub(crate) fn new(machine: M, server: usize, journal: &Arc<Mutex<Journal<M>>>) -> Observed<M> {
        let owner = Some((server, Arc::clone(journal)));
        Observed { machine: Ok(machine), last_index: Index::ZERO, restored_at: Vec::new(), owner }
    }

    fn record(&self, call: Call<M>, reply: M::Reply) -> Index {
        let (index, restored_at) = (self.last_index, self.restored_at.clone());
        if let Some((server, journal)) = &self.owner {
            let observation = Observation { server: *server, index, call, reply, restored_at };
            journal.lock().observations.push(observation);
        }
        index
    }
}

/// Turns a panic in a snapshot into an error. The runtime would catch it, and merely try again.
fn without_panic<T>(work: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
    let result = catch_unwind(AssertUnwindSafe(work));
    result.unwrap_or_else(|panic| Err(io::Error::other(panic_text(panic.as_ref()))))
}

impl<M: Checkable> StateMachine for Observed<M> {
    type Command = M::Command;
    type Query = M::Query;
    type Reply = Index;

    fn apply(&mut self, index: Index, command: &M::Command) -> Index {
        self.last_index = index;
        let reply =
            self.machine.as_mut().ok().map(|machine| machine.apply(index, &own_copy(command)));
        reply.map_or(index, |reply| self.record(Call::Command(command.clone()), reply))
    }

    fn query(&self, query: &M::Query) -> Index {
        let reply = self.machine.as_ref().ok().map(|machine| machine.query(query));
        reply.map_or(self.last_index, |reply| self.record(Call::Query(query.clone()), reply))
    }

    fn wants_snapshot(&self) -> bool {
        self.machine.as_ref().is_ok_and(M::wants_snapshot)
            || self.last_index.0.is_multiple_of(SNAPSHOT_INTERVAL)
    }

    /// The data follows a line with the indices of this snapshot and of the earlier ones.
    fn freeze(&self) -> Option<Frozen> {
        let (mut frozen, (_, journal)) =
            (self.machine.as_ref().ok()?.freeze()?, self.owner.clone()?);
        let indices = Vec::from_iter(
            self.restored_at.iter().chain([&self.last_index]).map(|index| index.0.to_string()),
        );
        Some(Box::new(move |out| {
            writeln!(out, "{}", indices.join(" "))?;
            without_panic(|| write_snapshot(&mut frozen, out)).inspect_err(|error| {
                journal.lock().note(Fault::Snapshot, format!("it cannot be written: {error}"));
            })
        }))
    }

    fn read(data: &mut dyn Read) -> io::Result<Observed<M>> {
        let mut data = io::BufReader::new(data);
        let mut line = String::new();
        io::BufRead::read_line(&mut data, &mut line)?;
        let restored_at = Vec::from_iter(line.split_whitespace().flat_map(str::parse).map(Index));
        let last_index = *restored_at.last().ok_or(io::ErrorKind::UnexpectedEof)?;
        let machine = without_panic(|| read_snapshot(&mut data));
        Ok(Observed { machine, last_index, restored_at, owner: None })
    }

    fn replace(&mut self, mut state: Observed<M>) -> Observed<M> {
        let Some((_, journal)) = &self.owner else { return state };
        journal.lock().restores += 1;
        state.machine = match (&mut self.machine, state.machine) {
            (Ok(own), Ok(new)) => Ok(own.replace(new)),
            (Err(_), new) => new,
            (own, Err(error)) => {
                let details = format!(
                    "the one at index {} cannot be read: {error}\n{SHORT_PIECES}",
                    state.last_index
                );
                journal.lock().note(Fault::Snapshot, details);
                std::mem::replace(own, Err(error))
            }
        };
        (self.last_index, self.restored_at) = (state.last_index, state.restored_at.clone());
        state
    }
}
