//! Published results: rows of tables in Markdown documents.
//!
//! A table belongs to a result if its section contains the command that repeats this result. The
//! header of a column states the tolerance: `time ± 50 %`. Without a tolerance, a column is exact.
//! With one, a dash stands for a number that is not published, and agrees with any measurement.

/// The environment variable that makes a command print rows instead of changing documents.
pub(super) const ROWS: &str = "QUORATE_ROWS";

/// Returns whether this command must print its results as rows.
pub(crate) fn prints_rows() -> bool {
    std::env::var_os(ROWS).is_some()
}

/// A row of a published table.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Row {
    /// The index of its line in the document.
    line: usize,
    pub(super) text: String,
    header: String,
}

/// Returns the cells of a row, or nothing for other lines.
pub(super) fn cells(line: &str) -> Option<Vec<&str>> {
    let inner = line.strip_prefix('|')?.strip_suffix('|')?;
    Some(inner.split('|').map(str::trim).collect())
}

/// Returns the name of a row: its first cell, without a link and the marks of code.
pub(super) fn label(line: &str) -> Option<&str> {
    let first = *cells(line)?.first()?;
    let link = first.strip_prefix('[').and_then(|link| link.split_once(']'));
    Some(link.map_or(first, |(text, _)| text).trim_matches('`'))
}

/// Returns the published rows of a result.
pub(super) fn published(text: &str, result: &str) -> Vec<Row> {
    let command = format!("`cargo xtask reproduce {result}`");
    let (mut rows, mut header, mut is_repeated) = (Vec::new(), None, false);
    for (line, text) in text.lines().enumerate() {
        if label(text).is_none() {
            header = None;
            is_repeated = text.contains(&command) || (is_repeated && !text.starts_with('#'));
        } else if is_repeated {
            let header = header.get_or_insert(text);
            let is_line = text.starts_with("|---") || text.starts_with("| ---");
            if !is_line && *header != text {
                rows.push(Row { line, text: text.into(), header: (*header).into() });
            }
        }
    }
    rows
}

/// Returns a document with measured rows instead of the published rows of a result.
pub(super) fn updated<'a>(
    text: &'a str,
    result: &str,
    measured: impl Fn(&str) -> Option<&'a str>,
) -> String {
    let mut lines: Vec<&str> = text.lines().collect();
    for row in published(text, result) {
        lines[row.line] = measured(row.label()).unwrap_or(lines[row.line]);
    }
    lines.join("\n") + "\n"
}

impl Row {
    pub(super) fn label(&self) -> &str {
        label(&self.text).unwrap_or_default()
    }

    /// Compares a measured row with this one. Returns a line for each cell outside its tolerance.
    pub(super) fn differences(&self, measured: &str) -> Vec<String> {
        let [header, published, measured] =
            [&*self.header, &*self.text, measured].map(|row| cells(row).unwrap_or_default());
        if measured.len() != published.len() {
            return vec![format!("{}: other columns: {measured:?}", self.label())];
        }
        let columns = header.iter().zip(published).zip(measured);
        let differing = columns.filter(|((header, old), new)| !agree(old, new, tolerance(header)));
        let line =
            |((header, old), new)| format!("{}, {header}: {new}; published: {old}", self.label());
        differing.map(line).collect()
    }
}

/// Returns the tolerance in the header of a column, as a share of the published number.
fn tolerance(header: &str) -> Option<f64> {
    let percent = header.split_once('±')?.1.trim().strip_suffix('%')?;
    percent.trim().parse::<f64>().ok().map(|percent| percent / 100.0)
}

/// Returns whether two cells are equal, or numbers with the same unit within the tolerance.
fn agree(old: &str, new: &str, tolerance: Option<f64>) -> bool {
    let is_close = || {
        let ((old, old_unit), (new, new_unit)) = (number(old)?, number(new)?);
        Some(old_unit == new_unit && (new - old).abs() <= tolerance? * old)
    };
    old == new || (old == "-" && tolerance.is_some()) || is_close() == Some(true)
}

/// Parses a number with its unit. Small numbers are published as a limit: `< 0.1 s`.
fn number(cell: &str) -> Option<(f64, &str)> {
    let cell = cell.trim_start_matches("< ");
    let (number, unit) = cell.split_once(' ').unwrap_or((cell, ""));
    Some((number.replace(',', "").parse().ok()?, unit))
}

#[cfg(test)]
mod tests {
    use super::{Row, label, published, updated};

    const TEXT: &str = "\
# Results
`cargo xtask reproduce speed` repeats this table.

| model | states | time ± 50 % |
|---|---|---|
| [small](#small) | 3,125 | < 0.1 s |
| `large` | 4,000 | 8.0 s |

More:

| other | count |
| --- | --- |
| x | 1 |

## Notes
| model | states |
|---|---|
| none | 7 |
";

    fn rows() -> Vec<Row> {
        published(TEXT, "speed")
    }

    #[test]
    fn tables_belong_to_the_command_in_their_section() {
        assert_eq!(rows().iter().map(Row::label).collect::<Vec<_>>(), ["small", "large", "x"]);
        assert!(published(TEXT, "spee").is_empty());
        assert_eq!(label("no row"), None);
    }

    #[test]
    fn only_columns_with_a_tolerance_may_differ() {
        let large = &rows()[1];
        for close in ["12 s", "4.0 s", "8.0 s"] {
            assert_eq!(large.differences(&format!("| `large` | 4,000 | {close} |")), [""; 0]);
        }
        for far in ["12.1 s", "3.9 s", "8.0 ms", "NaN s", "-", "soon"] {
            let differences = large.differences(&format!("| `large` | 4,000 | {far} |"));
            assert_eq!(differences, [format!("large, time ± 50 %: {far}; published: 8.0 s")]);
        }
        let differences = large.differences("| `large` | 4,001 | 8.0 s |");
        assert_eq!(differences, ["large, states: 4,001; published: 4,000"]);
        assert_eq!(large.differences("| `large` | 4,000 |").len(), 1);
        assert_eq!(rows()[0].differences("| [small](#small) | 3,125 | 0.12 s |"), [""; 0]);
    }

    #[test]
    fn a_cost_that_is_not_published_agrees_with_any_measurement() {
        let row = Row { text: "| x | - | - |".into(), ..rows().remove(0) };
        assert_eq!(row.differences("| x | - | 3.0 s |"), [""; 0]);
        assert_eq!(row.differences("| x | 7 | - |"), ["x, states: 7; published: -"]);
    }

    #[test]
    fn an_update_replaces_only_measured_rows() {
        let new = "| `large` | 4,001 | 9.0 s |";
        let expected = TEXT.replace("| `large` | 4,000 | 8.0 s |", new);
        assert_eq!(updated(TEXT, "speed", |name| (name == "large").then_some(new)), expected);
        assert_eq!(updated(TEXT, "other", |_| Some(new)), TEXT);
    }
}
