//! Framing: splits a byte stream into length-prefixed, checksummed messages.
//!
//! | bytes | content |
//! |---|---|
//! | 4 | length of the payload, little-endian |
//! | 4 | CRC32C of the length and the payload, little-endian |
//! | length | payload |
//!
//! TCP's checksum has only 16 bits, so it misses about one corrupt segment in 65,536. A frame above
//! the limit is refused as soon as its header has arrived. A claimed length reserves no memory: the
//! buffer grows only with bytes that have arrived.

use std::fmt;

/// The maximum size of an empty buffer that is kept for later frames, in bytes.
const MAX_IDLE: usize = 1024 * 1024;

/// The length from which a frame takes a noticeable time on a slow link, in bytes.
pub(crate) const LONG: usize = 32 * 1024;

/// The number of bytes before the payload of a frame.
pub const HEADER: usize = 8;

/// The reason why bytes are not a frame. The rest of the stream cannot be decoded.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FrameError {
    /// The payload is longer than the limit, or its header says so.
    TooLong {
        /// The length of the payload, in bytes.
        length: usize,
        /// The limit, in bytes.
        limit: usize,
    },
    /// The checksum does not match the content.
    Damaged {
        /// The checksum in the frame.
        stated: u32,
        /// The checksum of the content.
        computed: u32,
    },
}

impl fmt::Display for FrameError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FrameError::TooLong { length, limit } => write!(
                f,
                "a frame of {length} bytes is over the limit of {limit} bytes; set a larger \
                 max_frame, the same on all servers"
            ),
            FrameError::Damaged { stated, computed } => write!(
                f,
                "a frame has checksum {stated:08x} instead of {computed:08x}; it was damaged on the \
                 way, or the sender is not a server"
            ),
        }
    }
}

impl std::error::Error for FrameError {}

/// Appends a frame to a buffer. `fill` appends the payload.
///
/// # Errors
/// The error of `fill`, or [`FrameError::TooLong`] if the payload is longer than `limit` bytes. The
/// buffer is unchanged then.
pub fn append<E: From<FrameError>>(
    buffer: &mut Vec<u8>,
    limit: usize,
    fill: impl FnOnce(&mut Vec<u8>) -> Result<(), E>,
) -> Result<(), E> {
    let start = buffer.len();
    buffer.extend_from_slice(&[0; HEADER]);
    let filled = fill(buffer).and_then(|()| {
        let length = buffer.len() - start - HEADER;
        match u32::try_from(length) {
            Ok(short) if length <= limit => Ok(short),
            _ => Err(FrameError::TooLong { length, limit }.into()),
        }
    });
    match filled {
        Ok(length) => {
            let length = length.to_le_bytes();
            let checksum = checksum(length, &buffer[start + HEADER..]);
            buffer[start..start + 4].copy_from_slice(&length);
            buffer[start + 4..start + HEADER].copy_from_slice(&checksum.to_le_bytes());
            Ok(())
        }
        Err(error) => {
            buffer.truncate(start);
            Err(error)
        }
    }
}

fn checksum(length: [u8; 4], payload: &[u8]) -> u32 {
    crc32c::crc32c_append(crc32c::crc32c(&length), payload)
}

/// The header of a frame.
struct Header {
    length: usize,
    length_bytes: [u8; 4],
    stated: u32,
}

impl Header {
    fn parse(bytes: &[u8; HEADER], limit: usize) -> Result<Header, FrameError> {
        let [a, b, c, d, stated @ ..] = *bytes;
        let length_bytes = [a, b, c, d];
        let length = usize::try_from(u32::from_le_bytes(length_bytes)).unwrap_or(usize::MAX);
        if length > limit {
            return Err(FrameError::TooLong { length, limit });
        }
        Ok(Header { length, length_bytes, stated: u32::from_le_bytes(stated) })
    }

    fn verify(&self, payload: &[u8]) -> Result<(), FrameError> {
        let (stated, computed) = (self.stated, checksum(self.length_bytes, payload));
        if stated == computed { Ok(()) } else { Err(FrameError::Damaged { stated, computed }) }
    }
}

/// Decodes the frames of a stream.
#[derive(Debug)]
pub struct Decoder {
    buffer: Vec<u8>,
    /// The number of decoded bytes at the beginning of the buffer.
    decoded: usize,
    /// The maximum length of a payload.
    limit: usize,
}

impl Decoder {
    /// Creates a decoder that allows payloads of up to `limit` bytes.
    pub fn new(limit: usize) -> Decoder {
        Decoder { buffer: Vec::new(), decoded: 0, limit }
    }

    /// Changes the maximum length of a payload.
    pub fn set_limit(&mut self, limit: usize) {
        self.limit = limit;
    }

    /// Returns the bytes that have arrived and are not decoded.
    pub fn buffered(&self) -> &[u8] {
        &self.buffer[self.decoded..]
    }

    /// Adds bytes that have arrived.
    pub fn feed(&mut self, bytes: &[u8]) {
        self.buffer.drain(..std::mem::take(&mut self.decoded));
        if self.buffer.is_empty() && self.buffer.capacity() > MAX_IDLE {
            self.buffer = Vec::new();
        }
        self.buffer.extend_from_slice(bytes);
    }

    /// Returns the payload of the next frame, or `None` until the whole frame has arrived.
    ///
    /// # Errors
    /// The frame is longer than the limit, or damaged. Later calls return the same error.
    pub fn next_frame(&mut self) -> Result<Option<&[u8]>, FrameError> {
        self.next_frame_after(0)
    }

    /// Returns the payload of the next frame as [`Decoder::next_frame`] does, and skips this number
    /// of bytes before the frame.
    ///
    /// # Errors
    /// As for [`Decoder::next_frame`].
    pub fn next_frame_after(&mut self, skipped: usize) -> Result<Option<&[u8]>, FrameError> {
        let bytes = self.buffer.get(self.decoded + skipped..);
        let Some((header, rest)) = bytes.and_then(|bytes| bytes.split_first_chunk::<HEADER>())
        else {
            return Ok(None);
        };
        let header = Header::parse(header, self.limit)?;
        let Some(payload) = rest.get(..header.length) else { return Ok(None) };
        header.verify(payload)?;
        self.decoded += skipped + HEADER + header.length;
        Ok(Some(payload))
    }

    /// Returns the size of the buffer in bytes.
    pub fn capacity(&self) -> usize {
        self.buffer.capacity()
    }
}

#[cfg(test)]
mod tests;
