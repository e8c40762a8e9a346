//! Endurance: runs clusters one after another for a given time.
//!
//! The previous release bootstraps each cluster. Its servers are upgraded and downgraded, begin to
//! use certificates, endure each fault, and are replaced, always under the same load. Then the
//! history of the clients and the recordings of the servers are checked, and a new cluster must
//! continue with a backup.
//!
//! A cluster lives for a quarter of an hour, because its checks need the whole history in memory.

use super::faults::FaultSchedule;
use super::{Torture, number, setting};
use crate::backups::{assert_equal_data, backup, restore};
use crate::harness::HARNESS;
use crate::replacements::replace;
use quorate_kv::resp;
use quorate_support::wait_until;
use std::path::Path;
use std::thread;
use std::time::Duration;

/// The longest life of a cluster in minutes.
const LIFE: u64 = 15;

/// The number of faults between two renewals of all certificates.
const RENEWAL: u32 = 8;

#[test]
#[ignore = "runs for any time: cargo xtask endurance"]
fn endurance_of_any_length() {
    let (minutes, first) = (number("QUORATE_MINUTES"), number("QUORATE_SEED"));
    let previous = setting("QUORATE_PREVIOUS");
    let lives = minutes.div_ceil(LIFE);
    let length = Duration::from_secs(60 * minutes / lives);
    (first..first + lives).for_each(|seed| live(seed, length, Path::new(&previous)));
    println!("ENDURANCE PASSED: {lives} clusters");
}

/// Runs one cluster from its bootstrap to its backup.
fn live(seed: u64, length: Duration, previous: &Path) {
    let mut torture = Torture::begin(seed, Some(previous));
    torture.upgrade(previous);
    torture.begin_tls();
    let mut schedule = FaultSchedule::new(torture.small_disk.is_some());
    for fault in 1..=schedule.len() {
        torture.round(&mut schedule);
        if fault.is_multiple_of(RENEWAL) {
            torture.renew_certificates();
        }
        // The load continues without faults.
        thread::sleep((length * fault / schedule.len()).saturating_sub(torture.start.elapsed()));
    }
    torture.replace_all();
    let history = torture.check_history();
    torture.wait_for_expiries();
    let data = assert_equal_data(&torture.cluster, &torture.members);
    let file = torture.cluster.directory.with_file_name("endurance.backup");
    backup(&torture.cluster, torture.members[0], &file);
    // Only one cluster runs at a time.
    torture.audit(history);
    let mut restored = HARNESS.with_failover().prepare("endurance_restored", 3, &[]);
    (0..3).for_each(|index| restore(&restored, index, &file));
    (0..3).for_each(|index| restored.start_server(index, &[]));
    restored.leader();
    assert!(assert_equal_data(&restored, &[0, 1, 2]) == data, "the backup has other data");
}

impl Torture {
    /// Waits until no key has a deadline, so that the data no longer changes.
    fn wait_for_expiries(&self) {
        for index in self.members {
            let mut client = self.cluster.connect(index);
            wait_until("all keys with a deadline have expired", || {
                let reply = client.request(&["INFO", "keyspace"]).expect("a reply");
                let resp::Value::Bulk(text) = reply else { panic!("{reply:?}") };
                String::from_utf8_lossy(&text).contains(",expires=0,")
            });
        }
    }

    /// Replaces all servers, one after another. New servers have no proxies, so this follows the
    /// faults.
    fn replace_all(&mut self) {
        for place in 0..3 {
            let old = self.members[place];
            let (is_dead, state) = if place == 1 { (false, "running") } else { (true, "dead") };
            self.say(&format!("replace n{}, which is {state}", old + 1));
            let new = self.cluster.ports.len();
            self.certify(new..new + 1);
            let load = self.load.as_ref().expect("a running load");
            self.members[place] = replace(&mut self.cluster, load, old, is_dead, false);
            self.recover();
        }
    }
}
