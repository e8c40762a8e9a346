//! `quorate replay`: runs a scenario on the core with all checks enabled.

mod scenario_1;
mod shown;

use crate::cli::input::invariant_files::Invariants;
use crate::cli::input::stories::read;
use crate::cli::report::conclusion::Conclusion;
use crate::cli::report::export::Export;
use crate::cli::report::search::{line, next};
use crate::cli::report::{invariants, page};
use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::files::Files;
use crate::cli::shell::invocation::QUORATE;
use crate::cli::shell::output_file::{COUNTEREXAMPLE, write};
use crate::cli::shell::terminal::{Colour, coloured, print};
use crate::cli::shell::text::{count, shell_word};
use quorate_specification::convergence::CONVERGENCE;
use quorate_specification::custom::Properties;
use quorate_specification::{Replay, Scenario, abridged_record, first_difference, record, replay};
use shown::{Played, Shown};
use std::fmt::Write;
use std::path::{Path, PathBuf};

/// What a violation of liveness may rest on, although the scenario does not say so.
const OLD_TIMERS: &str = "any election timer may expire at once when the calm begins; to restart \
    them there, write `calm timers=new` and `scenario version=5`";

/// Run a scenario, a saved counterexample or a built-in story step by step
#[derive(clap::Args)]
#[command(mut_arg("invariant", |option| option.help(
    "Check the properties in this file, written in a subset of TLA+, or those that this .cfg file \
     of TLC names, instead of those that the scenario carries"
)))]
pub(crate) struct ReplayArguments {
    /// Scenario file, or story from `quorate list`, such as figure-8; a file of that name has
    /// precedence
    #[arg(value_name = "FILE|STORY")]
    file: PathBuf,
    #[command(flatten)]
    invariants: Invariants,
    /// Print every effect of each line instead of a diagram
    #[arg(long, short)]
    verbose: bool,
    /// Save the scenario, with the schedule behind a violation of liveness
    #[arg(long, value_name = "FILE")]
    save: Option<PathBuf>,
    /// Save the run as an HTML page
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
    #[command(flatten)]
    export: Export,
}

impl ReplayArguments {
    /// Returns the files that the command reads and writes.
    pub(crate) fn files(&self) -> Files {
        self.export
            .files()
            .reads([self.file.clone()])
            .reads(self.invariants.files())
            .writes("--save", self.save.as_deref())
            .writes("--html", self.html.as_deref())
    }
}

pub(crate) fn run(arguments: &ReplayArguments, command: &CommandLine) -> Result<Exit, Failure> {
    let file = &arguments.file;
    arguments.export.check()?;
    let text = arguments.invariants.put_into(read(file, "replay")?)?;
    let fail = |error| Failure::new(Exit::BadData, format_args!("{}: {error}", file.display()));
    let scenario = Scenario::parse(&text).map_err(fail)?;
    let run = replay(&scenario).map_err(fail)?;

    let custom = &mut scenario.properties().clone();
    custom.note_refinement();
    // The record in the file is of a run with its own properties, and ends at their violation.
    let is_own_run = arguments.invariants.option().is_empty();
    for found in run.unexpected().filter(|_| !is_own_run).chain(&run.violation) {
        invariants::must_be_verdict(found.property, &found.why, explore_command(arguments))?;
    }

    let remarks = if is_own_run { difference(&text, &run) } else { passed(&run, custom, &text) };
    let shown = Shown::of(Played { text, run }).map_err(fail)?;
    let Played { text, run } = &shown.own;
    shown.print(arguments.verbose)?;

    let mut out = remarks + &report(run, custom, text);
    out.extend(shown.shape.iter().map(|shape| line("run", shape)));
    let assumed = scenario.calm().and_then(|calm| calm.safeguards.assumptions());
    out.extend(assumed.map(|text| line("calm", &text)));
    if shown.shape.is_some() && scenario.calm().is_some_and(|calm| !calm.restarts_timers) {
        out += &line("timers", OLD_TIMERS);
    }
    print(&out)?;

    let selected = if is_own_run { Vec::new() } else { custom.names().collect() };
    save(arguments, shown.decisive(), &selected)?;
    if run.violation.is_none() {
        return Ok(Conclusion::of_finished(custom).exit());
    }

    let mut commands = Vec::from_iter(escape_command(file, &scenario, run));
    commands.extend(viewing_commands(arguments, command, &shown));
    print(&next(&commands))?;
    Ok(Exit::Violated)
}

/// Writes a run to the files that the options name. A diagram marks the `selected` properties.
fn save(arguments: &ReplayArguments, played: &Played, selected: &[&str]) -> Result<(), Failure> {
    let Played { text, run } = played;
    let file = &arguments.file;
    if let Some(copy) = &arguments.save {
        write(copy, text)?;
    }
    page::save(arguments.html.as_deref(), &file.display().to_string(), text)?;
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    arguments.export.scenario(&name, text, run, selected)
}

/// Returns the command that asks whether some calm schedule commits again, after a violation of
/// Convergence in a scenario that `show` can continue.
fn escape_command(file: &Path, scenario: &Scenario, run: &Replay) -> Option<String> {
    let can_continue = run.unsafe_violation().is_none() && scenario.must_keep_faults(run).is_ok();
    if run.violation.as_ref()?.property != CONVERGENCE || !can_continue {
        return None;
    }

    let committed = run.end.history.commit_index();
    let until = shell_word(&format!(r"\E i \in Server : commitIndex[i] > {committed}"));
    let file = shell_word(&file.display().to_string());
    Some(format!("{QUORATE} show --from {file} --until {until}"))
}

/// Returns the commands that open the run behind the verdict in a browser.
fn viewing_commands(
    arguments: &ReplayArguments,
    command: &CommandLine,
    shown: &Shown,
) -> Vec<String> {
    match (&shown.found, &arguments.save) {
        (None, _) => vec![explore_command(arguments)],
        (Some(_), Some(saved)) => vec![page::explore_command(saved)],
        (Some(_), None) => {
            let save = command.with("--save", COUNTEREXAMPLE).to_string();
            vec![save, page::explore_command(Path::new(COUNTEREXAMPLE))]
        }
    }
}

/// Returns the command that opens the file with the same properties.
fn explore_command(arguments: &ReplayArguments) -> String {
    page::explore_command(&arguments.file) + &arguments.invariants.option()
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
