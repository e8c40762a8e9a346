//! Compares the log with the disk of the proofs, on which a `Write` is one atomic change.
//!
//! The test enumerates all short sequences of operations, and stops the last one at each of its calls
//! to the file system. After a crash, the log must hold the disk from before or after that operation,
//! and must continue from there.

use crate::common::{Command, SimulatedWal, crash, entry, init, open, write};
use quorate_core::{Entry, Index, LogPosition, ServerId, Snapshot, Term, Write};
use quorate_runtime::{Part, SnapshotStore};
use quorate_wal::testing::{Fault, SimulatedFiles};
use std::error::Error;
use std::io::Read;

/// The meaning of a log. It shares no code with the log or the core.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
struct Disk {
    term: Term,
    voted_for: Option<ServerId>,
    snapshot: LogPosition,
    /// The entries after the snapshot.
    entries: Vec<Entry<Command>>,
}

impl Disk {
    fn length(&self) -> u64 {
        self.snapshot.index.0 + self.entries.len() as u64
    }

    fn write(&mut self, write: &Write<Command>) {
        match &write.snapshot {
            Some(snapshot) => (self.snapshot, self.entries) = (snapshot.last, Vec::new()),
            None => self.entries.truncate((write.truncate_to.0 - self.snapshot.index.0) as usize),
        }
        self.entries.extend_from_slice(&write.entries);
        (self.term, self.voted_for) = (write.term, write.voted_for);
    }

    fn after(&self, operation: &Operation) -> Disk {
        let mut disk = self.clone();
        match operation {
            Operation::Append(writes) => writes.iter().for_each(|write| disk.write(write)),
            Operation::Record(last) => {
                disk.entries.drain(..(last.index.0 - self.snapshot.index.0) as usize);
                disk.snapshot = *last;
            }
            Operation::Restart => {}
        }
        disk
    }

    /// Returns a write that appends an entry with a command of this length.
    fn append(&self, bytes: usize) -> Write<Command> {
        let entries = vec![entry(self.term.0, &vec![self.length() as u8; bytes])];
        Write { voted_for: self.voted_for, ..write(self.length(), entries, self.term.0, None) }
    }

    /// Returns the operations that a server can perform next.
    fn operations(&self) -> Vec<Operation> {
        let (first, length, next) = (self.snapshot.index.0 + 1, self.length(), self.term.0 + 1);
        let mut writes = vec![
            self.append(1),
            // This entry needs a new segment.
            self.append(3000),
            write(length, Vec::new(), next, Some(2)),
        ];
        if !self.entries.is_empty() {
            writes.push(write(first - 1, Vec::new(), next, None));
            writes.push(write(length - 1, vec![entry(next, b"new")], next, None));
        }
        let mut operations = Vec::from_iter(writes.into_iter().map(|write| vec![write]));
        // The snapshot of a leader replaces a longer, an equal or a shorter log.
        let ends = [length.saturating_sub(1), length, length + 2];
        for index in ends.into_iter().filter(|index| *index >= first) {
            let last = LogPosition { term: Term(next), index: Index(index) };
            let install =
                Write { snapshot: Some(snapshot(last)), ..write(first - 1, vec![], next, None) };
            if index < length {
                let entries = vec![entry(next, b"after")];
                operations.push(vec![install.clone(), write(index, entries, next, None)]);
            }
            operations.push(vec![install]);
        }
        let mut ends = vec![first, length];
        ends.retain(|_| !self.entries.is_empty());
        ends.dedup();
        let records = ends.into_iter().map(|index| {
            let term = self.entries[(index - first) as usize].term;
            Operation::Record(LogPosition { term, index: Index(index) })
        });
        let appends = operations.into_iter().map(Operation::Append);
        appends.chain(records).chain([Operation::Restart]).collect()
    }
}

#[derive(Clone, Debug)]
enum Operation {
    /// Appends one batch. The data of an installed snapshot is saved first.
    Append(Vec<Write<Command>>),
    /// Saves a snapshot up to an entry of the log, and records it.
    Record(LogPosition),
    Restart,
}

fn snapshot(last: LogPosition) -> Snapshot {
    Snapshot { last, membership: None }
}

/// A log, and the limit of its size. With a low one, a snapshot also closes the current segment.
struct Machine {
    files: SimulatedFiles,
    wal: Option<SimulatedWal>,
    limit: u64,
}

impl Machine {
    /// Opens the log, and returns its content.
    fn restart(&mut self) -> Result<Disk, Box<dyn Error>> {
        self.wal = None;
        let (mut wal, recovered) = open(&self.files)?;
        wal.set_limit(self.limit);
        let snapshot = recovered.log.snapshot().last;
        if snapshot.index > Index::ZERO {
            let mut data = String::new();
            wal.snapshot_files().open(snapshot, Part::default())?.data.read_to_string(&mut data)?;
            assert_eq!(data, snapshot.to_string());
        }
        self.wal = Some(wal);
        let entries = recovered.log.indexed_entries().map(|(_, entry)| entry.clone()).collect();
        Ok(Disk { term: recovered.term, voted_for: recovered.voted_for, snapshot, entries })
    }

    fn perform(&mut self, operation: &Operation) -> Result<(), Box<dyn Error>> {
        let save = |wal: &SimulatedWal, snapshot: &Snapshot| {
            wal.snapshot_files().save(snapshot, 0, &mut |out| write!(out, "{}", snapshot.last))
        };
        match (operation, &mut self.wal) {
            (Operation::Append(writes), Some(wal)) => {
                let mut installed = writes.iter().filter_map(|write| write.snapshot.as_ref());
                installed.try_for_each(|snapshot| save(wal, snapshot))?;
                Ok(wal.append(writes)?)
            }
            (Operation::Record(last), Some(wal)) => {
                save(wal, &snapshot(*last))?;
                Ok(wal.record_snapshot(&snapshot(*last))?)
            }
            (Operation::Restart, _) | (_, None) => self.restart().map(drop),
        }
    }
}

struct Search {
    /// A file system with an empty log.
    empty: SimulatedFiles,
    limit: u64,
    sequence: Vec<Operation>,
    crashes: u64,
}

impl Search {
    /// Performs the sequence. An open log cannot be copied, so each crash needs a new run.
    fn run(&self) -> Machine {
        let mut machine = Machine { files: self.empty.fork(), wal: None, limit: self.limit };
        machine.restart().expect("an empty log");
        self.sequence.iter().for_each(|operation| machine.perform(operation).expect("no faults"));
        machine
    }

    /// Checks every continuation of the sequence, which has led to this disk.
    fn explore(&mut self, disk: &Disk, depth: usize) {
        for operation in disk.operations() {
            let after = disk.after(&operation);
            let mut machine = self.run();
            let earlier_calls = machine.files.calls().len();
            machine.perform(&operation).expect("no faults");
            for call in 0..=machine.files.calls().len() - earlier_calls {
                let mut machine = self.run();
                machine.files.fault_after(call, Fault::Stop);
                let is_done = machine.perform(&operation).is_ok();
                let allowed = [&after, if is_done { &after } else { disk }];
                self.check_crashes(&machine.files, allowed, &operation, call);
            }
            if depth > 1 {
                self.sequence.push(operation);
                self.explore(&after, depth - 1);
                self.sequence.pop();
            }
        }
    }

    /// Loses no unsynced write, all of them, and a random part.
    fn check_crashes(
        &mut self,
        files: &SimulatedFiles,
        allowed: [&Disk; 2],
        operation: &Operation,
        call: usize,
    ) {
        for seed in [0, 1, self.crashes + 2] {
            self.crashes += 1;
            let what =
                || format!("{:?}, {operation:?} to call {call}, crash {seed}", self.sequence);
            let mut machine = Machine { files: files.fork(), wal: None, limit: self.limit };
            crash(&machine.files, seed);
            let found = machine.restart().unwrap_or_else(|error| panic!("{}: {error}", what()));
            assert!(allowed.contains(&&found), "{}: {found:?}; expected {allowed:?}", what());
            let next = Operation::Append(vec![found.append(1)]);
            machine.perform(&next).unwrap_or_else(|error| panic!("{}: {error}", what()));
            crash(&machine.files, 0);
            assert_eq!(machine.restart().ok(), Some(found.after(&next)), "{}", what());
        }
    }
}

/// Checks all sequences of this length after three entries. Returns the number of crashes.
fn check(depth: usize) -> u64 {
    let first = Operation::Append(vec![write(0, vec![entry(1, b"old"); 3], 1, None)]);
    let crashes = [u64::MAX, 1024].map(|limit| {
        let empty = SimulatedFiles::new();
        init(&empty);
        let mut search = Search { empty, limit, sequence: vec![first.clone()], crashes: 0 };
        search.explore(&Disk::default().after(&first), depth);
        search.crashes
    });
    crashes.iter().sum()
}

#[test]
fn one_operation_is_atomic() {
    assert!(check(1) > 500);
}

#[test]
fn each_of_three_operations_is_atomic() {
    let crashes = check(3);
    assert!(crashes > 50_000, "only {crashes} crashes");
    println!("{crashes} crashes");
}
