//! Slow disks, and disks that went back in time: what clients notice, and what servers report.

use crate::common::{Journal, id};
use crate::simulation::Simulation;
use quorate_core::{Envelope, Index, LogPosition, Message, Round, Snapshot, Successor, Term};
use quorate_runtime::memory::Disk;
use quorate_runtime::{
    ChangeError, ChangeProgress, ChangeResult, Error, MemberChange, Operation, OperatorRequest,
    Problem, RoleName, Timer, Transport,
};
use std::sync::mpsc;
use std::time::Duration;

/// Starts three servers. The first one leads, and all have two entries.
fn start() -> Simulation {
    let mut simulation = Simulation::start_with(|config| config.limits.waiting_requests = 4);
    simulation.elect(0);
    assert_eq!(simulation.request(Operation::Write(1)), Ok(1));
    simulation
}

impl Simulation {
    fn request(&mut self, operation: Operation<Journal>) -> Result<u64, Error> {
        let reply = self.servers[0].1.request(operation)?;
        self.run();
        reply.wait()
    }

    fn operate(&mut self, request: OperatorRequest) -> ChangeResult {
        let (sender, receiver) = mpsc::channel();
        let answer = move |result| sender.send(result).expect("the test waits");
        self.servers[0].1.submit_operator_request(request, answer);
        self.run();
        receiver.try_recv().expect("the driver has answered")
    }

    fn transfer_to(&mut self, number: u8) -> ChangeResult {
        self.operate(OperatorRequest::Transfer(Successor::Server(id(number))))
    }

    /// Lets the first server send heartbeats, one in each second.
    fn send_heartbeats(&mut self, count: u32) {
        for _ in 0..count {
            self.clocks.iter().for_each(|clock| clock.advance(Duration::from_secs(1)));
            assert!(self.clocks[0].fire(Timer::Heartbeat));
            self.run();
        }
    }

    /// Delivers a message of the first term.
    fn deliver(&mut self, from: u8, to: u8, message: Message<u64>) {
        let envelope = Envelope { from: id(from), to: id(to), term: Term(1), message };
        self.network.transport(id(from)).send(&mut vec![envelope]);
        self.run();
    }

    fn problems(&self) -> Vec<Vec<Problem>> {
        self.servers.iter().map(|(_, client)| client.problems()).collect()
    }

    fn has_no_problems(&self) -> bool {
        self.problems().iter().all(Vec::is_empty)
    }
}

#[test]
fn reads_overtake_a_write_that_waits_for_disks() {
    let mut simulation = start();
    simulation.hung_disks = vec![1, 2];
    let write = simulation.servers[0].1.request(Operation::Write(2)).expect("there is room");
    for _ in 0..20 {
        assert_eq!(simulation.request(Operation::Read(())), Ok(1));
    }
    assert_eq!(simulation.servers[0].1.status().refuses_writes, None);
    simulation.hung_disks.clear();
    simulation.run();
    assert_eq!(write.wait(), Ok(2));
}

#[test]
fn transfer_to_a_slow_server_waits_and_stalls_no_client() {
    let mut simulation = start();
    simulation.hung_disks = vec![1];
    assert_eq!(simulation.request(Operation::Write(2)), Ok(2));
    simulation.send_heartbeats(2);
    for count in 3..6 {
        let progress = simulation.transfer_to(2);
        let Ok(ChangeProgress::Waiting(why)) = progress else { panic!("{progress:?}") };
        assert!(why.contains("entries behind") && why.contains("let it catch up"), "{why}");
        assert_eq!(simulation.request(Operation::Write(count)), Ok(count));
    }
    simulation.hung_disks.clear();
    simulation.run();
    assert!(matches!(simulation.transfer_to(2), Ok(ChangeProgress::Begun(_))));
    assert_eq!(simulation.servers[1].1.status().role, RoleName::Leader);
}

#[test]
fn successor_need_not_have_the_very_last_entries() {
    let mut simulation = start();
    simulation.send_heartbeats(2);
    simulation.hung_disks = vec![1];
    assert_eq!(simulation.request(Operation::Write(2)), Ok(2));
    simulation.send_heartbeats(1);
    assert!(matches!(simulation.transfer_to(2), Ok(ChangeProgress::Begun(_))));
    simulation.hung_disks.clear();
    simulation.run();
    assert_eq!(simulation.servers[1].1.status().role, RoleName::Leader);
}

#[test]
fn leader_reports_a_follower_whose_disk_went_back_in_time() {
    let mut simulation = start();
    drop(simulation.servers.pop());
    simulation.disks[2] = Disk::new();
    let restarted = simulation.start_server(2);
    simulation.servers.push(restarted);
    assert_eq!(simulation.request(Operation::Write(2)), Ok(2));
    simulation.send_heartbeats(1);
    assert!(simulation.has_no_problems(), "a late message could be the reason");
    // The heartbeat of an overtaking read proves nothing.
    let (previous, commit_index, round) = (LogPosition::default(), Index::ZERO, Round::ZERO);
    let entries = Vec::new();
    simulation.deliver(1, 3, Message::AppendEntries { previous, entries, commit_index, round });
    simulation.send_heartbeats(1);

    let problems = simulation.problems();
    let ([leader], [], [follower]) = (&problems[0][..], &problems[1][..], &problems[2][..]) else {
        panic!("{problems:?}")
    };
    let text = leader.to_string();
    assert!(text.starts_with("the disk of n3 went back in time") && text.contains("index 2 "));
    assert!(!leader.prevents_service() && follower.prevents_service());
    assert!(matches!(follower, Problem::MissingEntries { last_index: Index::ZERO, .. }));
    assert_eq!(simulation.servers[0].1.status().followers[1].match_index, Index(2));
    assert_eq!(simulation.disks[2].entries(), 0);

    assert_eq!(simulation.transfer_to(3), Err(ChangeError::Refused(text)));
    let remove = |number| OperatorRequest::Change(MemberChange::Remove(id(number)));
    let refusal = simulation.operate(remove(2)).expect_err("n1 and n3 could commit nothing");
    assert!(refusal.to_string().ends_with("n3, whose disk went back in time; replace it first"));
    assert!(matches!(simulation.operate(remove(3)), Ok(ChangeProgress::Begun(_))));
    simulation.send_heartbeats(1);
    assert_eq!(simulation.problems()[0], []);
}

#[test]
fn repeated_heartbeats_neither_raise_nor_clear_an_alarm() {
    let mut simulation = start();
    drop(simulation.servers.pop());
    simulation.disks[2] = Disk::new();
    let restarted = simulation.start_server(2);
    simulation.servers.push(restarted);
    let repeated = || Message::AppendEntries {
        previous: LogPosition::default(),
        entries: Vec::new(),
        commit_index: Index::ZERO,
        round: Round::ZERO,
    };

    // After one rejection, the missing entries may be on a slow link.
    simulation.send_heartbeats(1);
    simulation.clocks[2].advance(Duration::from_secs(2));
    simulation.deliver(1, 3, repeated());
    assert_eq!(simulation.problems()[2], []);

    simulation.send_heartbeats(1);
    simulation.deliver(1, 3, repeated());
    assert!(matches!(simulation.problems()[2][..], [Problem::MissingEntries { .. }]));
}

#[test]
fn late_rejections_are_no_problem() {
    let mut simulation = start();
    let (hint, round) = (LogPosition::default(), Round::ZERO);
    for _ in 0..3 {
        simulation.deliver(3, 1, Message::AppendRejected { previous: Index(1), hint, round });
        assert!(simulation.has_no_problems());
        simulation.send_heartbeats(2);
    }
}

#[test]
fn hung_disks_are_reported_after_a_request_timeout() {
    let mut simulation = start();
    simulation.send_heartbeats(10);
    simulation.hung_disks = vec![1, 2];
    let _write = simulation.servers[0].1.request(Operation::Write(2)).expect("there is room");
    simulation.send_heartbeats(4);
    assert!(simulation.has_no_problems());
    simulation.send_heartbeats(2);
    let hung = [Problem::DiskHung];
    assert_eq!(simulation.problems(), [[Problem::NoCommit], hung, hung]);
    simulation.hung_disks.clear();
    simulation.run();
    simulation.send_heartbeats(1);
    assert!(simulation.has_no_problems());
}

#[test]
fn follower_reports_that_it_waits_for_a_snapshot() {
    let mut simulation = start();
    let last = LogPosition { term: Term(1), index: Index(9) };
    let (entries, commit_index, round) = (Vec::new(), Index(9), Round::ZERO);
    simulation.deliver(1, 2, Message::InstallSnapshot(Snapshot { last, membership: None }));
    simulation.deliver(
        1,
        2,
        Message::AppendEntries { previous: last, entries, commit_index, round },
    );
    assert_eq!(simulation.problems()[1], [Problem::NeedsSnapshot]);
    // The real leader still has the entries.
    simulation.send_heartbeats(1);
    assert!(simulation.has_no_problems());
}
