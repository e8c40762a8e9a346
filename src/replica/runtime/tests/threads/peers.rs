//! One server of three, as follower and as leader.

use crate::common::TIMEOUT;
use crate::fixture::{OnOutcome, SingleServer, watch_until};
use crate::played_peers::{START, append, heartbeat, start_follower, start_leader};
use crate::{Preemptions, in_every_order};
use quorate_core::{Index, LogPosition, Message, Round, Term};
use quorate_runtime::sync::{Gauge, spawn};
use quorate_runtime::{Error, Operation, ReplySlot, Request, RoleName};
use std::sync::Arc;

/// At most 2 preemptions.
#[test]
fn follower_acknowledges_only_durable_entries() {
    in_every_order(Preemptions::AtMost(2), || {
        let (SingleServer { server, .. }, peers) = start_follower();
        let first = LogPosition { term: Term(1), index: Index(1) };
        peers.send(2, Term(1), append(START, Term(1)));
        peers.send(2, Term(1), append(first, Term(1)));
        peers
            .wait_for(|sent| matches!(sent, Message::AppendAccepted { match_index: Index(2), .. }));
        assert_eq!(server.shutdown(), Ok(()));
    });
}

/// At most 2 preemptions.
#[test]
fn only_the_durable_vote_is_granted() {
    in_every_order(Preemptions::AtMost(2), || {
        let (SingleServer { server, .. }, peers) = start_follower();
        peers.send(2, Term(1), Message::RequestVote { last: START });
        peers.send(3, Term(1), Message::RequestVote { last: START });
        peers.wait_for(|sent| *sent == Message::VoteGranted);
        assert_eq!(server.shutdown(), Ok(()));
    });
}

/// At most 1 preemption. The follower can be faster than the leader's own disk.
#[test]
fn leader_commits_with_one_follower_and_its_own_disk() {
    in_every_order(Preemptions::AtMost(1), || {
        let (SingleServer { server, disk, .. }, peers) = start_leader();
        peers.send(2, Term(1), Message::AppendAccepted { match_index: Index(1), round: Round(0) });
        watch_until(&server, |status| status.commit_index == Index(1));
        assert_eq!(disk.entries(), 1, "committed before it is durable on a majority");
        assert_eq!(server.shutdown(), Ok(()));
    });
}

/// At most 1 preemption.
#[test]
fn write_at_a_deposed_leader_ends_without_success() {
    in_every_order(Preemptions::AtMost(1), || {
        let (SingleServer { server, .. }, peers) = start_leader();
        let write = server.request(Operation::Write(1)).expect("there is room");
        peers.send(3, Term(2), append(START, Term(2)));
        assert!(matches!(write.wait(), Err(Error::InDoubt | Error::NotLeader { .. })));
        assert_eq!(server.shutdown(), Ok(()));
    });
}

/// At most 1 preemption. The threads of the client and of the network may both run the driver.
#[test]
fn deposed_leader_publishes_its_role_and_then_fails_each_request_once() {
    static CLIENT_HAS_RUN_DRIVER: Gauge = Gauge::new(0);

    in_every_order(Preemptions::AtMost(1), || {
        let (SingleServer { server, tap, .. }, peers) = start_leader();
        let deliveries = Arc::new(Gauge::new(0));
        let mut requests = Vec::new();
        let mut outcomes = Vec::new();
        for operation in [Operation::Read(()), Operation::Write(1)] {
            let slot = Arc::new(ReplySlot::default());
            outcomes.push(Arc::clone(&slot));

            let client = server.client();
            let deliveries = Arc::clone(&deliveries);
            let sink = OnOutcome(move |outcome| {
                deliveries.add(1);
                slot.put((outcome, client.status().role));
            });
            requests.push(Request { operation, sink: Arc::new(sink), tag: 0 });
        }

        let client = server.client();
        let thread = spawn("client".into(), move || {
            assert_eq!(client.submit(&mut requests), Ok(()));
            if tap.has_run_driver() {
                CLIENT_HAS_RUN_DRIVER.add(1);
            }
        });
        peers.send(3, Term(2), heartbeat());
        assert!(thread.expect("it starts").join());

        for slot in outcomes {
            let (outcome, role) = slot.wait(TIMEOUT).expect("an outcome");
            assert!(
                matches!(outcome, Err(Error::InDoubt | Error::NotLeader { .. })),
                "{outcome:?}"
            );
            assert_eq!(role, RoleName::Follower);
        }
        assert_eq!(server.shutdown(), Ok(()));
        assert_eq!(deliveries.get(), 2);
    });
    assert!(CLIENT_HAS_RUN_DRIVER.get() > 0 || cfg!(not(quorate_loom)));
}
