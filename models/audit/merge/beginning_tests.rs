//! Audits that begin in the middle of a run: from each beginning that deleting old files can leave,
//! and long after the first entries.

use super::tests::{UNLIMITED, audited, files, is_whole, recorded, report, servers};
use crate::recording::reader::Unreadable;
use crate::testing::{Directory, RecordedCluster, n};
use crate::{DURABLE_WRITES_SURVIVE, Report};
use quorate_cluster::{Action, Setup};
use quorate_core::{Configuration, Parameters, RequestId};
use std::fs;

/// Gives each server several files, and lets the recorder delete none.
const SMALL_FILES: u64 = 40_000;

/// The rules that hold for a server that is replayed alone.
const RULES: [&str; 3] = [DURABLE_WRITES_SURVIVE, "AppliedKept", "StateMachineSafety"];

fn three_servers() -> Setup {
    servers(3, Parameters { pre_vote: false, careful_changes: false, ..Parameters::default() })
}

/// Helpers for runs in which only the servers in `up` receive messages.
impl RecordedCluster {
    fn settle_among(&mut self, up: &[u32]) {
        self.settle_with(|to| up.contains(&to.get()));
    }

    /// Elects the first of these servers.
    fn elect_among(&mut self, up: &[u32]) {
        self.perform(&Action::ElectionTimeout(n(up[0])));
        self.settle_among(up);
        assert!(self.cluster.servers[up[0] as usize - 1].state.role.is_leader());
    }

    /// Writes batches at the first of these servers, each after a heartbeat.
    fn write_among(&mut self, up: &[u32], batches: u64, entries: u64) {
        let server = n(up[0]);
        for _ in 0..batches {
            let first = self.cluster.next_request().0;
            let requests = (first..first + entries).map(RequestId).collect();
            self.perform(&Action::HeartbeatTimeout(server));
            self.perform(&Action::Propose { server, requests });
            self.settle_among(up);
        }
    }

    fn restart(&mut self, server: u32) {
        self.perform(&Action::Crash { server: n(server), keep: 0 });
    }

    fn compact(&mut self, server: u32) {
        let index = self.cluster.servers[server as usize - 1].state.last_applied;
        self.perform(&Action::Compact { server: n(server), index });
    }
}

/// Audits a copy of some recordings, without so many of the oldest files of each server.
fn audit_without(directory: &Directory, deleted: &[usize]) -> Result<Report, Unreadable> {
    let copy = Directory(directory.0.join("copy"));
    fs::create_dir(&copy.0).expect("created");
    for (server, deleted) in (1..).zip(deleted) {
        for file in &files(directory, server)[*deleted..] {
            fs::hard_link(file, copy.0.join(file.file_name().expect("a name"))).expect("linked");
        }
    }
    audited(&copy)
}

/// Returns each choice of the numbers of deleted files that leaves a file of each of three servers.
fn beginnings(directory: &Directory) -> Vec<[usize; 3]> {
    let [first, second, third] = [1, 2, 3].map(|server| files(directory, server).len());
    let mut all = Vec::new();
    for one in 0..first {
        for two in 0..second {
            all.extend((0..third).map(|three| [one, two, three]));
        }
    }
    all
}

/// A run in which n3 is down while n1 and n2 commit writes, and then follows n2.
struct Outage {
    directory: Directory,
    /// The number of files of n1 that show it with these writes applied.
    files_with_writes: usize,
    /// The number of files of n2 before its restart.
    files_before_restart: usize,
}

impl Outage {
    /// With `is_lost`, n2 restarts from a copy that lacks the last writes.
    fn record(is_lost: bool, n1_returns: bool) -> Outage {
        let directory = Directory::new(&format!("outage-{is_lost}-{n1_returns}"));
        let mut cluster = recorded(&directory, three_servers(), SMALL_FILES);
        cluster.elect_first();
        (1..=3).for_each(|server| cluster.restart(server));
        cluster.elect_among(&[1, 2]);
        cluster.write_among(&[1, 2], 60, 1);
        let copy = cluster.cluster.servers[1].clone();
        cluster.write_among(&[1, 2], 2, 1);

        let files_with_writes = files(&directory, 1).len();
        let files_before_restart = files(&directory, 2).len();
        if is_lost {
            cluster.cluster.servers[1] = copy;
        }
        cluster.restart(2);
        cluster.restart(3);
        cluster.elect_among(&[2, 3]);
        cluster.write_among(&[2, 3], 5, 1);

        if n1_returns {
            cluster.restart(1);
        }
        let up: &[u32] = if n1_returns { &[2, 3, 1] } else { &[2, 3] };
        cluster.write_among(up, 60, 2);
        Outage { directory, files_with_writes, files_before_restart }
    }
}

#[test]
fn lost_write_is_found_from_each_beginning_that_shows_it() {
    for n1_returns in [true, false] {
        let outage = Outage::record(true, n1_returns);
        let mut named = Vec::new();
        for deleted in beginnings(&outage.directory) {
            if deleted[0] >= outage.files_with_writes && deleted[1] >= outage.files_before_restart {
                continue;
            }
            let report = audit_without(&outage.directory, &deleted);
            let report = report.unwrap_or_else(|error| panic!("without {deleted:?}: {error}"));
            let found = report.finding.unwrap_or_else(|| panic!("without {deleted:?}: no finding"));
            assert!(RULES.contains(&found.violation.property), "without {deleted:?}: {found}");
            named.push(found.violation.property);
        }
        assert!(named.contains(&RULES[0]) && named.contains(&RULES[2]), "{named:?}");
    }
}

#[test]
fn healthy_outage_holds_from_each_beginning() {
    for n1_returns in [true, false] {
        let outage = Outage::record(false, n1_returns);
        let mut judged_in_part = 0;
        for deleted in beginnings(&outage.directory) {
            match audit_without(&outage.directory, &deleted) {
                Ok(report) => {
                    assert!(is_whole(&report), "without {deleted:?}: {report:#?}");
                    judged_in_part += report.servers[0].skipped;
                }
                Err(error) => assert!(error.why.contains("no common beginning"), "{error}"),
            }
        }
        assert!(judged_in_part > 0);
    }
}

/// These runs crash while writes are pending, of which a recorded state does not show everything.
#[test]
fn random_runs_break_no_rule_from_random_beginnings() {
    for seed in 0..12 {
        let directory = Directory::new(&format!("beginnings-{seed}"));
        let mut random = fastrand::Rng::with_seed(seed);
        let mut cluster = recorded(&directory, three_servers(), 30_000);
        for _ in 0..3000 {
            cluster.perform_any(&mut random, n(6));
        }
        drop(cluster);

        let all = beginnings(&directory);
        for _ in 0..4 {
            let deleted = all[random.usize(..all.len())];
            match audit_without(&directory, &deleted) {
                Ok(report) => assert_eq!(report.finding, None, "seed {seed} without {deleted:?}"),
                Err(error) => assert!(error.why.contains("no common beginning"), "{error}"),
            }
        }
    }
}

/// No other server contradicts n1, because the entry that replaces its own is never committed.
#[test]
fn server_that_loses_an_applied_entry_is_found_across_a_gap() {
    let directory = Directory::new("applied");
    let mut cluster = recorded(&directory, three_servers(), UNLIMITED);
    cluster.elect_first();
    let copy = cluster.cluster.servers[0].clone();
    cluster.write(1);
    cluster.restart(1);
    cluster.cluster.servers[0] = copy;
    cluster.restart(1);
    drop(cluster);

    fs::remove_file(&files(&directory, 1)[1]).expect("a file");
    let found = report(&directory).finding.expect("a violation");
    assert_eq!((found.server, found.violation.property), (n(1), "AppliedKept"), "{found}");
}

/// The replay of all servers ends early, because the recording of their leader does.
#[test]
fn lost_write_is_found_after_the_common_part() {
    let directory = Directory::new("tail");
    let mut cluster = recorded(&directory, three_servers(), UNLIMITED);
    cluster.elect_first();
    let copy = cluster.cluster.servers[1].clone();
    cluster.restart(1);
    cluster.elect_among(&[1, 2, 3]);
    cluster.cluster.servers[1] = copy;
    cluster.restart(2);
    drop(cluster);

    fs::remove_file(&files(&directory, 1)[1]).expect("a file");
    let found = report(&directory).finding.expect("a violation");
    assert_eq!((found.server, found.violation.property), (n(2), DURABLE_WRITES_SURVIVE), "{found}");
}

#[test]
fn refusal_names_the_last_rejected_states() {
    let directory = Directory::new("rejection");
    let mut cluster = recorded(&directory, three_servers(), UNLIMITED);
    cluster.elect_first();
    (1..=3).for_each(|server| cluster.restart(server));
    // n1 learns of a commit in one term, and n3 only in the next.
    cluster.elect_among(&[2, 1]);
    cluster.perform(&Action::ElectionTimeout(n(2)));
    cluster.restart(2);
    cluster.elect_among(&[2, 3]);
    drop(cluster);

    let refused = audit_without(&directory, &[1, 1, 1]).expect_err("no common beginning");
    assert!(refused.why.contains("the servers are in the terms 2 and 3"), "{refused}");
}

/// The first window leaves out the log of n1, which was the leader when its recording ended, and
/// that of n3, which catches up later.
#[test]
fn servers_far_behind_the_snapshots_do_not_disturb_an_audit() {
    let directory = Directory::new("far");
    let setup = Setup { servers: 4, voters: 3, ..three_servers() };
    let mut cluster = recorded(&directory, setup, UNLIMITED);
    cluster.elect_first();
    cluster.elect_among(&[2, 3]);
    for voters in [[1, 2, 3, 4].as_slice(), &[2, 3, 4]] {
        let next = Configuration::new(voters.iter().copied().map(n).collect()).expect("voters");
        cluster.perform(&Action::Change { server: n(2), next });
        cluster.write_among(&[2, 3, 4], 2, 1);
    }
    cluster.write_among(&[2, 4], 10, 500);

    for server in [2, 4] {
        cluster.compact(server);
        cluster.restart(server);
    }
    // n3 reaches the next term alone, so the audit can begin before it catches up.
    cluster.perform(&Action::ElectionTimeout(n(3)));
    cluster.settle_among(&[3]);
    cluster.elect_among(&[2, 4]);
    cluster.write_among(&[2, 4], 3, 1);
    cluster.write_among(&[2, 4, 3], 100, 1);
    drop(cluster);

    let report = audit_without(&directory, &[0, 1, 0, 1]).expect("readable");
    assert!(is_whole(&report), "{report:#?}");
    let returned = &report.servers[2];
    assert!(returned.first_index < 20 && returned.last_index > 5100, "{report:#?}");
}

/// The first attempt at a cut leaves the leader thousands of entries behind its followers.
#[test]
fn gaps_that_move_the_followers_far_ahead_raise_no_alarm() {
    let directory = Directory::new("ahead");
    let mut cluster = recorded(&directory, three_servers(), UNLIMITED);
    cluster.elect_first();
    (2..=3).for_each(|server| cluster.restart(server));
    cluster.write_among(&[1, 2, 3], 10, 500);
    cluster.write_among(&[1, 2, 3], 2, 1);
    for server in 2..=3 {
        cluster.compact(server);
        cluster.restart(server);
    }
    cluster.write_among(&[1, 2, 3], 10, 1);
    drop(cluster);

    for server in 2..=3 {
        fs::remove_file(&files(&directory, server)[1]).expect("a file");
    }
    let report = report(&directory);
    assert_eq!(report.finding, None);
    assert!(report.servers.iter().all(|server| server.last_index > 5000), "{report:#?}");
}

#[test]
fn server_that_loses_its_vote_is_found_across_a_gap() {
    let directory = Directory::new("vote");
    let mut cluster = recorded(&directory, three_servers(), UNLIMITED);
    cluster.elect_first();
    let copy = cluster.cluster.servers[1].clone();
    cluster.perform(&Action::ElectionTimeout(n(2)));
    cluster.settle_among(&[2]);
    cluster.perform(&Action::ElectionTimeout(n(2)));
    cluster.restart(2);
    cluster.cluster.servers[1] = copy;
    cluster.restart(2);
    drop(cluster);

    fs::remove_file(&files(&directory, 2)[1]).expect("a file");
    let found = report(&directory).finding.expect("a violation");
    assert_eq!((found.server, found.violation.property), (n(2), DURABLE_WRITES_SURVIVE), "{found}");
}
