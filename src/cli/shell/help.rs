//! The text of `quorate --help` and of its man page. It lists the subcommands by purpose, which clap cannot do.

use crate::cli::shell::invocation::QUORATE;
use clap::Command;
use std::fmt::Write;

/// The first sentence of the README, without its links.
pub(crate) const ABOUT: &str = "A reference implementation of Raft in Rust: a pure core, checked as a \
    stateright model, and a thin threaded runtime that runs this core on real sockets and is tested \
    with loom.";

/// Names the thin runtime, which has no subcommand.
const SMALL_CLUSTER: &str =
    "The small cluster on that runtime is a separate program: start it with cargo thin in a clone.";

/// The headings and their subcommands, as in `src/guide/reference_command_line.md`. Those of the full
/// server come last.
const GROUPS: [(&str, &[&str]); 6] = [
    (
        "Check the protocol",
        &["check", "gate", "inductive", "simulate", "prove", "ci", "coverage", "list"],
    ),
    ("Look at runs", &["show", "replay", "explore"]),
    ("Check recordings", &["audit", "history"]),
    ("Install", &["completions", "man"]),
    ("Run the full server", &["cluster", "serve", "certificates", "simulate-servers"]),
    (
        "Operate the full server",
        &[
            "status",
            "health",
            "member",
            "transfer",
            "reset-time",
            "backup",
            "restore",
            "log",
            "snapshot",
        ],
    ),
];

/// Makes the help list the subcommands in groups. A group that this build lacks is left out.
pub(crate) fn with_groups(command: Command) -> Command {
    let lengths = command.get_subcommands().map(|subcommand| subcommand.get_name().len());
    let width = lengths.max().unwrap_or_default();
    let row = |name: &&str| {
        let about = command.find_subcommand(*name)?.get_about()?;
        Some(format!("  {name:width$}  {about}\n"))
    };
    let mut text =
        format!("{{about-with-newline}}\n{SMALL_CLUSTER}\n\nUsage: quorate COMMAND [OPTIONS]\n\n");
    for (heading, names) in GROUPS {
        let rows: String = names.iter().filter_map(row).collect();
        if !rows.is_empty() {
            let _ = writeln!(text, "{heading}:\n{rows}");
        }
    }
    text.push_str(&format!(
        "Start with {QUORATE} check leader-change. {QUORATE} help COMMAND explains a command."
    ));
    command.help_template(text + "{after-help}\n")
}

/// Gives the man page the introduction and the order of the help. Man pages ignore its template.
pub(crate) fn for_man_page(command: Command) -> Command {
    let names = Vec::from_iter(GROUPS.iter().flat_map(|(_, names)| *names));
    command.long_about(format!("{ABOUT}\n\n{SMALL_CLUSTER}")).mut_subcommands(|subcommand| {
        let position = names.iter().position(|name| **name == subcommand.get_name());
        subcommand.display_order(position.unwrap_or(names.len()))
    })
}

#[test]
fn every_subcommand_is_listed_in_one_column() {
    let command = crate::cli::command();
    let help = command.clone().render_help().to_string();
    let column = |subcommand: &Command| {
        let start = format!("  {} ", subcommand.get_name());
        let line = help.lines().find(|line| line.starts_with(&start)).expect(&start);
        line.len() - line[start.len()..].trim_start().len()
    };
    let columns: Vec<usize> = command.get_subcommands().map(column).collect();
    assert!(columns.iter().all(|column| *column == columns[0]), "{help}");
    assert!(help.lines().all(|line| line.len() <= 100), "{help}");
}

#[test]
fn groups_without_subcommands_are_left_out() {
    let command = Command::new("quorate").subcommand(Command::new("man").about("Pages"));
    let help = with_groups(command).render_help().to_string();
    assert!(help.contains("[OPTIONS]\n\nInstall:\n  man  Pages\n"), "{help}");
}
