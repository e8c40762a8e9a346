//! Asks for the memory of a long line before it is parsed, because a failed allocation aborts.
//!
//! The JSON parser allocates in many small steps, and none of them can fail gracefully. So the need
//! is estimated from the punctuation of the line.

use crate::refusal::Refusal;

/// The length from which a line is worth the estimate, in bytes.
const LONG_LINE: usize = 64 << 10;
/// The copies of its text: with exact integers, as parsed strings, and as stored values.
const COPIES: usize = 3;
/// The bytes for an entry: its parsed fields in a vector that doubles, and its place in the log.
const PER_ENTRY: usize = 320;
/// The bytes for another object, which takes a whole node of a B-tree.
const PER_OBJECT: usize = 704;
/// The bytes for another list, which has room for four items.
const PER_LIST: usize = 160;
/// The bytes for each further item of a list or an object.
const PER_ITEM: usize = 64;

/// Checks that the process can get the memory for parsing a line.
pub(crate) fn must_suffice(line: &str) -> Result<(), Refusal> {
    if line.len() < LONG_LINE {
        return Ok(());
    }
    let needed = estimate(line);
    if quorate_text::can_allocate(needed) {
        return Ok(());
    }
    Err(Refusal::Unsupported(format!(
        "this line needs about {} MiB of memory, which the process cannot get; raise its limit, or \
         write fewer entries in a line, with a hash as each value",
        needed >> 20
    )))
}

fn estimate(line: &str) -> usize {
    let mut needed = COPIES * line.len();
    let mut depth = 0_usize;
    let mut is_quoted = false;
    let mut is_in_entries = false;

    let mut bytes = line.bytes().enumerate();
    while let Some((at, byte)) = bytes.next() {
        match byte {
            b'"' => is_quoted = !is_quoted,
            b'\\' => {
                bytes.next();
            }
            _ if is_quoted => {}
            b'{' | b'[' => {
                depth += 1;
                if depth == 2 {
                    is_in_entries =
                        line[..at].trim_end_matches([' ', ':']).ends_with("\"entries\"");
                }
                needed = needed.saturating_add(match byte {
                    _ if is_in_entries && depth == 3 => PER_ENTRY,
                    b'{' => PER_OBJECT,
                    _ => PER_LIST,
                });
            }
            b'}' | b']' => depth = depth.saturating_sub(1),
            b',' => needed = needed.saturating_add(PER_ITEM),
            _ => {}
        }
    }
    needed
}
