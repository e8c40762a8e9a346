//! Breaks long lines between words, so that a terminal does not break them inside words.
//!
//! A suggested command stays on one line, however long it is, so that it can be copied.

/// The fewest columns that an indentation must leave for the text.
const MIN_TEXT_WIDTH: usize = 24;

/// The words that introduce a command, which then takes the rest of its line.
const INTRODUCTIONS: [&str; 3] = ["try ", "try: ", "to start it again: "];

/// The programs whose commands also appear after a label or a colon.
const PROGRAMS: [&str; 2] = ["quorate ", "cargo "];

/// Wraps the lines that are wider than a terminal. Without a terminal, the text stays as it is.
pub(crate) fn fitted(text: String, columns: Option<usize>) -> String {
    let Some(columns) = columns else { return text };
    let lines = text.split('\n').map(|line| around_commands(line, hanging_indent(line), columns));
    lines.collect::<Vec<String>>().join("\n")
}

/// Wraps a line at any space. Every line but the first is indented.
pub(crate) fn at_spaces(line: &str, indent: usize, columns: usize) -> String {
    let (margin, text) = split_margin(line);
    // Splitting at single spaces keeps columns that are aligned with several of them.
    filled(margin, text.split(' '), indent, columns)
}

/// Like [`at_spaces`], but keeps commands whole, and indents less if there is little room.
pub(crate) fn around_commands(line: &str, indent: usize, columns: usize) -> String {
    let (margin, text) = split_margin(line);
    let indent = if indent + MIN_TEXT_WIDTH <= columns { indent } else { indent.min(4) };
    filled(margin, unbreakable_parts(text), indent, columns)
}

fn split_margin(line: &str) -> (&str, &str) {
    line.split_at(line.len() - line.trim_start().len())
}

/// Joins parts with spaces, and begins a new line before each part that does not fit.
fn filled<'a>(
    margin: &str,
    parts: impl IntoIterator<Item = &'a str>,
    indent: usize,
    columns: usize,
) -> String {
    let mut out = margin.to_owned();
    let mut column = margin.len();
    for (index, part) in parts.into_iter().enumerate() {
        let width = visible_width(part);
        if index > 0 && column + 1 + width > columns && column > indent {
            out.push('\n');
            out.push_str(&" ".repeat(indent));
            column = indent;
        } else if index > 0 {
            out.push(' ');
            column += 1;
        }
        out.push_str(part);
        column += width;
    }
    out
}

/// Splits a text at the spaces that may become line breaks.
fn unbreakable_parts(text: &str) -> Vec<&str> {
    let mut parts = Vec::new();
    let mut start = 0;
    let mut is_in_backticks = false;
    for (at, mark) in before_command(text).match_indices([' ', '`']) {
        let rest = &text[at + 1..];
        if mark == "`" {
            is_in_backticks = !is_in_backticks && rest.contains('`');
            continue;
        }
        // GitHub Actions would obey a line that begins with `::`.
        let can_begin_line = !rest.starts_with(char::is_whitespace) && !rest.starts_with("::");
        if can_begin_line && !is_in_backticks {
            parts.push(&text[start..at]);
            start = at + 1;
        }
    }
    parts.push(&text[start..]);
    parts
}

/// Returns a text without the suggested command at its end, if it has one.
fn before_command(text: &str) -> &str {
    let later_words = text.match_indices(' ').map(|(at, _)| at + 1);
    for start in std::iter::once(0).chain(later_words) {
        let (before, rest) = text.split_at(start);
        let begins_with = |words: &[&str]| words.iter().any(|word| rest.starts_with(*word));
        let follows_label = before.is_empty() || before.ends_with("  ") || before.ends_with(": ");
        if begins_with(&INTRODUCTIONS) || (follows_label && begins_with(&PROGRAMS)) {
            return before;
        }
    }
    text
}

/// Returns the column at which a line continues. In a table or a diagram, that is its last cell.
fn hanging_indent(line: &str) -> usize {
    let (margin, text) = split_margin(line);
    let prose = before_command(text).split('`').next().unwrap_or_default();
    let last_gap = prose.rfind("  ").unwrap_or(0);
    margin.len() + visible_width(&text[..last_gap]) + 2
}

/// Counts the characters of a text, without the escape sequences of its colours.
fn visible_width(text: &str) -> usize {
    let colours = text.split('\x1b').skip(1).filter_map(|rest| rest.split_once('m'));
    let hidden: usize = colours.map(|(code, _)| code.chars().count() + "\x1bm".len()).sum();
    text.chars().count() - hidden
}

#[cfg(test)]
mod tests {
    use super::fitted;

    fn narrow(text: &str) -> String {
        fitted(text.to_owned(), Some(40))
    }

    #[test]
    fn a_row_continues_under_its_last_cell() {
        let row = "  1. ●  │  election timeout; n1: candidate of term 1\n";
        let expected = "  1. ●  │  election timeout; n1:\n           candidate of term 1\n";
        assert_eq!(narrow(row), expected);
        assert_eq!(fitted(row.to_owned(), None), row);
    }

    #[test]
    fn commands_stay_whole() {
        let command = "quorate check small --invariant 'a  /\\ b' --threads 1";
        for start in ["  next       ", "             ", "try: ", "  to start it again: /bin/"] {
            let line = format!("{start}{command}");
            assert_eq!(narrow(&line), line);
        }
        assert_eq!(narrow(&format!("slow; try {command}")), format!("slow;\n  try {command}"));
        assert_eq!(narrow(&format!("run `{command}` now")), format!("run\n  `{command}`\n  now"));
    }

    #[test]
    fn colours_take_no_room() {
        let line = format!("\x1b[1;32mHOLDS\x1b[0m: {}", "x".repeat(33));
        assert_eq!(narrow(&line), line);
        assert_eq!(narrow(&format!("{line}x")).lines().count(), 2);
    }

    #[test]
    fn wrapping_creates_no_command_for_ci() {
        let start = "x".repeat(35);
        assert_eq!(narrow(&format!("{start} a ::error::b")), format!("{start}\n  a ::error::b"));
    }
}
