//! The peers of n1 in a cluster of three. The test plays them, because loom allows only five
//! threads.
//!
//! They check that each vote and each acknowledgement of n1 is durable when it leaves.

use crate::common::{TIMEOUT, config, id, without_pre_vote};
use crate::fixture::{SingleServer, Tap};
use quorate_core::{Entry, Envelope, Index, LogId, LogPosition, Message, Payload, Round, Term};
use quorate_runtime::mailbox::Mailbox;
use quorate_runtime::memory::{Disk, Network};
use quorate_runtime::{Config, Delivery, MessageSink, NEWEST_VERSION, Origin, Timer, Transport};
use std::sync::Arc;

/// The position before the first entry.
pub(crate) const START: LogPosition = LogPosition { term: Term::ZERO, index: Index::ZERO };

/// The servers n2 and n3.
pub(crate) struct Peers {
    tap: Arc<Tap>,
    received: Arc<Mailbox<Vec<Delivery<u64>>>>,
}

/// Starts n1 as a follower without a leader.
pub(crate) fn start_follower() -> (SingleServer, Peers) {
    start(config(1, 3))
}

/// Starts n1, and elects it for term 1. No peer has acknowledged its no-op.
pub(crate) fn start_leader() -> (SingleServer, Peers) {
    let (single, peers) = start(without_pre_vote(config(1, 3)));
    assert!(single.clock.fire(Timer::Election));
    peers.wait_for(|sent| matches!(sent, Message::RequestVote { .. }));
    peers.send(2, Term(1), Message::VoteGranted);
    peers.wait_for(|sent| matches!(sent, Message::AppendEntries { .. }));
    (single, peers)
}

fn start(config: Config) -> (SingleServer, Peers) {
    let network = Network::new();
    let single = SingleServer::start_in(config, &network, None);
    let peers = Peers { tap: Arc::clone(&single.tap), received: Arc::default() };

    let disk = single.disk.clone();
    let received = Arc::clone(&peers.received);
    let sink = MessageSink::new(move |deliveries: &mut Vec<Delivery<u64>>, _| {
        deliveries.iter().for_each(|delivery| assert_durable(&delivery.message, &disk));
        received.push(|all| all.append(deliveries)).is_ok()
    });
    for peer in [2, 3] {
        network.transport(id(peer)).start(sink.clone()).expect("it starts no thread");
    }
    (single, peers)
}

fn assert_durable(envelope: &Envelope<u64>, disk: &Disk<u64>) {
    match envelope.message {
        Message::AppendAccepted { match_index, .. } => {
            assert!(disk.entries() as u64 >= match_index.0, "acknowledged before it is durable");
        }
        Message::VoteGranted => {
            assert_eq!(disk.recovered().voted_for, Some(envelope.to), "the vote is not durable");
        }
        _ => {}
    }
}

impl Peers {
    /// Delivers a message as the real network thread does: this thread may run the driver.
    pub(crate) fn send(&self, from: u8, term: Term, message: Message<u64>) {
        let origin = Origin { log: LogId(from.into()), version: NEWEST_VERSION };
        let message = Envelope { from: id(from), to: id(1), term, message };
        assert!(self.tap.sink().push_or_run(&mut vec![Delivery { origin, message }]));
    }

    /// Waits for a message of n1 to either peer, and discards all that have arrived until then.
    pub(crate) fn wait_for(&self, is_wanted: fn(&Message<u64>) -> bool) {
        loop {
            let mut deliveries = Vec::new();
            self.received.wait_for(TIMEOUT).expect("the mailbox stays open");
            self.received.take_now(&mut deliveries);
            assert!(!deliveries.is_empty(), "timed out waiting for a message");
            if deliveries.iter().any(|delivery| is_wanted(&delivery.message.message)) {
                return;
            }
        }
    }
}

/// Returns a message with one command of this term.
pub(crate) fn append(previous: LogPosition, term: Term) -> Message<u64> {
    let entries = vec![Entry { term, payload: Payload::Command(7) }];
    Message::AppendEntries { previous, entries, commit_index: Index::ZERO, round: Round(0) }
}

pub(crate) fn heartbeat() -> Message<u64> {
    let entries = Vec::new();
    Message::AppendEntries { previous: START, entries, commit_index: Index::ZERO, round: Round(0) }
}
