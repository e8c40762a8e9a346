//! The state machine interface, which the replicated application implements.

use quorate_core::Index;
use std::io::{self, Read, Write};
use std::mem;

/// A frozen state. It writes itself to a snapshot, on another thread.
pub type Frozen = Box<dyn FnMut(&mut dyn Write) -> io::Result<()> + Send>;

/// A query that is being answered. Each call does one slice of the work.
#[doc(hidden)]
pub type QuerySlices<R> = Box<dyn FnMut() -> Option<R> + Send>;

/// The size of a state, in bytes.
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct StateSize {
    /// Its memory.
    pub memory: u64,
    /// The length of its snapshot.
    pub snapshot: u64,
    /// The memory that a long command has copied so far.
    pub copied: u64,
}

/// The rule by which a server decides to save a snapshot. It keeps all later commands in memory.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub enum SnapshotRule {
    /// A snapshot is due when the log on the disk reaches half of its limit: 1 GiB by default.
    #[default]
    DiskLimit,
    /// A snapshot is also due when the new commands take 96 MiB of memory, or twice the length of
    /// the last snapshot if that is more. So memory follows the state, and not its history.
    BoundedMemory,
}

/// A deterministic state machine.
///
/// Every server applies the same commands in the same order. All servers therefore pass through the
/// same states, if the effect of a command depends only on the state and the command: not on time,
/// randomness or the order of a hash table.
///
/// Only the driver that owns the state machine calls it, so it needs no locks. All other requests
/// wait until a call returns. A panic in [`query`](StateMachine::query) fails only that read. Any
/// other panic in the driver stops the server, and every pending request gets an error. After a
/// panic in [`apply`](StateMachine::apply), the reason names the log index. The command stays in
/// the log: this server applies it again after a restart, and the other servers apply it, too.
pub trait StateMachine: Send + 'static {
    /// Changes the state. The runtime clones commands for each follower, so large data belongs
    /// behind an [`Arc`](std::sync::Arc).
    type Command: Clone + Send + 'static;
    /// Reads the state.
    type Query: Send + 'static;
    /// The reply to a command or a query.
    type Reply: Send + 'static;

    /// Applies the command at `index` of the log. After every start, this is called once for each
    /// committed command after the last snapshot, in the order of the log. Some indices are
    /// missing, because not every entry has a command.
    fn apply(&mut self, index: Index, command: &Self::Command) -> Self::Reply;

    /// Returns whether tests show that every query and reply survives its encoding, in all releases.
    /// They are then not checked at run time.
    #[doc(hidden)]
    fn has_checked_types() -> bool
    where
        Self: Sized,
    {
        false
    }

    /// Returns whether a command needs [`StateMachine::work_ahead`]. Other commands pay only for
    /// this test.
    #[doc(hidden)]
    fn may_be_long(_command: &Self::Command) -> bool
    where
        Self: Sized,
    {
        false
    }

    /// Does one slice of the work for a long command, and returns whether the driver should handle
    /// its other events before it calls this again. Otherwise, [`StateMachine::apply`] follows at
    /// once.
    ///
    /// Queries and snapshots between two slices must see the state before the command. No other
    /// command is applied meanwhile, and the state is not replaced.
    #[doc(hidden)]
    fn work_ahead(&mut self, _index: Index, _command: &Self::Command) -> bool {
        false
    }

    /// Answers a query. The answer is linearizable: every command that was committed before the
    /// query arrived has been applied, and this server was the leader after that.
    fn query(&self, query: &Self::Query) -> Self::Reply;

    /// Returns the number of keys that a query reads. One batch of the driver reads a bounded number.
    #[doc(hidden)]
    fn query_keys(_query: &Self::Query) -> usize
    where
        Self: Sized,
    {
        0
    }

    /// Begins to answer a query that is too long for one batch. No command is applied meanwhile.
    #[doc(hidden)]
    fn query_in_slices(&self, _query: &Self::Query) -> Option<QuerySlices<Self::Reply>> {
        None
    }

    /// Returns whether a command stands for a query between the writes of its client. The metrics
    /// count it as a read.
    #[doc(hidden)]
    fn is_carried_read(_command: &Self::Command) -> bool
    where
        Self: Sized,
    {
        false
    }

    /// Returns the memory that a command holds, in bytes.
    #[doc(hidden)]
    fn weigh_command(_command: &Self::Command) -> u64
    where
        Self: Sized,
    {
        0
    }

    /// Returns the memory that a reply holds, in bytes.
    #[doc(hidden)]
    fn weigh_reply(_reply: &Self::Reply) -> u64
    where
        Self: Sized,
    {
        0
    }

    /// Returns the size of the state. If it is known, the memory of the log makes snapshots due.
    #[doc(hidden)]
    fn state_size(&self) -> Option<StateSize> {
        None
    }

    /// Returns the rule for snapshots. A state machine that implements [`freeze`](Self::freeze) and
    /// [`read`](Self::read) should return [`SnapshotRule::BoundedMemory`].
    fn snapshot_rule() -> SnapshotRule
    where
        Self: Sized,
    {
        SnapshotRule::DiskLimit
    }

    /// Returns whether the server should make a snapshot after the last command, besides those of
    /// its [rule](Self::snapshot_rule).
    ///
    /// The answer should depend only on the commands, so that all servers make the same snapshots.
    /// A new leader can then resume an interrupted transfer.
    fn wants_snapshot(&self) -> bool {
        false
    }

    /// Freezes the state for a snapshot, or returns `None` if this state machine has none. The log
    /// then grows up to its limit. All requests wait until this returns, so it should not copy the
    /// state.
    fn freeze(&self) -> Option<Frozen> {
        None
    }

    /// Reads the state from the data of a snapshot.
    ///
    /// # Errors
    /// If the data cannot be read, or this state machine has no snapshots.
    fn read(_data: &mut dyn Read) -> io::Result<Self>
    where
        Self: Sized,
    {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// Returns whether each new snapshot and backup of at most 16 MiB is passed to
    /// [`read`](Self::read), to verify that this program can load it. Return true unless `read`, or
    /// dropping its result, has side effects, such as refilling a database.
    ///
    /// The call runs on the thread that saves the data, beside the running instance. An error or a
    /// panic stops no server: a backup is refused, and a snapshot causes
    /// [`Problem::SnapshotUnreadable`](crate::Problem::SnapshotUnreadable).
    fn verifies_snapshots() -> bool
    where
        Self: Sized,
    {
        false
    }

    /// Replaces the state by that of a snapshot, and returns the old one.
    ///
    /// By default, the instance from [`read`](Self::read) takes the place of this one. Implement
    /// this to keep what no snapshot holds, such as a channel or a state that other threads share.
    fn replace(&mut self, state: Self) -> Self
    where
        Self: Sized,
    {
        mem::replace(self, state)
    }

    /// Tells the state machine the last index of the snapshot that has just replaced its state.
    #[doc(hidden)]
    fn note_restored(&mut self, _index: Index) {}
}
