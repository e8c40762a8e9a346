//! Tests which snapshot files are removed, for different orders of jobs, log records and
//! installations.

use super::{Access, Finished, Snapshots};
use crate::interface::config::Limits;
use crate::interface::machine::{Frozen, StateMachine};
use crate::interface::problem::Problem;
use crate::interface::snapshot_store::{Part, SnapshotSource};
use crate::interface::storage::Storage;
use crate::memory::{Disk, Network};
use crate::sync::Mutex;
use quorate_core::{
    Configuration, Entry, Flow, Index, Leader, Log, LogPosition, Payload, Progress, Role, Round,
    ServerId, Snapshot, State, Term,
};
use std::collections::VecDeque;
use std::io::{self, ErrorKind, Read};
use std::sync::Arc;
use std::time::Duration;

/// A state machine without a state.
struct Nothing;

impl StateMachine for Nothing {
    type Command = u64;
    type Query = ();
    type Reply = ();

    fn apply(&mut self, _: Index, _: &u64) {}

    fn query(&self, (): &()) {}

    fn read(_: &mut dyn Read) -> io::Result<Nothing> {
        Ok(Nothing)
    }
}

/// The snapshots of a follower with 100 applied entries. Jobs run at once.
struct Server {
    access: Access,
    network: Network<u64>,
    snapshots: Snapshots<Nothing>,
    state: State<u64>,
    finished: Arc<Mutex<Vec<Finished<Nothing>>>>,
}

fn end(index: u64) -> LogPosition {
    LogPosition { term: Term(1), index: Index(index) }
}

fn snapshot(index: u64) -> Snapshot {
    Snapshot { last: end(index), membership: None }
}

impl Server {
    fn new() -> Server {
        let id = ServerId::new(1).expect("a server");
        let entry = Entry { term: Term(1), payload: Payload::NoOp };
        let log = Log::from_iter(vec![entry; 100]);
        let configuration = Configuration::new([id].into_iter().collect()).expect("one server");
        let mut state = State::recover(id, configuration, Term(1), None, log);
        state.last_applied = Index(100);
        let store = Disk::<u64>::new().storage().snapshots().expect("a disk in memory has some");
        let network = Network::new();
        let access = Access::share(store, &mut network.transport(id)).expect("it carries them");
        let finished = Arc::new(Mutex::new(Vec::new()));
        let results = Arc::clone(&finished);
        let run = Box::new(|job: super::Job, _| {
            job();
            Ok(())
        });
        let report = Arc::new(move |result| results.lock().push(result));
        let snapshots = Snapshots::new(Some(access.clone()), run, report, LogPosition::default());
        Server { access, network, snapshots, state, finished }
    }

    /// Saves a snapshot, but does not record it.
    fn save(&mut self, index: u64) {
        assert!(self.snapshots.can_save(Index(index)));
        let frozen: Frozen = Box::new(|_| Ok(()));
        self.snapshots.save(snapshot(index), frozen, &self.state, Default::default());
        let finished = self.finished.lock().pop().expect("the job has ended");
        assert_eq!(self.snapshots.finish(finished, Duration::ZERO), Some(snapshot(index)));
    }

    /// Returns whether a snapshot of server 2 is loaded, after this number of milliseconds.
    fn poll_load(&mut self, index: u64, time: u64) -> bool {
        let (from, now) = (ServerId::new(2).expect("a server"), Duration::from_millis(time));
        self.snapshots.poll_load(from, &snapshot(index), &self.state, now)
    }

    fn compact(&mut self, kept_entries: u64) -> Option<Index> {
        let limits = Limits { kept_entries, ..Limits::default() };
        let index = self.snapshots.due_compaction(&self.state, &limits)?;
        self.state.log.compact(index);
        Some(index)
    }

    /// Lets a peer ask for a snapshot that is missing.
    fn lose(&mut self, index: u64) {
        let others = [10, 20, 100].map(end).into_iter().filter(|last| *last != end(index));
        self.access.store.retain(&others.collect::<Vec<_>>()).expect("memory does not fail");
        let fetched = self.network.fetch(self.state.id, &snapshot(index), Part::default());
        assert!(fetched.is_err());
        self.snapshots.note_unreadable(&self.state);
    }

    fn is_urgent(&self, log_bytes: u64, seconds: u64) -> bool {
        self.snapshots.is_urgent(log_bytes, &Limits::default(), || Duration::from_secs(seconds))
    }

    /// Returns which of these snapshots exist.
    fn files(&self, indices: &[u64]) -> Vec<u64> {
        let exists = |index: &u64| self.access.store.open(end(*index), Part::default()).is_ok();
        indices.iter().copied().filter(exists).collect()
    }
}

#[test]
fn saved_snapshot_stays_until_it_is_recorded() {
    let mut server = Server::new();
    server.save(10);
    server.snapshots.note_recorded(end(10), 0);
    server.save(20);
    assert_eq!(server.compact(0), Some(Index(10)));
    server.snapshots.note_recorded(end(20), 0);
    assert_eq!(server.files(&[10, 20]), [10, 20]);
    assert_eq!(server.compact(0), Some(Index(20)));
    server.save(30);
    assert_eq!(server.files(&[10, 20, 30]), [20, 30]);
}

#[test]
fn loaded_snapshot_stays_until_it_is_installed() {
    let mut server = Server::new();
    server.access.store.save(&snapshot(200), 0, &mut |_| Ok(())).expect("memory has room");
    let loaded = Finished::Loaded(end(200), Nothing);
    assert!(server.snapshots.finish(loaded, Duration::ZERO).is_none());
    server.save(10);
    assert_eq!(server.files(&[200]), [200]);
    assert!(!server.poll_load(200, 0), "the snapshot of this server is not recorded yet");
    server.snapshots.note_recorded(end(10), 0);
    assert!(server.poll_load(200, 0));
    assert!(server.snapshots.take_loaded(Index(200)).is_some());
    assert_eq!(server.compact(0), None);
}

#[test]
fn an_unreadable_snapshot_is_a_problem_until_that_of_the_leader_replaces_it() {
    let mut server = Server::new();
    server.snapshots.verification_failure = Some("a field is missing".into());
    server.snapshots.finish(Finished::Loaded(end(200), Nothing), Duration::ZERO);
    let problem = server.snapshots.problem(|| Duration::ZERO).expect("it is not installed yet");
    assert!(problem.endangers_data() && !problem.prevents_service());

    assert!(server.snapshots.take_loaded(Index(200)).is_some());
    assert_eq!(server.snapshots.problem(|| Duration::ZERO), None);
}

#[test]
fn outdated_state_machine_is_dropped_before_the_next_is_read() {
    for (last_applied, named, stays) in [(100, 300, false), (100, 150, true), (200, 300, true)] {
        let mut server = Server::new();
        server.snapshots.finish(Finished::Loaded(end(200), Nothing), Duration::ZERO);
        server.state.last_applied = Index(last_applied);
        assert!(!server.poll_load(named, 0));
        assert_eq!(server.snapshots.take_loaded(Index(200)).is_some(), stays);
    }
}

#[test]
fn snapshot_is_not_fetched_again_at_once() {
    let mut server = Server::new();
    let mut fetch = |time, failure: ErrorKind, end| {
        assert!(!server.poll_load(200, time));
        let has_begun = server.finished.lock().pop().is_some();
        if has_begun {
            let failed = Finished::Failed(failure.into());
            server.snapshots.finish(failed, Duration::from_millis(end));
        }
        has_begun
    };
    // The fault lies with another server or the network, so the transfer resumes soon.
    assert!(fetch(0, ErrorKind::ConnectionAborted, 10_000));
    assert!(!fetch(10_999, ErrorKind::StorageFull, 0));
    assert!(fetch(11_000, ErrorKind::StorageFull, 11_200));
    assert!(!fetch(12_199, ErrorKind::StorageFull, 0));
    assert!(fetch(12_200, ErrorKind::StorageFull, 22_200));
    assert!(!fetch(62_199, ErrorKind::StorageFull, 0));
    assert!(fetch(62_200, ErrorKind::StorageFull, 1_000_000));
    assert!(!fetch(1_299_999, ErrorKind::StorageFull, 0));
    assert!(fetch(1_300_000, ErrorKind::StorageFull, 1_300_000));
}

#[test]
fn log_is_short_even_if_snapshots_are_frequent() {
    let mut server = Server::new();
    server.save(90);
    server.snapshots.note_recorded(end(90), 0);
    assert_eq!(server.compact(1000), None);
    server.save(95);
    server.snapshots.note_recorded(end(95), 0);
    assert_eq!(server.compact(1000), Some(Index(90)));
    assert_eq!(server.compact(1000), None);
}

#[test]
fn entries_stay_until_a_follower_that_answers_has_them() {
    let (mut server, follower) = (Server::new(), ServerId::new(2).expect("a server"));
    server.state.role = Role::Leader(Leader {
        first_index: Index(1),
        reign: Index(1),
        progress: vec![Progress {
            server: follower,
            next_index: Index(51),
            match_index: Index(50),
            round: Round::ZERO,
            flow: Flow::Probing { waiting: false },
        }],
        recently_heard: [follower].into_iter().collect(),
        round: Round::ZERO,
        writes: VecDeque::new(),
        reads: VecDeque::new(),
        successor: None,
    });
    for index in [50, 90] {
        server.save(index);
        server.snapshots.note_recorded(end(index), 0);
    }
    assert_eq!(server.compact(0), Some(Index(50)));
    // The follower has installed the first snapshot, and still lacks entries of the second one.
    assert_eq!(server.compact(0), None);
    let Role::Leader(leader) = &mut server.state.role else { unreachable!("it leads") };
    leader.progress[0].match_index = Index(90);
    assert_eq!(server.compact(0), Some(Index(90)));
}

#[test]
fn half_full_log_is_tried_again_after_a_minute() {
    let (mut server, half) = (Server::new(), Limits::default().max_log_bytes / 2);
    assert!(server.is_urgent(half, 0));
    server.save(10);
    server.snapshots.note_recorded(end(10), half);
    assert!(!server.is_urgent(half, 1) && server.is_urgent(half, 60));
}

#[test]
fn full_log_is_tried_again_at_once_unless_the_disk_has_failed() {
    let (mut server, full) = (Server::new(), Limits::default().max_log_bytes);
    server.save(10);
    server.snapshots.note_recorded(end(10), full);
    assert!(server.is_urgent(full, 0));
    assert!(!server.snapshots.can_save(Index(10)) && server.snapshots.can_save(Index(11)));
    let failed = Finished::Failed(ErrorKind::StorageFull.into());
    server.snapshots.finish(failed, Duration::from_secs(2));
    assert!(!server.is_urgent(full, 9) && server.is_urgent(full, 10));
}

#[test]
fn unreadable_snapshot_gives_way_to_a_newer_one() {
    for has_newer in [false, true] {
        let mut server = Server::new();
        server.save(10);
        server.snapshots.note_recorded(end(10), 0);
        assert_eq!(server.compact(0), Some(Index(10)));
        server.lose(5);
        assert!(!server.is_urgent(0, 0), "the core does not name that snapshot");
        let save_newer = |server: &mut Server| {
            server.save(20);
            server.snapshots.note_recorded(end(20), 0);
        };
        if has_newer {
            save_newer(&mut server);
        }
        assert_eq!(server.compact(1000), None);
        server.lose(10);
        assert_eq!(server.is_urgent(0, 0), !has_newer);
        if !has_newer {
            save_newer(&mut server);
        }
        assert_eq!(server.compact(1000), Some(Index(20)));
        assert!(!server.is_urgent(0, 0) && server.compact(0).is_none());
    }
}

#[test]
fn unreadable_snapshot_of_all_entries_is_saved_again() {
    let mut server = Server::new();
    server.save(100);
    server.snapshots.note_recorded(end(100), 0);
    assert_eq!(server.compact(0), Some(Index(100)));
    server.lose(100);
    assert!(server.is_urgent(0, 0));
    server.save(100);
    server.snapshots.note_recorded(end(100), 0);
    assert_eq!((server.files(&[100]), server.compact(0)), (vec![100], None));
    assert!(!server.is_urgent(0, 0) && !server.snapshots.can_save(Index(100)));
}

#[test]
fn fetches_of_ever_newer_snapshots_are_a_problem_until_they_end() {
    let mut server = Server::new();
    // No peer has these snapshots, as if the leader had just replaced each.
    let mut fetch = |index, seconds| {
        let now = Duration::from_secs(seconds);
        server.snapshots.problem(|| now);
        server.poll_load(index, seconds * 1000);
        let failed = server.finished.lock().pop().expect("the job has ended");
        server.snapshots.finish(failed, now);
        server.snapshots.problem(|| now)
    };
    assert_eq!([fetch(200, 0), fetch(200, 2), fetch(200, 4), fetch(300, 6)], [None; 4]);
    assert_eq!([fetch(400, 8), fetch(500, 30)], [Some(Problem::SnapshotsTooSlow), None]);
    assert!(!Problem::SnapshotsTooSlow.prevents_service());
}

#[test]
fn a_failed_snapshot_is_a_problem_and_is_retried_until_one_succeeds() {
    let mut server = Server::new();
    let (frozen, at): (Frozen, _) =
        (Box::new(|_| Err(ErrorKind::StorageFull.into())), Duration::from_secs);
    server.snapshots.save(snapshot(10), frozen, &server.state, Default::default());
    let failed = server.finished.lock().pop().expect("the job has ended");
    server.snapshots.finish(failed, at(10));
    assert_eq!(server.snapshots.problem(|| at(11)), Some(Problem::SnapshotFailed));
    assert_eq!(
        [false, true].map(|is_full| server.snapshots.may_retry(is_full, || at(11))),
        [false, true]
    );
    assert_eq!([109, 110].map(|seconds| server.is_urgent(0, seconds)), [false, true]);
    server.save(20);
    server.snapshots.note_recorded(end(20), 0);
    assert_eq!((server.snapshots.problem(|| at(111)), server.is_urgent(0, 999)), (None, false));
}
