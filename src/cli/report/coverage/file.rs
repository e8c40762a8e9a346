//! The coverage file format: one JSON object with a version and the names of all items, reached or
//! not. So a later release can tell an item that the runs missed from one that they did not know.
//!
//! The reader rejects unknown names, because a renamed item may have changed its meaning.

use crate::cli::report::coverage::format_1;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::output_file;
use crate::cli::shell::text_file::TextFile;
use quorate_cluster::CollectMap;
use quorate_models::{Coverage, Item, Kind};
use serde_json::{Map, Value, json};
use std::path::Path;

/// The name of the format, which the file contains.
const FORMAT: &str = "quorate coverage";

/// The version of the format. Version 1 lacks the unreached items.
const VERSION: u64 = 2;

/// The name of the list of goals in the files of release 833d06f.
const OLD_GOALS: &str = "witnesses";

const COVERAGE: TextFile = TextFile {
    what: "a file that --coverage wrote",
    remedy: "quorate check --coverage new.json",
    max_bytes: 1 << 20,
};

/// The content of a file.
#[derive(PartialEq, Debug)]
pub(crate) struct Content {
    pub(crate) coverage: Coverage,
    /// The items that no run has reached, although the writer knew them.
    pub(crate) missed: Vec<Item>,
}

/// Reads a file. Returns nothing if it does not exist.
pub(crate) fn read(file: &Path) -> Result<Option<Content>, Failure> {
    let Some(text) = COVERAGE.read_if_present(file)? else { return Ok(None) };
    let wrong = |why: &dyn std::fmt::Display| {
        let (show, TextFile { what, remedy, .. }) = (file.display(), COVERAGE);
        Failure::new(Exit::BadData, format_args!("{show}: {why}; expected {what}; try {remedy}"))
    };
    let value = serde_json::from_str(&text).map_err(|error| wrong(&error))?;
    parse(&value).map(Some).map_err(|what| wrong(&what))
}

/// Parses the content of a file.
fn parse(value: &Value) -> Result<Content, String> {
    if value["format"] != FORMAT {
        return Err(format!("format: {}, not {FORMAT:?}", value["format"]));
    }
    let is_version_1 = value["version"] == 1;
    if !is_version_1 && value["version"] != VERSION {
        return Err(format!("version: {}, not 1 or {VERSION}", value["version"]));
    }
    let number = |name: &str| {
        value[name]
            .as_u64()
            .ok_or_else(|| format!("{name}: {}, expected a number of runs", value[name]))
    };
    let (runs, compared) = (number("runs")?, number("compared")?);
    if compared > runs {
        return Err(format!("compared: {compared}, more than {runs} runs"));
    }
    let happened = &value["happened"];
    let has = |label: &str| happened.get(label).is_some();
    let has_witnesses = has(OLD_GOALS) && !has(Kind::Goal.name());
    let reached = items(happened, has_witnesses)?;
    let mut coverage = Coverage::empty(runs, compared);
    reached.iter().for_each(|item| coverage.note(*item));
    let missed = if is_version_1 {
        let known = format_1::known(&coverage, has_witnesses);
        known.into_iter().filter(|item| !reached.contains(item)).collect()
    } else {
        items(&value["never"], false).map_err(|what| format!("never.{what}"))?
    };
    Ok(Content { coverage, missed })
}

/// Parses an object with a list of names for each kind.
fn items(lists: &Value, has_witnesses: bool) -> Result<Vec<Item>, String> {
    let mut items = Vec::new();
    for kind in Kind::ALL {
        let label = if kind == Kind::Goal && has_witnesses { OLD_GOALS } else { kind.name() };
        let names = &lists[label];
        let names = names
            .as_array()
            .ok_or_else(|| format!("{label}: {names}, expected a list of names"))?;
        for name in names {
            let item = kind.items().into_iter().find(|item| name == item.name);
            items.push(item.ok_or_else(|| format!("{label}: {name}, an unknown name"))?);
        }
    }
    Ok(items)
}

/// Returns an object with a list of names for each kind.
pub(super) fn lists(of: impl Fn(Kind) -> Vec<Item>) -> Map<String, Value> {
    let names = |kind| of(kind).iter().map(|item| item.name).collect::<Value>();
    Kind::ALL.into_iter().map(|kind| (kind.name().to_owned(), names(kind))).collect_map()
}

/// Returns the text of a file.
fn written(coverage: &Coverage) -> String {
    let value = json!({
        "format": FORMAT,
        "version": VERSION,
        "runs": coverage.runs,
        "compared": coverage.compared,
        "happened": lists(|kind| coverage.happened(kind)),
        "never": lists(|kind| coverage.never(kind)),
    });
    format!("{value:#}\n")
}

/// Writes a file or replaces it.
pub(crate) fn write(file: &Path, coverage: &Coverage) -> Result<(), Failure> {
    output_file::write(file, &written(coverage))
}

#[cfg(test)]
mod tests {
    use super::{Content, Coverage, Kind, Value, parse, written};

    /// Returns the coverage of three runs with every second item.
    fn some() -> Coverage {
        let mut coverage = Coverage::empty(3, 2);
        for kind in Kind::ALL {
            kind.items().into_iter().step_by(2).for_each(|item| coverage.note(item));
        }
        coverage
    }

    #[test]
    fn written_coverage_is_read_again() {
        for coverage in [some(), Coverage::default()] {
            let value = serde_json::from_str(&written(&coverage)).expect("the file is JSON");
            let missed = Kind::ALL.into_iter().flat_map(|kind| coverage.never(kind)).collect();
            assert_eq!(parse(&value), Ok(Content { coverage, missed }));
        }
    }

    #[test]
    fn missing_parts_are_refused() {
        let whole: Value = serde_json::from_str(&written(&some())).expect("the file is JSON");
        let parts = whole.as_object().expect("the file is one object").keys().cloned();
        for part in parts {
            let mut lacking = whole.clone();
            lacking.as_object_mut().expect("the file is one object").remove(&part);
            assert!(parse(&lacking).is_err(), "{part}");
        }
        for name in Kind::ALL.map(Kind::name) {
            for (part, prefix) in [("happened", ""), ("never", "never.")] {
                let mut lacking = whole.clone();
                lacking[part][name] = Value::Null;
                let wrong = parse(&lacking).expect_err("a list is missing");
                assert_eq!(wrong, format!("{prefix}{name}: null, expected a list of names"));
            }
        }
    }
}
