//! The clients and their requests.

use quorate_core::{Index, Outcome, Reply, RequestId, ServerId};
use std::collections::BTreeMap;

/// A command: the number of the request that proposed it. The protocol never reads commands, so it
/// is enough that they differ.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Command(pub u64);

/// The requests of all clients.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Clients {
    /// The number of requests so far. Their ids count from 1.
    pub issued: u64,
    /// The requests without a reply.
    pub waiting: BTreeMap<RequestId, Waiting>,
}

/// A request without a reply.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Waiting {
    /// The server that received it.
    pub server: ServerId,
    /// The kind of the request.
    pub kind: WaitingKind,
}

/// The kind of a request.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum WaitingKind {
    /// A command to replicate.
    Write,
    /// A linearizable read.
    Read {
        /// The commit index when the read was issued. The reply must reflect all entries up to
        /// there.
        must_see: Index,
    },
}

impl Clients {
    /// Records that the next request has been sent to a server.
    #[doc(hidden)]
    pub fn issue(&mut self, request: RequestId, server: ServerId, kind: WaitingKind) {
        self.issued = self.issued.max(request.0);
        self.waiting.insert(request, Waiting { server, kind });
    }

    /// Records the reply to a request.
    #[doc(hidden)]
    pub fn receive(&mut self, reply: &Reply) {
        self.waiting.remove(&reply.request);
    }

    /// Records that a server has crashed. Its requests will get no reply.
    #[doc(hidden)]
    pub fn forget_server(&mut self, server: ServerId) {
        self.waiting.retain(|_, waiting| waiting.server != server);
    }
}

impl WaitingKind {
    /// Returns whether a request of this kind can have this outcome.
    pub const fn can_end_in(self, outcome: &Outcome) -> bool {
        match self {
            WaitingKind::Write => matches!(
                outcome,
                Outcome::Written(_) | Outcome::NotLeader(_) | Outcome::Busy | Outcome::Unknown
            ),
            WaitingKind::Read { .. } => {
                matches!(outcome, Outcome::Readable(_) | Outcome::Busy | Outcome::ReadFailed(_))
            }
        }
    }
}
