//! The options of the write-ahead log.

use crate::error::WalError;
use crate::format::SECTOR;

/// Options for writing. They do not affect reading.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Options {
    /// The length of a new segment in bytes: a multiple of 512, at least 2048. A longer batch gets
    /// a longer segment.
    pub segment_bytes: u64,
}

impl Default for Options {
    /// Segments of 64 MiB.
    fn default() -> Options {
        Options { segment_bytes: 64 << 20 }
    }
}

impl Options {
    /// The shortest segments: a header, two batches of one sector, and a closing batch.
    #[doc(hidden)]
    pub const SHORTEST: Options = Options { segment_bytes: 4 * SECTOR };

    pub(crate) fn check(self) -> Result<(), WalError> {
        let is_long_enough = self.segment_bytes >= Options::SHORTEST.segment_bytes;
        if is_long_enough && self.segment_bytes.is_multiple_of(SECTOR) {
            return Ok(());
        }
        let found = format!("segment_bytes: {}", self.segment_bytes);
        Err(WalError::Options { found, expected: "a multiple of 512, at least 2048" })
    }
}
