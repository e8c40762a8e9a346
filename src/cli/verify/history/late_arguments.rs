//! Completes the invocations of clients that choose an argument during the operation.
//!
//! Such a client logs nil in the invocation, or in a part of a `cas`, and the argument on the `ok`
//! line. Other clients log a status or a result there, and their nil is a real write of nil. So only
//! a nil is replaced, and only if nothing in the history shows that the `ok` lines of its function
//! have another meaning.

use super::completions::{Success, is_nil_or_status, successful_updates};
use super::edn::Edn;
use super::notation::{Event, LineError};
use super::operations::{Kind, key_and_value, must_be_same_key, pair, place_of_keys};
use std::collections::BTreeSet;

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
        if invocation.function == "delete" {
            continue;
        }
        let Ok((Some(key), argument)) = key_and_value(invocation, place) else { continue };
        let (ok_key, value) = key_and_value(&events[success.completion], place).unwrap_or_default();
        match argument {
            None | Some(Edn::Nil) if value.is_none_or(is_nil_or_status) => {}
            None | Some(Edn::Nil) => {
                candidates.push((success, must_be_same_key(ok_key, &key, invocation.line)));
            }
            Some(_) if argument == value => {}
            Some(argument) if invocation.function == "cas" && fills_pair(argument, value) => {
                candidates.push((success, must_be_same_key(ok_key, &key, invocation.line)));
            }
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

/// Returns whether the `ok` line of a `cas` differs from its argument only by filling a nil.
fn fills_pair(argument: &Edn<'_>, value: Option<&Edn<'_>>) -> bool {
    let Some(((old, new), (ok_old, ok_new))) = pair(argument).zip(value.and_then(pair)) else {
        return false;
    };
    let fits = |invoked: &Edn<'_>, completed: &Edn<'_>| {
        invoked == completed || (*invoked == Edn::Nil && !is_nil_or_status(completed))
    };
    fits(old, ok_old) && fits(new, ok_new)
}
