//! Reads why a connection was refused. Peers of all releases, and the released [`Event`], tell that
//! only as text.

use crate::handshake::Refusal;
use crate::message::UNDECODABLE;
use crate::network::Event;
use quorate_core::ServerId;

/// A cause of a refused connection on which a server acts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RefusalCause {
    /// This server cannot decode a packet of that peer.
    Undecodable(ServerId),
    /// The cluster lists another log for this server.
    OtherLog,
}

impl RefusalCause {
    /// Returns the cause of an event at the server `me`, if it is one of these.
    pub fn of(event: &Event, me: ServerId) -> Option<RefusalCause> {
        if let Event::Ended { peer, why } = event
            && why.strip_prefix("refused: ").is_some_and(|why| why.starts_with(UNDECODABLE))
        {
            return Some(RefusalCause::Undecodable(*peer));
        }
        let other_log = Refusal::OtherLog(me).to_string();
        event.to_string().contains(&other_log).then_some(RefusalCause::OtherLog)
    }
}
