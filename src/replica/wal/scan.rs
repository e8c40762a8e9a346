//! Finds the batches in a segment.
//!
//! The scan relies only on checksums. If a sector is not the beginning of a batch, it continues
//! with the next sector. It therefore finds every intact batch after a damaged one.

use crate::format::{BatchHeader, FIRST, HEADER, Place, SECTOR};
use quorate_core::LogId;

/// A batch with a valid header.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct ScannedBatch<'a> {
    pub(crate) place: Place,
    pub(crate) header: BatchHeader,
    pub(crate) content: &'a [u8],
    /// Whether the content is also valid.
    pub(crate) is_intact: bool,
}

impl ScannedBatch<'_> {
    /// Returns the offset of the next batch, if it is in the same segment.
    pub(crate) fn end(&self) -> u64 {
        self.place.offset + self.header.extent()
    }
}

/// Returns the batches in a segment, in order.
pub(crate) fn scan(
    bytes: &[u8],
    segment: u64,
    log: LogId,
) -> impl Iterator<Item = ScannedBatch<'_>> {
    let mut offset = FIRST;
    std::iter::from_fn(move || {
        loop {
            let rest =
                bytes.get(usize::try_from(offset).ok()?..).filter(|rest| !rest.is_empty())?;
            let place = Place { segment, offset };
            let Some(header) = BatchHeader::decode(rest, place, log) else {
                offset += SECTOR;
                continue;
            };

            let content = rest.get(HEADER..)?.get(..usize::try_from(header.length).ok()?)?;
            let is_intact = header.has_content(content, log);
            offset += header.extent();
            return Some(ScannedBatch { place, header, content, is_intact });
        }
    })
}

/// Returns whether all bytes from an offset on are zero.
pub(crate) fn is_blank_from(bytes: &[u8], offset: u64) -> bool {
    let rest = usize::try_from(offset).ok().and_then(|offset| bytes.get(offset..));
    rest.unwrap_or_default().iter().all(|byte| *byte == 0)
}
