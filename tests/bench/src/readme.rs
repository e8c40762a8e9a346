//! The text of `models/README.md`, with the purpose, the bounds and the cost of each named model.
//!
//! The models and their recorded counts determine the text, except the introduction and the costs.
//! A test renders the file again with its own introduction and costs, and so finds outdated text.

use crate::checker::differing_flags;
use crate::numbers::{grouped, two_digits};
use quorate_models::{Bounds, Mode, NAMED, Named};
use std::collections::BTreeMap;
use std::fmt::Write;

/// The line between the introduction and the generated text.
pub(crate) const MARKER: &str =
    "<!-- `cargo xtask models` generates the rest from models/checker/named/list.rs. -->";
/// The cell of a number that is not recorded or not measured.
const NONE: &str = "-";
/// The memory of a process without states.
const MIN_MEBIBYTES: f64 = 64.0;

/// The measured cells of a row: the depth and the memory. Both are the same on any machine.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Cost([String; 2]);

/// The units of these cells.
const UNITS: [&str; 2] = ["", " MiB"];

/// The costs of models by name.
pub(crate) type Costs = BTreeMap<String, Cost>;

impl Cost {
    /// Formats a measured cost.
    pub(crate) fn new(depth: Option<u64>, peak_bytes: Option<u64>) -> Cost {
        let memory = |bytes: u64| {
            let mebibytes = bytes as f64 / 1_048_576.0;
            if mebibytes < MIN_MEBIBYTES {
                format!("< {MIN_MEBIBYTES} MiB")
            } else {
                format!("{} MiB", two_digits(mebibytes))
            }
        };
        let cells = [depth.map(grouped), peak_bytes.map(memory)];
        Cost(cells.map(|cell| cell.unwrap_or_else(|| NONE.to_owned())))
    }

    /// Parses the cells of a row.
    fn parse(cells: [&str; 2]) -> Option<Cost> {
        let is_number = |text: &str| {
            let digits = text.trim_start_matches("< ").replace(',', "");
            digits.parse::<f64>().is_ok_and(f64::is_finite)
        };
        let is_valid = |(cell, unit): (&str, &str)| {
            cell == NONE || cell.strip_suffix(unit).is_some_and(is_number)
        };
        cells.into_iter().zip(UNITS).all(is_valid).then(|| Cost(cells.map(String::from)))
    }
}

/// Returns the introduction of a text with the marker.
pub(crate) fn introduction(text: &str) -> Result<&str, String> {
    let end = text.find(MARKER).map(|start| start + MARKER.len());
    let missing = || format!("models/README.md: no line {MARKER:?} after the introduction");
    Ok(&text[..end.ok_or_else(missing)?])
}

/// Returns the costs in a text, except those of models with other counts.
pub(crate) fn costs(text: &str) -> Costs {
    text.lines().filter_map(cost_in).collect()
}

fn cost_in(line: &str) -> Option<(String, Cost)> {
    let cells: Vec<&str> = line.split('|').map(str::trim).collect();
    let ["", name, distinct, greatest, sets, ref measured @ .., ""] = cells[..] else {
        return None;
    };
    let named = NAMED.iter().find(|named| link(named.name) == name)?;
    let is_current = counts(named) == [distinct, greatest, sets];
    let cost = Cost::parse(measured.try_into().ok()?).filter(|_| is_current)?;
    Some((named.name.to_owned(), cost))
}

/// Returns the text with an introduction and costs.
pub(crate) fn render(introduction: &str, costs: &Costs) -> String {
    let mut out = format!(
        "{introduction}\n\n## States and costs\n\n\
         `cargo xtask models` measures this table.\n\n"
    );
    out.push_str(
        "| model | distinct states | stored states | combinations | depth | memory |\n\
         |---|---|---|---|---|---|\n",
    );
    for named in NAMED {
        out.push_str(&row(named, costs.get(named.name)));
    }
    let least = Bounds::LEAST.in_words();
    let _ = write!(
        out,
        "\n## Purpose and bounds\n\nEach model lists the flags that differ from the smallest bounds. \
         The smallest bounds are:\n{least}.\n"
    );
    for named in NAMED {
        out.push_str(&section(named));
    }
    out
}

/// Returns the row of a model in the table.
fn row(named: &Named, cost: Option<&Cost>) -> String {
    let measured = cost.cloned().unwrap_or_else(|| Cost::new(None, None)).0;
    format!("| {} | {} | {} |\n", link(named.name), counts(named).join(" | "), measured.join(" | "))
}

/// Returns the cells with the recorded counts of a model.
fn counts(named: &Named) -> [String; 3] {
    let counts = [recorded(named), named.recorded_covering(), named.recorded_sets()];
    counts.map(|count| count.map_or_else(|| NONE.to_owned(), grouped))
}

/// Returns the section about a model.
fn section(named: &Named) -> String {
    let Named { name, purpose, bounds, .. } = named;
    let flags = differing_flags(bounds, &Bounds::LEAST);
    let flags = if flags.is_empty() { "none".into() } else { format!("`{}`", flags.join(" ")) };
    let (first, rest) = purpose.split_at(1);
    format!("\n### {name}\n\n{}{rest}.\n\n{flags}\n", first.to_uppercase())
}

/// Returns the name of a model as a link to its section.
fn link(name: &str) -> String {
    format!("[{name}](#{name})")
}

/// Returns the recorded number of distinct states of a model in its own mode.
pub(crate) fn recorded(named: &Named) -> Option<u64> {
    named.recorded(named.bounds.mode(Mode::Fast))
}

#[cfg(test)]
mod tests {
    use super::{Cost, Costs, MARKER, costs, introduction, render, row};
    use quorate_models::{Bounds, NAMED, Named};

    const COMMAND: &str = "cargo xtask models";

    const README: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../models/README.md");

    #[test]
    fn the_readme_is_up_to_date() {
        let text = std::fs::read_to_string(README).expect("models/README.md exists");
        let introduction = introduction(&text).expect("a marker after the introduction");
        let now = render(introduction, &costs(&text));
        if std::env::var_os("UPDATE").is_some_and(|value| value == "1") {
            return std::fs::write(README, now).expect("models/README.md can be written");
        }
        let (old, new): (Vec<&str>, Vec<&str>) = (text.lines().collect(), now.lines().collect());
        let differs = |line: &usize| old.get(*line) != new.get(*line);
        let difference = (0..old.len().max(new.len())).find(differs);
        if let Some(line) = difference {
            let [old, new] = [old, new].map(|lines| lines.get(line).copied().unwrap_or_default());
            let line = line + 1;
            panic!("models/README.md:{line}: {old:?}\nexpected {new:?}; run {COMMAND} NAME");
        }
    }

    fn all_measured() -> Costs {
        let peak = Some(4_567 << 20);
        let cost = |named: &Named| (named.name.to_owned(), Cost::new(Some(1_234), peak));
        NAMED.iter().map(cost).collect()
    }

    #[test]
    fn rendered_costs_can_be_read_again() {
        let text = render(MARKER, &all_measured());
        assert_eq!(costs(&text), all_measured());
        assert_eq!(render(introduction(&text).expect("a marker"), &costs(&text)), text);
        assert!(introduction("# Models\n").is_err());
    }

    #[test]
    fn outdated_and_invalid_costs_are_ignored() {
        let cost = Cost::new(None, Some(1 << 20));
        let row = row(&NAMED[0], Some(&cost));
        assert_eq!(costs(&row).len(), 1);
        for count in super::counts(&NAMED[0]) {
            assert!(costs(&row.replacen(&count, "1", 1)).is_empty(), "{count}");
        }
        for (from, to) in [("< 64 MiB", "not measured"), ("| - |", "| deep |")] {
            assert!(row.contains(from) && costs(&row.replace(from, to)).is_empty(), "{row}");
        }
    }

    #[test]
    fn models_without_counts_and_costs_have_a_row() {
        let new = Named { name: "new", bounds: Bounds::LEAST, ..NAMED[0] };
        assert_eq!(row(&new, None), "| [new](#new) | - | - | - | - | - |\n");
        assert!(super::section(&new).ends_with("\n\nnone\n"));
    }

    #[test]
    fn small_costs_are_limits() {
        assert_eq!(Cost::new(Some(7), Some(1 << 20)).0, ["7", "< 64 MiB"]);
    }
}
