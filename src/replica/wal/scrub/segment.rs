//! Verifies the checksums of a segment piece by piece, so that no batch is in memory as a whole.

use crate::files::{Files, read_all};
use crate::format::{BatchHeader, BatchKind, FIRST, HEADER, Place, SECTOR, SegmentHeader};
use quorate_core::LogId;
use std::io::{self, ErrorKind};
use std::path::PathBuf;

pub(super) struct SegmentReader<F> {
    files: F,
    path: PathBuf,
    log: LogId,
    /// The next sector.
    place: Place,
    length: u64,
    /// The end of the durable batches, unless the segment is closed.
    end: Option<u64>,
    /// The batch that continues in the next sector, the CRC32C so far, and its remaining bytes.
    batch: Option<(BatchHeader, u32, u64)>,
}

fn damaged() -> io::Error {
    ErrorKind::InvalidData.into()
}

impl<F: Files> SegmentReader<F> {
    /// Verifies the header and the length of a segment.
    pub(super) fn open(
        files: F,
        path: PathBuf,
        segment: u64,
        log: LogId,
        end: Option<u64>,
    ) -> io::Result<SegmentReader<F>> {
        let mut sector = [0; SECTOR as usize];
        read_all(&files, &path, 0, &mut sector)?;
        let SegmentHeader { identity, number, length } =
            SegmentHeader::decode(&sector).map_err(|_| damaged())?;

        // A read of two bytes at the last offset returns one only if the file ends exactly there.
        let has_length = files.read_at(&path, length.saturating_sub(1), &mut [0; 2])? == 1;
        if identity.log != log || number != segment || !has_length {
            return Err(damaged());
        }

        let place = Place { segment, offset: FIRST };
        Ok(SegmentReader { files, path, log, place, length, end, batch: None })
    }

    /// Verifies up to `most` further bytes. Returns whether all batches are verified.
    pub(super) fn read(&mut self, most: u64) -> io::Result<bool> {
        let rest = self.end.unwrap_or(self.length).saturating_sub(self.place.offset);
        let mut bytes = vec![0; rest.min(most) as usize];
        read_all(&self.files, &self.path, self.place.offset, &mut bytes)?;
        for sector in bytes.chunks(SECTOR as usize) {
            if self.verify(sector).ok_or_else(damaged)? {
                return Ok(true);
            }
        }

        match rest > most {
            true => Ok(false),
            false if self.end.is_some() && self.batch.is_none() => Ok(true),
            // A closed segment lacks its closing batch, or the last batch is incomplete.
            false => Err(damaged()),
        }
    }

    /// Returns whether a sector closes the segment, or `None` if it is damaged.
    fn verify(&mut self, sector: &[u8]) -> Option<bool> {
        let ((header, sum, rest), bytes) = match self.batch.take() {
            Some(batch) => (batch, sector),
            None => {
                let room = self.length - self.place.offset;
                let header = BatchHeader::decode_within(sector, room, self.place, self.log)?;
                ((header, 0, header.length), sector.get(HEADER..)?)
            }
        };
        self.place.offset += SECTOR;

        let content = &bytes[..rest.min(bytes.len() as u64) as usize];
        let sum = crc32c::crc32c_append(sum, content);
        let rest = rest - content.len() as u64;
        if rest > 0 {
            self.batch = Some((header, sum, rest));
            return Some(false);
        }

        // A seal before the end stands where a later write was lost.
        let is_intact = header.has_sum(sum, self.log) && header.kind != BatchKind::Seal;
        is_intact.then_some(header.kind == BatchKind::Closing)
    }
}
