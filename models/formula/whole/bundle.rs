//! The files of a specification as one text, which scenarios, pages and checkpoints carry.
//!
//! Each file begins with a line `%% KIND NAME`, and each of its lines with `|`. The configuration
//! comes first.

use crate::error::{Error, Position};
use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

/// The job of a file in a specification.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// The `.cfg` file of TLC.
    Configuration,
    /// A `.tla` file.
    Module,
    /// The user's definitions, which replace names of the modules.
    Mapping,
}

impl Kind {
    pub(super) const fn header(self) -> &'static str {
        match self {
            Kind::Configuration => "%% configuration ",
            Kind::Module => "%% module ",
            Kind::Mapping => "%% mapping ",
        }
    }

    /// Returns the part of the text for a file of this kind.
    pub fn section(self, name: &str, text: &str) -> String {
        let lines: String = text.lines().flat_map(|line| ["|", line, "\n"]).collect();
        format!("{}{}\n{lines}", self.header(), name.replace(char::is_control, "?"))
    }
}

/// One file.
pub(super) struct Source {
    pub(super) kind: Kind,
    pub(super) start: Position,
    pub(super) text: String,
}

/// Returns the files of a text.
pub(super) fn sources(text: &str) -> Result<Vec<Source>, Error> {
    let mut sources: Vec<Source> = Vec::new();
    for (line, content) in (1..).zip(text.lines()) {
        if let (Some(rest), Some(last)) = (content.strip_prefix('|'), sources.last_mut()) {
            last.text.extend([rest, "\n"]);
            continue;
        }
        let at = Position { line, ..Position::START };
        let is_free = |kind: &Kind| sources.iter().all(|source| source.kind != *kind);
        let kinds = [Kind::Configuration, Kind::Mapping].into_iter().filter(is_free);
        let (kind, name) = (kinds.chain([Kind::Module]))
            .find_map(|kind| Some((kind, content.strip_prefix(kind.header())?)))
            .ok_or_else(|| at.error("expected `|` before a line of a file, or `%% module NAME`"))?;
        let start = Position { file: Some(interned(name)), ..Position::START };
        if sources.iter().any(|source| source.start == start) {
            return Err(start.error("two files have this name; rename the mapping"));
        }
        sources.push(Source { kind, start, text: String::new() });
    }
    Ok(sources)
}

/// Returns a name that lives as long as the process. Each distinct name is allocated once.
pub fn interned(name: &str) -> &'static str {
    static NAMES: Mutex<BTreeSet<&str>> = Mutex::new(BTreeSet::new());
    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    let name = names.get(name).copied().unwrap_or_else(|| name.to_owned().leak());
    names.insert(name);
    name
}
