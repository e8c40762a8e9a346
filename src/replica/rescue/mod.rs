//! Gets the data out of the directories of stopped servers, after their cluster has lost its majority.
//!
//! The most recent log is chosen as in an election: the later last term wins, and then the longer log
//! [Ongaro14 §3.6.1]. If the survivors are a majority of that log's configuration, they could elect
//! it, so it has every committed entry. No log records which of its entries are committed, so all
//! of them are applied.
//!
//! A log yields a state only together with its snapshot. So of equally recent logs, one with an
//! intact snapshot is chosen. A less recent log replaces one with a damaged snapshot only if the
//! caller accepts damage. The order of the directories never matters.
//!
//! [`Replica::rescue`](crate::Replica::rescue) and `quorate restore` both use this code.

mod error;
mod survivor;
mod survivors;

pub use error::RescueError;
pub use survivor::{Cluster, History, Survivor};
pub use survivors::{Damage, Survivors};

use crate::handle::backup::{NO_SNAPSHOTS, save_frozen};
use crate::linked_server::CommandOf;
use quorate_core::ServerId;
use quorate_peers::forwarding::Replicated;
use quorate_text::output::Destination;
use std::fmt;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

/// What [`Replica::rescue`](crate::Replica::rescue) has saved. Its text says what may be lost.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct RescueReport {
    /// The server whose log was the most recent.
    pub server: ServerId,
    /// Whether the backup surely has every acknowledged write, because the intact logs are a majority.
    pub is_complete: bool,
    loss: String,
}

impl fmt::Display for RescueReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the backup has the log of {}; {}", self.server, self.loss)
    }
}

/// Applies the most recent log of these directories to a state machine, and saves it as a backup.
pub(crate) fn save<M: Replicated>(
    directories: &[PathBuf],
    machine: M,
    backup: &Path,
    damage: Damage,
) -> Result<RescueReport, RescueError> {
    let unwritable = |error| RescueError::Backup { path: backup.into(), error };
    let destination = Destination::of(backup).map_err(unwritable)?;
    check_destination(&destination, directories).map_err(unwritable)?;

    let mut survivors: Option<Survivors<CommandOf<M>>> = None;
    for directory in directories {
        let (survivor, history) = Survivor::read(directory)?;
        if let (Some(fault), Damage::Refuse) = (&survivor.damage, damage) {
            return Err(RescueError::Damaged { fault: fault.clone(), last: survivor.last });
        }
        survivors = Some(Survivors::add(survivors, survivor, history, damage)?);
    }
    let survivors = survivors.ok_or(RescueError::NoDirectory)?;

    let state = survivors.replay(machine)?;
    let no_snapshots = || unwritable(io::Error::new(ErrorKind::Unsupported, NO_SNAPSHOTS));
    let frozen = state.machine().freeze().ok_or_else(no_snapshots)?;
    save_frozen::<M>(frozen, &destination).map_err(unwritable)?;

    let server = survivors.best().id;
    Ok(RescueReport { server, is_complete: survivors.are_a_majority(), loss: survivors.loss() })
}

/// Refuses a path whose replacement could destroy the data that is to be rescued.
fn check_destination(destination: &Destination, directories: &[PathBuf]) -> io::Result<()> {
    let Destination::File(file) = destination else { return Ok(()) };
    if directories.iter().any(|directory| directory.canonicalize().ok().as_deref() == file.parent())
    {
        let why = "expected a path outside of the directories, which are never changed";
        return Err(io::Error::new(ErrorKind::InvalidInput, why));
    }
    Ok(())
}
