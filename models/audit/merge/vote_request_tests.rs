//! Tests the audit of recordings in which the runtime has repeated a vote request.

use super::tests::{
    UNLIMITED, files, is_whole, recorded, report, servers, with_promotion_only_on_n1,
};
use crate::testing::{Directory, RecordedCluster, n};
use quorate_cluster::{Action, Envelope};
use quorate_core::{Input, Message, Parameters};
use std::fs;

impl RecordedCluster {
    /// Delivers the first message in flight from one server to another, and returns it.
    fn deliver(&mut self, from: u32, to: u32) -> Envelope {
        let mut in_flight = self.cluster.network.in_flight.keys();
        let message = in_flight.find(|sent| (sent.from, sent.to) == (n(from), n(to)));
        let message = message.cloned().expect("a message");
        self.perform(&Action::Deliver(message.clone()));
        message
    }

    /// Lets a server forget its leader, so that it grants pre-votes.
    fn crash(&mut self, server: u32) {
        self.perform(&Action::Crash { server: n(server), keep: 0 });
    }

    /// Gives a server the pre-votes of some voters, and loses its other requests for them.
    fn collect_pre_votes(&mut self, server: u32, voters: &[u32]) {
        for voter in voters {
            self.deliver(server, *voter);
        }
        let in_flight = Vec::from_iter(self.cluster.network.in_flight.keys().cloned());
        for lost in in_flight.into_iter().filter(|sent| sent.from == n(server)) {
            self.perform(&Action::Drop(lost));
        }
        for voter in voters {
            self.deliver(*voter, server);
        }
        self.perform(&Action::Sync { server: n(server), count: 1 });
    }

    /// Delivers the vote request of a candidate, and loses all other messages. Returns the request.
    fn lose_vote(&mut self, candidate: u32, voter: u32) -> Envelope {
        let request = self.deliver(candidate, voter);
        assert!(matches!(request.message, Message::RequestVote { .. }), "{request:?}");
        self.settle_with(|_| false);
        request
    }
}

#[test]
fn no_end_of_a_recording_turns_a_repeated_request_into_a_violation() {
    let directory = Directory::new("repeated-request");
    let mut cluster = recorded(&directory, servers(3, Parameters::default()), UNLIMITED);

    // Only n1 stores its no-op. Then it stands again, and the vote of n2 is lost.
    cluster.perform(&Action::ElectionTimeout(n(1)));
    cluster.collect_pre_votes(1, &[3]);
    cluster.deliver(1, 3);
    cluster.perform(&Action::Sync { server: n(3), count: 1 });
    cluster.deliver(3, 1);
    cluster.settle_with(|_| false);
    cluster.crash(1);
    cluster.perform(&Action::ElectionTimeout(n(1)));
    cluster.collect_pre_votes(1, &[3]);
    let request = cluster.lose_vote(1, 2);

    // Both voters ask for pre-votes, and n2 gets the request again.
    for voter in [3, 2] {
        cluster.perform(&Action::ElectionTimeout(n(voter)));
        cluster.deliver(voter, 1);
    }
    cluster.record(n(2), &Input::Receive(request));
    cluster.settle_with(|_| false);

    // In a later term, n1 can no longer send it.
    cluster.perform(&Action::ElectionTimeout(n(1)));
    cluster.collect_pre_votes(1, &[2]);
    drop(cluster);
    assert!(is_whole(&report(&directory)));

    for server in 1..=3 {
        let file = files(&directory, server).pop().expect("a file");
        let bytes = fs::read(&file).expect("readable");
        for length in 0..=bytes.len() {
            fs::remove_file(&file).expect("a file");
            fs::write(&file, &bytes[..length]).expect("written");
            if let Ok(report) = super::tests::audited(&directory) {
                assert_eq!(report.finding, None, "{length} bytes of n{server}");
            }
        }
    }
}

#[test]
fn a_standing_learner_repeats_its_request_in_the_step_that_ends_its_candidacy() {
    let directory = Directory::new("repeated-by-learner");
    let mut cluster = with_promotion_only_on_n1(&directory, Parameters::default());

    // n1 misses the election of n2.
    (1..=4).for_each(|server| cluster.crash(server));
    cluster.perform(&Action::ElectionTimeout(n(2)));
    cluster.settle_with(|server| server != n(1));
    (1..=4).for_each(|server| cluster.crash(server));

    // n4 blocks n1 with its newer log, so it stands. The vote of n1 is lost.
    cluster.perform(&Action::ElectionTimeout(n(1)));
    cluster.deliver(1, 4);
    cluster.collect_pre_votes(4, &[2, 3]);
    let request = cluster.lose_vote(4, 1);

    cluster.perform(&Action::ElectionTimeout(n(1)));
    cluster.deliver(1, 4);
    assert!(cluster.cluster.servers[3].state.role.follower().is_some());
    cluster.record(n(1), &Input::Receive(request));
    drop(cluster);
    assert!(is_whole(&report(&directory)), "{:?}", report(&directory));
}
