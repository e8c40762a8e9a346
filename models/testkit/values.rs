//! Compares, encodes and prints the values of a state machine.

use quorate_peers::encoding::{MAX_REQUEST, read_back};
use quorate_peers::forwarding::Wire;
use std::fmt::Debug;

/// The longest text of a value in a failure, in characters.
const SHOWN: usize = 500;

pub(crate) fn shown(value: &impl Debug) -> String {
    let text = format!("{value:?}");
    match text.char_indices().nth(SHOWN) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text,
    }
}

/// Returns whether two values are equal. A value with NaN equals nothing, so its text counts.
pub(crate) fn is_same<T: PartialEq + Debug>(one: &T, other: &T) -> bool {
    #[expect(clippy::eq_op, reason = "NaN differs from itself")]
    let has_nan = || one != one;
    one == other || has_nan() && format!("{one:?}") == format!("{other:?}")
}

/// Returns a command as `write` submits it: decoded, so a skipped field has its default.
pub(crate) fn admit<T: Wire + PartialEq + Debug>(command: &T) -> Result<T, String> {
    let refuse = |error| format!("the command {} {error}", shown(command));
    let (decoded, _) = read_back(command, MAX_REQUEST).map_err(refuse)?;
    // The leader applies this value, and its followers decode it once more.
    survives("command", &decoded, MAX_REQUEST).map(|()| decoded)
}

/// Checks that another server would receive an equal value.
pub(crate) fn survives<T: Wire + PartialEq + Debug>(
    kind: &str,
    value: &T,
    limit: usize,
) -> Result<(), String> {
    match read_back(value, limit) {
        Ok((copy, _)) if is_same(&copy, value) => Ok(()),
        Ok((copy, _)) => Err(format!("the {kind} {} decodes as {}", shown(value), shown(&copy))),
        Err(error) => Err(format!("the {kind} {} {error}", shown(value))),
    }
}
