//! The output buffer for one peer.
//!
//! Senders encode their packets and write them to the socket themselves, which saves a context
//! switch. If the socket takes no more, the rest waits here until the socket becomes writable.
//! Packets for a peer without a connection wait for the end of the current attempt to connect.

use crate::mesh::slow_links::gap::Gap;
use crate::message::{self, CLOCK, KEEPALIVE, MessageKind, PeerMessage, Unsendable};
use crate::net::frame::{self, FrameError};
use crate::net::socket::{Socket, Stream};
use std::collections::VecDeque;
use std::io;
use std::time::Duration;

/// The length from which a packet counts as a backlog even if the socket has taken it, in bytes.
const LARGE: usize = 128 * 1024;

/// The bytes that a slow link carries in a millisecond: 4 Mbit/s.
const SLOW_RATE: u128 = 500;

/// The connection to one peer, and the packets for it.
pub(crate) struct Output<S> {
    /// The connection, from the first byte of the handshake on.
    pub(crate) socket: Option<Socket<S>>,
    /// Whether the handshake is complete.
    is_open: bool,
    /// The packets for a connection that is not open yet.
    early: Vec<u8>,
    /// The number of bytes that were added since the connection was opened, or for it.
    added: usize,
    /// For each packet that is not written yet, the value of `added` after it.
    packets: VecDeque<usize>,
    /// The last long batch of entries, and the value of `added` after it.
    long_batch: Option<(MessageKind, usize)>,
    gap: Gap,
    /// The bytes of large packets that a slow link may still hold. The system and proxies buffer
    /// megabytes, so this is an estimate.
    in_transit: usize,
    /// The error of a sender's write. The system reports it only once.
    pub(crate) error: Option<io::Error>,
}

/// The limits of [`Output::send`], in bytes.
#[derive(Clone, Copy)]
pub(crate) struct SendLimits {
    /// The maximum payload of a frame.
    pub(crate) max_frame: usize,
    /// The number of unsent bytes at which further packets are dropped.
    pub(crate) max_unsent: usize,
}

/// The outcome of [`Output::send`].
#[derive(Default)]
pub(crate) struct Sent {
    /// The number of packets that the socket has taken.
    pub(crate) written: usize,
    /// The positions of the packets that found no room, follow a gap, have an unsent copy, or cannot
    /// be sent at all.
    pub(crate) dropped: Vec<usize>,
    /// The reasons why packets cannot be sent at all.
    pub(crate) unsendable: Vec<Unsendable>,
}

impl<S> Default for Output<S> {
    fn default() -> Output<S> {
        Output {
            socket: None,
            is_open: false,
            early: Vec::new(),
            added: 0,
            packets: VecDeque::new(),
            long_batch: None,
            gap: Gap::default(),
            in_transit: 0,
            error: None,
        }
    }
}

impl<S> Output<S> {
    /// Returns the number of packets with bytes that are not written.
    pub(crate) fn packets(&self) -> usize {
        self.packets.len()
    }

    /// Ends the connection. Returns it, and the number of lost packets. They would be outdated when
    /// the peer is back.
    pub(crate) fn end(&mut self) -> (Option<Socket<S>>, usize) {
        let Output { socket, packets, .. } = std::mem::take(self);
        (socket, packets.len())
    }
}

impl<S: Stream> Output<S> {
    /// Begins a connection with these bytes.
    pub(crate) fn begin(&mut self, stream: S, hello: Vec<u8>) {
        let mut socket = Socket::new(stream);
        socket.out = hello;
        self.socket = Some(socket);
    }

    /// Puts this server's clock before the packets of a connection that is about to open.
    pub(crate) fn begin_with_clock(&mut self, time: u64) {
        let before = self.added;
        self.add_clock(time);
        let ends = self.packets.iter_mut().chain(self.long_batch.as_mut().map(|(_, end)| end));
        ends.for_each(|end| *end += self.added - before);
    }

    /// Opens the connection for packets.
    pub(crate) fn open(&mut self) {
        if let Some(socket) = &mut self.socket {
            self.is_open = true;
            socket.out.append(&mut self.early);
            self.early = Vec::new();
        }
    }

    /// Returns whether a new packet may have to wait for earlier ones.
    pub(crate) fn has_backlog(&self) -> bool {
        self.is_open && (self.in_transit > 0 || self.is_blocked())
    }

    fn is_blocked(&self) -> bool {
        self.socket.as_ref().is_some_and(|socket| socket.unwritten() > 0)
    }

    /// Lowers the estimate of the bytes in transit, after this time has passed.
    pub(crate) fn elapse(&mut self, time: Duration) {
        if !self.is_blocked() {
            let carried = usize::try_from(time.as_millis() * SLOW_RATE).unwrap_or(usize::MAX);
            self.in_transit = self.in_transit.saturating_sub(carried);
        }
    }

    /// Encodes packets, which come with their positions, and writes as much as the socket takes.
    pub(crate) fn send<'a, P: PeerMessage>(
        &mut self,
        packets: impl Iterator<Item = (usize, &'a P)>,
        limits: SendLimits,
    ) -> Sent {
        let SendLimits { max_frame, max_unsent } = limits;
        let mut sent = Sent::default();
        let (written, buffer) = match &mut self.socket {
            Some(socket) if self.is_open => (socket.written(), &mut socket.out),
            _ => (0, &mut self.early),
        };
        for (position, packet) in packets {
            let (before, kind) = (buffer.len(), packet.kind());
            let has_room = before - written < max_unsent;
            let is_admitted = self.gap.admit(kind, has_room);
            // A leader repeats a probe with each heartbeat. The copies would fill a slow link.
            let is_copy = |(long, end)| long == kind && self.added - end < before - written;
            if !is_admitted || self.long_batch.is_some_and(is_copy) {
                sent.dropped.push(position);
                continue;
            }
            match message::encode(buffer, max_frame, packet) {
                Ok(()) => {
                    let length = buffer.len() - before;
                    self.added += length;
                    self.packets.push_back(self.added);
                    if length >= LARGE {
                        self.in_transit = max_unsent.min(self.in_transit + length);
                    }
                    if length >= frame::LONG && matches!(kind, MessageKind::Commands { .. }) {
                        self.long_batch = Some((kind, self.added));
                    }
                }
                Err(why) => {
                    sent.dropped.push(position);
                    sent.unsendable.push(why);
                }
            }
        }
        if self.is_open {
            // After an error, a socket event makes the event loop close the connection.
            match self.write() {
                Ok(written) => sent.written = written,
                Err(error) => self.error = self.error.take().or(Some(error)),
            }
        }
        sent
    }

    /// Writes as much as the socket takes. Returns the number of packets that it has taken.
    pub(crate) fn write(&mut self) -> io::Result<usize> {
        let Some(socket) = &mut self.socket else { return Ok(0) };
        socket.write()?;
        if !self.is_open {
            return Ok(0);
        }
        let written = self.added - socket.unwritten();
        let before = self.packets.len();
        while self.packets.front().is_some_and(|end| *end <= written) {
            self.packets.pop_front();
        }
        Ok(before - self.packets.len())
    }

    /// Adds a keepalive.
    pub(crate) fn add_keepalive(&mut self) {
        self.add_frame(KEEPALIVE, &[]);
    }

    /// Adds this server's clock, in milliseconds since 1970. It also serves as a keepalive.
    pub(crate) fn add_clock(&mut self, time: u64) {
        self.add_frame(CLOCK, &time.to_le_bytes());
    }

    fn add_frame(&mut self, kind: u8, content: &[u8]) {
        let Some(socket) = &mut self.socket else { return };
        let before = socket.out.len();
        // A few bytes are within any limit.
        let _: Result<(), FrameError> = frame::append(&mut socket.out, usize::MAX, |out| {
            out.push(kind);
            out.extend_from_slice(content);
            Ok(())
        });
        self.added += socket.out.len() - before;
    }
}

#[cfg(test)]
mod tests {
    use super::{Output, PeerMessage, SendLimits, Sent};
    use crate::forwarding::{BatchId, Packet, Requests};
    use crate::net::socket::{Readiness, Stream};
    use quorate_core::{
        Entry, Envelope, Index, LogPosition, Message, Payload, Round, ServerId, Term,
    };
    use std::io::{self, ErrorKind, Read, Write};
    use std::time::Duration;

    /// A stream that takes a certain number of bytes.
    struct Pipe(usize);

    impl Read for Pipe {
        fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
            Err(ErrorKind::WouldBlock.into())
        }
    }

    impl Write for Pipe {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            let count = bytes.len().min(self.0);
            self.0 -= count;
            if count == 0 { Err(ErrorKind::WouldBlock.into()) } else { Ok(count) }
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    impl Stream for Pipe {
        fn end_reading(&mut self) {}

        fn end_writing(&mut self) {}
    }

    fn send(output: &mut Output<Pipe>, packets: &[impl PeerMessage], limits: SendLimits) -> Sent {
        output.send(packets.iter().enumerate(), limits)
    }

    fn packets(count: usize) -> Vec<Envelope<()>> {
        let [from, to] = [1, 2].map(|number| ServerId::new(number).expect("not zero"));
        vec![Envelope { from, to, term: Term(1), message: Message::VoteGranted }; count]
    }

    /// Lets the stream take more bytes.
    fn make_room(output: &mut Output<Pipe>, bytes: usize) -> usize {
        let socket = output.socket.as_mut().expect("a connection");
        socket.stream.0 = bytes;
        socket.on_ready(Readiness { is_writable: true, ..Readiness::default() });
        output.write().expect("no error")
    }

    #[test]
    fn packets_count_as_written_one_by_one() {
        let mut output = Output::default();
        output.begin(Pipe(5), b"hello".to_vec());
        assert_eq!(output.write().expect("no error"), 0);
        let limits = SendLimits { max_frame: 1024, max_unsent: 1024 };
        assert_eq!(send(&mut output, &packets(4), limits).written, 0);
        let length = output.early.len() / 4;
        output.open();
        assert_eq!(make_room(&mut output, 2 * length + 1), 2);
        output.add_keepalive();
        assert_eq!((make_room(&mut output, length), output.packets()), (1, 1));
        assert_eq!(output.end().1, 1);
    }

    #[test]
    fn long_probe_is_repeated_only_after_it_was_written() {
        let batch = |after| {
            let payload = Payload::Command("x".repeat(40_000));
            let message = Message::AppendEntries {
                previous: LogPosition { term: Term(1), index: Index(after) },
                entries: vec![Entry { term: Term(1), payload }],
                commit_index: Index::ZERO,
                round: Round::ZERO,
            };
            let [from, to] = [1, 2].map(|number| ServerId::new(number).expect("not zero"));
            Packet::<String, (), ()>::Protocol(Envelope { from, to, term: Term(1), message })
        };
        let mut output = Output::default();
        output.begin(Pipe(0), Vec::new());
        output.open();
        let limits = SendLimits { max_frame: 1 << 20, max_unsent: 1 << 20 };
        assert_eq!(send(&mut output, &[1, 2, 2, 2].map(batch), limits).dropped, [2, 3]);
        assert_eq!(make_room(&mut output, 1 << 20), 2);
        assert_eq!(send(&mut output, &[batch(2)], limits).written, 1);
    }

    #[test]
    fn large_packet_is_a_backlog_until_a_slow_link_has_carried_it() {
        let [from, to] = [1, 2].map(|number| ServerId::new(number).expect("not zero"));
        let batch = BatchId { incarnation: 1, number: 1 };
        let requests = Requests::Writes(vec!["x".repeat(200_000)]);
        let large = Packet::<String, (), ()>::Forward { from, to, batch, requests };
        let mut output = Output::default();
        output.begin(Pipe(0), Vec::new());
        output.open();
        assert!(!output.has_backlog());
        send(&mut output, &[large], SendLimits { max_frame: 1 << 20, max_unsent: 1 << 20 });
        output.elapse(Duration::from_secs(10));
        assert_eq!(make_room(&mut output, 1 << 20), 1);
        for expected in [true, false] {
            output.elapse(Duration::from_millis(300));
            assert_eq!(output.has_backlog(), expected);
        }
    }

    #[test]
    fn written_bytes_leave_room_for_others() {
        let mut output = Output::default();
        output.begin(Pipe(0), Vec::new());
        output.open();
        let length = {
            let limits = SendLimits { max_frame: 1024, max_unsent: 1024 };
            let sent = send(&mut output, &packets(1), limits);
            assert_eq!((sent.written, sent.dropped.len()), (0, 0));
            output.socket.as_ref().expect("a connection").unwritten()
        };
        let limits = SendLimits { max_frame: 1024, max_unsent: 10 * length };
        assert_eq!(send(&mut output, &packets(19), limits).dropped, Vec::from_iter(9..19));
        // Bytes that are already written may stay in the buffer, but do not count towards the
        // limit.
        assert_eq!(make_room(&mut output, 3 * length), 3);
        assert_eq!(send(&mut output, &packets(4), limits).dropped, [3]);
    }
}
