//! Compares quoted lines with their original.
//!
//! A quotation may begin and end anywhere, and its lines must be consecutive in the original. A
//! line `...` skips any number of lines, and `...` within a line skips any part of that line.
//! Blank lines and the amount of white space do not matter.

/// Checks that the original contains the quotation.
///
/// # Errors
/// The first passage that the original lacks.
pub(crate) fn compare(quotation: &[&str], original: &[&str]) -> Result<(), String> {
    let (quotation, original) = (normalised(quotation), normalised(original));
    let mut rest = &original[..];
    for passage in quotation.split(|line| line == "...").filter(|passage| !passage.is_empty()) {
        let is_quoted = |lines: &[String]| passage.iter().zip(lines).all(is_same_line);
        let start = rest.windows(passage.len()).position(is_quoted);
        rest = &rest[start.ok_or_else(|| passage.join("\n"))? + passage.len()..];
    }
    Ok(())
}

/// Checks that an output contains the quotation.
///
/// # Errors
/// A message with the first passage that the output lacks, and with the output.
pub(crate) fn compare_part(quotation: &[&str], output: &str) -> Result<(), String> {
    compare(quotation, &Vec::from_iter(output.lines()))
        .map_err(|passage| format!("the output lacks these lines:\n{passage}\noutput:\n{output}"))
}

/// Checks that a quotation covers an output from its first line to its last.
///
/// # Errors
/// As for [`compare_part`].
pub(crate) fn compare_whole(quotation: &[&str], output: &str) -> Result<(), String> {
    // The marks keep the quotation from beginning late, or ending early.
    const START: &str = "(start of the output)";
    const END: &str = "(end of the output)";

    let quotation = [&[START], quotation, &[END]].concat();
    compare_part(&quotation, &format!("{START}\n{output}\n{END}"))
}

/// Returns whether a quotation has only blank lines and lines `...`, so that each original contains it.
pub(crate) fn is_empty(quotation: &[&str]) -> bool {
    normalised(quotation).iter().all(|line| line == "...")
}

fn normalised(lines: &[&str]) -> Vec<String> {
    let lines = lines.iter().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" "));
    lines.filter(|line| !line.is_empty()).collect()
}

fn is_same_line((quoted, original): (&String, &String)) -> bool {
    let parts = Vec::from_iter(quoted.split("..."));
    let [first, middle @ .., last] = &parts[..] else { return quoted == original };

    let Some(mut rest) = original.strip_prefix(first) else { return false };
    for part in middle {
        let Some((_, after)) = rest.split_once(part) else { return false };
        rest = after;
    }
    rest.ends_with(last)
}

#[test]
fn quotation_may_omit_only_what_it_marks() {
    let original = ["first", "  states  3,125 distinct", "", "third", "last"];
    let is_quoted = |quotation: &[&str]| compare(quotation, &original).is_ok();
    assert!(is_quoted(&["states 3,125 distinct", "third"]));
    assert!(is_quoted(&["first", "states ...", "...", "last"]));
    assert!(!is_quoted(&["states 3,126 distinct"]));
    assert!(!is_quoted(&["states 3,125"]));
    assert!(!is_quoted(&["first", "third"]));
    assert!(!is_quoted(&["last", "...", "first"]));
}

#[test]
fn parts_of_a_line_keep_their_order() {
    let is_quoted = |line: &str| compare(&[line], &["12:00 n1 leads in term 2"]).is_ok();
    assert!(is_quoted("... n1 leads ... 2"));
    assert!(!is_quoted("n1 leads ..."));
    assert!(!is_quoted("... n1 leads"));
    assert!(!is_quoted("...leads...n1..."));
    assert!(!is_quoted("... term 2...2"));
}

#[test]
fn whole_quotation_marks_its_omitted_ends() {
    let is_quoted = |quotation: &[&str]| compare_whole(quotation, "first\nlast\n").is_ok();
    assert!(is_quoted(&["first", "last"]));
    assert!(is_quoted(&["...", "last"]));
    assert!(!is_quoted(&["first"]));
    assert!(!is_quoted(&["last"]));
    assert!(!is_quoted(&[]));
}
