//! Test servers on loopback, which record the packets and events that they receive.
#![allow(dead_code, reason = "the test of threads uses a part of this module")]

use quorate_core::{
    Entry, Envelope, Index, LogPosition, Member, Message, Payload, Round, ServerId, Term,
};
use quorate_peers::handshake::Identity;
use quorate_peers::mesh::Mesh;
use quorate_peers::mesh::network::{Event, Handlers, Network, PeerStatus};
use quorate_peers::{Config, testing};
use std::net::TcpListener;
use std::sync::{Arc, Condvar, Mutex};
use std::time::{Duration, Instant};

pub(crate) type Packet = Envelope<Vec<u8>>;

/// The time limit of each wait.
const LIMIT: Duration = Duration::from_secs(20);

/// A list to which other threads add items.
pub(crate) struct Seen<T> {
    items: Mutex<Vec<T>>,
    changed: Condvar,
}

impl<T: Clone + std::fmt::Debug> Seen<T> {
    pub(crate) fn new() -> Arc<Seen<T>> {
        Arc::new(Seen { items: Mutex::new(Vec::new()), changed: Condvar::new() })
    }

    pub(crate) fn push(&self, item: T) {
        self.items.lock().expect("no panic").push(item);
        self.changed.notify_all();
    }

    pub(crate) fn all(&self) -> Vec<T> {
        self.items.lock().expect("no panic").clone()
    }

    /// Waits for an item with this property, and returns it.
    pub(crate) fn wait_for(&self, what: &str, wanted: impl Fn(&T) -> bool) -> T {
        self.wait_until(what, |items| items.iter().any(&wanted));
        self.all().into_iter().find(wanted).expect("it is there")
    }

    pub(crate) fn wait_until(&self, what: &str, is_reached: impl Fn(&[T]) -> bool) {
        let until = Instant::now() + LIMIT;
        let mut items = self.items.lock().expect("no panic");
        while !is_reached(&items) {
            let left = until.saturating_duration_since(Instant::now());
            // A large packet prints as megabytes.
            let seen = || items.iter().map(|item| format!("\n{:.500}", format!("{item:?}")));
            assert!(!left.is_zero(), "waited for {what}; seen:{}", seen().collect::<String>());
            items = self.changed.wait_timeout(items, left).expect("no panic").0;
        }
    }
}

/// A server that records its received packets and its events.
pub(crate) struct Server {
    pub(crate) mesh: Mesh<Packet>,
    pub(crate) address: std::net::SocketAddr,
    pub(crate) received: Arc<Seen<Packet>>,
    pub(crate) events: Arc<Seen<Event>>,
}

impl Server {
    pub(crate) fn start(config: Config, listener: TcpListener) -> Server {
        let (received, events) = (Seen::new(), Seen::new());
        let (packets, observer) = (Arc::clone(&received), Arc::clone(&events));
        let handlers = Handlers {
            on_packets: Box::new(move |new| {
                new.drain(..).for_each(|(_, packet)| packets.push(packet))
            }),
            on_event: Box::new(move |event| observer.push(event)),
            snapshots: None,
            state: None,
        };
        let address = listener.local_addr().expect("it is bound");
        let mesh = Mesh::start(config, listener, handlers);
        Server { mesh: mesh.expect("the configuration is good"), address, received, events }
    }

    pub(crate) fn send(&self, packet: Packet) -> bool {
        self.mesh.send(&mut vec![packet]).is_empty()
    }

    /// Waits for an event whose text contains `text`, and returns its text.
    pub(crate) fn wait_for_line(&self, text: &str) -> String {
        self.events.wait_for(text, |event| event.to_string().contains(text)).to_string()
    }

    pub(crate) fn status(&self) -> PeerStatus {
        self.mesh.status().into_iter().next().expect("it has a peer")
    }

    /// Waits until the status of the first peer has this property.
    pub(crate) fn wait_for_status(&self, what: &str, wanted: impl Fn(&PeerStatus) -> bool) {
        let until = Instant::now() + LIMIT;
        while !wanted(&self.status()) {
            assert!(Instant::now() < until, "waited for {what}: {:?}", self.status());
            std::thread::sleep(Duration::from_millis(1));
        }
    }
}

pub(crate) fn server(number: u8) -> ServerId {
    ServerId::new(number.into()).expect("at least 1")
}

pub(crate) fn member(number: u8) -> Member {
    testing::member(server(number))
}

/// Returns a server of a cluster that servers 1 to 4 have bootstrapped.
pub(crate) fn identity(number: u8) -> Identity {
    testing::identity(&[1, 2, 3, 4].map(server), server(number), u64::from(number) << 8)
}

pub(crate) fn listen() -> TcpListener {
    TcpListener::bind("127.0.0.1:0").expect("a free port")
}

pub(crate) fn address_of(listener: &TcpListener) -> String {
    listener.local_addr().expect("it is bound").to_string()
}

/// Returns the configuration of server `me` with these peers.
///
/// An open connection outlasts each wait, because its end would lose packets. On a busy machine, a
/// build without optimisation can encode a large packet for longer than the default limits allow.
/// A test of such a limit sets it.
pub(crate) fn config(me: u8, peers: &[(u8, &str)]) -> Config {
    let peers = peers.iter().map(|(peer, address)| (server(*peer), (*address).to_string()));
    let mut config = Config::new(identity(me), peers.collect());
    (config.timings.silence, config.timings.stalled) = (2 * LIMIT, 2 * LIMIT);
    config
}

/// Starts servers 1, 2, ... that know each other.
pub(crate) fn start_all(count: u8) -> Vec<Server> {
    let listeners: Vec<(u8, TcpListener)> = (1..=count).map(|number| (number, listen())).collect();
    let addresses: Vec<(u8, String)> =
        listeners.iter().map(|(number, listener)| (*number, address_of(listener))).collect();
    let start = |(me, listener): (u8, TcpListener)| {
        let others = addresses.iter().filter(|(peer, _)| *peer != me);
        let others: Vec<(u8, &str)> = others.map(|(peer, address)| (*peer, &**address)).collect();
        Server::start(config(me, &others), listener)
    };
    listeners.into_iter().map(start).collect()
}

pub(crate) fn vote(from: u8, to: u8, term: u64) -> Packet {
    let (from, to) = (server(from), server(to));
    Envelope { from, to, term: Term(term), message: Message::VoteGranted }
}

/// Returns AppendEntries after entry 7 of term 2, with these commands in term 3.
pub(crate) fn append(from: u8, to: u8, commands: &[Vec<u8>]) -> Packet {
    let entry =
        |command: &Vec<u8>| Entry { term: Term(3), payload: Payload::Command(command.clone()) };
    let count = u64::try_from(commands.len()).expect("few");
    let message = Message::AppendEntries {
        previous: LogPosition { index: Index(7), term: Term(2) },
        entries: commands.iter().map(entry).collect(),
        commit_index: Index(7 + count),
        round: Round(5),
    };
    Envelope { from: server(from), to: server(to), term: Term(3), message }
}

/// Returns handlers that do nothing.
pub(crate) fn ignore() -> Handlers<Packet> {
    let (snapshots, state) = (None, None);
    Handlers { on_packets: Box::new(|_| {}), on_event: Box::new(|_| {}), snapshots, state }
}

/// Tells a mesh of the members of its cluster.
pub(crate) fn follow(
    mesh: &Mesh<Packet>,
    cluster: &std::sync::Arc<quorate_runtime::ClusterStatus>,
) {
    mesh.follow(cluster, &quorate_runtime::RetiredIds::of_status(cluster));
}
