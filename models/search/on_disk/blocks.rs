//! A queue of blocks in an append-only file.
//!
//! Each block begins with its length and a checksum. Written bytes never change, so three numbers
//! describe the queue in a checkpoint.

use super::error::Error;
use serde::{Deserialize, Serialize};
use std::fs::{File, OpenOptions};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::PathBuf;

/// The size of length and checksum, in bytes.
const HEADER: u64 = 8;

/// Successive blocks of a file.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub(super) struct Extent {
    start: u64,
    /// The length of the file, in bytes.
    pub(super) end: u64,
    pub(super) blocks: u64,
}

pub(super) struct BlockFile {
    path: PathBuf,
    file: File,
    /// The blocks that are in the queue.
    pub(super) extent: Extent,
}

/// Returns the checksum of a block. It includes the position, so that neither zeros nor a misplaced
/// block are valid.
fn checksum(position: u64, block: &[u8]) -> u32 {
    crc32c::crc32c_append(crc32c::crc32c(&position.to_le_bytes()), block)
}

impl BlockFile {
    /// Opens or creates a file, and removes all bytes after these blocks.
    pub(super) fn open(path: PathBuf, extent: Extent) -> Result<BlockFile, Error> {
        let failed = |error| Error::disk(&path, error);
        // Windows cannot shorten a file that is open for appending, so `push` seeks instead.
        let file =
            OpenOptions::new().read(true).write(true).create(true).truncate(false).open(&path);
        let file = file.map_err(failed)?;
        if file.metadata().map_err(failed)?.len() < extent.end {
            return Err(Error::damaged(&path));
        }
        file.set_len(extent.end).map_err(failed)?;
        Ok(BlockFile { path, file, extent })
    }

    fn failed(&self, error: io::Error) -> Error {
        Error::disk(&self.path, error)
    }

    /// Appends a block.
    pub(super) fn push(&mut self, block: &[u8]) -> Result<(), Error> {
        let length = u32::try_from(block.len()).expect("blocks are small");
        let header = [length, checksum(self.extent.end, block)].map(u32::to_le_bytes);
        let bytes = [header.as_flattened(), block].concat();
        self.file.seek(SeekFrom::Start(self.extent.end)).map_err(|error| self.failed(error))?;
        self.file.write_all(&bytes).map_err(|error| self.failed(error))?;
        self.extent.end += bytes.len() as u64;
        self.extent.blocks += 1;
        Ok(())
    }

    /// Removes the first block from the queue, which must have one.
    pub(super) fn pop(&mut self) -> Result<Vec<u8>, Error> {
        let mut block = Vec::new();
        self.extent.start = self.read(self.extent.start, &mut block)?;
        self.extent.blocks -= 1;
        Ok(block)
    }

    /// Calls `visit` with each block of the queue.
    pub(super) fn scan(&self, mut visit: impl FnMut(&[u8])) -> Result<(), Error> {
        let (mut position, mut block) = (self.extent.start, Vec::new());
        for _ in 0..self.extent.blocks {
            position = self.read(position, &mut block)?;
            visit(&block);
        }
        Ok(())
    }

    /// Reads the block at a position. Returns the position of the next one.
    fn read(&self, position: u64, block: &mut Vec<u8>) -> Result<u64, Error> {
        let (mut file, failed) = (&self.file, |error| self.failed(error));
        let mut header = [[0; 4]; 2];
        file.seek(SeekFrom::Start(position)).map_err(failed)?;
        file.read_exact(header.as_flattened_mut()).map_err(failed)?;
        let [length, expected] = header.map(u32::from_le_bytes);
        let next = position + HEADER + u64::from(length);
        if next > self.extent.end {
            return Err(Error::damaged(&self.path));
        }
        block.resize(length as usize, 0);
        file.read_exact(block).map_err(failed)?;
        if checksum(position, block) != expected {
            return Err(Error::damaged(&self.path));
        }
        Ok(next)
    }

    /// Makes all blocks durable.
    pub(super) fn sync(&self) -> Result<(), Error> {
        self.file.sync_data().map_err(|error| self.failed(error))
    }
}
