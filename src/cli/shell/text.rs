//! Formatting of numbers, labels and long lines.

use crate::cli::shell::{escape, terminal, wrap};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// The width at which lines are wrapped, unless the terminal is narrower.
const WIDTH: usize = 110;

/// Whether paragraphs have the same width on a terminal as in a pipe.
static HAS_FIXED_WIDTH: AtomicBool = AtomicBool::new(false);

/// Formats a number with thousands separators.
pub(crate) fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let mut out = String::with_capacity(digits.len() + digits.len() / 3);
    for (place, digit) in digits.chars().enumerate() {
        if place > 0 && (digits.len() - place).is_multiple_of(3) {
            out.push(',');
        }
        out.push(digit);
    }
    out
}

/// Formats a memory size.
pub(crate) fn memory(bytes: u64) -> String {
    format!("{} MiB", grouped(bytes >> 20))
}

/// Formats a time in seconds.
pub(crate) fn seconds(time: Duration) -> String {
    format!("{:.1} s", time.as_secs_f64())
}

/// Formats a number with its noun in singular or plural.
pub(crate) fn count(number: usize, one: &str) -> String {
    if number == 1 { format!("1 {one}") } else { format!("{} {one}s", grouped(number as u64)) }
}

/// Aligns the cells of a table, whose first row is its header.
pub(crate) fn table<const N: usize>(rows: &[[String; N]]) -> String {
    let width = |column: usize| rows.iter().map(|row| row[column].chars().count()).max();
    let widths: [usize; N] = std::array::from_fn(|column| width(column).unwrap_or(0));
    let line = |row: &[String; N]| {
        let cells = row.iter().zip(widths).map(|(cell, width)| format!("{cell:width$}  "));
        format!("{}\n", cells.collect::<String>().trim_end())
    };
    rows.iter().map(line).collect()
}

/// Returns a text after a label, wrapped and indented to the text.
pub(crate) fn labelled(label: &str, width: usize, text: &str) -> String {
    let indent = width + 3;
    wrapped(&format!("  {label:width$} {text}"), indent)
}

/// Makes all later paragraphs independent of the terminal, because they also go into a file.
/// Printing them still wraps the lines that do not fit.
pub(crate) fn use_fixed_width() {
    HAS_FIXED_WIDTH.store(true, Ordering::Relaxed);
}

/// Wraps a text between words. Every line but the first is indented.
pub(crate) fn wrapped(text: &str, indent: usize) -> String {
    let lines = match terminal::output_columns() {
        Some(columns) if !HAS_FIXED_WIDTH.load(Ordering::Relaxed) => {
            wrap::around_commands(text, indent, columns.min(WIDTH))
        }
        _ => wrap::at_spaces(text, indent, WIDTH),
    };
    lines + "\n"
}

/// Formats a path for a report, in which a line break would begin a line of its own.
pub(crate) fn shown(path: &Path) -> String {
    escape::line(&path.to_string_lossy())
}

/// Quotes a word for a shell, if necessary.
pub(crate) fn shell_word(word: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_./:,=+@%".contains(c);
    if !word.is_empty() && word.chars().all(is_plain) {
        word.to_owned()
    } else if word.char_indices().any(|(at, _)| escape::begins_actively(&word[at..])) {
        // These quotes of bash, zsh and POSIX 2024 have escapes.
        let quoted = word.as_bytes().escape_ascii().to_string().replace('#', r"\x23");
        format!("$'{quoted}'")
    } else {
        format!("'{}'", word.replace('\'', r"'\''"))
    }
}

#[cfg(test)]
mod tests {
    use super::{count, grouped, labelled, shell_word, wrapped};

    #[test]
    fn long_lines_wrap_between_words() {
        assert_eq!(wrapped("a b", 2), "a b\n");
        let words = vec!["12345678"; 30].join(" ");
        let text = labelled("reached", 10, &words);
        assert!(text.lines().all(|line| line.len() <= super::WIDTH));
        assert!(text.lines().skip(1).all(|line| line.starts_with(&(" ".repeat(13) + "1"))));
        assert_eq!(text.split_whitespace().count(), 31);
        // A word that is longer than a line is not broken.
        assert_eq!(wrapped(&format!("a {}", "x".repeat(200)), 2).lines().count(), 1);
    }

    #[test]
    fn numbers_and_words_are_readable() {
        assert_eq!([grouped(0), grouped(999), grouped(1_000_000)], ["0", "999", "1,000,000"]);
        assert_eq!([count(0, "step"), count(1, "step")], ["0 steps", "1 step"]);
        assert_eq!(shell_word("out/x-1.txt"), "out/x-1.txt");
        assert_eq!(shell_word("it's here.txt"), r"'it'\''s here.txt'");
        assert_eq!(shell_word("'\x1b\n\\ ##[é"), r"$'\'\x1b\n\\ \x23\x23[\xc3\xa9'");
    }
}
