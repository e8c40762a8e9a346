//! Keeps the last checksums of the store in the file `checksums` of the data directory.
//!
//! A server usually restarts from a snapshot that has no checksum. Without this file, it could not be
//! compared with the others until the next one is due, so a restart would hide data that differ.
//! `src/guide/server/reference_files.md` has the format.

use quorate_core::{Index, LogId};
use quorate_server::SharedStore;
use quorate_wal::RealFiles;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

const NAME: &str = "checksums";
const MAX_BYTES: u64 = 4096;

/// The file of one server.
pub(super) struct ChecksumFile {
    path: PathBuf,
    /// The first two lines. They name the log, so a new one in the same directory ignores the file.
    header: String,
    store: SharedStore,
    /// The checksums of the last attempt to write the file.
    written: Vec<(Index, u32)>,
}

impl ChecksumFile {
    /// Gives the store the checksums of its last start.
    pub(super) fn open(directory: &Path, log: LogId, store: SharedStore) -> ChecksumFile {
        let path = directory.join(NAME);
        let header = format!("quorate checksums 1\nlog {log}\n");
        // The data are intact without the file, so it never prevents a start.
        let written = read(&path, &header).unwrap_or_else(|error| {
            let effect = "this server is compared with the others again at its next checksum";
            tracing::warn!("{}: {error}; {effect}", path.display());
            Vec::new()
        });
        store.recall_checksums(written.clone());
        ChecksumFile { path, header, store, written }
    }

    /// Writes the file if the store has new checksums.
    pub(super) fn update(&mut self) {
        let checksums = self.store.checksums();
        if checksums == self.written {
            return;
        }

        let lines = checksums.iter().map(|(index, checksum)| format!("{index}={checksum:08x}\n"));
        let text = format!("{}{}", self.header, lines.collect::<String>());
        if let Err(error) = quorate_wal::replace_file(&RealFiles, &self.path, text.as_bytes()) {
            let effect = "a restart may hide that the data of this server differ from the others'";
            tracing::warn!("{}: {error}; {effect}", self.path.display());
        }
        self.written = checksums;
    }
}

fn read(path: &Path, header: &str) -> io::Result<Vec<(Index, u32)>> {
    let text = match quorate_text::read(path, MAX_BYTES) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        text => text?,
    };
    let checksum = |line: &str| {
        let (index, checksum) = line.split_once('=').filter(|(_, digits)| digits.len() == 8)?;
        Some((Index(index.parse().ok()?), u32::from_str_radix(checksum, 16).ok()?))
    };
    let checksums = text.strip_prefix(header).and_then(|rest| rest.lines().map(checksum).collect());
    checksums.ok_or_else(|| io::Error::other("it is damaged, or belongs to another log or release"))
}
