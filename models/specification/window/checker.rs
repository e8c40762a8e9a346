//! Checks each step: every property, and refinement of the abstract protocol.
//!
//! The checker tracks the servers in a [`Window`], so that a step of a long run costs as much as
//! one of a short run. The window moves when the servers share enough committed entries. A server
//! that is far behind, for example because it is down, does not hold the window back.

use super::Window;
use crate::properties::{
    LeaderCompleteness, LogMatching, Property, committed_prefix, first_violation,
};
use crate::{PROPERTIES, PropertyInfo, Refinement, Transition, Violation, coupled, is_fact};
use quorate_cluster::{
    Action, ActionResult, BeforeStep, Clients, Cluster, Entry, Envelope, History, Requests, Server,
    Setup, WaitingKind, Write,
};
use quorate_core::{Index, Message, RequestId, Role, ServerId, Term};

/// The number of entries that remain in the window when it moves.
const KEPT: u64 = 16;

/// A server is far behind if it lacks this many windows of committed entries.
const FAR: u64 = 32;

/// Checks the steps of a long run on the ends of its logs.
///
/// It forgets a prefix of committed entries that the servers share. The indices in a violation
/// count from the end of this prefix.
#[derive(Clone, Debug)]
pub struct WindowChecker {
    window: Window,
    /// The last index before the first window. No entry up to there is known.
    unknown: Index,
    /// The committed entries from there to the window.
    forgotten: Vec<Entry>,
    /// The servers whose logs end before the window.
    behind: Vec<ServerId>,
    cluster: Cluster,
    /// The cluster before the last action. Its memory is reused.
    before: Cluster,
    refinement: Refinement,
    /// The properties to check.
    properties: Vec<&'static PropertyInfo>,
    /// The number of entries that remain in the window when it moves.
    kept: u64,
}

impl WindowChecker {
    /// Begins with a cluster that has never run. `except` names a property that is not checked.
    pub fn new(setup: &Setup, except: Option<&str>) -> WindowChecker {
        let cluster = Cluster::new(setup);
        let properties = PROPERTIES.iter().filter(|property| Some(property.name) != except);
        WindowChecker {
            window: Window { after: Index::ZERO, configuration: setup.configuration() },
            unknown: Index::ZERO,
            forgotten: Vec::new(),
            behind: Vec::new(),
            before: cluster.clone(),
            refinement: Refinement::new(&cluster),
            cluster,
            properties: properties.collect(),
            kept: KEPT,
        }
    }

    /// Starts from servers in the middle of a run. Their commands and requests are numbered below
    /// `next_request`.
    ///
    /// # Errors
    /// If the states of the servers are inconsistent.
    pub fn resume(
        setup: &Setup,
        except: Option<&str>,
        mut servers: Vec<Server>,
        next_request: RequestId,
    ) -> Result<WindowChecker, Violation> {
        let mut checker = WindowChecker::new(setup, except);
        checker.window = Window::first(setup.configuration(), &servers);
        checker.unknown = checker.window.after;
        if checker.unknown > Index::ZERO {
            let latest_term = servers.iter().map(|server| server.state.current_term).max();
            for server in &mut servers {
                if server.state.role.is_leader() && last_index(server) <= checker.unknown {
                    if Some(server.state.current_term) == latest_term {
                        let why = format!("{} leads, but lacks committed entries", server.state.id);
                        return Err(Violation { property: LeaderCompleteness::NAME, why });
                    }
                    // A window cannot show a leader without entries. This one was deposed long ago.
                    server.disk.crash(0);
                    server.restart();
                }
                *server = checker.window.server(server);
            }
        }

        checker.cluster.history = History::assumed_of(&servers, |_| None);
        checker.cluster.servers = servers;
        let window = checker.forget(checker.forgettable());
        let Cluster { servers, clients, history, .. } = &mut checker.cluster;
        servers.iter_mut().for_each(|server| *server = window.server(server));
        *clients = waiting_clients(servers, next_request);
        // The histories follow from the servers alone.
        *history = History::default();
        checker.refinement = Refinement::new(&checker.cluster);
        let known = &checker.refinement.abstract_state;
        checker.cluster.history = History::assumed_of(&checker.cluster.servers, |server| {
            let (log, committed) = (&server.log.entries(), server.commit_index);
            Some(known.chooser_of_prefix(log, committed, server.current_term)?.term)
        });
        coupled(known, &checker.cluster)?;
        let properties = checker.properties.iter().copied();
        let violation = first_violation(properties, |property| property.state(&checker.cluster));
        violation.map_or(Ok(checker), Err)
    }

    /// Takes over a run that holds so far. Returns `None` if the window would forget nothing.
    pub(crate) fn take_over(
        setup: &Setup,
        cluster: &Cluster,
        refinement: &Refinement,
    ) -> Option<WindowChecker> {
        if cluster.history.commit_index().0 < 4 * KEPT {
            return None;
        }
        let mut checker = WindowChecker::new(setup, None);
        checker.cluster.servers.clone_from(&cluster.servers);
        checker.cluster.clients.clone_from(&cluster.clients);
        checker.cluster.history.clone_from(&cluster.history);
        if checker.forgettable().0 < KEPT {
            return None;
        }
        checker.refinement.clone_from(refinement);
        checker.move_window().ok().map(|()| checker)
    }

    /// Sets the number of entries that remain in the window when it moves.
    pub const fn keep(&mut self, entries: u64) {
        self.kept = entries;
    }

    /// Returns the servers whose logs end before the window.
    pub fn behind(&self) -> &[ServerId] {
        &self.behind
    }

    /// Records that a server became leader of a term before the run was resumed.
    pub fn assume_leader(&mut self, term: Term, leader: ServerId) {
        self.cluster.history.leaders.entry(term).or_default().insert(leader);
    }

    /// Returns whether a message states a fact, so that it can have been sent before the run was
    /// resumed.
    ///
    /// A server that has crashed since then no longer knows what it acknowledged. If it was later
    /// removed, no other server may have heard of the acknowledgement. Its log still shows it.
    pub fn assume_sent(&mut self, envelope: &Envelope) -> bool {
        let envelope = self.window.envelope(envelope);
        let Envelope { from, term, ref message, .. } = envelope;
        let state = &mut self.refinement.abstract_state;
        if let Message::AppendAccepted { match_index, .. } = message
            && let (Some(leader), Some(node)) = (state.leaders.get(&term), state.nodes.get(&from))
            && let Some(acknowledged) = leader.log.get(..match_index.0 as usize)
            && node.term >= term
            && node.log.starts_with(acknowledged)
        {
            let known = state.acked.entry((term, from)).or_default();
            *known = (*known).max(*match_index);
        }
        is_fact(state, &envelope).is_ok()
    }

    /// Follows an action, which led to `server`, and checks everything.
    ///
    /// # Errors
    /// Returns the first violation. The checker must not be used afterwards.
    pub fn check(
        &mut self,
        action: &Action,
        result: &ActionResult,
        server: &Server,
    ) -> Result<(), Violation> {
        self.compare_returning(server)?;
        let result = self.window.result(result);
        self.follow(action, &result, server);
        let (before, after) = (&self.before, &self.cluster);
        let transition = Transition { before, action, result: &result, after };
        self.refinement.follow(&transition, None)?;
        let properties = || self.properties.iter().copied();
        let change = transition.server_change();
        let of_step =
            first_violation(properties(), |property| property.step(&transition, change.as_ref()));
        let violation =
            of_step.or_else(|| first_violation(properties(), |property| property.state(after)));
        violation.map_or(Ok(()), Err)?;
        self.move_window()
    }

    /// Repeats an action in the window.
    fn follow(&mut self, action: &Action, result: &ActionResult, server: &Server) {
        let (id, place) = (server.state.id, server.state.id.get() as usize - 1);
        let Cluster { servers, clients, history, .. } = &mut self.cluster;
        // The last action has changed one server, the clients and the history.
        self.before.servers.clone_from(servers);
        self.before.clients.clone_from(clients);
        self.before.history.clone_from(history);
        let before = BeforeStep::of(&servers[place].state);
        servers[place] = self.window.server(server);
        note_action(&mut self.cluster, id, before, action, result);
    }

    /// Moves the window if all servers share many committed entries.
    fn move_window(&mut self) -> Result<(), Violation> {
        let committed = self.cluster.history.commit_index();
        if committed.0 < 4 * self.kept {
            return Ok(());
        }
        let after = self.forgettable();
        if after.0 < self.kept {
            return Ok(());
        }
        let step = self.forget(after);
        let Cluster { servers, clients, .. } = &mut self.cluster;
        servers.iter_mut().for_each(|server| *server = step.server(server));
        for waiting in clients.waiting.values_mut() {
            if let WaitingKind::Read { must_see } = &mut waiting.kind {
                *must_see = step.index(*must_see);
            }
        }
        step.narrow(&mut self.refinement);
        // Between two moves, only the server of each action is compared.
        coupled(&self.refinement.abstract_state, &self.cluster)
    }

    /// Moves the window over the first committed entries, up to an index in the present window.
    /// Returns the new window, in the indices of the current one.
    fn forget(&mut self, after: Index) -> Window {
        let servers = self.cluster.servers.iter();
        let behind = servers.filter(|server| last_index(server) <= after);
        self.behind = behind.map(|server| server.state.id).collect();
        for committed in self.cluster.history.committed.drain(..after.0 as usize) {
            if let Some(membership) = committed.entry.payload.membership() {
                self.window.configuration = membership.configuration;
            }
            self.forgotten.push(committed.entry);
        }
        self.window.after = self.window.after.plus(after.0);
        Window { after, ..self.window }
    }

    /// Compares the forgotten entries of a server whose log reaches the window again. Everything
    /// before an equal entry must be equal [Ongaro14 §3.5].
    fn compare_returning(&mut self, server: &Server) -> Result<(), Violation> {
        let (id, log, after) = (server.state.id, &server.state.log, self.window.after);
        if self.behind.is_empty() || !self.behind.contains(&id) || log.last_index() <= after {
            return Ok(());
        }
        self.behind.retain(|behind| *behind != id);
        let forgotten = &self.forgotten;
        let known = log.indexed_entries().skip_while(|(index, _)| *index <= self.unknown);
        let mut earlier = known.take_while(|(index, _)| *index <= after);
        let is_forgotten = |(index, entry): (Index, &Entry)| {
            forgotten.get(index.previous().beyond(self.unknown) as usize) == Some(entry)
        };
        let is_equal = log.get(after).map(|entry| entry.term)
            != forgotten.last().map(|entry| entry.term)
            || earlier.all(is_forgotten);
        let why = || format!("{id} has other entries than the committed ones up to index {after}");
        let violation = || Violation { property: LogMatching::NAME, why: why() };
        if is_equal { Ok(()) } else { Err(violation()) }
    }

    /// Returns the last index that the window may forget.
    fn forgettable(&self) -> Index {
        let committed = self.cluster.history.commit_index();
        let mut after = committed.0.saturating_sub(self.kept);
        let is_far_behind = |server: &Server, after: u64| {
            let last = last_index(server);
            // A server that was left behind before has no entries in the window to lose.
            let is_far =
                committed.beyond(last) >= FAR * self.kept || self.behind.contains(&server.state.id);
            !server.state.role.is_leader() && last.0 <= after && is_far
        };
        // Lowering the index can change which servers count as far behind, so check them all again.
        while let Some(server) = self.cluster.servers.iter().find(|server| {
            self.shared_by(server).0.saturating_sub(self.kept) < after
                && !is_far_behind(server, after)
        }) {
            after = self.shared_by(server).0.saturating_sub(self.kept);
        }
        Index(after)
    }

    /// Returns the last index up to which a server has the committed entries, in memory and on
    /// disk. Neither a pending write nor a waiting request concerns them.
    fn shared_by(&self, Server { state, disk }: &Server) -> Index {
        let committed = &self.cluster.history.committed;
        let [ours, durable] = [&state.log, &disk.log].map(|log| committed_prefix(log, committed));
        let shared = ours.min(durable);
        let writes = disk.pending_writes.iter().map(|write| write.truncate_to);
        let requests = match &state.role {
            Role::Leader(leader) => leader.writes.front().map(|write| write.index.previous()),
            Role::Follower(_) | Role::Candidate(_) => None,
        };
        writes.chain(requests).fold(shared, Index::min)
    }
}

/// Updates the clients and the history for an action that a server of the cluster has performed.
pub(crate) fn note_action(
    cluster: &mut Cluster,
    id: ServerId,
    before: BeforeStep,
    action: &Action,
    result: &ActionResult,
) {
    let Cluster { servers, clients, history, .. } = cluster;
    match action.requests() {
        Requests::Writes(requests) => {
            requests.iter().for_each(|request| clients.issue(*request, id, WaitingKind::Write));
        }
        Requests::Read(request) => {
            clients.issue(request, id, WaitingKind::Read { must_see: history.published_index() });
        }
        Requests::Nothing => {}
    }
    if action.kind().restarts() {
        clients.forget_server(id);
    }
    if let Some(step) = &result.step {
        step.effects.reply.iter().for_each(|reply| clients.receive(reply));
        history.note_step(before, &servers[id.get() as usize - 1].state, step);
    }
}

/// Returns the last index of a server, in memory, on disk and in pending writes.
fn last_index(Server { state, disk }: &Server) -> Index {
    let written = disk.pending_writes.iter().map(Write::last_index);
    written.fold(state.log.last_index().max(disk.log.last_index()), Index::max)
}

/// Returns the clients whose requests some servers have accepted and not answered.
pub(crate) fn waiting_clients(servers: &[Server], next_request: RequestId) -> Clients {
    let mut clients = Clients { issued: next_request.0, ..Clients::default() };
    for Server { state, .. } in servers {
        let Role::Leader(leader) = &state.role else { continue };
        for write in &leader.writes {
            clients.issue(write.request, state.id, WaitingKind::Write);
        }
        for read in &leader.reads {
            let kind = WaitingKind::Read { must_see: Index::ZERO };
            clients.issue(read.request, state.id, kind);
        }
    }
    clients
}
