//! The command line of the previous release: subcommands, options, names, exit codes and reports.

use crate::HARNESS;
use crate::facts::{self, Facts};
use crate::list::Section;
use crate::observe::{self, Run, commands_must_hold};
use crate::release::Release;
use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

#[test]
fn subcommands_accept_their_options_and_operands() {
    let release = Release::previous();
    let directory = HARNESS.directory(&release.scratch("arguments"));
    release.list("surface/command_line.txt").must_hold(|section| accepted(&directory, section));
}

#[test]
fn exit_codes_verdicts_and_listed_names_stay() {
    commands_must_hold("surface/verdicts.txt");
}

#[test]
fn json_reports_keep_their_fields() {
    commands_must_hold("surface/reports.txt");
}

/// The last word of each request names the exported file.
#[test]
fn exports_keep_their_fields() {
    let release = Release::previous();
    let files = release.unpack(HARNESS.directory(&release.scratch("exports")));
    release.list("surface/exports.txt").must_hold(|Section { request, .. }| {
        let mut today = observe::command(&files, request);
        let file = files.join(request.rsplit(' ').next().expect("a word"));
        let text = fs::read_to_string(&file).expect(request);
        fs::remove_file(file).expect("a writable directory");
        today.extend(facts::of_output(&text));
        today.extend(text.lines().map(|line| format!("line {}", line.trim_start())));
        today
    });
}

/// Returns the arguments of a section that its subcommand accepts.
///
/// The parser checks each argument before it sees `--help`, so nothing runs.
fn accepted(directory: &Path, Section { request, facts }: &Section) -> Facts {
    let accepts = |arguments: &[&str]| {
        Run::of(directory, &format!("{request} {} --help", arguments.join(" "))).code == 0
    };
    let mut accepted = Facts::new();
    for mut batch in batches(facts) {
        if !accepts(&batch) {
            assert!(accepts(&[]), "the released subcommand `{request}` has disappeared");
            batch.retain(|argument| accepts(&[argument]));
        }
        accepted.extend(batch.into_iter().map(String::from));
    }
    accepted
}

/// Packs arguments into few command lines, at least one. No line has an option twice.
fn batches(arguments: &[String]) -> Vec<Vec<&str>> {
    let mut batches = vec![Vec::new()];
    let mut short_options = Vec::new();
    let mut uses: BTreeMap<&str, usize> = BTreeMap::new();
    for argument in arguments {
        let name = match argument.split('=').next() {
            Some(long) if long.starts_with("--") => long,
            // Each is the same option as a long one.
            Some(short) if short.starts_with('-') => {
                short_options.push(short);
                continue;
            }
            _ => "operands",
        };
        let used = uses.entry(name).or_default();
        batches.resize(batches.len().max(*used + 1), Vec::new());
        batches[*used].push(argument.as_str());
        *used += 1;
    }
    batches.extend((!short_options.is_empty()).then_some(short_options));
    batches
}
