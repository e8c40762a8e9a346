//! The input and the output of a step.
//!
//! The documentation of [`Effects`] lists all duties of the caller.

use crate::action::AbstractAction;
use crate::log::{Entry, Snapshot};
use crate::members::Membership;
use crate::message::Envelope;
use crate::state::Successor;
use crate::types::{Index, RequestId, ServerId, Term};
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// The settings of the protocol. Safety does not depend on them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Parameters {
    /// The maximum number of entries in one AppendEntries, at least 1.
    pub batch: usize,
    /// The maximum number of unacknowledged batches for one follower, at least 1.
    pub window: usize,
    /// The maximum number of entries that a leader has appended but not applied. Beyond it, writes
    /// are refused as busy.
    ///
    /// Despite the name, a committed entry counts until it is applied. Fast followers can commit
    /// entries that the leader's own disk has not written yet, and the limit bounds that backlog
    /// too.
    pub max_uncommitted: u64,
    /// The maximum number of waiting reads. Beyond it, reads are refused as busy.
    pub max_reads: usize,
    /// When followers learn a new commit index.
    pub commit_notice: CommitNotice,
    /// Whether a leader refuses a membership change if the cluster would then depend on a server
    /// that has not caught up.
    pub careful_changes: bool,
    /// Whether this server asks for pre-votes before it starts an election [Ongaro14 §9.6]. Without
    /// them, a server that was cut off deposes the leader on its return. Servers answer each other
    /// in either case.
    pub pre_vote: bool,
}

/// When a leader sends a new commit index to its followers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum CommitNotice {
    /// In the same step, with a message of its own if necessary.
    Immediate,
    /// With the next AppendEntries.
    Piggybacked,
}

impl Default for Parameters {
    fn default() -> Parameters {
        Parameters {
            batch: 64,
            window: 16,
            max_uncommitted: 16_384,
            max_reads: 16_384,
            commit_notice: CommitNotice::Immediate,
            careful_changes: true,
            pre_vote: true,
        }
    }
}

/// An event to which a server reacts.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Input<C> {
    /// The election timer has expired. This may happen at any moment.
    ElectionTimeout,
    /// The heartbeat timer has expired.
    HeartbeatTimeout,
    /// A message has arrived.
    Receive(Envelope<C>),
    /// Clients have sent commands, in this order.
    Propose(Vec<Proposal<C>>),
    /// A client has requested a linearizable read.
    Read(RequestId),
    /// An operator has requested a membership change. A leader appends this membership, or reports
    /// [`Event::ChangeRefused`]. Other servers ignore it.
    Change(Membership),
    /// An operator has asked a leader to hand over. Other servers ignore it.
    Transfer(Successor),
    /// This many of the oldest pending writes are durable.
    Persisted(usize),
    /// A snapshot of all applied entries up to this index is durable. The log no longer needs them.
    Compact(Index),
}

/// A command and its request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Proposal<C> {
    /// The request, as the caller names it.
    pub request: RequestId,
    /// The command.
    pub command: C,
}

/// The effects of a step, which the caller must perform.
///
/// # Duties of the caller
/// The promises of the protocol hold only if the caller performs these duties. The crate in
/// `src/thin` is a small caller, whose comments mark the code for the duties that apply to it.
/// `proofs/core/README.md` lists what the proof assumes besides, such as a 64-bit build.
///
/// ## Starting a server
/// - Give all servers the same initial configuration, and no two running servers the same id.
/// - Start a server with an empty disk only once. A server that has lost its disk, or has an older
///   copy of it, has forgotten votes and acknowledgements. It must never return under its id.
/// - After a crash, give [`State::recover`](crate::State::recover) the same id, the same initial
///   configuration, and the result of all durable writes.
/// - **Make the recovered data durable before the first step.** After a killed process, a read can
///   return writes that are only in the page cache. The core acknowledges them without another
///   write, so a later power failure could lose an acknowledged write. After a failed sync, write
///   the data again, because another sync may skip them \[Rebello20\].
/// - Begin the state machine at the snapshot of the log, or empty if there is none. The core has
///   the later entries applied again.
///
/// ## Steps
/// - Change a `State` only through a step, and begin each step with empty effects.
/// - Give the core no deserialized `State` or `Log`. To recover a log, replay its writes with
///   [`Log::replace_after`](crate::Log::replace_after).
/// - Take the entries to apply from [`Log::get`](crate::Log::get) or
///   [`Log::after`](crate::Log::after).
///
/// ## Writes
/// - Perform each [`Write`] atomically, as its fields say, and in the order of the steps.
/// - Report a write with [`Input::Persisted`] only when it is durable.
/// - If a write or a sync fails, stop the server, and recover it from its disk.
///
/// ## Messages
/// - Send the messages. Each may arrive at once, late, repeatedly or never, because a step returns
///   a message only after the writes that it depends on were reported.
/// - Deliver only messages that a server of this cluster has sent, and deliver them unchanged.
/// - Carry messages with [`Parameters::batch`] entries. Otherwise a follower may never catch up.
///
/// ## Requests
/// - Use no request id twice between two starts, and pass a request to the core at most once.
/// - Perform `restore`, then `apply`, and only then deliver the replies. The state machine must be
///   deterministic.
/// - Give a write the result of its own entry, even if the step has applied later ones.
/// - Time out requests, because a reply can take forever. For example, followers whose disks hang
///   still answer heartbeats, so their leader neither commits nor steps down.
/// - Never present a write as failed after a timeout, a crash or [`Outcome::Unknown`]. It may still
///   take effect.
///
/// ## Timers
/// Safety does not depend on timers, but progress does.
///
/// - Start the election timer when the server starts. No effect asks for that.
/// - Restart the timers that a step names, and report each when it expires.
/// - Choose random election timeouts. They must be much longer than a heartbeat interval, a round
///   trip and a sync. If a sync outlasts them, no election finishes.
///
/// ## Snapshots
/// Only a caller that makes snapshots has these duties.
///
/// - Make a snapshot only of applied entries, and store it with the metadata of
///   [`Log::snapshot_at`](crate::Log::snapshot_at). Report it with [`Input::Compact`] only when it
///   is durable.
/// - Deliver [`InstallSnapshot`](crate::Message::InstallSnapshot) only when the data of its
///   snapshot are durable at the receiver.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Effects<C> {
    /// A write to perform after all earlier ones. [`Input::Persisted`] reports it.
    pub write: Option<Write<C>>,
    /// Messages to send.
    pub send: Vec<Envelope<C>>,
    /// The last entry of an installed snapshot. Its data replaces the state machine, before any
    /// entries are applied.
    pub restore: Option<Index>,
    /// Entries to apply to the state machine before delivering the replies.
    pub apply: Option<Applied>,
    /// Replies to deliver.
    pub reply: Vec<Reply>,
    /// Timers to restart.
    pub timers: Timers,
    /// Events for observers: metrics, logs and checks.
    pub events: Vec<Event>,
    /// The entries that a snapshot has replaced. They have no further use, but there can be
    /// millions, so the caller can free them on another thread.
    #[serde(skip)]
    pub replaced: Vec<Vec<Entry<C>>>,
}

/// One atomic change of a server's disk.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Write<C> {
    /// A snapshot that replaces the whole log. Its data is already durable.
    pub snapshot: Option<Snapshot>,
    /// The last entry to keep. The write removes the entries after it. The same entries are at the
    /// beginning of a snapshot.
    pub truncate_to: Index,
    /// The entries to append.
    pub entries: Vec<Entry<C>>,
    /// The current term.
    pub term: Term,
    /// The vote in that term.
    pub voted_for: Option<ServerId>,
    /// The abstract action that takes effect when the write is durable.
    pub action: AbstractAction,
}

impl<C> Write<C> {
    /// Returns the last index of the log after this write.
    pub fn last_index(&self) -> Index {
        let count = u64::try_from(self.entries.len()).unwrap_or(u64::MAX);
        let kept = self.snapshot.as_ref().map_or(self.truncate_to, |snapshot| snapshot.last.index);
        kept.plus(count)
    }
}

/// A range of entries that are committed and durable.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Applied {
    /// The first entry.
    pub first: Index,
    /// The last entry.
    pub last: Index,
}

/// The reply to one request. No request gets two, but one can wait forever, so the caller needs a
/// timeout of its own.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Reply {
    /// The request.
    pub request: RequestId,
    /// Its outcome.
    pub outcome: Outcome,
}

/// The outcome of a request.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Outcome {
    /// The write is committed and applied, at this index.
    Written(Index),
    /// The state machine may answer the read. It has applied all entries up to this index.
    Readable(Index),
    /// The write had no effect, because this server does not lead. The leader is named if it is
    /// known.
    NotLeader(Option<ServerId>),
    /// The request had no effect, because too many others are waiting. The client may retry.
    Busy,
    /// The leader stepped down. The write may or may not take effect.
    Unknown,
    /// This server cannot answer the read. The leader is named if it is known.
    ReadFailed(Option<ServerId>),
}

/// The timers to restart. The caller chooses their durations; elections need random ones. With
/// pre-votes, a follower needs two election timeouts in a row before it asks for them. The first
/// one may be the same on all servers.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
pub struct Timers {
    /// The election timer.
    pub election: bool,
    /// The heartbeat timer.
    pub heartbeat: bool,
}

/// An event for observers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Event {
    /// An abstract action took effect without a write.
    Performed(AbstractAction),
    /// A leader stepped down.
    SteppedDown(StepDown),
    /// A leader refused a membership change.
    ChangeRefused(ChangeRefusal),
    /// A message was refused.
    Refused {
        /// The server that the message names as its sender.
        from: ServerId,
        /// The reason.
        why: Refusal,
    },
}

/// The reason why a leader stepped down.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum StepDown {
    /// A later term exists.
    HigherTerm,
    /// CheckQuorum: no majority replied between two election timeouts [Ongaro14 §6.2].
    MajoritySilent,
    /// The same write was pending at two election timeouts.
    DiskHung,
    /// Leadership transfer: another server takes over [Ongaro14 §3.10].
    HandedOver,
}

/// The reason why a leader refused a membership change.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum ChangeRefusal {
    /// The last change is not committed yet, or no entry of the leader's term is.
    Pending,
    /// A majority of the new voters could decide without a majority of the current ones.
    TooDifferent,
    /// This server would be needed for a majority, but it has not replied since the last election
    /// timeout, or its log is more than one window behind.
    NotInStep(ServerId),
}

/// The reason why a message was refused. No server that follows the protocol sends such a message.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Refusal {
    /// The receiver is another server, or the sender is this server.
    Misaddressed,
    /// The fields contradict each other.
    Malformed,
    /// The reply belongs to a request that was never sent: one of a later term, a vote request, or
    /// entries that do not exist.
    NeverRequested,
    /// The sender claims to lead a term that has another leader.
    SecondLeader,
    /// The entries would replace a committed entry, or one that this leader has already verified.
    /// The server still accepts the term and the leader of the message.
    ReplacesCommitted,
}

impl<C> Default for Effects<C> {
    fn default() -> Effects<C> {
        Effects {
            write: None,
            send: Vec::new(),
            restore: None,
            apply: None,
            reply: Vec::new(),
            timers: Timers::default(),
            events: Vec::new(),
            replaced: Vec::new(),
        }
    }
}

impl<C> Effects<C> {
    /// Returns whether there is nothing to do.
    pub fn is_empty(&self) -> bool {
        let Effects { write, send, restore, apply, reply, timers, events, replaced: _ } = self;
        write.is_none()
            && send.is_empty()
            && restore.is_none()
            && apply.is_none()
            && reply.is_empty()
            && *timers == Timers::default()
            && events.is_empty()
    }

    /// Removes all effects but keeps their memory for the next step.
    pub fn clear(&mut self) {
        self.write = None;
        self.send.clear();
        self.restore = None;
        self.apply = None;
        self.reply.clear();
        self.timers = Timers::default();
        self.events.clear();
        self.replaced.clear();
    }

    pub(crate) fn perform(&mut self, action: AbstractAction) {
        self.events.push(Event::Performed(action));
    }

    pub(crate) fn refuse(&mut self, from: ServerId, why: Refusal) {
        self.events.push(Event::Refused { from, why });
    }

    pub(crate) fn answer(&mut self, request: RequestId, outcome: Outcome) {
        self.reply.push(Reply { request, outcome });
    }
}
