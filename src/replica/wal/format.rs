//! Encodes and decodes the headers of segments and batches, in log format 2.
//!
//! A *segment* is a file of a fixed length. Its first sector is its header, and sector-aligned
//! *batches* of [records](crate::record) follow. `src/replica/wal/FORMAT.md` specifies the bytes, and
//! what each checksum covers.

use crate::identity::{Identity, Owner};
use quorate_core::{LogId, ServerId};

/// The supported format.
pub(crate) const FORMAT: u32 = 2;
/// The alignment of batches in bytes. A disk writes a sector as a whole.
pub(crate) const SECTOR: u64 = 512;
/// The offset of the first batch in a segment.
pub(crate) const FIRST: u64 = SECTOR;
/// The length of a batch's header, in bytes.
pub(crate) const HEADER: usize = 28;

pub(crate) const SEGMENT_MAGIC: [u8; 8] = *b"QUORWAL\0";

/// Returns the next multiple of a sector.
pub(crate) const fn aligned(length: u64) -> u64 {
    length.next_multiple_of(SECTOR)
}

/// Returns some bytes as an array, or zeros if there are too few.
pub(crate) fn part<const N: usize>(bytes: &[u8], offset: usize) -> [u8; N] {
    let part = bytes.get(offset..).and_then(|rest| rest.first_chunk());
    part.copied().unwrap_or([0; N])
}

/// The first sector of a segment.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct SegmentHeader {
    pub(crate) identity: Identity,
    pub(crate) number: u64,
    pub(crate) length: u64,
}

/// The reason why a first sector is not a header.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum BadHeader {
    /// It does not begin with the magic bytes.
    NoSegment,
    /// It has another format.
    Format(u32),
    /// Its checksum or a field is wrong.
    Damaged,
}

impl SegmentHeader {
    /// Encodes the header as a whole sector.
    pub(crate) fn encode(&self) -> [u8; SECTOR as usize] {
        let Identity { owner, log } = &self.identity;
        let name = owner.cluster.as_bytes();
        let mut sector = [0; SECTOR as usize];
        sector[..8].copy_from_slice(&SEGMENT_MAGIC);
        sector[8..12].copy_from_slice(&FORMAT.to_le_bytes());
        sector[12..16].copy_from_slice(&owner.server.get().to_le_bytes());
        sector[16..32].copy_from_slice(&log.0.to_le_bytes());
        sector[32..40].copy_from_slice(&self.number.to_le_bytes());
        sector[40..48].copy_from_slice(&self.length.to_le_bytes());
        sector[48..52].copy_from_slice(&(name.len() as u32).to_le_bytes());
        sector[52..52 + name.len()].copy_from_slice(name);

        let sum = crc32c::crc32c(&sector[..116]);
        sector[116..120].copy_from_slice(&sum.to_le_bytes());
        sector
    }

    /// Reads the header of a segment.
    pub(crate) fn decode(bytes: &[u8]) -> Result<SegmentHeader, BadHeader> {
        if part(bytes, 0) != SEGMENT_MAGIC {
            return Err(BadHeader::NoSegment);
        }
        let format = u32::from_le_bytes(part(bytes, 8));
        if format != FORMAT {
            return Err(BadHeader::Format(format));
        }

        // The format comes first, because it determines where the checksum is.
        let head = bytes.get(..116).ok_or(BadHeader::Damaged)?;
        if u32::from_le_bytes(part(bytes, 116)) != crc32c::crc32c(head) {
            return Err(BadHeader::Damaged);
        }

        let server = u32::from_le_bytes(part(bytes, 12));
        let server = ServerId::new(server).ok_or(BadHeader::Damaged)?;
        let length = u32::from_le_bytes(part(bytes, 48)) as usize;
        let name = head.get(52..).and_then(|name| name.get(..length));
        let name = name.and_then(|name| str::from_utf8(name).ok()).ok_or(BadHeader::Damaged)?;

        Ok(SegmentHeader {
            identity: Identity {
                owner: Owner { cluster: name.into(), server },
                log: LogId(u128::from_le_bytes(part(bytes, 16))),
            },
            number: u64::from_le_bytes(part(bytes, 32)),
            length: u64::from_le_bytes(part(bytes, 40)),
        })
    }
}

/// Continues a checksum over the identity of a log.
fn identity_sum(log: LogId, sum: u32) -> u32 {
    crc32c::crc32c_append(sum, &log.0.to_le_bytes())
}

/// The place of a batch: the number of its segment, and its offset there in bytes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Place {
    pub(crate) segment: u64,
    pub(crate) offset: u64,
}

impl Place {
    fn sum(self, sum: u32) -> u32 {
        let sum = crc32c::crc32c_append(sum, &self.segment.to_le_bytes());
        crc32c::crc32c_append(sum, &self.offset.to_le_bytes())
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum BatchKind {
    /// Contains records.
    Records,
    /// Proves that the last batch was durable. The next batch overwrites it.
    Seal,
    /// Proves that the next segment exists, in which the log continues.
    Closing,
}

impl BatchKind {
    const ALL: [BatchKind; 3] = [BatchKind::Records, BatchKind::Seal, BatchKind::Closing];

    const fn magic(self) -> [u8; 4] {
        match self {
            BatchKind::Records => *b"QBAT",
            BatchKind::Seal => *b"QSEA",
            BatchKind::Closing => *b"QEND",
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct BatchHeader {
    pub(crate) kind: BatchKind,
    pub(crate) number: u64,
    /// The length of the content, in bytes.
    pub(crate) length: u64,
    content_sum: u32,
}

/// Returns the checksum of a batch whose content has this CRC32C.
fn content_sum(log: LogId, number: u64, content: u32) -> u32 {
    crc32c::crc32c_append(identity_sum(log, content), &number.to_le_bytes())
}

impl BatchHeader {
    /// Completes a batch: writes the header into its first [`HEADER`] bytes, and fills its last
    /// sector with zeros.
    pub(crate) fn put(batch: &mut Vec<u8>, kind: BatchKind, number: u64, place: Place, log: LogId) {
        let (header, content) = batch.split_at_mut(HEADER);
        let length = content.len() as u64;
        header[..4].copy_from_slice(&kind.magic());
        header[4..8]
            .copy_from_slice(&content_sum(log, number, crc32c::crc32c(content)).to_le_bytes());
        header[8..16].copy_from_slice(&number.to_le_bytes());
        header[16..24].copy_from_slice(&length.to_le_bytes());

        // The checksum covers the place, so a copy of a batch inside a command is not a batch.
        let sum = place.sum(identity_sum(log, crc32c::crc32c(&header[..24])));
        header[24..].copy_from_slice(&sum.to_le_bytes());
        batch.resize(aligned(HEADER as u64 + length) as usize, 0);
    }

    /// Returns a batch without content, as a whole sector.
    pub(crate) fn empty(kind: BatchKind, number: u64, place: Place, log: LogId) -> Vec<u8> {
        let mut batch = vec![0; HEADER];
        BatchHeader::put(&mut batch, kind, number, place, log);
        batch
    }

    /// Reads the header at the beginning of `bytes`, the rest of a segment. Returns `None` if there
    /// is no header, or the batch does not fit.
    pub(crate) fn decode(bytes: &[u8], place: Place, log: LogId) -> Option<BatchHeader> {
        BatchHeader::decode_within(bytes, bytes.len() as u64, place, log)
    }

    /// Reads a header like [`BatchHeader::decode`], if `rest` bytes of the segment are left.
    pub(crate) fn decode_within(
        bytes: &[u8],
        rest: u64,
        place: Place,
        log: LogId,
    ) -> Option<BatchHeader> {
        let magic = part(bytes, 0);
        let kind = BatchKind::ALL.into_iter().find(|kind| kind.magic() == magic)?;
        let sum = place.sum(identity_sum(log, crc32c::crc32c(bytes.get(..24)?)));
        if u32::from_le_bytes(part(bytes, 24)) != sum {
            return None;
        }

        let header = BatchHeader {
            kind,
            content_sum: u32::from_le_bytes(part(bytes, 4)),
            number: u64::from_le_bytes(part(bytes, 8)),
            length: u64::from_le_bytes(part(bytes, 16)),
        };

        // Records leave one sector free, for a seal or the closing batch. Their length is compared
        // first, because the extent of a huge length would overflow.
        let room = rest.saturating_sub(SECTOR);
        let fits = match kind {
            BatchKind::Records => header.length <= room && header.extent() <= room,
            BatchKind::Seal | BatchKind::Closing => header.length == 0,
        };
        fits.then_some(header)
    }

    /// Returns whether the content matches the checksum.
    pub(crate) fn has_content(&self, content: &[u8], log: LogId) -> bool {
        self.has_sum(crc32c::crc32c(content), log)
    }

    /// Returns the same for a content with this CRC32C.
    pub(crate) fn has_sum(&self, content: u32, log: LogId) -> bool {
        self.content_sum == content_sum(log, self.number, content)
    }

    /// Returns the size of the batch in its segment, in bytes.
    pub(crate) fn extent(&self) -> u64 {
        aligned(HEADER as u64 + self.length)
    }
}
