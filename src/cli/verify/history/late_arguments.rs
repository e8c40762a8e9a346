//! Completes the invocations of clients that choose an argument during the operation.
//!
//! Such a client logs nil in the invocation, and the argument on the `ok` line. Other clients log a
//! status or a result there, and their nil is a real write of nil. So only a nil is replaced, and
//! only if nothing in the history shows that the `ok` lines of its function have another meaning.

use super::edn::Edn;
use super::notation::{Event, LineError};
use super::operations::{Kind, key_and_value, must_be_same_key, place_of_keys};
use std::collections::{BTreeMap, BTreeSet};

/// The values that report a success, in any case and also as a string or a keyword.
const STATUSES: [&str; 2] = ["ok", "true"];

/// The indices of the two events of a successful operation.
struct Success {
    invocation: usize,
    completion: usize,
}

/// Replaces the nil of each such invocation by the value of its `ok` line.
pub(super) fn fill(events: &mut [Event<'_>], kind: Option<Kind>) -> Result<(), LineError> {
    for Success { invocation, completion } in with_late_argument(events, kind)? {
        let value = events[completion].value.clone();
        events[invocation].value = value;
        events[invocation].may_be_cut = events[completion].may_be_cut;
    }
    Ok(())
}

/// Returns the operations whose argument stands only on the `ok` line.
fn with_late_argument(events: &[Event<'_>], kind: Option<Kind>) -> Result<Vec<Success>, LineError> {
    let place = place_of_keys(events, kind);
    let mut candidates = Vec::new();
    let mut functions_with_results = BTreeSet::new();
    for success in successful_updates(events) {
        let invocation = &events[success.invocation];
        let Ok((Some(key), argument)) = key_and_value(invocation, place) else { continue };
        let (ok_key, value) = key_and_value(&events[success.completion], place).unwrap_or_default();
        match argument {
            None | Some(Edn::Nil) if value.is_none_or(is_nil_or_status) => {}
            None | Some(Edn::Nil) => {
                candidates.push((success, must_be_same_key(ok_key, &key, invocation.line)));
            }
            Some(_) if argument == value => {}
            // The line has a result, such as a revision, or the previous value, which may be nil.
            Some(_) => {
                functions_with_results.insert(&invocation.function);
            }
        }
    }

    let mut late = Vec::new();
    for (success, same_key) in candidates {
        let completion = &events[success.completion];
        if !functions_with_results.contains(&completion.function) {
            same_key.map_err(|reason| LineError { line: completion.line, reason })?;
            late.push(success);
        }
    }
    Ok(late)
}

/// Pairs the events of the operations that take an argument. `operations` reports wrong pairs.
fn successful_updates(events: &[Event<'_>]) -> Vec<Success> {
    let mut open = BTreeMap::new();
    let mut successes = Vec::new();
    for (index, event) in events.iter().enumerate() {
        if event.phase == "invoke" {
            open.insert(&event.process, index);
        } else if let Some(invocation) = open.remove(&event.process)
            && event.phase == "ok"
            && event.function == events[invocation].function
            && !matches!(event.function.as_str(), "read" | "get" | "delete")
        {
            successes.push(Success { invocation, completion: index });
        }
    }
    successes
}

fn is_nil_or_status(value: &Edn<'_>) -> bool {
    match value {
        Edn::Nil => true,
        Edn::Str(word) | Edn::Key(word) | Edn::Atom(word) => {
            STATUSES.iter().any(|status| word.eq_ignore_ascii_case(status))
        }
        _ => false,
    }
}
