//! Merges the coverage of runs in the file of `--coverage`, and describes what they have reached.

pub(crate) mod file;
mod format_1;

use crate::cli::shell::exit::Failure;
use crate::cli::shell::output_file::is_stream;
use crate::cli::shell::text::{count, shown};
use quorate_cluster::CollectMap;
use quorate_core::AbstractAction;
use quorate_models::{Coverage, Item, Kind};
use quorate_specification::{Exercised, GUARDS};
use serde_json::{Map, Value, json};
use std::path::Path;

/// The reason why an item of a later release is not required.
const UNKNOWN: &str = "the files may come from a release that did not know it";

/// Returns the required items that no run has reached.
pub(crate) fn missing(coverage: &Coverage, unknown: &[Item]) -> Vec<Item> {
    coverage.missing().into_iter().filter(|item| !unknown.contains(item)).collect()
}

/// Checks before a run that its coverage can be added to a file.
pub(crate) fn must_be_mergeable(file: Option<&Path>) -> Result<(), Failure> {
    file.map_or(Ok(()), |file| earlier_runs(file).map(drop))
}

/// Returns the coverage that an output file already has.
fn earlier_runs(file: &Path) -> Result<Option<Coverage>, Failure> {
    if is_stream(file) {
        return Ok(None);
    }
    Ok(file::read(file)?.map(|content| content.coverage))
}

/// Adds the coverage of a run to a file. Returns the coverage of all runs in the file.
pub(crate) fn merge(
    file: Option<&Path>,
    coverage: Option<Coverage>,
) -> Result<Option<Coverage>, Failure> {
    let (Some(file), Some(mut coverage)) = (file, coverage) else { return Ok(None) };
    // The file is read again, because another run may have changed it.
    if let Some(before) = earlier_runs(file)? {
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
    let missing = missing_in_words(coverage, &[]);
    let said = missing.map_or_else(
        || "nothing is missing".to_owned(),
        |missing| format!("no run reached {missing}"),
    );
    format!("{}; {said}", runs(coverage, &format!(" in {file}")))
}

/// Describes the number of runs.
pub(crate) fn runs(coverage: &Coverage, place: &str) -> String {
    let runs = count(usize::try_from(coverage.runs).unwrap_or(usize::MAX), "run");
    let compared = match coverage.compared {
        0 => "none".to_owned(),
        compared => compared.to_string(),
    };
    format!("{runs}{place}, {compared} of them compared with the abstract protocol")
}

/// Lists the required items that no run has reached.
pub(crate) fn missing_in_words(coverage: &Coverage, unknown: &[Item]) -> Option<String> {
    let missing = missing(coverage, unknown);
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

/// Lists the names of items.
pub(crate) fn names(items: &[Item]) -> String {
    items.iter().map(|item| item.name).collect::<Vec<&str>>().join(", ")
}

/// Returns the coverage of several runs as one object.
pub(crate) fn json(coverage: &Coverage) -> Value {
    json_without(coverage, &[])
}

/// Like [`json()`], but does not require the items that the runs did not know.
pub(crate) fn json_without(coverage: &Coverage, unknown: &[Item]) -> Value {
    let missing = missing(coverage, unknown);
    let unknown = unknown.iter().map(|item| (*item, UNKNOWN));
    let explained = coverage.explained().into_iter().chain(unknown);
    let explained = explained.map(|(item, reason)| (item.name.to_owned(), json!(reason)));
    json!({
        "runs": coverage.runs,
        "compared": coverage.compared,
        "happened": file::lists(|kind| coverage.happened(kind)),
        "never": file::lists(|kind| coverage.never(kind)),
        "explained": explained.collect_map::<Map<String, Value>>(),
        "missing": missing.iter().map(|item| item.name).collect::<Vec<&str>>(),
    })
}
