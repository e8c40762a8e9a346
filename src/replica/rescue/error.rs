//! The errors of a rescue.

use quorate_core::LogPosition;
use quorate_runtime::NEWEST_VERSION;
use quorate_wal::WalError;
use std::path::PathBuf;
use std::{fmt, io};

/// The reason why [`Replica::rescue`](crate::Replica::rescue) has saved no backup. The directories
/// are unchanged.
#[derive(Debug)]
#[non_exhaustive]
pub enum RescueError {
    /// The list of directories is empty.
    NoDirectory,
    /// A directory has no log that this program can read, or its server still runs.
    Log(WalError),
    /// The log in this directory belongs to no cluster, because its bootstrap never finished.
    NoCluster(PathBuf),
    /// A log cannot be read to its end.
    #[non_exhaustive]
    Damaged {
        /// The file and its damage.
        fault: String,
        /// The last entry before the damage.
        last: LogPosition,
    },
    /// The directories belong to different clusters. The text names them.
    OtherCluster(String),
    /// The snapshot of the most recent log is damaged, or the state machine cannot read it.
    #[non_exhaustive]
    Snapshot {
        /// The file.
        path: PathBuf,
        /// The error of the file or of the state machine.
        error: io::Error,
    },
    /// The backup cannot be written or fails its verification, or the state machine has no snapshots.
    #[non_exhaustive]
    Backup {
        /// The file.
        path: PathBuf,
        /// The reason.
        error: io::Error,
    },
    /// A log has a later cluster version than this release knows, so its commands could be misread.
    #[non_exhaustive]
    UnknownVersion {
        /// The directory of the log.
        directory: PathBuf,
        /// Its cluster version.
        version: u16,
    },
}

impl fmt::Display for RescueError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let leave_out = "leave this directory out";
        match self {
            RescueError::NoDirectory => f.write_str("no directory; name that of each survivor"),
            RescueError::Log(error @ WalError::Locked { .. }) => {
                write!(f, "{}; stop its server first", error.fault())
            }
            RescueError::Log(error) if error.is_of_another_program() => write!(f, "{error}"),
            RescueError::Log(error) => {
                write!(f, "{}; check the path, or {leave_out}", error.fault())
            }
            RescueError::NoCluster(directory) => {
                let directory = directory.display();
                write!(f, "{directory}: its server has never been in a cluster; {leave_out}")
            }
            RescueError::Damaged { fault, last } => write!(
                f,
                "{fault}; {leave_out}, or call `Replica::rescue_damaged` to use its log up to {last}"
            ),
            RescueError::OtherCluster(text) => write!(f, "{text}; leave one of them out"),
            RescueError::Snapshot { path, error } => {
                write!(f, "{}: cannot restore it: {error}; {leave_out}", path.display())
            }
            RescueError::Backup { path, error } => {
                write!(f, "{}: cannot save the backup: {error}", path.display())
            }
            RescueError::UnknownVersion { directory, version } => write!(
                f,
                "{}: the cluster has version {version}, and this release knows only version \
                 {NEWEST_VERSION}; use the release that wrote it, or a later one",
                directory.display()
            ),
        }
    }
}

impl std::error::Error for RescueError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            RescueError::Log(error) => Some(error),
            RescueError::Snapshot { error, .. } | RescueError::Backup { error, .. } => Some(error),
            RescueError::NoDirectory
            | RescueError::NoCluster(_)
            | RescueError::Damaged { .. }
            | RescueError::OtherCluster(_)
            | RescueError::UnknownVersion { .. } => None,
        }
    }
}
