//! The inputs and outputs of one turn of the event loop.

use crate::handshake::Identity;
use crate::mesh::local::Local;
use crate::mesh::network::{Event, Handlers};
use crate::mesh::peer_set::Peers;
use crate::net::host_addresses::AnsweredIp;
use crate::net::socket::Sockets;
use quorate_core::{LogPosition, ServerId};
use quorate_runtime::mailbox::Content;
use quorate_runtime::{Origin, Part};
use std::io;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

/// Sockets that can connect to peers.
pub trait Dial: Sockets {
    /// Begins to connect to `host:port`. The outcome arrives in [`Messages::dialed`] with the same
    /// number. `limit` applies to each address of the host.
    fn dial(&mut self, peer: usize, address: &str, limit: Duration);

    /// Acts like `dial`, for a name under which the peer has answered before.
    fn dial_again(&mut self, peer: usize, answered: &AnsweredIp, limit: Duration) {
        self.dial(peer, &answered.name, limit);
    }
}

/// Messages from other threads to the event loop.
#[derive(Debug)]
pub struct Messages<S> {
    /// The outcomes of [`Dial::dial`], each with the number of the peer.
    pub dialed: Vec<(usize, io::Result<S>)>,
    /// Inbound connections, each with the remote address.
    pub accepted: Vec<(S, SocketAddr)>,
    /// Whether the members of the cluster have changed, or a sender has left other work.
    pub has_new_cluster: bool,
    /// Whether the mesh is stopping.
    pub is_stopping: bool,
}

impl<S> Default for Messages<S> {
    fn default() -> Messages<S> {
        let (has_new_cluster, is_stopping) = (false, false);
        Messages { dialed: Vec::new(), accepted: Vec::new(), has_new_cluster, is_stopping }
    }
}

impl<S> Content for Messages<S> {
    fn is_empty(&self) -> bool {
        let has_connections = !self.dialed.is_empty() || !self.accepted.is_empty();
        !has_connections && !self.has_new_cluster && !self.is_stopping
    }
}

/// The packets and events of one turn.
#[derive(Debug)]
pub struct Received<P> {
    /// Packets, each with its sender, in the order in which each peer has sent them.
    pub packets: Vec<(Origin, P)>,
    /// Events. They follow the packets of the same turn.
    pub events: Vec<Event>,
}

impl<P> Received<P> {
    /// Passes everything to the owner of the connections.
    pub fn hand_over(&mut self, handlers: &Handlers<P>) {
        if !self.packets.is_empty() {
            (handlers.on_packets)(&mut self.packets);
            self.packets.clear();
        }
        self.events.drain(..).for_each(|event| (handlers.on_event)(event));
    }
}

impl<P> Default for Received<P> {
    fn default() -> Received<P> {
        Received { packets: Vec::new(), events: Vec::new() }
    }
}

/// A peer that has connected to this server.
pub(crate) struct NewPeer {
    pub(crate) id: ServerId,
    pub(crate) incarnation: u64,
    /// The peer address that it announces. The source of the connection replaces a wildcard.
    pub(crate) announced: String,
    /// The address at which it has reached this server, if it names that.
    pub(crate) dialed: Option<String>,
}

/// The parts of an event loop that a connection uses in its turn.
pub(crate) struct Context<'a, D: Dial> {
    pub(crate) sockets: &'a mut D,
    pub(crate) peers: &'a Peers<D::Stream>,
    pub(crate) local: &'a mut Local,
    pub(crate) now: Instant,
    /// For bytes that have just arrived.
    pub(crate) buffer: &'a mut [u8],
    pub(crate) events: &'a mut Vec<Event>,
    /// The peer that has just connected.
    pub(crate) new_peer: Option<NewPeer>,
    /// The peer that has just hung up, and may have exited.
    pub(crate) suspect: Option<ServerId>,
    /// A process that waits for its admission, and the addresses at which to look for its original.
    pub(crate) newcomer: Option<(Identity, Vec<String>)>,
    /// The addresses of other members that the dialed peer has relayed.
    pub(crate) relayed: Vec<(ServerId, String)>,
    /// The end of the snapshot that the other side has requested, and the part that it has.
    pub(crate) requested: Option<(LogPosition, Part)>,
}

impl<'a, D: Dial> Context<'a, D> {
    /// Creates the context of a turn without results.
    pub(crate) fn new(
        sockets: &'a mut D,
        peers: &'a Peers<D::Stream>,
        local: &'a mut Local,
        now: Instant,
        buffer: &'a mut [u8],
        events: &'a mut Vec<Event>,
    ) -> Context<'a, D> {
        let (new_peer, newcomer, relayed, requested) = (None, None, Vec::new(), None);
        Context {
            sockets,
            peers,
            local,
            now,
            buffer,
            events,
            new_peer,
            suspect: None,
            newcomer,
            relayed,
            requested,
        }
    }
}
