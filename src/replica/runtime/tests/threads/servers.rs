//! Whole servers with an in-memory disk, network and clock.

use crate::common::LONG;
use crate::fixture::SingleServer;
use crate::{Preemptions, in_every_order};
use quorate_core::{Index, Payload};
use quorate_runtime::sync::spawn;
use quorate_runtime::{Error, Timer};

/// Exhaustive.
#[test]
fn server_can_be_shut_down_during_its_start() {
    in_every_order(Preemptions::Any, || {
        assert_eq!(SingleServer::start().server.shutdown(), Ok(()));
    });
}

/// At most 4 preemptions.
#[test]
fn server_can_be_shut_down_during_its_election() {
    in_every_order(Preemptions::AtMost(4), || {
        let SingleServer { server, clock, .. } = SingleServer::start();
        assert!(clock.fire(Timer::Election));
        assert_eq!(server.shutdown(), Ok(()));
    });
}

/// At most 3 preemptions.
#[test]
fn write_is_durable_before_its_reply() {
    in_every_order(Preemptions::AtMost(3), || {
        let SingleServer { server, disk, .. } = SingleServer::start_leader();
        assert_eq!(server.propose(7), Ok(1));
        assert_eq!(disk.entries(), 2, "acknowledged before it is durable");
        assert_eq!(server.shutdown(), Ok(()));
    });
}

/// At most 2 preemptions.
#[test]
fn long_command_continues_whichever_thread_has_begun_it() {
    in_every_order(Preemptions::AtMost(2), || {
        let SingleServer { server, .. } = SingleServer::start_leader();
        assert_eq!(server.propose(LONG), Ok(1));
        assert_eq!(server.shutdown(), Ok(()));
    });
}

/// At most 2 preemptions.
#[test]
fn concurrent_writes_get_their_own_replies() {
    in_every_order(Preemptions::AtMost(2), || {
        let SingleServer { server, disk, .. } = SingleServer::start_leader();
        let client = server.client();
        let thread = spawn("client".into(), move || {
            let position = client.propose(10).expect("the server leads");
            assert!(position == 1 || position == 2);
        });
        let position = server.propose(20).expect("the server leads");
        assert!(thread.expect("the system can start a thread").join());
        let log = disk.recovered().log;
        let entry = log.get(Index(position + 1)).expect("the write is durable");
        assert_eq!(entry.payload, Payload::Command(20));
        assert_eq!(server.shutdown(), Ok(()));
    });
}

/// At most 2 preemptions.
#[test]
fn server_can_be_shut_down_during_a_write() {
    in_every_order(Preemptions::AtMost(2), || {
        let SingleServer { server, disk, .. } = SingleServer::start_leader();
        let client = server.client();
        let thread = spawn("client".into(), move || match client.propose(7) {
            // The server accepted the write, so the shutdown waited for it.
            Ok(position) => assert_eq!((position, disk.entries()), (1, 2)),
            Err(Error::Stopped { .. }) => assert_eq!(disk.entries(), 1),
            Err(error) => panic!("{error}"),
        });
        assert_eq!(server.shutdown(), Ok(()));
        assert!(thread.expect("the system can start a thread").join());
    });
}

/// On real threads only. Loom takes too long for five threads, even with one preemption.
#[cfg(not(quorate_loom))]
#[test]
fn commit_is_durable_on_both_of_two_servers() {
    use crate::common::config;
    use quorate_runtime::memory::Network;

    in_every_order(Preemptions::AtMost(1), || {
        let network = Network::new();
        let servers =
            [1, 2].map(|number| SingleServer::start_in(config(number, 2), &network, None));
        servers[0].become_leader();
        assert_eq!(servers[0].server.propose(7), Ok(1));
        for SingleServer { disk, .. } in &servers {
            assert_eq!(disk.entries(), 2, "acknowledged before it is durable on both disks");
        }
        for SingleServer { server, .. } in servers {
            assert_eq!(server.shutdown(), Ok(()));
        }
    });
}
