//! Wake-ups: **for each condition that wakes the driver, a loom test fails if that wake-up is
//! lost.**
//!
//! Such a test waits for the effect of one input, and sends nothing meanwhile. No timer fires by
//! itself, so a lost wake-up is a deadlock.
//!
//! | field of the inbox | test |
//! |---|---|
//! | `persisted`, `requests`, `timers` | `servers::write_is_durable_before_its_reply` |
//! | `shutdown` | `servers::server_can_be_shut_down_during_its_start` |
//! | `failure` | `outcomes::disk_failure_stops_the_server_and_completes_every_request` |
//! | `messages` | `peers::follower_acknowledges_only_durable_entries` |
//! | `finished`, `recorded` | `snapshots::snapshot_is_saved_then_recorded_then_published` |
//! | `wake`, for a backlog | `servers::long_command_continues_whichever_thread_has_begun_it` |
//! | `operator`, `removed`, and the other uses of `wake` | this module |
//!
//! The module `stops` tests that the driver's thread also wakes if another thread's batch has
//! failed.

use crate::common::{Journal, TIMEOUT, config, id};
use crate::fixture::{SingleServer, watch_until};
use crate::played_peers::{heartbeat, start_follower};
use crate::{Preemptions, in_every_order};
use quorate_core::{Index, Message, Successor, Term};
use quorate_runtime::memory::Network;
use quorate_runtime::{
    Budget, ChangeError, Client, Clock, Error, Leadership, Operation, Preparation, Problem,
    Proposer, ReplySlot, SystemClock, Timer, TimerSink,
};
use std::sync::Arc;
use std::time::Duration;

/// Runs a test with a follower that has no other input. At most 2 preemptions.
fn with_idle_follower(test: fn(&Client<Journal>)) {
    in_every_order(Preemptions::AtMost(2), move || {
        let server = SingleServer::start_in(config(1, 3), &Network::new(), None).server;
        test(&server);
        assert_eq!(server.shutdown(), Ok(()));
    });
}

#[test]
fn request_of_an_operator_is_answered() {
    with_idle_follower(|client| {
        let refusal = ChangeError::Failed(Error::NotLeader { hint: None });
        assert_eq!(client.transfer(Successor::Any), Err(refusal));
    });
}

#[test]
fn removal_is_published() {
    with_idle_follower(|client| {
        client.report_removal(Index(5));
        watch_until(client, |status| status.removed == Some(Index(5)));
    });
}

#[test]
fn undecodable_message_is_published() {
    with_idle_follower(|client| {
        client.report_undecodable(id(2));
        watch_until(client, |_| matches!(client.problems()[..], [Problem::Undecodable { .. }]));
    });
}

#[test]
fn new_budget_and_probe_each_cause_a_batch() {
    with_idle_follower(|client| {
        client.set_budget(Budget::UNLIMITED);
        watch_until(client, |_| client.leader_view().batches == 1);
        client.wake();
        watch_until(client, |_| client.leader_view().batches == 2);
    });
}

/// At most 2 preemptions.
#[test]
fn exit_of_the_leader_starts_a_pre_vote() {
    in_every_order(Preemptions::AtMost(2), || {
        let (SingleServer { server, .. }, peers) = start_follower();
        peers.send(2, Term(1), heartbeat());
        peers.wait_for(|sent| matches!(sent, Message::AppendAccepted { .. }));

        server.report_exit(id(2));
        peers.wait_for(|sent| matches!(sent, Message::RequestPreVote { .. }));
        assert_eq!(server.shutdown(), Ok(()));
    });
}

/// Yields once, and then lets the command `n` wait until `n` commands are applied.
struct OneByOne {
    has_yielded: bool,
}

impl Proposer<Journal> for OneByOne {
    fn begin(&mut self, _: &Leadership) {}

    fn prepare(&mut self, journal: &Journal, command: &mut u64) -> Preparation<u64> {
        if !self.has_yielded {
            self.has_yielded = true;
            return Preparation::Yield;
        }
        if *command > journal.commands().len() as u64 {
            return Preparation::Wait;
        }
        Preparation::Ready
    }

    fn needs_barrier(&mut self, (): &mut ()) -> bool {
        false
    }

    fn barrier(&mut self) -> u64 {
        unreachable!("no read waits")
    }
}

/// At most 1 preemption.
#[test]
fn writes_that_the_proposer_has_delayed_continue() {
    in_every_order(Preemptions::AtMost(1), || {
        let proposer = Box::new(OneByOne { has_yielded: false });
        let single = SingleServer::start_in(config(1, 1), &Network::new(), Some(proposer));
        single.become_leader();

        let server = single.server;
        let first = server.request(Operation::Write(0)).expect("there is room");
        assert_eq!(server.propose(1), Ok(2));
        assert_eq!(first.wait(), Ok(1));
        assert_eq!(server.shutdown(), Ok(()));
    });
}

/// Exhaustive. The thread of the real clock may already wait for the distant timer.
#[test]
fn earlier_timer_wakes_the_clock() {
    in_every_order(Preemptions::Any, || {
        let fired = Arc::new(ReplySlot::default());
        let slot = Arc::clone(&fired);
        let mut clock = SystemClock::new();
        clock.start(TimerSink::new(move |timer, _| slot.put(timer))).expect("it starts");

        clock.set(Timer::Election, 1, Duration::from_secs(3600));
        clock.set(Timer::Heartbeat, 1, Duration::ZERO);
        assert_eq!(fired.wait(TIMEOUT), Some(Timer::Heartbeat));
        clock.stop();
    });
}
