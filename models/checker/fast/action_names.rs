//! Stable names for actions, which are the same in every process.
//!
//! A process numbers messages in the order in which it meets them. So a name cannot contain this
//! number. It contains the place of the message among those in flight, in the order of their
//! hashes. Most names are below 128, and take one byte in a path.

use super::part_tables::PartTables;
use super::state::{FastAction, FastState, is_delivery};
use quorate_cluster::ActionKind;
use smallvec::SmallVec;

const KINDS: u32 = ActionKind::COUNT as u32;

/// Returns the name of an action in a state.
pub(super) fn name(parts: &PartTables, state: &FastState, action: FastAction) -> u32 {
    let FastAction { kind, place, argument } = action;
    let number = if is_delivery(kind) {
        let own = parts.message_hash(action.message());
        state.messages.iter().filter(|other| parts.message_hash(**other) < own).count() as u32
    } else {
        argument * u32::from(state.server_count) + u32::from(place)
    };
    number * KINDS + kind as u32
}

/// Returns the action with a name in a state.
pub(super) fn action(parts: &PartTables, state: &FastState, name: u32) -> Option<FastAction> {
    let kind = ActionKind::all().nth((name % KINDS) as usize)?;
    let number = name / KINDS;
    if !is_delivery(kind) {
        let servers = u32::from(state.server_count);
        return Some(FastAction {
            kind,
            place: (number % servers) as u8,
            argument: number / servers,
        });
    }

    let hashes: SmallVec<u64, 16> =
        state.messages.iter().map(|message| parts.message_hash(*message)).collect();
    let smaller = |own: &u64| hashes.iter().filter(|other| *other < own).count();
    let place = hashes.iter().position(|hash| smaller(hash) == number as usize)?;
    let message = state.messages[place];
    Some(FastAction::arrival(kind, parts.endpoints.receiver(message), message))
}
