//! Reads and writes the file `peers` of a data directory. `src/guide/server/reference_files.md`
//! has its format.

use super::AddressHistory;
use quorate_core::ServerId;
use quorate_wal::{Files, WalError};
use std::io::{self, ErrorKind};
use std::path::Path;

const NAME: &str = "peers";
const FIRST_LINE: &str = "quorate peers 1";
const LAST_LINE: &str = "end";

impl AddressHistory {
    /// Reads the history of a directory. Without a file, it is empty.
    ///
    /// # Errors
    /// The file cannot be read, or is invalid.
    pub fn read(files: &impl Files, directory: &Path) -> Result<AddressHistory, WalError> {
        let path = directory.join(NAME);
        let source = match files.read(&path) {
            Ok(bytes) => match str::from_utf8(&bytes).ok().and_then(AddressHistory::parse) {
                Some(history) => return Ok(history),
                None => io::Error::new(
                    ErrorKind::InvalidData,
                    "it is damaged, or a newer release wrote it; name the current address of each \
                     other server in `Config::peers`, without `Config::join`, and delete this file",
                ),
            },
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Self::default()),
            Err(error) => error,
        };
        Err(WalError::Io { doing: "read", path, source })
    }

    /// Replaces the history of a directory atomically and durably.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn write(&self, files: &impl Files, directory: &Path) -> Result<(), WalError> {
        let path = directory.join(NAME);
        let written = quorate_wal::replace_file(files, &path, self.text().as_bytes());
        written.map_err(|source| WalError::Io { doing: "write", path, source })
    }

    fn text(&self) -> String {
        let mut lines = vec![FIRST_LINE.to_owned()];
        lines.extend(self.peers.iter().map(|(id, at)| format!("peer {}={at}", id.get())));
        lines.extend(self.join.iter().map(|at| format!("join {at}")));
        let replaced = self.overrides.replaced.iter();
        lines.extend(replaced.map(|(id, at)| format!("replaced {}={at}", id.get())));
        lines.extend(self.overrides.seed.iter().map(|at| format!("seed {at}")));
        // Such an address reaches no server, and would make the file unreadable.
        lines.retain(|line| !line.contains('\n'));
        format!("{}\n{LAST_LINE}\n", lines.join("\n"))
    }

    fn parse(text: &str) -> Option<AddressHistory> {
        let mut lines = text.trim_end().lines();
        if (lines.next()?, lines.next_back()?) != (FIRST_LINE, LAST_LINE) {
            return None;
        }
        let server = |text: &str| {
            let (id, address) = text.split_once('=')?;
            Some((ServerId::new(id.parse().ok()?)?, address.to_owned()))
        };
        let mut history = AddressHistory::default();
        for line in lines {
            match line.split_once(' ')? {
                ("peer", peer) => history.peers.extend([server(peer)?]),
                ("join", address) => history.join = Some(address.into()),
                ("replaced", peer) => history.overrides.replaced.extend([server(peer)?]),
                ("seed", address) => history.overrides.seed = Some(address.into()),
                _ => return None,
            }
        }
        Some(history)
    }
}
