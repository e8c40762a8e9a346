//! The state machine of an inbound connection, which a peer has dialed.
//!
//! The peer introduces itself, and then only sends packets. This side answers the hello, and later
//! writes only clocks, packets that overtake a backlog, or why it ends the connection. It then
//! keeps reading for a moment: if unread bytes were left, the system would reset the connection,
//! and the peer could lose the reason.

use crate::handshake::introduction::reachable;
use crate::handshake::{self, LIMIT, Refusal, Supplement};
use crate::mesh::duplicates::Process;
use crate::mesh::local::{Admission, Local};
use crate::mesh::network::Event;
use crate::mesh::peer_set::Peers;
use crate::mesh::slow_links::reverse_channel::{self, ReverseChannel};
use crate::mesh::slow_links::sign_of_life::SignOfLife;
use crate::mesh::snapshots;
use crate::mesh::turn::{Context, Dial, NewPeer, Received};
use crate::message::{self, Content, InvalidInput, PeerMessage};
use crate::net::frame::{self, Decoder};
use crate::net::socket::{Next, ReadResult, Readiness, Socket, Stream};
use quorate_core::{Index, ServerId, Stage};
use quorate_runtime::Origin;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Instant;

/// An accepted connection.
pub(crate) struct Accepted<S> {
    pub(crate) socket: Socket<S>,
    address: SocketAddr,
    input: Decoder,
    /// The payload of the hello, while its answer waits for probes.
    hello: Vec<u8>,
    phase: Phase,
    sign_of_life: SignOfLife,
    /// Exists while the connection is open.
    reverse: Option<Arc<ReverseChannel>>,
    /// Tells other connections of the peer that this one exists.
    admission: Option<Arc<Admission>>,
    /// The time at which the connection ends. Only packets of an admitted peer extend it.
    pub(crate) deadline: Instant,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Phase {
    /// The hello must arrive before the deadline.
    Greeting,
    /// This process waits while probes look for another one with its identity.
    Probing(Process),
    /// Packets of this server arrive.
    Open(ServerId, Origin),
    /// The other side has asked who this server is. It may request a snapshot. It has an id unless
    /// it is an operator's tool.
    Asked(Option<ServerId>),
    /// The connection lingers, so that the other side can read the last bytes.
    Lingering,
}

impl<S: Stream> Accepted<S> {
    pub(crate) fn new(stream: S, address: SocketAddr, deadline: Instant) -> Accepted<S> {
        let (socket, input) = (Socket::new(stream), Decoder::new(LIMIT));
        let (phase, sign_of_life) = (Phase::Greeting, SignOfLife::default());
        let (hello, reverse, admission) = (Vec::new(), None, None);
        Accepted {
            socket,
            address,
            input,
            hello,
            phase,
            sign_of_life,
            reverse,
            admission,
            deadline,
        }
    }

    /// Returns the server that sends packets on this connection.
    pub(crate) fn peer(&self) -> Option<ServerId> {
        match self.phase {
            Phase::Open(peer, _) => Some(peer),
            Phase::Greeting | Phase::Probing(_) | Phase::Asked(_) | Phase::Lingering => None,
        }
    }

    /// Ends the connection at its deadline.
    pub(crate) fn on_deadline<D: Dial>(&mut self, context: &mut Context<'_, D>) -> Next {
        let silence = context.peers.config.timings.silence;
        self.close(
            context,
            match self.phase {
                Phase::Open(..) => format!("silent for {silence:?}"),
                _ => "no handshake in time".into(),
            },
        )
    }

    /// Reads once, and handles everything that has arrived.
    pub(crate) fn on_ready<P: PeerMessage, D: Dial>(
        &mut self,
        readiness: Readiness,
        context: &mut Context<'_, D>,
        received: &mut Received<P>,
    ) -> Next {
        self.socket.on_ready(readiness);
        if let Err(error) = self.socket.write() {
            return self.on_hang_up(context, error.to_string());
        }
        if !self.socket.can_read {
            return Next::Wait;
        }
        let is_ended = match self.socket.read(context.buffer) {
            Ok(ReadResult::Bytes(bytes)) => {
                self.input.feed(bytes);
                false
            }
            Ok(read) => read == ReadResult::End,
            Err(error) => return self.on_hang_up(context, error.to_string()),
        };
        let handled = match self.phase {
            Phase::Greeting => self.greet(context).map_err(|why| self.refuse_hello(&why, context)),
            Phase::Open(peer, origin) => {
                self.decode(peer, origin, context, received).map_err(|invalid| {
                    let _ = self.refuse(&invalid.to_string(), context);
                    let why = format!("refused: {invalid}");
                    let is_undecodable = matches!(invalid, InvalidInput::Undecodable(_));
                    context.events.push(Event::Ended { peer, why, is_undecodable });
                })
            }
            Phase::Asked(server) => {
                let request = self.input.next_frame().ok().flatten();
                let requested = request.and_then(snapshots::requested);
                if requested.is_some()
                    && let Some(server) = server
                    && let Some(index) = context.local.removal_of(server)
                {
                    // The other side would take any frame for the beginning of the snapshot.
                    self.report_refusal(&Refusal::Removed { server, index }, context);
                    return Next::Close;
                }
                context.requested = requested;
                Ok(())
            }
            Phase::Probing(_) | Phase::Lingering => {
                self.input = Decoder::new(LIMIT);
                Ok(())
            }
        };
        match (handled, is_ended) {
            (_, true) => self.on_hang_up(context, "closed by the other side".into()),
            (Ok(()), _) if !self.socket.can_read => Next::Wait,
            _ => Next::Continue,
        }
    }

    /// Answers the hello when it has arrived.
    fn greet<D: Dial>(&mut self, context: &mut Context<'_, D>) -> Result<(), Refusal> {
        let Some(hello) = handshake::read_hello(&mut self.input)? else { return Ok(()) };
        let hello = hello.to_vec();
        self.answer(&hello, context)
    }

    /// Answers the hello of a process that has waited for probes.
    pub(crate) fn on_probed<D: Dial>(
        &mut self,
        who: Process,
        is_answered: bool,
        context: &mut Context<'_, D>,
    ) -> Next {
        if self.phase != Phase::Probing(who) {
            return Next::Wait;
        }
        let is_other = context.local.last_admitted(who.id) != Some(who.incarnation);
        if !is_answered && is_other && context.local.is_connected(who.id) {
            let why = format!("an earlier process of {} is still connected", who.id);
            return self.close(context, why);
        }
        let hello = std::mem::take(&mut self.hello);
        self.answer(&hello, context).unwrap_or_else(|why| self.refuse_hello(&why, context));
        Next::Wait
    }

    /// Admits or refuses the sender of a hello, or lets it wait for probes.
    fn answer<D: Dial>(
        &mut self,
        hello: &[u8],
        context: &mut Context<'_, D>,
    ) -> Result<(), Refusal> {
        let Context { local, peers, now, .. } = context;
        let who = handshake::check_hello(&local.me, hello)?;
        let Supplement { dialed, exit_hints, .. } = Supplement::of_hello(hello);
        local.me.check_certificate(&who, &self.socket.stream)?;
        let (peer, incarnation) = (who.id(), who.incarnation);
        let announced = reachable(&who.member.addresses.peers, &self.address.to_string());
        if self.phase == Phase::Greeting && (dialed.is_some() || who.has_started()) {
            peers.duplicates().hear(&local.me, &who, self.address.ip(), *now);
        }
        if peers.is_duplicate() {
            // A peer that has restarted would take this process for the original.
            return Err(Refusal::Superseded(local.me.id()));
        }
        let heard = local.hear(&who);
        if let (Ok(true), Some(index)) = (&heard, local.removal_of(peer)) {
            self.answer_last(handshake::removal(peer, index), context);
            self.report_refusal(&Refusal::Removed { server: peer, index }, context);
            let _ = self.socket.write();
            return Ok(());
        }
        match heard {
            Ok(true) => {
                let process = Process::of(&who);
                let original = peers.duplicates().original_of(process);
                if let Some(original) = original {
                    // This may be the late hello of an earlier start, so only a notice is reported.
                    let _ = self.refuse(&handshake::duplicate_reason(peer, &original), context);
                    return Ok(());
                }
                let places = match self.phase {
                    Phase::Greeting => places_of_original(process, &announced, local, peers),
                    _ => Vec::new(),
                };
                if !places.is_empty() {
                    (self.phase, self.hello) = (Phase::Probing(process), hello.to_vec());
                    self.deadline = *now + peers.config.timings.handshake;
                    context.newcomer = Some((who, places));
                    return Ok(());
                }
                self.admission = Some(local.admit(peer, incarnation)?);
                self.phase = Phase::Open(peer, who.origin());
                self.deadline = *now + peers.config.timings.silence;
                self.input.set_limit(peers.config.max_frame);
                let supplement = supplement_for(peer, local, peers);
                self.socket.out = handshake::welcome_with(&local.me, peer, &supplement);
                self.reverse = Some(peers.reverse.open(peer));
                peers.exits().on_hello(peer, exit_hints, self.address.port());
                context.new_peer = Some(NewPeer { id: peer, incarnation, announced, dialed });
                context.events.push(Event::Accepted { peer, incarnation });
            }
            Err(why) if who.has_started() && local.me.has_started() => return Err(why),
            // A bootstrapping server needs only the answer, which lists the members. If two initial
            // members conflict, the side that dials reports it.
            heard => {
                let answer = handshake::welcome(&local.me, peer);
                if local.me.has_started()
                    && let Err(why) = heard
                {
                    self.report_refusal(&why, context);
                }
                self.answer_last(answer, context);
                if who.stage == Stage::Asking {
                    let is_server = !who.cluster.is_empty();
                    self.phase = Phase::Asked(is_server.then_some(peer));
                    self.deadline = context.now + context.peers.config.timings.handshake;
                }
            }
        }
        // An error reaches the event loop as a socket event.
        let _ = self.socket.write();
        Ok(())
    }

    /// Delivers all complete packets, up to the first invalid frame.
    fn decode<P: PeerMessage, D: Dial>(
        &mut self,
        peer: ServerId,
        origin: Origin,
        context: &Context<'_, D>,
        received: &mut Received<P>,
    ) -> Result<(), InvalidInput> {
        let (me, before) = (context.local.me.id(), received.packets.len());
        self.deadline = context.now + context.peers.config.timings.silence;
        let decoded = loop {
            let payload = match self.input.next_frame() {
                Ok(Some(payload)) => payload,
                Ok(None) => break Ok(()),
                Err(error) => break Err(InvalidInput::Other(error.to_string())),
            };
            match message::decode::<P>(payload) {
                Ok(Content::KeepAlive) => {}
                Ok(Content::Refusal(why)) => {
                    break Err(InvalidInput::Other(format!("the other side refused: {why}")));
                }
                Ok(Content::Packet(packet)) => {
                    let (from, to) = (packet.sender(), packet.receiver());
                    if (from, to) != (peer, me) {
                        break Err(InvalidInput::Other(format!(
                            "a message from {from} to {to} on the connection from {peer} to {me}"
                        )));
                    }
                    self.sign_of_life.note(packet.kind(), payload);
                    received.packets.push((origin, packet));
                }
                Err(why) => break Err(why),
            }
        };
        let pending = self.input.buffered().len();
        let is_receiving = pending >= frame::LONG;
        context.peers.count_received(peer, received.packets.len() - before, is_receiving);
        if let Some(payload) = self.sign_of_life.due(pending > 0 && decoded.is_ok(), context.now)
            && let Ok(Content::Packet(packet)) = message::decode::<P>(payload)
        {
            received.packets.push((origin, packet.repeated()));
        }
        decoded
    }

    /// Writes the frames of the reverse channel.
    pub(crate) fn write_reverse(&mut self) {
        let frames = self.reverse.as_ref().map(|channel| channel.take()).unwrap_or_default();
        self.write_frames(frames);
    }

    /// Writes the frames of the clock exchange.
    pub(crate) fn write_clocks(&mut self, frames_for: impl Fn(ServerId) -> Vec<u8>) {
        if let Phase::Open(peer, _) = self.phase {
            self.write_frames(frames_for(peer));
        }
    }

    /// Writes frames to the dialer. They are lost if it reads nothing.
    fn write_frames(&mut self, frames: Vec<u8>) {
        if !frames.is_empty() && self.socket.unwritten() < reverse_channel::MAX_UNSENT {
            self.socket.out.extend(frames);
            // An error reaches the event loop as a socket event.
            let _ = self.socket.write();
        }
    }

    /// Delivers packets that have overtaken those of this connection, if they come from its peer.
    pub(crate) fn on_overtaking<P: PeerMessage, D: Dial>(
        &mut self,
        origin: Origin,
        payloads: &[Vec<u8>],
        context: &mut Context<'_, D>,
        received: &mut Received<P>,
    ) -> Next {
        let Some(peer) = self.peer().filter(|peer| self.phase == Phase::Open(*peer, origin)) else {
            return Next::Wait;
        };
        let route = (peer, context.local.me.id());
        for payload in payloads {
            match message::decode::<P>(payload) {
                Ok(Content::Packet(packet)) if (packet.sender(), packet.receiver()) == route => {
                    self.sign_of_life.note(packet.kind(), payload);
                    received.packets.push((origin, packet));
                }
                _ => return self.close(context, "an invalid packet on the reverse channel".into()),
            }
        }
        let is_receiving = self.input.buffered().len() >= frame::LONG;
        context.peers.count_received(peer, payloads.len(), is_receiving);
        Next::Wait
    }

    /// Ends the connection of a server that has just been removed.
    pub(crate) fn remove<D: Dial>(&mut self, index: Index, context: &mut Context<'_, D>) -> Next {
        let Some(server) = self.peer() else { return Next::Wait };
        let why = Refusal::Removed { server, index }.to_string();
        context.events.push(Event::Ended { peer: server, why, is_undecodable: false });
        self.answer_last(handshake::removal(server, index), context);
        if self.socket.write().is_err() { Next::Close } else { Next::Wait }
    }

    /// Refuses a hello, and tells both sides why.
    fn refuse_hello<D: Dial>(&mut self, why: &Refusal, context: &mut Context<'_, D>) {
        let _ = self.refuse(&why.to_string(), context);
        self.report_refusal(why, context);
    }

    /// Reports that this side refuses the server that has connected.
    fn report_refusal<D: Dial>(&self, why: &Refusal, context: &mut Context<'_, D>) {
        let (address, why) = (self.address, format!("refused: {why}"));
        context.events.push(Event::NotAdmitted { address, why });
    }

    /// Ends the connection with a reason that the other side can read.
    fn refuse<D: Dial>(&mut self, why: &str, context: &Context<'_, D>) -> std::io::Result<()> {
        self.answer_last(handshake::refusal(why), context);
        self.socket.write()
    }

    /// Writes the last bytes, and leaves the other side some time to read them.
    fn answer_last<D: Dial>(&mut self, bytes: Vec<u8>, context: &Context<'_, D>) {
        (self.phase, self.reverse) = (Phase::Lingering, None);
        self.deadline = context.now + context.peers.config.timings.linger;
        self.socket.out.extend(bytes);
    }

    /// Reports that the other side has ended the connection.
    fn on_hang_up<D: Dial>(&mut self, context: &mut Context<'_, D>, why: String) -> Next {
        // Peers hang up on a removed server, and each would warn about a new connection from it.
        if let Some(peer) = self.peer()
            && !context.local.is_removed()
            && context.peers.exits().on_hang_up(peer)
        {
            context.suspect = Some(peer);
        }
        self.close(context, why)
    }

    /// Reports the end of the connection.
    pub(crate) fn close<D: Dial>(&mut self, context: &mut Context<'_, D>, why: String) -> Next {
        match self.phase {
            Phase::Open(peer, _) => {
                context.events.push(Event::Ended { peer, why, is_undecodable: false })
            }
            Phase::Greeting | Phase::Probing(_) => {
                context.events.push(Event::NotAdmitted { address: self.address, why });
            }
            Phase::Asked(_) | Phase::Lingering => {}
        }
        self.phase = Phase::Lingering;
        Next::Close
    }
}

/// Returns the addresses at which another process may run with the identity of a newcomer. After an
/// ordinary restart, the newcomer itself answers there.
fn places_of_original<S>(
    Process { id, incarnation }: Process,
    announced: &str,
    local: &Local,
    peers: &Peers<S>,
) -> Vec<String> {
    let is_known = local.last_admitted(id) == Some(incarnation);
    let Some(peer) = peers.get(id).filter(|_| !is_known) else { return Vec::new() };
    let is_other_connected = local.is_connected(id);
    let (reached, book) = (peer.announcement(), peer.addresses());
    let mut places = match reached {
        Some(other) if other.incarnation != incarnation => other.reached_at,
        _ if is_other_connected => Vec::from_iter(book.announced.clone()),
        // A copy that has kept the advertised address of its original would lead this server there.
        _ if peers.overrides().replaces(id, announced) => vec![announced.to_owned()],
        None => book.candidates(),
        Some(_) => Vec::new(),
    };
    places.retain(|address| is_other_connected || !book.vacant.contains(address));
    places
}

/// Returns the supplement of the welcome for a peer.
fn supplement_for<S>(receiver: ServerId, local: &Local, peers: &Peers<S>) -> Supplement {
    let members = local.cluster.as_ref().map(|cluster| cluster.membership.configuration);
    let is_member = |id| members.is_some_and(|members| members.has_member(id));
    let all = peers.all();
    let others = all.iter().filter(|peer| peer.id != receiver && is_member(peer.id));
    let relayed = others.filter_map(|peer| Some((peer.id, peer.addresses().announced.clone()?)));
    let (is_advertised, relayed) = (peers.is_advertised, relayed.collect());
    Supplement { is_advertised, relayed, ..Supplement::default() }
}
