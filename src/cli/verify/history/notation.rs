//! Reads the events of a history from EDN, from JSON, or from the lines of Jepsen's log.

use clojure_reader::edn::{self, Edn};
use clojure_reader::error::{Code, Error as EdnError};
use quorate_cluster::CollectMap;
use serde_json::Value as Json;
use std::fmt;

/// The invocation or the completion of an operation.
#[derive(Debug)]
pub(super) struct Event<'a> {
    /// The line on which it begins, from 1.
    pub(super) line: usize,
    pub(super) process: String,
    /// Jepsen's `:type`.
    pub(super) phase: String,
    /// Jepsen's `:f`.
    pub(super) function: String,
    pub(super) key: Option<Edn<'a>>,
    pub(super) value: Option<Edn<'a>>,
    pub(super) time: Option<i64>,
}

/// An invalid line.
#[derive(Debug)]
pub(super) struct LineError {
    pub(super) line: usize,
    /// The form is "found; expected ...".
    pub(super) reason: String,
}

impl fmt::Display for LineError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}: {}", self.line, self.reason)
    }
}

/// The process that injects faults. Its events are no operations on the object.
const NEMESIS: &str = "nemesis";

/// The maximum depth of EDN, which equals that of JSON. Copying and printing a value recurse.
const MAX_DEPTH: usize = 127;

/// Returns the events of all clients, in the order of the text.
pub(super) fn events(text: &str) -> Result<Vec<Event<'_>>, LineError> {
    let start = without_separators(text);
    let first = without_separators(start.strip_prefix(['[', '(']).unwrap_or(start));
    let mut events = match first.strip_prefix('{') {
        Some(fields) if fields.trim_start().starts_with('"') => maps(text, read_json)?,
        Some(_) => maps(text, read_edn)?,
        None if first.starts_with('#') => maps(text, read_edn)?,
        None => log_lines(text)?,
    };
    events.retain(|event| event.process != NEMESIS);
    Ok(events)
}

/// Parses a text that has exactly one value in EDN.
pub(super) fn value(text: &str) -> Option<Edn<'_>> {
    let (value, rest) = read_edn(text).ok()?;
    rest.trim().is_empty().then_some(value)
}

/// Skips white space, commas, comments and the fences of Markdown.
fn without_separators(mut text: &str) -> &str {
    loop {
        text = text.trim_start_matches(|c: char| c.is_whitespace() || c == ',');
        if ![";", "# ", "#\n", "//", "```"].iter().any(|mark| text.starts_with(mark)) {
            return text;
        }
        text = text.split_once('\n').map_or("", |(_, rest)| rest);
    }
}

/// The first value of a text and the rest, or an error with a line that counts from that value.
type Parsed<'a> = Result<(Edn<'a>, &'a str), LineError>;

/// Reads a sequence of maps, which may be in brackets.
fn maps<'a>(text: &'a str, read: fn(&'a str) -> Parsed<'a>) -> Result<Vec<Event<'a>>, LineError> {
    let (mut events, mut closing) = (Vec::new(), None);
    let (mut rest, mut line, mut counted) = (text, 1, 0);
    loop {
        rest = without_separators(rest);
        let offset = text.len() - rest.len();
        line += text[counted..offset].matches('\n').count();
        counted = offset;
        match (rest.chars().next(), closing) {
            (None, None) => return Ok(events),
            (None, Some(bracket)) => {
                let reason = format!("the end; expected {bracket}, so the file is cut short");
                return Err(LineError { line: text.lines().count(), reason });
            }
            (Some('['), None) => (closing, rest) = (Some(']'), &rest[1..]),
            (Some('('), None) => (closing, rest) = (Some(')'), &rest[1..]),
            (next, _) if next == closing => (closing, rest) = (None, &rest[1..]),
            _ => {
                let moved = |error: LineError| LineError { line: line + error.line - 1, ..error };
                let map;
                (map, rest) = read(rest).map_err(moved)?;
                events.push(event(line, &map).map_err(|reason| LineError { line, reason })?);
            }
        }
    }
}

fn read_edn(text: &str) -> Parsed<'_> {
    let too_deep = || {
        let reason = format!("deeply nested values; expected at most {MAX_DEPTH} levels");
        LineError { line: 1, reason }
    };
    if opens_too_many_brackets(text) {
        return Err(too_deep());
    }
    let (value, rest) = edn::read(text).map_err(|EdnError { code, line, .. }| {
        let (line, found) = match code {
            // The reader notices this far behind the cause.
            Code::UnexpectedEOF => (None, "an unfinished value".to_owned()),
            Code::UnmatchedDelimiter(bracket) => (line, format!("an unmatched {bracket}")),
            Code::HashMapDuplicateKey | Code::SetDuplicateKey => (line, "a repeated key".into()),
            Code::InvalidEscape => (line, r#"an escape other than \t, \r, \n, \\ and \""#.into()),
            Code::InvalidNumber => (line, "a number that is invalid or exceeds 64 bits".into()),
            _ => (line, "an invalid word".into()),
        };
        LineError { line: line.unwrap_or(1), reason: format!("{found}; expected EDN") }
    })?;
    if is_deeper_than(&value, MAX_DEPTH) {
        return Err(too_deep());
    }
    Ok((value, rest))
}

/// Returns whether the first collection of a text is too deep. The reader would need quadratic time
/// for nested keys.
fn opens_too_many_brackets(text: &str) -> bool {
    let (mut depth, mut is_string, mut bytes) = (0, false, text.bytes());
    while let Some(byte) = bytes.next() {
        match byte {
            b'\\' => _ = bytes.next(),
            b'"' => is_string = !is_string,
            _ if is_string => {}
            b';' => _ = bytes.find(|byte| *byte == b'\n'),
            b'{' | b'[' | b'(' if depth > MAX_DEPTH => return true,
            b'{' | b'[' | b'(' => depth += 1,
            b'}' | b']' | b')' if depth <= 1 => return false,
            b'}' | b']' | b')' => depth -= 1,
            _ => {}
        }
    }
    false
}

fn is_deeper_than(value: &Edn<'_>, levels: usize) -> bool {
    let is_deeper = |part: &Edn<'_>| levels == 0 || is_deeper_than(part, levels - 1);
    match value {
        Edn::Vector(parts) | Edn::List(parts) => parts.iter().any(is_deeper),
        Edn::Set(parts) => parts.iter().any(is_deeper),
        Edn::Map(fields) => fields.keys().chain(fields.values()).any(is_deeper),
        Edn::Tagged(_, part) => is_deeper(part),
        _ => false,
    }
}

fn read_json(text: &str) -> Parsed<'_> {
    let mut values = serde_json::Deserializer::from_str(text).into_iter::<Json>();
    let (line, found) = match values.next() {
        Some(Ok(value)) => return Ok((from_json(value), &text[values.byte_offset()..])),
        Some(Err(error)) if !error.is_eof() => {
            let message = error.to_string();
            (error.line(), message.split(" at line ").next().unwrap_or_default().to_owned())
        }
        _ => (1, "an unfinished value".to_owned()),
    };
    Err(LineError { line: line.max(1), reason: format!("{found}; expected JSON") })
}

fn from_json(value: Json) -> Edn<'static> {
    match value {
        Json::Null => Edn::Nil,
        Json::Bool(truth) => Edn::Bool(truth),
        Json::Number(number) => {
            // JSON has one type of numbers, so 1.0 is 1.
            let text = number.to_string();
            text.trim_end_matches(".0").parse().map_or_else(|_| Edn::symbol(text), Edn::Int)
        }
        Json::String(text) => Edn::string(text),
        Json::Array(items) => Edn::Vector(items.into_iter().map(from_json).collect()),
        Json::Object(fields) => Edn::Map(
            fields
                .into_iter()
                .map(|(name, value)| (Edn::string(name), from_json(value)))
                .collect_map(),
        ),
    }
}

/// Returns the text of a keyword, a string or a number, without a colon.
fn name(value: &Edn<'_>) -> Option<String> {
    match value {
        Edn::Key(text) | Edn::Str(text) | Edn::Symbol(text) => {
            Some(text.trim().trim_start_matches(':').to_owned())
        }
        Edn::Int(number) => Some(number.to_string()),
        _ => None,
    }
}

/// Converts a map, or a record such as `#jepsen.history.Op{...}`.
fn event<'a>(line: usize, map: &Edn<'a>) -> Result<Event<'a>, String> {
    const EXPECTED: &str = "expected a map with the fields process, type, f and value";
    let untagged = if let Edn::Tagged(_, map) = map { &**map } else { map };
    let Edn::Map(fields) = untagged else { return Err(format!("another value; {EXPECTED}")) };
    let field = |wanted: &str| {
        fields.iter().find_map(|(name, value)| match name {
            Edn::Key(name) | Edn::Str(name) if name.eq_ignore_ascii_case(wanted) => Some(value),
            _ => None,
        })
    };
    let required = |wanted: &str| {
        field(wanted).and_then(name).ok_or_else(|| format!("no {wanted}; {EXPECTED}"))
    };
    let process = required("process")?;
    // The functions of a nemesis may be any values.
    let function = if process == NEMESIS { String::new() } else { required("f")? };
    Ok(Event {
        line,
        process,
        phase: required("type")?.to_lowercase(),
        function: function.to_lowercase(),
        key: field("key").filter(|key| !matches!(key, Edn::Nil)).cloned(),
        value: field("value").cloned(),
        time: if let Some(Edn::Int(time)) = field("time") { Some(*time) } else { None },
    })
}

/// Reads the lines that have an operation, and skips all other messages of a log.
fn log_lines(text: &str) -> Result<Vec<Event<'_>>, LineError> {
    let mut events = Vec::new();
    for (line, text) in (1..).zip(text.lines()) {
        let Some((process, rest)) = operation_in(text) else { continue };
        let (phase, rest) = first_word(rest);
        let (function, rest) = first_word(rest);
        // An error may follow the value. An operation without a result has any text in its place.
        let has_value = matches!(phase, ":invoke" | ":ok") && !rest.is_empty();
        let value = has_value.then(|| read_edn(rest)).transpose();
        events.push(Event {
            line,
            process: process.to_owned(),
            phase: phase[1..].to_lowercase(),
            function: function.trim_start_matches(':').to_lowercase(),
            key: None,
            value: value.map_err(|error| LineError { line, ..error })?.map(|(value, _)| value),
            time: None,
        });
    }
    Ok(events)
}

/// Finds a number and a keyword at the start of a line, or after the name of a logger. Returns the
/// number, and the text from the keyword on.
fn operation_in(line: &str) -> Option<(&str, &str)> {
    let (mut rest, mut begins_message) = (line.trim_start(), true);
    while !rest.is_empty() {
        let word;
        (word, rest) = first_word(rest);
        let is_number = word.bytes().all(|byte| byte.is_ascii_digit());
        if begins_message && is_number && rest.starts_with(':') {
            return Some((word, rest));
        }
        begins_message = word.ends_with(['-', ':']) || word.starts_with("jepsen.");
    }
    None
}

fn first_word(text: &str) -> (&str, &str) {
    let (word, rest) = text.split_once(char::is_whitespace).unwrap_or((text, ""));
    (word, rest.trim_start())
}
