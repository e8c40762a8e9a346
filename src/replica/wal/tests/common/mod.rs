//! Histories of writes, and the state after each batch.

use quorate_core::{AbstractAction, Entry, Index, LogId, Payload, ServerId, Term, Write};
use quorate_wal::testing::{SimulatedFiles, alone};
use quorate_wal::{Options, Owner, Recovered, Wal, WalError};
use std::path::{Path, PathBuf};

/// The commands of all tests.
pub(crate) type Command = Vec<u8>;

/// A log in the simulated file system.
pub(crate) type SimulatedWal = Wal<Command, SimulatedFiles>;

/// Small segments, so that histories fill several.
pub(crate) const SMALL: Options = Options { segment_bytes: 4096 };

pub(crate) fn server(number: u8) -> ServerId {
    ServerId::new(number.into()).expect("a server")
}

/// Server 1 of a cluster.
pub(crate) fn owner() -> Owner {
    Owner { cluster: "orders".into(), server: server(1) }
}

/// The id of its log.
pub(crate) const LOG: LogId = LogId(0x0123_4567_89ab_cdef);

/// Returns the directory of the simulated log.
pub(crate) fn directory() -> PathBuf {
    PathBuf::from("/n1")
}

/// Returns the path of a segment of the simulated log.
pub(crate) fn segment(number: u64) -> PathBuf {
    directory().join(format!("segment-{number:08}.wal"))
}

/// Creates a log that accepts writes.
pub(crate) fn init(files: &SimulatedFiles) {
    found(files).expect("a log");
}

/// Performs the missing steps until the log accepts writes.
pub(crate) fn found(files: &SimulatedFiles) -> Result<(), WalError> {
    if matches!(open(files), Err(WalError::NotInitialised { .. })) {
        Wal::<Command, _>::init(files.clone(), &directory(), &owner(), LOG, SMALL)?;
    }
    let (mut wal, recovered) = open(files)?;
    if recovered.founders.is_none() {
        wal.found(&alone(server(1), LOG))?;
    }
    if recovered.is_started { Ok(()) } else { wal.start() }
}

pub(crate) fn open(files: &SimulatedFiles) -> Result<(SimulatedWal, Recovered<Command>), WalError> {
    Wal::open(files.clone(), &directory(), &owner(), SMALL)
}

/// The content of a log.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Snapshot {
    pub(crate) term: Term,
    pub(crate) voted_for: Option<ServerId>,
    pub(crate) entries: Vec<Entry<Command>>,
}

impl Snapshot {
    /// Returns the recovered content.
    pub(crate) fn of(recovered: &Recovered<Command>) -> Snapshot {
        Snapshot {
            term: recovered.term,
            voted_for: recovered.voted_for,
            entries: recovered.log.entries().to_vec(),
        }
    }

    /// Returns the content after a write.
    pub(crate) fn after(&self, write: &Write<Command>) -> Snapshot {
        let mut entries = self.entries.clone();
        entries.truncate(write.truncate_to.0 as usize);
        entries.extend(write.entries.iter().cloned());
        Snapshot { term: write.term, voted_for: write.voted_for, entries }
    }
}

pub(crate) fn write(
    keep: u64,
    entries: Vec<Entry<Command>>,
    term: u64,
    vote: Option<u8>,
) -> Write<Command> {
    Write {
        snapshot: None,
        truncate_to: Index(keep),
        entries,
        term: Term(term),
        voted_for: vote.map(server),
        action: AbstractAction::BumpTerm { server: server(1), term: Term(term) },
    }
}

/// Returns an entry with a command.
pub(crate) fn entry(term: u64, command: &[u8]) -> Entry<Command> {
    Entry { term: Term(term), payload: Payload::Command(command.to_vec()) }
}

/// Batches of writes, and the content before the first one and after each.
#[derive(Clone, Debug)]
pub(crate) struct History {
    pub(crate) batches: Vec<Vec<Write<Command>>>,
    pub(crate) states: Vec<Snapshot>,
}

impl History {
    /// Returns the history of these batches.
    pub(crate) fn of(batches: Vec<Vec<Write<Command>>>) -> History {
        let mut states = vec![Snapshot::default()];
        for batch in &batches {
            let before = states.last().cloned().unwrap_or_default();
            states.push(batch.iter().fold(before, |state, write| state.after(write)));
        }
        History { batches, states }
    }

    /// Returns a random history with votes, new terms, appended and replaced entries, and commands
    /// up to a length.
    pub(crate) fn random(seed: u64, batches: usize, longest: usize) -> History {
        let mut random = fastrand::Rng::with_seed(seed);
        let mut state = Snapshot::default();
        let mut batch = |random: &mut fastrand::Rng| {
            let write = random_write(random, &state, longest);
            state = state.after(&write);
            write
        };
        let batches = (0..batches)
            .map(|_| (0..random.usize(1..4)).map(|_| batch(&mut random)).collect())
            .collect();
        History::of(batches)
    }

    /// Appends all batches from `done` on. Returns the number of acknowledged batches, and the
    /// error if there was one.
    pub(crate) fn append(&self, wal: &mut SimulatedWal, done: usize) -> (usize, Option<WalError>) {
        for (number, batch) in self.batches.iter().enumerate().skip(done) {
            // Some batches are followed by a pause.
            let pause = number % 3 == 0;
            if let Err(error) = wal.append(batch) {
                return (number, Some(error));
            }
            if pause && let Err(error) = wal.idle() {
                return (number + 1, Some(error));
            }
        }
        (self.batches.len(), None)
    }

    /// Returns the last position of a state in the history.
    pub(crate) fn position(&self, state: &Snapshot) -> Option<usize> {
        self.states.iter().rposition(|candidate| candidate == state)
    }

    /// Returns whether a state contains the acknowledged batches and at most one more.
    pub(crate) fn allows(&self, state: &Snapshot, acknowledged: usize) -> bool {
        self.states.iter().skip(acknowledged).take(2).any(|candidate| candidate == state)
    }
}

fn random_write(random: &mut fastrand::Rng, before: &Snapshot, longest: usize) -> Write<Command> {
    let is_new = before.term == Term(0) || random.u8(..) < 60;
    let term = before.term.0 + u64::from(is_new);
    let vote = match (is_new, before.voted_for) {
        (false, Some(vote)) => Some(vote.get() as u8),
        _ => random.bool().then(|| random.u8(1..4)),
    };
    let length = before.entries.len();
    // Only a new leader replaces entries.
    let keep = if is_new && random.bool() { random.usize(0..=length) } else { length };
    let entries = (0..random.usize(0..3)).map(|_| {
        let command: Vec<u8> = std::iter::repeat_with(|| random.u8(..)).take(longest).collect();
        entry(term, &command[..random.usize(0..=longest)])
    });
    let entries = entries.collect();
    write(keep as u64, entries, term, vote)
}

/// Cuts the power. The unsynced writes are lost with seed 0, survive with seed 1, and survive at
/// random with any other seed.
pub(crate) fn crash(files: &SimulatedFiles, seed: u64) {
    let mut random = fastrand::Rng::with_seed(seed);
    files.crash(&mut || match seed {
        0 => false,
        1 => true,
        _ => random.bool(),
    });
}

/// Returns the content of all files of the log.
pub(crate) fn contents(files: &SimulatedFiles) -> Vec<(PathBuf, Vec<u8>)> {
    let paths = files.paths().into_iter().filter(|path| path.starts_with(directory()));
    paths.map(|path| (path.clone(), files.content(&path).unwrap_or_default())).collect()
}

/// Returns a file system with these files.
pub(crate) fn with_contents(contents: &[(PathBuf, Vec<u8>)]) -> SimulatedFiles {
    let files = SimulatedFiles::new();
    quorate_wal::Files::create_directory(&files, &directory()).expect("a directory");
    quorate_wal::Files::sync_directory(&files, Path::new("/")).expect("a durable directory");
    contents.iter().for_each(|(path, content)| files.set_content(path, content));
    files
}
