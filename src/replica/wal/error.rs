//! The errors of the write-ahead log.
//!
//! An operator reads these messages when a server does not start. Each names the file and the
//! fault, and a remedy that does no further harm.

use crate::identity::Owner;
use crate::record::OTHER_COMMANDS;
use std::fmt;
use std::io;
use std::path::{Path, PathBuf};

/// The reason why a log cannot be created, opened or written.
#[derive(Debug)]
pub enum WalError {
    /// A call to the operating system failed.
    Io {
        /// The failed operation.
        doing: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
    /// The directory contains no log.
    NotInitialised {
        /// The directory.
        directory: PathBuf,
    },
    /// The directory contains a snapshot, but no log.
    Unfinished {
        /// The directory.
        directory: PathBuf,
    },
    /// The directory already contains a log.
    AlreadyInitialised {
        /// The directory.
        directory: PathBuf,
    },
    /// Another process has opened the log.
    Locked {
        /// The directory.
        directory: PathBuf,
    },
    /// The log belongs to another server or another cluster.
    Foreign {
        /// The file that names the other owner.
        file: PathBuf,
        /// The owner of the log.
        found: Owner,
        /// The server that tried to open it.
        expected: Owner,
    },
    /// This release cannot read the format of the file.
    Format {
        /// The file.
        file: PathBuf,
        /// Its format.
        found: u32,
        /// The supported format.
        supported: u32,
    },
    /// A batch contains a record of an unknown kind.
    UnknownRecord {
        /// The file.
        file: PathBuf,
        /// The offset of the batch, in bytes.
        offset: u64,
        /// The kind of the record.
        kind: u8,
    },
    /// The log is damaged, and a crash cannot be the cause.
    Corrupt {
        /// The file.
        file: PathBuf,
        /// The offset of the damage in bytes.
        offset: u64,
        /// The content that was found.
        found: String,
        /// The expected content.
        expected: String,
    },
    /// A segment is missing.
    MissingSegment {
        /// The missing file.
        file: PathBuf,
        /// The number of the last segment.
        newest: u64,
    },
    /// An option is invalid.
    Options {
        /// The option and its value.
        found: String,
        /// The valid values.
        expected: &'static str,
    },
    /// The appended record does not continue the log. Nothing was written.
    Discontinuous {
        /// The directory of the log.
        directory: PathBuf,
        /// The contradiction.
        reason: String,
    },
    /// A command cannot be encoded. Nothing was written.
    Encoding {
        /// The directory of the log.
        directory: PathBuf,
        /// The reason.
        reason: String,
    },
    /// An earlier write or sync failed, so the content of the disk is unknown.
    Poisoned {
        /// The directory of the log.
        directory: PathBuf,
        /// The failure.
        reason: String,
    },
}

impl WalError {
    /// Returns a function that wraps an I/O error, for `map_err`.
    pub(crate) fn io(
        doing: &'static str,
        path: impl Into<PathBuf>,
    ) -> impl FnOnce(io::Error) -> WalError {
        let path = path.into();
        move |source| WalError::Io { doing, path, source }
    }
}

/// The remedy for a log of a newer release.
const NEWER: &str = "a newer release wrote it; use that release or a later one";

/// The remedy for a log of format 1.
const OLDER: &str = "an earlier release wrote it; stop all N servers of that cluster, and migrate \
    their directories for each new server: \
    `quorate restore OLD-DIR...`";

/// The remedy for commands that do not decode.
const OTHER_PROGRAM: &str = "the file is intact, but another program or another version of this one \
    wrote it; start a version that can read all of its commands";

/// The remedy for damage.
const REPLACE: &str = "keep this server stopped, and replace it by a new server: \
    `quorate member replace`; if a majority is lost forever, stop all servers for good, and begin a new \
    cluster from their directories: `quorate restore`; never start it from an older copy or an empty directory, which could lose \
    acknowledged writes; `quorate log DIR` shows the readable part";

impl WalError {
    /// Returns the file or directory of the error, if it has one.
    fn path(&self) -> Option<&Path> {
        match self {
            WalError::Io { path, .. } => Some(path),
            WalError::Foreign { file, .. }
            | WalError::Format { file, .. }
            | WalError::UnknownRecord { file, .. }
            | WalError::Corrupt { file, .. }
            | WalError::MissingSegment { file, .. } => Some(file),
            WalError::NotInitialised { directory }
            | WalError::Unfinished { directory }
            | WalError::AlreadyInitialised { directory }
            | WalError::Locked { directory }
            | WalError::Discontinuous { directory, .. }
            | WalError::Encoding { directory, .. }
            | WalError::Poisoned { directory, .. } => Some(directory),
            WalError::Options { .. } => None,
        }
    }

    /// Returns whether an intact record has commands that this program cannot decode.
    #[doc(hidden)]
    pub fn is_of_another_program(&self) -> bool {
        matches!(self, WalError::Corrupt { found, .. } if found.starts_with(OTHER_COMMANDS))
    }

    /// Returns whether the disk or the user's quota is full.
    pub(crate) fn is_lack_of_space(&self) -> bool {
        let WalError::Io { source, .. } = self else { return false };
        matches!(source.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
    }

    /// Returns the file and the fault, without the remedy. That is meant for a server, so a program
    /// that only reads a log names its own.
    pub fn fault(&self) -> String {
        let fault = match self {
            WalError::Io { doing, source, .. } => format!("cannot {doing}: {source}"),
            WalError::NotInitialised { .. } => "contains no log".into(),
            WalError::Unfinished { .. } => "contains a snapshot, but no log".into(),
            WalError::AlreadyInitialised { .. } => "already contains a log".into(),
            WalError::Locked { .. } => "in use by another process".into(),
            WalError::Foreign { found, expected, .. } => {
                format!("offset 0: belongs to {found}; expected {expected}")
            }
            WalError::Format { found, supported, .. } => {
                format!("offset 8: log format {found}; expected log format {supported}")
            }
            WalError::UnknownRecord { offset, kind, .. } => {
                format!("offset {offset}: a record of unknown kind {kind}")
            }
            WalError::Corrupt { offset, found, expected, .. } => {
                format!("offset {offset}: {found}; expected {expected}")
            }
            WalError::MissingSegment { newest, .. } => {
                format!("missing; expected every segment up to {newest} that no snapshot covers")
            }
            WalError::Options { found, expected } => format!("{found}; expected {expected}"),
            WalError::Discontinuous { reason, .. } => {
                format!("the record does not continue the log: it {reason}; nothing was written")
            }
            WalError::Encoding { reason, .. } => {
                format!("a command cannot be encoded: {reason}; nothing was written")
            }
            WalError::Poisoned { reason, .. } => format!(
                "closed after a failure, because the content of the disk is unknown; the failure \
                 was: {reason}"
            ),
        };
        match self.path() {
            Some(path) => format!("{}: {fault}", path.display()),
            None => fault,
        }
    }

    /// Returns what the operator of a server can do, unless the fault says it.
    fn remedy(&self) -> Option<&'static str> {
        Some(match self {
            WalError::Io { source, .. } if source.kind() == io::ErrorKind::InvalidData => {
                return None;
            }
            WalError::Io { source, .. } => hint(source),
            WalError::NotInitialised { .. } => {
                "check the path; if this server has never run, create an empty log with `Config::create` or \
                 `Config::join`, or one from a backup with `quorate restore`; if it has lost its log, replace \
                 it: `quorate member replace`"
            }
            WalError::Unfinished { .. } => {
                "if `quorate restore` was interrupted, repeat it; otherwise the log is lost: replace \
                 this server, `quorate member replace`"
            }
            WalError::AlreadyInitialised { .. } => {
                "start without `Config::create`; another directory would begin a new, empty cluster"
            }
            WalError::Locked { .. } => "stop the other server, or choose another directory",
            WalError::Foreign { .. } => {
                "correct `Config::id` and `Config::cluster`, or give each server its own directory, \
                 and check that none was moved or copied"
            }
            WalError::Format { found, supported, .. } if found < supported => OLDER,
            WalError::Format { .. } | WalError::UnknownRecord { .. } => NEWER,
            _ if self.is_of_another_program() => OTHER_PROGRAM,
            WalError::Corrupt { .. } | WalError::MissingSegment { .. } => REPLACE,
            WalError::Discontinuous { .. } => "this is a bug: please report it",
            WalError::Encoding { .. } => "use a type that serde can encode without field names",
            WalError::Options { .. } | WalError::Poisoned { .. } => return None,
        })
    }
}

impl fmt::Display for WalError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.fault())?;
        self.remedy().map_or(Ok(()), |remedy| write!(f, "; {remedy}"))
    }
}

/// The error numbers ENFILE and EMFILE, which have no [`io::ErrorKind`]. They are the same on Linux,
/// macOS and the BSDs.
pub(crate) const TOO_MANY_FILES: [i32; 2] = [23, 24];

/// Returns the remedy for an error of the operating system.
fn hint(error: &io::Error) -> &'static str {
    use io::ErrorKind as Kind;
    match error.kind() {
        Kind::NotFound | Kind::NotADirectory | Kind::IsADirectory | Kind::AlreadyExists => {
            "check the path"
        }
        Kind::DirectoryNotEmpty => {
            "choose another directory, or move those files elsewhere; they may have newer data, \
             which `quorate snapshot DIR` describes"
        }
        Kind::PermissionDenied => "give the server's user read and write permission",
        Kind::ReadOnlyFilesystem => "check the disk, and mount it with write access",
        Kind::StorageFull | Kind::QuotaExceeded => {
            "make room for at least one more segment, then restart the server"
        }
        Kind::FileTooLarge => "raise the limit on the size of files, then restart the server",
        _ if error.raw_os_error().is_some_and(|number| TOO_MANY_FILES.contains(&number)) => {
            "raise the limit on open files, then restart the server"
        }
        _ => "check the disk, then restart the server",
    }
}

impl std::error::Error for WalError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            WalError::Io { source, .. } => Some(source),
            _ => None,
        }
    }
}
