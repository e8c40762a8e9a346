//! The configuration file of `quorate serve`: TOML, with one key per setting.
//!
//! Values are validated by the parsers of the corresponding options. An error names the file and
//! the line, and suggests a correct line.

use crate::cli::operate::serve::settings::Settings;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::text_file::TextFile;
use crate::cli::shell::usage::expected;
use crate::cli::shell::values::{is_name, nearest_name};
use clap::{Arg, ArgAction, Args, Command};
use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::Path;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

const SETTINGS: TextFile =
    TextFile { what: "a configuration file", remedy: "quorate help serve", max_bytes: 1 << 20 };

/// Reads a file. Returns its settings as command-line options.
pub(crate) fn read(file: &Path) -> Result<Vec<OsString>, Failure> {
    let bad = |what| Failure::new(Exit::BadData, format_args!("{}{what}", file.display()));
    options(&SETTINGS.read(file)?).map_err(bad)
}

/// Converts the settings in a TOML document to options. An error begins with the line number.
fn options(text: &str) -> Result<Vec<OsString>, String> {
    let line = |at: usize| 1 + text[..at.min(text.len())].matches('\n').count();
    let table = DeTable::parse(text).map_err(|error| {
        let at = error.span().map_or(0, |span| span.start);
        let (at, what) = (line(at), error.message().replace('\n', ", "));
        let remedy = text.lines().nth(at - 1).and_then(quoted).map(|line| format!("; try {line}"));
        format!(":{at}: {what}; expected a line like id = 1{}", remedy.unwrap_or_default())
    })?;
    let command = Settings::augment_args(Command::new("serve").no_binary_name(true));
    let known: Vec<&str> = command.get_arguments().filter_map(Arg::get_long).collect();
    let (mut options, mut seen) = (Vec::new(), BTreeSet::new());
    for (key, value) in table.get_ref() {
        let (key, at): (&str, usize) = (key.get_ref().as_ref(), line(key.span().start));
        // The nearest key would also bootstrap after the loss of a disk, so it is not suggested.
        if is_name(key, "init") {
            let remedy = "pass --init on the command line, at the first start only";
            return Err(format!(":{at}: key: {key:?}; expected a setting; {remedy}"));
        }

        let setting = command.get_arguments().find_map(|argument| {
            Some((argument.get_long().filter(|name| is_name(key, name))?, argument))
        });
        let (name, setting) = setting.ok_or_else(|| match nearest_name(key, known.clone()) {
            Some(name) => format!(":{at}: key: {key:?}; expected a setting; try {name}"),
            None => format!(":{at}: key: {key:?}; expected one of {}", known.join(", ")),
        })?;
        if !seen.insert(name) {
            return Err(format!(":{at}: key: {key:?}; expected {name} once, in one spelling"));
        }
        if matches!(setting.get_action(), ArgAction::SetTrue) {
            if is_on(name, value.get_ref()).map_err(|why| format!(":{at}: {why}"))? {
                options.push(format!("--{name}").into());
            }
            continue;
        }

        let is_list = matches!(setting.get_action(), ArgAction::Append);
        let values = values(value, is_list).ok_or_else(|| {
            let kind = value.get_ref().type_str();
            let expected = if is_list { "a list of strings" } else { "a string or a number" };
            format!(":{at}: {name}: a value of type {kind}; expected {expected}")
        })?;
        for (start, value) in values {
            let option = format!("--{name}={value}");
            command.clone().try_get_matches_from([&option]).map_err(|error| {
                let (expected, at) = (expected(&error), line(start));
                let remedy = written(name, &expected.correction, is_list);
                format!(":{at}: {name}: {value:?}; expected {}; try {remedy}", expected.what)
            })?;
            options.push(option.into());
        }
    }
    Ok(options)
}

/// Returns the value of a setting whose option takes none.
fn is_on(name: &str, value: &DeValue<'_>) -> Result<bool, String> {
    let is_any = |text: &str, words: [&str; 3]| words.iter().any(|word| is_name(text, word));
    match value {
        DeValue::Boolean(is_on) => Ok(*is_on),
        DeValue::String(text) if is_any(text, ["true", "yes", "on"]) => Ok(true),
        DeValue::String(text) if is_any(text, ["false", "no", "off"]) => Ok(false),
        _ => Err(format!("{name}: another value; expected {name} = true, or {name} = false")),
    }
}

/// Returns the TOML for a line like `heartbeat = 50ms` or `cluster: orders`.
fn quoted(line: &str) -> Option<String> {
    let (key, value) = line.split('#').next()?.split_once(['=', ':'])?;
    let value = value.trim().trim_matches(['“', '”', '‘', '’']);
    let corrected = format!("{} = {value:?}", key.trim());
    let is_bare = !value.is_empty() && !value.contains(['"', '\'', '[']);
    let is_corrected = DeTable::parse(line).is_err() && DeTable::parse(&corrected).is_ok();
    (is_bare && is_corrected).then_some(corrected)
}

/// Returns the line of a file that sets a value, or the item of a list. Without a value, returns
/// the help.
fn written(name: &str, value: &str, is_list: bool) -> String {
    match is_list {
        _ if value.is_empty() => SETTINGS.remedy.to_owned(),
        true => format!("{value:?}"),
        false if value.bytes().all(|byte| byte.is_ascii_digit()) => format!("{name} = {value}"),
        false => format!("{name} = {value:?}"),
    }
}

/// Returns a key's strings and numbers with their offsets, or `None` if it has another type.
fn values(value: &Spanned<DeValue<'_>>, is_list: bool) -> Option<Vec<(usize, String)>> {
    let one = |value: &Spanned<DeValue<'_>>| {
        let text = match value.get_ref() {
            DeValue::String(text) => text.to_string(),
            DeValue::Integer(number) if number.radix() == 10 => number.as_str().to_owned(),
            DeValue::Float(number) => number.as_str().to_owned(),
            _ => return None,
        };
        Some((value.span().start, text))
    };
    match value.get_ref() {
        DeValue::Array(values) if is_list => values.iter().map(one).collect(),
        _ => one(value).map(|value| vec![value]),
    }
}

#[cfg(test)]
mod tests {
    use super::options;

    #[test]
    fn keys_become_options() {
        let text = "# n1\nid = 1\npeer = [\n \"2=a:1\", \"3=b:2,c:3\",\n]\nheartbeat = '9ms'\n";
        let mut options = options(text).expect("the file is correct");
        options.sort();
        assert_eq!(options, ["--heartbeat=9ms", "--id=1", "--peer=2=a:1", "--peer=3=b:2,c:3"]);
        let text = "MAX_CLIENTS = 1e3 # few\npeer = '2=a:1'\n";
        assert_eq!(
            super::options(text),
            Ok(vec!["--max-clients=1e3".into(), "--peer=2=a:1".into()])
        );
    }

    #[test]
    fn only_switches_that_are_on_become_options() {
        let text = "hold-version = 'on'\ninit_if_empty = true\ninsecure = false\n";
        assert_eq!(options(text), Ok(vec!["--hold-version".into(), "--init-if-empty".into()]));
        assert_eq!(options("insecure = 'no'"), Ok(vec![]));
        let error = options("insecure = 'maybe'").expect_err("it is neither");
        assert!(
            error.starts_with(":1: insecure: another value; expected insecure = true"),
            "{error}"
        );
    }

    #[test]
    fn errors_name_the_line_and_a_correct_one() {
        let cases = [
            ("id = 1\nid = 2\n", ":2: duplicate key"),
            (
                "\nid = 0\n",
                ":2: id: \"0\"; expected a number from 1 to 4294967295; try quorate help",
            ),
            ("id = 0x1\n", ":1: id: a value of type integer; expected a string or a number"),
            ("ids = 1\n", ":1: key: \"ids\"; expected a setting; try id"),
            (
                "log-level = 'info'\nlog_level = 'warn'",
                ":2: key: \"log_level\"; expected log-level once",
            ),
            ("peer = true\n", ":1: peer: a value of type boolean; expected a list of strings"),
            ("peer = [\"a:1\"]\n", ":1: peer: \"a:1\"; expected ID=HOST:PORT"),
            (
                "log-format = \"jsno\"\n",
                ":1: log-format: \"jsno\"; expected one of human, json; try log-format = \"json\"",
            ),
            ("init = true\n", ":1: key: \"init\"; expected a setting; pass --init on"),
            ("data = true\n", ":1: data: a value of type boolean; expected a string or a number"),
            ("[server]\nid = 1\n", ":1: key: \"server\"; expected one of"),
            ("id 1\n", ":1: "),
        ];
        for (text, expected) in cases {
            let error = options(text).expect_err(text);
            assert!(error.starts_with(expected), "{text:?}: {error}");
            assert_eq!(error.lines().count(), 1, "{error}");
        }
        for text in
            ["heartbeat = 9ms # fast", "heartbeat: 9ms", "heartbeat = “9ms”", "heartbeat = 9"]
        {
            let error = options(text).expect_err(text);
            assert!(error.ends_with("; try heartbeat = \"9ms\""), "{error}");
        }
    }
}
