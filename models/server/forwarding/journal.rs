//! The replicated state machine, which shows each effect and the request of each reply.

use crate::bounds::RequestNumber;
use quorate_core::Index;
use quorate_peers::forwarding::{PacketOf, Requests, SessionCommand, SessionReply, Sessions};
use quorate_runtime::StateMachine;

/// A write of no client, which leaves no trace in the journal.
pub(crate) const UNRECORDED: RequestNumber = RequestNumber::MAX;

/// The writes in the order of their effects.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Journal(pub(crate) Vec<RequestNumber>);

impl StateMachine for Journal {
    type Command = RequestNumber;
    type Query = RequestNumber;
    /// The request, and the length of the journal after it.
    type Reply = (RequestNumber, u8);

    fn apply(&mut self, _: Index, write: &RequestNumber) -> Self::Reply {
        if *write != UNRECORDED {
            self.0.push(*write);
        }
        self.query(write)
    }

    fn query(&self, read: &RequestNumber) -> Self::Reply {
        (*read, self.0.len() as u8)
    }
}

pub(crate) type Machine = Sessions<Journal>;
pub(crate) type Command = SessionCommand<RequestNumber>;
pub(crate) type Reply = SessionReply<(RequestNumber, u8)>;
pub(crate) type Batch = Requests<Command, RequestNumber>;
pub(crate) type WirePacket = PacketOf<Machine>;

/// One request of a batch.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Request {
    Write(Command),
    Read(RequestNumber),
}

impl Request {
    pub(crate) fn all_of(batch: &Batch) -> Vec<Request> {
        match batch {
            Requests::Writes(writes) => writes.iter().cloned().map(Request::Write).collect(),
            Requests::Reads(reads) => reads.iter().copied().map(Request::Read).collect(),
        }
    }

    /// Returns its number, unless it registers a session.
    pub(crate) fn number(&self) -> Option<RequestNumber> {
        match self {
            Request::Write(Command::Once(_, number) | Command::Always(number))
            | Request::Read(number) => Some(*number),
            Request::Write(Command::Register | Command::RegisterClient) => None,
        }
    }
}
