//! Writes a run in the Informal Trace Format (ITF), with the variables of the TLA+ subset.
//!
//! Our own fields of `#meta` are strings, because the crate `itf` accepts no other values there.

use super::step::Step;
use quorate_cluster::{CollectMap, Server};
use quorate_formula::{Value, View};
use quorate_specification::Violation;
use serde_json::{Value as Json, json};
use std::fmt::Write;

const SPECIFICATION: &str = "https://apalache-mc.org/docs/adr/015adr-trace.html";

/// A trace without its end.
pub(super) struct Itf {
    name: String,
    variables: Vec<&'static str>,
    /// The states, one on each line.
    states: String,
    count: usize,
    /// The index of the state at the line `loop` of a scenario.
    loop_start: Option<usize>,
    /// The index of the state at its line `repeat`.
    loop_end: Option<usize>,
}

impl Itf {
    pub(super) fn new(name: &str) -> Itf {
        Itf {
            name: name.to_owned(),
            variables: Vec::new(),
            states: String::new(),
            count: 0,
            loop_start: None,
            loop_end: None,
        }
    }

    /// Notes that a loop begins in the next state.
    pub(super) const fn begin_loop(&mut self) {
        self.loop_start = Some(self.count);
    }

    /// Notes that the loop ends in the next state.
    pub(super) const fn end_loop(&mut self) {
        self.loop_end = Some(self.count);
    }

    pub(super) const fn has_begun_loop(&self) -> bool {
        self.loop_start.is_some()
    }

    /// Adds the state after a step. Returns the length of all states.
    pub(super) fn add(&mut self, step: &Step<'_>) -> usize {
        let servers: Vec<Server> = step.servers.iter().copied().cloned().collect();
        let view = View::new(&servers, &step.history.committed, &step.history.leaders);
        let mut meta = json!({ "index": self.count, "step": step.number.to_string() });
        if let Some(action) = step.action {
            meta["action"] = action.to_string().into();
        }
        let separator = if self.count == 0 { "" } else { ",\n" };
        let _ = write!(self.states, "{separator}{{\"#meta\":{meta}");
        self.variables.clear();
        for (name, value) in view.variables() {
            let _ = write!(self.states, ",\"{name}\":{}", expression(&value));
            self.variables.push(name);
        }
        self.states.push('}');
        self.count += 1;
        self.states.len()
    }

    /// Returns the trace of a run with this verdict.
    pub(super) fn end(self, violation: Option<&Violation>) -> String {
        let mut meta =
            json!({ "format": "ITF", "format-description": SPECIFICATION, "source": self.name });
        let types = View::types().into_iter().map(|(name, of)| (name.to_owned(), json!(of)));
        meta["varTypes"] = Json::Object(types.collect_map());
        if let Some(Violation { property, why }) = violation {
            meta["description"] = format!("violates {property}: {why}").into();
        }

        // In ITF, a loop ends in the last state. So a run that goes on after its loop has none.
        let ends_with_loop = self.loop_end.is_some_and(|end| end + 1 == self.count);
        let lasso = match self.loop_start {
            Some(start) if ends_with_loop => format!("\"loop\":{start},\n"),
            _ => String::new(),
        };

        let (variables, states) = (json!(self.variables), self.states);
        format!("{{\"#meta\":{meta},\n\"vars\":{variables},\n{lasso}\"states\":[\n{states}\n]}}\n")
    }
}

fn expression(value: &Value) -> Json {
    let all = |values: &[Value]| values.iter().map(expression).collect::<Json>();
    match value {
        Value::Bool(truth) => json!(truth),
        Value::Int(number) => json!({ "#bigint": number.to_string() }),
        Value::Set(elements) => json!({ "#set": all(elements) }),
        Value::Seq(items) => all(items),
        Value::Record(fields) => {
            let fields = fields.iter().map(|(name, field)| (name.clone(), expression(field)));
            Json::Object(fields.collect_map())
        }
        Value::Function(pairs) => {
            let pair = |(from, to): &(Value, Value)| json!([expression(from), expression(to)]);
            json!({ "#map": pairs.iter().map(pair).collect::<Json>() })
        }
        Value::Name(name) => json!(name),
        // Servers and Nil are model values, which ITF writes as strings.
        other => json!(other.to_string()),
    }
}
