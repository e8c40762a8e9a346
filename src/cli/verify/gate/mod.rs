//! `quorate gate`: judges an edit of the protocol.
//!
//! The crate `quorate-gate` runs the checks and decides the verdict. This module only reads the
//! arguments, and prints. `quorate ci` runs checks of the same kinds, and shares their rows.

pub(crate) mod arguments;
pub(super) mod commands;
mod own_rules;
pub(super) mod progress;
mod report;
pub(super) mod rows;

use crate::cli::report::invariants;
use crate::cli::report::results::row::{Kind, Row, Status};
use crate::cli::report::results::table::Table;
use crate::cli::report::results::{github, print_details};
use crate::cli::shell::allocator::request_huge_pages;
use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::invocation::IN_A_CLONE;
use crate::cli::shell::terminal::{coloured, note, print};
use crate::cli::shell::{interrupt, memory};
use arguments::GateArguments;
use commands::Formulas;
use progress::GateLine;
use quorate_gate::{Event, Judgement, Record};
use report::Report;
use rows::Reporter;

/// The name of the annotations that speak for the whole gate.
const GATE: &str = "gate";

pub(crate) fn run(arguments: &GateArguments, line: &CommandLine) -> Result<Exit, Failure> {
    request_huge_pages(true);
    memory::must_suffice(arguments.threads)?;
    memory::warn_without_limit();
    arguments.results.prepare();

    let properties = arguments.invariants.load_safety()?;
    invariants::warn_of_unchecked(properties.unchecked());
    if !quorate_models::IS_OPTIMISED {
        let remedy = format!("try {IN_A_CLONE}{}", line.arguments());
        note(&format!("this build is not optimised, so it searches much more slowly; {remedy}"));
    }

    let formulas = &Formulas { properties, options: arguments.invariants.option() };
    let judgement = &judge(arguments, formulas)?;
    let mut rows =
        Vec::from_iter(judgement.records.iter().map(|record| row(record, arguments, formulas)));
    rows.extend(Row::unchecked(judgement.properties.unchecked()));

    let report = Report { arguments, line, judgement };
    if let Some(violated) = rows.iter_mut().find(|row| row.property().is_some()) {
        violated.details += &report.meaning_of_violation();
    }
    let (verdict, colour) = report.verdict();
    if arguments.verbose {
        print("\n")?;
    }

    let mut explanation = String::new();
    if let Some(failed) = rows.iter().find(|row| row.kind() == Kind::Failed) {
        print_details(failed)?;
        print(&invariants::left_out(&judgement.properties))?;
    } else {
        explanation = report.explanation();
        print(&format!("{}\n{explanation}", coloured(&verdict, colour)))?;
    }

    arguments.results.save(&rows, &judgement.properties)?;
    github::annotate(&annotations(&rows, &report))?;
    github::summarise(&verdict, &explanation, &rows)?;
    Ok(report.exit())
}

/// Runs the gate, and shows its progress.
fn judge(arguments: &GateArguments, formulas: &Formulas) -> Result<Judgement, Failure> {
    let stopper = interrupt::stopper()?;
    let gate = arguments.gate().properties(&formulas.properties).stopper(stopper.clone());

    let mut table = None;
    if arguments.verbose {
        let width = gate.models().iter().map(|record| record.name().len()).max();
        table = Some(Table::begin(width.unwrap_or(0))?);
    }

    let mut line = GateLine::new(arguments.rounds);
    let mut show = |event: Event<'_>| {
        match (event, &table) {
            (Event::Phase(phase), _) => line.begin(phase),
            (Event::Progress(progress), _) => line.show(&progress),
            (Event::Ended(record), Some(table)) => {
                line.end();
                table.add(&row(record, arguments, formulas))?;
            }
            // A broken rule is worth knowing long before the verdict.
            (Event::OwnRules(rules), _) if arguments.verbose || rules.broken.is_some() => {
                line.end();
                print(&own_rules::row(rules))?;
            }
            (Event::Ended(_) | Event::OwnRules(_), _) => {}
        }
        Ok(())
    };

    let mut printed = Ok(());
    let judgement = gate.run(&mut |event| {
        if let Err(failure) = show(event) {
            printed = Err(failure);
            stopper.interrupt();
        }
    });
    line.end();
    printed.map(|()| judgement)
}

fn row(record: &Record, arguments: &GateArguments, formulas: &Formulas) -> Row {
    rows::row(
        &record.check,
        &record.outcome,
        formulas,
        Reporter::Gate { is_verbose: arguments.verbose },
    )
}

/// Returns the rows that GitHub annotates. Hundreds of checks may be vacuous or unfinished, so each
/// of these kinds gets one row.
fn annotations(rows: &[Row], report: &Report<'_>) -> Vec<Row> {
    let mut annotated =
        Vec::from_iter(rows.iter().filter(|row| row.kind() == Kind::Failed).cloned());

    let vacuous = Status::Vacuous { is_failure: false };
    let lines = rows.iter().filter(|row| row.status == vacuous);
    let lines = String::from_iter(lines.map(|row| format!("{}: {}", row.name, row.details)));
    if !lines.is_empty() {
        annotated.push(Row::new(GATE, vacuous, lines));
    }

    if report.is_incomplete() {
        annotated.push(Row::new(GATE, Status::Undecided, report.verdict().0));
    }
    annotated
}
