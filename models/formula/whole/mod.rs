//! Whole specifications: the properties that a configuration of TLC names in its modules.
//!
//! `bundle` splits one text into the files. `configuration` and `outline` find their statements,
//! and `linker` gives each name a meaning. Each property is then compiled by itself, so a definition
//! outside the subset affects only the properties that use it.

mod bundle;
mod configuration;
mod linker;
mod outline;

pub use bundle::{Kind, interned};

use crate::compiler::{Compiled, Compiler};
use crate::error::{Error, Position, nearest};
use crate::globals::{Global, Globals};
use crate::lexer::{Token, all_tokens};
use crate::limits::{MAX_DEPTH, MAX_NAMES};
use crate::scope::Scope;
use crate::syntax::{Definition, Form, Name, too_deep};
use crate::temporal::{self, Shape};
use crate::variables::Reads;
use configuration::Setting;
use outline::{is_among, statements};
use std::collections::BTreeSet;

/// The modules that TLC implements itself.
const STANDARD: &str = "Naturals Integers Reals Sequences FiniteSets Bags TLC";

/// Other modules that come with the tools. Our operators have the same meaning as theirs.
const LIBRARIES: &str = "Apalache BagsExt BagsTheorems Bitwise CSV Combinatorics FiniteSetTheorems \
    FiniteSetsExt Folds FunctionTheorems Functions Graphs IOUtils Json NaturalsInduction \
    Randomization RealTime Relation SVG SequenceTheorems SequencesExt SequencesExtTheorems TLAPS \
    TLCExt Toolbox Variants WellFoundedInduction";

/// Returns whether a specification can extend a module without having its file.
pub fn is_library(module: &str) -> bool {
    is_among(module, STANDARD) || is_among(module, LIBRARIES)
}

/// Returns the modules that a module extends, apart from the standard ones.
pub fn extended(module: &str) -> Vec<String> {
    let tokens = all_tokens(module, Position::START, 8).unwrap_or_default();
    let statements = statements(&tokens);
    let lists = statements.iter().filter(|statement| statement.subject.text == "EXTENDS");
    let names = lists.flat_map(|list| list.names(&tokens));
    names.filter(|name| !is_among(name, STANDARD)).map(str::to_owned).collect()
}

/// Returns whether a module describes a protocol, and not only properties.
pub fn describes_protocol(module: &str) -> bool {
    let tokens = all_tokens(module, Position::START, 8).unwrap_or_default();
    let has = |words| tokens.iter().any(|token| is_among(token.text, words));
    has("MODULE") && has("Init Next Spec EXCEPT INSTANCE")
}

/// Returns whether a text has no definition. One with an error is left for the parser to report.
pub fn lacks_definitions(text: &str) -> bool {
    let tokens = all_tokens(text, Position::START, 8);
    tokens.is_ok_and(|tokens| tokens.iter().all(|token| !is_among(token.text, "== ≜")))
}

/// A property that can be checked.
pub(crate) struct Property {
    pub(crate) name: Name,
    pub(crate) text: String,
    pub(crate) compiled: Compiled,
    pub(crate) class: Class,
}

/// What a property describes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Class {
    States,
    Steps,
    Runs(Shape),
}

/// What a report must say about a specification, beside the verdicts.
#[derive(Clone, Debug, Default)]
pub(crate) struct Notes {
    /// The name of each property that cannot be checked, and the reason.
    pub(crate) unchecked: Vec<(String, String)>,
    /// Labelled lists of the settings that are used, replaced or ignored.
    pub(crate) remarks: Vec<(&'static str, String)>,
}

pub(crate) fn is_specification(text: &str) -> bool {
    text.starts_with(Kind::Configuration.header())
}

/// Compiles the properties of a text that [is a specification](is_specification).
pub(crate) fn load(text: &str) -> Result<(Vec<Property>, Notes), Error> {
    let sources = bundle::sources(text)?;
    let start = sources[0].start;
    let tokens = all_tokens(&sources[0].text, start, 8)?;
    let settings = configuration::settings(&tokens)?;
    let globals = linker::link(&sources, &settings)?;
    let text_of = |Definition { name, span, .. }: &Definition| {
        let source = sources.iter().find(|source| source.start.file == name.position.file);
        source.expect("a definition has a file").text[span.clone()].to_owned()
    };
    let (mut properties, mut unchecked, mut seen) = (Vec::new(), Vec::new(), BTreeSet::new());
    for &Setting { keyword, name, .. } in &settings {
        let is_property = is_among(keyword, "INVARIANT PROPERTY POSTCONDITION");
        // A misspelt keyword would pass for a constraint, and so would the properties after it.
        if is_property || keyword.ends_with("CONSTRAINT") {
            must_be_defined(&globals, name)?;
        }
        if !is_property || !seen.insert((keyword, name.text)) {
            continue;
        }
        match compile(&globals, keyword, name.text, name.position) {
            Ok((definition, compiled, class)) => {
                let name = Name { text: name.text.to_owned(), position: definition.name.position };
                properties.push(Property { name, text: text_of(definition), compiled, class });
            }
            Err(error) => {
                let has_remedy =
                    error.position.file == start.file || error.message.contains("--mapping");
                let remedy = if has_remedy { "" } else { " (--mapping can replace a definition)" };
                unchecked.push((name.text.to_owned(), format!("{error}{remedy}")));
            }
        }
    }
    if seen.is_empty() {
        return Err(start.error(advice(&globals, start.file.unwrap_or_default())));
    }
    let remarks = remarks(&globals, &settings, &properties);
    Ok((properties, Notes { unchecked, remarks }))
}

fn must_be_defined(
    globals: &Globals,
    Token { text, position, .. }: Token<'_>,
) -> Result<(), Error> {
    let keywords = ["INVARIANT", "PROPERTY", "PROPERTIES"];
    let is_like_keyword =
        !text.contains(char::is_lowercase) && nearest(text, keywords.into_iter()).is_some();
    match globals.find(text, position) {
        Ok(None) => {}
        // An INSTANCE may define any name, but hardly this one.
        Err(_) if is_like_keyword && globals.get(text, position).is_none() => {}
        _ => return Ok(()),
    }
    let names = globals.names.keys().filter(|(file, _)| file.is_none()).map(|(_, name)| &**name);
    let similar = nearest(text, names.chain(keywords).filter(|name| *name != text));
    let remedy = similar.map_or("remove it".into(), |name| format!("did you mean `{name}`?"));
    Err(position.error(format!("no module defines `{text}`; {remedy}")))
}

/// Returns the definition of a name, through those that only name another one.
fn resolve<'g>(globals: &'g Globals, name: &str, at: Position) -> Result<&'g Definition, Error> {
    let is_plain = |definition: &&Definition| definition.parameters.is_empty();
    let found = globals.find(name, at)?.filter(is_plain);
    let mut found = found.ok_or_else(|| at.error("expected a definition without parameters"))?;
    for _ in 0..MAX_DEPTH {
        let other = match &found.body.form {
            Form::Call(other, none) if none.is_empty() => {
                globals.find(other, found.body.position)?
            }
            _ => None,
        };
        let Some(other) = other.filter(is_plain) else { return Ok(found) };
        found = other;
    }
    Err(too_deep(at))
}

fn compile<'g>(
    globals: &'g Globals,
    keyword: &str,
    name: &str,
    at: Position,
) -> Result<(&'g Definition, Compiled, Class), Error> {
    let definition = resolve(globals, name, at)?;
    let (mut compiler, body) = (Compiler::of_specification(globals), &definition.body);
    let (compiled, class) = match (keyword, body.operands("[]"), temporal::split(definition)) {
        ("INVARIANT", None, None) => (compiler.predicate(body)?, Class::States),
        ("INVARIANT", ..) => return Err(at.error("it is temporal; list it under PROPERTY")),
        ("PROPERTY", _, Some((shape, conditions))) => {
            (compiler.temporal(shape, conditions, Scope::default())?, Class::Runs(shape))
        }
        ("PROPERTY", Some([always]), None) => match always.operands("]_") {
            Some([action, subscript]) => (compiler.action(action, subscript)?, Class::Steps),
            _ => (compiler.predicate(always)?, Class::States),
        },
        _ => {
            return Err(at.error(
                "expected an INVARIANT, or a PROPERTY of the form `[]P`, `[][A]_v`, `<>[]P`, \
                 `[]<>P` or `P ~> Q`; list each such part by itself",
            ));
        }
    };
    match compiled.uses.step {
        Some(prime) if class != Class::Steps => {
            Err(prime.error("only a PROPERTY of the form `[][A]_v` can describe a step"))
        }
        _ if class != Class::States && compiled.uses.reads.history() => {
            Err(body.position.error("only an invariant can read the history"))
        }
        _ => Ok((definition, compiled, class)),
    }
}

/// Returns the remedy for a configuration without properties.
fn advice(globals: &Globals, file: &str) -> String {
    let (mut candidates, mut helpers) = (Vec::new(), BTreeSet::new());
    for ((_, name), global) in globals.names.iter().take(MAX_NAMES) {
        if let Global::Defined(Definition { name: Name { position, .. }, .. }) = global
            && let Ok((_, Compiled { uses, .. }, _)) =
                compile(globals, "INVARIANT", name, Position::START)
            && uses.reads != Reads::default()
        {
            candidates.extend((!name.contains("Init")).then_some((position, name.as_str())));
            helpers.extend(uses.definitions);
        }
    }
    let names = candidates.iter().filter(|(at, _)| !helpers.contains(at)).map(|(_, name)| *name);
    match Vec::from_iter(names).join(" ").as_str() {
        "" => format!(
            "no property is named, and no invariant reads only our variables; define one in the \
             module or in a file for --mapping, and write `INVARIANT Name` into {file}"
        ),
        names => {
            format!("no property is named; write a line such as `INVARIANTS {names}` into {file}")
        }
    }
}

fn remarks(
    globals: &Globals,
    settings: &[Setting<'_>],
    properties: &[Property],
) -> Vec<(&'static str, String)> {
    let is_used = |at| {
        let mut all = properties.iter();
        all.any(|one| one.name.position == at || one.compiled.uses.definitions.contains(&at))
    };
    let assumption = |at: &Position| {
        format!("the ASSUME in line {} of {}", at.line, at.file.unwrap_or_default())
    };
    let mut ignored = Vec::from_iter(globals.assumptions.iter().map(assumption));
    let mut constants = Vec::new();
    for Setting { keyword, name, is_override, value } in settings {
        let value: String = value.iter().map(|token| token.text).collect();
        let assignment = format!("{} {} {value}", name.text, if *is_override { "<-" } else { "=" });
        if is_among(keyword, "SPECIFICATION INIT NEXT CONSTRAINT ACTION_CONSTRAINT") {
            ignored.push(format!("{keyword} {}", name.text));
        } else if is_used(name.position) {
            constants.push(assignment);
        } else if name.text == "Server" {
            ignored.push(assignment);
        }
    }
    if let Some(last) = ignored.last_mut() {
        last.push_str("; the properties are checked on our servers and their steps");
    }
    let mapped = globals.mapping.iter().filter(|one| !one.is_local && is_used(one.name.position));
    let mapped = mapped.map(|one| one.name.text.clone()).collect();
    let rows = [("not used", ignored), ("constants", constants), ("mapped", mapped)].into_iter();
    rows.filter(|(_, items)| !items.is_empty())
        .map(|(label, items)| (label, items.join(", ")))
        .collect()
}
