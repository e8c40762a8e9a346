//! The packets that servers exchange: protocol messages, forwarded requests and their results.

use crate::forwarding::error::RouteResult;
use crate::forwarding::request_error::RequestResult;
use crate::message::{MessageKind, Overtaking, PeerMessage};
use crate::replicated::Wire;
use crate::rewrite;
use quorate_core::{Envelope, ServerId};
use quorate_runtime::{Operation, ReplySink, Request, StateMachine};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A message between two servers that replicate commands `C`, answer queries `Q` and return
/// replies `R`.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Packet<C, Q, R> {
    /// A message of the protocol.
    Protocol(Envelope<C>),
    /// Requests of a client, for the leader.
    Forward {
        /// The server to which the client is connected.
        from: ServerId,
        /// The leader.
        to: ServerId,
        /// The id of the batch.
        batch: BatchId,
        /// The requests.
        requests: Requests<C, Q>,
    },
    /// Results of a forwarded batch, in the order of its requests.
    Results {
        /// The server that has executed the requests.
        from: ServerId,
        /// The server to which the client is connected.
        to: ServerId,
        /// The id of the batch.
        batch: BatchId,
        /// The position of the first of these results in the batch.
        first: usize,
        /// The results.
        results: Vec<RequestResult<R>>,
    },
}

/// What a [`Packet`] means. `wire` converts between the two.
pub(crate) enum Incoming<C, Q, R> {
    /// A message of the protocol.
    Protocol(Envelope<C>),
    /// Requests of a client, and the memory that their server has reserved for the replies.
    Requests { header: Header, requests: Requests<C, Q>, allowance: Option<u64> },
    /// Results of a batch, beginning with that of the request at `first`.
    Results { batch: BatchId, first: usize, results: Vec<RouteResult<R>> },
    /// A call to the leader.
    Call { header: Header, content: Vec<u8> },
    /// The answer to a call.
    Answer { call: BatchId, content: Vec<u8> },
}

/// The sender and the receiver of a packet, and the batch or call that it belongs to.
#[derive(Clone, Copy)]
pub(crate) struct Header {
    pub(crate) from: ServerId,
    pub(crate) to: ServerId,
    pub(crate) batch: BatchId,
}

impl Header {
    /// Returns the header of the response.
    pub(crate) fn reversed(self) -> Header {
        Header { from: self.to, to: self.from, batch: self.batch }
    }
}

/// The packets of a state machine.
pub type PacketOf<M> =
    Packet<<M as StateMachine>::Command, <M as StateMachine>::Query, <M as StateMachine>::Reply>;

/// The id of a forwarded batch. It is unique among all batches of a server, even across restarts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct BatchId {
    /// The incarnation of the server that forwards the batch.
    pub incarnation: u64,
    /// The number of the batch in that incarnation.
    pub number: u64,
}

/// A batch of requests of one client: either writes or reads.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Requests<C, Q> {
    /// Commands to replicate and apply, in this order.
    Writes(Vec<C>),
    /// Linearizable queries. **They are ordered, but not atomic:** none sees an older state than
    /// the one before it, but the leader can apply writes between any two. Values that must come
    /// from one state need one query.
    Reads(Vec<Q>),
}

impl<C, Q> Requests<C, Q> {
    /// Returns the number of requests.
    pub fn len(&self) -> usize {
        match self {
            Requests::Writes(commands) => commands.len(),
            Requests::Reads(queries) => queries.len(),
        }
    }

    /// Returns whether the batch has no requests.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns whether these are writes.
    pub fn are_writes(&self) -> bool {
        matches!(self, Requests::Writes(_))
    }

    /// Removes the first requests.
    pub(crate) fn remove_first(&mut self, count: usize) {
        match self {
            Requests::Writes(commands) => drop(commands.drain(..count)),
            Requests::Reads(queries) => drop(queries.drain(..count)),
        }
    }

    /// Converts the batch into requests to the server of this process, with their positions as
    /// tags.
    pub(crate) fn into_requests<M>(
        self,
        sink: &Arc<dyn ReplySink<M::Reply>>,
        into: &mut Vec<Request<M>>,
    ) where
        M: StateMachine<Command = C, Query = Q>,
    {
        let request = |(tag, operation): (usize, Operation<M>)| Request {
            operation,
            sink: Arc::clone(sink),
            tag: tag as u64,
        };
        match self {
            Requests::Writes(commands) => {
                into.extend(commands.into_iter().map(Operation::Write).enumerate().map(request));
            }
            Requests::Reads(queries) => {
                into.extend(queries.into_iter().map(Operation::Read).enumerate().map(request));
            }
        }
    }
}

impl<C: Wire, Q: Wire, R: Wire> PeerMessage for Packet<C, Q, R> {
    fn sender(&self) -> ServerId {
        match self {
            Packet::Protocol(envelope) => envelope.from,
            Packet::Forward { from, .. } | Packet::Results { from, .. } => *from,
        }
    }

    fn receiver(&self) -> ServerId {
        match self {
            Packet::Protocol(envelope) => envelope.to,
            Packet::Forward { to, .. } | Packet::Results { to, .. } => *to,
        }
    }

    fn kind(&self) -> MessageKind {
        match self {
            Packet::Protocol(envelope) => MessageKind::of(envelope),
            _ => MessageKind::Other,
        }
    }

    fn overtaking(&self) -> Overtaking<Self> {
        match self {
            Packet::Protocol(envelope) => Overtaking::of(envelope, Packet::Protocol),
            Packet::Forward { requests, .. } if requests.are_writes() => Overtaking::Never,
            _ => Overtaking::Whole,
        }
    }

    fn repeated(self) -> Self {
        // The heartbeat itself may name entries that are still under way. The follower would reject
        // it, and the leader would send them again.
        let Packet::Protocol(envelope) = &self else { return self };
        rewrite::bare_heartbeat(envelope).map_or(self, Packet::Protocol)
    }

    fn split(&self) -> Option<(Self, Self)> {
        match self {
            Packet::Protocol(envelope) => {
                let (first, second) = envelope.split()?;
                Some((Packet::Protocol(first), Packet::Protocol(second)))
            }
            Packet::Results { from, to, batch, first, results } if results.len() > 1 => {
                let (from, to, batch) = (*from, *to, *batch);
                let (one, two) = results.split_at(results.len() / 2);
                let part = |first: usize, results: &[RequestResult<R>]| Packet::Results {
                    from,
                    to,
                    batch,
                    first,
                    results: results.to_vec(),
                };
                Some((part(*first, one), part(first + one.len(), two)))
            }
            // Clients keep their batches small enough, and a single reply has a limit.
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{BatchId, Packet, Requests};
    use crate::encoding::{MAX_REQUEST, read_back};
    use crate::message::PeerMessage;
    use crate::sessions::{RequestId, SessionCommand};
    use quorate_core::{
        Entry, Envelope, Index, LogPosition, Message, Payload, Round, ServerId, Term,
    };

    #[test]
    fn a_repeated_heartbeat_keeps_only_its_round_and_a_reply_stays_whole() {
        let from = ServerId::new(1).expect("not zero");
        let to = ServerId::new(2).expect("not zero");
        let term = Term(3);
        let round = Round(4);
        let packet = |message| Packet::<u8, (), ()>::Protocol(Envelope { from, to, term, message });
        let heartbeat = |previous: LogPosition| {
            let commit_index = previous.index;
            packet(Message::AppendEntries { previous, entries: Vec::new(), commit_index, round })
        };

        let last = LogPosition { term, index: Index(9) };
        assert_eq!(heartbeat(last).repeated(), heartbeat(LogPosition::default()));
        let reply = packet(Message::AppendAccepted { match_index: last.index, round });
        assert_eq!(reply.clone().repeated(), reply);
    }

    #[test]
    fn the_largest_command_fits_into_a_frame_with_any_envelope() {
        let (most, server) = (u64::MAX, ServerId::new(u32::MAX).expect("not zero"));
        let (from, to, term, index) = (server, server, Term(most), Index(most));
        let (text, size) = read_back(&"x".repeat(MAX_REQUEST - 4), MAX_REQUEST).expect("it fits");
        assert_eq!(size, MAX_REQUEST);
        assert!(read_back(&format!("{text}x"), MAX_REQUEST).is_err());
        let command =
            SessionCommand::Once(RequestId { session: most, number: most, received: most }, text);
        let entries = vec![Entry { term, payload: Payload::Command(command.clone()) }];
        let (previous, round) = (LogPosition { term, index }, Round(most));
        let message = Message::AppendEntries { previous, entries, commit_index: index, round };
        let (batch, requests) =
            (BatchId { incarnation: most, number: most }, Requests::Writes(vec![command]));
        let packets: [Packet<_, (), ()>; 2] = [
            Packet::Protocol(Envelope { from, to, term, message }),
            Packet::Forward { from, to, batch, requests },
        ];
        let config = crate::Config::new(crate::testing::identity(&[server], server, 1), Vec::new());
        for packet in packets {
            crate::message::encode(&mut Vec::new(), config.max_frame, &packet).expect("one frame");
        }
    }
}
