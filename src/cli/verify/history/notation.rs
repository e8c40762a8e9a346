//! Reads the events of a history from EDN, from JSON, or from the lines of Jepsen's log.

use super::edn::{Edn, Reader, UNFINISHED, decoded};
use super::memory;
use super::number::Time;
use serde::de::IgnoredAny;
use std::collections::BTreeSet;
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
    pub(super) time: Option<Time>,
    /// Whether the file ends where the value could continue.
    pub(super) may_be_cut: bool,
    /// How far the value can be trusted, if this is an invocation.
    pub(super) argument: Argument,
}

/// What a history shows of the argument of an invocation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Argument {
    Logged,
    /// It is the value of the `info` line, which could also be an error.
    Doubtful,
    /// It is unknown, so the update is left out.
    Missing,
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

/// Returns the events of all clients, in the order of the text.
pub(super) fn events(text: &str) -> Result<Vec<Event<'_>>, LineError> {
    let start = without_separators(text);
    let first = without_separators(start.strip_prefix(['[', '(']).unwrap_or(start));
    let is_json = first.strip_prefix('{').is_some_and(|rest| rest.trim_start().starts_with('"'));
    let mut events = Vec::new();
    if let Err(error) = maps(text, if is_json { read_json } else { read_edn }, &mut events) {
        if !events.is_empty() || error.reason == memory::EXHAUSTED {
            return Err(error);
        }
        // A log may begin with anything but an event, even with a map.
        events = log_lines(text)?;
        if events.is_empty() && first.starts_with(['{', '#']) {
            return Err(error);
        }
    }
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
fn maps<'a>(
    text: &'a str,
    read: fn(&'a str) -> Parsed<'a>,
    events: &mut Vec<Event<'a>>,
) -> Result<(), LineError> {
    let (mut closing, mut discards) = (None, 0_usize);
    let (mut rest, mut line, mut counted) = (text, 1, 0);
    loop {
        rest = without_separators(rest);
        let offset = text.len() - rest.len();
        line += text[counted..offset].matches('\n').count();
        counted = offset;
        match (rest.chars().next(), closing) {
            (None, None) => return Ok(()),
            (None, Some(bracket)) => {
                let reason = format!("the end; expected {bracket}, so the file is cut short");
                return Err(LineError { line: text.lines().count(), reason });
            }
            (Some('['), None) if discards == 0 => (closing, rest) = (Some(']'), &rest[1..]),
            (Some('('), None) if discards == 0 => (closing, rest) = (Some(')'), &rest[1..]),
            (next, _) if next == closing => (closing, rest) = (None, &rest[1..]),
            _ if rest.starts_with("#_") => (discards, rest) = (discards + 1, &rest[2..]),
            _ => {
                let moved = |error: LineError| LineError { line: line + error.line - 1, ..error };
                let map;
                (map, rest) = read(rest).map_err(moved)?;
                if discards == 0 {
                    push(events, event(line, &map).map_err(|reason| LineError { line, reason })?)?;
                }
                discards = discards.saturating_sub(1);
            }
        }
    }
}

fn push<'a>(events: &mut Vec<Event<'a>>, event: Event<'a>) -> Result<(), LineError> {
    let line = event.line;
    memory::push(events, event).map_err(|reason| LineError { line, reason: reason.into() })
}

fn read_edn(text: &str) -> Parsed<'_> {
    read_value(Reader::new(text, false))
}

fn read_value(mut reader: Reader<'_>) -> Parsed<'_> {
    let text = reader.rest;
    let value = reader.value(0).map_err(|reason| {
        // The reader notices an unfinished value far behind the cause.
        let offset = if reason == UNFINISHED { 0 } else { text.len() - reader.rest.len() };
        LineError { line: 1 + text[..offset].matches('\n').count(), reason }
    })?;
    Ok((value, reader.rest))
}

fn read_json(text: &str) -> Parsed<'_> {
    // `serde_json` only checks the syntax, because it would round large numbers.
    let mut values = serde_json::Deserializer::from_str(text).into_iter::<IgnoredAny>();
    let (line, found) = match values.next() {
        Some(Ok(_)) => return read_value(Reader::new(text, true)),
        Some(Err(error)) if !error.is_eof() => {
            let message = error.to_string();
            (error.line(), message.split(" at line ").next().unwrap_or_default().to_owned())
        }
        _ => (1, "an unfinished value".to_owned()),
    };
    Err(LineError { line: line.max(1), reason: format!("{found}; expected JSON") })
}

/// Returns the text of a keyword, a string or a number, without a colon.
fn name(value: &Edn<'_>) -> Option<String> {
    match value {
        Edn::Key(text) | Edn::Str(text) | Edn::Atom(text) => {
            Some(text.trim().trim_start_matches(':').to_owned())
        }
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
    let process = decoded(required("process")?)?;
    // The functions of a nemesis may be any values.
    let function = if process == NEMESIS { String::new() } else { required("f")? };
    Ok(Event {
        line,
        process,
        phase: required("type")?.to_lowercase(),
        function: function.to_lowercase(),
        key: field("key").filter(|key| !matches!(key, Edn::Nil)).cloned(),
        value: field("value").cloned(),
        time: field("time").and_then(name).and_then(|time| Time::of(&time)),
        may_be_cut: false,
        argument: Argument::Logged,
    })
}

/// A message of a log that begins like an event, with a number and a keyword.
struct LogLine<'a> {
    line: usize,
    logger: &'a str,
    process: &'a str,
    phase: String,
    function: String,
    /// The text after the function.
    rest: &'a str,
}

/// Reads the lines that have an operation, and skips all other messages of a log.
fn log_lines(text: &str) -> Result<Vec<Event<'_>>, LineError> {
    let messages = (1..).zip(text.lines()).filter_map(|(line, text)| message(line, text));
    let (mut loggers, mut functions) = (BTreeSet::new(), BTreeSet::new());
    for invocation in
        messages.clone().filter(|one| one.phase == "invoke" && !one.function.is_empty())
    {
        loggers.insert(invocation.logger);
        functions.insert(invocation.function);
    }
    let (mut events, whole_lines) = (Vec::new(), text.matches('\n').count());
    for LogLine { line, logger, process, phase, function, rest } in messages {
        // Two of three signs make an event, so a damaged one is refused instead of skipped.
        let has_type = matches!(&*phase, "invoke" | "ok" | "fail" | "info");
        let signs = [has_type, loggers.contains(logger), functions.contains(&function)];
        if signs.into_iter().filter(|sign| *sign).count() < 2 {
            continue;
        }
        // An error may follow the value. An operation without a result has any text in its place.
        let has_value = matches!(&*phase, "invoke" | "ok");
        let read = (has_value && !rest.is_empty()).then(|| read_edn(rest)).transpose();
        let (value, after) = read.map_err(|error| LineError { line, ..error })?.unzip();
        let is_closed = rest == "nil" || rest.ends_with([']', ')', '}', '"']);
        let may_be_cut =
            line > whole_lines && has_value && !is_closed && after.is_none_or(str::is_empty);
        let process = process.to_owned();
        let event = Event {
            line,
            process,
            phase,
            function,
            key: None,
            value,
            time: None,
            may_be_cut,
            argument: Argument::Logged,
        };
        push(&mut events, event)?;
    }
    Ok(events)
}

/// Finds a number and a keyword at the start of a line, or after the name of a logger.
fn message(line: usize, text: &str) -> Option<LogLine<'_>> {
    let (mut rest, mut logger, mut begins_message) = (text.trim_start(), "", true);
    while !rest.is_empty() {
        let word;
        (word, rest) = first_word(rest);
        let is_number = word.bytes().all(|byte| byte.is_ascii_digit());
        if begins_message && is_number && rest.starts_with(':') {
            let (phase, rest) = first_word(&rest[1..]);
            let (function, rest) = first_word(rest);
            let function = function.trim_start_matches(':').to_lowercase();
            let phase = phase.to_lowercase();
            return Some(LogLine { line, logger, process: word, phase, function, rest });
        }
        begins_message = word.ends_with(['-', ':']) || word.starts_with("jepsen.");
        logger = if matches!(word, "-" | ":") { logger } else { word };
    }
    None
}

fn first_word(text: &str) -> (&str, &str) {
    let (word, rest) = text.split_once(char::is_whitespace).unwrap_or((text, ""));
    (word, rest.trim_start())
}
