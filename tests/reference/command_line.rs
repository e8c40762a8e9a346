//! Subcommands, options and exit codes, compared with the help texts and the errors of the binary.

use crate::help::{Help, Parameter};
use crate::page::{Page, Row, code, first_word};
use crate::{HARNESS, assert_same, quorate, settings, source};
use quorate_models::BOUNDS;

const PAGE: Page = Page(include_str!("../../src/guide/reference_command_line.md"));

/// The subcommands whose sections have a table of options. The others rely on their help.
const WITH_TABLE: [&str; 5] = ["check", "gate", "simulate", "ci", "health"];

/// The options of `serve` that are not settings, and that only the help lists.
const NOT_SETTINGS: [&str; 3] = ["--config FILE", "--init", "--stop-on-eof"];

fn section(subcommand: &str) -> Page {
    PAGE.section(&format!("`quorate {subcommand}`"))
}

/// Returns the arguments and options of a subcommand that have a row in the reference.
pub(crate) fn options(subcommand: &str) -> Vec<Row> {
    match subcommand {
        "serve" => settings::PAGE.rows("option"),
        "show" => options("check").into_iter().filter(is_bound).collect(),
        _ if WITH_TABLE.contains(&subcommand) => own_and_shared_options(section(subcommand)),
        _ => Vec::new(),
    }
}

fn own_and_shared_options(section: Page) -> Vec<Row> {
    let mut rows = section.rows("option");
    let shared = PAGE.section("Shared options").rows("option");
    let paragraphs = section.0.split("\n\n");
    for name in paragraphs.filter(|text| text.starts_with("[Shared options]")).flat_map(code) {
        let row = shared.iter().find(|row| first_word(&code(&row[0])[0]) == name);
        rows.push(row.expect("a shared option").clone());
    }
    rows
}

fn is_bound(row: &Row) -> bool {
    let name = code(&row[0]).remove(0);
    BOUNDS.iter().any(|bound| first_word(&name).strip_prefix("--") == Some(bound.flag))
}

#[cfg(feature = "servers")]
#[test]
fn all_subcommands_have_a_section_and_the_group_of_the_help() {
    let subcommands = Help::of("").subcommands();
    let headings = PAGE.0.lines().filter_map(|line| line.strip_prefix("## `quorate "));
    assert_same("sections", headings.map(|name| name.trim_end_matches('`')), &subcommands);
    let groups = PAGE.rows("purpose").into_iter().map(|row| (row[0].clone(), code(&row[1])));
    assert_eq!(groups.collect::<Vec<_>>(), Help::of("").groups());
}

#[cfg(feature = "servers")]
#[test]
fn no_table_of_options_escapes_the_comparison() {
    let mut subcommands = Help::of("").subcommands();
    subcommands.retain(|subcommand| section(subcommand).0.contains("\n| option |"));
    assert_eq!(subcommands, WITH_TABLE);
}

#[cfg(feature = "servers")]
#[test]
fn options_have_their_names_defaults_and_values() {
    for subcommand in WITH_TABLE.into_iter().chain(["serve"]) {
        let rows = options(subcommand);
        let mut parameters = Help::of(subcommand).parameters();
        if subcommand == "serve" {
            parameters.retain(|parameter| !NOT_SETTINGS.contains(&parameter.name.as_str()));
        }

        let names = || rows.iter().map(|row| code(&row[0]).remove(0));
        assert_same(subcommand, names(), parameters.iter().map(|parameter| &parameter.name));
        for (name, row) in names().zip(&rows) {
            let parameter = parameters.iter().find(|parameter| parameter.name == name);
            compare(&format!("{subcommand} {name}"), row, parameter.expect("compared above"));
        }
    }
}

#[test]
fn show_takes_the_bounds_of_check() {
    let parameters = Help::of("show").parameters();
    let bounds = options("show");
    assert_eq!(bounds.len(), BOUNDS.len());
    for row in bounds {
        let name = code(&row[0]).remove(0);
        let parameter = parameters.iter().find(|parameter| parameter.name == name);
        compare(&format!("show {name}"), &row, parameter.expect(&name));
    }
}

fn compare(what: &str, row: &Row, parameter: &Parameter) {
    let [names, values, default, _] = &row[..] else { panic!("{what}: expected four cells") };
    assert_eq!(code(names).get(1), parameter.short.as_ref(), "{what}: short form");
    if !parameter.values.is_empty() {
        assert_same(what, code(values), &parameter.values);
    }
    match &parameter.default {
        None => assert_eq!(default, "", "{what}: default"),
        // Such a default is a description, whose words may differ.
        Some(words) if words.contains(' ') => assert_ne!(default, "", "{what}: default"),
        Some(value) => assert_eq!(*default, format!("`{value}`"), "{what}: default"),
    }
}

#[test]
fn ranges_are_those_that_errors_name() {
    let directory = HARNESS.directory("ranges");
    let mut compared = 0;
    for subcommand in Help::of("").subcommands() {
        for row in options(&subcommand) {
            let range = row[1].replace(',', "");
            let range = range.trim_start_matches("from ");
            if !range.starts_with(|c: char| c.is_ascii_digit()) {
                continue;
            }
            let line = format!("{subcommand} {} x", first_word(&code(&row[0])[0]));
            let error = String::from_utf8(quorate(&directory, &line).stderr).expect("UTF-8");
            let actual = error.split_once(" from ").map(|(_, rest)| rest.split([',', ';']));
            assert_eq!(actual.and_then(|mut parts| parts.next()), Some(range), "{line}: {error}");
            compared += 1;
        }
    }
    assert!(compared >= 40, "only {compared} ranges were found");
}

#[cfg(feature = "servers")]
#[test]
fn subcommands_of_member_have_their_arguments() {
    let usage = |subcommand: String| {
        let parameters = Help::of(&format!("member {subcommand}")).parameters().into_iter();
        let names = parameters.map(|parameter| parameter.name);
        let arguments = names.filter(|name| !name.starts_with("--"));
        arguments.fold(subcommand, |usage, argument| usage + " " + &argument)
    };
    let actual = Help::of("member").subcommands().into_iter().map(usage);
    assert_same("member", PAGE.section("`quorate member`").names("subcommand"), actual);
}

#[test]
fn exit_codes_are_complete() {
    let documented = PAGE.rows("code").into_iter().map(|mut row| row.remove(0));
    assert_same("exit codes", documented, Help::of("").exit_codes());
}

#[test]
fn verdicts_are_those_of_the_source() {
    let source = [source::files("src/cli"), source::files("src/replica/wal")].concat().concat();
    let verdicts = PAGE.names("verdict");
    for verdict in &verdicts {
        assert!(source.contains(&format!("\"{verdict}")), "no report begins with {verdict}");
    }
    // `ADDRESS:`, `FILE:` and `HOST:` are parts of errors and of value names.
    let labels = source::leading_capitals(&source, ':').into_iter();
    for label in labels.filter(|label| !["ADDRESS", "FILE", "HOST"].contains(&label.as_str())) {
        assert!(verdicts.contains(&label), "the reference lacks the verdict {label}");
    }
}
