//! Reports the verdict on a history, with the lines of its file.

use super::operations::{Kind, Operations};
use super::register::{Function, Operation, Value};
use super::search::{Outcome, Refuted};
use crate::cli::shell::escape;
use crate::cli::shell::exit::Exit;
use crate::cli::shell::terminal::{Colour, coloured};
use crate::cli::shell::text::{count, grouped, labelled, seconds, wrapped};
use serde_json::json;
use std::time::Duration;

/// The maximum number of operations or keys in a list.
const LISTED: usize = 8;

/// The maximum number of characters of a value.
const SHOWN: usize = 60;

/// A checked history.
pub(super) struct Report<'a> {
    pub(super) operations: &'a Operations,
    pub(super) outcome: Outcome<'a>,
    pub(super) budget: u64,
    pub(super) elapsed: Duration,
}

impl Report<'_> {
    /// Returns the machine-readable verdict and the exit code.
    pub(super) fn verdict(&self) -> (&'static str, Exit) {
        match self.outcome {
            Outcome::Refuted(_) => ("violated", Exit::Violated),
            Outcome::Undecided(_) => ("incomplete", Exit::Incomplete),
            Outcome::Linearizable if !self.operations.has_observation() => {
                ("vacuous", Exit::Violated)
            }
            Outcome::Linearizable => ("holds", Exit::Holds),
        }
    }

    pub(super) fn text(&self) -> String {
        let Operations { kind, keys, invoked, succeeded, failed, .. } = self.operations;
        let verdict = |text: &str, colour| coloured(&wrapped(text, 2), colour);
        let mut out = match &self.outcome {
            Outcome::Linearizable if !self.operations.has_observation() => {
                verdict("VACUOUS: no read and no cas has succeeded", Colour::Red)
                    + &line("next", "let the test end with a read")
            }
            Outcome::Linearizable => verdict("HOLDS: the history is linearizable", Colour::Green),
            Outcome::Refuted(refuted) => {
                let text = format!("VIOLATED Linearizability: {}", self.why(refuted));
                verdict(&text, Colour::Red) + &self.explanation(refuted)
            }
            Outcome::Undecided(keys) => {
                let (budget, keys) = (grouped(self.budget), self.on_keys(keys));
                let text = format!("INCOMPLETE: no verdict{keys} within a budget of {budget}");
                verdict(&text, Colour::Yellow)
                    + &line("next", "a larger --budget, or a shorter history")
            }
        };
        let object = match kind {
            Kind::Register => "a register".to_owned(),
            Kind::KeyValue => format!("a key-value store with {}", count(keys.len(), "key")),
        };
        out += &line(
            "object",
            &format!("{object}, initially {}", abridged(&self.operations.initial, 0)),
        );
        let [ok, failed, unknown] =
            [*succeeded, *failed, self.unknown()].map(|number| grouped(number as u64));
        let invoked = count(*invoked, "operation");
        out += &line("history", &format!("{invoked}: {ok} ok, {failed} failed, {unknown} unknown"));
        out + &line("took", &seconds(self.elapsed))
    }

    pub(super) fn json(&self) -> serde_json::Value {
        let Operations { kind, keys, succeeded, failed, .. } = self.operations;
        let lines = |operations: &[&Operation]| -> Vec<usize> {
            operations.iter().map(|operation| operation.invoked.line).collect()
        };
        let (violation, undecided) = match &self.outcome {
            Outcome::Linearizable => (None, Vec::new()),
            Outcome::Undecided(keys) => (None, keys.iter().map(ToString::to_string).collect()),
            Outcome::Refuted(refuted) => {
                let violation = json!({
                    "why": self.why(refuted),
                    "key": refuted.key.to_string(),
                    "line": refuted.unexplained.invoked.line,
                    "order": lines(&refuted.order),
                    "open": lines(&refuted.open),
                });
                (Some(violation), Vec::new())
            }
        };
        json!({
            "verdict": self.verdict().0,
            "object": if *kind == Kind::Register { "register" } else { "kv" },
            "keys": keys.len(),
            "ok": succeeded,
            "failed": failed,
            "unknown": self.unknown(),
            "undecided": undecided,
            "seconds": self.elapsed.as_secs_f64(),
            "violation": violation,
        })
    }

    const fn unknown(&self) -> usize {
        self.operations.invoked - self.operations.succeeded - self.operations.failed
    }

    fn on_keys(&self, keys: &[&Value]) -> String {
        let names: Vec<String> = keys.iter().take(LISTED).map(|key| abridged(key, 0)).collect();
        match keys.len() {
            _ if self.operations.kind == Kind::Register => String::new(),
            1 => format!(" on key {}", names[0]),
            ..=LISTED => format!(" on the keys {}", names.join(", ")),
            all => format!(" on the keys {} and {} more", names.join(", "), all - LISTED),
        }
    }

    fn why(&self, Refuted { key, unexplained, .. }: &Refuted<'_>) -> String {
        let line = unexplained.completed.unwrap_or(unexplained.invoked).line;
        format!("no order of the operations{} explains line {line}", self.on_keys(&[key]))
    }

    /// Describes the order that gets furthest, and the operation at which it ends.
    fn explanation(
        &self,
        Refuted { unexplained, order, open, direct, .. }: &Refuted<'_>,
    ) -> String {
        let mut register = self.operations.initial.clone();
        for operation in order {
            operation.function.apply(&mut register);
        }
        // Long values are shown from where they begin to differ.
        let equal = unexplained.function.observed().map_or(0, |observed| {
            let (one, other) = (observed.to_string(), register.to_string());
            one.chars().zip(other.chars()).take_while(|(a, b)| a == b).count()
        });
        let earlier = order.len().saturating_sub(LISTED);
        let mut steps: Vec<String> = order[earlier..].iter().map(|one| row(one, 0)).collect();
        if earlier > 0 {
            steps.insert(0, format!("{}, and then", count(earlier, "operation")));
        }
        let mut others: Vec<String> = open.iter().take(LISTED).map(|one| row(one, 0)).collect();
        others.extend((open.len() > LISTED).then(|| format!("and {} more", open.len() - LISTED)));
        let mut out = list("best order", &steps);
        let after = direct.as_ref().and_then(|direct| direct.after);
        if direct.is_some() {
            out += &list("after", after.map(|one| row(one, 0)).as_slice());
            out += &list("read", &[row(unexplained, 0)]);
            out += &line("but", "no write can have left this value at that time");
        } else {
            out += &line("leaves", &abridged(&register, equal));
            out += &list("but", &[row(unexplained, equal)]);
        }
        out += &list("concurrent", &others);
        let has_written = order.iter().any(|one| !matches!(one.function, Function::Read(_)));
        if !has_written && after.is_none() && unexplained.function.observed().is_some() {
            out += &line("hint", "if the object began with a value, name it with --initial");
        }
        out
    }
}

fn line(label: &str, text: &str) -> String {
    labelled(label, 10, text)
}

/// Returns rows with one label. They are not wrapped, because spaces belong to values.
fn list(label: &str, rows: &[String]) -> String {
    let labels = std::iter::once(label).chain(std::iter::repeat(""));
    labels.zip(rows).map(|(label, row)| format!("  {label:10} {row}\n")).collect()
}

/// Describes an operation. A long value that it observes is shown around a character.
fn row(Operation { process, function, invoked, completed }: &Operation, around: usize) -> String {
    let (lines, outcome) = match completed {
        Some(completed) => (format!("lines {}-{}", invoked.line, completed.line), ""),
        None => (format!("line {}", invoked.line), ", outcome unknown"),
    };
    let does = match function {
        Function::Read(value) => format!("reads {}", abridged(value, around)),
        Function::Write(value) => format!("writes {}", abridged(value, 0)),
        Function::Cas { old, new } => {
            format!("replaces {} by {}", abridged(old, around), abridged(new, 0))
        }
        Function::Append(suffix) => {
            format!("appends {}", abridged(&Value::Text(suffix.clone()), 0))
        }
    };
    escape::line(&format!("{lines:15} process {process} {does}{outcome}"))
}

/// Returns a value, or the part of a long one that is around a character.
fn abridged(value: &Value, around: usize) -> String {
    let characters: Vec<char> = value.to_string().chars().collect();
    let from = if characters.len() > SHOWN { around.saturating_sub(SHOWN / 3) } else { 0 };
    let to = characters.len().min(from + SHOWN);
    let dots = |is_cut| if is_cut { "..." } else { "" };
    format!(
        "{}{}{}",
        dots(from > 0),
        String::from_iter(&characters[from..to]),
        dots(to < characters.len())
    )
}
