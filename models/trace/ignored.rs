//! Watches the parts of entries that the check does not read, so that none hides a difference.
//!
//! An entry is its term and its `value`. A tracer may have put the command into another field, or
//! may have added a time that differs between servers. The check cannot tell which, so it compares
//! the copies of each such field, and says what it has found.

use crate::json::{Field, Inner};
use quorate_core::{Index, Term};
use serde::de::IgnoredAny;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};

/// The number of fields that each kind of warning names at most.
const MAX_NAMES: usize = 16;

/// What the lines so far have had besides the fields of the format.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Ignored {
    /// The unknown fields inside a `configuration`.
    pub(crate) in_configurations: BTreeSet<String>,
    /// Whether a state of version 1 has a `configuration`.
    pub(crate) has_configuration: bool,
    /// The hash of the first content of each field, by the hash of its entry and its name.
    contents: BTreeMap<u64, u64>,
    /// The fields of entries without a value.
    instead_of_value: BTreeSet<String>,
    /// The fields of entries with a value.
    beside_value: BTreeSet<String>,
    /// The fields whose copies differ, each with the first such index.
    differing: BTreeMap<(Holder, String), Index>,
    /// The first entry whose own `index` is not its place in the log, and that place.
    misplaced: Option<(u64, Index)>,
    /// Whether a value is a string like `"1"`, and whether one is no string.
    has_quoted_json: bool,
    has_plain_json: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Holder {
    Entry,
    Snapshot,
}

fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

fn is_json(text: &str) -> bool {
    let may_be = text.starts_with(['-', '[', '{']) || text.starts_with(char::is_numeric);
    matches!(text, "true" | "false") || may_be && serde_json::from_str::<IgnoredAny>(text).is_ok()
}

impl Ignored {
    /// Notes one copy of the entry at an index. `reads_configuration` is false in version 1.
    pub(crate) fn note_entry(
        &mut self,
        index: Index,
        term: Term,
        entry: &Inner<'_>,
        reads_configuration: bool,
    ) {
        match &entry.value {
            Field::Absent | Field::Null => {}
            Field::Text(text) => self.has_quoted_json = self.has_quoted_json || is_json(text),
            Field::Number(_) | Field::Other(_) => self.has_plain_json = true,
        }
        if let Ok(Some(stated)) = entry.index.optional_number("index")
            && stated != index.0
        {
            self.misplaced.get_or_insert((stated, index));
        }

        let is_unread = !reads_configuration && !entry.configuration.is_empty();
        let configuration = is_unread.then_some(("configuration", &entry.configuration));
        for (name, content) in entry.others().chain(configuration) {
            let names = match entry.value.is_empty() {
                true => &mut self.instead_of_value,
                false => &mut self.beside_value,
            };
            if names.len() < MAX_NAMES && !names.contains(name) {
                names.insert(name.to_owned());
            }
            self.compare(Holder::Entry, index, term, name, content);
        }
    }

    /// Notes one copy of the snapshot that ends at an index.
    pub(crate) fn note_snapshot(&mut self, index: Index, term: Term, snapshot: &Inner<'_>) {
        let unread = [("value", &snapshot.value), ("configuration", &snapshot.configuration)];
        let unread = unread.into_iter().filter(|(_, content)| !content.is_empty());
        for (name, content) in snapshot.others().chain(unread) {
            self.compare(Holder::Snapshot, index, term, name, content);
        }
    }

    fn compare(
        &mut self,
        holder: Holder,
        index: Index,
        term: Term,
        name: &str,
        content: &Field<'_>,
    ) {
        let content = hash(content.to_string());
        let first = *self.contents.entry(hash((holder, index.0, term.0, name))).or_insert(content);
        if first != content && self.differing.len() < MAX_NAMES {
            self.differing.entry((holder, name.to_owned())).or_insert(index);
        }
    }

    /// Returns the reason why there is no verdict, if entries differ in a field that never stands
    /// beside a value. That field most likely holds the command.
    pub(crate) fn doubt(&self) -> Option<String> {
        let ((_, name), index) = self.differing.iter().find(|((holder, name), _)| {
            *holder == Holder::Entry && !self.beside_value.contains(name)
        })?;
        Some(format!(
            "the copies of the entry at index {index} differ in the field {name:?}, and have no \
             value; name the command \"value\", or leave that field out"
        ))
    }

    pub(crate) fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        for name in &self.in_configurations {
            warnings.push(format!(
                "configuration: the field {name:?} is ignored; expected voters, outgoing or learners"
            ));
        }
        if self.has_configuration {
            warnings.push("configuration: it is ignored in version 1; use version 2".into());
        }
        for name in &self.instead_of_value {
            warnings.push(format!(
                "entry: the field {name:?} is ignored, and there is no value; name the command \"value\""
            ));
        }
        for ((holder, name), index) in &self.differing {
            let holder = if *holder == Holder::Entry { "entry" } else { "snapshot" };
            warnings.push(format!(
                "{holder}: the field {name:?} is ignored, but its copies differ at index {index}; \
                 unless they may, the servers differ"
            ));
        }
        if let Some((stated, place)) = self.misplaced {
            warnings.push(format!(
                "entry: its index {stated} is ignored, and its place is {place}; expected indices from 1"
            ));
        }
        if self.has_quoted_json && self.has_plain_json {
            let why = r#"values are compared as text, so "1" equals 1; write all in one form"#;
            warnings.push(format!("entry: {why}"));
        }
        warnings
    }
}
