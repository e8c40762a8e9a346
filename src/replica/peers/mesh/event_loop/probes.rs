//! Asks who answers at an address, without blocking the event loop.
//!
//! An open socket does not show that a process still runs: its machine may have lost power, and old
//! bytes may still arrive. A probe makes a new connection, so its answer is fresh. It sends the hello
//! of [`introduction`](crate::handshake::introduction), which every server answers.
//!
//! A probe without an answer shows nothing either: the address may be outdated, or a firewall may
//! block new connections. The newcomer is then admitted only if no other process of that server is
//! connected. Otherwise it must try again. The connection of a dead process ends within seconds.

use crate::handshake::{self, Hello, Identity, LIMIT, Supplement};
use crate::mesh::duplicates::Process;
use crate::mesh::turn::{Context, Dial};
use crate::net::frame::Decoder;
use crate::net::socket::{ReadResult, Readiness, Socket, Stream};
use quorate_core::Stage;
use std::collections::BTreeMap;
use std::io;
use std::time::Instant;

/// The probes in progress, by slot.
pub(crate) struct Probes<S>(BTreeMap<usize, Probe<S>>);

struct Probe<S> {
    address: String,
    /// The process that waits for its admission. A notice has none.
    newcomer: Option<Identity>,
    socket: Option<Socket<S>>,
    input: Decoder,
    deadline: Instant,
    has_ended: bool,
    answer: Option<Identity>,
}

impl<S: Stream> Probes<S> {
    pub(crate) fn new() -> Probes<S> {
        Probes(BTreeMap::new())
    }

    pub(crate) fn contains(&self, slot: usize) -> bool {
        self.0.contains_key(&slot)
    }

    pub(crate) fn next_deadline(&self) -> Option<Instant> {
        self.0.values().map(|probe| probe.deadline).min()
    }

    /// Begins a probe in an unused slot.
    pub(crate) fn begin<D: Dial<Stream = S>>(
        &mut self,
        slot: usize,
        address: String,
        newcomer: Option<Identity>,
        context: &mut Context<'_, D>,
    ) {
        let timings = &context.peers.config.timings;
        context.sockets.dial(slot, &address, timings.connect);
        // The newcomer must get its answer before it gives up on the handshake.
        let deadline = context.now + timings.handshake * 3 / 4;
        let (socket, input, answer) = (None, Decoder::new(LIMIT), None);
        let probe = Probe { address, newcomer, socket, input, deadline, has_ended: false, answer };
        self.0.insert(slot, probe);
    }

    /// Sends the hello on a new connection.
    pub(crate) fn on_dialed<D: Dial<Stream = S>>(
        &mut self,
        slot: usize,
        dialed: io::Result<S>,
        context: &mut Context<'_, D>,
    ) {
        let Some(probe) = self.0.get_mut(&slot) else { return };
        let sent = dialed.and_then(|mut stream| {
            context.sockets.register(&mut stream, slot)?;
            let socket = probe.socket.insert(Socket::new(stream));
            let hello = Hello { from: asking(context), to: context.local.me.id() };
            // The dialed address tells a notice from a mere question.
            let dialed = probe.newcomer.is_none().then(|| probe.address.clone());
            socket.out = hello.encode_with(&Supplement { dialed, ..Supplement::default() });
            socket.write()
        });
        probe.has_ended = sent.is_err();
    }

    pub(crate) fn on_ready<D: Dial<Stream = S>>(
        &mut self,
        slot: usize,
        readiness: Readiness,
        context: &mut Context<'_, D>,
    ) {
        if let Some(probe) = self.0.get_mut(&slot).filter(|probe| !probe.has_ended) {
            probe.has_ended = probe.read(readiness, context).is_err() || probe.answer.is_some();
        }
    }

    /// Removes the probes that have ended, and refuses each newcomer whose original has answered.
    /// Returns the newcomers that need not wait any longer, and whether a probe got an answer.
    pub(crate) fn finish<D: Dial<Stream = S>>(
        &mut self,
        context: &mut Context<'_, D>,
    ) -> Vec<(Process, bool)> {
        let mut decided = Vec::new();
        let now = context.now;
        // A server that has moved need not wait for a second timeout at its old address.
        let is_vacant = |probe: &Probe<S>| {
            let id = probe.newcomer.as_ref().map(Identity::id);
            let peer = id
                .filter(|id| !context.local.is_connected(*id))
                .and_then(|id| context.peers.get(id));
            peer.is_some_and(|peer| peer.addresses().vacant.contains(&probe.address))
        };
        let is_over = |_: &usize, probe: &mut Probe<S>| {
            probe.has_ended || probe.deadline <= now || (probe.socket.is_none() && is_vacant(probe))
        };
        for (_, mut probe) in Vec::from_iter(self.0.extract_if(.., is_over)) {
            if let Some(socket) = &mut probe.socket {
                context.sockets.deregister(&mut socket.stream);
            }
            let Some(newcomer) = probe.newcomer else { continue };
            let process = Process::of(&newcomer);
            let found = probe.answer.filter(|who| who.member.log == newcomer.member.log);
            if found.as_ref().is_some_and(|who| Process::of(who) != process) {
                context.peers.duplicates().refuse(process, probe.address);
            }
            let is_related = |other: &&mut Probe<S>| other.newcomer.as_ref() == Some(&newcomer);
            let mut others = self.0.values_mut().filter(is_related);
            if found.is_some() || others.next().is_none() {
                others.for_each(|other| other.newcomer = None);
                decided.push((process, found.is_some()));
            }
        }
        decided
    }
}

impl<S: Stream> Probe<S> {
    /// Reads the answer, as far as it has arrived.
    fn read<D: Dial>(
        &mut self,
        readiness: Readiness,
        context: &mut Context<'_, D>,
    ) -> io::Result<()> {
        let Some(socket) = &mut self.socket else { return Ok(()) };
        socket.on_ready(readiness);
        socket.write()?;
        while socket.can_read && self.answer.is_none() {
            match socket.read(context.buffer)? {
                ReadResult::Bytes(bytes) => self.input.feed(bytes),
                ReadResult::Nothing => {}
                ReadResult::End => return Err(io::ErrorKind::UnexpectedEof.into()),
            }
            if let Some(payload) = self.input.next_frame().map_err(io::Error::other)? {
                let me = asking(context);
                let who = handshake::check_introduction(&me, payload).map_err(io::Error::other)?;
                me.check_certificate(&who, &socket.stream).map_err(io::Error::other)?;
                self.answer = Some(who);
            }
        }
        Ok(())
    }
}

/// Returns the identity with which this server only asks, and replaces no connection.
fn asking<D: Dial>(context: &Context<'_, D>) -> Identity {
    Identity { stage: Stage::Asking, ..context.local.me.clone() }
}
