//! `--search covering`: explores only the states that no other state covers.

use super::Check;
use crate::cli::check::finished::Covered;
use crate::cli::exit::{Exit, Failure};
use crate::cli::inductive;
use crate::cli::values::Format;
use quorate_models::{CoveringReport, Options, check_covering_with, why_not_covering_with};

impl Check<'_> {
    /// Runs the covering search, unless it cannot judge these bounds and options.
    pub(super) fn covering(&self) -> Result<Exit, Failure> {
        let Check { arguments, line, model, custom, .. } = *self;
        let (bounds, options) = (arguments.bounds(model), self.options()?);
        if let Some(why) = why_not_covering_with(&bounds, &options, custom) {
            // A whole command replaces the remedy at the end of the text.
            let (why, instead) = (why.to_string(), line.with("--search", "dfs"));
            let why = why.split_once("; ").map_or(&*why, |(reason, _)| reason);
            let message = format!("{why}; expected a search of all states; try {instead}");
            return Err(Failure::usage(message));
        }
        if arguments.begins_with_induction()
            && !inductive::precede(options.threads, arguments.time_limit, &options.stopper)?
        {
            return Ok(Exit::Violated);
        }
        let mut printer = self.announce();
        let result = check_covering_with(&bounds, &options, custom, &mut move |progress| {
            printer.show_covering(progress)
        });
        let CoveringReport { report, counts, phase, .. } = result
            .map_err(|why| Failure::new(Exit::Incomplete, format_args!("INCOMPLETE: {why}")))?;
        self.finish(&options, report, Some(Covered { counts, phase }), None, 1)
    }

    /// Returns the line by which a long search of all states suggests the covering search, if that
    /// can do the same check.
    pub(super) fn hint(&self, options: &Options) -> Option<String> {
        let Check { arguments, line, model, .. } = *self;
        // The covering search would record other counts, and cannot use other machines.
        let applies = arguments.format == Format::Human
            && !arguments.update_counts
            && arguments.hosts.is_none();
        let options = Options { checkpoint: None, ..options.clone() };
        let is_possible =
            why_not_covering_with(&arguments.bounds(model), &options, self.custom).is_none();
        let line = line.without("--checkpoint").without("--processes").with("--search", "covering");
        (applies && is_possible).then(|| format!("hint: the same check in fewer states: {line}"))
    }
}
