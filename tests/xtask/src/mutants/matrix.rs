//! The kill matrix: the property that finds each mutation, and the size of the search.
//!
//! Each mutation is checked with all properties, and again with the end-to-end properties only. The
//! second result shows the damage that a client sees. The first shows how much earlier the local
//! properties find the bug.
//!
//! Mutations that a simulation of servers finds have a table of their own. Only the terminal shows
//! their seeds, because most changes of a server alter them.

use super::patch::{Expected, Patch};
use super::verdict::Kill;
use std::path::Path;

/// The expected result of one check.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum CheckResult {
    Killed(Kill),
    /// No violation in this number of states, as the header says.
    NotKilled(Option<u64>),
}

/// The expected results of a mutation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MutationResult {
    /// The result with all properties.
    pub(crate) all: CheckResult,
    /// The result with the end-to-end properties only. Mutations that tests find have none.
    pub(crate) end_to_end: Option<CheckResult>,
}

impl MutationResult {
    pub(crate) fn in_words(&self) -> String {
        let words = |result: &CheckResult| match result {
            CheckResult::Killed(kill) => format!("killed by {}", kill.property),
            CheckResult::NotKilled(_) => "not killed, as expected".to_string(),
        };
        let end_to_end = self.end_to_end.as_ref().map(words);
        let end_to_end = end_to_end.map(|words| format!(", end to end {words}"));
        words(&self.all) + &end_to_end.unwrap_or_default()
    }
}

/// The lines around the matrix in the page.
const MARKS: [&str; 2] = ["<!-- matrix -->\n", "<!-- end of matrix -->"];

const HEADER: [&str; 10] = [
    "mutation",
    "rule that it breaks",
    "seen in",
    "check",
    "property",
    "states",
    "length",
    "end to end",
    "states",
    "length",
];

const SIMULATION_HEADER: [&str; 7] =
    ["mutation", "rule that it breaks", "seen in", "check", "property", "seed", "seconds"];

/// The number of columns that depend only on the header of a patch.
const FROM_PATCH: usize = 4;

/// The number of columns of a simulated mutation in the page.
const SIMULATED_IN_PAGE: usize = FROM_PATCH + 1;

/// Replaces the property if the result was unexpected.
const NOT_KILLED: &str = "NOT KILLED";

/// Replaces the property if the mutation has not run since its header has changed.
const NOT_RUN: &str = "not run";

fn number(number: Option<u64>) -> String {
    number.map_or("-".to_string(), |number| number.to_string())
}

/// Returns the three cells for one check.
fn cells(result: Option<&CheckResult>, not_killed: &str) -> [String; 3] {
    match result {
        Some(CheckResult::Killed(Kill { property, size: [first, second] })) => {
            [property.clone(), number(*first), number(*second)]
        }
        Some(CheckResult::NotKilled(states)) => {
            [not_killed.to_string(), number(*states), "-".to_string()]
        }
        None => ["-", "-", "-"].map(String::from),
    }
}

/// Returns the row of a mutation. A mutation with an unexpected result has no result here.
fn row(patch: &Patch, result: Option<&MutationResult>) -> Vec<String> {
    let not_killed = match &patch.expected {
        Expected::Killed(_) => "none",
        Expected::Holds(_) => "HOLDS",
        Expected::Equivalent(_) => "EQUIVALENT",
    };
    let check = patch.check.join(" ");
    let check = check.strip_prefix("check ").unwrap_or(&check).to_string();
    let mut row = vec![patch.name.clone(), patch.rule.clone(), patch.seen_in.clone(), check];
    row.extend(match result {
        Some(result) => cells(Some(&result.all), not_killed),
        None => [NOT_KILLED, "-", "-"].map(String::from),
    });
    if !patch.is_simulated() {
        let end_to_end = result.and_then(|result| result.end_to_end.as_ref());
        row.extend(cells(end_to_end, "none"));
    }
    row
}

/// Returns the header of the table with this mutation.
fn header(patch: &Patch) -> &'static [&'static str] {
    if patch.is_simulated() { &SIMULATION_HEADER } else { &HEADER }
}

/// Returns those columns of a header that the page has.
fn in_page(head: &'static [&'static str]) -> &'static [&'static str] {
    if head == SIMULATION_HEADER { &head[..SIMULATED_IN_PAGE] } else { head }
}

/// Returns the tables for the terminal, which omit the long columns.
pub(crate) fn printed(rows: &[(&Patch, Option<MutationResult>)]) -> String {
    let table = |head: &[&str]| {
        let rows = rows.iter().filter(|(patch, _)| header(patch) == head);
        let rows = rows.map(|(patch, result)| row(patch, result.as_ref()));
        let head = head.iter().map(|name| name.to_string()).collect();
        let mut table: Vec<Vec<String>> = std::iter::once(head).chain(rows).collect();
        table.iter_mut().for_each(|row| drop(row.drain(1..FROM_PATCH - 1)));
        let width = |column: usize| table.iter().map(|row| row[column].len()).max().unwrap_or(0);
        let line = |row: &Vec<String>| {
            let cells = row.iter().enumerate();
            let cells = cells.map(|(column, cell)| format!("{cell:<0$}", width(column)));
            cells.collect::<Vec<String>>().join("  ").trim_end().to_string()
        };
        let lines: Vec<String> = table.iter().map(line).collect();
        (lines.len() > 1).then(|| lines.join("\n"))
    };
    let tables = [table(&HEADER), table(&SIMULATION_HEADER)];
    tables.into_iter().flatten().collect::<Vec<String>>().join("\n\n")
}

/// Returns the page with these rows. Rows of other mutations stay if their header is still the
/// same.
pub(crate) fn page(
    text: &str,
    rows: &[(&Patch, Option<MutationResult>)],
    existing: &[Patch],
) -> Result<String, String> {
    let [begin, end] = MARKS;
    let parts = text.split_once(begin).and_then(|(before, rest)| {
        rest.split_once(end).map(|(table, after)| (before, table, after))
    });
    let Some((before, old, after)) = parts else {
        return Err(format!("expected the lines {:?} and {end:?}", begin.trim_end()));
    };
    let kept_or_new = |patch: &Patch| {
        let result = rows.iter().find(|(run, _)| run.name == patch.name);
        let kept = old.lines().find(|row| row.starts_with(&row_begin(patch)));
        match (result, kept) {
            (Some((_, result)), _) => line(patch, result.as_ref()) + "\n",
            (None, Some(kept)) => format!("{kept}\n"),
            (None, None) => {
                let empty = " | -".repeat(in_page(header(patch)).len() - FROM_PATCH - 1);
                format!("{}{NOT_RUN}{empty} |\n", row_begin(patch))
            }
        }
    };
    let tables = [HEADER.as_slice(), &SIMULATION_HEADER].map(|head| {
        let rows: String =
            existing.iter().filter(|patch| header(patch) == head).map(kept_or_new).collect();
        let head = in_page(head);
        let marks = vec!["---"; head.len()].join(" | ");
        if rows.is_empty() {
            rows
        } else {
            format!("| {} |\n| {marks} |\n{rows}", head.join(" | "))
        }
    });
    let tables: Vec<String> = tables.into_iter().filter(|table| !table.is_empty()).collect();
    Ok(format!("{before}{begin}{}{end}{after}", tables.join("\n")))
}

/// Returns the row of a mutation in the page.
fn line(patch: &Patch, result: Option<&MutationResult>) -> String {
    let cells = &row(patch, result)[FROM_PATCH..in_page(header(patch)).len()];
    format!("{}{} |", row_begin(patch), cells.join(" | "))
}

/// Returns the first columns of a row, which depend only on the header of the patch.
fn row_begin(patch: &Patch) -> String {
    let row = row(patch, None);
    let name = &row[0];
    format!("| [`{name}`]({name}.patch) | {} | {} | `{}` | ", row[1], row[2], row[3])
}

/// Checks that the page has an expected result for each header, and no other rows.
#[cfg(test)]
pub(crate) fn agrees(text: &str, patches: &[Patch]) -> Result<(), String> {
    let begins: Vec<String> = patches.iter().map(row_begin).collect();
    let rows: Vec<&str> = text.lines().filter(|line| line.contains(".patch) |")).collect();
    for begin in &begins {
        match rows.iter().find_map(|row| row.strip_prefix(begin.as_str())) {
            None => return Err(format!("no row begins {begin:?}; run cargo xtask mutants")),
            Some(result) if result.starts_with(NOT_KILLED) || result.starts_with(NOT_RUN) => {
                return Err(format!("\"{begin}{result}\"; run cargo xtask mutants"));
            }
            Some(_) => {}
        }
    }
    match rows.iter().find(|row| !begins.iter().any(|begin| row.starts_with(begin.as_str()))) {
        Some(row) => Err(format!("no patch belongs to the row {row:?}; run cargo xtask mutants")),
        None => Ok(()),
    }
}

/// Updates the rows of these mutations in the file.
pub(crate) fn write(
    file: &Path,
    rows: &[(&Patch, Option<MutationResult>)],
    existing: &[Patch],
) -> Result<(), String> {
    let at = |problem: String| format!("{}: {problem}", file.display());
    let text = std::fs::read_to_string(file).map_err(|error| at(error.to_string()))?;
    let text = page(&text, rows, existing).map_err(at)?;
    std::fs::write(file, text).map_err(|error| at(error.to_string()))
}
