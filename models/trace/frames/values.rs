//! The values of entries on a page: whole, in one line, and as the label of a cell.
//!
//! The audit abridges long values, so that its memory does not depend on their length. The page
//! needs only those at the end of a log, and reads them from their line a second time.

use super::ENTRIES;
use crate::integers::exact;
use crate::json::Fields;
use crate::logs::{Entry, Log, Logs};
use quorate_core::Index;
use serde_json::{Map, Value};
use std::rc::Rc;

/// The number of long values that a server keeps: enough for the ends of its memory and its disk.
const VALUES: usize = 2 * ENTRIES as usize;

/// The length above which even the page has only the beginning of a value, in bytes.
const MAX_TEXT: usize = 64 << 10;

/// The number of characters in a summary, and in a label.
const SUMMARY: usize = 80;
const LABEL: usize = 5;

/// The fields that name a command, in an object that also has its arguments.
const TAGS: [&str; 3] = ["op", "cmd", "type"];

/// A value that the audit has abridged.
pub(super) struct LongValue {
    pub(super) abridged: Box<str>,
    pub(super) text: String,
    pub(super) is_whole: bool,
}

/// The last long values that a server has appended, the oldest first.
#[derive(Clone, Default)]
pub(super) struct LongValues(pub(super) Rc<[Rc<LongValue>]>);

impl LongValues {
    /// Returns the values after a line that has turned the log `old` into `new`.
    pub(super) fn after(&self, old: Log, new: Log, line: &str, logs: &Logs) -> LongValues {
        if old == new {
            return self.clone();
        }
        let hidden = Index(logs.last_index(new).0.saturating_sub(ENTRIES));
        let appended = logs.after(new, logs.common(old, new).max(hidden));
        if appended.into_iter().any(|entry| entry.beginning().is_some()) {
            self.with_those_of(line)
        } else {
            self.clone()
        }
    }

    /// Returns these values, and those of the last entries in a line.
    pub(super) fn with_those_of(&self, line: &str) -> LongValues {
        let line = exact(line);
        let entries = Fields::parse(&line).ok().and_then(|fields| fields.entries.flatten());
        let entries = entries.unwrap_or_default();

        let mut values = self.0.to_vec();
        for fields in &entries[entries.len().saturating_sub(ENTRIES as usize)..] {
            let text = fields.value_text();
            let entry = Entry::new(Default::default(), &text);
            if entry.beginning().is_none() {
                continue;
            }
            values.retain(|known| known.abridged != entry.value);
            values.push(Rc::new(LongValue {
                abridged: entry.value,
                text: text[..text.floor_char_boundary(MAX_TEXT)].to_owned(),
                is_whole: text.len() <= MAX_TEXT,
            }));
        }
        LongValues(values[values.len().saturating_sub(VALUES)..].into())
    }
}

/// Returns a value in one short line.
///
/// Serializers wrap a command in objects with one field, such as `{"Write":{"Put":{"key":"x"}}}`.
/// The innermost of these names the command, so this becomes `Put key: x`.
pub(super) fn summary(text: &str) -> String {
    let Ok(value @ Value::Object(_)) = serde_json::from_str(text) else {
        return shortened(text, SUMMARY);
    };
    let (name, content) = unwrapped(&value);
    let content = match content {
        Value::Object(fields) if !fields.is_empty() => listed(fields),
        other => plain(other),
    };
    shortened(&name.map_or(content.clone(), |name| format!("{name} {content}")), SUMMARY)
}

/// Returns the fields of an object in words. One that names the command comes first.
fn listed(fields: &Map<String, Value>) -> String {
    let tag = TAGS.into_iter().find(|tag| fields.get(*tag).is_some_and(Value::is_string));
    let arguments = fields.iter().filter(|(name, _)| Some(name.as_str()) != tag);
    let arguments = arguments.map(|(name, value)| format!("{name}: {}", plain(value)));
    let arguments = arguments.collect::<Vec<String>>().join(", ");
    match tag {
        Some(tag) => format!("{} {arguments}", plain(&fields[tag])).trim_end().to_owned(),
        None => arguments,
    }
}

/// Returns the label of a cell: a short value itself, or else the first word of its summary.
pub(super) fn label(summary: &str) -> String {
    if summary.chars().count() <= LABEL {
        return summary.to_owned();
    }
    let mut words = summary.split([' ', '"', ',', ':', '{', '}', '[', ']']);
    shortened(words.find(|word| !word.is_empty()).unwrap_or(summary), LABEL)
}

/// Returns the name in the innermost object with one field, and what that field holds.
fn unwrapped(mut value: &Value) -> (Option<&str>, &Value) {
    let mut name = None;
    while let Value::Object(fields) = value
        && fields.len() == 1
        && let Some((key, inner)) = fields.iter().next()
    {
        // A field like `"key":"x"` is the argument of the command that has been named.
        if name.is_some() && !inner.is_object() && !key.starts_with(char::is_uppercase) {
            break;
        }
        name = Some(key.as_str());
        value = inner;
    }
    (name, value)
}

fn plain(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

fn shortened(text: &str, limit: usize) -> String {
    if text.chars().nth(limit).is_none() {
        return text.to_owned();
    }
    text.chars().take(limit - 1).chain(['…']).collect()
}

#[test]
fn any_value_has_a_summary_and_a_label() {
    for (text, expected_summary, expected_label) in [
        ("x=1", "x=1", "x=1"),
        ("put x 1", "put x 1", "put"),
        ("éééééé", "éééééé", "éééé…"),
        (r#"{"Write":{"Put":{"key":"x","to":1}}}"#, "Put key: x, to: 1", "Put"),
        (r#"{"Delete":{"key":"x"}}"#, "Delete key: x", "Dele…"),
        (r#"{"add":5}"#, "add 5", "add 5"),
        (r#"{"id":7,"op":"get"}"#, "get id: 7", "get"),
        (r#"{"Command":{"Set":["k","v"]}}"#, r#"Set ["k","v"]"#, "Set"),
        (r#"["set","x"]"#, r#"["set","x"]"#, "set"),
        ("{}", "{}", "{}"),
        ("[[[]]]", "[[[]]]", "[[[]…"),
    ] {
        assert_eq!(summary(text), expected_summary);
        assert_eq!(label(expected_summary), expected_label);
    }
}
