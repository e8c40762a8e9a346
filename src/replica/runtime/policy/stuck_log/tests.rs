//! Tests the decisions of n1, which leads three servers and cannot save its snapshot.

use super::{DueSnapshot, Remedy, StuckLog};
use crate::interface::config::Timing;
use quorate_core::{
    Configuration, Envelope, Index, Input, Membership, Message, Parameters, Round, ServerId, State,
    step,
};
use std::time::Duration;

fn n(number: u32) -> ServerId {
    ServerId::new(number).expect("not zero")
}

struct Stuck {
    state: State<()>,
    log: StuckLog,
    snapshot: DueSnapshot,
    now: Duration,
}

impl Stuck {
    /// Elects n1, lets these followers store its no-op, and begins the standstill.
    fn new(followers: &[u32]) -> Stuck {
        let voters = Configuration::new((1..=3).map(n).collect()).expect("three servers");
        let state = State::new(n(1), voters);
        let log = StuckLog::new(Timing::default());
        let snapshot = DueSnapshot { after: Index::ZERO, bytes: Some(0) };
        let mut stuck = Stuck { state, log, snapshot, now: Duration::ZERO };

        stuck.step(Input::ElectionTimeout);
        stuck.step(Input::Persisted(1));
        stuck.receive(2, Message::VoteGranted);
        stuck.step(Input::Persisted(1));
        followers.iter().for_each(|follower| stuck.acknowledge(*follower));
        assert_eq!(stuck.wait(), None);
        stuck
    }

    fn step(&mut self, input: Input<()>) {
        let parameters = Parameters { pre_vote: false, ..Parameters::default() };
        self.state = step(&parameters, self.state.clone(), input).0;
    }

    fn receive(&mut self, from: u32, message: Message<()>) {
        let term = self.state.current_term;
        self.step(Input::Receive(Envelope { from: n(from), to: n(1), term, message }));
    }

    fn acknowledge(&mut self, follower: u32) {
        let match_index = self.state.log.last_index();
        self.receive(follower, Message::AppendAccepted { match_index, round: Round::ZERO });
    }

    fn append_test(&mut self) {
        self.step(Input::Change(Membership::from(*self.state.configuration())));
    }

    /// Returns whether a heartbeat after a long time leads to a transfer. All disks work.
    fn transfers(&mut self) -> bool {
        if self.wait() != Some(Remedy::TestDisks) {
            return false;
        }
        self.append_test();
        [2, 3].into_iter().for_each(|follower| self.acknowledge(follower));
        self.log.on_waiting(self.snapshot, &self.state, Duration::ZERO, self.now).is_some()
    }

    /// Returns the decision at a heartbeat after a long time.
    fn wait(&mut self) -> Option<Remedy> {
        self.now += Duration::from_secs(10);
        self.log.on_waiting(self.snapshot, &self.state, Duration::ZERO, self.now)
    }
}

#[test]
fn a_transfer_waits_until_a_quorum_of_followers_has_stored_a_new_entry() {
    let mut stuck = Stuck::new(&[2, 3]);
    assert_eq!(stuck.wait(), Some(Remedy::TestDisks));
    stuck.append_test();
    assert_eq!(stuck.wait(), None);

    stuck.acknowledge(2);
    assert!(!stuck.log.has_passed_test(&stuck.state));
    assert_eq!(stuck.wait(), None, "the leader's disk may hang");

    stuck.acknowledge(3);
    assert!(stuck.log.has_passed_test(&stuck.state));
    assert_eq!(stuck.wait(), Some(Remedy::Transfer(n(2))));
    assert_eq!(stuck.wait(), Some(Remedy::TestDisks), "a test serves one transfer");
}

#[test]
fn a_test_that_the_core_has_refused_is_repeated() {
    let mut stuck = Stuck::new(&[2, 3]);
    assert_eq!(stuck.wait(), Some(Remedy::TestDisks));
    assert!(!stuck.log.has_passed_test(&stuck.state));
    assert_eq!(stuck.wait(), Some(Remedy::TestDisks));
}

#[test]
fn a_leader_counts_once_it_has_stored_the_new_entry() {
    let mut stuck = Stuck::new(&[2]);
    assert_eq!(stuck.wait(), Some(Remedy::TestDisks));
    stuck.append_test();
    stuck.acknowledge(2);
    assert_eq!(stuck.wait(), None);

    stuck.step(Input::Persisted(1));
    assert!(stuck.log.has_passed_test(&stuck.state));
    assert_eq!(stuck.wait(), Some(Remedy::Transfer(n(2))));
}

#[test]
fn aborted_transfers_slow_down_to_one_a_minute() {
    let mut stuck = Stuck::new(&[2, 3]);
    let mut transfers_in_ten_minutes = || (0..60).filter(|_| stuck.transfers()).count();
    assert!(transfers_in_ten_minutes() > 10);
    assert_eq!(transfers_in_ten_minutes(), 10);
}
