//! Gives a meaning to each name of the modules, the configuration and the mapping.

use super::bundle::{Kind, Source};
use super::configuration::Setting;
use super::outline::{is_among, statements};
use crate::compiler::Compiler;
use crate::error::{Error, nearest};
use crate::globals::{Global, Globals, SUPPLIED};
use crate::lexer::{Token, all_tokens};
use crate::parser;
use crate::scope::{Scope, variables};
use crate::syntax::{Definition, Expression, Form, Name};
use crate::types::Type;
use std::collections::BTreeSet;

/// Our variables whose names commonly mean something else in a specification.
const AMBIGUOUS: &str = "committed leader leaders voters outgoing";

pub(super) fn link(sources: &[Source], settings: &[Setting<'_>]) -> Result<Globals, Error> {
    let mut globals = Globals::default();
    let mut words = BTreeSet::new();
    for source in sources.iter().filter(|source| source.kind != Kind::Mapping) {
        let tokens = all_tokens(&source.text, source.start, 8)?;
        words.extend(tokens.iter().map(|token| token.text.trim_matches('"')));
        if source.kind == Kind::Module {
            add_module(&mut globals, source, &tokens)?;
        }
    }
    for setting in settings.iter().filter(|setting| setting.keyword == "CONSTANT") {
        let assigned = assigned(&globals, setting).unwrap_or_else(Global::Invalid);
        globals.names.insert((None, setting.name.text.to_owned()), assigned);
    }
    if let Some(source) = sources.iter().find(|source| source.kind == Kind::Mapping) {
        globals.mapping = mapping(source, &words)?;
    }
    Ok(globals)
}

fn add_module(globals: &mut Globals, source: &Source, tokens: &[Token<'_>]) -> Result<(), Error> {
    let with_tabs = |width| all_tokens(&source.text, source.start, width);
    let narrower =
        if source.text.contains('\t') { vec![with_tabs(4)?, with_tabs(2)?] } else { vec![] };
    for statement in statements(tokens) {
        let (Token { text: subject, position: at, .. }, range) =
            (statement.subject, &statement.tokens);
        let file = at.file.filter(|_| tokens[range.start].text == "LOCAL");
        let mut add = |name: &str, global| {
            let twice = || Global::Refused(format!("is recursive, or defined again in {at}"));
            let entry = globals.names.entry((file, name.to_owned()));
            entry.and_modify(|earlier| *earlier = twice()).or_insert(global);
        };
        let mut names = statement.names(tokens);
        if statement.is_definition {
            let parse = |all: &[Token<'_>]| parser::definition(&all[range.clone()]);
            let mut parsed = parse(tokens);
            if narrower.iter().any(|all| parse(all).ok().as_ref() != parsed.as_ref().ok()) {
                parsed = Err(at.error(parser::TABS));
            }
            add(subject, parsed.map_or_else(Global::Invalid, Global::Defined));
        } else if is_among(subject, "VARIABLE VARIABLES") {
            names.for_each(|name| add(name, variable(name)));
        } else if is_among(subject, "CONSTANT CONSTANTS RECURSIVE") {
            names.for_each(|name| add(name, constant(name)));
        } else if is_among(subject, "ASSUME ASSUMPTION AXIOM") {
            // `ASSUME ... PROVE` is a part of a theorem.
            if tokens[range.clone()].iter().all(|token| token.text != "PROVE") {
                globals.assumptions.push(at);
            }
        } else if subject == "INSTANCE" && !names.next().is_some_and(super::is_library) {
            globals.instance = Some(at);
        }
    }
    Ok(())
}

fn variable(name: &str) -> Global {
    if is_among(name, AMBIGUOUS) {
        Global::Refused(format!("may differ from our variable, which `{name} == {name}` selects"))
    } else if variables().any(|known| known == name) {
        Global::BuiltIn
    } else {
        Global::Refused("is a variable that our servers do not have".to_owned())
    }
}

fn constant(name: &str) -> Global {
    match SUPPLIED.contains(&name) {
        true => Global::BuiltIn,
        false => Global::Refused("is a constant without a value in our model".to_owned()),
    }
}

/// Returns the meaning of `Name = value` or `Name <- Other`.
fn assigned(globals: &Globals, setting: &Setting<'_>) -> Result<Global, Error> {
    let Setting { name, is_override, value, .. } = *setting;
    let (first, last) = (value[0], value[value.len() - 1]);
    let is_literal = |token: &Token<'_>| {
        is_among(token.text, "TRUE FALSE { , } -") || token.text.parse::<i64>().is_ok()
    };
    let call = |text: &str, arguments| {
        Expression::new(Form::Call(text.to_owned(), arguments), last.position)
    };
    let mut parameters = Vec::new();
    let body = if first.text == "[" {
        return Ok(Global::Refused("is replaced in one module only".to_owned()));
    } else if first.text != name.text && SUPPLIED.contains(&first.text) {
        call(first.text, Vec::new())?
    } else if SUPPLIED.contains(&name.text) {
        return Ok(Global::BuiltIn);
    } else if !(is_override || value.iter().all(is_literal)) {
        return Ok(if value.len() == 1 { Global::ModelValue } else { constant(name.text) });
    } else if is_override {
        if let Some(other) = globals.find(first.text, first.position)? {
            parameters.clone_from(&other.parameters);
        }
        let arguments = parameters.iter().map(|parameter| call(&parameter.text, Vec::new()));
        call(first.text, arguments.collect::<Result<_, _>>()?)?
    } else {
        parser::literal(value)?
    };
    let span = name.start..last.end;
    let name = Name { text: name.text.to_owned(), position: name.position };
    Ok(Global::Defined(Definition { name, parameters, body, is_local: false, span }))
}

/// Checks a mapping. A misspelt name would leave the specification's meaning in place unnoticed.
fn mapping(source: &Source, words: &BTreeSet<&str>) -> Result<Vec<Definition>, Error> {
    let definitions = parser::file(&source.text, source.start)?.definitions;
    let (mut compiler, mut scope) = (Compiler::new(&definitions), Scope::default());
    for definition in &definitions {
        compiler.body(definition, &Type::Unknown, scope)?;
        scope = compiler.define(definition, scope)?;
    }
    for unused in definitions.iter().filter(|one| !compiler.is_used(one)) {
        let Name { text, position } = &unused.name;
        if unused.is_local || !words.contains(text.as_str()) {
            let similar = nearest(text, words.iter().copied()).filter(|_| !unused.is_local);
            let remedy =
                similar.map_or("remove it".into(), |name| format!("did you mean `{name}`?"));
            return Err(
                position.error(format!("`{text}` replaces no name of the specification; {remedy}"))
            );
        }
    }
    Ok(definitions)
}
