//! `quorate coverage`: lists the goals, actions and guards that none of several runs has reached.
//!
//! An item is required only if the writer of some file knew it. So files that were complete for
//! their release stay complete, and a run of this release makes every item required.

use crate::cli::report::coverage::{file, json_without, missing, missing_in_words, names, runs};
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::invocation::QUORATE;
use crate::cli::shell::terminal::{Colour, coloured, print, print_json};
use crate::cli::shell::text::{labelled, shell_word, wrapped};
use crate::cli::shell::values::{self, Format};
use quorate_models::{Coverage, Item, Kind};
use std::path::PathBuf;

/// List goals, actions and guards that no run has reached
#[derive(clap::Args)]
pub(crate) struct CoverageArguments {
    /// Files written by `quorate check --coverage` or `quorate simulate --coverage`
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,
    /// Output format
    #[arg(long, value_parser = values::format(), default_value = "human")]
    format: Format,
}

pub(crate) fn run(arguments: &CoverageArguments) -> Result<Exit, Failure> {
    let mut together = Coverage::default();
    let mut missed = Vec::new();
    for file in &arguments.files {
        let content = file::read(file)?.ok_or_else(|| {
            let (show, word) = (file.display(), shell_word(&file.to_string_lossy()));
            let expected = "no such file; expected one that --coverage wrote";
            let message = format!("{show}: {expected}; try {QUORATE} check --coverage {word}");
            Failure::new(Exit::NoInput, message)
        })?;
        together.add(&content.coverage);
        missed.extend(content.missed);
    }
    let never = Kind::ALL.into_iter().flat_map(|kind| together.never(kind));
    let unknown: Vec<Item> =
        never.filter(|item| item.explanation().is_none() && !missed.contains(item)).collect();
    match arguments.format {
        Format::Human => print(&report(&together, &unknown))?,
        Format::Json => print_json(&json_without(&together, &unknown))?,
    };
    Ok(if missing(&together, &unknown).is_empty() { Exit::Holds } else { Exit::Violated })
}

fn line(label: &str, text: &str) -> String {
    labelled(label, 10, text)
}

/// Returns the coverage of several runs as text.
fn report(coverage: &Coverage, unknown: &[Item]) -> String {
    let (verdict, colour) = match missing_in_words(coverage, unknown) {
        None => ("COVERED: nothing is missing".to_owned(), Colour::Green),
        Some(missing) => (format!("MISSING: no run reached {missing}"), Colour::Red),
    };
    let mut out = coloured(&wrapped(&verdict, 2), colour);
    out.push_str(&line("together", &runs(coverage, "")));
    for kind in Kind::ALL {
        let (some, all) = (coverage.happened(kind).len(), kind.items().len());
        let what = if kind == Kind::Guard { "exercised" } else { "happened" };
        out.push_str(&line(kind.name(), &format!("{some} of {all} {what}")));
    }
    for (item, reason) in coverage.explained() {
        out.push_str(&line("explained", &format!("{} is not required: {reason}", item.name)));
    }
    if !unknown.is_empty() {
        let reason = "the files may come from a release that did not know them";
        out.push_str(&line(
            "unknown",
            &format!("not required, because {reason}: {}", names(unknown)),
        ));
    }
    out
}
