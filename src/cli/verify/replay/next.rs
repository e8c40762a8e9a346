//! Chooses the commands in the row `next` of a replay with a violation.

use super::arguments::ReplayArguments;
use super::shown::Shown;
use crate::cli::report::page;
use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::invocation::QUORATE;
use crate::cli::shell::output_file::COUNTEREXAMPLE;
use crate::cli::shell::text::shell_word;
use quorate_specification::convergence::CONVERGENCE;
use std::path::Path;

/// The file for the schedule, if the scenario itself has the usual name.
const OTHER_FILE: &str = "schedule.txt";

/// Returns the commands, in an order in which each works.
pub(super) fn commands(
    arguments: &ReplayArguments,
    command: &CommandLine,
    shown: &Shown,
) -> Vec<String> {
    // `show` must begin where the verdict does: at `calm`.
    let own = &shown.own;
    let begins_at_calm = !own.run.has_steps_after_calm() || own.run.as_expected().is_ok();
    let mut commands = Vec::new();
    if begins_at_calm {
        commands.extend(escape_command(&arguments.file, shown));
    }
    if shown.is_in_file() && begins_at_calm {
        commands.push(arguments.explore_command());
        return commands;
    }

    let unused = if arguments.file.ends_with(COUNTEREXAMPLE) { OTHER_FILE } else { COUNTEREXAMPLE };
    let saved = arguments.save.as_deref().unwrap_or(Path::new(unused));
    if arguments.save.is_none() {
        commands.push(command.with("--save", unused).to_string());
    }
    if !begins_at_calm {
        commands.extend(escape_command(saved, shown));
    }
    commands.push(page::explore_command(saved));
    commands
}

/// Returns the command that asks whether some calm schedule commits again, after a violation of
/// Convergence from a safe start.
fn escape_command(file: &Path, shown: &Shown) -> Option<String> {
    let run = &shown.own.run;
    if run.violation.as_ref()?.property != CONVERGENCE || run.unsafe_violation().is_some() {
        return None;
    }

    let committed = run.committed_at_calm()?;
    let until = shell_word(&format!(r"\E i \in Server : commitIndex[i] > {committed}"));
    let file = shell_word(&file.display().to_string());
    Some(format!("{QUORATE} show --from {file} --until {until}"))
}
