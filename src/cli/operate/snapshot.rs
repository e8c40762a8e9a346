//! `quorate snapshot`: describes snapshots and backups, and verifies that they are intact. It never
//! modifies them.

use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::terminal::print;
use crate::cli::shell::text::{count, grouped, shown};
use quorate_runtime::StateMachine;
use quorate_server::Machine;
use quorate_wal::{RealFiles, SnapshotReader, snapshots_in};
use std::fs;
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

/// Describe snapshots or backups and verify that they are intact
#[derive(clap::Args)]
pub(crate) struct SnapshotArguments {
    /// A server's data directory (--data), or a single file
    #[arg(value_name = "DIR|FILE")]
    path: PathBuf,
}

/// The contents of an intact file.
pub(crate) struct Content {
    pub(crate) state: Machine,
    /// The checksum of the data.
    checksum: u32,
    /// The log position of the snapshot. A backup has none.
    position: String,
}

pub(crate) fn run(arguments: &SnapshotArguments) -> Result<Exit, Failure> {
    let path = &arguments.path;
    let missing = |what: &str| {
        let expected = "expected the --data of a server with a snapshot, or a file";
        let message = format!("{}: {what}; {expected}; try quorate help snapshot", path.display());
        Failure::new(Exit::NoInput, message)
    };
    let files = match path.is_dir() {
        true => snapshots_in(&RealFiles, path).map_err(|error| missing(&error.to_string()))?,
        false if path.exists() => vec![path.clone()],
        false => return Err(missing("no such file or directory")),
    };
    if files.is_empty() {
        return Err(missing("it has no snapshot"));
    }
    let mut exit = Exit::Holds;
    for file in &files {
        let line = match read(file) {
            Ok(content) => describe(file, &content),
            Err(_) => describe_foreign(file).unwrap_or_else(|damage| {
                exit = Exit::BadData;
                format!("DAMAGED: {damage}\n")
            }),
        };
        print(&line)?;
    }
    Ok(exit)
}

/// Writes the data of a snapshot or a backup.
pub(crate) fn write(state: &Machine, out: &mut dyn Write) -> io::Result<()> {
    let mut data = state.freeze().ok_or(ErrorKind::Unsupported)?;
    data(out)
}

/// Describes an intact file in one line.
pub(crate) fn describe(file: &Path, Content { state, checksum, position }: &Content) -> String {
    let (keys, _) = state.machine().keys();
    line(file, &format!("{position}{}", count(keys, "key")), *checksum)
}

/// Describes a file that encodes no store, if its checksums hold.
fn describe_foreign(file: &Path) -> io::Result<String> {
    let data = verify(file)?;
    let content = format!("{}data of another program, or of a newer release", position(&data));
    Ok(line(file, &content, data.checksum()))
}

fn line(file: &Path, content: &str, checksum: u32) -> String {
    let length = grouped(fs::metadata(file).map_or(0, |metadata| metadata.len()));
    format!("SOUND: {}: {content}, {length} bytes, checksum {checksum:08x}\n", shown(file))
}

fn position(data: &SnapshotReader<RealFiles>) -> String {
    data.last().map(|last| format!("all entries up to {last}, ")).unwrap_or_default()
}

/// Verifies the checksums of a whole file.
fn verify(file: &Path) -> io::Result<SnapshotReader<RealFiles>> {
    let mut data = SnapshotReader::open(RealFiles, file.to_owned())?;
    io::copy(&mut data, &mut io::sink()).map(|_| data)
}

/// Reads a whole file. The error names the file and the first damage, and says what to do.
pub(crate) fn read(file: &Path) -> Result<Content, String> {
    let data = SnapshotReader::open(RealFiles, file.to_owned());
    let mut data = data.map_err(|error| error.to_string())?;
    match Machine::read(&mut data) {
        Ok(state) => Ok(Content { state, checksum: data.checksum(), position: position(&data) }),
        // The bytes may be damaged, or they may be intact but not encode a store.
        Err(error) => {
            verify(file).map_err(|damage| damage.to_string())?;
            let expected = "expected a file of `quorate serve` or `quorate backup`";
            Err(format!("{}: no keys and values: {error}; {expected}", file.display()))
        }
    }
}
