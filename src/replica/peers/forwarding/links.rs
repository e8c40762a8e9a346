//! The links from one server to its peers, which carry both protocol messages and forwarded
//! requests.
//!
//! Each client has batches of its own, but they travel together: a router sends all of one turn with
//! one write, the leader submits all that arrive together, and it returns the results of one batch of
//! its driver with one write.

mod execution;
mod transport;

pub use transport::PeerTransport;

use crate::clocks::{ClockBounds, ClockReading};
use crate::encoding::{MAX_REQUEST, read_back};
use crate::forwarding::calls::Calls;
use crate::forwarding::error::{RouteError, RouteResult};
use crate::forwarding::packet::{BatchId, Header, Incoming, Packet, PacketOf, Requests};
use crate::forwarding::reply_batch::ReplyBatch;
use crate::forwarding::table::{Destination, Forwarded};
use crate::forwarding::unsent_results::UnsentResults;
use crate::handshake::introduction::{self, IntroductionError};
use crate::handshake::{HandshakeError, Identity};
use crate::mesh::addresses::{Announcement, Overrides};
use crate::mesh::network::{Connect, Event, Network, PeerStatus};
use crate::replicated::Replicated;
use quorate_core::{Configuration, Index, ServerId};
use quorate_runtime::sync::{Gauge, Mutex, OnceLock, ReadGuard, RwLock, log_safely};
use quorate_runtime::{Client, Delivery, MessageSink, Origin, Request};
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The links of one server to the others. It sends the messages of the protocol, forwards requests
/// to the leader, and executes the requests that other servers forward.
pub struct PeerLinks<M: Replicated> {
    pub(super) id: ServerId,
    network: RwLock<RunningNetwork<M>>,
    /// The server of this process; set once it has started.
    client: OnceLock<Client<M>>,
    /// The index of a committed configuration without this server, if a peer has named one. `client`
    /// is set under this lock, so whichever of the two comes second reports the removal.
    removed_at: Mutex<Option<Index>>,
    pub(super) forwarded: Forwarded<M::Reply>,
    /// The results for other servers that are not sent yet.
    results: Mutex<UnsentResults<M::Command, M::Query, M::Reply>>,
    calls: Calls,
    observer: Box<dyn Fn(&Event) + Send + Sync>,
    sent: Gauge,
    executed: Gauge,
    committed_version: Gauge,
    members: Gauge,
    last_session_id: Arc<Gauge>,
}

/// The network, while the transport runs.
type RunningNetwork<M> = Option<Box<dyn Network<PacketOf<M>>>>;

impl<M: Replicated> PeerLinks<M> {
    /// Creates the links of one start of a server, and the transport for its runtime. `connect`
    /// starts the network; `observer` is called with each event of a connection.
    pub fn new(
        id: ServerId,
        incarnation: u64,
        connect: Connect<PacketOf<M>>,
        observer: impl Fn(&Event) + Send + Sync + 'static,
    ) -> (Arc<PeerLinks<M>>, PeerTransport<M>) {
        let links = Arc::new(PeerLinks {
            id,
            network: RwLock::new(None),
            client: OnceLock::new(),
            removed_at: Mutex::default(),
            forwarded: Forwarded::new(id, incarnation),
            results: Mutex::default(),
            calls: Calls::default(),
            observer: Box::new(observer),
            sent: Gauge::new(0),
            executed: Gauge::new(0),
            committed_version: Gauge::new(0),
            members: Gauge::new(Configuration::MAX_MEMBERS as u64),
            last_session_id: Arc::default(),
        });
        let transport = PeerTransport::new(Arc::clone(&links), connect);
        (links, transport)
    }

    /// Sets the server that executes the requests of other servers' clients. It stops if the thread
    /// of the network panics.
    pub fn serve(&self, client: Client<M>) {
        if let Some(network) = self.network().as_ref() {
            let server = client.clone();
            network.report_panic_to(Box::new(move |text| server.report_panic("peers", text)));
        }

        let removed_at = self.removed_at.lock();
        // Later calls have no effect.
        let client = self.client.get_or_init(|| client);
        // A peer may have refused this server before.
        if let Some(index) = *removed_at {
            client.report_removal(index);
        }
    }

    /// Tells the server of this process that a peer knows of its removal.
    fn on_removed(&self, index: Index) {
        let mut removed_at = self.removed_at.lock();
        let index = *removed_at.get_or_insert(index);
        if let Some(client) = self.client.get() {
            client.report_removal(index);
        }
    }

    /// Asks the server at `host:port` who it is. May block for two seconds.
    ///
    /// # Errors
    /// No server of this cluster answers there.
    pub fn ask(&self, address: &str) -> Result<Identity, IntroductionError> {
        // Release the lock before blocking, because other threads need it.
        let network = self.network();
        let known =
            network.as_ref().map(|network| (network.me().clone(), network.certificates().clone()));
        drop(network);
        let (me, certificates) =
            known.ok_or_else(|| io::Error::from(io::ErrorKind::NotConnected))?;
        let who = introduction::ask(address, &me, &certificates, introduction::TIMEOUT)?;
        me.check_founding(&who).map_err(HandshakeError::Refused)?;
        Ok(who)
    }

    /// Sets the function that executes the calls of other servers. It may block.
    #[doc(hidden)]
    pub fn answer_calls(&self, handler: impl Fn(&[u8]) -> Vec<u8> + Send + Sync + 'static) {
        self.calls.set_handler(Box::new(handler));
    }

    /// Sends a call to the leader. Waits for the answer, at most for `limit` and while it leads.
    #[doc(hidden)]
    pub fn call(&self, to: ServerId, call: Vec<u8>, limit: Duration) -> Option<Vec<u8>> {
        let id = self.forwarded.new_id();
        let answer = self.calls.begin(id);
        self.send(&mut vec![Packet::call(Header { from: self.id, to, batch: id }, &call)]);
        let answer = answer.wait(limit).flatten();
        self.calls.end(id, None);
        answer
    }

    /// Returns the identity of this server, while it runs.
    pub fn identity(&self) -> Option<Identity> {
        self.network().as_ref().map(|network| network.me().clone())
    }

    /// Returns the addresses that this server and its connected peers announce.
    pub fn announcements(&self) -> Vec<Announcement> {
        self.network().as_ref().map(|network| network.announcements()).unwrap_or_default()
    }

    /// Returns the bounds of the true time, given the clocks of this server.
    #[doc(hidden)]
    pub fn clock_bounds(&self, now: ClockReading) -> ClockBounds {
        self.network().as_ref().map_or(ClockBounds::UNKNOWN, |network| network.clock_bounds(now))
    }

    /// Returns a version that the cluster has for good, or 0. A later one in the log may be replaced.
    #[doc(hidden)]
    pub fn committed_version(&self) -> u16 {
        self.committed_version.get() as u16
    }

    /// Returns the number of voters and learners, or its maximum until the driver has reported it.
    #[doc(hidden)]
    pub fn members(&self) -> usize {
        self.members.get() as usize
    }

    /// Returns the gauge in which the sessions of this server publish their greatest id.
    #[doc(hidden)]
    pub fn last_session_id(&self) -> &Arc<Gauge> {
        &self.last_session_id
    }

    /// Returns how far the clock of each recently heard peer is ahead, in milliseconds.
    #[doc(hidden)]
    pub fn clock_offsets(&self, now: ClockReading) -> Vec<(ServerId, i64)> {
        self.network().as_ref().map(|network| network.clock_offsets(now)).unwrap_or_default()
    }

    /// Describes the processes that run with the identity of another server, first this one.
    #[doc(hidden)]
    pub fn duplicates(&self, now: Instant) -> Vec<String> {
        self.network().as_ref().map(|network| network.duplicates(now)).unwrap_or_default()
    }

    /// Returns whether the peers refuse this process, because another one has its identity.
    #[doc(hidden)]
    pub fn is_duplicate(&self) -> bool {
        self.network().as_ref().is_some_and(|network| network.is_duplicate())
    }

    /// Returns the addresses in the log that the settings have replaced.
    #[doc(hidden)]
    pub fn overrides(&self) -> Overrides {
        self.network().as_ref().map(|network| network.overrides()).unwrap_or_default()
    }

    /// Returns the address of a peer in the settings.
    #[doc(hidden)]
    pub fn configured(&self, peer: ServerId) -> Option<String> {
        self.network().as_ref().and_then(|network| network.configured(peer))
    }

    /// Returns a voter because of which all elections wait for a timeout.
    #[doc(hidden)]
    pub fn voter_with_other_timeouts(&self) -> Option<ServerId> {
        self.network().as_ref().and_then(|network| network.voter_with_other_timeouts())
    }

    /// Returns the metrics of each peer.
    pub fn status(&self) -> Vec<PeerStatus> {
        self.network().as_ref().map(|network| network.status()).unwrap_or_default()
    }

    /// Returns the number of requests that were forwarded to a leader, retries included.
    pub fn sent(&self) -> u64 {
        self.sent.get()
    }

    /// Returns the number of requests that this server has executed for others.
    pub fn executed(&self) -> u64 {
        self.executed.get()
    }

    /// Checks that this server may serve requests. A leader that removes itself still serves until
    /// it steps down.
    ///
    /// # Errors
    /// This server was removed from the cluster.
    #[doc(hidden)]
    pub fn check_not_removed(&self) -> Result<(), RouteError> {
        let removed_at = *self.removed_at.lock();
        match removed_at {
            Some(index) if self.forwarded.leader() != Some(self.id) => {
                Err(RouteError::Removed(index))
            }
            _ => Ok(()),
        }
    }

    /// Finds the destination of a batch. Unless that is this server, the table then has the batch.
    ///
    /// # Errors
    /// This server was removed from the cluster, or the leader could not read a query.
    pub(super) fn route(
        &self,
        requests: &Requests<M::Command, M::Query>,
        replies: &Arc<ReplyBatch<M::Reply>>,
        allowance: Option<u64>,
    ) -> RouteResult<Destination> {
        self.check_not_removed()?;

        let is_connected = |leader| self.is_connected(leader);
        let destination =
            self.forwarded.add(requests.are_writes(), replies, allowance, is_connected);

        if let Destination::Leader(header) = destination {
            check_queries::<M>(requests).inspect_err(|_| self.forwarded.remove(header.batch))?;
            self.sent.add(requests.len() as u64);
        }
        Ok(destination)
    }

    /// Sends the batches of an outbox. Those that the network drops, because too many bytes wait for
    /// the leader, fail with [`RouteError::Busy`].
    pub(super) fn send_forwarded(&self, outbox: &mut Vec<PacketOf<M>>) {
        let id_of = |packet: &PacketOf<M>| match packet {
            Packet::Forward { batch, .. } => Some(*batch),
            _ => None,
        };
        let batches: Vec<Option<BatchId>> = outbox.iter().map(id_of).collect();

        let dropped = match self.network().as_ref() {
            Some(network) => network.send(outbox),
            None => (0..outbox.drain(..).count()).collect(),
        };
        for id in dropped.into_iter().filter_map(|position| batches[position]) {
            self.forwarded.refuse(id, &RouteError::Busy);
        }
    }

    fn network(&self) -> ReadGuard<'_, RunningNetwork<M>> {
        self.network.read()
    }

    fn is_connected(&self, peer: ServerId) -> bool {
        self.network().as_ref().is_some_and(|network| network.is_connected(peer))
    }

    fn has_exited(&self, peer: ServerId) -> bool {
        self.network().as_ref().is_some_and(|network| network.has_exited(peer))
    }

    /// Returns whether a long packet from a peer has begun to arrive.
    pub(crate) fn is_receiving(&self, peer: ServerId) -> bool {
        self.network().as_ref().is_some_and(|network| network.is_receiving(peer))
    }

    /// Sends packets, and returns the number of those that were dropped.
    fn send(&self, packets: &mut Vec<PacketOf<M>>) -> usize {
        match self.network().as_ref() {
            Some(network) => network.send(packets).len(),
            None => packets.drain(..).count(),
        }
    }

    /// Handles the packets of one turn of the event loop.
    fn accept(
        self: &Arc<Self>,
        packets: &mut Vec<(Origin, PacketOf<M>)>,
        sink: &MessageSink<M::Command>,
    ) {
        let mut deliveries = Vec::with_capacity(packets.len());
        let mut local = Vec::new();
        for (origin, packet) in packets.drain(..) {
            match packet.decode() {
                Incoming::Protocol(message) => deliveries.push(Delivery { origin, message }),
                Incoming::Requests { header, requests, allowance } => {
                    self.execute(header, requests, allowance, &mut local);
                }
                Incoming::Results { batch, first, results } => {
                    self.on_results(batch, first, results)
                }
                Incoming::Call { header, content } => {
                    let links = Arc::clone(self);
                    self.calls.execute(content, move |answer| {
                        links.send(&mut vec![Packet::answer(header.reversed(), &answer)]);
                    });
                }
                Incoming::Answer { call, content } => self.calls.end(call, Some(content)),
            }
        }

        if let Some(client) = self.client.get()
            && !local.is_empty()
        {
            submit(&mut local, |requests| client.submit(requests));
        }
        self.send_results();
        if !deliveries.is_empty() {
            sink.push_or_run(&mut deliveries);
        }
    }

    fn on_results(&self, batch: BatchId, first: usize, mut results: Vec<RouteResult<M::Reply>>) {
        for result in &mut results {
            // A leader that has stopped leads no more, so the request waits for the next one.
            if matches!(result, Err(RouteError::Stopped(_))) {
                *result = Err(RouteError::NotLeader);
            }
        }
        self.forwarded.add_results(batch, first, results);
    }

    fn on_event(&self, event: &Event) {
        log_safely(|| (self.observer)(event));
        if let Event::Ended { peer, is_undecodable: true, .. } = event
            && let Some(client) = self.client.get()
        {
            client.report_undecodable(*peer);
        }

        // Either of these can be the last sign of an exit.
        if let Event::Ended { peer, .. } | Event::DialFailed { peer, .. } = event
            && self.has_exited(*peer)
            && let Some(client) = self.client.get()
        {
            client.report_exit(*peer);
        }

        match event {
            Event::Removed { index, .. } => self.on_removed(*index),
            Event::Lost { peer, .. } | Event::Ended { peer, .. } => {
                self.forwarded.on_disconnect(*peer)
            }
            Event::Dialed { peer, .. } => self.forwarded.on_connect(*peer),
            _ => {}
        }
    }
}

/// Checks that the leader can read the queries of a batch. Commands are checked when they arrive.
fn check_queries<M: Replicated>(requests: &Requests<M::Command, M::Query>) -> RouteResult<()> {
    let Requests::Reads(queries) = requests else { return Ok(()) };
    if M::has_checked_types() {
        return Ok(());
    }
    match queries.iter().find_map(|query| read_back(query, MAX_REQUEST).err()) {
        Some(error) => Err(RouteError::Refused(format!("the query {error}"))),
        None => Ok(()),
    }
}

/// Submits requests to the server of this process. Requests that it does not accept fail at once.
pub(crate) fn submit<M: Replicated>(
    requests: &mut Vec<Request<M>>,
    submit: impl FnOnce(&mut Vec<Request<M>>) -> Result<(), quorate_runtime::Error>,
) {
    if let Err(error) = submit(requests) {
        for request in requests.drain(..) {
            request.sink.deliver(request.tag, Err(error.clone()));
        }
    }
}
