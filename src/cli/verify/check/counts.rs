//! `quorate check --update-counts`: records a model's counts in the source tree.

use crate::cli::shell::compiled_core::surrounding_clone;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::output_file::write;
use crate::cli::shell::terminal::note;
use crate::cli::verify::check::finished::Finished;
use quorate_models::{Engine, count_line, covering_line, product_lines, sets_line};
use std::path::PathBuf;

/// The file of recorded counts, from the root of a clone.
const FILE: &str = "models/checker/counts.txt";

/// Returns that file in the clone around the working directory.
pub(super) fn file() -> Result<PathBuf, Failure> {
    let (_, clone) = surrounding_clone().ok_or_else(|| {
        Failure::usage("--update-counts; expected it in a clone of quorate; run the command there")
    })?;
    Ok(clone.join(FILE))
}

/// Returns the lines that record the counts of a complete search.
fn lines(finished: &Finished<'_>) -> Vec<String> {
    let Finished { resolved, outcome, .. } = finished;
    let model = &resolved.model;
    if let Some(product) = &outcome.product {
        return product_lines(model.name, product.counts).into();
    }

    let report = &outcome.report;
    let states = match outcome.engine {
        Engine::Covering => covering_line(model.name, report.counts.distinct),
        _ => count_line(model.name, resolved.mode, report.counts.distinct),
    };
    let sets = outcome.server_sets.map(|sets| sets_line(model.name, sets));
    [states].into_iter().chain(sets).collect()
}

/// Records the counts of a complete search.
pub(crate) fn record(finished: &Finished<'_>) -> Result<(), Failure> {
    let file = file()?;
    let text = quorate_text::read(&file, 1 << 20).map_err(|error| {
        let message = format!("{}: {error}; expected the source tree of quorate", file.display());
        Failure::new(Exit::NoInput, message)
    })?;
    write(&file, &lines(finished).iter().fold(text, |text, line| with_line(&text, line)))?;
    note(&format!("counts: recorded in {}", file.display()));
    Ok(())
}

/// Replaces the record of the same model and kind, or adds one at the end.
fn with_line(text: &str, new: &str) -> String {
    let key = |line: &str| line.split_whitespace().take(2).map(str::to_owned).collect::<Vec<_>>();
    let mut lines: Vec<&str> = text.lines().collect();
    match lines.iter().position(|line| key(line) == key(new)) {
        Some(place) => lines[place] = new,
        None => lines.push(new),
    }
    lines.join("\n") + "\n"
}

#[cfg(test)]
mod tests {
    use super::with_line;
    use quorate_models::{Mode, NAMED, count_line, covering_line, product_lines, sets_line};

    #[test]
    fn new_counts_replace_old_ones() {
        let text = "# model, mode, states\nsmoke plain 1\npair plain 3\n";
        let replaced = "# model, mode, states\nsmoke plain 5\npair plain 3\n";
        assert_eq!(with_line(text, "smoke plain 5"), replaced);
        assert_eq!(with_line(text, "smoke fast 5"), format!("{text}smoke fast 5\n"));
    }

    #[test]
    fn recorded_counts_stay_as_they_are() {
        let text = include_str!("../../../../models/checker/counts.txt");
        for model in NAMED {
            let mode = model.bounds.mode(Mode::Fast);
            let mut lines = vec![
                model.recorded(mode).map(|states| count_line(model.name, mode, states)),
                model.recorded_covering().map(|states| covering_line(model.name, states)),
                model.recorded_sets().map(|sets| sets_line(model.name, sets)),
            ];
            let product = model.recorded_product().map(|counts| product_lines(model.name, counts));
            lines.extend(product.into_iter().flatten().map(Some));
            assert!(lines.iter().any(Option::is_some), "{} has no recorded count", model.name);
            lines.iter().flatten().for_each(|line| assert_eq!(with_line(text, line), text));
        }
    }
}
