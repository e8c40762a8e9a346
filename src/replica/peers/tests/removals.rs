//! What a server refuses to a removed one, and what it still answers.

use crate::common::{Packet, Server, config, identity, ignore, listen, member, server};
use quorate_core::{Founders, Index, LogPosition, ServerId, ServerSet, Snapshot, Term};
use quorate_peers::certificates::Certificates;
use quorate_peers::handshake::introduction;
use quorate_peers::mesh::Mesh;
use quorate_peers::mesh::network::{Handlers, Network, WriteState};
use quorate_peers::mesh::snapshots::fetch_state;
use quorate_peers::testing::connect;
use quorate_runtime::memory::Disk;
use quorate_runtime::{ClusterStatus, Part, RetiredIds, Storage};
use std::io::{self, Write};
use std::net::TcpStream;
use std::sync::Arc;
use std::time::Duration;

/// Returns a committed membership that retires all other ids, even that of an operator's tool.
fn committed(index: u64, servers: &[u8]) -> ClusterStatus {
    let founders = Founders::new(servers.iter().copied().map(member).collect()).expect("valid");
    let mut membership = founders.membership().expect("few servers");
    membership.greatest_id = ServerId::new(u32::MAX);
    ClusterStatus { membership, index: Index(index), is_committed: true, leaving: ServerSet::EMPTY }
}

#[test]
fn a_pending_change_neither_hides_nor_adds_a_removal() {
    let first = Server::start(config(1, &[]), listen());
    let retired = RetiredIds::of_status(&committed(9, &[1, 2]));
    let leaving = ServerSet::only(server(4));
    let pending = ClusterStatus { is_committed: false, leaving, ..committed(12, &[1]) };
    first.mesh.follow(&Arc::new(pending), &retired);

    let greet = |number| {
        let mut stream = TcpStream::connect(first.address).expect("it listens");
        connect(&mut stream, &identity(number), server(1))
    };
    greet(2).expect("its removal is not committed");
    greet(4).expect("it is leaving");
    let error = greet(3).expect_err("it was removed").to_string();
    assert!(error.contains("id is retired, see the configuration at index 9"), "{error}");
}

#[test]
fn a_removed_server_gets_an_introduction_but_no_snapshot() {
    let last = LogPosition { term: Term(1), index: Index(5) };
    let snapshot = Snapshot { last, membership: None };
    let store = Disk::<u64>::new().storage().snapshots().expect("a disk in memory has some");
    let write = &mut |out: &mut dyn Write| out.write_all(b"snapshot");
    store.save(&snapshot, 0, write).expect("memory has room");
    let state: Arc<WriteState> = Arc::new(|out: &mut dyn Write| out.write_all(b"backup"));
    let handlers = Handlers::<Packet> { snapshots: Some(store), state: Some(state), ..ignore() };
    let listener = listen();
    let address = listener.local_addr().expect("it is bound").to_string();
    let first = Mesh::start(config(1, &[]), listener, handlers).expect("it starts");

    let second = Server::start(config(2, &[(1, &address)]), listen());
    let fetch = || -> io::Result<String> {
        let source = second.mesh.snapshots().fetch(server(1), &snapshot, Part::default())?;
        io::read_to_string(source.data)
    };
    let leaving = ServerSet::only(server(2));
    crate::common::follow(&first, &Arc::new(ClusterStatus { leaving, ..committed(9, &[1]) }));
    assert_eq!(fetch().expect("it is leaving"), "snapshot");

    crate::common::follow(&first, &Arc::new(committed(9, &[1])));
    second.wait_for_line("its id is retired");
    fetch().expect_err("it was removed");

    let certificates = Certificates::default();
    let who = introduction::ask(&address, &identity(2), &certificates, Duration::from_secs(20));
    assert_eq!(who.expect("an introduction").id(), server(1));
    let backup = fetch_state(&address, &certificates).and_then(io::read_to_string);
    assert_eq!(backup.expect("a tool is no server"), "backup");
}
