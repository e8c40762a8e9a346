//! The network interface, through which the rest of a server uses its peer connections.
//!
//! The mesh implements [`Network`] on sockets. A simulation can implement it in memory.

use crate::certificates::Certificates;
use crate::clocks::{ClockBounds, ClockReading};
use crate::handshake::{Identity, RETIRED};
use crate::mesh::addresses::{Announcement, Overrides};
use quorate_core::{Index, ServerId};
use quorate_runtime::{ClusterStatus, Origin, RetiredIds, SnapshotSource, SnapshotStore};
use std::fmt;
use std::io::{self, Write};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Instant;

/// Connections to the other servers of a cluster.
pub trait Network<P>: Send + Sync {
    /// Sends packets to the servers that they name, and drains the vector. Never blocks. Returns
    /// the positions of the packets that were dropped.
    ///
    /// A packet must arrive at most once, and never if it was dropped. The router takes the refusal of
    /// its only copy as proof that a write had no effect.
    fn send(&self, packets: &mut Vec<P>) -> Vec<usize>;

    /// Sets the function that gets the text of a panic which ends the thread of this network.
    fn report_panic_to(&self, _report: ReportPanic) {}

    /// Returns whether a connection to this server is open.
    fn is_connected(&self, peer: ServerId) -> bool;

    /// Connects to the current members of the cluster, and ends the connections to others. Refuses
    /// the retired ids even while a change is pending.
    fn follow(&self, cluster: &Arc<ClusterStatus>, retired: &RetiredIds);

    /// Returns this server.
    fn me(&self) -> &Identity;

    /// Returns the certificates of this server.
    fn certificates(&self) -> &Certificates;

    /// Returns the snapshots of the peers.
    fn snapshots(&self) -> Arc<dyn SnapshotSource>;

    /// Returns the metrics of each peer.
    fn status(&self) -> Vec<PeerStatus>;

    /// Returns the addresses that this server and its connected peers announce.
    fn announcements(&self) -> Vec<Announcement> {
        Vec::new()
    }

    /// Returns the bounds of the true time, given the clocks of this server.
    fn clock_bounds(&self, _now: ClockReading) -> ClockBounds {
        ClockBounds::UNKNOWN
    }

    /// Returns how far the clock of each recently heard peer is ahead, in milliseconds.
    fn clock_offsets(&self, _now: ClockReading) -> Vec<(ServerId, i64)> {
        Vec::new()
    }

    /// Describes the processes that run with the identity of another server, first this one.
    fn duplicates(&self, _now: Instant) -> Vec<String> {
        Vec::new()
    }

    /// Returns whether the peers refuse this process, because another one has its identity.
    fn is_duplicate(&self) -> bool {
        false
    }

    /// Returns the addresses in the log that the settings have replaced.
    fn overrides(&self) -> Overrides {
        Overrides::default()
    }

    /// Returns the address of a peer in the settings.
    fn configured(&self, _peer: ServerId) -> Option<String> {
        None
    }

    /// Returns whether the process of a peer seems to have exited, and an early election may follow.
    fn has_exited(&self, _peer: ServerId) -> bool {
        false
    }

    /// Returns a voter because of which all elections wait for a timeout.
    fn voter_with_other_timeouts(&self) -> Option<ServerId> {
        None
    }

    /// Returns whether a long packet from this peer has begun to arrive.
    fn is_receiving(&self, _peer: ServerId) -> bool {
        false
    }
}

/// Takes the text of a panic.
pub type ReportPanic = Box<dyn FnOnce(&str) + Send>;

/// Starts a network.
pub type Connect<P> = Box<dyn FnOnce(Handlers<P>) -> io::Result<Box<dyn Network<P>>> + Send>;

/// Handles the packets of one turn of the event loop, and drains the vector. Each packet comes with
/// the identity of its sender.
pub type PacketHandler<P> = dyn Fn(&mut Vec<(Origin, P)>) + Send + Sync;

/// Writes the latest state, as in a snapshot. Fails if this server does not lead.
pub type WriteState = dyn Fn(&mut dyn Write) -> io::Result<()> + Send + Sync;

/// The callbacks of a network. They run on its own thread, except that the sending thread reports a
/// packet that cannot be sent.
pub struct Handlers<P> {
    /// Called with the packets of one turn of the event loop. All connections wait until it
    /// returns.
    pub on_packets: Box<PacketHandler<P>>,
    /// Called with each event of a connection.
    pub on_event: Box<dyn Fn(Event) + Send + Sync>,
    /// The snapshots of this server, for its peers.
    pub snapshots: Option<Arc<dyn SnapshotStore>>,
    /// The latest state of this server, for backups.
    pub state: Option<Arc<WriteState>>,
}

/// An event of a connection. It displays as a log message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Event {
    /// This server has connected to the peer, and can send.
    Dialed {
        /// The peer.
        peer: ServerId,
        /// The incarnation of the peer.
        incarnation: u64,
    },
    /// This server could not connect to the peer, or one of them refused the other. Reported when
    /// the reason for an address changes, not for each attempt.
    DialFailed {
        /// The peer.
        peer: ServerId,
        /// The address of the peer.
        address: String,
        /// The reason.
        why: String,
    },
    /// The connection to the peer ended. Packets in flight may be lost.
    Lost {
        /// The peer.
        peer: ServerId,
        /// The reason.
        why: String,
    },
    /// The peer has connected to this server, and can send.
    Accepted {
        /// The peer.
        peer: ServerId,
        /// The incarnation of the peer.
        incarnation: u64,
    },
    /// The connection from the peer ended.
    Ended {
        /// The peer.
        peer: ServerId,
        /// The reason.
        why: String,
        /// Whether the reason is a packet that this server cannot decode.
        is_undecodable: bool,
    },
    /// A connection was refused, or ended before the handshake was complete.
    NotAdmitted {
        /// The address of the other side.
        address: SocketAddr,
        /// The reason.
        why: String,
    },
    /// A peer knows a committed configuration without this server.
    Removed {
        /// The peer.
        peer: ServerId,
        /// The index of that configuration.
        index: Index,
    },
    /// A packet cannot be sent, and was dropped.
    Unsendable {
        /// The peer that it was for.
        peer: ServerId,
        /// The reason.
        why: String,
    },
    /// A peer needs a snapshot of this server, and it is damaged.
    CannotSend {
        /// The reason.
        why: String,
    },
    /// The system cannot accept connections at the moment.
    CannotAccept {
        /// The reason.
        why: String,
    },
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Event::Dialed { peer, incarnation } => {
                write!(f, "connected to {peer}, incarnation {incarnation:016x}")
            }
            Event::DialFailed { peer, address, why } => {
                write!(f, "cannot connect to {peer} at {address}: {why}")
            }
            Event::Lost { peer, why } => write!(f, "lost the connection to {peer}: {why}"),
            Event::Accepted { peer, incarnation } => {
                write!(f, "accepted {peer}, incarnation {incarnation:016x}")
            }
            Event::Ended { peer, why, .. } => write!(f, "the connection from {peer} ended: {why}"),
            Event::NotAdmitted { address, why } => {
                write!(f, "did not admit a connection from {address}: {why}")
            }
            Event::Removed { peer, index } => write!(
                f,
                "{RETIRED}, see the configuration at index {index} on {peer}; to join, it needs a \
                 new log and an id greater than all earlier ones"
            ),
            Event::Unsendable { peer, why } => write!(f, "dropped a message for {peer}: {why}"),
            Event::CannotSend { why } => write!(f, "cannot send a snapshot: {why}"),
            Event::CannotAccept { why } => write!(f, "cannot accept connections: {why}"),
        }
    }
}

/// The metrics of one peer since this server started.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PeerStatus {
    /// The peer.
    pub peer: ServerId,
    /// The address at which the peer has last answered, or else the first one that is tried.
    pub address: String,
    /// Whether a connection to the peer is open.
    pub is_connected: bool,
    /// Packets in the output buffer.
    pub waiting: usize,
    /// Packets handed to the operating system.
    pub sent: u64,
    /// Packets dropped because the output buffer was full, because they repeat unsent entries or
    /// follow dropped ones, or because they cannot be sent.
    pub dropped: u64,
    /// Packets in the output buffer when the connection ended.
    pub lost: u64,
    /// Packets received.
    pub received: u64,
    /// Writes to the socket that carried packets. `sent / writes` is the average batch.
    pub writes: u64,
}
