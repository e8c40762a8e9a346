//! Fault injection: three servers under load, with one or two faults at a time.
//!
//! A seed determines the order of the faults. Threads and network depend on the machine, so a seed
//! does not repeat a run exactly.
//!
//! After each round, all servers must run, follow one leader, catch up, and accept writes within
//! [`quorate_support::TIMEOUT`]. At the end, all servers restart. Each must have all acknowledged
//! writes on its disk, and the history of the clients must be linearizable, with its
//! transactions, scripts, watches and deadlines. Each reply in a pipeline must also fit the
//! commands before it, and one order across keys and connections must explain all races.
//!
//! `cargo xtask torture --minutes N --seed S` runs the test for any time. `upgrades` adds servers
//! of the previous release, and `endurance` combines all of this with certificates, replaced
//! servers and backups. `memory` has other clients and faults, for servers with a memory limit.

mod bystanders;
mod certificates;
mod endurance;
mod faults;
mod greedy_clients;
mod memory;
mod upgrades;

use crate::harness::HARNESS;
use crate::load::{Load, LoadOptions};
use crate::recordings::audit;
use crate::workload::races::USUAL_RARITY;
use faults::FaultSchedule;
use quorate_kv::resp::Value;
use quorate_server_support::Cluster;
use quorate_support::wait_until;
use std::fs;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant};

/// No fault lasts longer than a request may, so no write must be left in doubt. Short segments are
/// replaced more often, and a short log leads to snapshots.
const OPTIONS: &[&str] =
    &["--request-timeout", "20s", "--segment-bytes", "64K", "--max-log-bytes", "16M"];

/// The server with its data on the small file system, if there is one.
const ON_SMALL_DISK: usize = 2;

/// A running test.
pub(crate) struct Torture {
    cluster: Cluster,
    /// The servers of the cluster. Replaced ones are no longer among them.
    members: [usize; 3],
    load: Option<Load>,
    random: fastrand::Rng,
    seed: u64,
    /// The leader at the beginning of the round.
    leader: usize,
    start: Instant,
    /// The number of writes that servers could leave in doubt.
    in_doubt: u64,
    /// The longest recovery after a round.
    longest: Duration,
    rounds: u32,
    /// The directory of the small file system.
    small_disk: Option<PathBuf>,
}

/// The checked history of all clients.
struct CheckedHistory {
    operations: usize,
    /// The number of operations with an unknown outcome.
    unknown: usize,
    /// The number of keys that were written once, and that all servers still have.
    kept: usize,
}

/// Returns the value of an environment variable that `cargo xtask` sets.
fn setting(name: &str) -> String {
    std::env::var(name).unwrap_or_else(|_| panic!("{name}: not set; use cargo xtask"))
}

/// Returns the number in an environment variable that `cargo xtask` sets.
fn number(name: &str) -> u64 {
    let text = setting(name);
    text.parse().unwrap_or_else(|_| panic!("{name}: {text:?}; expected a number"))
}

#[test]
#[ignore = "runs for any time: cargo xtask torture"]
fn torture_of_any_length() {
    torture(number("QUORATE_SEED"), Duration::from_secs(60 * number("QUORATE_MINUTES")));
}

/// Runs at least for this time, and until each fault has occurred.
fn torture(seed: u64, length: Duration) {
    let mut torture = Torture::begin(seed, None);
    let mut schedule = FaultSchedule::new(torture.small_disk.is_some());
    while torture.start.elapsed() < length || !schedule.is_complete() {
        torture.round(&mut schedule);
    }
    torture.end();
}

impl Torture {
    /// Starts the servers and the clients. Servers of the previous release are not recorded,
    /// because the audit repeats steps of this one.
    fn begin(seed: u64, previous: Option<&Path>) -> Torture {
        let mut cluster = HARNESS.with_failover().prepare(&format!("torture_{seed}"), 3, OPTIONS);
        cluster.use_proxies(seed);
        cluster.is_recorded = previous.is_none();
        let programs = previous.map(|program| [0, 1, 2].map(|index| (index, program.to_owned())));
        cluster.programs.extend(programs.into_iter().flatten());
        let small_disk = std::env::var_os("QUORATE_SMALL_DISK").map(PathBuf::from);
        if let Some(disk) = &small_disk {
            let data = disk.join("n3");
            // The last test on this disk may have left a log.
            let _ = fs::remove_dir_all(&data);
            cluster.set_data_directory(ON_SMALL_DISK, data);
        }
        cluster.start_all();
        let options = LoadOptions {
            clients: 8,
            seed: seed << 8,
            timeout: Duration::from_secs(25),
            max_pause: Duration::from_millis(20),
        };
        let load = Load::start(options, cluster.client_ports());
        load.use_races(USUAL_RARITY);
        let (random, start) = (fastrand::Rng::with_seed(seed), Instant::now());
        let (longest, rounds) = (Duration::ZERO, 0);
        let (members, load, leader, in_doubt) = ([0, 1, 2], Some(load), 0, 0);
        Torture {
            cluster,
            members,
            load,
            random,
            seed,
            leader,
            start,
            in_doubt,
            longest,
            rounds,
            small_disk,
        }
    }

    fn load(&self) -> &Load {
        self.load.as_ref().expect("a running load")
    }

    /// Prints an event with the time and the number of acknowledged writes.
    fn say(&self, what: &str) {
        let (seconds, written) = (self.start.elapsed().as_secs_f64(), self.load().acknowledged());
        println!("{seconds:7.1} s {written:8} written  {what}");
    }

    /// Injects one or two faults, repairs them, and waits for the recovery.
    fn round(&mut self, schedule: &mut FaultSchedule) {
        self.rounds += 1;
        self.leader = self.cluster.leader();
        let fault = schedule.next(&mut self.random);
        if fault.is_exclusive() {
            self.say(&format!("{fault}"));
            self.run_exclusive(fault);
        } else {
            let other = if self.random.bool() { schedule.second(&mut self.random) } else { None };
            let lasts = Duration::from_millis(self.random.u64(300..2500));
            let both = other.map(|other| format!(", and {other}")).unwrap_or_default();
            self.say(&format!("{fault}{both}, for {} ms", lasts.as_millis()));
            other.into_iter().for_each(|other| self.inject(other));
            self.inject(fault);
            // The load continues during the fault.
            thread::sleep(lasts);
        }
        self.repair();
        self.recover();
        if fault.is_exclusive() {
            // The server has stopped by itself, and left its clients in doubt.
            self.in_doubt = self.load().in_doubt();
        }
        assert_eq!(self.load().in_doubt(), self.in_doubt, "another server could decide the write");
    }

    /// Waits until all servers have caught up with a leader, and writes succeed.
    fn recover(&mut self) {
        let start = Instant::now();
        self.assert_all_run();
        self.cluster.leader();
        self.members.iter().for_each(|index| self.cluster.wait_until_caught_up(*index));
        self.load().wait_for(30);
        self.longest = self.longest.max(start.elapsed());
        self.assert_all_run();
    }

    fn assert_all_run(&mut self) {
        for index in self.members {
            let server = self.cluster.servers[index].as_mut();
            let status = server.map(|server| server.0.try_wait().expect("a child"));
            assert_eq!(status, Some(None), "n{} has ended", index + 1);
        }
    }

    /// Stops the clients, and checks their history and the recordings of all servers.
    fn end(mut self) {
        let history = self.check_history();
        self.audit(history);
    }

    /// Stops the servers, and audits their recordings. An incomplete audit is a failure.
    fn audit(mut self, CheckedHistory { operations, unknown, kept }: CheckedHistory) {
        self.kill_all();
        let (code, report) = audit(&self.cluster);
        println!("{report}");
        assert_eq!(code, Some(0), "the audit of the recordings");
        println!(
            "TORTURE PASSED with seed {}: {:.0} s, {} rounds of faults, {operations} linearizable operations, \
             {unknown} with an unknown outcome, {kept} unique keys without a loss, longest recovery {:.1} s",
            self.seed,
            self.start.elapsed().as_secs_f64(),
            self.rounds,
            self.longest.as_secs_f64()
        );
        let _ = fs::remove_dir_all(&self.cluster.directory);
    }

    fn kill_all(&mut self) {
        self.members.iter().for_each(|index| self.cluster.kill(*index));
    }

    /// Stops the clients, and checks their history and the data of each server.
    fn check_history(&mut self) -> CheckedHistory {
        self.load().wait_for_pipelined_reads(50);
        self.say("the clients end");
        let record = self.load.take().expect("a running load").end();
        record.write(&self.history()).expect("written");
        // After a restart, all reads come from the disks.
        self.kill_all();
        self.members.iter().for_each(|index| self.cluster.start_server(*index, &[]));
        let leader = self.cluster.leader();
        self.members.iter().for_each(|index| self.cluster.wait_until_caught_up(*index));
        let mut client = self.cluster.connect(leader);
        record.assert_nothing_lost(&mut client);
        // Each server must have all writes, not only the leader.
        wait_until("all servers have applied the same entries", || {
            let applied =
                self.members.map(|index| self.cluster.info(index)?.number("last_applied"));
            applied.iter().all(|index| index.is_some() && *index == applied[0])
        });
        for index in self.members {
            let mut client = self.cluster.connect(index);
            assert_eq!(client.request(&["READONLY"]).expect("a reply"), Value::OK);
            record.assert_nothing_lost(&mut client);
        }
        record.assert_one_order(&mut client);
        let kept = record.written_once();
        let (operations, unknown) = record.assert_linearizable(&mut client);
        CheckedHistory { operations, unknown, kept }
    }

    fn history(&self) -> PathBuf {
        self.cluster.directory.join("history.txt")
    }
}

impl Drop for Torture {
    /// After a failure, the files of the run are kept for analysis.
    fn drop(&mut self) {
        if !thread::panicking() {
            return;
        }
        let written = self.load.as_ref().map(|load| load.write(&self.history()));
        if let Some(Err(error)) = written {
            println!("{}: {error}", self.history().display());
        }
        println!(
            "TORTURE FAILED with seed {} after {:.0} s and {} rounds; logs, data and history.txt \
             are in {}",
            self.seed,
            self.start.elapsed().as_secs_f64(),
            self.rounds,
            self.cluster.directory.display()
        );
    }
}
