//! Keeps text inert on its way to a terminal, a log or a CI system.
//!
//! All escapes are those of JSON. So escaped JSON stays valid, and keeps its value.

use std::fmt::Write;

/// The marks of commands that GitHub Actions, Azure Pipelines and TeamCity obey anywhere in a line.
const COMMANDS: [&str; 3] = ["##[", "##vso[", "##teamcity["];

/// Returns whether a character controls a terminal, breaks a line or reorders text.
fn is_control(character: char) -> bool {
    character.is_control() || matches!(character, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Returns whether the first character of a text must be escaped, wherever it is in a line.
pub(crate) fn begins_actively(text: &str) -> bool {
    text.starts_with(is_control) || COMMANDS.iter().any(|mark| text.starts_with(mark))
}

/// Escapes control characters, including line feeds, and the commands of CI systems. Tabs stay.
pub(crate) fn line(text: &str) -> String {
    // GitHub Actions obeys `::name::value` after any indentation.
    let indented = text.trim_start();
    let is_command = indented.strip_prefix("::").is_some_and(|rest| rest.contains("::"));
    let command = is_command.then_some(text.len() - indented.len());
    let mut out = String::with_capacity(text.len());
    for (at, character) in text.char_indices() {
        match character {
            '\t' => out.push('\t'),
            '\n' => out.push_str("\\n"),
            '\r' => out.push_str("\\r"),
            _ if command == Some(at) || begins_actively(&text[at..]) => {
                let _ = write!(out, "\\u{:04x}", u32::from(character));
            }
            _ => out.push(character),
        }
    }
    out
}

/// Escapes each line of a text.
pub(crate) fn lines(text: &str) -> String {
    text.split('\n').map(line).collect::<Vec<String>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::{line, lines};

    #[test]
    fn controls_and_commands_are_escaped() {
        assert_eq!(line("a\x1b[2J\r\n\u{9b}\u{202e}\0"), r"a\u001b[2J\r\n\u009b\u202e\u0000");
        assert_eq!(lines("a\n ::error::b\n"), "a\n \\u003a:error::b\n");
        assert_eq!(line("a ###[error] ##vso[task"), r"a #\u0023#[error] \u0023#vso[task");
        let plain = "é\t│ a::b::c\n::1 is local\n## C:\\n\n";
        assert_eq!(lines(plain), plain);
    }

    #[test]
    fn json_keeps_its_value() {
        let value = serde_json::json!({ "a": ["\\##[b]\n::c::\x1b\x7f\u{85}\u{2028}"] });
        for text in [line(&value.to_string()), lines(&format!("{value:#}"))] {
            assert!(text.is_ascii() && !text.contains("##["), "{text}");
            assert_eq!(serde_json::from_str::<serde_json::Value>(&text).ok(), Some(value.clone()));
        }
    }
}
