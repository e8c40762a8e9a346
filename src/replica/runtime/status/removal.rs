//! Explains why a server can no longer be a member.
//!
//! A membership records only the greatest id so far, and retires all smaller ids that it does not
//! list. So the cluster cannot tell a removed server from one whose id was skipped. Only the
//! server's own log can show that it was a member.

use crate::status::Status;
use quorate_core::Index;

/// Returns a sentence for the operator of a server whose id is retired, or `None` for any other.
#[doc(hidden)]
pub fn describe_removal(status: &Status) -> Option<String> {
    let id = status.id;
    let index = status.removed?;
    // A server gets its first entry as a member. An initial member is listed without one.
    let was_member =
        status.last_index > Index::ZERO || status.cluster.membership.configuration.has_member(id);
    Some(if was_member {
        format!("{id} was removed, see the configuration at index {index}")
    } else {
        format!(
            "{id} is not a member, and cannot be added because ids must increase, see the \
             configuration at index {index}; start it with a new log and an id greater than all \
             earlier ones"
        )
    })
}
