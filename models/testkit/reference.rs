//! Replays the committed log on fresh instances, to get the right reply and to explain a wrong one.
//!
//! Each explanation adds one thing that a real server does to the replay. The first that changes
//! the reply is the cause.

use crate::Checkable;
use crate::failure::Fault;
use crate::harsh::{own_copy, read_snapshot, write_snapshot};
use crate::observed::{Call, Observation};
use crate::values::is_same;
use quorate_core::Index;
use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Unbounded};

/// The number of replays that must agree before a state machine counts as deterministic.
const REPLAYS: usize = 30;

const INCOMPLETE: &str = "`freeze` and `read` lose or change a part of the state; they must also \
                          cope with short writes and reads, so use `write_all` and `read_exact`";
const WRONG_FREEZE: &str = "`freeze` does not isolate the state: its closure runs later, and then \
                            writes the effects of later commands";
const WRONG_REPLACE: &str =
    "`replace` does not take the whole state of the snapshot, or keeps a part of the old one";

/// The committed commands of a run, and a source of fresh instances.
pub(crate) struct Reference<'a, M: Checkable> {
    pub(crate) new: &'a dyn Fn() -> M,
    pub(crate) log: BTreeMap<Index, &'a M::Command>,
}

/// The way in which the state of a replay passes through the snapshots of an observation.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Passage {
    /// It passes through none.
    None,
    /// The result of `read` continues, without `replace`.
    Read,
    /// It replaces an instance that has applied this many commands.
    Replace(usize),
    /// It is written after this many later commands, and replaces a fresh instance.
    WriteLate(usize),
}

impl<M: Checkable> Reference<'_, M> {
    /// Returns the reply of a fresh instance to each command.
    pub(crate) fn replies(&self) -> BTreeMap<Index, M::Reply> {
        let mut machine = (self.new)();
        let apply = |(index, command): (&Index, &&M::Command)| {
            (*index, machine.apply(*index, &own_copy(*command)))
        };
        self.log.iter().map(apply).collect()
    }

    /// Returns the reply of a fresh instance to an observed call.
    pub(crate) fn reply(&self, seen: &Observation<M>) -> Option<M::Reply> {
        self.replay(seen, Passage::None)
    }

    /// Returns the fault that explains a wrong reply, and what to check if it is in a snapshot.
    pub(crate) fn cause(
        &self,
        seen: &Observation<M>,
        expected: &M::Reply,
    ) -> (Fault, Option<&'static str>) {
        let differs =
            |passage| self.replay(seen, passage).is_none_or(|reply| !is_same(&reply, expected));
        if (0..REPLAYS).any(|_| differs(Passage::None)) {
            return (Fault::Nondeterminism, None);
        }

        let counts = || 1..=self.log.len();
        let advice = if (0..REPLAYS).any(|_| differs(Passage::Replace(0))) {
            if (0..REPLAYS).any(|_| differs(Passage::Read)) { INCOMPLETE } else { WRONG_REPLACE }
        } else if counts().any(|count| differs(Passage::WriteLate(count))) {
            WRONG_FREEZE
        } else if counts().any(|count| differs(Passage::Replace(count))) {
            WRONG_REPLACE
        } else {
            return (Fault::NotLinearizable, None);
        };
        (Fault::Snapshot, Some(advice))
    }

    /// Returns `None` if a snapshot fails.
    fn replay(&self, seen: &Observation<M>, passage: Passage) -> Option<M::Reply> {
        let mut machine = (self.new)();
        let mut reply = None;
        for (index, command) in self.log.range(..=seen.index) {
            reply = Some(machine.apply(*index, &own_copy(*command)));
            if passage != Passage::None && seen.restored_at.contains(index) {
                machine = self.pass(machine, *index, passage)?;
            }
        }
        match &seen.call {
            Call::Command(_) => reply,
            Call::Query(query) => Some(machine.query(query)),
        }
    }

    /// Returns the instance that continues from a snapshot of this one, at an index.
    fn pass(&self, mut machine: M, index: Index, passage: Passage) -> Option<M> {
        let mut frozen = machine.freeze()?;
        if let Passage::WriteLate(count) = passage {
            for (later, command) in self.log.range((Excluded(index), Unbounded)).take(count) {
                machine.apply(*later, &own_copy(*command));
            }
        }
        let mut data = Vec::new();
        write_snapshot(&mut frozen, &mut data).ok()?;
        let restored = read_snapshot(&mut &data[..]).ok()?;
        if passage == Passage::Read {
            return Some(restored);
        }

        let mut receiver = (self.new)();
        if let Passage::Replace(count) = passage {
            for (earlier, command) in self.log.range(..index).take(count) {
                receiver.apply(*earlier, &own_copy(*command));
            }
        }
        receiver.replace(restored);
        Some(receiver)
    }
}
