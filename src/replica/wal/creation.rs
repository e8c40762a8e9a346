//! Creates a log, which begins empty or with a backup.

use crate::directory::{Contents, Directory, Draft, sync_directory};
use crate::error::WalError;
use crate::files::{Files, create_directories};
use crate::format::{BatchHeader, BatchKind, FIRST, HEADER, Place, SegmentHeader};
use crate::identity::{Identity, Owner};
use crate::options::Options;
use crate::record::{Compaction, put_snapshot};
use crate::snapshots::SnapshotFiles;
use crate::wal::Wal;
use quorate_core::{Index, LogId, LogPosition, Snapshot, Term};
use quorate_runtime::WriteData;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

/// The log position that a restored backup occupies in a new cluster.
const RESTORED: LogPosition = LogPosition { term: Term(1), index: Index(1) };

/// Creating a log, which begins empty or with a backup of an earlier cluster.
///
/// A log exists as soon as its first segment has its name. A backup is therefore copied before. A
/// crash in between leaves a snapshot without a log. Such a directory can neither be opened nor be
/// used for an empty log. Only a repeated [`Wal::restore`] accepts it.
impl<C, F: Files> Wal<C, F> {
    /// Creates an empty log with this identity: the directory, and the first segment with a seal. A
    /// crash leaves a whole log or none, and the call can be repeated.
    ///
    /// # Errors
    /// If the directory contains a log or a part of one, another process has opened it, an option
    /// or the name of the cluster is invalid, or a call to the operating system fails.
    pub fn init(
        files: F,
        directory: &Path,
        owner: &Owner,
        log: LogId,
        options: Options,
    ) -> Result<(), WalError> {
        let (directory, _lock) =
            prepare_directory(files, directory, owner, options, Beginning::Empty)?;

        let place = Place { segment: 1, offset: FIRST };
        let seal = BatchHeader::empty(BatchKind::Seal, 1, place, log);
        create_first_segment(&directory, Identity { owner: owner.clone(), log }, options, &seal)
    }

    /// Creates a log for an initial member of a new cluster, which begins with the state of an
    /// earlier one. `write` writes this state, as in a snapshot. Its checksum becomes a part of the
    /// identity, so initial members with different states refuse each other. Returns the identity.
    ///
    /// A crash leaves the whole log, or a directory that only this call accepts.
    ///
    /// # Errors
    /// As for [`Wal::init`], or if `write` fails.
    pub fn restore(
        files: F,
        directory: &Path,
        owner: &Owner,
        log: LogId,
        options: Options,
        write: &mut WriteData<'_>,
    ) -> Result<LogId, WalError> {
        let (directory, _lock) =
            prepare_directory(files, directory, owner, options, Beginning::Backup)?;
        let checksum = SnapshotFiles::of(&directory).restore(RESTORED, write)?;
        let log = log.with_backup(checksum);

        let snapshot = Snapshot { last: RESTORED, membership: None };
        let record = Compaction { snapshot, length: RESTORED.index };
        let mut batches = put_snapshot(vec![0; HEADER], &record)
            .map_err(|reason| WalError::Encoding { directory: directory.path.clone(), reason })?;
        let place = Place { segment: 1, offset: FIRST };
        BatchHeader::put(&mut batches, BatchKind::Records, 1, place, log);
        let next = Place { offset: FIRST + batches.len() as u64, ..place };
        batches.extend(BatchHeader::empty(BatchKind::Seal, 2, next, log));

        create_first_segment(
            &directory,
            Identity { owner: owner.clone(), log },
            options,
            &batches,
        )?;
        Ok(log)
    }
}

/// What a new log begins with.
#[derive(Clone, Copy)]
enum Beginning {
    Empty,
    Backup,
}

/// Refuses a directory with files of another log. The new log would remove them, or a rescue would
/// mistake them for its data.
fn check_unused(directory: &Path, contents: &Contents, new: Beginning) -> Result<(), WalError> {
    if !contents.segments.is_empty() {
        return Err(WalError::AlreadyInitialised { directory: directory.into() });
    }

    match new {
        Beginning::Empty if contents.snapshots.is_empty() => Ok(()),
        Beginning::Empty => Err(WalError::Unfinished { directory: directory.into() }),
        // An interrupted restore leaves this snapshot, and no other.
        Beginning::Backup if contents.snapshots.iter().all(|last| *last == RESTORED) => Ok(()),
        Beginning::Backup => {
            let why = "it contains snapshots of an earlier log";
            let source = io::Error::new(ErrorKind::DirectoryNotEmpty, why);
            Err(WalError::io("restore into it", directory)(source))
        }
    }
}

/// Creates, locks and checks the directory of a new log.
fn prepare_directory<F: Files>(
    files: F,
    directory: &Path,
    owner: &Owner,
    options: Options,
    beginning: Beginning,
) -> Result<(Directory<F>, F::Lock), WalError> {
    options.check()?;
    if !owner.has_valid_name() {
        let found = format!("cluster: {:?}", owner.cluster);
        return Err(WalError::Options { found, expected: "a name of 1 to 64 bytes" });
    }

    let is_new = create_directories(&files, directory)
        .map_err(WalError::io("create the directory", directory))?;
    let directory = Directory { files, path: directory.into() };
    let lock = directory.lock()?;
    let contents = directory.contents()?;
    check_unused(&directory.path, &contents, beginning)?;

    let drafts: Vec<PathBuf> =
        contents.temporary.iter().map(|name| directory.path.join(name)).collect();
    directory.remove(&drafts)?;

    // The name of the directory must be durable too, or a crash could lose the whole log.
    let parent = match directory.path.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => parent,
        _ => Path::new("."),
    };
    match sync_directory(&directory.files, parent) {
        // A sync needs read permission. The owner of such a parent has created the directory.
        Err(WalError::Io { source, .. })
            if !is_new && source.kind() == ErrorKind::PermissionDenied => {}
        synced => synced?,
    }
    Ok((directory, lock))
}

/// Creates the first segment with these batches.
fn create_first_segment<F: Files>(
    directory: &Directory<F>,
    identity: Identity,
    options: Options,
    batches: &[u8],
) -> Result<(), WalError> {
    let header = SegmentHeader { identity, number: 1, length: options.segment_bytes };
    Draft::begin(directory, &header, batches)?.finish(directory).map(drop)
}
