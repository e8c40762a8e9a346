//! Bootstrapping a cluster over loopback.

use crate::common::*;
use quorate_core::{Conflict, Founders, LogId, ServerId, Stage};
use quorate_peers::Config;
use quorate_peers::handshake::Identity;
use quorate_peers::mesh::event_loop::FoundingError;
use quorate_peers::mesh::{Mesh, MeshThread};
use std::net::TcpListener;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};

/// A server that has started, with its connections: other initial members may still ask it.
type Founded = Result<(Identity, Mesh<Packet>), FoundingError<String>>;

/// An initial member on a thread of its own.
struct Running {
    thread: JoinHandle<(Founded, Vec<Stage>)>,
    lines: Arc<Seen<String>>,
    stop: Arc<AtomicBool>,
}

impl Running {
    /// Starts server `me`, which knows the servers at these addresses.
    fn start(me: Identity, listener: TcpListener, addresses: &[(ServerId, String)]) -> Running {
        let others = addresses.iter().filter(|(id, _)| *id != me.id());
        let peers: Vec<(ServerId, String)> = others.cloned().collect();
        let (lines, stop) = (Seen::new(), Arc::new(AtomicBool::new(false)));
        let (told, stopped) = (Arc::clone(&lines), Arc::clone(&stop));
        let thread = thread::spawn(move || {
            let mut recorded = Vec::new();
            let observer =
                |event: &quorate_peers::mesh::network::Event| told.push(event.to_string());
            let mut mesh = MeshThread::new(Config::new(me, peers), listener).expect("it is valid");
            let record = |stage: &Stage| {
                recorded.push(stage.clone());
                Ok(())
            };
            let founded = mesh.found(record, observer, || stopped.load(Ordering::Relaxed));
            let me = mesh.me().clone();
            (founded.map(|()| (me, mesh.start(ignore()).expect("a thread"))), recorded)
        });
        Running { thread, lines, stop }
    }

    fn join(self) -> (Founded, Vec<Stage>) {
        self.thread.join().expect("no panic")
    }

    /// Stops an initial member that still waits.
    fn stop(self) {
        self.stop.store(true, Ordering::Relaxed);
        let (founded, _) = self.join();
        assert!(matches!(founded, Err(FoundingError::Stopped)));
    }
}

/// Server `number` with nothing in its log.
fn new(number: u8, founders: u8) -> Identity {
    let stage = Stage::Gathering((1..=founders).map(server).collect());
    Identity { stage, ..identity(number) }
}

fn listeners(count: u8) -> (Vec<TcpListener>, Vec<(ServerId, String)>) {
    let listeners: Vec<TcpListener> = (0..count).map(|_| listen()).collect();
    let addresses = (1..).map(server).zip(listeners.iter().map(address_of)).collect();
    (listeners, addresses)
}

#[test]
fn founders_record_the_same_list() {
    for count in [1, 2, 3, 5] {
        let (listeners, addresses) = listeners(count);
        let start = |(number, listener)| Running::start(new(number, count), listener, &addresses);
        let running: Vec<Running> = (1..=count).zip(listeners).map(start).collect();
        let founders = Founders::new((1..=count).map(member).collect()).expect("valid");
        let stages = [Stage::Recorded(founders.clone()), Stage::Started(founders)];
        let founded: Vec<_> = running.into_iter().map(Running::join).collect();
        for (founded, recorded) in founded {
            assert_eq!(founded.expect("all initial members run").0.stage, stages[1]);
            assert_eq!(recorded, stages);
        }
    }
}

#[test]
fn founding_waits_for_a_missing_server_and_names_it() {
    let (mut listeners, addresses) = listeners(3);
    let third = listeners.pop().expect("three");
    let second = listeners.pop().expect("three");
    let first = listeners.pop().expect("three");
    let address = third.local_addr().expect("it is bound");
    drop(third);
    let first = Running::start(new(1, 3), first, &addresses);
    let second = Running::start(new(2, 3), second, &addresses);
    for founder in [&first, &second] {
        founder.lines.wait_for("n3", |line| line.contains("cannot connect to n3 at 127.0.0.1"));
    }
    // A stopped initial member can resume later.
    second.stop();
    let second = TcpListener::bind(&addresses[1].1).expect("the port is free again");
    let second = Running::start(new(2, 3), second, &addresses);
    let third = TcpListener::bind(address).expect("the port is free again");
    let third = Running::start(new(3, 3), third, &addresses);
    for (founded, _) in [first, second, third].map(Running::join) {
        assert!(founded.expect("all initial members run").0.has_started());
    }
}

#[test]
fn new_log_cannot_replace_a_lost_one() {
    // Server 1 runs; server 2 comes back with an empty disk.
    let (mut listeners, addresses) = listeners(2);
    let second = listeners.pop().expect("two");
    let config = config(1, &[(2, &addresses[1].1)]);
    let _first = Server::start(config, listeners.pop().expect("two"));
    let mut me = new(2, 4);
    me.member.log = LogId(0xbad);
    let (founded, recorded) = Running::start(me, second, &addresses).join();
    let replaced = matches!(founded, Err(FoundingError::Conflict(Conflict::Replaced { .. })));
    assert!(replaced && recorded.is_empty(), "{recorded:?}");
}

#[test]
fn different_settings_are_reported_on_both_sides() {
    let (listeners, addresses) = listeners(2);
    let start = |(number, listener)| Running::start(new(number, 2 + number), listener, &addresses);
    let running: Vec<Running> = [1, 2].into_iter().zip(listeners).map(start).collect();
    let texts = ["n1, n2, n3, n4 there, n1, n2, n3 here", "n1, n2, n3 there, n1, n2, n3, n4 here"];
    for (founder, text) in running.iter().zip(texts) {
        founder.lines.wait_for(text, |line| line.contains(text));
    }
    running.into_iter().for_each(Running::stop);
}
