//! The event loop that drives all of a server's peer connections. It spawns no threads itself.
//!
//! In each turn, the event loop takes the new connections, and notes the sockets that are ready. It
//! returns the packets that have arrived, and the events. A thread calls [`EventLoop::turn`] after
//! each poll of the operating system; a simulation calls it directly.
//!
//! A connection carries packets from the server that has dialed it; `reverse_channel` is the
//! exception. For each peer there is a `Dialer`, and usually one `Accepted` connection. The peers
//! are those in the settings until the protocol core names the members of the cluster.
//!
//! **Bootstrap.** Before the cluster has started, a connection carries only the two hellos, which
//! state each side's bootstrap stage. The owner of the event loop makes each stage durable
//! ([`EventLoop::found`]).
//!
//! # Reading order
//! 1. `dialer`: an outbound connection, which reconnects after a `backoff`. `dialers`: one of them
//!    for each peer.
//! 2. `accepted`: an inbound connection.
//! 3. `probes`: asks who answers at an address, to keep out a second process of a server.

mod accepted;
mod backoff;
mod dialer;
mod dialers;
mod probes;

use crate::clocks::ClockReading;
use crate::handshake::Identity;
use crate::mesh::addresses::Overrides;
use crate::mesh::local::Local;
use crate::mesh::network::Event;
use crate::mesh::peer::{Config, Peer};
use crate::mesh::peer_set::Peers;
use crate::mesh::snapshots::SnapshotRequest;
use crate::mesh::turn::{Context, Dial, Messages, NewPeer, Received};
use crate::message::PeerMessage;
use crate::net::socket::{Next, Readiness};
use accepted::Accepted;
use dialer::Dialer;
use dialers::Dialers;
use probes::Probes;
use quorate_core::{Conflict, ServerId, Stage};
use quorate_runtime::{ClusterStatus, RetiredIds, Timing};
use std::fmt;
use std::net::SocketAddr;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The maximum number of accepted connections that carry no packets.
const MAX_HANDSHAKES: usize = 64;

/// The maximum size of a read, in bytes.
const READ: usize = 64 * 1024;

/// The reason why the bootstrap of a cluster failed.
#[derive(Debug)]
pub enum FoundingError<E> {
    /// This server cannot be a member of the cluster.
    Conflict(Conflict),
    /// The log cannot record a bootstrap stage.
    Log(E),
    /// The bootstrap was cancelled.
    Stopped,
}

impl<E: fmt::Display> fmt::Display for FoundingError<E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FoundingError::Conflict(conflict) => write!(f, "{conflict}"),
            FoundingError::Log(error) => write!(f, "{error}"),
            FoundingError::Stopped => write!(f, "stopped before the bootstrap was complete"),
        }
    }
}

impl<E: std::error::Error + 'static> std::error::Error for FoundingError<E> {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            FoundingError::Conflict(conflict) => Some(conflict),
            FoundingError::Log(error) => Some(error),
            FoundingError::Stopped => None,
        }
    }
}

/// The connections of one server to its peers.
pub struct EventLoop<D: Dial> {
    /// The sockets of this event loop.
    pub sockets: D,
    /// Connections that have left this event loop, because another server wants a snapshot there.
    pub snapshots: Vec<SnapshotRequest<D::Stream>>,
    peers: Arc<Peers<D::Stream>>,
    local: Local,
    dialers: Dialers<D::Stream>,
    probes: Probes<D::Stream>,
    /// The time of the next notice, if this process is refused as a duplicate.
    next_notice: Option<Instant>,
    /// Accepted connections. Their slots are odd, and those of dialers and probes even.
    accepted: Vec<Option<Accepted<D::Stream>>>,
    /// The slots of connections that can continue without an event, each with an empty readiness.
    unfinished: Vec<(usize, Readiness)>,
    /// The connections to serve in a turn. Empty between turns, and kept for its allocation.
    turns: Vec<(usize, Readiness)>,
    /// Lent to each connection for a read.
    buffer: Vec<u8>,
    events: Vec<Event>,
}

impl<D: Dial> EventLoop<D> {
    /// Creates an event loop without connections. It dials all peers in its first turn.
    ///
    /// # Errors
    /// The settings contradict each other.
    pub fn new(config: Config, sockets: D, now: Instant) -> Result<EventLoop<D>, String> {
        EventLoop::announcing(config, false, sockets, now)
    }

    /// Creates an event loop as [`EventLoop::new`] does. `is_advertised` says whether the operator
    /// has chosen the peer address of this server.
    pub(crate) fn announcing(
        config: Config,
        is_advertised: bool,
        sockets: D,
        now: Instant,
    ) -> Result<EventLoop<D>, String> {
        config.validate()?;
        let local = Local::new(config.me.clone(), now);
        let peers = Arc::new(Peers::new(config, is_advertised));
        let dialers = Dialers::new(&peers, now);
        Ok(EventLoop {
            sockets,
            snapshots: Vec::new(),
            peers,
            local,
            dialers,
            probes: Probes::new(),
            next_notice: None,
            accepted: Vec::new(),
            unfinished: Vec::new(),
            turns: Vec::new(),
            buffer: vec![0; READ],
            events: Vec::new(),
        })
    }

    /// Sets the addresses that the operator has replaced. Must precede the first turn.
    #[doc(hidden)]
    pub fn set_overrides(&mut self, overrides: Overrides) {
        self.peers.set_overrides(overrides);
    }

    /// Announces the election timeouts of this server, which allows early elections. Must precede
    /// the first turn.
    #[doc(hidden)]
    pub fn announce_timeouts(&mut self, timing: Timing) {
        self.peers.exits().set_timeouts(timing.into());
    }

    /// Returns the peers, to which other threads send packets.
    pub fn peers(&self) -> Arc<Peers<D::Stream>> {
        Arc::clone(&self.peers)
    }

    /// Returns this server.
    pub fn me(&self) -> &Identity {
        &self.local.me
    }

    /// Advances the bootstrap of the cluster after a turn. Returns whether this server may start.
    /// `record` makes a stage durable in the log, before the other initial members hear of it.
    ///
    /// # Errors
    /// This server cannot be a member of the cluster, or `record` failed.
    pub fn found<E>(
        &mut self,
        now: Instant,
        mut record: impl FnMut(&Stage) -> Result<(), E>,
    ) -> Result<bool, FoundingError<E>> {
        if let Some(conflict) = &self.local.conflict {
            return Err(FoundingError::Conflict(conflict.clone()));
        }
        while let Some(stage) = self.local.next_stage() {
            record(&stage).map_err(FoundingError::Log)?;
            self.local.enter(stage);
            self.dialers.redial_all(now);
        }
        Ok(self.me().has_started())
    }

    /// Returns whether a connection can continue without an event.
    pub fn is_ready(&self) -> bool {
        !self.unfinished.is_empty()
            || self.peers.has_new_cluster()
            || self.peers.reverse.has_frames()
    }

    /// Returns the time at which the next turn must begin, if no event comes earlier.
    pub fn next_deadline(&self) -> Option<Instant> {
        let accepted = self.accepted.iter().flatten().map(|accepted| accepted.deadline);
        let outbound =
            [self.dialers.next_deadline(), self.probes.next_deadline(), self.next_notice];
        let question = self.local.clock_exchange.next_deadline();
        outbound.into_iter().flatten().chain(accepted).chain(question).min()
    }

    /// Sets the system clock for the next turn, in milliseconds since 1970. Without it, the peers
    /// do not learn the clock of this server.
    pub fn set_unix_time(&mut self, unix_time: u64) {
        self.local.unix_time = Some(unix_time);
    }

    /// Sets the [slew](ClockReading::slew) of the clocks for the next turn.
    #[doc(hidden)]
    pub fn set_slew(&mut self, slew: i64) {
        self.local.slew = slew;
    }

    /// Handles messages and events, and drains `messages`. Adds packets and events to `received`.
    pub fn turn<P: PeerMessage>(
        &mut self,
        now: Instant,
        messages: &mut Messages<D::Stream>,
        ready: impl IntoIterator<Item = (usize, Readiness)>,
        received: &mut Received<P>,
    ) {
        self.begin_turn(now, messages, ready, received);
        self.exchange_clocks(now, |begun| begun);
    }

    /// Takes a turn that lasts some time, as on a thread.
    pub(crate) fn real_turn<P: PeerMessage>(
        &mut self,
        now: Instant,
        messages: &mut Messages<D::Stream>,
        ready: impl IntoIterator<Item = (usize, Readiness)>,
        received: &mut Received<P>,
    ) {
        self.begin_turn(now, messages, ready, received);
        self.exchange_clocks(now, |_| ClockReading::now());
    }

    /// Ends a turn that has begun at `now`. `read_again` returns the clocks at its end.
    fn exchange_clocks(&mut self, now: Instant, read_again: fn(ClockReading) -> ClockReading) {
        let Local { unix_time: Some(time), slew, clock_exchange, .. } = &mut self.local else {
            return;
        };
        let begun =
            ClockReading { monotonic: now, system: Duration::from_millis(*time), slew: *slew };
        if clock_exchange.has_work(begun) {
            let frames_for = clock_exchange.end_turn(read_again(begun), &mut self.peers.clocks());
            for accepted in self.accepted.iter_mut().flatten() {
                accepted.write_clocks(&frames_for);
            }
        }
    }

    fn begin_turn<P: PeerMessage>(
        &mut self,
        now: Instant,
        messages: &mut Messages<D::Stream>,
        ready: impl IntoIterator<Item = (usize, Readiness)>,
        received: &mut Received<P>,
    ) {
        messages.has_new_cluster = false;
        if let Some((cluster, retired)) = self.peers.take_new_cluster() {
            self.follow(cluster, retired, now);
        }
        if self.peers.reverse.take_notice() {
            self.accepted.iter_mut().flatten().for_each(Accepted::write_reverse);
        }
        for (slot, dialed) in messages.dialed.drain(..) {
            if self.probes.contains(slot) {
                self.probe(now, |probes, context| probes.on_dialed(slot, dialed, context));
                continue;
            }
            self.dial(slot, now, |dialer, peer, context| dialer.on_dialed(peer, context, dialed));
        }
        // Each connection reads once in a turn, so a busy one cannot keep the others waiting.
        let mut turns = std::mem::take(&mut self.turns);
        turns.append(&mut self.unfinished);
        for (slot, readiness) in ready {
            match turns.iter_mut().find(|(known, _)| *known == slot) {
                Some((_, known)) => known.add(readiness),
                None => turns.push((slot, readiness)),
            }
        }
        for (slot, readiness) in turns.drain(..) {
            self.on_ready(slot, readiness, now, received);
        }
        self.turns = turns;
        // Connections that have waited come first, because the number of handshakes is limited.
        for (stream, address) in messages.accepted.drain(..) {
            self.accept(stream, address, now);
        }
        self.answer_newcomers(now);
        let mut duplicates = self.peers.duplicates();
        let notices = duplicates.take_notices(now);
        self.next_notice = duplicates.next_notice();
        drop(duplicates);
        self.begin_probes(notices, None, now);
        self.dial_all(now, Dialer::tick);
        for slot in 0..self.accepted.len() {
            let is_due = |accepted: &Accepted<_>| accepted.deadline <= now;
            if self.accepted[slot].as_ref().is_some_and(is_due) {
                self.serve(slot, now, |accepted, context| accepted.on_deadline(context));
            }
        }
        self.end_guests(now);
        received.events.append(&mut self.events);
    }

    /// Closes all connections, because this server is stopping. Returns the events.
    pub fn stop(&mut self, now: Instant) -> Vec<Event> {
        self.dial_all(now, |dialer, peer, context| {
            dialer.stop(peer, context, "this server stops");
        });
        for slot in 0..self.accepted.len() {
            self.serve(slot, now, |accepted, context| {
                accepted
                    .peer()
                    .map_or(Next::Close, |_| accepted.close(context, "this server stops".into()))
            });
        }
        std::mem::take(&mut self.events)
    }

    fn on_ready<P: PeerMessage>(
        &mut self,
        slot: usize,
        readiness: Readiness,
        now: Instant,
        received: &mut Received<P>,
    ) {
        if self.probes.contains(slot) {
            return self.probe(now, |probes, context| probes.on_ready(slot, readiness, context));
        }
        if slot.is_multiple_of(2) {
            let act = |dialer: &mut Dialer, peer: &_, context: &mut Context<'_, D>| {
                dialer.on_ready(peer, context, readiness);
            };
            self.dial(slot, now, act);
            return self.deliver_overtaking(slot, now, received);
        }
        let accepted = slot / 2;
        let peer = self.serve(accepted, now, |accepted, context| {
            decoding(accepted, context, |accepted, context| {
                accepted.on_ready(readiness, context, received)
            })
        });
        if let Some(peer) = peer {
            self.on_admitted(peer, accepted, now);
        }
    }

    /// Ends the connections with other processes of a peer that has just connected.
    fn on_admitted(&mut self, new: NewPeer, accepted: usize, now: Instant) {
        self.replace_earlier(new.id, accepted, now);
        self.local.clock_exchange.ask_now();
        self.leave_if(new.id, now, |incarnation| incarnation != new.incarnation);
        // The peer is up, so the next attempt to dial it may begin at once.
        self.dialers.on_connection(new, &self.peers, now);
    }

    /// Dials a peer again if its connection leads to an incarnation that `is_wrong`.
    fn leave_if(&mut self, id: ServerId, now: Instant, is_wrong: impl FnOnce(u64) -> bool) {
        if let Some(slot) = self.dialers.slot_of(id) {
            self.dial(slot, now, |dialer, peer, context| dialer.leave_if(peer, context, is_wrong));
        }
    }

    /// Gives the probes a turn.
    fn probe<T>(
        &mut self,
        now: Instant,
        act: impl FnOnce(&mut Probes<D::Stream>, &mut Context<'_, D>) -> T,
    ) -> T {
        let EventLoop { sockets, peers, local, probes, buffer, events, .. } = self;
        act(probes, &mut Context::new(sockets, peers, local, now, buffer, events))
    }

    fn begin_probes(&mut self, addresses: Vec<String>, newcomer: Option<&Identity>, now: Instant) {
        for address in addresses {
            let (slot, newcomer) = (self.dialers.new_slot(), newcomer.cloned());
            self.probe(now, |probes, context| probes.begin(slot, address, newcomer, context));
        }
    }

    /// Admits or refuses the processes whose probes have ended.
    fn answer_newcomers(&mut self, now: Instant) {
        for (who, is_answered) in self.probe(now, Probes::finish) {
            let is_refused = self.peers.duplicates().original_of(who).is_some();
            self.leave_if(who.id, now, |incarnation| is_refused && incarnation == who.incarnation);
            for slot in 0..self.accepted.len() {
                let new = self.serve(slot, now, |waiting, context| {
                    waiting.on_probed(who, is_answered, context)
                });
                if let Some(new) = new {
                    self.on_admitted(new, slot, now);
                }
            }
        }
    }

    /// Passes the packets that a dialer has read to the connection whose backlog they have overtaken.
    fn deliver_overtaking<P: PeerMessage>(
        &mut self,
        slot: usize,
        now: Instant,
        received: &mut Received<P>,
    ) {
        let Some((dialer, peer)) = self.dialers.get_mut(slot) else { return };
        let Some((origin, payloads)) = dialer.take_overtaking() else { return };
        let mut peers = self.accepted.iter().map(|accepted| accepted.as_ref()?.peer());
        let Some(accepted) = peers.position(|id| id == Some(peer.id)) else { return };
        self.serve(accepted, now, |accepted, context| {
            decoding(accepted, context, |accepted, context| {
                accepted.on_overtaking(origin, &payloads, context, received)
            })
        });
    }

    /// Gives each dialer a turn.
    fn dial_all(
        &mut self,
        now: Instant,
        act: impl Fn(&mut Dialer, &Peer<D::Stream>, &mut Context<'_, D>),
    ) {
        let mut next = self.dialers.slot_from(0);
        while let Some(slot) = next {
            self.dial(slot, now, &act);
            next = self.dialers.slot_from(slot + 1);
        }
    }

    /// Gives a dialer a turn, unless its peer has left the cluster.
    fn dial(
        &mut self,
        slot: usize,
        now: Instant,
        act: impl FnOnce(&mut Dialer, &Peer<D::Stream>, &mut Context<'_, D>),
    ) {
        let EventLoop { sockets, peers, local, dialers, buffer, events, .. } = self;
        let Some((dialer, peer)) = dialers.get_mut(slot) else { return };
        let mut context = Context::new(sockets, peers, local, now, buffer, events);
        act(dialer, peer, &mut context);
        for (id, address) in context.relayed {
            if id != local.me.id() && local.removal_of(id).is_none() {
                dialers.on_relayed(id, address, peers, now);
            }
        }
    }

    /// Updates the connections after a membership change.
    fn follow(&mut self, cluster: Arc<ClusterStatus>, retired: RetiredIds, now: Instant) {
        self.dialers.follow(&cluster, self.local.me.id(), &self.peers, now);
        self.local.cluster = Some(cluster);
        self.local.retired = retired;
        self.peers.exits().forget(|peer| self.local.removal_of(peer).is_some());
        for slot in 0..self.accepted.len() {
            let peer = self.accepted[slot].as_ref().and_then(Accepted::peer);
            if let Some(index) = peer.and_then(|peer| self.local.removal_of(peer)) {
                self.serve(slot, now, |accepted, context| accepted.remove(index, context));
            }
        }
    }

    /// Closes the connections to guests that have disconnected, or that this server refuses.
    fn end_guests(&mut self, now: Instant) {
        let accepted = &self.accepted;
        let is_connected =
            |peer| accepted.iter().flatten().any(|accepted| accepted.peer() == Some(peer));
        let is_refused = |peer| self.local.removal_of(peer).is_some();
        for slot in self.dialers.lost_guests(is_connected, is_refused, now) {
            let why = "it is no server of the cluster at this address";
            self.dial(slot, now, |dialer, peer, context| dialer.stop(peer, context, why));
            self.dialers.remove(slot, &self.peers);
        }
    }

    /// Gives an accepted connection a turn. Returns the peer that has connected in this turn.
    fn serve(
        &mut self,
        slot: usize,
        now: Instant,
        act: impl FnOnce(&mut Accepted<D::Stream>, &mut Context<'_, D>) -> Next,
    ) -> Option<NewPeer> {
        let EventLoop { sockets, peers, local, accepted, buffer, events, .. } = self;
        let place = accepted.get_mut(slot)?;
        let connection = place.as_mut()?;
        let mut context = Context::new(sockets, peers, local, now, buffer, events);
        let next = act(connection, &mut context);
        let Context { new_peer, suspect, newcomer, requested, .. } = context;
        if let Some((last, known)) = requested {
            self.sockets.deregister(&mut connection.socket.stream);
            let stream = place.take().map(|connection| connection.socket.stream);
            self.snapshots.extend(stream.map(|stream| SnapshotRequest { stream, last, known }));
            return None;
        }
        match next {
            Next::Wait => {}
            Next::Continue => {
                self.unfinished.push((2 * slot + 1, Readiness::default()));
            }
            Next::Close => {
                self.sockets.deregister(&mut connection.socket.stream);
                *place = None;
            }
        }
        if let Some(dialer) = suspect.and_then(|peer| self.dialers.slot_of(peer)) {
            self.dial(dialer, now, |dialer, _, _| dialer.check_for_exit(now));
        }
        if let Some((who, addresses)) = newcomer {
            self.begin_probes(addresses, Some(&who), now);
        }
        new_peer
    }

    /// Adds an inbound connection, which may come from any program.
    fn accept(&mut self, mut stream: D::Stream, address: SocketAddr, now: Instant) {
        self.make_room(now);
        let free = self.accepted.iter().position(Option::is_none);
        let slot = free.unwrap_or(self.accepted.len());
        if let Err(error) = self.sockets.register(&mut stream, 2 * slot + 1) {
            let why = error.to_string();
            return self.events.push(Event::NotAdmitted { address, why });
        }
        if free.is_none() {
            self.accepted.push(None);
        }
        let deadline = now + self.peers.config.timings.handshake;
        self.accepted[slot] = Some(Accepted::new(stream, address, deadline));
    }

    /// Closes the oldest connection without packets if there are too many. A real server finishes
    /// its handshake quickly, so unauthenticated clients cannot lock it out by holding connections
    /// open.
    fn make_room(&mut self, now: Instant) {
        let waiting = self.accepted.iter().enumerate().filter_map(|(slot, accepted)| {
            let accepted = accepted.as_ref().filter(|accepted| accepted.peer().is_none())?;
            Some((accepted.deadline, slot))
        });
        let is_full = waiting.clone().count() >= MAX_HANDSHAKES;
        if let Some((_, slot)) = waiting.min().filter(|_| is_full) {
            let why =
                format!("{MAX_HANDSHAKES} newer connections are in the middle of a handshake");
            self.serve(slot, now, |accepted, context| accepted.close(context, why));
        }
    }

    /// Closes earlier connections of a peer that has connected again.
    fn replace_earlier(&mut self, peer: ServerId, newest: usize, now: Instant) {
        for slot in (0..self.accepted.len()).filter(|slot| *slot != newest) {
            if self.accepted[slot].as_ref().and_then(Accepted::peer) == Some(peer) {
                let why = "a newer connection replaced it".into();
                self.serve(slot, now, |accepted, context| accepted.close(context, why));
            }
        }
    }
}

/// Runs a turn that decodes packets. They contain commands of a user's type, which may panic. The
/// panic has been reported on standard error. It ends one connection, and no other.
fn decoding<D: Dial>(
    accepted: &mut Accepted<D::Stream>,
    context: &mut Context<'_, D>,
    turn: impl FnOnce(&mut Accepted<D::Stream>, &mut Context<'_, D>) -> Next,
) -> Next {
    let next = catch_unwind(AssertUnwindSafe(|| turn(accepted, context)));
    next.unwrap_or_else(|_| accepted.close(context, "a packet has caused a panic".into()))
}
