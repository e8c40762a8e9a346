//! Decides which argument an update has, if its completion has another one than its invocation.
//!
//! Some clients choose an argument during the operation, and log it in the completion. Others log a
//! result there, such as the previous value. A file cannot show which, so the user has to say it.
//!
//! An update with an unknown outcome is left out if its argument is unknown too. That cannot hide a
//! violation, because such an update need not have taken effect.

use super::completions::{Update, is_nil_or_status, updates};
use super::edn::Edn;
use super::notation::{Argument, Event, LineError};
use super::operations::{Keys, Kind, key_and_value, pair, place_of_keys};

/// What the user has said about the values in the completions of updates.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Completions {
    /// Nothing, so they must agree with the invocations.
    Unspecified,
    /// `--late-arguments`.
    Arguments,
    /// `--results`.
    Results,
}

/// The two ways to resolve a disagreement.
pub(super) const REMEDIES: &str =
    "add --late-arguments if the completion has the argument, or --results if it has a result";

/// Leaves the argument that counts in each invocation, or refuses an `ok` line that disagrees.
pub(super) fn settle(
    events: &mut [Event<'_>],
    kind: Option<Kind>,
    completions: Completions,
) -> Result<(), LineError> {
    if completions == Completions::Results {
        return Ok(());
    }

    let place = place_of_keys(events, kind);
    for Update { invocation, completion } in updates(events) {
        let Ok([invocation, completion]) =
            events.get_disjoint_mut([invocation, completion.unwrap_or(invocation)])
        else {
            if completions == Completions::Arguments {
                leave_out_if_blank(&mut events[invocation], place);
            }
            continue;
        };
        match completion.phase.as_str() {
            "ok" => settle_success(invocation, completion, place, completions)?,
            "info" => settle_unknown(invocation, completion, place, completions),
            _ => {}
        }
    }
    Ok(())
}

fn settle_success<'a>(
    invocation: &mut Event<'a>,
    completion: &Event<'a>,
    place: Keys,
    completions: Completions,
) -> Result<(), LineError> {
    let Some(other) = other_argument(invocation, completion, place) else { return Ok(()) };
    if completions == Completions::Arguments {
        replace_argument(invocation, other, place);
        invocation.may_be_cut = completion.may_be_cut;
        return Ok(());
    }

    let invoked = argument(invocation, place).unwrap_or(&Edn::Nil);
    let reason =
        format!("{other}; expected {invoked}, as on line {}, so {REMEDIES}", invocation.line);
    Err(LineError { line: completion.line, reason })
}

/// Settles an update whose `info` line may have the argument, or an error such as `:timed-out`.
fn settle_unknown<'a>(
    invocation: &mut Event<'a>,
    completion: &Event<'a>,
    place: Keys,
    completions: Completions,
) {
    let invoked = argument(invocation, place).unwrap_or(&Edn::Nil);
    let is_cas = invocation.function == "cas";
    let filled = other_argument(invocation, completion, place)
        .filter(|other| only_fills_nils(invoked, other, is_cas));

    if let Some(filled) = filled {
        let may_be_error = matches!(written(&filled, is_cas), Edn::Key(_));
        if completions == Completions::Arguments {
            replace_argument(invocation, filled, place);
            if may_be_error {
                invocation.argument = Argument::Doubtful;
            }
        } else if !may_be_error {
            // A history that holds without this update holds with either argument.
            invocation.argument = Argument::Missing;
        }
    }
    if completions == Completions::Arguments {
        leave_out_if_blank(invocation, place);
    }
}

/// Leaves out an update that still has nil for the value that it writes.
fn leave_out_if_blank(invocation: &mut Event<'_>, place: Keys) {
    let Some(invoked) = argument(invocation, place) else { return };
    if *written(invoked, invocation.function == "cas") == Edn::Nil {
        invocation.argument = Argument::Missing;
    }
}

/// Returns the argument of an invocation, unless it takes none or lacks its key.
fn argument<'e, 'a>(invocation: &'e Event<'a>, place: Keys) -> Option<&'e Edn<'a>> {
    if !matches!(&*invocation.function, "write" | "put" | "set" | "cas" | "append") {
        return None;
    }
    let value = invocation.value.as_ref().unwrap_or(&Edn::Nil);
    if place == Keys::InValue { pair(value).map(|(_, argument)| argument) } else { Some(value) }
}

fn replace_argument<'a>(invocation: &mut Event<'a>, argument: Edn<'a>, place: Keys) {
    match &mut invocation.value {
        Some(Edn::List(key_and_argument)) if place == Keys::InValue => {
            key_and_argument[1] = argument
        }
        value => *value = Some(argument),
    }
}

/// Returns the argument according to a completion, if that disagrees with its invocation.
fn other_argument<'a>(
    invocation: &Event<'a>,
    completion: &Event<'a>,
    place: Keys,
) -> Option<Edn<'a>> {
    let invoked = argument(invocation, place)?;
    let key = |event| key_and_value(event, place).ok().and_then(|(key, _)| key);
    let value = if place != Keys::InValue || key(completion) == key(invocation) {
        argument(completion, place)?
    } else if invocation.function == "cas" || *invoked == Edn::Nil {
        // Without its key, a value is a result, unless it fills a nil or may be `[OLD NEW]`.
        completion.value.as_ref()?
    } else {
        return None;
    };
    if completion.may_be_cut && invoked.to_string().starts_with(&value.to_string()) {
        return None;
    }

    let choose = |invoked: &Edn<'a>, completed: &Edn<'a>| {
        if is_nil_or_status(completed) { invoked.clone() } else { completed.clone() }
    };
    let other = match invocation.function.as_str() {
        "cas" => {
            let (old, new) = pair(value)?;
            let (invoked_old, invoked_new) = pair(invoked).unwrap_or((&Edn::Nil, &Edn::Nil));
            Edn::List(vec![choose(invoked_old, old), choose(invoked_new, new)])
        }
        "append" if !matches!(value, Edn::Str(_)) => return None,
        _ => choose(invoked, value),
    };
    (other != *invoked).then_some(other)
}

/// Returns whether another argument differs from the invoked one only where that has nil.
fn only_fills_nils(invoked: &Edn<'_>, other: &Edn<'_>, is_cas: bool) -> bool {
    let fits = |invoked: &Edn<'_>, other: &Edn<'_>| *invoked == Edn::Nil || invoked == other;
    match pair(invoked).zip(pair(other)) {
        Some(((old, new), (other_old, other_new))) if is_cas => {
            fits(old, other_old) && fits(new, other_new)
        }
        _ => fits(invoked, other),
    }
}

/// Returns the part of an argument that the update writes.
fn written<'e, 'a>(argument: &'e Edn<'a>, is_cas: bool) -> &'e Edn<'a> {
    match pair(argument) {
        Some((_, new)) if is_cas => new,
        _ => argument,
    }
}
