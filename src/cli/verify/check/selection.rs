//! `--property`: finds the built-in or custom property that a word names.

use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::values::{find_name, is_name, nearest_name};
use clap::builder::{PossibleValue, TypedValueParser};
use quorate_specification::custom::Properties;
use quorate_specification::properties::END_TO_END;
use std::ffi::OsStr;

fn built_in() -> impl Iterator<Item = &'static str> {
    quorate_models::property_names().chain([END_TO_END])
}

/// Accepts any word, because the file of `--invariant` is read later. Shells complete the built-in
/// names.
#[derive(Clone)]
pub(super) struct AnyName;

impl TypedValueParser for AnyName {
    type Value = &'static str;

    fn parse_ref(
        &self,
        _: &clap::Command,
        _: Option<&clap::Arg>,
        word: &OsStr,
    ) -> Result<&'static str, clap::Error> {
        Ok(word.to_string_lossy().into_owned().leak())
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(built_in().map(PossibleValue::new)))
    }
}

/// Returns the name that a word means. A definition of the user hides a built-in property.
pub(super) fn resolve(
    word: &str,
    custom: &Properties,
    line: &CommandLine,
) -> Result<&'static str, Failure> {
    let as_written = |name: &'static str| name.trim_start_matches("own.");
    let written = find_name(word, custom.names().map(as_written));
    let found = custom.names().find(|&name| Some(as_written(name)) == written);
    let is_meant =
        |name: &str| is_name(word, name) || is_name(word, name.trim_start_matches("own."));
    let unchecked = custom.unchecked().iter().find(|(name, _)| is_meant(name));
    if let Some((name, why)) = unchecked.filter(|_| written != Some(word)) {
        return Err(Failure::new(Exit::Incomplete, format_args!("INCOMPLETE: {name}: {why}")));
    }
    let names: Vec<&'static str> = custom.names().chain(built_in()).collect();
    found.or_else(|| find_name(word, names.iter().copied())).ok_or_else(|| {
        let corrected = |name| line.corrected("--property", word, name).to_string();
        let next = nearest_name(word, names.iter().copied()).map_or_else(|| line.help(), corrected);
        let names = names.join(", ");
        Failure::usage(format_args!("--property: {word:?}; expected one of {names}; try {next}"))
    })
}
