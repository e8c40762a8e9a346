//! `--search covering`: when the command refuses it, and when it suggests it.

use super::Run;
use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::exit::Failure;
use crate::cli::shell::values::Format;
use quorate_models::{Engine, ModelCheck};

/// Refuses a covering search that cannot judge the bounds and options of its check.
pub(super) fn must_be_possible(check: &ModelCheck, line: &CommandLine) -> Result<(), Failure> {
    let (Engine::Covering, Some(why)) = (check.chosen_engine(), check.why_not_covering()) else {
        return Ok(());
    };
    // A whole command replaces the remedy at the end of the text.
    let (why, instead) = (why.to_string(), line.with("--search", "dfs"));
    let why = why.split_once("; ").map_or(&*why, |(reason, _)| reason);
    Err(Failure::usage(format!("{why}; expected a search of all states; try {instead}")))
}

impl Run<'_> {
    /// Returns the line by which a long search of all states suggests the covering search, if that
    /// can do the same check.
    pub(super) fn hint(&self) -> Option<String> {
        let Run { arguments, line, model, custom, .. } = *self;
        // The covering search would record other counts, and cannot use other machines.
        let applies = arguments.format == Format::Human
            && !arguments.update_counts
            && arguments.hosts.is_none();
        let is_possible = arguments.check(model).properties(custom).why_not_covering().is_none();
        let line = line.without("--checkpoint").without("--processes").with("--search", "covering");
        (applies && is_possible).then(|| format!("hint: the same check in fewer states: {line}"))
    }
}
