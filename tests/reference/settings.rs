//! The configuration file and the environment. `command_line` compares the tables of settings.

use crate::help::Help;
use crate::page::{Page, code, first_word};
use crate::{HARNESS, assert_same, output, quorate, source};
use std::fs;

pub(crate) const PAGE: Page = Page(include_str!("../../src/guide/server/reference_settings.md"));

/// Returns the keys and values in a part of the example file.
fn assignments(text: &str) -> impl Iterator<Item = (&str, &str)> {
    let assignments = text.lines().filter_map(|line| line.split_once(" = "));
    assignments.map(|(key, value)| (key.trim_start_matches("# "), value.trim_matches('"')))
}

/// Returns the example file, and a line for each setting of the tables that it lacks.
fn file_with_every_key() -> String {
    let example = PAGE.blocks("toml")[0];
    let mut file = example.to_owned();
    for row in PAGE.rows("option") {
        let option = code(&row[0]).remove(0);
        let key = first_word(&option[2..]);
        if assignments(example).any(|(present, _)| present == key) {
            continue;
        }

        let is_flag = !option.contains(' ');
        let value = match key.as_str() {
            _ if is_flag => "false".to_owned(),
            // The table has no literal default for these two.
            "record" => "\"recordings\"".to_owned(),
            "segment-bytes" => "\"64M\"".to_owned(),
            _ => format!("{:?}", code(&row[2]).first().expect(&key)),
        };
        file += &format!("{key} = {value}\n");
    }
    file
}

#[cfg(feature = "servers")]
#[test]
fn the_tables_have_every_key() {
    let directory = HARNESS.directory("keys");
    fs::write(directory.join("unknown.toml"), "unknown = 1").expect("a file");
    let error = quorate(&directory, "serve --config unknown.toml").stderr;
    let error = String::from_utf8(error).expect("UTF-8");
    let (_, keys) = error.trim().split_once("one of ").expect("the error lists all keys");

    let file = file_with_every_key();
    assert_same("keys of the file", assignments(&file).map(|(key, _)| key), keys.split(", "));
    let options = PAGE.names("option").into_iter().map(|name| first_word(&name[2..]));
    assert_same("settings", options, keys.split(", "));
}

#[cfg(feature = "servers")]
#[test]
fn a_server_accepts_the_file_with_every_key() {
    let directory = HARNESS.directory("configuration");
    fs::write(directory.join("n1.toml"), file_with_every_key()).expect("a file");
    output(&directory, "certificates certs --cluster orders 1=localhost", 0);
    // The server checks all settings and opens its ports. It has no log, so it stops before it
    // would connect to the peers of the example.
    let ports = ["peer", "client", "http"].map(|port| format!("--{port}-listen 127.0.0.1:0"));
    let result = quorate(&directory, &format!("serve --config n1.toml {}", ports.join(" ")));
    let error = String::from_utf8_lossy(&result.stderr);
    assert_eq!(result.status.code(), Some(66), "{error}");
    assert!(error.contains("data/n1") && error.contains("--init"), "{error}");
}

#[cfg(feature = "servers")]
#[test]
fn the_file_shows_the_defaults() {
    let part = PAGE.blocks("toml")[0].split_once("# The rest are the defaults.");
    let parameters = Help::of("serve").parameters();
    for (key, value) in assignments(part.expect("a part with defaults").1) {
        let option = format!("--{key}");
        let parameter = parameters.iter().find(|parameter| first_word(&parameter.name) == option);
        let default = parameter.and_then(|parameter| parameter.default.as_deref());
        // A computed default is a description that names the usual value.
        let is_default = default.is_some_and(|words| words.split(' ').any(|word| word == value));
        assert!(is_default, "{key} = {value}, but the default is {default:?}");
    }
}

#[test]
fn variables_are_those_that_the_source_reads() {
    let files = source::files("src");
    let readers = files.iter().filter(|text| text.contains("env::var"));
    // The macro reads a variable of the build, not of the user.
    let readers = readers.map(|text| text.replace("env!(\"", ""));
    let constants = readers.flat_map(|text| source::leading_capitals(&text, '"'));
    assert_same("variables", PAGE.names("variable"), constants.filter(|name| name.contains('_')));

    let source = files.concat();
    let literals = source.split("\"glibc.").skip(1).filter_map(|rest| rest.split('"').next());
    let documented = PAGE.rows("subcommand").into_iter().flat_map(|row| code(&row[1]));
    assert_same("tunables", documented, literals.map(|rest| format!("glibc.{rest}")));
}

#[cfg(feature = "servers")]
#[test]
fn the_commands_that_execute_themselves_again_are_listed() {
    let mut commands = Help::of("").subcommands();
    commands.retain(|command| {
        let module = command.replace('-', "_");
        let mut paths = ["verify", "operate"].into_iter().flat_map(|folder| {
            let stem = format!("{}/src/cli/{folder}/{module}", env!("CARGO_MANIFEST_DIR"));
            [format!("{stem}.rs"), format!("{stem}/mod.rs")]
        });
        paths.any(|path| fs::read_to_string(path).is_ok_and(|text| text.contains("::allocator::")))
    });

    let rows = PAGE.rows("variable");
    let row = rows.iter().find(|row| row[0] == "`GLIBC_TUNABLES`").expect("a row");
    assert_same("readers of GLIBC_TUNABLES", code(&row[1]), commands);
}
