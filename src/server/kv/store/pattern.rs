//! Glob patterns for keys and setting names, with Redis syntax.
//!
//! `src/guide/server/reference_commands.md` lists the elements of a pattern.

/// The maximum length of a pattern, in bytes. The time to match a key grows with the product of
/// both lengths, and all other requests wait during the match.
pub(crate) const MAX_PATTERN: usize = 256;

/// Returns whether a pattern matches the whole text.
pub(crate) fn matches(pattern: &[u8], text: &[u8]) -> bool {
    matches_in(pattern, text, &mut 0)
}

/// Returns whether a pattern matches the whole text, and adds the bytes that were compared to
/// `work`.
pub(crate) fn matches_in(mut pattern: &[u8], mut text: &[u8], work: &mut usize) -> bool {
    // The backtracking point: the pattern after the last star, and the text at which it was last
    // tried. If the match fails there, the star consumes one more byte.
    let mut star = None;
    while let [byte, later @ ..] = text {
        *work += if pattern.starts_with(b"[") { pattern.len() } else { 1 };
        if let [b'*', behind @ ..] = pattern {
            if behind.is_empty() {
                return true;
            }
            star = Some((behind, text));
            pattern = behind;
        } else if let Some(behind) = match_byte(pattern, *byte) {
            (pattern, text) = (behind, later);
        } else if let Some((behind, [_, later @ ..])) = star {
            star = Some((behind, later));
            (pattern, text) = (behind, later);
        } else {
            return false;
        }
    }
    pattern.iter().all(|byte| *byte == b'*')
}

/// Returns what follows the first element of a pattern, if that element matches the byte.
fn match_byte(pattern: &[u8], byte: u8) -> Option<&[u8]> {
    let (is_match, behind) = match pattern {
        [] => return None,
        [b'?', behind @ ..] => (true, behind),
        [b'[', b'^', set @ ..] => {
            let (is_in, behind) = find_in_set(set, byte);
            (!is_in, behind)
        }
        [b'[', set @ ..] => find_in_set(set, byte),
        [b'\\', same, behind @ ..] | [same, behind @ ..] => (*same == byte, behind),
    };
    is_match.then_some(behind)
}

/// Returns whether a byte is in a set, and what follows the set. A set that is not closed ends with
/// the pattern.
fn find_in_set(mut set: &[u8], byte: u8) -> (bool, &[u8]) {
    let mut is_in = false;
    loop {
        let (from, to, later) = match set {
            [] => return (is_in, set),
            [b'\\', one, later @ ..] => (one, one, later),
            [b']', behind @ ..] => return (is_in, behind),
            [from, b'-', to, later @ ..] => (from.min(to), from.max(to), later),
            [one, later @ ..] => (one, one, later),
        };
        is_in |= (from..=to).contains(&&byte);
        set = later;
    }
}

#[test]
fn patterns_match_whole_texts() {
    let cases = [
        ("s*", "save", true),
        ("*a*e", "save", true),
        ("a*b*c", "aXbYbZc", true),
        ("**", "", true),
        ("", "", true),
        ("?ave", "save", true),
        ("sav", "save", false),
        ("save?", "save", false),
        ("a*b", "abc", false),
        ("?", "", false),
        ("h[ae]llo", "hallo", true),
        ("h[ae]llo", "hillo", false),
        ("h[^e]llo", "hallo", true),
        ("h[^e]llo", "hello", false),
        ("[c-a]x", "bx", true),
        ("[a\\]]", "]", true),
        ("[a-", "-", true),
        ("[]a]", "a", false),
        ("\\*", "*", true),
        ("\\*", "a", false),
        ("a\\", "a\\", true),
    ];
    for (pattern, text, expected) in cases {
        let found = matches(pattern.as_bytes(), text.as_bytes());
        assert_eq!(found, expected, "{pattern} {text}");
    }
}
