//! Reads the help texts of the binary: names, defaults and possible values, but no sentences.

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
    /// The possible values, if the help text lists them.
    pub(crate) values: Vec<String>,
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
            values: values.map(String::from).collect(),
        }
    }
}
