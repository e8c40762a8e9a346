//! Logs what the status of a server reveals: problems, the size of its log, snapshots and slow writes.

use super::membership::MembershipLog;
use quorate_core::ServerId;
use quorate_runtime::{LogState, Problem, SnapshotProgress, SnapshotStatus, Status};
use std::time::{Duration, Instant};

/// How often a server is polled.
pub const POLL: Duration = Duration::from_millis(50);
/// The time after which an unfinished write is reported.
const SLOW: Duration = Duration::from_secs(1);
/// The interval between progress lines about an incoming snapshot.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);

/// What has been logged about one server.
pub struct Monitor {
    log_state: LogState,
    disk: Disk,
    snapshots: Snapshots,
    membership: MembershipLog,
    /// The texts of the current problems. Each is logged once, when it begins.
    problems: Vec<String>,
    /// Whether a voter has other election timeouts than this server.
    has_other_timeouts: bool,
}

impl Monitor {
    /// Logs the membership of a server that has just started.
    pub fn new(status: &Status) -> Monitor {
        let mut membership = MembershipLog::default();
        membership.update(&status.cluster);
        // The server runs already, so its present status may hold a snapshot that has just arrived.
        let (disk, snapshots) = (Disk::new(Instant::now()), Snapshots::default());
        Monitor {
            log_state: LogState::Ok,
            disk,
            snapshots,
            membership,
            problems: Vec::new(),
            has_other_timeouts: false,
        }
    }

    /// Logs when a voter begins to prevent early elections, and when none does any more.
    pub fn note_other_timeouts(&mut self, voter: Option<ServerId>) {
        if self.has_other_timeouts == voter.is_some() {
            return;
        }
        self.has_other_timeouts = voter.is_some();

        match voter {
            Some(voter) => tracing::info!(
                "{voter} has other election timeouts or an older release, so each election waits \
                 for a timeout"
            ),
            None => tracing::info!("the election timeouts are equal, so elections can begin early"),
        }
    }

    /// Logs the changes since the last call, given the problems of the runtime and the texts of
    /// others. Returns whether the server still runs.
    pub fn update(&mut self, status: &Status, problems: &[Problem], others: &[String]) -> bool {
        if let Some(why) = &status.stopped {
            tracing::error!("has stopped by itself: {why}");
            return false;
        }
        if status.log_state > std::mem::replace(&mut self.log_state, status.log_state) {
            let what = match status.log_state {
                LogState::Full => "the log has reached its limit: writes are refused",
                _ => "the log has reached 80 % of its limit, at which writes are refused",
            };
            tracing::warn!(
                log_bytes = status.log_bytes,
                "{what}; a snapshot makes room; if this recurs, start the servers again with a larger \
                 `Limits::max_log_bytes`"
            );
        }
        self.snapshots.update(status.snapshot.clone(), Instant::now());
        self.membership.update(&status.cluster);
        // Snapshots have lines of their own.
        let problems = problems.iter().filter(|problem| **problem != Problem::NeedsSnapshot);
        let current =
            Vec::from_iter(problems.map(Problem::to_string).chain(others.iter().cloned()));
        for problem in current.iter().filter(|problem| !self.problems.contains(problem)) {
            tracing::warn!("{problem}");
        }
        self.problems = current;
        let syncs = status.metrics.disk.sync_latency.count();
        self.disk.update(syncs, status.pending_writes, Instant::now());
        true
    }
}

/// Logs each snapshot, the progress of an incoming one, and failures to save or fetch one.
#[derive(Default)]
struct Snapshots {
    before: SnapshotStatus,
    /// The time of the last line about an incoming snapshot.
    reported: Option<Instant>,
}

impl Snapshots {
    /// Returns whether a line about an incoming or received snapshot was logged.
    fn update(&mut self, status: SnapshotStatus, now: Instant) -> bool {
        let before = std::mem::replace(&mut self.before, status);
        let SnapshotStatus { last, progress, failure, .. } = &self.before;
        if *last > before.last {
            tracing::info!("the log begins after a snapshot at {last}");
        }
        let arriving = match progress {
            Some(SnapshotProgress { from: Some(from), bytes, length: Some(length) }) => {
                Some((from, bytes, length))
            }
            _ => None,
        };
        let has_ended = arriving.is_none() && self.reported.take().is_some();
        if let Some(why) = failure.as_ref().filter(|_| has_ended || *failure != before.failure) {
            tracing::warn!("cannot save or fetch a snapshot: {why}");
        } else if has_ended {
            tracing::info!("the snapshot has arrived");
        }
        let is_due = |last: Instant| now.saturating_duration_since(last) >= PROGRESS_INTERVAL;
        let Some((from, bytes, length)) = arriving.filter(|_| self.reported.is_none_or(is_due))
        else {
            return has_ended;
        };
        self.reported = Some(now);
        tracing::info!(bytes, length, "a snapshot arrives from {from}");
        true
    }
}

/// Detects a disk that does not finish its writes.
struct Disk {
    /// The number of finished syncs, and the time of the last change.
    syncs: u64,
    since: Instant,
    is_slow: bool,
}

impl Disk {
    fn new(now: Instant) -> Disk {
        Disk { syncs: 0, since: now, is_slow: false }
    }

    /// Logs the start and end of a slow period, given the numbers of finished syncs and pending
    /// writes. Returns whether a line was logged.
    fn update(&mut self, syncs: u64, pending: usize, now: Instant) -> bool {
        let waited = now.saturating_duration_since(self.since);
        if syncs != self.syncs || pending == 0 {
            let was_slow = std::mem::replace(&mut self.is_slow, false);
            (self.syncs, self.since) = (syncs, now);
            if was_slow {
                tracing::info!("the disk has finished a write after {:.1} s", waited.as_secs_f64());
            }
            return was_slow;
        }
        if waited < SLOW || self.is_slow {
            return false;
        }
        self.is_slow = true;
        tracing::warn!(
            "the disk is slow: {pending} writes have been pending for {:.1} s",
            waited.as_secs_f64()
        );
        true
    }
}

#[test]
fn progress_of_a_snapshot_is_reported_every_ten_seconds() {
    let begun = Instant::now();
    let mut snapshots = Snapshots::default();
    let mut update = |seconds, bytes: Option<u64>, length| {
        let from = quorate_core::ServerId::new(1);
        let progress = bytes.map(|bytes| SnapshotProgress { from, bytes, length });
        let status = SnapshotStatus { progress, ..SnapshotStatus::default() };
        snapshots.update(status, begun + Duration::from_secs(seconds))
    };
    // The other server has not answered yet.
    assert!(!update(0, Some(0), None));
    assert!(update(1, Some(5), Some(100)) && !update(10, Some(50), Some(100)));
    assert!(update(11, Some(60), Some(100)));
    assert!(update(12, None, None) && !update(30, None, None));
}

#[test]
fn a_slow_disk_is_reported_once() {
    let begun = Instant::now();
    let at = |milliseconds| begun + Duration::from_millis(milliseconds);
    let mut disk = Disk::new(begun);
    // Idle time does not count.
    assert!(!disk.update(0, 0, at(5_000)) && !disk.update(0, 3, at(5_900)));
    assert!(!disk.update(1, 2, at(6_500)) && !disk.update(1, 2, at(7_400)));
    assert!(disk.update(1, 2, at(7_600)), "a second has passed");
    assert!(!disk.update(1, 4, at(9_000)), "a second line would be a repetition");
    assert!(disk.update(2, 1, at(9_500)) && !disk.update(2, 1, at(9_600)));
}
