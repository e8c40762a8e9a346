//! `quorate coverage`: lists the goals, actions and guards that none of several runs has reached.

mod file;

use crate::cli::exit::{Exit, Failure};
use crate::cli::output_file::must_be_writable;
use crate::cli::terminal::{Colour, coloured, print};
use crate::cli::text::{count, labelled, shell_word, shown, wrapped};
use crate::cli::values::{self, Format};
use quorate_core::AbstractAction;
use quorate_models::{Coverage, Item, Kind};
use quorate_specification::{Exercised, GUARDS};
use serde_json::{Map, Value, json};
use std::path::{Path, PathBuf};

/// List goals, actions and guards that no run has reached
#[derive(clap::Args)]
pub(crate) struct CoverageArguments {
    /// Files written by `quorate check --coverage` or `quorate simulate --coverage`
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,
    /// Output format
    #[arg(long, value_parser = values::format(), default_value = "human")]
    format: Format,
}

pub(crate) fn run(arguments: &CoverageArguments) -> Result<Exit, Failure> {
    let mut together = Coverage::default();
    for file in &arguments.files {
        let coverage = file::read(file)?.ok_or_else(|| {
            let (show, word) = (file.display(), shell_word(&file.to_string_lossy()));
            let expected = "no such file; expected one that --coverage wrote";
            let message = format!("{show}: {expected}; try quorate check --coverage {word}");
            Failure::new(Exit::NoInput, message)
        })?;
        together.add(&coverage);
    }
    match arguments.format {
        Format::Human => print(&report(&together))?,
        Format::Json => print(&format!("{:#}\n", json(&together)))?,
    };
    Ok(if together.missing().is_empty() { Exit::Holds } else { Exit::Violated })
}

/// Checks before a run that its coverage can be added to a file.
pub(crate) fn must_be_mergeable(file: Option<&Path>) -> Result<(), Failure> {
    must_be_writable("--coverage", file)?;
    file.map_or(Ok(()), |file| file::read(file).map(drop))
}

/// Adds the coverage of a run to a file. Returns the coverage of all runs in the file.
pub(crate) fn merge(
    file: Option<&Path>,
    coverage: Option<Coverage>,
) -> Result<Option<Coverage>, Failure> {
    let (Some(file), Some(mut coverage)) = (file, coverage) else { return Ok(None) };
    // The file is read again, because another run may have changed it.
    if let Some(before) = file::read(file)? {
        coverage.add(&before);
    }
    file::write(file, &coverage)?;
    Ok(Some(coverage))
}

/// Describes which part of the abstract protocol a run has exercised.
pub(crate) fn abstract_in_words(exercised: Exercised, is_whole: bool) -> String {
    let idle: Vec<&str> = exercised.idle_actions().collect();
    let all = AbstractAction::NAMES.len();
    let actions = format!("{} of {all} actions happened", all - idle.len());
    let guards = guards_in_words(exercised, is_whole);
    format!("{actions}{}; guards: {guards}", not_among(&idle, is_whole))
}

/// Describes the guards that a run has exercised.
pub(crate) fn guards_in_words(exercised: Exercised, is_whole: bool) -> String {
    let silent: Vec<&str> = exercised.silent_guards().map(|guard| guard.full_name).collect();
    let (some, all) = (exercised.guards().count(), GUARDS.len());
    format!("{some} of {all} exercised{}", not_among(&silent, is_whole))
}

fn not_among(names: &[&str], is_whole: bool) -> String {
    let label = if is_whole { "never" } else { "not yet" };
    if names.is_empty() { String::new() } else { format!(", {label} {}", names.join(", ")) }
}

/// Returns the unexercised part of the abstract protocol as one object.
pub(crate) fn abstract_json(exercised: Exercised) -> Value {
    let silent = exercised.silent_guards().map(|guard| guard.full_name);
    json!({
        "never_happened": exercised.idle_actions().collect::<Vec<&str>>(),
        "never_exercised": silent.collect::<Vec<&str>>(),
    })
}

/// Describes the merged coverage of a file after a run with `--coverage`.
pub(crate) fn merged_in_words(file: &Path, merged: Option<&Coverage>) -> String {
    let file = shown(file);
    let Some(coverage) = merged else {
        return format!("not added to {file}: a run that ends in a violation does not count");
    };
    let missing = missing_in_words(coverage);
    let said = missing.map_or_else(
        || "nothing is missing".to_owned(),
        |missing| format!("no run reached {missing}"),
    );
    format!("{}; {said}", runs(coverage, &format!(" in {file}")))
}

/// Describes the number of runs.
fn runs(coverage: &Coverage, place: &str) -> String {
    let runs = count(usize::try_from(coverage.runs).unwrap_or(usize::MAX), "run");
    let compared = match coverage.compared {
        0 => "none".to_owned(),
        compared => compared.to_string(),
    };
    format!("{runs}{place}, {compared} of them compared with the abstract protocol")
}

/// Lists the items that no run has reached.
fn missing_in_words(coverage: &Coverage) -> Option<String> {
    let missing = coverage.missing();
    let of =
        |kind| -> Vec<Item> { missing.iter().copied().filter(|item| item.kind == kind).collect() };
    let kinds = Kind::ALL.map(|kind| (kind, of(kind))).into_iter();
    let kinds = kinds.filter(|(_, items)| !items.is_empty());
    let kinds: Vec<String> = kinds
        .map(|(kind, items)| match kind {
            Kind::Abstract if coverage.compared == 0 => {
                "abstract protocol (no run compared with it)".to_owned()
            }
            _ => format!("{} {}", kind.name(), names(&items)),
        })
        .collect();
    (!kinds.is_empty()).then(|| kinds.join("; "))
}

fn names(items: &[Item]) -> String {
    items.iter().map(|item| item.name).collect::<Vec<&str>>().join(", ")
}

fn line(label: &str, text: &str) -> String {
    labelled(label, 10, text)
}

/// Returns the coverage of several runs as text.
fn report(coverage: &Coverage) -> String {
    let (verdict, colour) = match missing_in_words(coverage) {
        None => ("COVERED: nothing is missing".to_owned(), Colour::Green),
        Some(missing) => (format!("MISSING: no run reached {missing}"), Colour::Red),
    };
    let mut out = coloured(&wrapped(&verdict, 2), colour);
    out.push_str(&line("together", &runs(coverage, "")));
    for kind in Kind::ALL {
        let (some, all) = (coverage.happened(kind).len(), kind.items().len());
        let what = if kind == Kind::Guard { "exercised" } else { "happened" };
        out.push_str(&line(kind.name(), &format!("{some} of {all} {what}")));
    }
    for (item, reason) in coverage.explained() {
        out.push_str(&line("explained", &format!("{} is not required: {reason}", item.name)));
    }
    out
}

/// Returns the coverage of several runs as one object.
pub(crate) fn json(coverage: &Coverage) -> Value {
    let object = |of: &dyn Fn(Kind) -> Vec<Item>| -> Map<String, Value> {
        let names = |kind| of(kind).iter().map(|item| json!(item.name)).collect::<Vec<Value>>();
        let lists = Kind::ALL.map(|kind| (kind.name(), kind));
        let lists = lists.into_iter().chain([(file::OLD_GOALS, Kind::Goal)]);
        lists.map(|(name, kind)| (name.to_owned(), names(kind).into())).collect()
    };
    let explained = coverage.explained().into_iter();
    let explained = explained.map(|(item, reason)| (item.name.to_owned(), json!(reason)));
    json!({
        "runs": coverage.runs,
        "compared": coverage.compared,
        "happened": object(&|kind| coverage.happened(kind)),
        "never": object(&|kind| coverage.never(kind)),
        "explained": explained.collect::<Map<String, Value>>(),
        "missing": coverage.missing().iter().map(|item| item.name).collect::<Vec<&str>>(),
    })
}
