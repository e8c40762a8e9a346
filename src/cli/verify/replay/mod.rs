//! `quorate replay`: runs a scenario on the core with all checks enabled.

mod arguments;
mod next;
mod scenario_1;
mod shown;

use crate::cli::input::stories::read;
use crate::cli::report::conclusion::Conclusion;
use crate::cli::report::search::{line, next};
use crate::cli::report::{invariants, page};
use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::output_file::write;
use crate::cli::shell::terminal::{Colour, coloured, print};
use crate::cli::shell::text::count;
pub(crate) use arguments::ReplayArguments;
use quorate_specification::custom::Properties;
use quorate_specification::{Replay, Scenario, abridged_record, first_difference, record, replay};
use shown::{Played, Shown};
use std::fmt::Write;

/// What a violation of liveness may rest on, although the scenario does not say so.
const OLD_TIMERS: &str = "any election timer may expire at once when the calm begins; to restart \
    them there, write `calm timers=new` and `scenario version=5`";

pub(crate) fn run(arguments: &ReplayArguments, command: &CommandLine) -> Result<Exit, Failure> {
    let file = &arguments.file;
    arguments.export.check()?;
    let text = arguments.invariants.put_into(read(file, "replay")?)?;
    let fail = |error| page::invalid(&file.display().to_string(), &error);
    let scenario = Scenario::parse(&text).map_err(fail)?;
    let run = replay(&scenario).map_err(fail)?;

    let custom = &mut scenario.properties().clone();
    custom.note_refinement();
    // The record in the file is of a run with its own properties, and ends at their violation.
    let is_own_run = arguments.invariants.option().is_empty();
    for found in run.unexpected().filter(|_| !is_own_run).chain(&run.violation) {
        invariants::must_be_verdict(found.property, &found.why, arguments.explore_command())?;
    }

    let remarks = if is_own_run { difference(&text, &run) } else { passed(&run, custom, &text) };
    let shown = Shown::of(Played { text, run }).map_err(fail)?;
    let Played { text, run } = &shown.own;
    if arguments.verbose {
        shown.print_record()?;
    } else {
        shown.print_diagrams()?;
    }

    let mut out = remarks + &report(run, custom, text);
    out.extend(shown.shape().map(|shape| line("run", &shape)));
    let assumed = scenario.calm().and_then(|calm| calm.safeguards.assumptions());
    out.extend(assumed.map(|text| line("calm", &text)));
    if shown.found.is_some() && scenario.calm().is_some_and(|calm| !calm.restarts_timers) {
        out += &line("timers", OLD_TIMERS);
    }
    print(&out)?;

    let selected = if is_own_run { Vec::new() } else { custom.names().collect() };
    save(arguments, &shown, &selected)?;
    if run.violation.is_none() {
        return Ok(Conclusion::of_finished(custom).exit());
    }
    print(&next(&next::commands(arguments, command, &shown)))?;
    Ok(Exit::Violated)
}

/// Writes the files that the options name. A diagram marks the `selected` properties.
fn save(arguments: &ReplayArguments, shown: &Shown, selected: &[&str]) -> Result<(), Failure> {
    if let Some(file) = &arguments.save
        && shown.own.run.violation.is_some()
    {
        write(file, &shown.found.as_ref().unwrap_or(&shown.own).text)?;
    }

    let Played { text, run } = shown.continued();
    let file = &arguments.file;
    page::save(arguments.html.as_deref(), &file.display().to_string(), text)?;
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    arguments.export.scenario(&name, text, run, selected)
}

/// The length in bytes below which a line cannot hold a log that a record abridges.
const SHORT_LINE: usize = 300;

/// Returns the record of a run. It has whole logs only if the text may have long ones.
fn record_like(text: &str, run: &Replay) -> String {
    let is_long_result = |line: &str| line.len() > SHORT_LINE && line.trim_start().starts_with('|');
    let has_long_logs = !text.contains("[..") && text.lines().any(is_long_result);
    if has_long_logs { record(text, run) } else { abridged_record(text, run) }
}

/// Returns a line about a run that differs from its record, or an empty string.
fn difference(text: &str, run: &Replay) -> String {
    let mut out = String::new();
    // The record may be in today's words, or in those of release 833d06f.
    if let Some(line) = first_difference(text, run)
        && let Some(old) = scenario_1::first_difference(text, &record_like(text, run))
    {
        let line = line.max(old);
        let _ = writeln!(out, "DIFFERS from the record in the file, from line {line}");
    }
    out
}

/// Returns the violations of the user's properties on the way to the expected violation.
fn passed(run: &Replay, custom: &Properties, script: &str) -> String {
    run.unexpected()
        .filter(|found| custom.contains(found.property) && run.violation.as_ref() != Some(*found))
        .map(|found| invariants::explained(custom, found.property, &found.why, script))
        .map(|text| coloured(&text, Colour::Red))
        .collect()
}

/// Returns the verdict.
fn report(run: &Replay, custom: &Properties, script: &str) -> String {
    let actions = count(run.performed.len(), "action");
    let holds = format!("HOLDS: every property, after each of {actions}");
    let (verdict, colour) = match (&run.violation, &run.expected) {
        (Some(found), expected) => {
            let other = expected.as_ref().filter(|expected| found.property != **expected);
            let expected =
                other.map_or_else(String::new, |property| format!(" (expected {property})"));
            let why = format!("{}{expected}", found.why);
            let text = invariants::explained(custom, found.property, &why, script);
            return coloured(&text, Colour::Red) + &invariants::left_out(custom);
        }
        (None, Some(expected)) if Conclusion::of_finished(custom) == Conclusion::Holds => {
            let holds = holds + &invariants::checked_protocol(custom);
            (format!("{holds}; the scenario expects that {expected} is violated"), Colour::Yellow)
        }
        (None, _) => invariants::holds(custom, &holds),
    };
    coloured(&(verdict + "\n"), colour) + &invariants::rows(custom)
}
