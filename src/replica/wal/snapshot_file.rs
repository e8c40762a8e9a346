//! Writes and reads the files of snapshots and backups.
//!
//! A file holds the data of the state machine in checksummed *pieces* of up to 1 MiB. An empty
//! piece ends it, so truncation is detected. `src/replica/wal/FORMAT.md` specifies the bytes.

use crate::directory::{last_entry, sync_directory};
use crate::files::{Files, read_all};
use crate::large_file::LargeFile;
use quorate_core::LogPosition;
use quorate_runtime::{Part, WriteData};
use std::fs::File;
use std::io::{self, Cursor, ErrorKind, Read, Write};
use std::path::{Path, PathBuf};

const MAGIC: [u8; 12] = *b"QUORSNAP\x01\0\0\0";

/// The length of the data in a piece, in bytes.
const PIECE: usize = quorate_runtime::SNAPSHOT_PIECE;

/// How far ahead of the reader the disk reads, in bytes.
const READ_AHEAD: u64 = 8 << 20;

/// The length of a piece without its data.
const HEAD: usize = 8;

/// Returns where a piece begins in the file. Pieces are counted from 0.
fn piece_offset(piece: u64) -> u64 {
    MAGIC.len() as u64 + piece * (HEAD + PIECE) as u64
}

/// Saves data as a snapshot or a backup, durably. `write` writes the data. A crash leaves the whole
/// file or the one that it replaces. Returns the checksum of the data.
///
/// # Errors
/// If the file may not be durable, or `write` fails.
pub fn save_snapshot<F: Files>(
    files: &F,
    path: &Path,
    write: &mut WriteData<'_>,
) -> io::Result<u32> {
    save_from(files, path, 0, write)
}

/// Returns the name of a file while it is not complete.
pub(crate) fn unfinished(path: &Path) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(".tmp");
    PathBuf::from(name)
}

/// Saves data as [`save_snapshot`] does. The first `offset` bytes are in the unfinished file.
pub(crate) fn save_from<F: Files>(
    files: &F,
    path: &Path,
    offset: u64,
    write: &mut WriteData<'_>,
) -> io::Result<u32> {
    let unfinished = unfinished(path);
    let mut out = PieceWriter::open(files, &unfinished, offset)?;
    if let Err(error) = write(&mut out).and_then(|()| out.finish()) {
        // The rest may follow later. After any other error, free the space, because the disk may be
        // full.
        let _ = match error.kind() {
            ErrorKind::ConnectionAborted => {
                let kept = out.put_piece().and_then(|()| out.file.finish());
                // After a failed sync, the data can be lost although it can be read [Rebello20].
                kept.or_else(|_| files.remove(&unfinished))
            }
            _ => files.remove(&unfinished),
        };
        return Err(error);
    }

    let checksum = out.checksum;
    files.rename(&unfinished, path)?;
    let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty());
    sync_directory(files, parent.unwrap_or(Path::new("."))).map_err(io::Error::other)?;
    Ok(checksum)
}

/// The summary of a complete file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Written {
    /// The length of the file in bytes.
    pub length: u64,
    /// The CRC32C of its data.
    pub checksum: u32,
}

/// Writes data in pieces.
pub(crate) struct PieceWriter<W> {
    file: W,
    /// The data of the next piece.
    data: Vec<u8>,
    /// Where that piece begins in the file.
    offset: u64,
    /// CRC32C of all data before it.
    checksum: u32,
}

impl<'a, F: Files> PieceWriter<LargeFile<'a, F>> {
    /// Creates a file, or resumes one after the first `offset` bytes of data.
    pub(crate) fn open(files: &'a F, path: &Path, offset: u64) -> io::Result<Self> {
        if offset == 0 {
            return PieceWriter::begin(LargeFile::open(files, path, 0)?);
        }

        // The head of a piece covers all of its data, so an incomplete piece is written again.
        let mut reader = SnapshotReader::open(files.clone(), path.to_owned())?;
        let (checksum, data) = reader.skip_to(offset)?;
        let offset = piece_offset(offset / PIECE as u64);
        let file = LargeFile::open(files, path, offset)?;
        Ok(PieceWriter { file, data, offset, checksum })
    }

    /// Writes the end, and makes the file durable.
    pub(crate) fn finish(&mut self) -> io::Result<Written> {
        let written = self.end()?;
        self.file.finish()?;
        Ok(written)
    }
}

impl<W: Write> PieceWriter<W> {
    /// Writes the beginning of a file.
    pub(crate) fn begin(mut file: W) -> io::Result<PieceWriter<W>> {
        file.write_all(&MAGIC)?;
        Ok(PieceWriter { file, data: Vec::new(), offset: piece_offset(0), checksum: 0 })
    }

    fn put_piece(&mut self) -> io::Result<()> {
        let data = std::mem::take(&mut self.data);
        self.checksum = crc32c::crc32c_append(self.checksum, &data);

        let mut head = [0; HEAD];
        head[..4].copy_from_slice(&(data.len() as u32).to_le_bytes());
        head[4..].copy_from_slice(&self.checksum.to_le_bytes());
        self.file.write_all(&head)?;
        self.file.write_all(&data)?;
        self.offset += (HEAD + data.len()) as u64;

        // The next piece reuses the memory.
        self.data = data;
        self.data.clear();
        Ok(())
    }

    /// Writes the remaining data, and the empty piece that ends the file.
    pub(crate) fn end(&mut self) -> io::Result<Written> {
        if !self.data.is_empty() {
            self.put_piece()?;
        }
        self.put_piece()?;
        Ok(Written { length: self.offset, checksum: self.checksum })
    }
}

impl<W: Write> Write for PieceWriter<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let count = bytes.len().min(PIECE - self.data.len());
        self.data.extend_from_slice(&bytes[..count]);
        if self.data.len() == PIECE {
            self.put_piece()?;
        }
        Ok(count)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Reads and checks the data of a snapshot or a backup.
#[derive(Debug)]
pub struct SnapshotReader<F> {
    files: F,
    path: PathBuf,
    /// The source of the bytes, if they can be read only once. The path then only names it.
    stream: Option<File>,
    /// Where the next piece begins.
    offset: u64,
    data: Cursor<Vec<u8>>,
    /// CRC32C of all data before it.
    checksum: u32,
    /// Whether the last piece was read.
    is_complete: bool,
}

impl<F: Files> SnapshotReader<F> {
    /// Opens a file. Reading fails if its data is corrupt.
    ///
    /// # Errors
    /// If there is no such file, or it is not a snapshot.
    pub fn open(files: F, path: PathBuf) -> io::Result<SnapshotReader<F>> {
        SnapshotReader::begin(files, path, None)
    }

    /// Reads from a pipe or a device, which errors call `name`. An error ends the reading.
    ///
    /// # Errors
    /// If the stream does not begin like a snapshot.
    pub fn of_stream(files: F, name: PathBuf, stream: File) -> io::Result<SnapshotReader<F>> {
        SnapshotReader::begin(files, name, Some(stream))
    }

    fn begin(files: F, path: PathBuf, stream: Option<File>) -> io::Result<SnapshotReader<F>> {
        let data = Cursor::new(Vec::new());
        let mut reader = SnapshotReader {
            files,
            path,
            stream,
            offset: 0,
            data,
            checksum: 0,
            is_complete: false,
        };

        let magic = reader.next_bytes(MAGIC.len())?;
        if magic != MAGIC {
            reader.offset = 0;
            return Err(reader.damaged("no snapshot of format 1"));
        }
        Ok(reader)
    }

    /// Returns the last entry of the snapshot, according to the name of the file. A backup has
    /// none.
    pub fn last(&self) -> Option<LogPosition> {
        self.path.file_name().and_then(|name| last_entry(&name.to_string_lossy()))
    }

    /// Returns the CRC32C of the data, once all of it has been read.
    pub fn checksum(&self) -> u32 {
        self.checksum
    }

    /// Returns the length of the file, once all of its data has been read.
    pub fn file_length(&self) -> u64 {
        self.offset
    }

    fn damaged(&self, found: &str) -> io::Error {
        let path = self.path.display();
        let offset = self.offset;
        let text = format!("{path}: offset {offset}: {found}; {}", self.remedy());
        io::Error::new(ErrorKind::InvalidData, text)
    }

    /// Returns the remedy for a file that is damaged or missing.
    fn remedy(&self) -> &'static str {
        match self.last() {
            Some(_) => {
                "a leader saves a new snapshot when a follower needs this one; if a server does not \
                 start, replace it: `quorate member replace`; if a majority is lost forever, stop all \
                 servers for good, and give their directories or a backup to `quorate restore`"
            }
            None => "use another backup, or make a new one with `quorate backup`",
        }
    }

    /// Returns the next bytes of the file.
    fn next_bytes(&mut self, count: usize) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; count];
        let read = match &mut self.stream {
            Some(stream) => stream.read_exact(&mut bytes),
            None => read_all(&self.files, &self.path, self.offset, &mut bytes),
        };
        read.map_err(|error| match error.kind() {
            ErrorKind::UnexpectedEof => self.damaged("the end of the file, too early"),
            kind @ ErrorKind::NotFound => {
                io::Error::new(kind, format!("{}: {error}; {}", self.path.display(), self.remedy()))
            }
            kind => io::Error::new(kind, format!("{}: {error}", self.path.display())),
        })?;

        self.offset += count as u64;
        Ok(bytes)
    }

    /// Returns the length of the next piece, and the checksum up to its end.
    fn next_head(&mut self) -> io::Result<(usize, u32)> {
        let head = self.next_bytes(HEAD)?;
        let field =
            |at: usize| head[at..].first_chunk().map_or(0, |field| u32::from_le_bytes(*field));
        let length = field(0) as usize;
        if length > PIECE {
            // The error names the beginning of the piece.
            self.offset -= HEAD as u64;
            return Err(self.damaged("damaged data"));
        }
        Ok((length, field(4)))
    }

    fn next_piece(&mut self) -> io::Result<()> {
        let begin = self.offset;
        if self.stream.is_none() {
            // While the caller uses this piece, the disk reads later ones.
            self.files.read_ahead(&self.path, begin + READ_AHEAD, (HEAD + PIECE) as u64);
        }

        let (length, stated) = self.next_head()?;
        let data = self.next_bytes(length)?;
        let checksum = crc32c::crc32c_append(self.checksum, &data);
        if checksum != stated {
            self.offset = begin;
            return Err(self.damaged("damaged data"));
        }

        self.checksum = checksum;
        self.is_complete = data.is_empty();
        self.data = Cursor::new(data);
        Ok(())
    }
}

impl<F: Files> SnapshotReader<F> {
    /// Returns how far the file has been read. After an error, the damage lies there.
    pub(crate) fn offset(&self) -> u64 {
        self.offset
    }

    /// Returns the intact prefix of the data.
    pub(crate) fn part(mut self) -> Part {
        let mut part = Part::default();
        while !self.is_complete && self.next_piece().is_ok() {
            part.length += self.data.get_ref().len() as u64;
            part.checksum = self.checksum;
        }
        part
    }

    /// Returns the length of all data, according to the headers of the pieces.
    pub(crate) fn length(mut self) -> io::Result<u64> {
        let mut sum = 0;
        loop {
            let length = self.next_head()?.0 as u64;
            sum += length;
            self.offset += length;
            if length == 0 {
                return Ok(sum);
            }
        }
    }

    /// Skips the first `count` bytes of the data. Returns the checksum of all data before the piece
    /// with the last of these bytes, and the data of this piece up to there.
    pub(crate) fn skip_to(&mut self, count: u64) -> io::Result<(u32, Vec<u8>)> {
        let piece = count / PIECE as u64;
        let rest = (count % PIECE as u64) as usize;
        if let Some(previous) = piece.checked_sub(1) {
            // Checksums are cumulative, so the previous head replaces reading the earlier data.
            self.offset = piece_offset(previous);
            self.checksum = self.next_head()?.1;
            self.offset = piece_offset(piece);
        }

        let before = self.checksum;
        if rest == 0 {
            return Ok((before, Vec::new()));
        }

        self.next_piece()?;
        self.data.set_position(rest as u64);
        let known = self.data.get_ref().get(..rest).map(<[u8]>::to_vec);
        Ok((before, known.ok_or_else(|| self.damaged("fewer data"))?))
    }
}

impl<F: Files> Read for SnapshotReader<F> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let count = self.data.read(buffer)?;
            if count > 0 || buffer.is_empty() || self.is_complete {
                return Ok(count);
            }
            self.next_piece()?;
        }
    }
}
