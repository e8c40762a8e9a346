//! Keeps integers above 64 bits apart, which `serde_json` would round to the same `f64`.

use serde::de::IgnoredAny;
use std::borrow::Cow;

/// The number of digits from which an integer may exceed 64 bits.
const LONG: usize = 19;

/// The text around the digits of such an integer.
const BEFORE: &str = r#"{"integer":""#;
const AFTER: &str = r#""}"#;

/// Undoes [`exact`], for a reader.
pub(crate) fn restored(text: &str) -> String {
    let mut parts = text.split(BEFORE);
    let mut restored = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        match part.split_once(AFTER) {
            Some((digits, rest)) if is_long_integer(digits) => restored.extend([digits, rest]),
            _ => restored.extend([BEFORE, part]),
        }
    }
    restored
}

fn is_long_integer(text: &str) -> bool {
    let digits = text.strip_prefix('-').unwrap_or(text);
    digits.len() >= LONG && digits.bytes().all(|byte| byte.is_ascii_digit())
}

/// Replaces each integer of a line that would be rounded by `{"integer":"DIGITS"}`.
pub(crate) fn exact(line: &str) -> Cow<'_, str> {
    let bytes = line.as_bytes();
    // Every long number covers a whole chunk.
    let (chunks, _) = bytes.as_chunks::<{ LONG / 2 }>();
    let may_have_one = chunks.iter().any(|chunk| chunk.iter().all(u8::is_ascii_digit));
    if !may_have_one {
        return Cow::Borrowed(line);
    }
    let (mut replaced, mut copied, mut at, mut is_quoted) = (String::new(), 0, 0, false);
    while let Some(byte) = bytes.get(at) {
        let start = at;
        at += 1;
        match byte {
            b'"' => is_quoted = !is_quoted,
            b'\\' => at += 1,
            b'-' | b'0'..=b'9' if !is_quoted => {
                at +=
                    bytes[at..].iter().take_while(|byte| b"0123456789+-.eE".contains(byte)).count();
                if let Some(digits) = rounded_integer(&line[start..at]) {
                    replaced.extend([&line[copied..start], BEFORE, digits, AFTER]);
                    copied = at;
                }
            }
            _ => {}
        }
    }
    // A syntax error keeps its column.
    if copied == 0 || serde_json::from_str::<IgnoredAny>(line).is_err() {
        return Cow::Borrowed(line);
    }
    Cow::Owned(replaced + &line[copied..])
}

/// Returns the sign and the digits of a number, if it is an integer that parsing would change.
fn rounded_integer(number: &str) -> Option<&str> {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let is_integer = !whole.contains(['e', 'E']) && fraction.bytes().all(|byte| byte == b'0');
    let is_kept = whole.parse::<u64>().is_ok()
        || whole.parse::<i64>().is_ok()
        || serde_json::from_str::<f64>(number).is_ok_and(|float| float.to_string() == whole);
    (is_integer && !is_kept).then_some(whole)
}

#[test]
fn a_reader_sees_the_integers_of_the_trace() {
    let line = r#"[{"add":-123456789012345678901234567890},{"integer":"7"}]"#;
    assert_ne!(exact(line), line);
    assert_eq!(restored(&exact(line)), line);
}
