//! Logs events of a running server: elections, membership changes, connections, and problems with
//! its disk, its log, its memory or the clocks.
//!
//! Elections and connections arrive as events. Everything else is polled.

mod membership_log;
mod memory;

use crate::cli::operate::members::names;
use crate::cli::operate::serve::credentials::Credentials;
use crate::cli::operate::serve::settings::MaxMemory;
use membership_log::MembershipLog;
use memory::MemoryMonitor;
use quorate_core::{AbstractAction, Refusal, ServerId, StepDown};
use quorate_peers::network;
use quorate_runtime::{Client, LogState, Problem, ServerEvent, SnapshotProgress, SnapshotStatus};
use quorate_server::{Health, KvServer, Machine, Port, RateLimit, Strangers};
use std::collections::BTreeMap;
use std::io;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

/// How often the server is polled.
const POLL: Duration = Duration::from_millis(50);
/// The time after which an unfinished write is reported.
const SLOW: Duration = Duration::from_secs(1);
/// The minimum interval between log lines about refused messages.
const REFUSAL_INTERVAL: Duration = Duration::from_secs(10);
/// The interval between progress lines about an incoming snapshot.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);

/// The clock skew above which a warning is logged.
const CLOCK_LIMIT: Duration = Duration::from_secs(1);
/// How long the skew must stay below the limit before it is reported again.
const CLOCK_INTERVAL: Duration = Duration::from_secs(600);

/// Logs election events on a new thread, which ends when the server has stopped.
pub(crate) fn log_events(client: Client<Machine>) -> io::Result<JoinHandle<()>> {
    let refusals = RateLimit::new(REFUSAL_INTERVAL);
    let log = move || {
        while let Some((events, lost)) = client.wait_events() {
            events.iter().for_each(|event| log_event(event, &refusals));
            if lost > 0 {
                tracing::warn!(lost, "some events were lost");
            }
        }
    };
    thread::Builder::new().name("events".into()).spawn(log)
}

fn log_event(event: &ServerEvent, refusals: &RateLimit) {
    match event {
        ServerEvent::Performs(AbstractAction::BecomeCandidate { term, .. }) => {
            tracing::info!("starts an election for term {term}");
        }
        ServerEvent::Performs(AbstractAction::GrantVote { candidate, term, .. }) => {
            tracing::info!("votes for {candidate} in term {term}");
        }
        ServerEvent::Performs(AbstractAction::BecomeLeader { term, votes, .. }) => {
            tracing::info!("leads in term {term}, elected by {}", names(votes.iter()));
        }
        // The runtime reports only the actions of elections.
        ServerEvent::Performs(_) => {}
        ServerEvent::Follows { term, leader: Some(leader) } => {
            tracing::info!("follower term={term} leader={leader}");
        }
        ServerEvent::Follows { term, leader: None } => tracing::info!("follower term={term}"),
        ServerEvent::SteppedDown { term, reason: StepDown::HigherTerm } => {
            tracing::info!("stepped down, term={term}: a greater term exists");
        }
        ServerEvent::SteppedDown { term, reason: StepDown::MajoritySilent } => {
            tracing::warn!("stepped down, term={term}: no majority answers");
        }
        ServerEvent::SteppedDown { term, reason: StepDown::DiskHung } => {
            tracing::warn!("stepped down, term={term}: the disk does not finish a write");
        }
        ServerEvent::SteppedDown { term, reason: StepDown::HandedOver } => {
            tracing::info!("stepped down, term={term}: another server takes over");
        }
        ServerEvent::Refused { from, reason } => {
            if let Some(refused) = refusals.record(Instant::now()) {
                let why = in_words(*reason);
                tracing::warn!(refused, "refused a message from {from}: {why}");
            }
        }
    }
}

fn in_words(why: Refusal) -> &'static str {
    match why {
        Refusal::Misaddressed => "sender or receiver is wrong",
        Refusal::Malformed => "its fields contradict each other",
        Refusal::NeverRequested => "it answers no request of this server",
        Refusal::SecondLeader => "it claims to lead a term that has another leader",
        Refusal::ReplacesCommitted => "it would replace a committed entry",
    }
}

/// Returns a function that logs peer connection events.
pub(crate) fn connection_log(
    strangers: Strangers,
) -> impl Fn(&network::Event) + Clone + Send + Sync {
    move |event| log_connection(event, &strangers)
}

fn log_connection(event: &network::Event, strangers: &Strangers) {
    match event {
        network::Event::NotAdmitted { address, why } => {
            strangers.on_refused(Port::Peers, address, why, Instant::now());
        }
        network::Event::Dialed { .. } | network::Event::Accepted { .. } => {
            tracing::info!("{event}")
        }
        network::Event::CannotAccept { .. } | network::Event::CannotSend { .. } => {
            tracing::error!("{event}")
        }
        network::Event::DialFailed { .. }
        | network::Event::Lost { .. }
        | network::Event::Ended { .. }
        | network::Event::Removed { .. }
        | network::Event::Unsendable { .. } => tracing::warn!("{event}"),
    }
}

/// Polls a server until a signal or an error stops it, and logs problems with the disk, the log and
/// the clock. Also reloads changed certificates, and sets the memory limits.
pub(crate) fn watch(
    node: &KvServer,
    max_memory: MaxMemory,
    mut credentials: Credentials,
    stop: &Receiver<()>,
) {
    let mut memory = MemoryMonitor::start(node, max_memory);
    let (mut log_state, mut disk) = (LogState::Ok, Disk::new(Instant::now()));
    let (mut clock, watcher) = (Clock::default(), node.watcher());
    // The server runs already, so its present status may hold a snapshot that has just arrived.
    let mut snapshots = Snapshots::default();
    let (mut problems, mut membership) = (Problems::default(), MembershipLog::default());
    membership.update(&node.client().status().cluster);
    while stop.recv_timeout(POLL) == Err(RecvTimeoutError::Timeout) {
        let status = node.client().status();
        if let Some(why) = &status.stopped {
            tracing::error!("has stopped by itself: {why}");
            return;
        }
        let before = std::mem::replace(&mut log_state, status.log_state);
        if log_state > before {
            let log_bytes = status.log_bytes;
            let what = match log_state {
                LogState::Full => "the log has reached its limit: writes are refused",
                _ => "the log has reached 80 % of its limit, at which writes are refused",
            };
            tracing::warn!(
                log_bytes,
                "{what}; a snapshot makes room; if this recurs, start the servers again with a larger \
                 --max-log-bytes"
            );
        }
        snapshots.update(status.snapshot, Instant::now());
        membership.update(&status.cluster);
        problems.update(&watcher.health(), Instant::now());
        let syncs = status.metrics.disk.sync_latency.count();
        disk.update(syncs, status.pending_writes, Instant::now());
        clock.update(watcher.clock_behind(), Instant::now());
        if let Some(memory) = &mut memory {
            memory.update(node, status.cluster.membership.version, Instant::now());
        }
        credentials.update(Instant::now());
    }
}

/// Logs each problem once, when it begins.
#[derive(Default)]
struct Problems {
    known: Vec<String>,
    /// The last time at which the clock of each peer was ahead.
    fast_clocks: BTreeMap<ServerId, Instant>,
}

impl Problems {
    fn update(&mut self, health: &Health, now: Instant) {
        // Snapshots have lines of their own.
        let has_no_line = |problem: &&Problem| **problem != Problem::NeedsSnapshot;
        let runtime = health.runtime.iter().filter(has_no_line).map(Problem::to_string);
        let current: Vec<String> = runtime.chain(health.processes.iter().cloned()).collect();
        for problem in current.iter().filter(|problem| !self.known.contains(problem)) {
            tracing::warn!("{problem}");
        }
        self.known = current;
        self.fast_clocks.retain(|_, last| now.saturating_duration_since(*last) < CLOCK_INTERVAL);
        for (peer, problem) in health.fast_clocks() {
            if self.fast_clocks.insert(peer, now).is_none() {
                tracing::warn!("{problem}");
            }
        }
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

/// Detects commands from other servers whose timestamps are ahead of this server's clock.
#[derive(Default)]
struct Clock {
    /// The last time at which the difference was above its limit.
    last_behind: Option<Instant>,
}

impl Clock {
    /// Logs the start of a period in which this clock is behind. Returns whether a line was logged.
    fn update(&mut self, behind: Duration, now: Instant) -> bool {
        if behind <= CLOCK_LIMIT {
            return false;
        }
        // The skew shrinks until the next timestamped command arrives, but the period continues.
        let last = self.last_behind.replace(now);
        if last.is_some_and(|last| now.saturating_duration_since(last) < CLOCK_INTERVAL) {
            return false;
        }
        tracing::warn!(
            "the clock is {:.1} s behind a time that a command has carried; run NTP on all \
             servers; if this clock is right, keys do not expire until you run quorate reset-time",
            behind.as_secs_f64()
        );
        true
    }
}

#[test]
fn a_clock_that_is_behind_is_reported_once() {
    let begun = Instant::now();
    let mut clock = Clock::default();
    let mut behind = |milliseconds, at| {
        clock.update(Duration::from_millis(milliseconds), begun + Duration::from_secs(at))
    };
    assert!(!behind(1000, 0) && behind(1001, 1) && !behind(5000, 2));
    assert!(!behind(0, 10) && !behind(5000, 590), "the next command belongs to the same phase");
    assert!(!behind(0, 1189) && behind(5000, 1190));
}

#[test]
fn progress_of_a_snapshot_is_reported_every_ten_seconds() {
    let begun = Instant::now();
    let mut snapshots = Snapshots::default();
    let mut update = |seconds, bytes: Option<u64>, length| {
        let from = ServerId::new(1);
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
