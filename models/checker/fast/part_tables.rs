//! The tables of interned parts, and the operations on states that consist of them.

use super::endpoints::Endpoints;
use super::ids::{CommittedId, GhostId, MessageId, RenamingId, ReplicaId, ServerPartId, ValuesId};
use super::interner::Interner;
use super::parts::{Ghost, Part};
use super::progress::progress;
use super::remembered_steps::{MAX_MESSAGES, MAX_PENDING_WRITES, StepResult, StepSlots};
use super::state::{FastAction, FastState, Keys, LastStep, MAX_SERVERS, PackedBudgetUse};
use super::summary::{MessageKind, MessageSummary, ServerSummary, place_of};
use super::symmetry::{HashedPart, RenamedHashes, Renamings, Symmetry};
use crate::hashing::{hash_of_disk, hash128, mix};
use quorate_cluster::{
    Action, ActionKind, Changes, Cluster, Envelope, Network, Permute, Server, Setup, State,
};
use quorate_core::{Configuration, RequestId, Role, ServerId, ServerSet, Successor};
use quorate_search::Fingerprint;
use quorate_specification::custom::Reads;
use quorate_specification::properties::Replica;
use smallvec::SmallVec;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// The ids for messages that remain when the tables are nearly full. They let the threads of a
/// search finish their steps.
const SPARE_MESSAGES: usize = 1_024;

/// The lowest bits of a rank, which hold a hash.
const RANK_HASH_BITS: u32 = 11;

/// The next bits of a rank, which say how few messages the step sends.
const RANK_SENDS_BITS: u32 = 2;

/// The greatest number of sent messages that a rank distinguishes.
const RANK_MAX_SENDS: usize = (1 << RANK_SENDS_BITS) - 1;

/// The position of the bit of a rank that says whether the server changes.
const RANK_CHANGES_SHIFT: u32 = RANK_HASH_BITS + RANK_SENDS_BITS;

/// The position of the role in a rank.
const RANK_ROLE_SHIFT: u32 = RANK_CHANGES_SHIFT + 1;

/// The entry of a server with its disk. A step to it reads only the first cache line.
#[derive(Debug)]
#[repr(C, align(64))]
pub(super) struct ServerPart {
    keys: Keys,
    pub(super) progress: u64,
    /// The id of its [`Replica`], which many servers share.
    pub(super) replica: ReplicaId,
    /// Whether it refuses all inputs that are meant for a leader, once that is known.
    pub(super) refuses_all: OnceLock<bool>,
    pub(super) summary: ServerSummary,
    /// The results of steps at this server.
    pub(super) steps: StepSlots,
    pub(super) server: Server,
    hashes: RenamedHashes,
    /// For each of [`PartTables::reads`], the id of the values of these variables.
    pub(super) values: Box<[ValuesId]>,
    /// A hash of its name, and of its disk without the pending writes.
    pub(super) disk_hash: u64,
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
    /// The id of its list of committed entries.
    committed: CommittedId,
    /// The id of its committed entries and leaders, if some invariant reads them.
    past: ValuesId,
    pub(super) ghost: Ghost,
    hashes: RenamedHashes,
}

/// Every distinct part that a search has met, by id.
#[derive(Debug)]
pub(super) struct PartTables {
    pub(super) setup: Setup,
    /// The configurations that operators request.
    requested_changes: Changes,
    pub(super) symmetry: Symmetry,
    /// Whether leaders forget which servers they have recently heard from, because no election
    /// timer of a leader expires. It is set before the first part is added.
    pub(super) forgets_recently_heard: bool,
    /// The values for which an erased `recently_heard` stands, apart from the empty set.
    pub(super) erased_values: Vec<ServerSet>,
    /// The kinds of messages that are never dropped, as bits. It is set before the first part too.
    pub(super) kept_messages: u8,
    /// The number of requests before the initial state. Actions count theirs from there.
    pub(super) earlier_requests: u64,
    /// These entries are large, and up to half of the slots of a table are empty.
    servers: Interner<Box<ServerPart>>,
    messages: Interner<MessagePart>,
    pub(super) endpoints: Endpoints,
    /// The hash of each message, by its id.
    message_hashes: Box<[AtomicU64]>,
    ghosts: Interner<GhostPart>,
    /// The ids of replicas and of lists of committed entries.
    replicas: Interner<()>,
    committed: Interner<()>,
    /// The sets of variables that invariants read. They are set before the first part is added.
    pub(super) reads: Vec<Reads>,
    /// The ids of the values of these variables.
    values: Interner<()>,
    is_nearly_full: AtomicBool,
}

impl PartTables {
    pub(super) fn new(
        setup: Setup,
        requested_changes: Changes,
        forgets_recently_heard: bool,
    ) -> PartTables {
        let mut erased_values = setup.ids().collect::<ServerSet>().subsets();
        erased_values.retain(|heard| !heard.is_empty());

        PartTables {
            symmetry: Symmetry::new(setup.servers),
            setup,
            requested_changes,
            forgets_recently_heard,
            erased_values,
            kept_messages: 0,
            earlier_requests: 0,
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

    /// Returns whether the next steps may need more room for messages or writes than there is.
    pub(super) fn is_nearly_full(&self) -> bool {
        self.is_nearly_full.load(Ordering::Relaxed)
    }

    pub(super) fn server(&self, id: ServerPartId) -> &ServerPart {
        self.servers.get(id.0)
    }

    pub(super) fn message(&self, id: MessageId) -> &MessagePart {
        self.messages.get(id.0 as u32)
    }

    pub(super) fn ghost(&self, id: GhostId) -> &Ghost {
        &self.ghosts.get(id.0).ghost
    }

    /// Returns an id that ghost states share exactly if they have the same committed entries.
    pub(super) fn committed(&self, ghost: GhostId) -> CommittedId {
        self.ghosts.get(ghost.0).committed
    }

    /// Returns an id that ghost states share exactly if they have the same committed entries and
    /// leaders. Some invariant must read them.
    pub(super) fn past(&self, ghost: GhostId) -> ValuesId {
        self.ghosts.get(ghost.0).past
    }

    /// Returns the id of the values that some variables have in a server.
    fn values_of(&self, reads: Reads, server: &Server) -> ValuesId {
        let mut words = Vec::new();
        reads.encode(server, &mut words);
        ValuesId(self.values.number(hash128(&words), || ()))
    }

    /// Returns the id of a server, without its dead fields.
    pub(super) fn add_server(&self, mut server: Server) -> ServerPartId {
        self.forget_dead_fields(&mut server.state);
        if server.disk.pending_writes.len() > MAX_PENDING_WRITES {
            self.is_nearly_full.store(true, Ordering::Relaxed);
        }

        let number = self.servers.number(hash128(&server), || {
            let Server { state, disk } = &server;
            Box::new(ServerPart {
                refuses_all: OnceLock::new(),
                summary: ServerSummary::of(&server),
                progress: progress(&server),
                replica: ReplicaId(self.replicas.number(hash128(&Replica::of(&server)), || ())),
                steps: StepSlots::new(),
                keys: self.symmetry.keys(&server),
                hashes: RenamedHashes::default(),
                values: self.reads.iter().map(|reads| self.values_of(*reads, &server)).collect(),
                disk_hash: hash_of_disk(state.id, disk.term, disk.voted_for, &disk.log),
                server,
            })
        });
        ServerPartId(number)
    }

    /// Clears the fields that nothing reads within the bounds.
    pub(super) fn forget_dead_fields(&self, state: &mut State) {
        if let (true, Role::Leader(leader)) = (self.forgets_recently_heard, &mut state.role) {
            leader.recently_heard = ServerSet::EMPTY;
        }
    }

    /// Returns the ids of the distinct servers so far, in ascending order.
    pub(super) fn server_ids(&self) -> impl Iterator<Item = ServerPartId> {
        (0..self.servers.iter().len() as u32).map(ServerPartId)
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

    /// Returns the id of a message.
    pub(super) fn add_message(&self, envelope: &Envelope) -> MessageId {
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

        // A thread that finds the message stores these entries too, because the thread that added
        // it may not have stored them yet.
        let id = MessageId(number as u16);
        self.endpoints.set(id, envelope);
        self.message_hashes[id.index()].store(hash as u64, Ordering::Relaxed);
        id
    }

    /// Returns the id of a message after a renaming, unless the tables are nearly full.
    pub(super) fn rename_message(
        &self,
        message: MessageId,
        renaming: RenamingId,
    ) -> Option<MessageId> {
        if self.is_nearly_full() {
            return None;
        }

        let names = self.symmetry.names(renaming);
        let renamed = self.message(message).envelope.permute(&|server| names[place_of(server)]);
        Some(self.add_message(&renamed))
    }

    /// Returns a hash of a message, which is the same in every process.
    pub(super) fn message_hash(&self, message: MessageId) -> u64 {
        self.message_hashes[message.index()].load(Ordering::Relaxed)
    }

    /// Returns the id of a ghost state.
    pub(super) fn add_ghost(&self, ghost: Ghost) -> GhostId {
        let number = self.ghosts.number(hash128(&ghost), || GhostPart {
            keys: self.symmetry.keys(&ghost),
            committed: CommittedId(self.committed.number(hash128(&ghost.history.committed), || ())),
            past: match self.reads.iter().any(|reads| reads.history()) {
                true => {
                    let past = (&ghost.history.committed, &ghost.history.leaders);
                    ValuesId(self.values.number(hash128(&past), || ()))
                }
                false => ValuesId::UNREAD,
            },
            hashes: RenamedHashes::default(),
            ghost,
        });
        GhostId(number)
    }

    /// Returns the state with these servers and this ghost state, without messages and with full
    /// budgets.
    pub(super) fn state(&self, servers: &[ServerPartId], ghost: GhostId) -> FastState {
        let mut state = self.assemble(servers, ghost);
        self.complete(&mut state);
        state
    }

    /// Returns the same state without its fingerprint.
    #[inline(always)]
    pub(super) fn assemble(&self, servers: &[ServerPartId], ghost: GhostId) -> FastState {
        let mut ids = [ServerPartId::PADDING; MAX_SERVERS];
        ids[..servers.len()].copy_from_slice(servers);

        let mut state = FastState {
            servers: ids,
            ghost,
            server_count: self.setup.servers,
            budget_use: PackedBudgetUse::default(),
            is_violated: false,
            last_step: LastStep::NONE,
            messages: SmallVec::new(),
            keys: self.ghosts.get(ghost.0).keys,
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
    pub(super) fn replace_server(&self, state: &mut FastState, place: usize, server: ServerPartId) {
        state.subtract_keys(&self.server(state.servers[place]).keys);
        state.add_keys(&self.server(server).keys);
        state.servers[place] = server;
    }

    /// Replaces the ghost state of a state.
    #[inline(always)]
    pub(super) fn replace_ghost(&self, state: &mut FastState, ghost: GhostId) {
        state.subtract_keys(&self.ghosts.get(state.ghost.0).keys);
        state.add_keys(&self.ghosts.get(ghost.0).keys);
        state.ghost = ghost;
    }

    /// Adds a message to a state, unless it is in flight.
    pub(super) fn send(&self, state: &mut FastState, message: MessageId) {
        if let Err(index) = state.messages.binary_search(&message) {
            state.messages.insert(index, message);
            state.add_keys(&self.message(message).keys);
        }
    }

    /// Removes the message at an index among those in flight.
    pub(super) fn remove_message(&self, state: &mut FastState, index: usize) {
        let message = state.messages.remove(index);
        state.subtract_keys(&self.message(message).keys);
    }

    /// Computes the fingerprint of a state after its last change.
    pub(super) fn complete(&self, state: &mut FastState) {
        if let Some(fingerprint) = self.symmetry.renamed_fingerprint(state) {
            state.fingerprint = fingerprint;
            return;
        }

        let messages = state.messages.iter().map(|id| -> HashedPart<'_> {
            let part = self.message(*id);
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
        let servers = state.servers().iter().map(|id| -> HashedPart<'_> {
            let part = self.server(*id);
            (&part.server as &dyn Part, &part.hashes)
        });
        let ghost = self.ghosts.get(state.ghost.0);
        servers.chain([(&ghost.ghost as &dyn Part, &ghost.hashes)])
    }

    /// Returns the cluster that a state stands for.
    pub(super) fn cluster(&self, state: &FastState) -> Cluster {
        let Ghost { history, clients, .. } = self.ghost(state.ghost);
        let mut network = Network::new(self.setup.network);
        for message in &state.messages {
            network.send(self.message(*message).envelope.clone());
        }

        let servers = state.servers().iter().map(|id| self.server(*id).server.clone());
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
        let fewer_sends = (RANK_MAX_SENDS - result.sends.len().min(RANK_MAX_SENDS)) as u16;
        let hash = (self.step_hash(result.before, action) >> (u64::BITS - RANK_HASH_BITS)) as u16;
        role << RANK_ROLE_SHIFT
            | changes << RANK_CHANGES_SHIFT
            | fewer_sends << RANK_HASH_BITS
            | hash
    }

    /// Returns a hash of an action of a server. It does not depend on the names of servers, so it
    /// ignores arguments that are names.
    fn step_hash(&self, server: ServerPartId, action: FastAction) -> u64 {
        let argument = match action.kind {
            ActionKind::Deliver | ActionKind::Duplicate => {
                self.symmetry.nameless_hash(self.message(action.message()).keys)
            }
            ActionKind::Change | ActionKind::Transfer => 0,
            _ => u64::from(action.argument),
        };

        // A duplicate shares the result of the delivery, and either can come first in a process.
        let kind =
            if action.kind == ActionKind::Duplicate { ActionKind::Deliver } else { action.kind };
        let input = mix(argument).wrapping_add(kind as u64);
        mix(input ^ self.symmetry.nameless_hash(self.server(server).keys))
    }

    /// Returns the configurations that operators request from a server.
    pub(super) fn changes_of(&self, server: ServerPartId) -> Vec<Configuration> {
        let ids: Vec<ServerId> = self.setup.ids().collect();
        self.requested_changes.after(self.server(server).server.state.configuration(), &ids)
    }

    /// Returns the id of a request, given its number in the search.
    pub(super) const fn request(&self, number: u64) -> RequestId {
        RequestId(self.earlier_requests + number)
    }

    /// Returns the action of the cluster that an action in a state stands for.
    pub(super) fn action(&self, state: &FastState, action: FastAction) -> Action {
        let FastAction { kind, argument, .. } = action;
        let server = self.server(state.acting(action)).server.state.id;
        let writes = argument as usize;
        let envelope = || self.message(action.message()).envelope.clone();
        let request = self.request(u64::from(argument));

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
                let server_part = &self.server(state.acting(action)).server;
                let index = server_part.next_snapshot().expect("an enabled action is valid");
                Action::Compact { server, index }
            }
            ActionKind::Wipe => Action::Wipe(server),
            ActionKind::Change => {
                let next = self.changes_of(state.acting(action))[argument as usize];
                Action::Change { server, next }
            }
            ActionKind::Transfer => {
                let successor = self.server(state.servers[argument as usize]).server.state.id;
                Action::Transfer { server, successor: Successor::Server(successor) }
            }
            _ => unreachable!("the fast model never takes this action"),
        }
    }
}
