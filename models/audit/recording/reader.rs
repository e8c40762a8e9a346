//! Reads one server's recording, file by file.

use crate::input::RecordedInput;
use crate::recording::RecordFile;
use crate::recording::block::{Blocks, End, HEADER, MAGIC, version};
use crate::recording::record::{Opening, Reason, batch, opening};
use crate::recording::summary::Summary;
use crate::recording_1::Version;
use quorate_core::{Parameters, ServerId, State};
use std::collections::VecDeque;
use std::fmt;
use std::fs::File;
use std::io::{self, BufReader, Read};
use std::path::{Path, PathBuf};

/// An event in a recording.
#[derive(Clone, Debug)]
pub(crate) enum Event {
    /// The server has started, or the recording continues.
    Begin(Box<Beginning>),
    /// The state before the next input has this summary.
    Before(Summary),
    /// An input of the core, and the version of its file.
    Input(RecordedInput, Version),
}

/// The beginning of a file.
#[derive(Clone, Debug)]
pub(crate) struct Beginning {
    pub(crate) cluster: String,
    pub(crate) reason: Reason,
    pub(crate) parameters: Parameters,
    pub(crate) state: State<()>,
}

/// The reason why a recording cannot be read.
#[derive(Debug)]
pub struct Unreadable {
    /// The file or directory.
    pub path: PathBuf,
    /// The reason, with an offset in the file.
    pub why: String,
    /// Whether the system could not read the file. Otherwise, its content is invalid.
    pub is_missing: bool,
}

impl fmt::Display for Unreadable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.path.display(), self.why)
    }
}

impl std::error::Error for Unreadable {}

/// The recording of one server. Clones continue from the same position.
#[derive(Clone, Debug)]
pub(crate) struct Recording {
    pub(crate) server: ServerId,
    /// The files that were not opened yet.
    files: VecDeque<RecordFile>,
    current: Option<(RecordFile, Blocks)>,
    /// The decoded events of the last block.
    events: VecDeque<Event>,
    /// The id of the machine boot during which the last file was started.
    boot: Option<u64>,
    /// The number of the last opened file.
    number: Option<u32>,
    /// Whether inputs are missing before the next state, or at the end.
    pub(crate) has_gap: bool,
    /// Whether the last block was empty. With such a block, the recorder ends a file.
    is_ended: bool,
    /// The length of all read blocks.
    pub(crate) bytes_read: u64,
}

impl Recording {
    /// Begins to read the files of one server, which are in order.
    pub(crate) fn new(server: ServerId, files: Vec<RecordFile>) -> Recording {
        Recording {
            server,
            files: files.into(),
            current: None,
            events: VecDeque::new(),
            boot: None,
            number: None,
            has_gap: false,
            is_ended: false,
            bytes_read: 0,
        }
    }

    /// Returns the next event without removing it, or `None` at the end.
    ///
    /// # Errors
    /// If a file cannot be read, or is damaged.
    pub(crate) fn peek(&mut self) -> Result<Option<&Event>, Unreadable> {
        while self.events.is_empty() {
            if self.current.is_none() && !self.open_next()? {
                return Ok(None);
            }
            self.read_block()?;
        }
        Ok(self.events.front())
    }

    /// Removes the event that [`Recording::peek`] has returned.
    pub(crate) fn advance(&mut self) -> Option<Event> {
        self.events.pop_front()
    }

    /// Returns the name of the current file.
    pub(crate) fn file(&self) -> String {
        self.current.as_ref().map_or_else(String::new, |(file, _)| file.path.display().to_string())
    }

    /// Returns the position of the last block.
    pub(crate) fn place(&self) -> String {
        let place = |(file, blocks): &(RecordFile, Blocks)| {
            format!("{}, before offset {}", file.path.display(), blocks.offset)
        };
        self.current.as_ref().map_or_else(|| "the end".to_owned(), place)
    }

    fn open_next(&mut self) -> Result<bool, Unreadable> {
        let Some(file) = self.files.pop_front() else { return Ok(false) };
        let last = self.number.replace(file.number);
        self.has_gap |= last.is_some_and(|last| last.checked_add(1) != Some(file.number));
        let bytes = read(&file.path).map_err(|error| Unreadable {
            path: file.path.clone(),
            why: error.to_string(),
            is_missing: true,
        })?;
        let is_cut = bytes.len() < MAGIC.len();
        match Blocks::new(&file, bytes) {
            Some(blocks) => self.current = Some((file, blocks)),
            // The recorder marks a gap with an empty file.
            None if is_cut => self.has_gap = true,
            None => return Err(damaged(&file, 0, "this is no recording of this version")),
        }
        Ok(true)
    }

    /// Decodes the next block, or closes the file at its end.
    fn read_block(&mut self) -> Result<(), Unreadable> {
        let Some((file, blocks)) = &mut self.current else { return Ok(()) };
        let offset = blocks.offset;
        let is_first = offset == MAGIC.len();
        let was_ended = self.is_ended;
        let content = match blocks.next() {
            Ok(content) => content,
            Err(End::Damaged) => return Err(damaged(file, offset, "the file is damaged here")),
            Err(End::Complete | End::Torn) => {
                self.current = None;
                return Ok(());
            }
        };
        self.bytes_read += (HEADER + content.len()) as u64;
        self.is_ended = content.is_empty();
        let form = |_| damaged(file, offset, "the block has another form");
        if is_first {
            let opening = opening(content).map_err(form)?;
            let state = opening.state.restore().map_err(|why| damaged(file, offset, why))?;
            if state.id != self.server {
                return Err(damaged(file, offset, "the state is that of another server"));
            }
            let Opening { cluster, reason, boot, parameters, .. } = opening;
            // A power failure may have lost the end of the last file. A server that is killed has
            // not performed the effects of an incomplete write, so nothing is missing then.
            let is_cut = self
                .boot
                .replace(boot)
                .is_some_and(|last| !was_ended && (last != boot || reason == Reason::Continued));
            let has_gap = std::mem::take(&mut self.has_gap) || is_cut;
            let reason = if has_gap { Reason::Gap } else { reason };
            let beginning = Beginning { cluster, reason, parameters, state };
            self.events.push_back(Event::Begin(Box::new(beginning)));
        } else if !content.is_empty() {
            let (summary, inputs) = batch(self.server, content).map_err(form)?;
            self.events.push_back(Event::Before(summary));
            self.events.extend(inputs.into_iter().map(|input| Event::Input(input, blocks.version)));
        }
        Ok(())
    }
}

/// Reads a file, or only its first bytes if it is no recording. A file of zeros was never written,
/// and counts as empty.
fn read(path: &Path) -> io::Result<Vec<u8>> {
    let (mut file, mut bytes) = (File::open(path)?, Vec::new());
    file.by_ref().take(MAGIC.len() as u64).read_to_end(&mut bytes)?;
    if version(&bytes).is_some() {
        file.read_to_end(&mut bytes)?;
    } else if is_zero(bytes.as_slice().chain(file.by_ref()))? {
        bytes.clear();
    }
    Ok(bytes)
}

fn is_zero(reader: impl Read) -> io::Result<bool> {
    for byte in BufReader::new(reader).bytes() {
        if byte? != 0 {
            return Ok(false);
        }
    }
    Ok(true)
}

fn damaged(file: &RecordFile, offset: usize, why: &str) -> Unreadable {
    let why = format!("offset {offset}: {why}");
    Unreadable { path: file.path.clone(), why, is_missing: false }
}
