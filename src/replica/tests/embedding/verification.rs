//! Snapshots and backups that their own state machine cannot read.

use crate::{block_on, configs, folder, open_all};
use quorate_replica::{Frozen, HandleError, Index, Problem, Replica, RescueError, StateMachine};
use quorate_runtime::{Verification, write_and_verify};
use quorate_support::wait_until;
use std::fs;
use std::io::{self, Read};
use std::sync::atomic::{AtomicBool, Ordering};

const LIMIT: usize = 16 << 20;

// The first byte of a snapshot decides what `read` does.
const READABLE: u8 = 0;
const FAILS: u8 = 1;
const PANICS: u8 = 2;
const TOO_LONG: u8 = 3;

/// Holds its last command, and verifies its snapshots. If `EAGER`, each command causes one.
#[derive(Default)]
struct Verified<const EAGER: bool>(u8);

impl<const EAGER: bool> StateMachine for Verified<EAGER> {
    type Command = u8;
    type Query = ();
    type Reply = Index;

    fn apply(&mut self, index: Index, state: &u8) -> Index {
        self.0 = *state;
        index
    }

    fn query(&self, (): &()) -> Index {
        Index::ZERO
    }

    fn wants_snapshot(&self) -> bool {
        EAGER
    }

    fn verifies_snapshots() -> bool {
        true
    }

    fn freeze(&self) -> Option<Frozen> {
        let length = if self.0 == TOO_LONG { LIMIT + 1 } else { 1 };
        let data = vec![self.0; length];
        Some(Box::new(move |out| out.write_all(&data)))
    }

    fn read(data: &mut dyn Read) -> io::Result<Self> {
        let mut state = [0];
        data.read_exact(&mut state)?;
        match state {
            [FAILS] => Err(io::Error::other("a field is missing")),
            [PANICS] => panic!("asked to"),
            [state] => Ok(Verified(state)),
        }
    }
}

/// The unreadable states, each with the end of its message.
const FAULTS: [(u8, &str); 2] = [(FAILS, "a field is missing"), (PANICS, "it panicked: asked to")];

#[test]
fn an_unreadable_backup_is_refused_and_the_earlier_file_stays() {
    let configs = configs("unreadable_backup", 1);
    let path = folder("unreadable_backup").join("backup");
    let replica = open_all::<Verified<false>>(&configs).remove(0);
    block_on(replica.handle().backup(&path)).expect("it is readable");
    let earlier = fs::read(&path).expect("it is saved");

    for (state, reason) in FAULTS {
        replica.write(state).expect("it leads");
        let result = block_on(replica.handle().backup(&path));
        let Err(HandleError::Refused(why)) = result else { panic!("{result:?}") };
        assert!(why.contains("`freeze`") && why.ends_with(reason), "{why}");
    }
    replica.shutdown().expect("it has not failed");

    let rescued = Replica::rescue(&[configs[0].data.clone()], Verified::<false>::default(), &path);
    assert!(matches!(rescued, Err(RescueError::Backup { .. })), "{rescued:?}");
    assert_eq!(fs::read(&path).expect("it stays"), earlier);
}

#[test]
fn an_unreadable_snapshot_is_recorded_and_reported_until_a_later_one_is_read() {
    let replica = open_all::<Verified<true>>(&configs("unreadable_snapshot", 1)).remove(0);
    let snapshot = || replica.client().status().snapshot;
    let problems_after = |state| {
        let index = replica.write(state).expect("it leads");
        wait_until("the snapshot is recorded", || snapshot().last.index == index);
        replica.client().problems()
    };

    for (state, reason) in FAULTS {
        assert_eq!(problems_after(state), [Problem::SnapshotUnreadable]);
        assert!(snapshot().failure.expect("it has failed").ends_with(reason));
    }
    assert_eq!(problems_after(TOO_LONG), [Problem::SnapshotUnreadable]);
    assert_eq!(problems_after(READABLE), []);
    assert_eq!(snapshot().failure, None);
}

#[test]
fn data_is_verified_up_to_the_limit_and_always_written_whole() {
    let verify = |length| {
        let data = vec![FAILS; length];
        let mut written = Vec::new();
        let verification = write_and_verify::<Verified<false>>(&mut written, |out| {
            data.chunks(100_000).try_for_each(|piece| out.write_all(piece))
        });
        assert!(written == data);
        verification.expect("memory does not fail")
    };
    assert!(matches!(verify(LIMIT), Verification::Failed(_)));
    assert!(matches!(verify(LIMIT + 1), Verification::Skipped));
}

/// A state machine that expects all its data from a single call of `read`. A command sets the
/// length of that data.
#[derive(Default)]
struct Hasty(usize);

impl StateMachine for Hasty {
    type Command = usize;
    type Query = ();
    type Reply = ();

    fn apply(&mut self, _: Index, length: &usize) {
        self.0 = *length;
    }

    fn query(&self, (): &()) {}

    fn verifies_snapshots() -> bool {
        true
    }

    fn freeze(&self) -> Option<Frozen> {
        let data = [vec![0; self.0], b"end".to_vec()].concat();
        Some(Box::new(move |out| out.write_all(&data)))
    }

    fn read(data: &mut dyn Read) -> io::Result<Hasty> {
        let mut buffer = vec![0; LIMIT];
        let count = data.read(&mut buffer)?;
        let zeros = buffer[..count].strip_suffix(b"end").ok_or(io::ErrorKind::UnexpectedEof)?;
        Ok(Hasty(zeros.len()))
    }
}

#[test]
fn a_backup_is_verified_in_the_pieces_that_a_restore_reads() {
    let replica = open_all::<Hasty>(&configs("pieces", 1)).remove(0);
    let path = folder("pieces").join("backup");

    replica.write(1_000_000).expect("it leads");
    block_on(replica.handle().backup(&path)).expect("it fits into one piece");
    replica.write(1_100_000).expect("it leads");
    let result = block_on(replica.handle().backup(&path));
    assert!(matches!(result, Err(HandleError::Refused(_))), "{result:?}");

    Replica::<Hasty>::restore(&configs("pieces_restored", 1)[0], &path).expect("it was verified");
}

static IS_REFILLED: AtomicBool = AtomicBool::new(false);

/// A state machine whose `read` has a side effect.
#[derive(Default)]
struct Database;

impl StateMachine for Database {
    type Command = ();
    type Query = ();
    type Reply = ();

    fn apply(&mut self, _: Index, (): &()) {}

    fn query(&self, (): &()) {}

    fn wants_snapshot(&self) -> bool {
        true
    }

    fn freeze(&self) -> Option<Frozen> {
        Some(Box::new(|out| out.write_all(b"rows")))
    }

    fn read(_: &mut dyn Read) -> io::Result<Database> {
        IS_REFILLED.store(true, Ordering::SeqCst);
        Ok(Database)
    }
}

#[test]
fn nothing_is_read_back_by_default() {
    let raft = open_all::<Database>(&configs("unverified", 1))[0].handle();
    block_on(raft.write(())).expect("it leads");
    wait_until("the snapshot is recorded", || raft.status().snapshot.last.index > Index::ZERO);
    block_on(raft.backup(folder("unverified").join("backup"))).expect("it is writable");
    block_on(raft.stop()).expect("it has not failed");
    assert!(!IS_REFILLED.load(Ordering::SeqCst));
}
