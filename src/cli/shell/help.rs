//! The text of `quorate --help`. It lists the subcommands by purpose, which clap cannot do.

use crate::cli::shell::invocation::QUORATE;
use clap::Command;
use std::fmt::Write;

/// The headings and their subcommands, as in `src/guide/reference_command_line.md`.
const GROUPS: [(&str, &[&str]); 6] = [
    ("Check the protocol", &["check", "inductive", "simulate", "prove", "ci", "coverage", "list"]),
    ("Look at runs", &["show", "replay", "explore"]),
    ("Check servers", &["simulate-servers", "audit", "history"]),
    ("Run servers", &["cluster", "serve", "certificates"]),
    (
        "Operate a cluster",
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
    ("Install", &["completions", "man"]),
];

/// Makes the help list the subcommands in groups. A group that this build lacks is left out.
pub(crate) fn with_groups(command: Command) -> Command {
    let lengths = command.get_subcommands().map(|subcommand| subcommand.get_name().len());
    let width = lengths.max().unwrap_or_default();
    let row = |name: &&str| {
        let about = command.find_subcommand(*name)?.get_about()?;
        Some(format!("  {name:width$}  {about}\n"))
    };
    let mut text = String::from("{about-with-newline}\nUsage: quorate COMMAND [OPTIONS]\n\n");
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
