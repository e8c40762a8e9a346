//! Decodes a stream with `encoding_rs`: from UTF-8, or from UTF-16 after a byte order mark.
//!
//! The usual decoding readers, such as that of `encoding_rs_io`, replace an invalid sequence by
//! U+FFFD. A checker must not: two different values would compare equal, and a real U+FFFD could not
//! be told from either.

use encoding_rs::{Decoder, DecoderResult, UTF_8};
use std::io::{self, BufRead, Read};
use std::ops::Range;

/// The byte that stands for each invalid sequence. It never occurs in UTF-8.
pub const INVALID: u8 = 0xff;

/// The size of the buffers before and after the decoder.
pub(crate) const BUFFER_BYTES: usize = 1 << 16;

/// A reader that yields UTF-8, and [`INVALID`] for each sequence that it cannot decode.
pub struct Decoded<R> {
    source: R,
    decoder: Decoder,
    /// Whether the decoder has reached the end. It must not be called again.
    is_finished: bool,
    buffer: Vec<u8>,
    unread: Range<usize>,
}

impl<R: BufRead> Decoded<R> {
    pub(crate) fn new(source: R) -> Decoded<R> {
        Decoded {
            source,
            decoder: UTF_8.new_decoder(),
            is_finished: false,
            // The last byte is reserved for `INVALID`.
            buffer: vec![0; BUFFER_BYTES + 1],
            unread: 0..0,
        }
    }

    /// Returns the name of the encoding, which is known after the first read.
    pub(crate) fn encoding(&self) -> &'static str {
        self.decoder.encoding().name()
    }
}

impl<R: BufRead> BufRead for Decoded<R> {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        while self.unread.is_empty() && !self.is_finished {
            let input = self.source.fill_buf()?;
            let is_last = input.is_empty();
            let output = &mut self.buffer[..BUFFER_BYTES];
            let (result, read, mut written) =
                self.decoder.decode_to_utf8_without_replacement(input, output, is_last);
            self.source.consume(read);

            match result {
                DecoderResult::InputEmpty => self.is_finished = is_last,
                DecoderResult::OutputFull => {}
                DecoderResult::Malformed(..) => {
                    self.buffer[written] = INVALID;
                    written += 1;
                }
            }
            self.unread = 0..written;
        }
        Ok(&self.buffer[self.unread.clone()])
    }

    fn consume(&mut self, length: usize) {
        self.unread.start += length;
    }
}

impl<R: BufRead> Read for Decoded<R> {
    fn read(&mut self, output: &mut [u8]) -> io::Result<usize> {
        let length = self.fill_buf()?.read(output)?;
        self.consume(length);
        Ok(length)
    }
}

#[cfg(test)]
mod tests {
    use super::{BUFFER_BYTES, Decoded};
    use std::io::{BufReader, Read};

    /// Decodes bytes that arrive in pieces of this length, as from a pipe.
    fn decoded(bytes: &[u8], piece: usize) -> Vec<u8> {
        let mut reader = Decoded::new(BufReader::with_capacity(piece, bytes));
        let mut text = Vec::new();
        reader.read_to_end(&mut text).expect("read");
        assert_eq!(reader.read(&mut [0]).expect("read after the end"), 0);
        text
    }

    #[test]
    fn only_invalid_sequences_are_marked() {
        let cases: [(&[u8], &[u8]); 6] = [
            (b"\xef\xbb\xbfa\xe9b\xef\xbf\xbd", b"a\xffb\xef\xbf\xbd"),
            (b"\xff\xfea\0\0\xd8b\0\xfd\xff", b"a\xffb\xef\xbf\xbd"),
            (b"\xfe\xff\0a\xdc\0\0b\xff\xfd", b"a\xffb\xef\xbf\xbd"),
            // These end within a character.
            (b"a\xe2\x82", b"a\xff"),
            (b"\xff\xfea\0b", b"a\xff"),
            (b"\xef\xbb", b"\xff"),
        ];
        for (bytes, expected) in cases {
            for piece in 1..=bytes.len() {
                assert_eq!(decoded(bytes, piece), expected, "{bytes:?} in pieces of {piece}");
            }
        }
    }

    #[test]
    fn text_may_exceed_the_buffer() {
        let text = "€🦀".repeat(BUFFER_BYTES);
        let marked = format!("\u{feff}{text}");
        let bytes: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert!(decoded(&bytes, BUFFER_BYTES) == text.as_bytes());
    }
}
