//! Writes annotations and a job summary when `quorate ci` runs in GitHub Actions.

use crate::cli::shell::escape;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::terminal::print_unescaped;
use crate::cli::shell::text::{grouped, seconds};
use crate::cli::verify::ci::outcome::{Kind, Outcome, VACUOUS};
use quorate_cluster::cold_sort;
use quorate_specification::definition;
use quorate_specification::properties::END_TO_END;
use std::env;
use std::fmt::Write as _;
use std::fs::File;
use std::io::Write as _;

/// How the checks that have neither passed nor failed are annotated.
#[derive(Clone, Copy)]
pub(crate) enum Warnings {
    ForEachCheck,
    /// A sweep has hundreds of them.
    OneForAll,
    /// The sweep has covered all the rounds that it was asked for.
    OnlyVacuous,
}

/// Prints annotations, and appends a table to the summary of the job.
pub(crate) fn report(
    outcomes: &[Outcome],
    summary: &str,
    remark: &str,
    warnings: Warnings,
) -> Result<(), Failure> {
    if env::var_os("GITHUB_ACTIONS").is_some() {
        print_unescaped(&match warnings {
            Warnings::ForEachCheck => annotations(outcomes),
            Warnings::OneForAll => annotations(&merged(outcomes, summary)),
            Warnings::OnlyVacuous => annotations(vacuous(outcomes).as_slice()),
        })?;
    }
    let Some(file) = env::var_os("GITHUB_STEP_SUMMARY") else { return Ok(()) };
    let text = markdown(outcomes, summary, remark);
    let written = File::options().create(true).append(true).open(&file);
    let written = written.and_then(|mut out| out.write_all(text.as_bytes()));
    written.map_err(|error| {
        Failure::new(Exit::CannotWrite, format_args!("{}: {error}", file.to_string_lossy()))
    })
}

/// Returns the failures, one outcome for all vacuous checks, and one for all that have not passed.
fn merged(outcomes: &[Outcome], summary: &str) -> Vec<Outcome> {
    let failures = outcomes.iter().filter(|outcome| outcome.kind == Kind::Failed);
    let mut merged: Vec<Outcome> = failures.cloned().collect();

    merged.extend(vacuous(outcomes));
    if outcomes.iter().any(|outcome| matches!(outcome.kind, Kind::Incomplete | Kind::NotRun)) {
        merged.push(Outcome { name: END_TO_END.into(), ..Outcome::incomplete(0, summary) });
    }
    merged
}

/// Returns one outcome for all vacuous checks. Only an edit that disables a feature causes any.
fn vacuous(outcomes: &[Outcome]) -> Option<Outcome> {
    let is_vacuous =
        |outcome: &&Outcome| outcome.verdict == VACUOUS && outcome.kind == Kind::Incomplete;
    let line = |outcome: &Outcome| format!("{}: {}", outcome.name, outcome.details);
    let details: String = outcomes.iter().filter(is_vacuous).map(line).collect();
    if details.is_empty() {
        return None;
    }
    Some(Outcome { name: END_TO_END.into(), ..Outcome::new(Kind::Incomplete, VACUOUS, 0, details) })
}

/// Returns a workflow command for each check that did not pass. A violation refers to the
/// definition of the property.
pub(crate) fn annotations(outcomes: &[Outcome]) -> String {
    let escaped = |text: &str| escape::lines(text.trim()).replace('%', "%25").replace('\n', "%0A");
    // GitHub shows only the first ten errors of a step, and an edit can change more counts than that.
    let mut outcomes: Vec<&Outcome> = outcomes.iter().collect();
    cold_sort(&mut outcomes, |outcome| (!outcome.is_violated(), outcome.kind != Kind::Failed));

    let mut out = String::new();
    for Outcome { name, kind, verdict, details, property, .. } in outcomes {
        let level = match kind {
            Kind::Passed => continue,
            Kind::Failed => "error",
            Kind::Incomplete | Kind::NotRun => "warning",
        };
        let file = property.and_then(definition).map(|source| format!("file={},", source.file));
        let (file, details) = (file.unwrap_or_default(), escaped(details));
        let _ = writeln!(out, "::{level} {file}title=quorate {name}%3A {verdict}::{details}");
    }
    out
}

/// Returns the summary of the job. The details come first, because the table can be long.
fn markdown(outcomes: &[Outcome], summary: &str, remark: &str) -> String {
    let mut out = format!("### quorate: {summary}\n");
    if !remark.is_empty() {
        let _ = write!(out, "\n```\n{remark}```\n");
    }

    let has_details =
        |outcome: &&Outcome| outcome.has_details() || outcome.name == Outcome::UNCHECKED;
    for outcome in outcomes.iter().filter(has_details) {
        // No line of the details may close the block.
        let details = escape::lines(&outcome.details).replace("```", r"\u0060``");
        let _ = write!(out, "\n**{}**\n```\n{details}```\n", outcome.name);
    }

    out.push_str("\n| check | verdict | states | time | reason |\n|---|---|--:|--:|---|\n");
    for outcome @ Outcome { name, verdict, states, elapsed, .. } in outcomes {
        let (states, time) = (grouped(*states), seconds(*elapsed));
        let reason = as_cell(&outcome.reason());
        let _ = writeln!(out, "| {name} | {verdict} | {states} | {time} | {reason} |");
    }
    out + "\n"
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
