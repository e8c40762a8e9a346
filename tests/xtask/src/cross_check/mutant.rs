//! The mutants of the core that `cargo mutants` lists.

use crate::commands::output;
use serde_json::Value;
use std::ops::Range;
use std::path::Path;
use std::process::Command;

/// A replacement in one file of the core.
#[derive(Hash)]
pub(super) struct Mutant {
    /// The position in the list.
    pub(super) number: usize,
    pub(super) name: String,
    pub(super) file: String,
    /// The text of the file without the replacement.
    pub(super) source: String,
    /// The bytes of the surrounding function. A constant has none.
    pub(super) function: Option<Range<usize>>,
    replaced: Range<usize>,
    replacement: String,
}

impl Mutant {
    /// Lists the mutants of a source tree.
    pub(super) fn list(root: &Path) -> Result<Vec<Mutant>, String> {
        let words =
            ["mutants", "--package=quorate-core", "--list", "--json", "--no-shuffle", "--dir"];
        let text = output(Command::new("cargo").args(words).arg(root))?;
        let read = |(number, value): (usize, &Value)| {
            let source = std::fs::read_to_string(root.join(value["file"].as_str()?)).ok()?;
            Mutant::parse(number, value, source)
        };
        let list = serde_json::from_str::<Vec<Value>>(&text).ok();
        let mutants = list.and_then(|list| list.iter().enumerate().map(read).collect());
        mutants.ok_or("cargo mutants: a list of unknown form; install version 27.1.0".into())
    }

    pub(super) fn parse(number: usize, value: &Value, source: String) -> Option<Mutant> {
        // Lines and columns count from 1, and columns count characters.
        let offset = |place: &Value| {
            let before = |unit: &str| usize::try_from(place[unit].as_u64()?).ok()?.checked_sub(1);
            let line: usize =
                source.split_inclusive('\n').take(before("line")?).map(str::len).sum();
            Some(line + source[line..].char_indices().nth(before("column")?)?.0)
        };
        let span = |of: &Value| Some(offset(&of["span"]["start"])?..offset(&of["span"]["end"])?);
        let text = |field: &str| value[field].as_str().map(String::from);
        Some(Mutant {
            number,
            name: text("name")?,
            file: text("file")?,
            function: span(&value["function"]),
            replaced: span(value)?,
            replacement: text("replacement")?,
            source,
        })
    }

    /// Returns a part of the file that contains the replacement.
    pub(super) fn mutated(&self, part: Range<usize>) -> String {
        let Mutant { source, replaced, replacement, .. } = self;
        [&source[part.start..replaced.start], replacement, &source[replaced.end..part.end]].concat()
    }
}
