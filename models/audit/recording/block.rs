//! The block format of a recording file. A block holds the inputs of one driver batch, with a
//! checksum. `models/audit/README.md` specifies the bytes.
//!
//! A server that is killed leaves only whole blocks. After a power failure, the end of a file may
//! be missing, or be zero from the beginning of a block or of a sector. Everything else is damage.

use crate::recording::RecordFile;
use crate::recording_1::{FIRST_MAGIC, Version};
use std::sync::Arc;

/// The first bytes of a file. The last ones are the version of the format.
pub(crate) const MAGIC: [u8; 8] = *b"QUORREC2";

/// The length of a header.
pub(crate) const HEADER: usize = 12;

/// The smallest unit in which a disk writes, in bytes. The size of a page is a multiple of it.
const SECTOR: usize = 512;

/// Returns the version of a file, if it begins with known magic bytes.
pub(crate) fn version(bytes: &[u8]) -> Option<Version> {
    match *bytes.first_chunk::<8>()? {
        MAGIC => Some(Version::Current),
        FIRST_MAGIC => Some(Version::First),
        _ => None,
    }
}

/// Returns the seed of all checksums in a file.
fn seed(file: &RecordFile) -> u32 {
    crc32c::crc32c_append(
        crc32c::crc32c(&file.server.get().to_le_bytes()),
        &file.number.to_le_bytes(),
    )
}

fn checksum(seed: u32, length: u32, number: u32, content: &[u8]) -> u32 {
    let sum = crc32c::crc32c_append(seed, &length.to_le_bytes());
    crc32c::crc32c_append(crc32c::crc32c_append(sum, &number.to_le_bytes()), content)
}

/// Builds blocks. The memory is reused.
#[derive(Debug)]
pub(crate) struct BlockBuilder {
    seed: u32,
    /// The number of the next block.
    number: u32,
    /// The header and the content of the next block.
    pub(crate) bytes: Vec<u8>,
}

impl BlockBuilder {
    pub(crate) fn new(file: &RecordFile) -> BlockBuilder {
        BlockBuilder { seed: seed(file), number: 0, bytes: vec![0; HEADER] }
    }

    /// Returns whether the next block has no content yet.
    pub(crate) const fn is_empty(&self) -> bool {
        self.bytes.len() == HEADER
    }

    /// Completes the block and returns its bytes. [`BlockBuilder::next`] begins another one.
    pub(crate) fn finish(&mut self) -> &[u8] {
        let (header, content) = self.bytes.split_at_mut(HEADER);
        let length = u32::try_from(content.len()).expect("a batch is shorter than 4 GiB");
        let sum = checksum(self.seed, length, self.number, content);
        let numbers = [length, self.number, sum].map(u32::to_le_bytes);
        header.copy_from_slice(numbers.as_flattened());
        &self.bytes
    }

    /// Begins the next block.
    pub(crate) fn next(&mut self) {
        self.bytes.truncate(HEADER);
        self.number += 1;
    }
}

/// The reason why no further block can be read.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum End {
    /// The file is complete.
    Complete,
    /// The last write is incomplete, as after a power failure.
    Torn,
    /// The file has changed since it was written.
    Damaged,
}

/// Reads the blocks of a file. Clones share the content.
#[derive(Clone, Debug)]
pub(crate) struct Blocks {
    pub(crate) version: Version,
    bytes: Arc<Vec<u8>>,
    seed: u32,
    number: u32,
    /// The offset of the next block.
    pub(crate) offset: usize,
}

impl Blocks {
    /// Begins to read a file. Returns `None` if it does not begin with the magic bytes.
    pub(crate) fn new(file: &RecordFile, bytes: Vec<u8>) -> Option<Blocks> {
        Some(Blocks {
            version: version(&bytes)?,
            bytes: Arc::new(bytes),
            seed: seed(file),
            number: 0,
            offset: MAGIC.len(),
        })
    }

    /// Returns the content of the next block.
    ///
    /// # Errors
    /// Returns the reason if there is none.
    pub(crate) fn next(&mut self) -> Result<&[u8], End> {
        if self.offset == self.bytes.len() {
            return Err(End::Complete);
        }
        let Some((number, end)) = self.block_at(self.offset) else { return Err(self.end()) };
        if number != self.number {
            return Err(End::Damaged);
        }
        let begin = self.offset + HEADER;
        (self.number, self.offset) = (number + 1, end);
        Ok(&self.bytes[begin..end])
    }

    /// Returns the number and the end of the block at an offset, if there is an intact one.
    fn block_at(&self, offset: usize) -> Option<(u32, usize)> {
        let [length, number, sum] = self.header(offset)?;
        let end = (offset + HEADER).checked_add(length as usize)?;
        let content = self.bytes.get(offset + HEADER..end)?;
        (checksum(self.seed, length, number, content) == sum).then_some((number, end))
    }

    fn header(&self, offset: usize) -> Option<[u32; 3]> {
        let header = self.bytes.get(offset..)?.first_chunk::<HEADER>()?;
        let (numbers, _) = header.as_chunks::<4>();
        Some([0, 1, 2].map(|place| u32::from_le_bytes(numbers[place])))
    }

    /// Returns the reason why there is no intact block at the offset.
    fn end(&self) -> End {
        // Sectors that were never written read as zeros, and count as missing.
        let nonzero = self.bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
        let written = nonzero.next_multiple_of(SECTOR).min(self.bytes.len());
        if nonzero <= self.offset || written < self.offset + HEADER {
            return End::Torn;
        }

        let [length, number, sum] = self.header(self.offset).expect("a whole header");
        let content = &self.bytes[self.offset + HEADER..];
        let is_cut = self.offset + HEADER + length as usize > written && number == self.number;
        // Only the length of a whole last block has changed.
        let is_whole = u32::try_from(content.len())
            .is_ok_and(|length| checksum(self.seed, length, number, content) == sum);
        let is_torn = is_cut && !is_whole && !self.has_later_block();
        if is_torn { End::Torn } else { End::Damaged }
    }

    /// Returns whether an intact block follows somewhere.
    fn has_later_block(&self) -> bool {
        let later = |offset: usize| {
            // Few offsets have a plausible block number, and a checksum is computed only for those.
            let blocks = (self.bytes.len() - self.offset) / HEADER;
            let numbers = self.number..=self.number.saturating_add(blocks as u32);
            let is_plausible =
                self.header(offset).is_some_and(|header| numbers.contains(&header[1]));
            is_plausible && self.block_at(offset).is_some()
        };
        (self.offset + 1..self.bytes.len()).any(later)
    }
}
