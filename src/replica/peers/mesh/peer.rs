//! The configuration of a mesh, and the shared state of each peer.

use crate::certificates::Certificates;
use crate::handshake::Identity;
use crate::mesh::addresses::{AddressBook, Announcement, has_port};
use crate::mesh::network::PeerStatus;
use crate::mesh::output::Output;
use quorate_core::ServerId;
use quorate_runtime::sync::{Flag, Gauge, Guard, Mutex};
use std::collections::BTreeSet;
use std::time::Duration;

/// The time limits of connections between servers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Timings {
    /// The time to connect to one address. One that the peer has just left gets a quarter of it.
    pub connect: Duration,
    /// The time for the other side's part of a handshake.
    pub handshake: Duration,
    /// The interval at which a connection is checked. A keepalive is sent if nothing was written
    /// since the last check.
    pub keepalive: Duration,
    /// The time after which a silent connection is closed. Longer than two checks.
    pub silence: Duration,
    /// The time after which a connection is closed if a write makes no progress.
    pub stalled: Duration,
    /// The time for a refused peer to read the reason.
    pub linger: Duration,
    /// The delay before the second attempt to connect.
    pub min_backoff: Duration,
    /// The maximum delay between attempts to connect.
    pub max_backoff: Duration,
}

impl Default for Timings {
    fn default() -> Timings {
        let milliseconds = Duration::from_millis;
        Timings {
            connect: milliseconds(1000),
            handshake: milliseconds(2000),
            keepalive: milliseconds(500),
            silence: milliseconds(3000),
            stalled: milliseconds(2000),
            linger: milliseconds(200),
            min_backoff: milliseconds(10),
            max_backoff: milliseconds(500),
        }
    }
}

/// The configuration of a mesh.
#[derive(Clone, Debug)]
pub struct Config {
    /// This server.
    pub me: Identity,
    /// The other servers, each with its address `host:port`. Names are resolved at each attempt.
    /// If the peer does not answer there, the mesh tries the other addresses that it knows.
    pub peers: Vec<(ServerId, String)>,
    /// The certificates of this server. Without them, connections are in plain text.
    pub certificates: Certificates,
    /// The maximum payload of a frame, in bytes. It is the same on all servers of a cluster.
    pub max_frame: usize,
    /// The number of unsent bytes for a peer at which further packets are dropped.
    pub max_unsent: usize,
    /// The time limits.
    pub timings: Timings,
}

impl Config {
    /// Creates a configuration with frames of up to 8 MiB, up to 16 MiB of unsent bytes for each
    /// peer, and the default timings.
    pub fn new(me: Identity, peers: Vec<(ServerId, String)>) -> Config {
        let (max_frame, max_unsent) = (8 * 1024 * 1024, 16 * 1024 * 1024);
        let (certificates, timings) = (Certificates::default(), Timings::default());
        Config { me, peers, certificates, max_frame, max_unsent, timings }
    }

    /// Checks that the settings can work together.
    pub(crate) fn validate(&self) -> Result<(), String> {
        validate_peers(self.me.id(), &self.peers)?;
        let Timings { keepalive, silence, .. } = &self.timings;
        if keepalive.is_zero() || *silence <= 2 * *keepalive {
            return Err(format!(
                "silence {silence:?} is not longer than two intervals of keepalive {keepalive:?}; \
                 idle connections would be closed"
            ));
        }
        if self.max_unsent == 0 || self.max_frame < 1024 {
            return Err("max_unsent is at least 1 byte, max_frame at least 1024 bytes".into());
        }
        Ok(())
    }
}

/// Checks that each server has an id of its own, and each peer an address with a port.
///
/// # Errors
/// Returns a message that describes the problem and its remedy.
pub fn validate_peers(me: ServerId, peers: &[(ServerId, String)]) -> Result<(), String> {
    let mut seen = BTreeSet::new();
    for (peer, address) in peers {
        if *peer == me || !seen.insert(*peer) {
            return Err(format!("server id {peer} is given twice; each server needs its own"));
        }
        if !has_port(address) {
            return Err(format!(
                "address {address:?} of {peer} has no port; write host:port, such as 10.0.0.2:7000"
            ));
        }
    }
    Ok(())
}

/// One peer, as the senders of packets and the event loop share it.
pub(crate) struct Peer<S> {
    pub(crate) id: ServerId,
    addresses: Mutex<AddressBook>,
    output: Mutex<Output<S>>,
    pub(crate) counters: Counters,
}

#[derive(Default)]
pub(crate) struct Counters {
    pub(crate) is_connected: Flag,
    /// Whether a long frame from the peer has begun to arrive.
    pub(crate) is_receiving: Flag,
    pub(crate) sent: Gauge,
    pub(crate) dropped: Gauge,
    pub(crate) lost: Gauge,
    pub(crate) received: Gauge,
    pub(crate) writes: Gauge,
}

/// Adds to a metric.
pub(crate) fn count(counter: &Gauge, more: usize) {
    counter.add(more as u64);
}

impl<S> Peer<S> {
    pub(crate) fn new(id: ServerId) -> Peer<S> {
        let (addresses, output) = (Mutex::default(), Mutex::default());
        Peer { id, addresses, output, counters: Counters::default() }
    }

    /// No code panics or takes another lock while it holds this one.
    pub(crate) fn addresses(&self) -> Guard<'_, AddressBook> {
        self.addresses.lock()
    }

    /// Returns the addresses that the peer announces, while this server is connected to it.
    pub(crate) fn announcement(&self) -> Option<Announcement> {
        let book = self.addresses();
        let answer = book.answered.as_ref().filter(|_| self.is_connected())?;
        Some(Announcement {
            server: self.id,
            addresses: answer.announced.clone(),
            is_advertised: answer.is_advertised,
            reached_at: vec![answer.address.clone()],
            is_reached_as_configured: book.is_configured(&answer.address),
            configured: book.configured.clone(),
            incarnation: answer.incarnation,
            version: answer.version,
        })
    }

    /// Counts one write with this number of packets.
    pub(crate) fn count_write(&self, packets: usize) {
        count(&self.counters.sent, packets);
        count(&self.counters.writes, 1);
    }

    /// No code panics while it holds the lock.
    pub(crate) fn output(&self) -> Guard<'_, Output<S>> {
        self.output.lock()
    }

    pub(crate) fn is_connected(&self) -> bool {
        self.counters.is_connected.get()
    }

    pub(crate) fn status(&self) -> PeerStatus {
        let read = |counter: &Gauge| counter.get();
        let book = self.addresses();
        let answered = book.answered.as_ref().map(|answer| answer.address.clone());
        let address = answered.or_else(|| book.candidates().into_iter().next());
        drop(book);
        PeerStatus {
            peer: self.id,
            address: address.unwrap_or_default(),
            is_connected: self.is_connected(),
            waiting: self.output().packets(),
            sent: read(&self.counters.sent),
            dropped: read(&self.counters.dropped),
            lost: read(&self.counters.lost),
            received: read(&self.counters.received),
            writes: read(&self.counters.writes),
        }
    }
}
