//! A state of the model.

use crate::bounds::{MAX_CLIENTS, RequestNumber};
use crate::journal::{Journal, Machine, Request, WirePacket};
use crate::promises::Promise;
use crate::server::{Job, Milliseconds, Ticket, all_servers};
use crate::steps::ServerState;
use quorate_core::ServerId;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash, Hasher};
use std::ops::{Deref, Range};
use std::sync::Arc;

/// Returns the server to which the clients are connected.
pub(crate) fn local() -> ServerId {
    all_servers()[0]
}

/// The number of sessions that the cluster keeps.
pub(crate) const MAX_SESSIONS: usize = 6;

/// Servers, clients, network and log.
#[derive(Clone, PartialEq, Hash)]
pub(crate) struct World {
    servers: [Node; 3],
    pub(crate) clients: [Client; MAX_CLIENTS],
    /// The packets in flight, in the order of their hashes.
    pub(crate) packets: Vec<Shared<WirePacket>>,
    /// The batches that wait for the driver of the local server.
    pub(crate) mailbox: Vec<Shared<Job>>,
    pub(crate) uncommitted: Vec<Entry>,
    /// The state after all committed entries.
    pub(crate) machine: Shared<Machine>,
    pub(crate) leader: ServerId,
    /// Whether the local server knows that leader.
    pub(crate) is_leader_known: bool,
    /// The peer to which the local server has lost its connection.
    pub(crate) disconnected: Option<ServerId>,
    /// The number of restarts of the local server.
    pub(crate) incarnation: u8,
    pub(crate) time: Milliseconds,
    pub(crate) history: History,
}

/// A server.
#[derive(Clone, Copy, PartialEq, Hash)]
pub(crate) struct Node {
    pub(crate) state: ServerState,
    pub(crate) health: Health,
}

/// How a server reacts to packets.
#[derive(Clone, Copy, PartialEq, Hash, Debug)]
pub(crate) enum Health {
    Running,
    Stopped,
    Hung,
}

/// A client, and the owner of its batch.
#[derive(Clone, PartialEq, Hash, Default)]
pub(crate) struct Client {
    pub(crate) started_batches: u8,
    /// The requests without a result.
    pub(crate) waiting: Range<RequestNumber>,
    /// The time from which their request timeout counts.
    pub(crate) since: Milliseconds,
    /// The number of writes that its next read must see.
    pub(crate) must_see: u8,
    /// Whether an answer has arrived that the next poll must return.
    pub(crate) is_answered: bool,
}

/// A request that a leader has accepted.
#[derive(Clone, PartialEq, Hash)]
pub(crate) struct Entry {
    pub(crate) request: Request,
    /// Absent if an earlier leader has accepted it, so that nobody gets its reply.
    pub(crate) ticket: Option<Ticket>,
}

/// The past events that the promises need.
#[derive(Clone, PartialEq, Hash, Default)]
pub(crate) struct History {
    pub(crate) faults: u8,
    pub(crate) severity: Severity,
    /// Whether any fault was more than a delay.
    pub(crate) has_failures: bool,
    pub(crate) attempts: u8,
    /// The least number that the next forwarded batch may have.
    pub(crate) next_batch: u8,
    /// One bit for each request whose client was told that it had no effect.
    pub(crate) denied: u16,
    /// The first promise that the run has broken.
    pub(crate) broken: Option<Promise>,
}

/// What the faults so far may do to clients.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub(crate) enum Severity {
    /// They may only delay requests.
    #[default]
    Delays,
    /// The same, but one packet is lost, and a second retransmission would come too late.
    OneLoss,
    /// They may make requests fail.
    Errors,
}

impl World {
    pub(crate) fn new(servers: [ServerState; 3]) -> World {
        World {
            servers: servers.map(|state| Node { state, health: Health::Running }),
            clients: Default::default(),
            packets: Vec::new(),
            mailbox: Vec::new(),
            uncommitted: Vec::new(),
            machine: Shared::new(Machine::with_limit(Journal::default(), MAX_SESSIONS)),
            leader: local(),
            is_leader_known: true,
            disconnected: None,
            incarnation: 0,
            time: 0,
            history: History::default(),
        }
    }

    pub(crate) fn server(&self, id: ServerId) -> Node {
        self.servers[id.get() as usize - 1]
    }

    pub(crate) fn server_mut(&mut self, id: ServerId) -> &mut Node {
        &mut self.servers[id.get() as usize - 1]
    }

    /// Returns the writes in the order of their effects.
    pub(crate) fn journal(&self) -> &[RequestNumber] {
        &self.machine.machine().0
    }

    pub(crate) fn has_waiting_client(&self) -> bool {
        self.clients.iter().any(|client| !client.waiting.is_empty())
    }
}

impl Client {
    /// Forgets the current batch.
    pub(crate) fn end_batch(&mut self) {
        *self = Client { started_batches: self.started_batches, ..Client::default() };
    }
}

/// A value that is hashed once, and is cheap to clone.
#[derive(Clone, PartialEq)]
pub(crate) struct Shared<T> {
    pub(crate) hash: u64,
    value: Arc<T>,
}

impl<T: Hash> Shared<T> {
    pub(crate) fn new(value: T) -> Shared<T> {
        let hash = BuildHasherDefault::<DefaultHasher>::new().hash_one(&value);
        Shared { hash, value: Arc::new(value) }
    }
}

impl<T> Hash for Shared<T> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_u64(self.hash);
    }
}

impl<T> Deref for Shared<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.value
    }
}
