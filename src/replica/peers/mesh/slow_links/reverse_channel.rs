//! Lets small packets overtake a backlog, in the idle direction of the peer's own connection.
//!
//! A large entry takes seconds on a slow link. A read needs a heartbeat and its acknowledgement,
//! and on a follower also a forwarded request and its result. None of them may wait behind the
//! entry. So while the connection to a peer has a backlog, the sender writes them to the connection
//! that this peer has dialed. [`Overtaking`] says which packets may do so.
//!
//! The frames are ordinary packets.

use crate::encoding::size_of_encoding;
use crate::message::{self, Overtaking, PeerMessage};
use quorate_core::{Round, ServerId, Term};
use quorate_runtime::sync::Mutex;
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

/// The maximum payload of a frame, in bytes. A longer one would be a backlog itself.
pub(crate) const MAX_FRAME: usize = 32 * 1024;

/// The number of unwritten bytes at which a channel takes no more.
pub(crate) const MAX_UNSENT: usize = 1024 * 1024;

/// The reverse channels of a server, shared by its event loop and the sending threads.
#[derive(Default)]
pub(crate) struct ReverseChannels {
    open: Mutex<BTreeMap<ServerId, Weak<ReverseChannel>>>,
    /// Whether the event loop has frames to write.
    has_frames: Mutex<bool>,
}

/// The reverse channel to one peer. The accepted connection owns it.
#[derive(Default)]
pub(crate) struct ReverseChannel(Mutex<Pending>);

#[derive(Default)]
struct Pending {
    frames: Vec<u8>,
    /// The newest read round that the channel has carried.
    round: (Term, Round),
}

impl ReverseChannels {
    /// Opens the channel to a peer, in place of an earlier one. Dropping the result closes it.
    pub(crate) fn open(&self, peer: ServerId) -> Arc<ReverseChannel> {
        let (channel, mut open) = (Arc::default(), self.open.lock());
        open.retain(|_, known| known.strong_count() > 0);
        open.insert(peer, Arc::downgrade(&channel));
        channel
    }

    /// Offers a packet whose connection has a backlog. Returns whether the channel has taken all of
    /// it. Otherwise, the caller sends it as usual.
    pub(crate) fn offer<P: PeerMessage>(&self, packet: &P) -> bool {
        let channel = self.open.lock().get(&packet.receiver()).and_then(Weak::upgrade);
        let Some(channel) = channel else { return false };
        let mut pending = channel.0.lock();
        match packet.overtaking() {
            Overtaking::Whole => self.append(&mut pending, packet),
            Overtaking::Round { term, round, heartbeat } if (term, round) > pending.round => {
                if self.append(&mut pending, &heartbeat) {
                    pending.round = (term, round);
                }
                false
            }
            Overtaking::Round { .. } | Overtaking::Never => false,
        }
    }

    /// Appends a packet in one frame. Returns whether there is room for it.
    fn append<P: PeerMessage>(&self, pending: &mut Pending, packet: &P) -> bool {
        let is_appended = pending.frames.len() < MAX_UNSENT
            && size_of_encoding(packet).is_ok_and(|size| size < MAX_FRAME)
            && message::encode(&mut pending.frames, MAX_FRAME, packet).is_ok();
        *self.has_frames.lock() |= is_appended;
        is_appended
    }

    /// Returns whether the event loop has frames to write.
    pub(crate) fn has_frames(&self) -> bool {
        *self.has_frames.lock()
    }

    /// Returns whether there are new frames since the last call. The caller takes them afterwards.
    pub(crate) fn take_notice(&self) -> bool {
        std::mem::take(&mut *self.has_frames.lock())
    }
}

impl ReverseChannel {
    /// Takes the frames that wait for the socket.
    pub(crate) fn take(&self) -> Vec<u8> {
        std::mem::take(&mut self.0.lock().frames)
    }
}

#[cfg(test)]
mod tests {
    use super::{MAX_FRAME, ReverseChannel, ReverseChannels};
    use crate::forwarding::{BatchId, Packet, Requests};
    use crate::message::{Content, decode};
    use crate::net::frame::Decoder;
    use quorate_core::{Envelope, Index, LogPosition, Message, Round, ServerId, Term};

    type Sample = Packet<String, String, ()>;

    fn servers() -> [ServerId; 2] {
        [1, 2].map(|number| ServerId::new(number).expect("not zero"))
    }

    fn protocol(term: u64, message: Message<String>) -> Sample {
        let [from, to] = servers();
        Packet::Protocol(Envelope { from, to, term: Term(term), message })
    }

    fn heartbeat(term: u64, round: u64, after: u64) -> Sample {
        let previous = LogPosition { term: Term(after.min(1)), index: Index(after) };
        let (entries, commit_index, round) = (Vec::new(), Index(after), Round(round));
        protocol(term, Message::AppendEntries { previous, entries, commit_index, round })
    }

    fn forward(requests: Requests<String, String>) -> Sample {
        let [from, to] = servers();
        Packet::Forward { from, to, batch: BatchId { incarnation: 1, number: 1 }, requests }
    }

    fn carried(channel: &ReverseChannel) -> Vec<Sample> {
        let mut frames = Decoder::new(MAX_FRAME);
        frames.feed(&channel.take());
        let next = || match decode(frames.next_frame().expect("intact")?) {
            Ok(Content::Packet(packet)) => Some(packet),
            _ => panic!("no packet"),
        };
        std::iter::from_fn(next).collect()
    }

    #[test]
    fn each_read_round_overtakes_once_in_a_heartbeat_that_matches_every_log() {
        let channels = ReverseChannels::default();
        let channel = channels.open(servers()[1]);
        for (term, round) in [(1, 0), (1, 7), (1, 7), (1, 8), (2, 1)] {
            assert!(!channels.offer(&heartbeat(term, round, 5)), "the original stays in order");
        }
        assert_eq!(carried(&channel), [heartbeat(1, 7, 0), heartbeat(1, 8, 0), heartbeat(2, 1, 0)]);
    }

    #[test]
    fn only_short_reads_and_acknowledgements_overtake() {
        let channels = ReverseChannels::default();
        let accepted = Message::AppendAccepted { match_index: Index(3), round: Round(2) };
        let short = [protocol(1, accepted), forward(Requests::Reads(vec!["key".into()]))];
        let others = [
            protocol(1, Message::TimeoutNow),
            forward(Requests::Writes(vec!["key".into()])),
            forward(Requests::Reads(vec!["k".repeat(MAX_FRAME)])),
        ];
        let channel = channels.open(servers()[1]);
        assert!(!others.iter().any(|packet| channels.offer(packet)) && !channels.has_frames());
        assert!(short.iter().all(|packet| channels.offer(packet)) && channels.take_notice());
        assert_eq!(carried(&channel), short);
        drop(channel);
        assert!(!channels.offer(&short[0]), "the channel is closed");
    }
}
