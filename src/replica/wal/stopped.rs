//! Reads the log of a stopped server without changing anything, to rescue its data.
//!
//! The result is what opening the log would return. A torn write is left out, but stays in its
//! file. Reading needs no write permission, and creates no lock file.

use crate::directory::{Contents, Directory, last_entry};
use crate::error::WalError;
use crate::files::Files;
use crate::identity::{Identity, Owner};
use crate::record::{Record, decode};
use crate::recovery::{Recovery, check_beginning, check_end, check_numbers};
use crate::replay::Replay;
use crate::scan::scan;
use crate::snapshots::SnapshotFiles;
use quorate_core::{Founders, Index, Log, LogId, LogPosition, Snapshot, Term};
use serde::de::DeserializeOwned;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

/// The log of a stopped server.
#[derive(Debug)]
#[non_exhaustive]
pub struct StoppedLog<C> {
    /// The server.
    pub owner: Owner,
    /// The identity of the log.
    pub log_id: LogId,
    /// The initial members of the cluster, if they are recorded.
    pub founders: Option<Founders>,
    /// The entries, committed or not.
    pub log: Log<C>,
    /// The file with the state before the first entry, if the log begins after a snapshot.
    pub snapshot: Option<PathBuf>,
    /// The reason why the log cannot be read to its end. The entries then end before the
    /// damage, or with the newest snapshot if that is later, and the membership may be unknown.
    pub damage: Option<WalError>,
    /// The damage to the file of the snapshot, or its loss. The entries then yield no state.
    pub snapshot_damage: Option<WalError>,
    /// The cluster version that a program must know to apply the entries, if one is recorded.
    pub cluster_version: Option<u16>,
}

impl<C: DeserializeOwned> StoppedLog<C> {
    /// Reads the log in a directory. The first segment determines the owner.
    ///
    /// # Errors
    /// If the server runs, there is no log, the log has another format or belongs to several
    /// servers, or damage has left nothing to use.
    pub fn read<F: Files>(files: F, directory: &Path) -> Result<StoppedLog<C>, WalError> {
        let directory = Directory { files, path: directory.into() };
        let _lock = directory.lock_shared()?;
        let contents = directory.contents()?;

        let mut recovery = Recovery::new(&contents);
        let mut identity = None;
        let read = read_segments(&directory, &contents, &mut recovery, &mut identity);
        // A missing segment explains the damage that the next one shows.
        let damage = match check_numbers(&directory, &contents).and(read) {
            Ok(()) => None,
            Err(error) if error.is_of_another_program() => return Err(error),
            Err(
                error @ (WalError::Corrupt { .. }
                | WalError::MissingSegment { .. }
                | WalError::Io { .. }),
            ) => Some(error),
            Err(error) => return Err(error),
        };

        let mut replay = recovery.replay;
        if damage.is_some() {
            begin_with_newest_snapshot(&directory, &mut replay)?;
        }
        let (Some(Identity { owner, log: log_id }), false) = (identity, replay.lacks_beginning)
        else {
            return Err(damage.unwrap_or(WalError::NotInitialised { directory: directory.path }));
        };

        let Replay { base, log, .. } = replay;
        let snapshots = SnapshotFiles::of(&directory);
        let last = log.snapshot().last;
        let cluster_version = match damage {
            None => log.last_membership().map(|membership| membership.version),
            Some(_) => highest_version::<C, F>(&directory, &contents, log_id),
        };
        Ok(StoppedLog {
            owner,
            log_id,
            founders: base.founders,
            log,
            snapshot: (last.index > Index::ZERO).then(|| snapshots.path(last)),
            damage,
            snapshot_damage: snapshots.verify(last).err().filter(|error| !is_denied(error)),
            cluster_version,
        })
    }
}

/// Returns whether access to a file was denied. It may well be intact, so it must not be skipped.
fn is_denied(error: &WalError) -> bool {
    matches!(error, WalError::Io { source, .. } if source.kind() == ErrorKind::PermissionDenied)
}

/// Returns the highest cluster version in any readable batch of a damaged log. The entries before
/// the damage may have a version that only the record of a snapshot behind it still names.
fn highest_version<C: DeserializeOwned, F: Files>(
    directory: &Directory<F>,
    contents: &Contents,
    log: LogId,
) -> Option<u16> {
    let of_segment = |number: &u64| {
        let bytes = directory.read(*number).ok()?;
        let batches = scan(&bytes, *number, log).filter(|batch| batch.is_intact);
        let records = batches.flat_map(|batch| decode::<C>(batch.content).unwrap_or_default());
        records.filter_map(|record| version_in(&record)).max()
    };
    contents.segments.iter().filter_map(of_segment).max()
}

/// Returns the highest cluster version that a record names.
fn version_in<C>(record: &Record<C>) -> Option<u16> {
    match record {
        Record::Write(write) => {
            let memberships = write.entries.iter().filter_map(|entry| entry.payload.membership());
            memberships.map(|membership| membership.version).max()
        }
        Record::Snapshot(compaction) => {
            compaction.snapshot.membership.as_ref().map(|(_, membership)| membership.version)
        }
        Record::Founding(_) | Record::Started | Record::Base(_) => None,
    }
}

/// Reads the segments up to the first error.
fn read_segments<C: DeserializeOwned, F: Files>(
    directory: &Directory<F>,
    contents: &Contents,
    recovery: &mut Recovery<C>,
    identity: &mut Option<Identity>,
) -> Result<(), WalError> {
    for number in &contents.segments {
        let bytes = directory.read(*number)?;
        let (owner, log) = identity.as_ref().map(|known| (&known.owner, known.log)).unzip();
        let header = directory.check_header(*number, &bytes, owner, log)?;
        *identity = Some(header.identity.clone());
        recovery.take_segment(directory, header, bytes)?;
    }
    check_end(directory, &recovery.chain)?;
    check_beginning(directory, contents, &recovery.replay)
}

/// Lets a damaged log begin with the newest snapshot file, whose record may lie behind the damage.
/// Every such file holds committed entries only.
fn begin_with_newest_snapshot<C, F: Files>(
    directory: &Directory<F>,
    replay: &mut Replay<C>,
) -> Result<(), WalError> {
    let names = directory.names()?;
    let snapshots = names.iter().filter_map(|name| last_entry(name));
    let Some(last) = snapshots.max_by_key(|last: &LogPosition| last.index) else { return Ok(()) };
    if last == replay.log.snapshot().last {
        return Ok(());
    }

    let snapshot = Snapshot { last, membership: None };
    // A log without its beginning does not know the term before its first entry.
    match replay.log.term_at(last.index) {
        Some(term) if term == last.term || term == Term::ZERO => {
            replay.log.begin_with(snapshot);
        }
        _ => replay.log = Log::from(snapshot),
    }
    replay.lacks_beginning = false;
    Ok(())
}
