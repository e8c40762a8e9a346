//! Refuses the `ok` line of a `cas` whose value may say that the store did not swap.
//!
//! `ok` means that an operation took effect. Some clients also write it for a `cas` that has answered
//! `false`, `0` or an error. But such a value can also be a previous value, or any field of a
//! response, so the check does not interpret it: **it accepts only the answers that mean success.**

use super::arguments::Completions;
use super::completions::{is_status, updates};
use super::edn::Edn;
use super::notation::{Event, LineError};
use super::operations::{Keys, Kind, key_and_value, pair, place_of_keys};

/// Refuses the first `cas` that completes with `ok`, and with an answer that may say no.
pub(super) fn must_be_logged_as_failures(
    events: &[Event<'_>],
    kind: Option<Kind>,
    completions: Completions,
) -> Result<(), LineError> {
    let place = place_of_keys(events, kind);
    for update in updates(events) {
        let invocation = &events[update.invocation];
        let Some(completion) = update.completion.map(|index| &events[index]) else { continue };
        if completion.function != "cas" || completion.phase != "ok" {
            continue;
        }

        let Ok((_, argument)) = key_and_value(invocation, place) else { continue };
        let Some(answer) = answer(invocation, completion, place) else { continue };
        let argument = argument.unwrap_or(&Edn::Nil);
        let is_result = completions == Completions::Results;

        let remedy = if has_unexplained_false(answer, argument, is_result) {
            ""
        } else if !is_result && !means_success(answer) {
            "; if each cas with the type ok has swapped, add --results"
        } else {
            continue;
        };
        let reason = format!(
            "a cas with the type ok and the answer {answer}; expected the type fail if it was \
             refused, or else its [OLD NEW]{remedy}"
        );
        return Err(LineError { line: completion.line, reason });
    }
    Ok(())
}

/// Returns the value of a completion without its key, which it need not repeat.
fn answer<'a>(
    invocation: &'a Event<'a>,
    completion: &'a Event<'a>,
    place: Keys,
) -> Option<&'a Edn<'a>> {
    match (key_and_value(invocation, place), key_and_value(completion, place)) {
        (Ok((invoked_key, _)), Ok((key, value))) if key == invoked_key => value,
        _ => completion.value.as_ref(),
    }
}

/// Returns whether an answer is nil, a pair, a revision, or has a status.
fn means_success(answer: &Edn<'_>) -> bool {
    *answer == Edn::Nil || pair(answer).is_some() || is_positive(answer) || has(answer, is_status)
}

fn is_positive(value: &Edn<'_>) -> bool {
    let Edn::Atom(text) = value else { return false };
    // EDN marks numbers of any precision with a suffix.
    let number = text.trim_end_matches(['N', 'M']).parse::<f64>();
    number.is_ok_and(|number| number.is_finite() && number > 0.0)
}

/// Returns whether an answer has a `false` that is no part of the argument.
fn has_unexplained_false(answer: &Edn<'_>, argument: &Edn<'_>, is_result: bool) -> bool {
    let (old, new) = pair(argument).unwrap_or((&Edn::Nil, &Edn::Nil));
    // A result may be the value before or after the swap. A bare `false` may also be the outcome.
    if is_result && (answer == old || answer == new) && !is_false(answer) {
        return false;
    }

    let Some((first, second)) = pair(answer) else { return has(answer, is_false) };
    let is_unexplained = |(part, invoked): (&Edn<'_>, &Edn<'_>)| {
        // A result fills no nil of the argument.
        let fills_nil = *invoked == Edn::Nil && !is_result;
        has(part, is_false) && part != invoked && !fills_nil
    };
    [(first, old), (second, new)].into_iter().any(is_unexplained)
}

/// Returns whether a value is `false`, in any case and also as a string or a keyword.
fn is_false(value: &Edn<'_>) -> bool {
    let (Edn::Str(word) | Edn::Key(word) | Edn::Atom(word)) = value else { return false };
    word.eq_ignore_ascii_case("false")
}

/// Returns whether a value passes a test, or contains one that does. The keys of maps do not count.
fn has(value: &Edn<'_>, test: fn(&Edn<'_>) -> bool) -> bool {
    match value {
        Edn::List(items) => items.iter().any(|item| has(item, test)),
        Edn::Set(items) => items.iter().any(|item| has(item, test)),
        Edn::Map(fields) => fields.values().any(|field| has(field, test)),
        Edn::Tagged(_, inner) => has(inner, test),
        Edn::Nil | Edn::Str(_) | Edn::Key(_) | Edn::Atom(_) => test(value),
    }
}
