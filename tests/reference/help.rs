//! Reads the help texts of the binary: names, ranges, defaults and possible values.

use crate::output;
use crate::page::first_word;
use std::path::Path;

/// The help text of a command.
pub(crate) struct Help(String);

/// An argument or an option.
pub(crate) struct Parameter {
    /// The notation of the reference, such as `--threads N`, `FILE...` or `[MODEL]`.
    pub(crate) name: String,
    /// The short form, such as `-v`.
    pub(crate) short: Option<String>,
    pub(crate) default: Option<String>,
    /// The range, if the help text states one.
    pub(crate) range: Option<Range>,
    /// The possible values, if the help text lists them.
    pub(crate) values: Vec<String>,
}

/// The least and the greatest value of an option, such as `64K` and `2G`.
#[derive(PartialEq, Debug)]
pub(crate) struct Range {
    pub(crate) least: String,
    pub(crate) most: Option<String>,
}

impl Help {
    /// Returns the help text of a subcommand, or of the program for an empty name.
    pub(crate) fn of(subcommand: &str) -> Help {
        Help(output(Path::new("."), &format!("{subcommand} -h"), 0))
    }

    /// Returns the first word of each entry in all lists: subcommands and exit codes, for example.
    fn words(&self) -> impl Iterator<Item = String> {
        let entries = self.0.lines().filter_map(|line| line.strip_prefix("  "));
        entries.map(first_word).filter(|word| !word.is_empty())
    }

    pub(crate) fn subcommands(&self) -> Vec<String> {
        let names = self.words().filter(|word| word.starts_with(|c: char| c.is_ascii_lowercase()));
        names.filter(|name| name != "help").collect()
    }

    /// Returns the lists of subcommands, each with its heading in lower case.
    pub(crate) fn groups(&self) -> Vec<(String, Vec<String>)> {
        let lists = self.0.split("\n\n").filter_map(|paragraph| paragraph.split_once(":\n"));
        let groups =
            lists.map(|(heading, list)| (heading.to_lowercase(), Help(list.into()).subcommands()));
        groups.filter(|(_, names)| !names.is_empty()).collect()
    }

    pub(crate) fn exit_codes(&self) -> Vec<String> {
        self.words().filter(|word| word.parse::<u8>().is_ok()).collect()
    }

    /// Returns all arguments and options but `--help`.
    pub(crate) fn parameters(&self) -> Vec<Parameter> {
        let mut entries: Vec<String> = Vec::new();
        for line in self.0.lines().filter(|line| line.starts_with(' ')) {
            let text = line.trim_start();
            let indent = line.len() - text.len();
            let is_first_line = indent == 2 || (indent == 6 && text.starts_with("--"));
            match entries.last_mut() {
                Some(entry) if !is_first_line => entry.extend(["  ", text]),
                _ => entries.push(text.to_owned()),
            }
        }
        let entries = entries.iter().filter(|entry| entry.starts_with(['-', '<', '[']));
        let parameters = entries.map(|entry| Parameter::parse(entry));
        parameters.filter(|parameter| parameter.name != "--help").collect()
    }
}

impl Parameter {
    fn parse(entry: &str) -> Parameter {
        let (names, description) = entry.split_once("  ").unwrap_or((entry, ""));
        let (short, name) = match names.split_once(", ") {
            Some((short, long)) => (Some(short.to_owned()), long),
            None => (None, names),
        };
        let description = description.replace("  ", " ");
        let note = |start: &str| Some(description.split_once(start)?.1.split_once(']')?.0);
        let values = note("[possible values: ").into_iter().flat_map(|list| list.split(", "));
        Parameter {
            name: name.replace(['<', '>'], ""),
            short,
            default: note("[default: ").map(String::from),
            range: Range::stated_in(&description),
            values: values.map(String::from).collect(),
        }
    }
}

impl Range {
    /// Finds `1 to 7` or `at least 1` in a text.
    pub(crate) fn stated_in(text: &str) -> Option<Range> {
        let is_number = |word: &str| word.starts_with(|c: char| c.is_ascii_digit());
        let words: Vec<&str> = text.split([' ', ',', ';', '\n']).collect();
        words.windows(3).find_map(|phrase| match *phrase {
            [least, "to", most] if is_number(least) && is_number(most) => {
                Some(Range { least: least.into(), most: Some(most.into()) })
            }
            ["at", "least", least] if is_number(least) => {
                Some(Range { least: least.into(), most: None })
            }
            _ => None,
        })
    }

    /// Reads the range from the error of a parser, such as `expected a number from 1, like 100`.
    pub(crate) fn expected_by(error: &str) -> Option<Range> {
        let (_, rest) = error.split_once(" from ")?;
        let range = rest.split([',', ';']).next()?;
        Range::stated_in(range).or_else(|| Some(Range { least: range.into(), most: None }))
    }
}
