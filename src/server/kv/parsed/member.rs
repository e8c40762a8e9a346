//! The parsed commands for membership changes and leadership transfers.

/// An operator's request for a membership change or a leadership transfer. Servers are named by
/// their ids.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum MemberCommand {
    /// Adds a learner at this peer address.
    Add(u32, String),
    /// Promotes a learner to a voter.
    Promote(u32),
    /// Replaces the first server with the second one, at this peer address.
    Replace(u32, u32, String),
    /// Removes a server.
    Remove(u32),
    /// Changes a server's peer address.
    Move(u32, String),
    /// Transfers leadership to this server, or to any other server if there is none.
    Transfer(Option<u32>),
}
