//! The state machine of an outbound connection, which this server dials to one peer.
//!
//! The dialer connects, introduces itself, and then only sends. The peer answers the hello, and
//! later sends only clocks, packets that overtake a backlog, or why it ends the connection. A
//! *round* tries each known address of the peer once, until the peer answers. The next round begins
//! after an exponential backoff, or when the peer has connected to this server.
//!
//! Each server dials its own connection, so simultaneous connections need no tie-break.

use crate::clocks::exchange::CLOCK_EXCHANGE;
use crate::handshake::{self, HandshakeError, Hello, LIMIT, Supplement};
use crate::mesh::addresses::Answer;
use crate::mesh::duplicates::Process;
use crate::mesh::event_loop::backoff::Backoff;
use crate::mesh::network::Event;
use crate::mesh::output::Output;
use crate::mesh::peer::{Peer, Timings, count};
use crate::mesh::slow_links::reverse_channel;
use crate::mesh::turn::{Context, Dial};
use crate::message::PACKET;
use crate::net::frame::Decoder;
use crate::net::host_addresses::AnsweredIp;
use crate::net::socket::{ReadResult, Readiness, Socket, Stream};
use quorate_core::ServerId;
use quorate_runtime::Origin;
use std::collections::BTreeMap;
use std::io::{self, Write};
use std::time::{Duration, Instant};

/// The delay before the next attempt of a server that was removed from the cluster.
const AFTER_REMOVAL: Duration = Duration::from_secs(60);

/// The attempts without a backoff after the peer has hung up. A process that exits may close its
/// listener last, so the first attempt can be reset instead of refused.
const EXIT_CHECKS: u8 = 2;

/// The state of the connection to one peer, besides the bytes in its [`Output`].
pub(crate) struct Dialer {
    /// The slot of the connection.
    slot: usize,
    phase: Phase,
    /// The time at which the dialer needs a turn even without an event.
    deadline: Option<Instant>,
    answers: Decoder,
    backoff: Backoff,
    /// The address of the current attempt or connection.
    address: String,
    /// The time at which the current attempt began.
    begun: Instant,
    /// Whether that attempt has less than the usual time to connect.
    is_short: bool,
    /// The addresses at which the current round has failed.
    failed: Vec<String>,
    /// Whether the peer has connected to this server since the current attempt began.
    must_redial: bool,
    /// The number of rounds that may still begin at once, to see whether the peer has exited.
    exit_checks: u8,
    /// For each address, the last reported reason of an outage.
    reported: BTreeMap<String, String>,
    /// The peer that has last answered.
    origin: Option<Origin>,
    /// Its IP address, if it was dialed by a name.
    answered_ip: Option<AnsweredIp>,
    /// The payloads of packets that have arrived on the reverse channel in this turn.
    overtaking: Vec<Vec<u8>>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Phase {
    /// The next attempt begins at the deadline.
    Waiting,
    /// The TCP connection is being established.
    Dialing,
    /// The hello is sent, and the answer must arrive before the deadline.
    Greeting,
    /// Packets can be sent. The deadline is that of the next check.
    Open {
        since: Instant,
        /// The last check that found progress.
        last_progress: Instant,
    },
}

/// The reason why a connection ends.
enum End {
    /// The bootstrap needs another attempt.
    Exchanged,
    /// The peer answers, but has not finished its bootstrap.
    NotStarted,
    /// The two servers cannot connect, for this reason.
    Failed(String),
    /// The peer takes no more bytes.
    Stalled,
    /// The other side must hear the reason.
    Refused(handshake::Refusal),
}

impl From<io::Error> for End {
    fn from(error: io::Error) -> End {
        End::Failed(error.to_string())
    }
}

impl End {
    /// Returns the end of an established connection, whose timeout in the system is that for a stall.
    fn of_socket(error: io::Error) -> End {
        if error.kind() == io::ErrorKind::TimedOut { End::Stalled } else { error.into() }
    }
}

impl From<HandshakeError> for End {
    fn from(error: HandshakeError) -> End {
        match error {
            HandshakeError::Refused(why) => End::Refused(why),
            error => End::Failed(error.to_string()),
        }
    }
}

/// Returns whether an attempt has run out of time. The TLS handshake reports that as `WouldBlock`.
fn is_timeout(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::TimedOut | io::ErrorKind::WouldBlock)
}

impl Dialer {
    /// Creates the dialer for a peer. It dials at once.
    pub(crate) fn new(
        slot: usize,
        peer: ServerId,
        incarnation: u64,
        timings: &Timings,
        now: Instant,
    ) -> Dialer {
        let seed = incarnation ^ u64::from(peer.get()).rotate_right(8);
        Dialer {
            slot,
            phase: Phase::Waiting,
            deadline: Some(now),
            answers: Decoder::new(LIMIT),
            backoff: Backoff::new(timings.min_backoff, timings.max_backoff, seed),
            address: String::new(),
            begun: now,
            is_short: false,
            failed: Vec::new(),
            must_redial: false,
            exit_checks: 0,
            reported: BTreeMap::new(),
            origin: None,
            answered_ip: None,
            overtaking: Vec::new(),
        }
    }

    /// Takes the payloads that have arrived on the reverse channel, with their sender.
    pub(crate) fn take_overtaking(&mut self) -> Option<(Origin, Vec<Vec<u8>>)> {
        let origin = self.origin.filter(|_| !self.overtaking.is_empty())?;
        Some((origin, std::mem::take(&mut self.overtaking)))
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.deadline
    }

    /// Ends the wait before the next attempt, because the peer is up. If an attempt has begun, the
    /// next one follows at once.
    pub(crate) fn redial(&mut self, now: Instant) {
        match self.phase {
            Phase::Waiting => self.deadline = Some(now),
            Phase::Dialing | Phase::Greeting => self.must_redial = true,
            Phase::Open { .. } => {}
        }
    }

    /// Skips the next backoffs, because the peer has hung up. A refusal then shows that it has exited.
    pub(crate) fn check_for_exit(&mut self, now: Instant) {
        self.exit_checks = EXIT_CHECKS;
        if self.phase == Phase::Waiting {
            self.exit_checks -= 1;
            self.deadline = Some(now);
        }
    }

    /// Acts if the deadline has passed.
    pub(crate) fn tick<D: Dial>(&mut self, peer: &Peer<D::Stream>, context: &mut Context<'_, D>) {
        if self.deadline.is_none_or(|deadline| deadline > context.now) {
            return;
        }
        match self.phase {
            Phase::Waiting => {
                let next = self.untried(peer, context).or_else(|| {
                    self.failed.clear();
                    self.untried(peer, context)
                });
                // A dialer without an address waits for `redial`.
                self.deadline = None;
                let Some(address) = next else { return };
                let usual = context.peers.config.timings.connect;
                let limit = peer.addresses().connect_timeout(&address, usual);
                match self.answered_ip.as_ref().filter(|answered| answered.name == address) {
                    Some(answered) => context.sockets.dial_again(self.slot, answered, limit),
                    None => context.sockets.dial(self.slot, &address, limit),
                }
                (self.address, self.begun) = (address, context.now);
                self.is_short = limit < usual;
                (self.phase, self.must_redial) = (Phase::Dialing, false);
            }
            Phase::Dialing => self.deadline = None,
            Phase::Greeting => {
                self.end(peer, context, End::Failed("no handshake in time".into()));
            }
            Phase::Open { since, last_progress } => {
                let checked = self.check(peer, context, last_progress);
                match checked {
                    Ok(last_progress) => self.phase = Phase::Open { since, last_progress },
                    Err(why) => self.end(peer, context, why),
                }
            }
        }
    }

    /// Returns the next address of the current round.
    fn untried<D: Dial>(&self, peer: &Peer<D::Stream>, context: &Context<'_, D>) -> Option<String> {
        let candidates = peer.addresses().candidates();
        let duplicates = context.peers.duplicates();
        let is_open =
            |address: &String| !self.failed.contains(address) && duplicates.may_dial(address);
        candidates.into_iter().find(is_open)
    }

    /// Sends the clock, or else a keepalive if the connection is idle. Returns the time of the last
    /// progress, or the reason to end the connection.
    fn check<D: Dial>(
        &mut self,
        peer: &Peer<D::Stream>,
        context: &Context<'_, D>,
        last_progress: Instant,
    ) -> Result<Instant, End> {
        let (timings, now) = (&context.peers.config.timings, context.now);
        self.deadline = Some(now + timings.keepalive.min(timings.stalled));
        let mut output = peer.output();
        output.elapse(timings.keepalive.min(timings.stalled));
        if let Some(socket) = output.socket.as_mut().filter(|socket| socket.unwritten() > 0) {
            // The system reports room only when much of its buffer is free, which takes seconds on
            // a slow link.
            socket.on_ready(Readiness { is_writable: true, ..Readiness::default() });
            match output.write().map_err(End::of_socket)? {
                0 => {}
                packets => peer.count_write(packets),
            }
        }
        let Some(socket) = &mut output.socket else { return Ok(now) };
        let clock = if socket.unwritten() == 0 { context.local.unix_time } else { None };
        if socket.take_progress() && clock.is_none() {
            return Ok(now);
        }
        if socket.unwritten() > 0 {
            let is_stalled = now - last_progress >= timings.stalled;
            return if is_stalled { Err(End::Stalled) } else { Ok(last_progress) };
        }
        match clock {
            Some(time) => output.add_clock(time),
            None => output.add_keepalive(),
        }
        output.write().map_err(End::of_socket)?;
        // The next check should send another one.
        output.socket.as_mut().map(Socket::take_progress);
        Ok(now)
    }

    /// Begins the handshake on a new connection, or waits for the next attempt.
    pub(crate) fn on_dialed<D: Dial>(
        &mut self,
        peer: &Peer<D::Stream>,
        context: &mut Context<'_, D>,
        dialed: io::Result<D::Stream>,
    ) {
        self.note_refusal(peer, context, dialed.as_ref().err());
        if let Some(answered) = &mut self.answered_ip
            && answered.name == self.address
        {
            answered.note_attempt(dialed.as_ref().err().map(io::Error::kind));
        }
        let was_cut_short = self.is_short && dialed.as_ref().is_err_and(is_timeout);
        if dialed.is_ok() {
            peer.addresses().vacant.remove(&self.address);
        } else if !was_cut_short {
            // A short attempt can miss a distant server, which may be the original of a copy.
            peer.addresses().vacant.insert(self.address.clone());
        }
        let begun = dialed.and_then(|mut stream| {
            context.sockets.register(&mut stream, self.slot)?;
            self.answers = Decoder::new(LIMIT);
            let hello = Hello { from: context.local.me.clone(), to: peer.id };
            let dialed = Some(self.address.clone());
            let exit_hints = context.peers.exits().hints(stream.local_port());
            let supplement =
                Supplement { dialed, reads_packets: true, exit_hints, ..Supplement::default() };
            let mut output = peer.output();
            output.begin(stream, hello.encode_with(&supplement));
            output.write()
        });
        match begun {
            Ok(_) => {
                self.phase = Phase::Greeting;
                self.deadline = Some(context.now + context.peers.config.timings.handshake);
            }
            Err(error) => self.end(peer, context, error.into()),
        }
        if was_cut_short {
            // The next attempt there would take the usual time, so other addresses must come first.
            peer.addresses().note_attempt(&self.address, true);
        }
    }

    /// Notes whether the peer refuses connections. Addresses that it has left say nothing about that.
    fn note_refusal<D: Dial>(
        &mut self,
        peer: &Peer<D::Stream>,
        context: &Context<'_, D>,
        error: Option<&io::Error>,
    ) {
        let is_here = |answer: &Answer| answer.address == self.address;
        if error.is_some() && !peer.addresses().answered.as_ref().is_some_and(is_here) {
            return;
        }

        let is_refused =
            error.is_some_and(|error| error.kind() == io::ErrorKind::ConnectionRefused);
        context.peers.exits().on_dialed(peer.id, is_refused);
        if is_refused {
            self.exit_checks = 0;
        }
    }

    /// Reads answers, and writes waiting bytes.
    pub(crate) fn on_ready<D: Dial>(
        &mut self,
        peer: &Peer<D::Stream>,
        context: &mut Context<'_, D>,
        readiness: Readiness,
    ) {
        let mut output = peer.output();
        if let Some(socket) = &mut output.socket {
            socket.on_ready(readiness);
        }
        let outcome = self
            .read(peer, &mut output, context)
            .and_then(|()| output.write().map_err(End::of_socket));
        drop(output);
        match outcome {
            Ok(0) => {}
            Ok(packets) => peer.count_write(packets),
            Err(why) => self.end(peer, context, why),
        }
    }

    /// Reads everything that the peer has sent.
    fn read<D: Dial>(
        &mut self,
        peer: &Peer<D::Stream>,
        output: &mut Output<D::Stream>,
        context: &mut Context<'_, D>,
    ) -> Result<(), End> {
        while let Some(socket) = output.socket.as_mut().filter(|socket| socket.can_read) {
            let read = socket.read(context.buffer).map_err(End::of_socket)?;
            let is_ended = read == ReadResult::End;
            if let ReadResult::Bytes(bytes) = read {
                self.answers.feed(bytes);
            }
            loop {
                let answer = self.answers.next_frame().map(|answer| answer.map(<[u8]>::to_vec));
                let answer = answer.map_err(HandshakeError::Frame)?;
                let Some(answer) = answer else { break };
                match (self.phase, answer.first()) {
                    (Phase::Open { .. }, Some(&PACKET)) => self.overtaking.push(answer),
                    (Phase::Open { .. }, Some(&CLOCK_EXCHANGE)) => {
                        let exchange = &mut context.local.clock_exchange;
                        exchange.receive(peer.id, &answer[1..]).map_err(End::Failed)?;
                    }
                    _ => self.on_answer(&answer, peer, output, context)?,
                }
            }
            if is_ended {
                return Err(End::Failed(match self.phase {
                    Phase::Open { .. } => "closed by the other side".into(),
                    _ => "the connection was closed without an answer; perhaps another kind of server"
                        .into(),
                }));
            }
        }
        Ok(())
    }

    /// Handles the answer to the hello, or the reason why the peer ends the connection.
    fn on_answer<D: Dial>(
        &mut self,
        answer: &[u8],
        peer: &Peer<D::Stream>,
        output: &mut Output<D::Stream>,
        context: &mut Context<'_, D>,
    ) -> Result<(), End> {
        if let Some(index) = handshake::removed_at(answer)
            && context.local.note_removal(index)
        {
            context.events.push(Event::Removed { peer: peer.id, index });
        }
        if self.phase != Phase::Greeting {
            return Err(End::Failed(match handshake::reason(answer) {
                Some(why) => format!("refused by the other side: {why}"),
                None => "protocol error: the acceptor sent an unknown frame".into(),
            }));
        }
        if let Some(original) = handshake::original_in(answer) {
            context.peers.duplicates().note_refusal(&self.address, original, context.now);
        }
        let who = handshake::check_answer(&context.local.me, peer.id, answer)?;
        if let Some(socket) = &output.socket {
            let checked = context.local.me.check_certificate(&who, &socket.stream);
            checked.map_err(End::Refused)?;
        }
        if !context.local.hear(&who).map_err(End::Refused)? {
            let has_started = context.local.me.has_started();
            return Err(if has_started { End::NotStarted } else { End::Exchanged });
        }
        if context.peers.duplicates().original_of(Process::of(&who)).is_some() {
            return Err(End::Failed(format!("a second process runs there as {}", peer.id)));
        }
        context.peers.duplicates().was_admitted = true;
        let Supplement { is_advertised, relayed, .. } = Supplement::of_welcome(answer);
        context.relayed = relayed;
        self.origin = Some(who.origin());
        let ip = output.socket.as_ref().and_then(|socket| socket.stream.peer_ip());
        self.answered_ip = ip.and_then(|ip| AnsweredIp::new(&self.address, ip));
        self.answers.set_limit(reverse_channel::MAX_FRAME);
        let (address, announced) = (self.address.clone(), who.member.addresses);
        let incarnation = who.incarnation;
        let version = who.version;
        let answer = Answer { address, announced, is_advertised, incarnation, version };
        peer.addresses().note_answer(answer);
        let (now, timings) = (context.now, &context.peers.config.timings);
        self.phase = Phase::Open { since: now, last_progress: now };
        self.deadline = Some(now + timings.keepalive.min(timings.stalled));
        self.reported.clear();
        self.exit_checks = 0;
        if let Some(time) = context.local.unix_time {
            output.begin_with_clock(time);
        }
        output.open();
        context.local.clock_exchange.ask_now();
        peer.counters.is_connected.set(true);
        context.events.push(Event::Dialed { peer: peer.id, incarnation });
        Ok(())
    }

    /// Connects again if the connection leads to an incarnation that `is_wrong`.
    pub(crate) fn leave_if<D: Dial>(
        &mut self,
        peer: &Peer<D::Stream>,
        context: &mut Context<'_, D>,
        is_wrong: impl FnOnce(u64) -> bool,
    ) {
        if peer.announcement().is_some_and(|reached| is_wrong(reached.incarnation)) {
            self.end(peer, context, End::Failed(format!("another process runs as {}", peer.id)));
        }
    }

    /// Ends the connection permanently.
    pub(crate) fn stop<D: Dial>(
        &mut self,
        peer: &Peer<D::Stream>,
        context: &mut Context<'_, D>,
        why: &str,
    ) {
        let why = match self.phase {
            Phase::Open { .. } => End::Failed(why.into()),
            Phase::Waiting | Phase::Dialing | Phase::Greeting => End::Exchanged,
        };
        self.end(peer, context, why);
        self.deadline = None;
    }

    /// Ends the connection or the attempt to connect, and sets the time of the next attempt.
    fn end<D: Dial>(&mut self, peer: &Peer<D::Stream>, context: &mut Context<'_, D>, why: End) {
        // Whatever fails after a sender's write is only a consequence.
        let cause = peer.output().error.take().filter(|_| matches!(why, End::Failed(_)));
        let why = cause.map_or(why, End::of_socket);
        let (socket, lost) = peer.output().end();
        count(&peer.counters.lost, lost);
        if let Some(mut socket) = socket {
            if let End::Refused(why) = &why {
                // The other side may be gone already.
                let _ = socket.stream.write(&handshake::refusal(&why.to_string()));
            }
            context.sockets.deregister(&mut socket.stream);
            socket.stream.end_writing();
        }
        let has_answered = matches!(why, End::Exchanged | End::NotStarted)
            || matches!(self.phase, Phase::Open { .. });
        let why = match why {
            End::Exchanged => {
                self.reported.clear();
                None
            }
            End::NotStarted => Some(format!("{} has not started yet", peer.id)),
            End::Failed(why) => Some(why),
            End::Stalled => {
                Some(format!("it read nothing for {:?}", context.peers.config.timings.stalled))
            }
            End::Refused(why) => Some(HandshakeError::Refused(why).to_string()),
        };
        if !has_answered {
            let is_slow = context.now - self.begun >= context.peers.config.timings.connect / 2;
            peer.addresses().note_attempt(&self.address, is_slow);
            self.failed.push(self.address.clone());
        }
        let mut delay = Duration::ZERO;
        if has_answered || self.must_redial || self.untried(peer, context).is_none() {
            self.failed.clear();
            match self.exit_checks.checked_sub(1) {
                Some(left) => self.exit_checks = left,
                None => delay = self.backoff.next(),
            }
        }
        if context.local.is_removed() {
            delay = AFTER_REMOVAL;
        } else if std::mem::take(&mut self.must_redial) {
            delay = Duration::ZERO;
        }
        match (self.phase, why) {
            (Phase::Open { since, .. }, why) => {
                peer.counters.is_connected.set(false);
                context.events.push(Event::Lost { peer: peer.id, why: why.unwrap_or_default() });
                let has_lasted = context.now - since > context.peers.config.timings.max_backoff;
                if has_lasted && !context.local.is_removed() {
                    // The connection had been stable, so the peer may already be back.
                    self.backoff.reset();
                    delay = Duration::ZERO;
                }
            }
            (_, Some(why)) if self.reported.get(&self.address) != Some(&why) => {
                let address = self.address.clone();
                self.reported.insert(address.clone(), why.clone());
                context.events.push(Event::DialFailed { peer: peer.id, address, why });
            }
            _ => {}
        }
        (self.phase, self.deadline) = (Phase::Waiting, Some(context.now + delay));
    }
}
