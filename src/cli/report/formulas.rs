//! Evaluates the formulas of the proofs during a check or a simulation.

use crate::cli::shell::text::grouped;
use quorate_cluster::CollectMap;
use quorate_core::AbstractAction;
use quorate_proofs::evaluate::{Evaluated, Formulas, LONGEST_LOGS};
use serde_json::{Map, Value, json};
use std::sync::Arc;

/// Returns the formulas of the built-in protocol description.
pub(crate) fn prepared() -> Arc<Formulas> {
    Arc::new(Formulas::own().expect("the description was checked when this command was built"))
}

/// Describes the evaluated formulas.
pub(crate) fn in_words(evaluated: &Evaluated) -> String {
    let Evaluated { states, messages, beyond, .. } = *evaluated;
    let microseconds = |nanoseconds: u64| format!("{:.1} us", nanoseconds as f64 / 1e3);
    let mut text = format!(
        "{} abstract actions, {} each; the invariant in {} states, {} each; {} messages",
        grouped(evaluated.steps()),
        microseconds(evaluated.nanoseconds_per_action),
        grouped(states),
        microseconds(evaluated.nanoseconds_per_state),
        grouped(messages),
    );
    if beyond > 0 {
        text.push_str(&format!(
            "; {} actions and messages NOT evaluated, with more than {LONGEST_LOGS} entries or too many terms",
            grouped(beyond)
        ));
    }
    text
}

/// Returns the evaluated formulas as one object.
pub(crate) fn json(evaluated: &Evaluated) -> Value {
    let actions = AbstractAction::NAMES.into_iter().zip(evaluated.actions);
    let actions: Map<String, Value> =
        actions.map(|(name, count)| (name.to_owned(), json!(count))).collect_map();
    json!({
        "actions": actions,
        "states": evaluated.states,
        "messages": evaluated.messages,
        "not_evaluated": evaluated.beyond,
        "nanoseconds_per_action": evaluated.nanoseconds_per_action,
        "nanoseconds_per_state": evaluated.nanoseconds_per_state,
    })
}
