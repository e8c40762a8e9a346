//! `quorate history`: checks that a client history in one of Jepsen's notations is linearizable.
//!
//! `notation` reads the events of a file, with `edn` and `number`. `late_arguments` completes them,
//! and `operations` pairs them. On each key of the `register`, `sources` refutes what it can at
//! once, and `search` looks for an order. `report` explains the verdict.

mod completions;
mod edn;
mod late_arguments;
mod notation;
mod number;
mod operations;
mod register;
mod report;
mod search;
mod sources;

use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::terminal::{print, print_json};
use crate::cli::shell::text_file::TextFile;
use crate::cli::shell::values::{self, Expected, Format, one_of};
use notation::{Event, LineError};
use operations::{Kind, Operations, must_be_registers};
use quorate_linearizability::BUDGET;
use register::Value;
use report::Report;
use search::{Outcome, Refuted};
use std::path::PathBuf;
use std::time::Instant;

const HISTORY: TextFile =
    TextFile { what: "a history", remedy: "quorate help history", max_bytes: 256 << 20 };

/// Check that a Jepsen history of a register or a key-value store is linearizable
#[derive(clap::Args)]
#[command(after_help = "\
Each operation is an invocation, and later ok, fail or info, in one of these notations:
  {:process 0, :type :invoke, :f :write, :value 3}
  {\"process\": 0, \"type\": \"invoke\", \"f\": \"write\", \"value\": 3}
  INFO jepsen.util - 0 :invoke :write 3
The functions are read or get, write or put, cas, append and delete.
A key is the field `key`, or the first part of a value [KEY VALUE].")]
pub(crate) struct HistoryArguments {
    /// History as EDN, as JSON, or as Jepsen's log
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// One register, or one for each key [default: kv if the operations have keys]
    #[arg(long, value_parser = one_of([("register", Kind::Register), ("kv", Kind::KeyValue)]))]
    object: Option<Kind>,
    /// Value before the first write, in EDN [default: no value]
    #[arg(long, value_name = "VALUE", value_parser = initial, allow_negative_numbers = true)]
    initial: Option<Value>,
    /// Give up on a key after placing this many operations in an order, at least 1
    #[arg(long, value_name = "N", value_parser = values::number::<u64>(1..=u64::MAX, BUDGET), default_value_t = BUDGET)]
    budget: u64,
    /// Output format
    #[arg(long, value_parser = values::format(), default_value = "human")]
    format: Format,
}

fn initial(text: &str) -> Result<Value, Expected> {
    let expected = || Expected::new("one value in EDN, like 0, nil or '\"text\"'", "");
    notation::value(text).and_then(|value| Value::of(&value).ok()).ok_or_else(expected)
}

pub(crate) fn run(arguments: &HistoryArguments, line: &CommandLine) -> Result<Exit, Failure> {
    let HistoryArguments { file, object, initial, budget, format } = arguments;
    let begun = Instant::now();
    let text = quorate_text::read_replacing(file, HISTORY.max_bytes, edn::UNDECODABLE);
    let text = text.map_err(|error| HISTORY.failure(file, &error))?;
    let refused = |error: LineError| {
        let message = format_args!("{}: {error}; try {}", file.display(), line.help());
        Failure::new(Exit::BadData, message)
    };
    let paired = |events: &[Event<'_>]| Operations::of(events, *object, initial.as_ref());

    let events = notation::events(&text);
    let has_no_event = events.as_ref().map_or_else(|error| error.line == 1, Vec::is_empty);
    if has_no_event {
        // Strings and ignored lines may have zero bytes, so these only explain a failure.
        let checked = quorate_text::must_have_no_zero(text.as_bytes());
        checked.map_err(|error| HISTORY.failure(file, &error))?;
    }

    let mut events = events.map_err(refused)?;
    completions::must_keep_keys(&events, *object).map_err(refused)?;
    late_arguments::fill(&mut events, *object).map_err(refused)?;
    let mut operations = paired(&events).map_err(refused)?;
    let mut outcome = search::check(&operations.keys, &operations.initial, *budget);
    if let (Outcome::Refuted(_), [earlier @ .., last]) = (&outcome, &events[..]) {
        // A violation must not depend on a value that may be cut short.
        if last.may_be_cut {
            operations = paired(earlier).map_err(refused)?;
            outcome = search::check(&operations.keys, &operations.initial, *budget);
        }
        let has_cut_argument = earlier.iter().any(|event| event.may_be_cut);
        if has_cut_argument || !matches!(outcome, Outcome::Refuted(_)) {
            let reason =
                "a value that may be cut short; expected a line end, so add one or remove the line";
            return Err(refused(LineError { line: last.line, reason: reason.into() }));
        }
        let whole = if last.may_be_cut { earlier } else { &events };
        must_be_registers(whole, *object, &operations.initial).map_err(refused)?;
    }
    if let Outcome::Refuted(refuted) = &outcome {
        must_be_certain(refuted, &operations).map_err(refused)?;
    }
    let elapsed = begun.elapsed();
    let report = Report { operations: &operations, outcome, budget: *budget, elapsed };
    match format {
        Format::Human => print(&report.text())?,
        Format::Json => print_json(&report.json())?,
    }
    Ok(report.verdict().1)
}

/// Refuses a violation that the unknown argument of an earlier update could explain.
fn must_be_certain(refuted: &Refuted<'_>, operations: &Operations) -> Result<(), LineError> {
    let Some(&line) = operations.doubts.get(refuted.key) else { return Ok(()) };
    if refuted.unexplained.completed.is_some_and(|completed| completed.line < line) {
        return Ok(());
    }
    let reason = "an update without its argument, on which the verdict depends; expected the argument \
                  in the invocation, so let the client log it there; for a write of nil, use delete";
    Err(LineError { line, reason: reason.into() })
}
