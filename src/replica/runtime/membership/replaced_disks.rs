//! **The promise: the core gets no message from a member whose disk was replaced.** This is the only
//! rule of the runtime on which the safety of Raft depends.
//!
//! A server with a new disk has forgotten its votes and its entries [Ongaro14 §3.8]. Under its old
//! id, it could vote twice in a term, or help to elect a leader that lacks a committed entry. The
//! core cannot notice that, because its messages name only their sender.
//!
//! So each log has a random identity, which the membership records, and the transport delivers each
//! message with that of its sender. A transport may refuse such a server at its handshake too. But
//! the membership can change while a connection is open, so the driver checks each message.
//!
//! An older copy of the same log has the same identity. This rule does not detect it, but a leader
//! reports it as a problem if the copy lacks entries that were acknowledged.

use crate::interface::transport::Delivery;
use quorate_core::Membership;

/// Returns whether a message comes from another log than the one that is listed for its sender. A
/// sender that is not listed may know a newer membership, so its messages pass.
pub(crate) fn is_from_replaced_disk<C>(membership: &Membership, delivery: &Delivery<C>) -> bool {
    let listed = membership.member(delivery.message.from);
    listed.is_some_and(|member| member.log != delivery.origin.log)
}
