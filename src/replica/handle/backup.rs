//! Backups of a running cluster, and the logs of a new one that begin with a backup.
//!
//! A backup has the format of a snapshot, without sessions. Any server can save one: it commits an
//! entry, and freezes its own state machine once it has applied that entry.

use super::HandleError;
use super::catch_up::after_barrier;
use crate::config::{Config, random_id, random_log_id};
use quorate_peers::forwarding::{Replicated, Router, Sessions};
use quorate_runtime::{
    Client, Frozen, StateMachine, Verification, VerificationError, write_and_verify,
};
use quorate_text::output::Destination;
use quorate_wal::{Owner, RealFiles, SnapshotReader, Wal, WalError, save_backup};
use std::io::{self, ErrorKind, Write};
use std::path::Path;

/// The reason why a state cannot be saved.
pub(crate) const NO_SNAPSHOTS: &str =
    "the state machine has no snapshots; implement `freeze` and `read`";

/// The number of bits that are left for the sessions of a restored cluster. Small ids need less
/// space in the log.
const SESSION_BITS: u32 = 24;

/// Returns the id after which the sessions of a restored cluster begin. It is random, so no session
/// of the old cluster is valid there.
pub fn last_session_of_backup() -> u64 {
    random_id() >> SESSION_BITS
}

/// Saves a state with every write that was acknowledged before the call.
pub(super) fn save<M: Replicated>(
    client: &Client<Sessions<M>>,
    mut router: Router<M>,
    path: &Path,
) -> Result<(), HandleError> {
    let failure = |error: io::Error| {
        let text = format!("{}: {error}", path.display());
        if error.get_ref().is_some_and(|cause| cause.is::<VerificationError>()) {
            return HandleError::Refused(text);
        }
        match error.kind() {
            ErrorKind::NotFound
            | ErrorKind::NotADirectory
            | ErrorKind::PermissionDenied
            | ErrorKind::ResourceBusy => HandleError::Refused(text),
            _ => HandleError::Unavailable(text),
        }
    };
    let destination = Destination::of(path)
        .map_err(|error| HandleError::Refused(format!("{}: {error}", path.display())))?;

    let frozen = after_barrier(client, &mut router, M::freeze)?;
    let frozen = frozen.ok_or_else(|| HandleError::Refused(NO_SNAPSHOTS.into()))?;
    save_frozen::<M>(frozen, &destination).map_err(failure)
}

/// Writes a frozen state as a backup. If it fails its verification, an earlier file stays, and a
/// stream lacks its end.
pub(crate) fn save_frozen<M: Replicated>(
    mut frozen: Frozen,
    destination: &Destination,
) -> io::Result<()> {
    let last_id = last_session_of_backup();
    let mut write =
        |out: &mut dyn Write| Sessions::<M>::write_without_sessions(last_id, &mut frozen, out);
    save_backup(destination, &mut |out| match write_and_verify::<Sessions<M>>(out, &mut write)? {
        Verification::Skipped | Verification::Passed => Ok(()),
        Verification::Failed(why) => Err(io::Error::new(ErrorKind::InvalidData, why)),
    })?;
    Ok(())
}

/// Creates a log that begins with a backup, if the state machine can read it.
pub(crate) fn restore<M: Replicated>(config: &Config, path: &Path) -> Result<(), WalError> {
    let unreadable = |source| WalError::Io { doing: "restore it", path: path.into(), source };
    if path.is_dir() {
        let why = "it is a directory; `Replica::rescue` writes a backup from that of a server";
        return Err(unreadable(io::Error::new(ErrorKind::IsADirectory, why)));
    }

    let open = || SnapshotReader::open(RealFiles, path.into());
    let mut data = open().map_err(unreadable)?;
    let state = Sessions::<M>::read(&mut data).map(drop);
    // Damage explains any error of the state machine, and may lie behind what that has read.
    io::copy(&mut data, &mut io::sink()).map_err(unreadable)?;
    if let Err(error) = state {
        let why = format!("it is intact, but this state machine cannot read it: {error}");
        return Err(unreadable(io::Error::new(ErrorKind::InvalidData, why)));
    }

    // The bytes are copied as they are. The initial members must begin with equal ones, and a second
    // `freeze` might order them differently.
    let mut copy = |out: &mut dyn Write| io::copy(&mut open()?, out).map(drop);
    let owner = Owner { cluster: config.cluster.clone(), server: config.id };
    let Config { data, log: options, .. } = config;
    Wal::<M::Command>::restore(RealFiles, data, &owner, random_log_id(), *options, &mut copy)
        .map(drop)
}
