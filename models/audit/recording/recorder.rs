//! The recorder, which writes a server's inputs to files.
//!
//! The driver sends the messages of a batch after its inputs are written. So a killed server leaves
//! a recording that explains each of its messages. A background writer thread would lose the last
//! inputs, and the audit would have to end there.
//!
//! A write usually only copies the inputs to the page cache, which takes a few microseconds. The
//! kernel throttles it if too many dirty pages are waiting for a slow disk, and that delays the
//! server. The recorder syncs only when the server stops, so a power failure can lose the end. If a
//! write fails, the server continues without a recording, and the recorder tries a new file after a
//! while. An empty file marks the gap, because the server may restart before that.

use crate::recording::block::{BlockBuilder, MAGIC};
use crate::recording::record::{Opening, Reason, append_input, append_opening, append_summary};
use crate::recording::summary::Summary;
use crate::recording::{RecordFile, files};
use quorate_core::{Input, Parameters, ServerId, State};
use quorate_runtime::Recorder;
use std::fmt;
use std::fs::{self, File};
use std::hash::{BuildHasher, RandomState};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

/// The time after which the recorder tries a new file.
const RETRY: Duration = Duration::from_secs(1);

/// The number of files in which a recording is kept.
const FILES: u64 = 8;

/// Writes the inputs of a server to files.
pub struct FileRecorder {
    directory: PathBuf,
    /// The name of the cluster.
    cluster: String,
    /// The maximum total size of this server's files.
    max_bytes: u64,
    /// Identifies the boot of the machine.
    boot: u64,
    parameters: Parameters,
    current: Option<CurrentFile>,
    /// The time of the next attempt, after an error.
    retry: Option<Instant>,
    /// Whether the current gap was reported.
    is_reported: bool,
    /// Receives the first error of each gap.
    report: Box<dyn Fn(&io::Error) + Send>,
    memory: Vec<u8>,
}

/// The file to which the recorder writes.
#[derive(Debug)]
struct CurrentFile {
    file: File,
    server: ServerId,
    written: u64,
    block: BlockBuilder,
}

impl fmt::Debug for FileRecorder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("FileRecorder").field("directory", &self.directory).finish_non_exhaustive()
    }
}

impl FileRecorder {
    /// Returns a recorder for one incarnation of a server, and creates the directory.
    ///
    /// The files of a server total at most `max_bytes`, apart from the last batch. The oldest ones
    /// are deleted. `report` is called with the first error of each gap.
    ///
    /// # Errors
    /// If the directory, or a file in it, cannot be created.
    pub fn new(
        directory: &Path,
        cluster: &str,
        max_bytes: u64,
        report: impl Fn(&io::Error) + Send + 'static,
    ) -> io::Result<FileRecorder> {
        fs::create_dir_all(directory)?;
        // Otherwise, only a log line would tell the operator that nothing is recorded.
        let attempt = directory.join(format!("attempt-{}", std::process::id()));
        File::create(&attempt)?;
        fs::remove_file(&attempt)?;
        Ok(FileRecorder {
            directory: directory.to_owned(),
            cluster: cluster.to_owned(),
            max_bytes,
            boot: boot(),
            parameters: Parameters::default(),
            current: None,
            retry: None,
            is_reported: false,
            report: Box::new(report),
            memory: Vec::new(),
        })
    }

    /// Begins a file with a state, unless that fails.
    fn open<C>(&mut self, state: &State<C>, reason: Reason) {
        self.retry = None;
        self.current = None;
        match self.try_open(state, reason) {
            Ok(current) => (self.current, self.is_reported) = (Some(current), false),
            Err(error) => self.fail(state.id, &error),
        }
    }

    fn try_open<C>(&self, state: &State<C>, reason: Reason) -> io::Result<CurrentFile> {
        let server = state.id;
        let (known, file) = self.files(server)?;
        let mut block = BlockBuilder::new(&file);
        let (boot, parameters) = (self.boot, self.parameters);
        let cluster = self.cluster.clone();
        let opening = Opening { cluster, reason, boot, parameters, state: state.into() };
        append_opening(&opening, &mut block.bytes);
        let bytes = [&MAGIC, block.finish()].concat();
        block.next();
        self.delete_oldest(&known)?;
        let path = &file.path;
        let mut file = File::options().append(true).create_new(true).open(path)?;
        file.write_all(&bytes).inspect_err(|_| {
            // A full disk would otherwise get another empty file each second.
            let _ = fs::remove_file(path);
        })?;
        Ok(CurrentFile { file, server, written: bytes.len() as u64, block })
    }

    /// Returns the files of a server, and the next one.
    fn files(&self, server: ServerId) -> io::Result<(Vec<RecordFile>, RecordFile)> {
        let mut known = files(&self.directory)?;
        known.retain(|file| file.server == server);
        // After the maximum number, the new file already exists, so creating it fails.
        let number = known.last().map_or(1, |file| file.number.saturating_add(1));
        Ok((known, RecordFile::new(&self.directory, server, number)))
    }

    /// Makes room for another file.
    fn delete_oldest(&self, known: &[RecordFile]) -> io::Result<()> {
        let mut kept = self.max_bytes / FILES;
        for file in known.iter().rev() {
            kept += fs::metadata(&file.path)?.len();
            if kept > self.max_bytes {
                fs::remove_file(&file.path)?;
            }
        }
        Ok(())
    }

    /// Writes the inputs of the batch, if there are any.
    fn write_batch(&mut self) {
        let Some(CurrentFile { file, server, written, block }) = &mut self.current else { return };
        if block.is_empty() {
            return;
        }
        let bytes = block.finish();
        *written += bytes.len() as u64;
        let result = file.write_all(bytes);
        block.next();
        if let Err(error) = result {
            let server = *server;
            self.fail(server, &error);
        }
    }

    /// Ends the current file with an empty block, which shows that no input is missing there.
    fn end_file(&mut self) -> io::Result<()> {
        let Some(CurrentFile { file, block, .. }) = &mut self.current else { return Ok(()) };
        file.write_all(block.finish())
    }

    /// Begins a gap, or continues it.
    fn fail(&mut self, server: ServerId, error: &io::Error) {
        self.current = None;
        self.retry = Some(Instant::now() + RETRY);
        if !std::mem::replace(&mut self.is_reported, true) {
            // A full disk usually has room for an empty file.
            let _ = self.files(server).and_then(|(_, marker)| File::create_new(marker.path));
            (self.report)(error);
        }
    }
}

/// Returns a number that identifies the boot of the machine.
fn boot() -> u64 {
    let of_linux = fs::read_to_string("/proc/sys/kernel/random/boot_id").ok();
    let of_macos = || {
        let output = Command::new("sysctl").args(["-n", "kern.bootsessionuuid"]).output().ok()?;
        String::from_utf8(output.stdout).ok()
    };
    boot_number(&of_linux.or_else(of_macos).unwrap_or_default())
}

/// Returns the first 64 bits of a UUID. Without one, the number is random: the audit then takes each
/// kill for a power failure, and reports a gap instead of blaming the server for lost inputs.
fn boot_number(uuid: &str) -> u64 {
    let digits: String = uuid.chars().filter(char::is_ascii_hexdigit).take(16).collect();
    u64::from_str_radix(&digits, 16).unwrap_or_else(|_| RandomState::new().hash_one(()))
}

impl<C: 'static> Recorder<C> for FileRecorder {
    fn begin(&mut self, parameters: &Parameters, state: &State<C>) {
        self.parameters = *parameters;
        self.open(state, Reason::Start);
    }

    fn record(&mut self, state: &State<C>, input: &Input<C>) {
        let is_new_batch = self.current.as_ref().is_none_or(|current| current.block.is_empty());
        if is_new_batch {
            let is_full =
                self.current.as_ref().is_some_and(|file| file.written >= self.max_bytes / FILES);
            if is_full {
                // Without the last block, the audit assumes a gap.
                let _ = self.end_file();
                self.open(state, Reason::Continued);
            } else if self.retry.is_some_and(|retry| retry <= Instant::now()) {
                self.open(state, Reason::Gap);
            }
        }
        let Some(CurrentFile { server, block, .. }) = &mut self.current else { return };
        if block.is_empty() {
            append_summary(&Summary::of(state, &mut self.memory), &mut block.bytes);
        }
        append_input(*server, input, &mut block.bytes);
    }

    fn end_batch(&mut self) {
        self.write_batch();
    }
}

impl Drop for FileRecorder {
    /// Ends the file of a server that stops, and waits for the disk. So no input is missing, even
    /// if the machine restarts then.
    fn drop(&mut self) {
        // After a panic of the core, the batch has not ended. Its last input explains the panic.
        self.write_batch();
        // Without the last block, the audit assumes a gap.
        let _ = self.end_file();
        if let Some(CurrentFile { file, .. }) = &self.current {
            let _ = file.sync_data();
        }
    }
}

#[test]
fn an_unknown_boot_differs_from_all_others() {
    let uuid = "0123abcd-4567-89ef-8000-000000000000\n";
    assert_eq!([uuid, &uuid.to_uppercase()].map(boot_number), [0x0123_abcd_4567_89ef; 2]);
    assert_ne!(boot_number(""), boot_number(""));
}
