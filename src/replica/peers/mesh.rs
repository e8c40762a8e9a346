//! The mesh: the connections between all servers. This file runs their event loop on a thread, with
//! real sockets.
//!
//! A [`Mesh`] sends packets to the other servers and hands received packets to its owner. It never
//! blocks the sender, and its memory for a slow peer is bounded. In return, packets may be lost,
//! and may arrive in another order after a reconnection. The protocol allows both.
//!
//! One thread runs the [`EventLoop`] of all connections. Usually, the senders write to the sockets
//! themselves. Each connect runs on its own thread, because resolving a name may block.
//!
//! **Bootstrap.** Before a cluster first starts, its servers exchange only the hellos of the
//! handshake, which state each server's bootstrap stage ([`MeshThread::found`]).
//! [`quorate_core::Founding`] decides the next stage.
//!
//! # Reading order
//! 1. `network`: the interface through which the rest of a server uses the mesh.
//! 2. `peer`: the configuration, and the state of one peer, with its `addresses` and its `output`
//!    buffer. `peer_set`: all peers, which the event loop shares with the sending threads.
//! 3. `sender`: sends packets from any thread.
//! 4. `event_loop`: drives all connections, without threads. `turn`: its inputs and outputs.
//!    `local`: the identity that it presents, and the peers that it admits.
//! 5. `loop_thread`: the handle of its thread. `panic_report`: reports a panic of that thread.
//!    `addressing`: changes the addresses that it dials.
//! 6. `snapshots`: snapshot transfers, on dedicated connections.
//! 7. `slow_links`: the rules for long transfers. `exits`: recognises that a peer has exited.
//!    `duplicates`: tracks a second process with the identity of a server.

pub mod addresses;
pub mod addressing;
mod duplicates;
pub mod event_loop;
mod exits;
mod local;
mod loop_thread;
pub mod network;
mod output;
mod panic_report;
pub(crate) mod peer;
mod peer_set;
pub mod sender;
pub(crate) mod slow_links;
pub mod snapshots;
pub mod turn;

use crate::certificates::Certificates;
use crate::clocks::ClockReading;
use crate::handshake::Identity;
use crate::message::PeerMessage;
use crate::net::host_addresses::{AnsweredIp, connect_to_any};
use crate::net::poll::{Acceptor, PollEvents, poll_with_inbox};
use crate::net::socket::Sockets;
use crate::net::tls_stream::MaybeTlsStream;
use addresses::Overrides;
use addressing::Addressing;
use event_loop::{EventLoop, FoundingError};
use loop_thread::{Inbox, LoopThread};
use mio::Poll;
use mio::net::TcpStream;
use network::{Event, Handlers};
use peer::Config;
use quorate_core::{Envelope, Stage};
use quorate_runtime::sync::thread;
use sender::Sender;
use snapshots::{PeerSnapshots, SnapshotRequest};
use std::fmt;
use std::io::{self, Write};
use std::net::{self, SocketAddr, TcpListener, ToSocketAddrs};
use std::sync::Arc;
use std::time::{Duration, Instant};
use turn::{Dial, Messages, Received};

/// The longest sleep during the bootstrap, which bounds how long cancelling it takes.
const FOUNDING_POLL: Duration = Duration::from_millis(100);

/// The maximum number of snapshots that are sent at the same time. Anybody can ask for one.
const MAX_TRANSFERS: usize = 8;

/// The reason why a mesh does not start.
#[derive(Debug)]
pub enum StartError {
    /// The configuration contradicts itself.
    Config(String),
    /// The system has no thread or socket left.
    System(io::Error),
}

impl fmt::Display for StartError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StartError::Config(why) => f.write_str(why),
            StartError::System(error) => {
                write!(f, "the connections between servers cannot start: {error}")
            }
        }
    }
}

impl std::error::Error for StartError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            StartError::Config(_) => None,
            StartError::System(error) => Some(error),
        }
    }
}

impl From<io::Error> for StartError {
    fn from(error: io::Error) -> StartError {
        StartError::System(error)
    }
}

/// The sockets of a mesh.
struct PeerSockets {
    poll: Poll,
    inbox: Inbox,
    certificates: Certificates,
    /// The time after which the system ends a connection that acknowledges nothing.
    stalled: Duration,
}

impl Sockets for PeerSockets {
    type Stream = MaybeTlsStream;

    fn register(&mut self, stream: &mut MaybeTlsStream, slot: usize) -> io::Result<()> {
        self.poll.register(stream, slot)
    }

    fn deregister(&mut self, stream: &mut MaybeTlsStream) {
        self.poll.deregister(stream);
    }
}

impl Dial for PeerSockets {
    fn dial(&mut self, peer: usize, address: &str, limit: Duration) {
        self.spawn_dial(peer, address, None, limit);
    }

    fn dial_again(&mut self, peer: usize, answered: &AnsweredIp, limit: Duration) {
        self.spawn_dial(peer, &answered.name, Some(answered.clone()), limit);
    }
}

impl PeerSockets {
    /// Connects on a new thread, which reports to the inbox.
    fn spawn_dial(
        &self,
        peer: usize,
        address: &str,
        answered: Option<AnsweredIp>,
        limit: Duration,
    ) {
        let (inbox, address) = (Arc::clone(&self.inbox), address.to_owned());
        let (certificates, stalled) = (self.certificates.clone(), self.stalled);
        let dial = move || {
            let dialed = dial(&address, answered.as_ref(), &certificates, limit, stalled);
            let _ = inbox.push(|messages| messages.dialed.push((peer, dialed)));
        };
        let thread = thread::Builder::new().name("peer-dialer".into()).spawn(dial);
        if let Err(error) = thread {
            let _ = self.inbox.push(|messages| messages.dialed.push((peer, Err(error))));
        }
    }
}

/// Resolves `host:port` and connects to it. `limit` applies to each address of the host, and then
/// to the TLS handshake.
fn dial(
    address: &str,
    answered: Option<&AnsweredIp>,
    certificates: &Certificates,
    limit: Duration,
    stalled: Duration,
) -> io::Result<MaybeTlsStream> {
    let addresses: Vec<SocketAddr> = address.to_socket_addrs()?.collect();
    let connect = |address: &SocketAddr| net::TcpStream::connect_timeout(address, limit);
    let stream = connect_to_any(&addresses, answered, connect)?;
    stream.set_nodelay(true)?;
    limit_retransmission(&stream, stalled)?;

    let tcp = TcpStream::from_std(stream);
    let mut stream = certificates.dialed(tcp, Instant::now() + limit)?;
    stream.unblock()?;
    Ok(stream)
}

/// Makes the system end a connection that acknowledges nothing. By default, it would retransmit for
/// a quarter of an hour, and a new connection is usually faster than its next attempt.
#[cfg(any(target_os = "linux", target_os = "android"))]
fn limit_retransmission(stream: &net::TcpStream, limit: Duration) -> io::Result<()> {
    socket2::SockRef::from(stream).set_tcp_user_timeout(Some(limit))
}

/// Other systems have no such option.
#[cfg(not(any(target_os = "linux", target_os = "android")))]
fn limit_retransmission(_: &net::TcpStream, _: Duration) -> io::Result<()> {
    Ok(())
}

/// The connections of a server, before their thread runs.
pub struct MeshThread {
    event_loop: EventLoop<PeerSockets>,
    inbox: Inbox,
    acceptor: Acceptor,
    events: PollEvents,
    messages: Messages<MaybeTlsStream>,
    /// Whether the observer knows that the system cannot accept connections.
    is_reported: bool,
}

impl MeshThread {
    /// Prepares the connections of a server on a bound listener.
    ///
    /// # Errors
    /// The configuration contradicts itself, or the system has no socket left.
    pub fn new(config: Config, listener: TcpListener) -> Result<MeshThread, StartError> {
        MeshThread::announcing(config, false, listener)
    }

    /// Prepares the connections as [`MeshThread::new`] does. See
    /// [`Announcement::is_advertised`](crate::mesh::addresses::Announcement::is_advertised).
    ///
    /// # Errors
    /// As for [`MeshThread::new`].
    pub fn announcing(
        config: Config,
        is_advertised: bool,
        listener: TcpListener,
    ) -> Result<MeshThread, StartError> {
        let (poll, inbox) = poll_with_inbox()?;
        let acceptor = Acceptor::new(&poll, listener)?;
        let stalled = config.timings.stalled;
        let certificates = config.certificates.clone();
        let sockets = PeerSockets { poll, inbox: Arc::clone(&inbox), certificates, stalled };
        let event_loop = EventLoop::announcing(config, is_advertised, sockets, Instant::now());
        Ok(MeshThread {
            event_loop: event_loop.map_err(StartError::Config)?,
            inbox,
            acceptor,
            events: PollEvents::default(),
            messages: Messages::default(),
            is_reported: false,
        })
    }

    /// Returns this server.
    pub fn me(&self) -> &Identity {
        self.event_loop.me()
    }

    /// Sets the addresses that the operator has replaced. Must precede all other calls.
    pub fn set_overrides(&mut self, overrides: Overrides) {
        self.event_loop.set_overrides(overrides);
    }

    /// Announces the election timeouts of this server, which allows early elections. Must precede
    /// the bootstrap.
    pub fn announce_timeouts(&mut self, timing: quorate_runtime::Timing) {
        self.event_loop.announce_timeouts(timing);
    }

    /// Returns a handle with which another thread can change the overrides later.
    pub fn addressing(&self) -> Addressing {
        let peers = Arc::downgrade(&self.event_loop.peers());
        Addressing { peers, inbox: Arc::downgrade(&self.inbox) }
    }

    /// Takes part in bootstrapping the cluster, until this server may start.
    ///
    /// `record` makes a stage durable in the log. `observer` is called with each event of a
    /// connection. `is_stopped` is checked several times a second.
    ///
    /// # Errors
    /// This server cannot be a member of the cluster, `record` failed, or the bootstrap was
    /// cancelled.
    pub fn found<E>(
        &mut self,
        mut record: impl FnMut(&Stage) -> Result<(), E>,
        observer: impl Fn(&Event),
        mut is_stopped: impl FnMut() -> bool,
    ) -> Result<(), FoundingError<E>> {
        // There are no packets before the start.
        let mut received = Received::<Envelope<()>>::default();
        loop {
            if self.event_loop.found(Instant::now(), &mut record)? {
                return Ok(());
            }
            if is_stopped() {
                return Err(FoundingError::Stopped);
            }
            self.turn(Some(Instant::now() + FOUNDING_POLL), &mut received);
            received.events.drain(..).for_each(|event| observer(&event));
        }
    }

    /// Starts the thread.
    ///
    /// # Errors
    /// The system has no thread left.
    pub fn start<P: PeerMessage>(mut self, handlers: Handlers<P>) -> io::Result<Mesh<P>> {
        let handlers = Arc::new(handlers);
        let me = self.me().clone();
        let peers = self.event_loop.peers();
        let snapshots = Arc::new(PeerSnapshots { me: me.clone(), peers: Arc::clone(&peers) });

        let inbox = Arc::clone(&self.inbox);
        let shared = Arc::clone(&handlers);
        let thread = LoopThread::spawn(inbox, move || self.run(&shared))?;
        Ok(Sender { thread: Some(thread), me, peers, handlers, snapshots })
    }

    fn run<P: PeerMessage>(&mut self, handlers: &Arc<Handlers<P>>) {
        let (mut received, transfers) = (Received::default(), Arc::new(()));
        while !self.messages.is_stopping {
            self.turn(None, &mut received);
            received.hand_over(handlers);
            for request in self.event_loop.snapshots.drain(..) {
                send_snapshot(request, handlers, &transfers);
            }
        }
        let events = self.event_loop.stop(Instant::now());
        events.into_iter().for_each(|event| (handlers.on_event)(event));
    }

    /// Waits for events, at most until this time, and handles them.
    fn turn<P: PeerMessage>(&mut self, until: Option<Instant>, received: &mut Received<P>) {
        let MeshThread { event_loop, inbox, acceptor, events, messages, .. } = self;
        let deadlines = [event_loop.next_deadline(), acceptor.retry_at(), until];
        let deadline = match event_loop.is_ready() || !inbox.may_sleep() {
            true => Some(Instant::now()),
            false => deadlines.into_iter().flatten().min(),
        };
        events.wait(&mut event_loop.sockets.poll, deadline);
        let clocks = ClockReading::now();
        event_loop.set_unix_time(clocks.unix_time());
        let now = clocks.monotonic;
        inbox.take_now(messages);
        let (accepted, certificates) = (&mut messages.accepted, &event_loop.sockets.certificates);
        let accept = |tcp, address| accepted.push((certificates.accept_peer(tcp), address));
        match acceptor.accept(now, events, accept) {
            Ok(()) => self.is_reported &= accepted.is_empty(),
            Err(_) if self.is_reported => {}
            Err(error) => {
                self.is_reported = true;
                received.events.push(Event::CannotAccept { why: error.to_string() });
            }
        }
        event_loop.real_turn(now, messages, events.streams(), received);
    }
}

/// Sends a snapshot or the latest state on a thread of its own, which holds a clone of `transfers`.
/// If there is no thread or no such data, the connection ends, and the other side asks again.
fn send_snapshot<P: PeerMessage>(
    SnapshotRequest { mut stream, last, known }: SnapshotRequest<MaybeTlsStream>,
    handlers: &Arc<Handlers<P>>,
    transfers: &Arc<()>,
) {
    if Arc::strong_count(transfers) > MAX_TRANSFERS {
        return;
    }
    let (handlers, transfer) = (Arc::clone(handlers), Arc::clone(transfers));
    let send = move || {
        let sent = match (&handlers.snapshots, &handlers.state) {
            (_, Some(state)) if last == snapshots::LATEST => {
                snapshots::send(&mut stream, 0, None, |out| state(out))
            }
            (Some(store), _) => store.open(last, known).and_then(|mut found| {
                let write = |out: &mut dyn Write| io::copy(&mut found.data, out).map(drop);
                snapshots::send(&mut stream, found.offset, found.length, write)
            }),
            _ => Ok(()),
        };
        // The other side notices every error, because the final frame is then missing.
        if let Err(error) = sent
            && error.kind() == io::ErrorKind::InvalidData
        {
            (handlers.on_event)(Event::CannotSend { why: error.to_string() });
        }
        drop(transfer);
    };
    drop(thread::Builder::new().name("peer-snapshot".into()).spawn(send));
}

/// The connections of one server to its peers. Dropping it closes them and ends its thread.
pub type Mesh<P> = Sender<P, MaybeTlsStream>;

impl<P: PeerMessage> Mesh<P> {
    /// Starts a mesh on a bound listener.
    ///
    /// # Errors
    /// The configuration contradicts itself, or the system has no thread or socket left.
    pub fn start(
        config: Config,
        listener: TcpListener,
        handlers: Handlers<P>,
    ) -> Result<Mesh<P>, StartError> {
        Ok(MeshThread::new(config, listener)?.start(handlers)?)
    }
}
