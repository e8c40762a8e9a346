//! Pairs each update with its completion, and refuses an `ok` line that names another key.
//!
//! An `ok` line may repeat the key, or have only a result. In a field of its own, a key is never
//! ambiguous. But the value `[KEY VALUE]` looks like a result with two parts, so it counts as a key
//! only if the history shows that.

use super::edn::Edn;
use super::notation::{Event, LineError};
use super::operations::{Keys, Kind, key_and_value, must_be_same_key, pair, place_of_keys};
use std::collections::{BTreeMap, BTreeSet};
use std::mem::discriminant;

/// The values that report a success, in any case and also as a string or a keyword.
const STATUSES: [&str; 2] = ["ok", "true"];

/// The indices of the events of an operation that changes a key.
pub(super) struct Update {
    pub(super) invocation: usize,
    /// `None` if the history ends first.
    pub(super) completion: Option<usize>,
}

/// Pairs the events of the operations that change a key. `operations` reports wrong pairs.
pub(super) fn updates(events: &[Event<'_>]) -> Vec<Update> {
    let mut open = BTreeMap::new();
    let mut updates = Vec::new();
    for (index, event) in events.iter().enumerate() {
        if event.phase == "invoke" {
            open.insert(&event.process, index);
        } else if let Some(invocation) = open.remove(&event.process)
            && event.function == events[invocation].function
        {
            updates.push(Update { invocation, completion: Some(index) });
        }
    }
    updates.extend(open.into_values().map(|invocation| Update { invocation, completion: None }));

    updates.retain(|update| !matches!(&*events[update.invocation].function, "read" | "get"));
    updates
}

/// Refuses an update whose `ok` line names another key than its invocation.
pub(super) fn must_keep_keys(events: &[Event<'_>], kind: Option<Kind>) -> Result<(), LineError> {
    let place = place_of_keys(events, kind);
    let mut functions_with_keys = BTreeSet::new();
    let mut mismatches = Vec::new();
    for update in updates(events) {
        let invocation = &events[update.invocation];
        let completion = update.completion.map(|index| &events[index]);
        let Some(completion) = completion.filter(|event| event.phase == "ok") else { continue };
        let Ok((Some(key), argument)) = key_and_value(invocation, place) else { continue };
        let Ok((ok_key, value)) = key_and_value(completion, place) else { continue };
        let has_no_key = match place {
            Keys::InValue => is_result(invocation, completion, argument),
            // Some languages write an empty string for a field that is not set.
            _ => matches!(&completion.key, Some(Edn::Str(key)) if key.is_empty()),
        };
        if has_no_key {
            continue;
        }

        match must_be_same_key(ok_key, &key, invocation.line) {
            Ok(()) => _ = functions_with_keys.insert(&completion.function),
            Err(reason) => {
                let fills_nil = argument == Some(&Edn::Nil) && invocation.function != "delete";
                let is_certain = place == Keys::InField || value == argument || fills_nil;
                mismatches.push((completion, reason, is_certain));
            }
        }
    }

    for (completion, reason, is_certain) in mismatches {
        if is_certain || functions_with_keys.contains(&completion.function) {
            return Err(LineError { line: completion.line, reason });
        }
    }
    Ok(())
}

/// Returns whether the pair of an `ok` line has no key: it is the bare `[OLD NEW]` of a `cas`, or
/// begins with a status, or with a value of another type than the key.
fn is_result(invocation: &Event<'_>, completion: &Event<'_>, argument: Option<&Edn<'_>>) -> bool {
    let value = completion.value.as_ref();
    let pairs = invocation.value.as_ref().and_then(pair).zip(value.and_then(pair));
    let Some(((key, _), (first, _))) = pairs else { return true };
    value == argument || is_nil_or_status(first) || discriminant(first) != discriminant(key)
}

pub(super) fn is_nil_or_status(value: &Edn<'_>) -> bool {
    *value == Edn::Nil || is_status(value)
}

pub(super) fn is_status(value: &Edn<'_>) -> bool {
    let (Edn::Str(word) | Edn::Key(word) | Edn::Atom(word)) = value else { return false };
    STATUSES.iter().any(|status| word.eq_ignore_ascii_case(status))
}
