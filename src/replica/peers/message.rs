//! The encoding of packets between servers.

use crate::net::frame::{self, FrameError};
use crate::rewrite;
use postcard::ser_flavors::Flavor;
use quorate_core::{Envelope, LogPosition, Message, Round, ServerId, Term};
use quorate_runtime::is_sign_of_life;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::fmt;

/// The first byte of a frame with a packet.
pub(crate) const PACKET: u8 = 3;
/// The whole payload of a keepalive.
pub(crate) const KEEPALIVE: u8 = 4;
/// The first byte of a frame with the sender's clock.
pub(crate) const CLOCK: u8 = 7;

/// A message from one server to another.
pub trait PeerMessage: Serialize + DeserializeOwned + Send + 'static {
    /// Returns the server that sends the message.
    fn sender(&self) -> ServerId;

    /// Returns the server that is to receive the message.
    fn receiver(&self) -> ServerId;

    /// Splits a message that is too large for a frame into two that mean the same, in this order.
    /// Returns `None` if that is not possible.
    fn split(&self) -> Option<(Self, Self)>
    where
        Self: Sized;

    /// Returns how a connection with a backlog treats the message.
    fn kind(&self) -> MessageKind {
        MessageKind::Other
    }

    /// Returns the part of the message that may arrive before earlier messages.
    fn overtaking(&self) -> Overtaking<Self> {
        Overtaking::Never
    }

    /// Returns what a receiver delivers when it repeats this sign of life.
    #[doc(hidden)]
    #[must_use]
    fn repeated(self) -> Self {
        self
    }
}

/// The part of a message that may overtake a backlog.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Overtaking<P> {
    /// No part.
    Never,
    /// The whole message.
    Whole,
    /// The read round of an AppendEntries.
    Round {
        /// The term of the leader.
        term: Term,
        /// The round.
        round: Round,
        /// A heartbeat that states only the term and the round.
        heartbeat: P,
    },
}

impl<P> Overtaking<P> {
    /// Returns the part of a message of the protocol. `wrap` turns a heartbeat into a packet.
    pub(crate) fn of<C>(envelope: &Envelope<C>, wrap: impl FnOnce(Envelope<C>) -> P) -> Self {
        match envelope.message {
            Message::AppendAccepted { .. } | Message::AppendRejected { .. } => Overtaking::Whole,
            // The follower would reject the message itself, because it lacks the overtaken entries,
            // and the leader would send them again. But every log matches at index 0. The follower
            // echoes the round, which is all that a read needs [Ongaro14 §6.4].
            Message::AppendEntries { round, .. } if round > Round::ZERO => {
                let Some(bare) = rewrite::bare_heartbeat(envelope) else {
                    return Overtaking::Never;
                };
                Overtaking::Round { term: envelope.term, round, heartbeat: wrap(bare) }
            }
            _ => Overtaking::Never,
        }
    }
}

/// How a connection with a backlog treats a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum MessageKind {
    /// A heartbeat or an acknowledgement. The receiver repeats it while the next one is held up.
    SignOfLife,
    /// AppendEntries with commands. The sender drops it while a long copy is still unsent, and
    /// behind a dropped one.
    Commands {
        /// The term of the leader.
        term: Term,
        /// The entry before the first one.
        previous: LogPosition,
    },
    /// A message of an election. Earlier signs of life are not repeated after it.
    Election,
    /// Any other message.
    Other,
}

impl MessageKind {
    /// Returns the kind of a message of the protocol.
    pub(crate) fn of<C>(envelope: &Envelope<C>) -> MessageKind {
        match &envelope.message {
            message if is_sign_of_life(message) => MessageKind::SignOfLife,
            Message::AppendEntries { previous, .. } => {
                MessageKind::Commands { term: envelope.term, previous: *previous }
            }
            // A leader sends these too, and still leads afterwards.
            Message::StaleTerm { .. } | Message::InstallSnapshot(_) => MessageKind::Other,
            _ => MessageKind::Election,
        }
    }
}

impl<C: Clone + Serialize + DeserializeOwned + Send + 'static> PeerMessage for Envelope<C> {
    fn sender(&self) -> ServerId {
        self.from
    }

    fn receiver(&self) -> ServerId {
        self.to
    }

    fn split(&self) -> Option<(Self, Self)> {
        rewrite::halves(self)
    }
}

/// The reason why a packet cannot be sent.
#[derive(Debug)]
pub(crate) enum Unsendable {
    Frame(FrameError),
    Encoding(postcard::Error),
}

impl From<FrameError> for Unsendable {
    fn from(error: FrameError) -> Unsendable {
        Unsendable::Frame(error)
    }
}

impl fmt::Display for Unsendable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Unsendable::Frame(error) => write!(f, "{error}"),
            Unsendable::Encoding(error) => write!(f, "it cannot be encoded: {error}"),
        }
    }
}

/// Appends a packet to a buffer, in as many frames of at most `limit` bytes as it needs.
pub(crate) fn encode<P: PeerMessage>(
    buffer: &mut Vec<u8>,
    limit: usize,
    packet: &P,
) -> Result<(), Unsendable> {
    let encoded = frame::append(buffer, limit, |out| {
        out.push(PACKET);
        let appender = Appender { end: out.len().saturating_add(limit), out };
        postcard::serialize_with_flavor(packet, appender).map_err(Unsendable::Encoding)
    });
    // The buffer grows as needed, so only the limit of the appender can report it as full.
    let is_too_long = matches!(
        encoded,
        Err(Unsendable::Frame(FrameError::TooLong { .. })
            | Unsendable::Encoding(postcard::Error::SerializeBufferFull))
    );
    if !is_too_long {
        return encoded;
    }
    let Some((first, second)) = packet.split() else {
        let length = limit.saturating_add(1);
        return Err(Unsendable::Frame(FrameError::TooLong { length, limit }));
    };
    encode(buffer, limit, &first)?;
    encode(buffer, limit, &second)
}

/// The content of a frame on an open connection.
pub(crate) enum Content<P> {
    /// A packet.
    Packet(P),
    /// A keepalive.
    KeepAlive,
    /// The sender ends the connection for this reason.
    Refusal(String),
}

/// The reason why a server ends an open connection.
pub(crate) enum InvalidInput {
    /// An intact frame is no packet of this program, for this reason.
    Undecodable(String),
    /// Any other reason.
    Other(String),
}

impl fmt::Display for InvalidInput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            InvalidInput::Undecodable(why) => write!(f, "a message cannot be decoded: {why}"),
            InvalidInput::Other(why) => f.write_str(why),
        }
    }
}

/// Decodes the payload of a frame.
pub(crate) fn decode<P: PeerMessage>(payload: &[u8]) -> Result<Content<P>, InvalidInput> {
    match payload.split_first() {
        Some((&PACKET, content)) => match postcard::take_from_bytes(content) {
            Ok((packet, [])) => Ok(Content::Packet(packet)),
            Ok((_, rest)) => {
                let why = format!("{} bytes after the end of a message", rest.len());
                Err(InvalidInput::Undecodable(why))
            }
            Err(error) => Err(InvalidInput::Undecodable(error.to_string())),
        },
        // Only peers up to release 0.1.8 use the clock in a keepalive.
        Some((&KEEPALIVE, []) | (&CLOCK, _)) => Ok(Content::KeepAlive),
        other => match crate::handshake::reason(payload) {
            Some(reason) => Ok(Content::Refusal(reason)),
            None => {
                let kind = other.map(|(kind, _)| kind);
                Err(InvalidInput::Other(format!("a frame of unknown kind {kind:?}")))
            }
        },
    }
}

/// The step in which a large buffer grows, and its room for the next frame headers, in bytes.
const GROWTH: usize = 2 << 20;
const SPARE: usize = 1024;

/// Appends serialized bytes to a buffer, up to a limit.
struct Appender<'a> {
    out: &'a mut Vec<u8>,
    /// The maximum length of `out`.
    end: usize,
}

impl Flavor for Appender<'_> {
    type Output = ();

    fn try_push(&mut self, byte: u8) -> postcard::Result<()> {
        self.try_extend(&[byte])
    }

    fn try_extend(&mut self, bytes: &[u8]) -> postcard::Result<()> {
        if bytes.len() > self.end.saturating_sub(self.out.len()) {
            return Err(postcard::Error::SerializeBufferFull);
        }
        // Doubling a large buffer would waste as much as it holds.
        if self.out.len() >= GROWTH && self.out.capacity() - self.out.len() < bytes.len() + SPARE {
            self.out.reserve_exact(bytes.len() + GROWTH);
        }
        // Most numbers are one byte long.
        match bytes {
            [byte] => self.out.push(*byte),
            _ => self.out.extend_from_slice(bytes),
        }
        Ok(())
    }

    fn finalize(self) -> postcard::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::encode;
    use quorate_core::{Envelope, Message, ServerId, Term};

    #[test]
    fn a_packet_one_byte_over_the_limit_is_refused_and_leaves_the_buffer_intact() {
        let [from, to] = [1, 2].map(|number| ServerId::new(number).expect("not zero"));
        let vote = Envelope::<u8> { from, to, term: Term(3), message: Message::VoteGranted };
        let mut buffer = Vec::new();
        // The kind of the frame and the four fields take one byte each.
        encode(&mut buffer, 5, &vote).expect("it fits exactly");
        let before = buffer.clone();

        let error = encode(&mut buffer, 4, &vote).expect_err("it is too long").to_string();
        assert!(error.starts_with("a frame of 5 bytes is over the limit of 4 bytes"), "{error}");
        assert_eq!(buffer, before);
    }
}
