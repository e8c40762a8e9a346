//! Reads text files as editors save them. Every text file that a person may have written passes
//! through `read` or `read_lossy`, so parsers see one form:
//!
//! - The text is decoded from UTF-8, UTF-16 or UTF-32.
//! - It has no byte order marks, not even where files were concatenated.
//! - Lines end with `\n`, and have no trailing white space. They keep their numbers.
//!
//! The module `output` writes the files that users name.
//!
//! This crate serves the other crates of quorate, so its items are documented only in the source.

#![cfg_attr(doc, doc(hidden))]

pub mod output;

use std::fs::File;
use std::io::{self, BufRead, BufReader, ErrorKind, Read};
use std::path::Path;

const BYTE_ORDER_MARK: char = '\u{feff}';

/// Reads a text file of at most `max_bytes`. The file may be a pipe.
///
/// # Errors
/// Those of the system, [`ErrorKind::IsADirectory`], [`ErrorKind::FileTooLarge`], and
/// [`ErrorKind::InvalidData`] for another encoding. The message does not name the file.
pub fn read(file: &Path, max_bytes: u64) -> io::Result<String> {
    text(&bytes(file, max_bytes)?)
}

/// Reads a text file like [`read`], but replaces what it cannot decode by U+FFFD. It suits formats
/// in which only comments have other characters than ASCII.
///
/// # Errors
/// Those of [`read`], except for the encoding.
pub fn read_lossy(file: &Path, max_bytes: u64) -> io::Result<String> {
    read_replacing(file, max_bytes, char::REPLACEMENT_CHARACTER)
}

/// Reads a text file like [`read_lossy`], with another replacement and the same errors.
pub fn read_replacing(file: &Path, max_bytes: u64, replacement: char) -> io::Result<String> {
    let bytes = bytes(file, max_bytes)?;
    let characters = Encoding::of(&bytes).decode(&bytes);
    Ok(normalised(&characters.map(|c| c.unwrap_or(replacement)).collect::<String>()))
}

/// Opens a text file or a pipe.
///
/// # Errors
/// Those of the system, [`ErrorKind::IsADirectory`], and [`ErrorKind::InvalidData`] if it is compressed.
pub fn open(path: &Path) -> io::Result<BufReader<File>> {
    if cfg!(unix) && path == Path::new("-") && !path.exists() {
        return Err(io::Error::new(ErrorKind::NotFound, "no file; standard input is /dev/stdin"));
    } else if path.is_dir() {
        return Err(io::Error::new(ErrorKind::IsADirectory, "a directory"));
    }
    let mut reader = BufReader::with_capacity(1 << 16, File::open(path)?);
    let command = match reader.fill_buf()? {
        [0x1f, 0x8b, ..] => "gzip -dc",
        [0x28, 0xb5, 0x2f, 0xfd, ..] => "zstd -dc",
        [0xfd, b'7', b'z', b'X', b'Z', ..] => "xz -dc",
        [b'B', b'Z', b'h', _, b'1', b'A', b'Y', b'&', ..] => "bzip2 -dc",
        [b'P', b'K', 3, 4, ..] => "unzip",
        _ => return Ok(reader),
    };
    Err(io::Error::new(ErrorKind::InvalidData, format!("compressed; unpack it with {command}")))
}

fn bytes(file: &Path, max_bytes: u64) -> io::Result<Vec<u8>> {
    // The metadata of a pipe or a device has no length.
    let mut bytes = Vec::new();
    open(file)?.take(max_bytes.saturating_add(1)).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > max_bytes {
        let limit = match max_bytes % (1 << 20) {
            0 => format!("{} MiB", max_bytes >> 20),
            _ => format!("{max_bytes} bytes"),
        };
        return Err(io::Error::new(ErrorKind::FileTooLarge, format!("more than {limit}")));
    }
    Ok(bytes)
}

fn text(bytes: &[u8]) -> io::Result<String> {
    let encoding = Encoding::of(bytes);
    let mut text = String::with_capacity(bytes.len());
    for character in encoding.decode(bytes) {
        text.push(character.ok_or_else(|| {
            let (line, bits) = (1 + text.matches('\n').count(), 8 * encoding.unit_bytes);
            let message = format!("line {line} is not UTF-{bits}; save the file as UTF-8");
            io::Error::new(ErrorKind::InvalidData, message)
        })?);
    }
    Ok(normalised(&text))
}

fn normalised(text: &str) -> String {
    // Beside line feeds, a lone carriage return ends no line: it could end a comment unseen.
    let line_end = if text.contains('\n') { '\n' } else { '\r' };
    let mut out = String::with_capacity(text.len());
    for line in text.split_inclusive(line_end) {
        let content = line.trim_start_matches(BYTE_ORDER_MARK).trim_end();
        out.push_str(content);
        if line.ends_with(line_end) {
            out.push('\n');
        }
    }
    out
}

/// UTF-8, UTF-16 or UTF-32.
#[derive(Clone, Copy)]
struct Encoding {
    unit_bytes: usize,
    is_big_endian: bool,
}

impl Encoding {
    /// Recognises an encoding by its byte order mark, or by the zeros of two ASCII characters.
    fn of(bytes: &[u8]) -> Encoding {
        let (unit_bytes, is_big_endian) = match bytes {
            [0xff, 0xfe, 0, 0, ..] => (4, false),
            [0, 0, 0xfe, 0xff, ..] => (4, true),
            [0xff, 0xfe, ..] | [1..0x80, 0, 1..0x80, 0, ..] => (2, false),
            [0xfe, 0xff, ..] | [0, 1..0x80, 0, 1..0x80, ..] => (2, true),
            _ => (1, false),
        };
        Encoding { unit_bytes, is_big_endian }
    }

    /// Returns the characters, with `None` for each invalid sequence.
    fn decode(self, bytes: &[u8]) -> Box<dyn Iterator<Item = Option<char>> + '_> {
        let units = bytes.chunks_exact(self.unit_bytes);
        let incomplete = (!units.remainder().is_empty()).then_some(None);
        let units = units.map(move |unit| {
            let append = |number: u32, byte: &u8| number << 8 | u32::from(*byte);
            match self.is_big_endian {
                true => unit.iter().fold(0, append),
                false => unit.iter().rev().fold(0, append),
            }
        });
        match self.unit_bytes {
            1 => Box::new(bytes.utf8_chunks().flat_map(|chunk| {
                let invalid = (!chunk.invalid().is_empty()).then_some(None);
                chunk.valid().chars().map(Some).chain(invalid)
            })),
            2 => {
                let characters = char::decode_utf16(units.map(|unit| unit as u16));
                Box::new(characters.map(Result::ok).chain(incomplete))
            }
            _ => Box::new(units.map(char::from_u32).chain(incomplete)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{read, read_lossy, text};
    use std::io::ErrorKind;
    use std::path::Path;

    fn encodings(text: &str) -> [Vec<u8>; 5] {
        let utf32 = || text.chars().map(u32::from);
        [
            text.into(),
            text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            text.encode_utf16().flat_map(u16::to_be_bytes).collect(),
            utf32().flat_map(u32::to_le_bytes).collect(),
            utf32().flat_map(u32::to_be_bytes).collect(),
        ]
    }

    #[test]
    fn all_saved_forms_give_the_same_text() {
        let plain = "a = 1\n\n  # é 🦀\nend\n";
        for line_end in ["\n", "\r\n", "\r", "\r\r\n", " \t\r\n", "\u{a0}\n", "\n\u{feff}"] {
            let saved = plain.replace('\n', line_end);
            let unmarked = encodings(&saved).into_iter().take(3);
            for bytes in encodings(&format!("\u{feff}{saved}")).into_iter().chain(unmarked) {
                assert_eq!(text(&bytes).expect("valid"), plain, "{bytes:?}");
            }
        }
    }

    #[test]
    fn other_content_is_kept() {
        for kept in ["", "a", "a\n", "\n\n a  b\n", "# a\rb\nc", "a\u{feff}b # c"] {
            assert_eq!(text(kept.as_bytes()).expect("valid"), kept);
        }
        assert_eq!(text(b"secret\r\n").expect("valid"), "secret\n");
    }

    #[test]
    fn invalid_sequences_are_refused_with_their_line() {
        let cases: [(&[u8], &str); 4] = [
            (b"a\n# caf\xe9\n", "line 2 is not UTF-8; save the file as UTF-8"),
            (b"\xff\xfea\0b", "line 1 is not UTF-16"),
            (b"\xfe\xff\0\n\xd8\0\0a", "line 2 is not UTF-16"),
            (b"\xff\xfe\0\0\0\0\x11\0", "line 1 is not UTF-32"),
        ];
        for (bytes, expected) in cases {
            let error = text(bytes).expect_err(expected);
            assert_eq!(error.kind(), ErrorKind::InvalidData);
            assert!(error.to_string().starts_with(expected), "{error}");
        }
    }

    #[test]
    fn files_have_a_limit() {
        let file = std::env::temp_dir().join(format!("quorate-text-{}", std::process::id()));
        std::fs::write(&file, b"a\xe9 \r\n").expect("written");
        let (at_limit, beyond) = (read_lossy(&file, 5), read_lossy(&file, 4));
        std::fs::remove_file(&file).expect("removed");
        assert_eq!(at_limit.expect("read"), "a\u{fffd}\n");
        assert_eq!(beyond.expect_err("too large").to_string(), "more than 4 bytes");
        let endless = read(Path::new("/dev/zero"), 1 << 20).expect_err("too large");
        assert_eq!(endless.kind(), ErrorKind::FileTooLarge);
        assert_eq!(endless.to_string(), "more than 1 MiB");
        assert_eq!(read(Path::new("."), 1).expect_err("no file").kind(), ErrorKind::IsADirectory);
    }
}
