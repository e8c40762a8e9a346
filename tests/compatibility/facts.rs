//! Describes an answer of today's code by facts, in the words of `record.sh`.
//!
//! Each function returns every fact that is true of its input. The script records only those that
//! are the same in each run.

use serde_json::Value;
use std::collections::BTreeSet;

/// Statements about one answer, each of one line.
pub(crate) type Facts = BTreeSet<String>;

/// Describes each field of a JSON value: its path, its type and its value.
pub(crate) fn of_json(value: &Value) -> Facts {
    let mut facts = Facts::new();
    describe(value, "", "", &mut facts);
    facts
}

/// `path` has `[]` for any element of an array. `place` has its index.
fn describe(value: &Value, path: &str, place: &str, facts: &mut Facts) {
    let kind = match value {
        Value::Null => "null",
        Value::Bool(_) => "boolean",
        Value::Number(_) => "number",
        Value::String(_) => "string",
        Value::Array(_) => "array",
        Value::Object(_) => "object",
    };
    facts.extend([path.to_owned(), format!("{path} {kind}")]);
    match value {
        Value::Object(fields) => {
            for (name, field) in fields {
                describe(field, &format!("{path}.{name}"), &format!("{place}.{name}"), facts);
            }
        }
        Value::Array(elements) => {
            facts.insert(format!("{place} length {}", elements.len()));
            for (index, element) in elements.iter().enumerate() {
                describe(element, &format!("{path}[]"), &format!("{place}[{index}]"), facts);
            }
        }
        scalar => {
            facts.extend(scalar.is_u64().then(|| format!("{path} integer")));
            // jq prints 1.0 as 1.
            let float = scalar.as_f64().filter(|_| scalar.is_f64());
            let text = float.map_or_else(|| scalar.to_string(), |float| float.to_string());
            facts.extend([format!("{path} = {text}"), format!("{place} = {text}")]);
        }
    }
}

/// Describes the output of a command: its JSON, or else its verdicts and the names that it lists.
pub(crate) fn of_output(text: &str) -> Facts {
    if let Ok(value) = serde_json::from_str(text) {
        return of_json(&value);
    }
    let is_verdict = |head: &&str| head.starts_with(|letter: char| letter.is_ascii_uppercase());
    let verdicts = text.lines().filter_map(|line| Some(line.split_once(':')?.0)).filter(is_verdict);
    let names = text.lines().filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    let verdicts = verdicts.map(|verdict| format!("verdict {verdict}"));
    verdicts.chain(names.map(|name| format!("name {name}"))).collect()
}

/// Describes replies in RESP: their bytes, their type or error prefix, and the names in them.
pub(crate) fn of_replies(bytes: &[u8]) -> Facts {
    let text = String::from_utf8_lossy(bytes);
    let first_word = text.split([' ', '\r']).next().unwrap_or_default();
    let begins = if text.starts_with(['+', '-']) { Some(first_word) } else { text.get(..1) };
    let mut facts = Facts::from([format!("reply {}", bytes.escape_ascii())]);
    facts.extend(begins.map(|begins| format!("begins {begins}")));
    for word in text.split([' ', ',', '\r', '\n']) {
        let names = word.split_inclusive([':', '=']);
        let names = names.filter_map(|name| name.strip_suffix([':', '=']));
        facts.extend(names.map(|name| format!("field {name}")));
        facts.insert(format!("word {word}"));
    }
    facts
}

/// Describes a page in the OpenMetrics or the Prometheus text format: the type of each metric, and
/// the labels of each sample.
pub(crate) fn of_metrics(text: &str) -> Facts {
    let mut facts = Facts::new();
    for line in text.lines() {
        if let Some(metric) = line.strip_prefix("# TYPE ") {
            facts.insert(format!("metric {metric}"));
        } else if let Some((sample, _)) = line.rsplit_once(' ').filter(|_| !line.starts_with('#')) {
            let (name, labels) = sample.split_once('{').unwrap_or((sample, ""));
            facts.insert(format!("sample {name}"));
            for (label, value) in labels.split([',', '}']).filter_map(|pair| pair.split_once('=')) {
                facts.insert(format!("label {name} {label}"));
                facts.insert(format!("label {name} {label}={value}"));
            }
        }
    }
    facts
}
