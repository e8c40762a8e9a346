//! `quorate snapshot`: describes snapshots and backups, and verifies that they are intact. It never
//! modifies them.

use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::terminal::print;
use crate::cli::shell::text::{count, grouped, shown};
use quorate_core::LogPosition;
use quorate_runtime::StateMachine;
use quorate_server::Machine;
use quorate_wal::{RealFiles, SnapshotReader, Written, snapshots_in};
use std::fmt::Display;
use std::fs::File;
use std::io::{self, ErrorKind, IsTerminal, Read, Write};
use std::os::fd::AsFd;
use std::path::{Path, PathBuf};

/// Describe snapshots or backups and verify that they are intact
#[derive(clap::Args)]
pub(crate) struct SnapshotArguments {
    /// A server's data directory (--data), a single file, or - for standard input
    #[arg(value_name = "DIR|FILE")]
    path: PathBuf,
}

/// The contents of an intact file.
pub(crate) struct Content {
    pub(crate) state: Machine,
    summary: Summary,
}

/// The properties of an intact file, whatever it encodes.
struct Summary {
    name: PathBuf,
    /// The log position of a snapshot. A backup has none.
    last: Option<LogPosition>,
    /// The length of the file in bytes.
    length: u64,
    /// The checksum of the data.
    checksum: u32,
}

impl Summary {
    /// Describes the file and its content in one line.
    fn line(&self, content: &str) -> String {
        let position = self.last.map(|last| format!("all entries up to {last}, "));
        format!(
            "SOUND: {}: {}{content}, {} bytes, checksum {:08x}\n",
            shown(&self.name),
            position.unwrap_or_default(),
            grouped(self.length),
            self.checksum
        )
    }
}

pub(crate) fn run(arguments: &SnapshotArguments) -> Result<Exit, Failure> {
    let path = &arguments.path;
    let missing = |what: &str| {
        let expected = "expected the --data of a server with a snapshot, or a file";
        let message = format!("{}: {what}; {expected}; try quorate help snapshot", path.display());
        Failure::new(Exit::NoInput, message)
    };
    let files = match path.is_dir() {
        _ if is_dash(path) => vec![path.clone()],
        true => snapshots_in(&RealFiles, path).map_err(|error| missing(&error.to_string()))?,
        false if path.exists() => vec![path.clone()],
        false => return Err(missing("no such file or directory")),
    };
    if files.is_empty() {
        return Err(missing("it has no snapshot"));
    }
    let mut exit = Exit::Holds;
    for file in &files {
        let line = match read_any(file) {
            Ok(Intact { summary, state: Ok(state) }) => summary.line(&keys(&state)),
            Ok(Intact { summary, state: Err(_) }) => {
                summary.line("data of another program, or of a newer release")
            }
            // A running server removes its older snapshots.
            Err(_) if Some(file) != files.last() && is_gone(file) => {
                format!("{}: removed meanwhile, and not verified\n", shown(file))
            }
            Err(damage) => {
                exit = Exit::BadData;
                format!("DAMAGED: {damage}\n")
            }
        };
        print(&line)?;
    }
    Ok(exit)
}

fn is_gone(file: &Path) -> bool {
    file.symlink_metadata().is_err_and(|error| error.kind() == ErrorKind::NotFound)
}

/// Writes the data of a snapshot or a backup.
pub(crate) fn write(state: &Machine, out: &mut dyn Write) -> io::Result<()> {
    let mut data = state.freeze().ok_or(ErrorKind::Unsupported)?;
    data(out)
}

/// Returns whether an argument stands for standard input or standard output.
pub(crate) fn is_dash(path: &Path) -> bool {
    path.as_os_str() == "-"
}

/// Describes an intact file in one line.
pub(crate) fn describe(Content { state, summary }: &Content) -> String {
    summary.line(&keys(state))
}

/// Describes a backup that has just been written.
pub(crate) fn describe_written(name: &Path, state: &Machine, written: Written) -> String {
    let Written { length, checksum, .. } = written;
    Summary { name: name.to_owned(), last: None, length, checksum }.line(&keys(state))
}

fn keys(state: &Machine) -> String {
    let (keys, _) = state.machine().keys();
    count(keys, "key")
}

/// Reads a whole file, a pipe, or standard input. The error names the file and the first damage,
/// and says what to do.
pub(crate) fn read(file: &Path) -> Result<Content, String> {
    let Intact { summary, state } = read_any(file).map_err(|damage| damage.to_string())?;
    match state {
        Ok(state) => Ok(Content { state, summary }),
        Err(error) => {
            let expected = "expected a file of `quorate serve` or `quorate backup`";
            Err(format!("{}: no keys and values: {error}; {expected}", summary.name.display()))
        }
    }
}

/// A file whose checksums hold. It may not encode a store.
struct Intact {
    summary: Summary,
    state: io::Result<Machine>,
}

/// Reads a file of any program. It reads each byte once, because a pipe cannot be read again.
fn read_any(file: &Path) -> io::Result<Intact> {
    let name = if is_dash(file) { Path::new("standard input") } else { file };
    let mut source = Source { data: open(file, name)?, damage: None };
    let state = Machine::read(&mut source);

    // Damage explains any error of the store, and may lie behind what the store has read.
    let Source { mut data, damage } = source;
    if let Some(damage) = damage {
        return Err(damage);
    }
    io::copy(&mut data, &mut io::sink())?;

    let summary = Summary {
        name: name.to_owned(),
        last: data.last(),
        length: data.file_length(),
        checksum: data.checksum(),
    };
    Ok(Intact { summary, state })
}

fn open(file: &Path, name: &Path) -> io::Result<SnapshotReader<RealFiles>> {
    let stream = if is_dash(file) {
        io::stdin().as_fd().try_clone_to_owned().map(File::from)
    } else if file.exists() && !file.is_file() {
        File::open(file)
    } else {
        return SnapshotReader::open(RealFiles, file.to_owned());
    };

    let unusable = |why: &dyn Display| io::Error::other(format!("{}: {why}", name.display()));
    let stream = stream.map_err(|error| unusable(&error))?;
    if stream.is_terminal() {
        return Err(unusable(&"a terminal; redirect a backup to it, as in < orders.backup"));
    }
    SnapshotReader::of_stream(RealFiles, name.to_owned(), stream)
}

/// Keeps the first error of a file apart from the errors of the store that decodes it.
struct Source {
    data: SnapshotReader<RealFiles>,
    damage: Option<io::Error>,
}

impl Read for Source {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.data.read(buffer).map_err(|error| {
            self.damage.get_or_insert(error);
            ErrorKind::InvalidData.into()
        })
    }
}
