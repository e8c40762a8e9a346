//! This process's command line, from which error messages derive commands that can be pasted.

use crate::cli::shell::invocation::QUORATE;
use crate::cli::shell::text::shell_word;
use std::ffi::OsString;
use std::fmt;

/// The arguments after the program name.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct CommandLine(pub(crate) Vec<OsString>);

impl CommandLine {
    /// Returns the help command for the subcommand.
    pub(crate) fn help(&self) -> String {
        match self.0.first().map(|word| word.to_string_lossy()) {
            Some(command) if !command.starts_with('-') => format!("{QUORATE} help {command}"),
            _ => format!("{QUORATE} help"),
        }
    }

    /// Returns the arguments as a shell reads them, each after a space.
    pub(crate) fn arguments(&self) -> String {
        self.0.iter().map(|word| format!(" {}", shell_word(&word.to_string_lossy()))).collect()
    }

    /// Returns the words after the subcommand.
    pub(crate) fn options(&self) -> &[OsString] {
        self.0.get(1..).unwrap_or_default()
    }

    /// Sets an option, replacing any previous value.
    pub(crate) fn with(&self, option: &str, value: &str) -> CommandLine {
        let mut line = self.without(option);
        line.0.extend([option.into(), value.into()]);
        line
    }

    /// Removes an option and its value.
    pub(crate) fn without(&self, option: &str) -> CommandLine {
        let joined = format!("{option}=");
        let mut words = self.0.iter();
        let mut line = Vec::new();
        while let Some(word) = words.next() {
            if word == option {
                words.next();
            } else if !word.as_encoded_bytes().starts_with(joined.as_bytes()) {
                line.push(word.clone());
            }
        }
        CommandLine(line)
    }

    /// Adds an option that takes no value.
    pub(crate) fn with_flag(&self, flag: &str) -> CommandLine {
        let mut line = self.without_flag(flag);
        line.0.push(flag.into());
        line
    }

    /// Removes an option that takes no value.
    pub(crate) fn without_flag(&self, flag: &str) -> CommandLine {
        CommandLine(self.0.iter().filter(|word| *word != flag).cloned().collect())
    }

    /// Returns the corrected command, or the help command if there is no correction.
    pub(crate) fn suggestion(&self, option: &str, wrong: &str, right: &str) -> String {
        match self.corrected(option, wrong, right) {
            // The wrong text may be only a part of a word.
            corrected if right.is_empty() || corrected == *self => self.help(),
            corrected => corrected.to_string(),
        }
    }

    /// Replaces the wrong value of an option, or a wrong word if no option is given.
    pub(crate) fn corrected(&self, option: &str, wrong: &str, right: &str) -> CommandLine {
        let mut line = self.0.clone();
        for place in (0..line.len()).rev() {
            let follows = place > 0 && line[place - 1] == option;
            if line[place] == wrong && (follows || option.is_empty()) {
                line[place] = right.into();
                break;
            }
            if line[place] == *format!("{option}={wrong}") {
                line[place] = format!("{option}={right}").into();
                break;
            }
        }
        CommandLine(line)
    }
}

impl fmt::Display for CommandLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{QUORATE}{}", self.arguments())
    }
}

#[cfg(test)]
mod tests {
    use super::CommandLine;

    fn line(text: &str) -> CommandLine {
        CommandLine(text.split_whitespace().map(Into::into).collect())
    }

    #[test]
    fn options_are_replaced() {
        let command = line("check pair --crashes 1 --plain --crashes=2");
        assert_eq!(command.with("--crashes", "3"), line("check pair --plain --crashes 3"));
        let saved = line("check pair").with("--save", "a b.txt");
        assert_eq!(saved.to_string(), "quorate check pair --save 'a b.txt'");
    }

    #[test]
    fn wrong_words_are_corrected() {
        let corrected = |text: &str| line(text).corrected("--threads", "0", "1");
        assert_eq!(corrected("check --threads 0 --reads 0"), line("check --threads 1 --reads 0"));
        assert_eq!(corrected("check --threads=0"), line("check --threads=1"));
        assert_eq!(line("chek").corrected("", "chek", "check").to_string(), "quorate check");
        assert_eq!(line("check --x").help(), "quorate help check");
        assert_eq!(line("--x").help(), "quorate help");
    }
}
