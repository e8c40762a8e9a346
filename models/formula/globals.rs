//! The names of a whole specification, and which of its files decides their meaning.

use crate::error::{Error, Position};
use crate::syntax::Definition;
use std::collections::BTreeMap;

/// The constants of a specification that the checked cluster supplies.
pub(crate) const SUPPLIED: [&str; 5] = ["Server", "Nil", "Follower", "Candidate", "Leader"];

/// The remedy for a name that has no meaning here.
pub(crate) const MAP_IT: &str = "define it in a file for --mapping";

/// Returns the remedy for a model value or a string. Only the user knows whether it is a role.
fn map_value(name: &str) -> String {
    if crate::exchange::constant(name).is_some() {
        return format!("{MAP_IT}, with `{name} == {name}` if it means the same as ours");
    }
    format!("{MAP_IT}, with `{name} == OtherRole(1)` if it is a role that our servers never have")
}

/// The meaning of a name. Only the properties that use a refused or invalid one go unchecked.
pub(crate) enum Global {
    Defined(Definition),
    /// A variable or a constant with the built-in meaning of its name.
    BuiltIn,
    /// The reason why it has no meaning, as the end of a sentence about it.
    Refused(String),
    /// A constant that the configuration sets to a model value or a string.
    ModelValue,
    /// A definition outside the subset.
    Invalid(Error),
}

/// The names of all files.
#[derive(Default)]
pub(crate) struct Globals {
    pub(crate) mapping: Vec<Definition>,
    /// The names of the modules and the configuration. A `LOCAL` one comes with its file.
    pub(crate) names: BTreeMap<(Option<&'static str>, String), Global>,
    /// An `INSTANCE` without a name, which may define any other name.
    pub(crate) instance: Option<Position>,
    /// The `ASSUME` statements of the modules, which nothing evaluates.
    pub(crate) assumptions: Vec<Position>,
}

impl Globals {
    pub(crate) fn is_in_mapping(&self, at: Position) -> bool {
        self.mapping.first().is_some_and(|first| first.name.position.file == at.file)
    }

    pub(crate) fn get(&self, name: &str, at: Position) -> Option<&Global> {
        [at.file, None].into_iter().find_map(|file| self.names.get(&(file, name.to_owned())))
    }

    /// Returns the definition of a name or a string at a place, unless it is built in or unknown.
    pub(crate) fn find(&self, text: &str, at: Position) -> Result<Option<&Definition>, Error> {
        let name = text.trim_matches('"');
        let is_it = |one: &&Definition| one.name.text == name;
        if self.is_in_mapping(at) {
            // A mapping sees only its earlier definitions, so `state == ... state ...` reads ours.
            let begun = self.mapping.partition_point(|one| one.name.position < at);
            return Ok(self.mapping[..begun.saturating_sub(1)].iter().find(is_it));
        }
        if let Some(mapped) = self.mapping.iter().filter(|one| !one.is_local).find(is_it) {
            return Ok(Some(mapped));
        }
        let global = self.get(name, at);
        if name != text {
            // A constant with this name may have another value than the string.
            return match SUPPLIED[1..].contains(&name) && !matches!(global, Some(Global::BuiltIn)) {
                true => Ok(None),
                false => Err(
                    at.error(format!("the string {text} stands for `{name}`; {}", map_value(name)))
                ),
            };
        }
        let is_standard = || {
            let standard = "TRUE FALSE BOOLEAN Nat Int Cardinality Len Head Tail Append SubSeq";
            standard.split(' ').any(|known| known == name)
        };
        match (global, self.instance) {
            (Some(Global::Defined(definition)), _) => Ok(Some(definition)),
            (Some(Global::Refused(why)), _) => Err(at.error(format!("`{name}` {why}; {MAP_IT}"))),
            (Some(Global::ModelValue), _) => Err(at.error(format!(
                "`{name}` is a constant without a value in our model; {}",
                map_value(name)
            ))),
            (Some(Global::Invalid(error)), _) => Err(error.clone()),
            (None, Some(instance)) if !is_standard() => Err(at.error(format!(
                "`{name}` may stem from the INSTANCE in {instance}, which is not read; use \
                 EXTENDS, or {MAP_IT}"
            ))),
            _ => Ok(None),
        }
    }
}
