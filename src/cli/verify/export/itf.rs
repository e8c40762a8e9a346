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
}

impl Itf {
    pub(super) fn new(name: &str) -> Itf {
        Itf { name: name.to_owned(), variables: Vec::new(), states: String::new(), count: 0 }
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
        let (variables, states) = (json!(self.variables), self.states);
        format!("{{\"#meta\":{meta},\n\"vars\":{variables},\n\"states\":[\n{states}\n]}}\n")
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
