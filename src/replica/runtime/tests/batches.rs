//! Events that reach the driver in one batch, or too late.

use crate::common::{
    Gate, Journal, config, id, parts, start_single, start_with_gated_disk, wait_until,
    without_pre_vote,
};
use quorate_core::{Entry, Envelope, Index, LogPosition, Message, Payload, Round, Term};
use quorate_runtime::memory::{Disk, ManualClock, Network};
use quorate_runtime::{
    Clock, Error, Operation, ReplySink, Request, Server, Timer, TimerSink, Transport,
};
use std::io;
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

/// Blocks the driver in the delivery of an outcome.
#[derive(Default)]
struct BlockingSink {
    entered: Gate,
    released: Gate,
}

impl ReplySink<u64> for BlockingSink {
    fn deliver(&self, _tag: u64, _outcome: Result<u64, Error>) {
        self.entered.open();
        self.released.pass("the test releases the driver");
    }
}

/// Delivers all events of `send` to a follower in one batch.
fn in_one_batch(server: &Server<Journal>, send: impl FnOnce()) {
    let (blocking, client) = (Arc::new(BlockingSink::default()), server.client());
    let sink: Arc<dyn ReplySink<u64>> = Arc::<BlockingSink>::clone(&blocking);
    let request = Request { operation: Operation::Read(()), sink, tag: 0 };
    let thread = thread::spawn(move || client.submit(&mut vec![request]));
    blocking.entered.pass("the driver delivers an outcome");
    send();
    blocking.released.open();
    assert_eq!(thread.join().expect("the driver catches panics"), Ok(()));
}

/// The commit index of a new leader is behind. When its no-op is committed, the same batch applies
/// all entries and answers the pending reads.
#[test]
fn read_is_answered_after_the_entries_of_its_batch_are_applied() {
    let (disk, gate) = (Disk::new(), Arc::new(Gate::default()));
    let previous = start_single(config(1, 1), &Journal::default(), &disk);
    assert_eq!(previous.propose(7), Ok(1));
    assert_eq!(previous.shutdown(), Ok(()));
    let (server, _clock) = start_with_gated_disk(config(1, 1), &disk, &gate, 1);
    let reply = server.request(Operation::Read(())).expect("there is room");
    wait_until("the read is pending", || server.status().waiting_requests == 1);
    assert_eq!(server.status().last_applied, Index::ZERO);
    gate.open();
    assert_eq!(reply.wait(), Ok(1), "the read missed an acknowledged write");
}

#[test]
fn timer_that_the_same_batch_restarts_has_not_expired() {
    let (network, clock, disk) = (Network::new(), ManualClock::new(), Disk::new());
    let parts = parts(&Journal::default(), &disk, network.transport(id(1)), clock.clone());
    let server =
        Server::start(without_pre_vote(config(1, 3)), parts).expect("the settings are valid");
    let heartbeat = Message::AppendEntries {
        previous: LogPosition::default(),
        entries: Vec::new(),
        commit_index: Index::ZERO,
        round: Round::ZERO,
    };
    let heartbeat = Envelope { from: id(2), to: id(1), term: Term(1), message: heartbeat };
    in_one_batch(&server, || {
        network.transport(id(2)).send(&mut vec![heartbeat]);
        assert!(clock.fire(Timer::Election));
    });
    assert_eq!(server.propose(1), Err(Error::NotLeader { hint: Some(id(2)) }));
    assert_eq!(server.status().term, Term(1), "it started an election despite the heartbeat");
}

#[test]
fn only_new_rounds_and_heartbeats_are_answered_before_the_sync() {
    let (network, disk) = (Network::new(), Disk::new());
    let parts = parts(&Journal::default(), &disk, network.transport(id(1)), ManualClock::new());
    let server = Server::start(config(1, 3), parts).expect("the settings are valid");
    let mut previous = LogPosition::default();
    let mut replies = |count: usize, round| {
        let before = server.status().metrics;
        let entries = vec![Entry { term: Term(1), payload: Payload::Command(7) }; count];
        let (commit_index, round) = (Index::ZERO, Round(round));
        let message = Message::AppendEntries { previous, entries, commit_index, round };
        previous = LogPosition { term: Term(1), index: previous.index.plus(count as u64) };
        let envelope = Envelope { from: id(2), to: id(1), term: Term(1), message };
        network.transport(id(2)).send(&mut vec![envelope]);
        wait_until("the entries are durable", || {
            let now = server.status();
            now.metrics.messages_received > before.messages_received
                && now.durable_index == previous.index
        });
        server.status().metrics.messages_sent - before.messages_sent
    };
    replies(1, 0);
    assert_eq!([replies(1, 1), replies(1, 1), replies(0, 1), replies(1, 2)], [2, 1, 1, 2]);
}

/// A clock whose sink the test calls with any epoch.
#[derive(Clone, Default)]
struct LateClock(Arc<Mutex<Option<TimerSink>>>);

impl Clock for LateClock {
    fn start(&mut self, sink: TimerSink) -> io::Result<()> {
        *self.0.lock().unwrap() = Some(sink);
        Ok(())
    }

    fn now(&self) -> Duration {
        Duration::ZERO
    }

    fn set(&mut self, _timer: Timer, _epoch: u64, _after: Duration) {}

    fn stop(&mut self) {
        *self.0.lock().unwrap() = None;
    }
}

#[test]
fn timer_with_an_old_epoch_is_ignored() {
    let clock = LateClock::default();
    let transport = Network::new().transport(id(1));
    let parts = parts(&Journal::default(), &Disk::new(), transport, clock.clone());
    let server =
        Server::start(without_pre_vote(config(1, 3)), parts).expect("the settings are valid");
    let sink = clock.0.lock().unwrap().clone().expect("the server has started the clock");
    sink.fire(Timer::Election, 1);
    wait_until("the server has stored its own vote", || {
        let status = server.status();
        status.term == Term(1) && status.pending_writes == 0
    });
    // The election has set the timer again, with epoch 2, and with 3 once the vote is durable.
    sink.fire(Timer::Election, 2);
    assert_eq!(server.propose(1), Err(Error::NotLeader { hint: None }));
    assert_eq!(server.status().term, Term(1), "an old timer started an election");
    sink.fire(Timer::Election, 3);
    wait_until("the server starts another election", || server.status().term == Term(2));
}
