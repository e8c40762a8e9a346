//! The coverage file format: one JSON object with a version and the names of all reached items.
//!
//! The reader rejects unknown names, because a renamed item may have changed its meaning. The
//! writer creates a temporary file and renames it, so that a killed process leaves the old file
//! intact.

use crate::cli::exit::{Exit, Failure};
use crate::cli::text_file::TextFile;
use quorate_models::{Coverage, Item, Kind};
use serde_json::{Map, Value, json};
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// The name of the format, which the file contains.
const FORMAT: &str = "quorate coverage";

/// The version of the format.
const VERSION: u64 = 1;

/// The name of the list of goals in the files and reports of release 833d06f.
pub(super) const OLD_GOALS: &str = "witnesses";

const COVERAGE: TextFile = TextFile {
    what: "a file that --coverage wrote",
    remedy: "quorate check --coverage new.json",
    max_bytes: 1 << 20,
};

/// Reads a file. Returns nothing if it does not exist.
pub(crate) fn read(file: &Path) -> Result<Option<Coverage>, Failure> {
    let Some(text) = COVERAGE.read_if_present(file)? else { return Ok(None) };
    let wrong = |why: &dyn std::fmt::Display| {
        let (show, TextFile { what, remedy, .. }) = (file.display(), COVERAGE);
        Failure::new(Exit::BadData, format_args!("{show}: {why}; expected {what}; try {remedy}"))
    };
    let value = serde_json::from_str(&text).map_err(|error| wrong(&error))?;
    parse(&value).map(Some).map_err(|what| wrong(&what))
}

/// Parses the content of a file.
fn parse(value: &Value) -> Result<Coverage, String> {
    if value["format"] != FORMAT {
        return Err(format!("format: {}, not {FORMAT:?}", value["format"]));
    }
    if value["version"] != VERSION {
        return Err(format!("version: {}, not {VERSION}", value["version"]));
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
    let mut coverage = Coverage::empty(runs, compared);
    for kind in Kind::ALL {
        let happened = &value["happened"];
        let has = |label: &str| happened.get(label).is_some();
        let is_old = kind == Kind::Goal && has(OLD_GOALS) && !has(kind.name());
        let label = if is_old { OLD_GOALS } else { kind.name() };
        let names = &happened[label];
        let names = names
            .as_array()
            .ok_or_else(|| format!("{label}: {names}, expected a list of names"))?;
        for name in names {
            coverage
                .note(find(kind, name).ok_or_else(|| format!("{label}: {name}, an unknown name"))?);
        }
    }
    Ok(coverage)
}

/// Finds the item of a kind with this name.
fn find(kind: Kind, name: &Value) -> Option<Item> {
    kind.items().into_iter().find(|item| name == item.name)
}

/// Returns the content of a file.
fn written(coverage: &Coverage) -> String {
    let names = |kind| coverage.happened(kind).iter().map(|item| item.name).collect::<Vec<&str>>();
    let happened = Kind::ALL.map(|kind| (kind.name().to_owned(), json!(names(kind))));
    let value = json!({
        "format": FORMAT,
        "version": VERSION,
        "runs": coverage.runs,
        "compared": coverage.compared,
        "happened": happened.into_iter().collect::<Map<String, Value>>(),
    });
    format!("{value:#}\n")
}

/// Writes a file or replaces it.
pub(crate) fn write(file: &Path, coverage: &Coverage) -> Result<(), Failure> {
    let mut new = file.as_os_str().to_owned();
    new.push(format!(".{}.tmp", std::process::id()));
    let new = PathBuf::from(new);
    let replaced = create(&new, &written(coverage)).and_then(|()| fs::rename(&new, file));
    replaced.map_err(|error| {
        let _ = fs::remove_file(&new);
        Failure::new(Exit::CannotWrite, format_args!("{}: {error}", file.display()))
    })
}

/// Creates a file whose content is durable before the rename.
fn create(file: &Path, text: &str) -> io::Result<()> {
    let mut out = File::create(file)?;
    out.write_all(text.as_bytes())?;
    out.sync_all()
}

#[cfg(test)]
mod tests {
    use super::{Coverage, Kind, Value, parse, written};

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
            assert_eq!(parse(&value), Ok(coverage));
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
        for kind in Kind::ALL {
            let mut lacking = whole.clone();
            lacking["happened"][kind.name()] = Value::Null;
            let wrong = parse(&lacking).expect_err("a list is missing");
            assert_eq!(wrong, format!("{}: null, expected a list of names", kind.name()));
        }
    }
}
