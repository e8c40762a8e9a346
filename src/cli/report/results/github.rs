//! Writes annotations and a job summary when checks run in GitHub Actions.

use super::row::{Kind, Row};
use crate::cli::shell::escape;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::terminal::print_unescaped;
use crate::cli::shell::text::{grouped, seconds};
use quorate_cluster::cold_sort;
use quorate_specification::definition;
use std::env;
use std::fmt::Write as _;
use std::fs::File;
use std::io::Write as _;

/// Prints an annotation for each row that has not passed.
pub(crate) fn annotate(rows: &[Row]) -> Result<(), Failure> {
    match env::var_os("GITHUB_ACTIONS") {
        Some(_) => print_unescaped(&annotations(rows)),
        None => Ok(()),
    }
}

/// Appends a heading, a report and the table of all rows to the summary of the job.
pub(crate) fn summarise(heading: &str, report: &str, rows: &[Row]) -> Result<(), Failure> {
    let Some(file) = env::var_os("GITHUB_STEP_SUMMARY") else { return Ok(()) };
    let text = markdown(heading, report, rows);
    let written = File::options().create(true).append(true).open(&file);
    let written = written.and_then(|mut out| out.write_all(text.as_bytes()));
    written.map_err(|error| {
        Failure::new(Exit::CannotWrite, format_args!("{}: {error}", file.to_string_lossy()))
    })
}

/// Returns a workflow command for each check that did not pass. A violation refers to the
/// definition of the property.
pub(super) fn annotations(rows: &[Row]) -> String {
    let escaped = |text: &str| escape::lines(text.trim()).replace('%', "%25").replace('\n', "%0A");
    // GitHub shows only the first ten errors of a step, and an edit can change more counts than that.
    let mut rows: Vec<&Row> = rows.iter().collect();
    cold_sort(&mut rows, |row| (row.property().is_none(), row.kind() != Kind::Failed));

    let mut out = String::new();
    for row in rows {
        let level = match row.kind() {
            Kind::Passed => continue,
            Kind::Failed => "error",
            Kind::Incomplete | Kind::NotRun => "warning",
        };
        let source = row.property().and_then(definition);
        let file = source.map(|source| format!("file={},", source.file)).unwrap_or_default();
        let title = format!("quorate {}%3A {}", row.name, row.status.verdict());
        let _ = writeln!(out, "::{level} {file}title={title}::{}", escaped(&row.text()));
    }
    out
}

/// Returns the summary of the job. The details come first, because the table can be long.
fn markdown(heading: &str, report: &str, rows: &[Row]) -> String {
    let mut out = format!("### quorate: {heading}\n");
    if !report.is_empty() {
        let _ = write!(out, "\n{}", as_block(report));
    }
    for row in rows.iter().filter(|row| row.has_details() || row.name == Row::UNCHECKED) {
        let _ = write!(out, "\n**{}**\n{}", row.name, as_block(&row.text()));
    }

    out.push_str("\n| check | verdict | states | time | reason |\n|---|---|--:|--:|---|\n");
    for row @ Row { name, status, .. } in rows {
        let verdict = status.verdict();
        let states = grouped(row.states);
        let time = seconds(row.elapsed);
        let reason = as_cell(&row.reason());
        let _ = writeln!(out, "| {name} | {verdict} | {states} | {time} | {reason} |");
    }
    out + "\n"
}

/// Returns lines as a block of code, which none of them can close.
fn as_block(text: &str) -> String {
    format!("```\n{}```\n", escape::lines(text).replace("```", r"\u0060``"))
}

/// Returns a line as the text of a table cell, in which no character is markup.
fn as_cell(text: &str) -> String {
    let mut cell = String::new();
    for character in escape::line(text).chars() {
        if r"\`*_~[]<>&|$".contains(character) {
            cell.push('\\');
        }
        cell.push(character);
    }
    cell
}
