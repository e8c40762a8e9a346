//! The transport interface, through which the driver reaches the network.
//!
//! The protocol tolerates lost, delayed, repeated and reordered messages. A [`Transport`] therefore
//! guarantees nothing, but it never blocks the driver. If its buffers are full, it drops messages,
//! and the protocol sends them again.

use crate::interface::cluster_status::ClusterStatus;
use crate::interface::retired_ids::RetiredIds;
use crate::interface::snapshot_store::{SnapshotSource, SnapshotStore};
use quorate_core::{Envelope, LogId, Message, Payload, ServerId};
use std::fmt;
use std::io;
use std::sync::Arc;

/// Moves messages between servers. Only the driver that owns it calls it, from one thread at a
/// time.
pub trait Transport: Send + 'static {
    /// The commands in log entries.
    type Command;

    /// Returns the snapshots of the other servers, and offers them those in `store`. Called before
    /// the start. Without them, a server that is far behind cannot catch up.
    fn share_snapshots(
        &mut self,
        _store: &Arc<dyn SnapshotStore>,
    ) -> Option<Arc<dyn SnapshotSource>> {
        None
    }

    /// Starts to deliver messages for this server into the sink, from threads of the transport.
    /// Called once.
    ///
    /// # Errors
    /// If a thread cannot be started.
    fn start(&mut self, sink: MessageSink<Self::Command>) -> io::Result<()>;

    /// Sends the messages of one batch, in order, each to the server in its field `to`. Empties the
    /// vector, whose memory the driver reuses. Never blocks: if there is no room, messages are
    /// dropped.
    fn send(&mut self, messages: &mut Vec<Envelope<Self::Command>>);

    /// Called when the term or the known leader changes, before the outcomes of the same batch are
    /// delivered. The leader may be this server. Transports that also forward requests need this.
    fn leader_changed(&mut self, _leader: Option<ServerId>) {}

    /// Called at the start and when the members of the cluster change, before the messages of later
    /// batches.
    fn cluster_changed(&mut self, _cluster: &Arc<ClusterStatus>) {}

    /// Returns whether this transport tells a removed server of its removal when it refuses it.
    /// Otherwise only the log can do so, and the server stays `leaving` without a time limit.
    #[doc(hidden)]
    fn refuses_removed_servers(&self) -> bool {
        false
    }

    /// Called instead of `cluster_changed`, for a transport that refuses removed servers.
    #[doc(hidden)]
    fn cluster_changed_with(&mut self, cluster: &Arc<ClusterStatus>, _retired: &RetiredIds) {
        self.cluster_changed(cluster);
    }

    /// Called after the outcomes of a batch have been delivered to their sinks.
    #[doc(hidden)]
    fn outcomes_delivered(&mut self) {}

    /// Splits AppendEntries into two that mean the same, if the transport can.
    #[doc(hidden)]
    fn halves(_whole: &Envelope<Self::Command>) -> Option<[Envelope<Self::Command>; 2]>
    where
        Self: Sized,
    {
        None
    }

    /// Returns the part of AppendEntries before its first entry, if the transport can.
    #[doc(hidden)]
    fn without_entries(_whole: &Envelope<Self::Command>) -> Option<Envelope<Self::Command>>
    where
        Self: Sized,
    {
        None
    }

    /// Stops and joins the threads of the transport. It delivers nothing afterwards. Called once,
    /// last.
    fn stop(&mut self) {}
}

/// Returns whether a message is a heartbeat, other AppendEntries without commands, or a reply to
/// AppendEntries. A transport may deliver the last such message of a peer again while a long one
/// arrives, so that neither side takes the other for dead. The audit expects these duplicates.
pub fn is_sign_of_life<C>(message: &Message<C>) -> bool {
    match message {
        Message::AppendEntries { entries, .. } => {
            !entries.iter().any(|entry| matches!(entry.payload, Payload::Command(_)))
        }
        message => {
            matches!(message, Message::AppendAccepted { .. } | Message::AppendRejected { .. })
        }
    }
}

/// A message, and the server that has sent it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Delivery<C> {
    /// The sender, as it has introduced itself.
    pub origin: Origin,
    /// The message.
    pub message: Envelope<C>,
}

/// The identity of a sender, besides its id.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Origin {
    /// Its log. Messages are ignored if the membership lists a different log for the sender.
    pub log: LogId,
    /// The newest version that it knows.
    pub version: u16,
}

/// The handle by which a transport delivers messages to a server.
pub struct MessageSink<C> {
    push: Arc<Push<C>>,
}

/// See [`MessageSink::new`].
type Push<C> = dyn Fn(&mut Vec<Delivery<C>>, bool) -> bool + Send + Sync;

impl<C> MessageSink<C> {
    /// Creates a sink from a function that empties the vector and returns whether the server still
    /// runs. The function blocks only if its second argument is true: then it may run the server on
    /// the calling thread.
    pub fn new(
        push: impl Fn(&mut Vec<Delivery<C>>, bool) -> bool + Send + Sync + 'static,
    ) -> MessageSink<C> {
        MessageSink { push: Arc::new(push) }
    }

    /// Delivers messages with one lock and at most one wake-up. Empties the vector, and drops
    /// messages for which there is no room. Returns false if the server has stopped.
    pub fn push(&self, messages: &mut Vec<Delivery<C>>) -> bool {
        (self.push)(messages, false)
    }

    /// Delivers messages like [`push`](MessageSink::push). If the server is idle, this thread
    /// processes them itself, which is faster than waking another thread. It may then call
    /// [`Transport::send`], so the caller must hold no lock that `send` takes.
    pub fn push_or_run(&self, messages: &mut Vec<Delivery<C>>) -> bool {
        (self.push)(messages, true)
    }
}

impl<C> Clone for MessageSink<C> {
    fn clone(&self) -> MessageSink<C> {
        MessageSink { push: Arc::clone(&self.push) }
    }
}

impl<C> fmt::Debug for MessageSink<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MessageSink").finish_non_exhaustive()
    }
}
