//! Writes large files, such as snapshots, without stalling the log.
//!
//! Every write to the log waits for a sync. If a gigabyte snapshot went through the page cache, its
//! syncs would hold up those of the log. So the data bypasses the page cache
//! ([`Files::write_directly`]), 128 KiB at a time, with a pause after each block. A client's write
//! then waits for at most one block.

use crate::files::{Files, read_all, write_all};
use std::io::{self, Write};
use std::path::Path;
use std::time::Instant;

/// The length of a block in bytes.
const BLOCK: usize = 128 << 10;

/// Direct writes begin at multiples of this number of bytes, in memory and in the file.
const ALIGNMENT: usize = 4096;

/// A large file that is written sequentially.
pub(crate) struct LargeFile<'a, F: Files> {
    files: &'a F,
    file: F::File,
    /// Where the block begins in the file.
    offset: u64,
    /// Memory for the block.
    memory: Vec<u8>,
    /// Where the block begins and ends in the memory.
    begin: usize,
    end: usize,
}

impl<'a, F: Files> LargeFile<'a, F> {
    /// Creates a file, or resumes one after `length` bytes.
    pub(crate) fn open(files: &'a F, path: &Path, length: u64) -> io::Result<LargeFile<'a, F>> {
        let file = if length == 0 { files.create(path)? } else { files.open(path)? };
        files.write_directly(&file);

        let mut memory = vec![0; BLOCK + ALIGNMENT];
        let begin = memory.as_ptr().align_offset(ALIGNMENT).min(ALIGNMENT);

        // A resumed file is rewritten from the last aligned offset, so the block begins with the
        // bytes that follow it.
        let known = (length % ALIGNMENT as u64) as usize;
        let offset = length - known as u64;
        let end = begin + known;
        read_all(files, path, offset, &mut memory[begin..end])?;
        Ok(LargeFile { files, file, offset, memory, begin, end })
    }

    /// Appends bytes. They are durable after [`LargeFile::finish`].
    fn put(&mut self, mut bytes: &[u8]) -> io::Result<()> {
        while !bytes.is_empty() {
            let room = self.begin + BLOCK - self.end;
            let (now, later) = bytes.split_at(room.min(bytes.len()));
            self.memory[self.end..self.end + now.len()].copy_from_slice(now);
            self.end += now.len();
            bytes = later;

            if self.end == self.begin + BLOCK {
                let begun = Instant::now();
                self.write_block()?;
                self.files.rest(begun);
            }
        }
        Ok(())
    }

    fn write_block(&mut self) -> io::Result<()> {
        let block = &self.memory[self.begin..self.end];
        write_all(self.files, &self.file, self.offset, block)?;
        self.offset += block.len() as u64;
        self.end = self.begin;
        Ok(())
    }

    /// Writes the rest, and makes the file durable. Nothing can follow.
    pub(crate) fn finish(&mut self) -> io::Result<()> {
        self.write_block()?;
        self.files.sync(&self.file)
    }
}

impl<F: Files> Write for LargeFile<'_, F> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.put(bytes).map(|()| bytes.len())
    }

    /// Does nothing, because only the last block may be incomplete.
    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
