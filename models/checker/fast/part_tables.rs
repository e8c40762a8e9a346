//! The tables of interned parts, and the operations on states that consist of them.

use super::interner::Interner;
use super::parts::{Ghost, Part};
use super::progress::progress;
use super::remembered_steps::{MAX_MESSAGES, MAX_PENDING_WRITES, StepResult, StepSlots};
use super::state::{FastAction, FastState, Keys, LastStep, MAX_SERVERS, PackedBudgetUse};
use super::summary::{MessageKind, MessageSummary, ServerSummary, place_of};
use super::symmetry::{HashedPart, RenamedHashes, Renamings, Symmetry, nameless_hash};
use crate::hashing::{hash128, mix};
use quorate_cluster::{
    Action, ActionKind, Changes, Cluster, Envelope, Network, Permute, Server, Setup, State,
};
use quorate_core::{Configuration, RequestId, Role, ServerId, ServerSet, Successor};
use quorate_search::Fingerprint;
use quorate_specification::custom::Reads;
use quorate_specification::properties::Replica;
use smallvec::SmallVec;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicU16, AtomicU64, Ordering};

/// The numbers for messages that remain when the tables are nearly full. They let the threads of a
/// search finish their steps.
const SPARE_MESSAGES: usize = 1_024;

/// The entry of a server with its disk. A step to it reads only the first cache line.
#[derive(Debug)]
#[repr(C, align(64))]
pub(super) struct ServerPart {
    keys: Keys,
    pub(super) progress: u64,
    /// The number of its [`Replica`], which many servers share.
    pub(super) replica: u32,
    /// Whether it refuses all inputs that are meant for a leader, once that is known.
    pub(super) refuses_all: OnceLock<bool>,
    pub(super) summary: ServerSummary,
    /// The results of steps at this server.
    pub(super) steps: StepSlots,
    pub(super) server: Server,
    hashes: RenamedHashes,
    /// For each of [`PartTables::reads`], the number of the values of these variables.
    pub(super) values: Box<[u32]>,
}

/// The entry of a message.
#[derive(Debug)]
pub(super) struct MessagePart {
    pub(super) envelope: Envelope,
    pub(super) summary: MessageSummary,
    keys: Keys,
    hashes: RenamedHashes,
}

/// The entry of a ghost state.
#[derive(Debug)]
#[repr(C)]
pub(super) struct GhostPart {
    keys: Keys,
    /// The number of its list of committed entries.
    committed: u32,
    /// The number of its committed entries and leaders, if some invariant reads them.
    past: u32,
    pub(super) ghost: Ghost,
    hashes: RenamedHashes,
}

/// Every distinct part that a search has met, by number.
#[derive(Debug)]
pub(super) struct PartTables {
    pub(super) setup: Setup,
    /// The configurations that operators request.
    requested_changes: Changes,
    pub(super) symmetry: Symmetry,
    /// Whether leaders forget which servers they have recently heard from, because no election
    /// timer of a leader expires. It is set before the first part is added.
    pub(super) forgets_recently_heard: bool,
    /// The kinds of messages that are never dropped, as bits. It is set before the first part too.
    pub(super) kept_messages: u8,
    /// These entries are large, and up to half of the slots of a table are empty.
    servers: Interner<Box<ServerPart>>,
    messages: Interner<MessagePart>,
    pub(super) endpoints: Endpoints,
    /// The hash of each message, by its number.
    message_hashes: Box<[AtomicU64]>,
    ghosts: Interner<GhostPart>,
    /// The numbers of replicas and of lists of committed entries.
    replicas: Interner<()>,
    committed: Interner<()>,
    /// The sets of variables that invariants read. They are set before the first part is added.
    pub(super) reads: Vec<Reads>,
    /// The numbers of the values of these variables.
    values: Interner<()>,
    is_nearly_full: AtomicBool,
}

impl PartTables {
    pub(super) fn new(
        setup: Setup,
        requested_changes: Changes,
        forgets_recently_heard: bool,
    ) -> PartTables {
        PartTables {
            symmetry: Symmetry::new(setup.servers),
            setup,
            requested_changes,
            forgets_recently_heard,
            kept_messages: 0,
            servers: Interner::default(),
            messages: Interner::default(),
            endpoints: Endpoints::new(),
            message_hashes: (0..MAX_MESSAGES).map(|_| AtomicU64::new(0)).collect(),
            ghosts: Interner::default(),
            replicas: Interner::default(),
            committed: Interner::default(),
            reads: Vec::new(),
            values: Interner::default(),
            is_nearly_full: AtomicBool::new(false),
        }
    }

    /// Returns whether the next steps may need more numbers for messages or writes than there are.
    pub(super) fn is_nearly_full(&self) -> bool {
        self.is_nearly_full.load(Ordering::Relaxed)
    }

    pub(super) fn server(&self, number: u32) -> &ServerPart {
        self.servers.get(number)
    }

    pub(super) fn message(&self, number: u32) -> &MessagePart {
        self.messages.get(number)
    }

    pub(super) fn ghost(&self, number: u32) -> &Ghost {
        &self.ghosts.get(number).ghost
    }

    /// Returns a number that ghost states share exactly if they have the same committed entries.
    pub(super) fn committed(&self, ghost: u32) -> u32 {
        self.ghosts.get(ghost).committed
    }

    /// Returns a number that ghost states share exactly if they have the same committed entries and
    /// leaders. Some invariant must read them.
    pub(super) fn past(&self, ghost: u32) -> u32 {
        self.ghosts.get(ghost).past
    }

    /// Returns the number of the values that some variables have in a server.
    fn values_of(&self, reads: Reads, server: &Server) -> u32 {
        let mut words = Vec::new();
        reads.encode(server, &mut words);
        self.values.number(hash128(&words), || ())
    }

    /// Returns the number of a server, without its dead fields.
    pub(super) fn add_server(&self, mut server: Server) -> u32 {
        self.forget_dead_fields(&mut server.state);
        if server.disk.pending_writes.len() > MAX_PENDING_WRITES {
            self.is_nearly_full.store(true, Ordering::Relaxed);
        }
        self.servers.number(hash128(&server), || {
            Box::new(ServerPart {
                refuses_all: OnceLock::new(),
                summary: ServerSummary::of(&server),
                progress: progress(&server),
                replica: self.replicas.number(hash128(&Replica::of(&server)), || ()),
                steps: StepSlots::new(),
                keys: self.symmetry.keys(&server),
                hashes: RenamedHashes::default(),
                values: self.reads.iter().map(|reads| self.values_of(*reads, &server)).collect(),
                server,
            })
        })
    }

    /// Clears the fields that nothing reads within the bounds.
    pub(super) fn forget_dead_fields(&self, state: &mut State) {
        if let (true, Role::Leader(leader)) = (self.forgets_recently_heard, &mut state.role) {
            leader.recently_heard = ServerSet::EMPTY;
        }
    }

    /// Returns the number of distinct servers so far.
    pub(super) fn server_count(&self) -> u32 {
        self.servers.iter().len() as u32
    }

    /// Returns the distinct messages so far.
    pub(super) fn all_messages(&self) -> impl Iterator<Item = &Envelope> {
        self.messages.iter().map(|part| &part.envelope)
    }

    /// Returns what the rules for dead messages see of a message.
    pub(super) fn summary_of(&self, envelope: &Envelope) -> MessageSummary {
        let summary = MessageSummary::of(envelope);
        let is_kept = self.kept_messages & summary.kind.bit() != 0;
        MessageSummary { kind: if is_kept { MessageKind::Other } else { summary.kind }, ..summary }
    }

    /// Returns the number of a message.
    pub(super) fn add_message(&self, envelope: &Envelope) -> u16 {
        let hash = hash128(envelope);
        let number = self.messages.number(hash, || MessagePart {
            envelope: envelope.clone(),
            summary: self.summary_of(envelope),
            keys: self.symmetry.keys(envelope),
            hashes: RenamedHashes::default(),
        });
        assert!((number as usize) < MAX_MESSAGES, "more than {MAX_MESSAGES} messages; try --plain");
        if number as usize >= MAX_MESSAGES - SPARE_MESSAGES {
            self.is_nearly_full.store(true, Ordering::Relaxed);
        }
        self.endpoints.set(number, envelope);
        self.message_hashes[number as usize].store(hash as u64, Ordering::Relaxed);
        number as u16
    }

    /// Returns the number of a message after a renaming, unless the tables are nearly full.
    pub(super) fn rename_message(&self, message: u16, renaming: u16) -> Option<u16> {
        let (names, envelope) =
            (self.symmetry.names(renaming), &self.message(message.into()).envelope);
        (!self.is_nearly_full())
            .then(|| self.add_message(&envelope.permute(&|server| names[place_of(server)])))
    }

    /// Returns a hash of a message, which is the same in every process.
    pub(super) fn message_hash(&self, message: u16) -> u64 {
        self.message_hashes[usize::from(message)].load(Ordering::Relaxed)
    }

    /// Returns the number of a ghost state.
    pub(super) fn add_ghost(&self, ghost: Ghost) -> u32 {
        self.ghosts.number(hash128(&ghost), || GhostPart {
            keys: self.symmetry.keys(&ghost),
            committed: self.committed.number(hash128(&ghost.history.committed), || ()),
            past: match self.reads.iter().any(|reads| reads.history()) {
                true => {
                    let past = (&ghost.history.committed, &ghost.history.leaders);
                    self.values.number(hash128(&past), || ())
                }
                false => 0,
            },
            hashes: RenamedHashes::default(),
            ghost,
        })
    }

    /// Returns the state with these servers and this ghost state, without messages and with full
    /// budgets.
    pub(super) fn state(&self, servers: &[u32], ghost: u32) -> FastState {
        let mut state = self.assemble(servers, ghost);
        self.complete(&mut state);
        state
    }

    /// Returns the same state without its fingerprint.
    #[inline(always)]
    pub(super) fn assemble(&self, servers: &[u32], ghost: u32) -> FastState {
        let mut numbers = [0; MAX_SERVERS];
        numbers[..servers.len()].copy_from_slice(servers);
        let mut state = FastState {
            servers: numbers,
            ghost,
            server_count: self.setup.servers,
            budget_use: PackedBudgetUse::default(),
            is_violated: false,
            last_step: LastStep::NONE,
            messages: SmallVec::new(),
            keys: self.ghosts.get(ghost).keys,
            fingerprint: Fingerprint::new(0, 0),
        };
        servers.iter().for_each(|server| state.add_keys(&self.server(*server).keys));
        state
    }

    /// Returns the progress of each server of a state.
    pub(super) fn progress(&self, state: &FastState) -> impl Iterator<Item = u64> {
        state.servers().iter().map(|server| self.server(*server).progress)
    }

    /// Replaces the server at a place of a state.
    #[inline(always)]
    pub(super) fn replace_server(&self, state: &mut FastState, place: usize, server: u32) {
        state.subtract_keys(&self.server(state.servers[place]).keys);
        state.add_keys(&self.server(server).keys);
        state.servers[place] = server;
    }

    /// Replaces the ghost state of a state.
    #[inline(always)]
    pub(super) fn replace_ghost(&self, state: &mut FastState, ghost: u32) {
        state.subtract_keys(&self.ghosts.get(state.ghost).keys);
        state.add_keys(&self.ghosts.get(ghost).keys);
        state.ghost = ghost;
    }

    /// Adds a message to a state, unless it is in flight.
    pub(super) fn send(&self, state: &mut FastState, message: u16) {
        if let Err(place) = state.messages.binary_search(&message) {
            state.messages.insert(place, message);
            state.add_keys(&self.message(u32::from(message)).keys);
        }
    }

    /// Removes the message at a place among those in flight.
    pub(super) fn remove_message(&self, state: &mut FastState, place: usize) {
        let message = state.messages.remove(place);
        state.subtract_keys(&self.message(u32::from(message)).keys);
    }

    /// Computes the fingerprint of a state after its last change.
    pub(super) fn complete(&self, state: &mut FastState) {
        if let Some(fingerprint) = self.symmetry.renamed_fingerprint(state) {
            state.fingerprint = fingerprint;
            return;
        }
        let messages = state.messages.iter().map(|number| -> HashedPart<'_> {
            let part = self.message(u32::from(*number));
            (&part.envelope as &dyn Part, &part.hashes)
        });
        let parts = self.servers_and_ghost(state).chain(messages);
        state.fingerprint = self.symmetry.sorted_fingerprint(state, parts);
    }

    /// Gives a state without messages the fingerprint of its core, which ignores budgets. Returns
    /// the renamings to the canonical names.
    #[inline(always)]
    pub(super) fn complete_core(&self, state: &mut FastState) -> Renamings {
        let mut renamings = Renamings::new();
        let parts = || self.servers_and_ghost(state).collect();
        state.fingerprint = self.symmetry.canonical(&state.keys, parts, &mut renamings);
        renamings
    }

    fn servers_and_ghost(&self, state: &FastState) -> impl Iterator<Item = HashedPart<'_>> {
        let servers = state.servers().iter().map(|number| -> HashedPart<'_> {
            let part = self.server(*number);
            (&part.server as &dyn Part, &part.hashes)
        });
        let ghost = self.ghosts.get(state.ghost);
        servers.chain([(&ghost.ghost as &dyn Part, &ghost.hashes)])
    }

    /// Returns the cluster that a state stands for.
    pub(super) fn cluster(&self, state: &FastState) -> Cluster {
        let Ghost { history, clients, .. } = self.ghost(state.ghost);
        let mut network = Network::new(self.setup.network);
        for message in &state.messages {
            network.send(self.message(u32::from(*message)).envelope.clone());
        }
        let servers = state.servers().iter().map(|number| self.server(*number).server.clone());
        Cluster {
            servers: servers.collect(),
            network,
            clients: clients.clone(),
            history: history.clone(),
        }
    }

    /// Returns the rank of a step, for `partial_order`. It consists of the role, whether the server
    /// changes, how few messages it sends, and a hash, in this order of weight.
    pub(super) fn rank(&self, action: FastAction, result: &StepResult) -> u16 {
        let role = self.server(result.before).summary.role as u16;
        let changes = u16::from(result.server != result.before);
        let fewer_sends = 3 - result.sends.len().min(3) as u16;
        let hash = (self.step_hash(result.before, action) >> (u64::BITS - 11)) as u16;
        role << 14 | changes << 13 | fewer_sends << 11 | hash
    }

    /// Returns a hash of an action of a server. It does not depend on the names of servers, so it
    /// ignores arguments that are names.
    fn step_hash(&self, server: u32, action: FastAction) -> u64 {
        let argument = match action.kind {
            ActionKind::Deliver | ActionKind::Duplicate => {
                nameless_hash(&self.message(action.argument).keys)
            }
            ActionKind::Change | ActionKind::Transfer => 0,
            _ => u64::from(action.argument),
        };
        // A duplicate shares the result of the delivery, and either can come first in a process.
        let kind =
            if action.kind == ActionKind::Duplicate { ActionKind::Deliver } else { action.kind };
        let input = mix(argument).wrapping_add(kind as u64);
        mix(input ^ nameless_hash(&self.server(server).keys))
    }

    /// Returns the configurations that operators request from a server with this number.
    pub(super) fn changes_of(&self, server: u32) -> Vec<Configuration> {
        let ids: Vec<ServerId> = self.setup.ids().collect();
        self.requested_changes.after(self.server(server).server.state.configuration(), &ids)
    }

    /// Returns the action of the cluster that an action in a state stands for.
    pub(super) fn action(&self, state: &FastState, action: FastAction) -> Action {
        let FastAction { kind, place, argument } = action;
        let server = self.server(state.servers[usize::from(place)]).server.state.id;
        let writes = argument as usize;
        let envelope = || self.message(argument).envelope.clone();
        let request = RequestId(u64::from(argument));
        match kind {
            ActionKind::ElectionTimeout => Action::ElectionTimeout(server),
            ActionKind::HeartbeatTimeout => Action::HeartbeatTimeout(server),
            ActionKind::Deliver => Action::Deliver(envelope()),
            ActionKind::Duplicate => Action::Duplicate(envelope()),
            ActionKind::Sync => Action::Sync { server, count: writes },
            ActionKind::Crash => Action::Crash { server, keep: writes },
            ActionKind::Propose => Action::Propose { server, requests: vec![request] },
            ActionKind::Read => Action::Read { server, request },
            ActionKind::Compact => {
                let server_part = &self.server(state.servers[usize::from(place)]).server;
                let index = server_part.next_snapshot().expect("an enabled action is valid");
                Action::Compact { server, index }
            }
            ActionKind::Wipe => Action::Wipe(server),
            ActionKind::Change => {
                let next = self.changes_of(state.servers[usize::from(place)])[argument as usize];
                Action::Change { server, next }
            }
            ActionKind::Transfer => {
                let successor = self.server(state.servers[argument as usize]).server.state.id;
                Action::Transfer { server, successor: Successor::Server(successor) }
            }
            ActionKind::Drop | ActionKind::Cut | ActionKind::Heal => {
                unreachable!("the models never take this action")
            }
        }
    }
}

/// The places of the sender and the receiver of each message, by its number. They are all that most
/// queries about a message need, in two bytes.
#[derive(Debug)]
pub(super) struct Endpoints(Box<[AtomicU16]>);

impl Endpoints {
    fn new() -> Endpoints {
        Endpoints((0..MAX_MESSAGES).map(|_| AtomicU16::new(0)).collect())
    }

    /// Stores the endpoints of a message before any other thread knows its number.
    fn set(&self, message: u32, envelope: &Envelope) {
        let [sender, receiver] = [envelope.from, envelope.to].map(place_of);
        // One byte holds the receiver's place, the other a set of both places.
        let packed = receiver << 8 | 1 << sender | 1 << receiver;
        self.0[message as usize].store(packed as u16, Ordering::Relaxed);
    }

    /// Returns the place of the receiver.
    pub(super) fn receiver(&self, message: u32) -> u8 {
        (self.0[message as usize].load(Ordering::Relaxed) >> 8) as u8
    }

    /// Returns the places of the sender and the receiver.
    pub(super) fn of(&self, message: u32) -> [usize; 2] {
        let packed = self.0[message as usize].load(Ordering::Relaxed);
        let receiver = packed >> 8;
        let others = packed & 0xFF & !(1 << receiver);
        let sender = if others == 0 { receiver.into() } else { others.trailing_zeros() };
        [sender as usize, usize::from(receiver)]
    }

    /// Returns whether the server at a place is the sender or the receiver.
    pub(super) fn include(&self, message: u32, place: usize) -> bool {
        self.0[message as usize].load(Ordering::Relaxed) & 1 << place != 0
    }
}
