//! The kinds of parts that a state consists of: servers with their disks, messages, and one ghost
//! state.
//!
//! The symmetry reduction asks a part for two things: its hash under other names for the servers,
//! and its *views*. The view of a server is a hash of the part without names and of the positions
//! in which the part names this server. Renaming the servers permutes the views of a part.

use super::state::{Keys, MAX_SERVERS};
use super::summary::place_of;
use crate::hashing::hash64;
use crate::model::periods::Periods;
use quorate_cluster::{
    Clients, Cluster, Command, Entry, Envelope, History, Log, Server, WaitingKind,
};
use quorate_cluster::{Permutation, Permute};
use quorate_core::{Message, Payload, Role, ServerId, Term};
use quorate_specification::Refinement;
use smallvec::SmallVec;

// The first value in the hash of a part, which keeps the kinds of parts apart.
const SERVER_TAG: u8 = 0;
const MESSAGE_TAG: u8 = 1;
const GHOST_TAG: u8 = 2;

// The values that stand for the roles in the views of a server.
const FOLLOWER_TAG: i32 = 0;
const CANDIDATE_TAG: i32 = 1;
const LEADER_TAG: i32 = 2;

/// A part of a state.
pub(super) trait Part {
    /// Returns a hash of the part after renaming: the server at a place gets the name at this
    /// place. Parts of different kinds have different hashes.
    fn renamed_hash(&self, names: &[ServerId]) -> u64;

    /// Returns the views of the first `servers` servers, then zeros.
    fn views(&self, servers: usize) -> Keys;
}

/// The ghost state of a cluster: variables that only properties read, never the protocol.
#[derive(Hash, Debug, Default)]
pub(super) struct Ghost {
    /// Leaders, votes and committed entries so far.
    pub(super) history: History,
    /// Clients that wait for a reply.
    pub(super) clients: Clients,
    /// The abstract protocol, if steps are compared with it.
    pub(super) refinement: Option<Refinement>,
    /// The periods of leaders, if timers are ordered.
    pub(super) periods: Periods,
}

impl Ghost {
    /// Returns the ghost state of the cluster in which a search begins.
    pub(super) fn initial(cluster: &Cluster, has_refinement: bool) -> Ghost {
        Ghost {
            history: cluster.history.clone(),
            clients: cluster.clients.clone(),
            refinement: has_refinement.then(|| Refinement::new(cluster)),
            periods: Periods::default(),
        }
    }
}

impl Permute for Ghost {
    fn permute(&self, names: Permutation<'_>) -> Ghost {
        let Ghost { history, clients, refinement, periods } = self;
        Ghost {
            history: history.permute(names),
            clients: clients.permute(names),
            refinement: refinement.permute(names),
            periods: periods.permute(names),
        }
    }
}

/// Returns the server at a place.
pub(super) fn server_at(place: usize) -> ServerId {
    ServerId::new(place as u32 + 1).expect("at most seven servers")
}

/// Computes the view of each server.
fn views_by(servers: usize, view: impl Fn(ServerId) -> u64) -> Keys {
    let mut views = [0; MAX_SERVERS];
    for (place, slot) in views.iter_mut().take(servers).enumerate() {
        *slot = view(server_at(place));
    }
    views
}

/// An entry without the names of servers, which only a membership contains.
#[derive(Hash)]
struct NamelessEntry {
    term: Term,
    command: Option<Command>,
    is_membership: bool,
}

fn nameless<'a>(entries: impl IntoIterator<Item = &'a Entry>) -> SmallVec<NamelessEntry, 8> {
    let entry = |Entry { term, payload }: &Entry| NamelessEntry {
        term: *term,
        command: match payload {
            Payload::Command(command) => Some(*command),
            Payload::NoOp | Payload::Membership(_) => None,
        },
        is_membership: matches!(payload, Payload::Membership(_)),
    };
    entries.into_iter().map(entry).collect()
}

/// Returns a hash of a log without names.
fn nameless_log(log: &Log) -> u64 {
    let entries = log.indexed_entries().map(|(_, entry)| entry);
    hash64(&(log.snapshot().last, log.last_membership_index(), nameless(entries).as_slice()))
}

impl Part for Server {
    fn renamed_hash(&self, names: &[ServerId]) -> u64 {
        hash64(&(SERVER_TAG, self.permute(&|server| names[place_of(server)])))
    }

    fn views(&self, servers: usize) -> Keys {
        let Server { state, disk } = self;

        // All views share the content that names no server.
        let role = match &state.role {
            Role::Follower(follower) => (FOLLOWER_TAG, follower.verified, 0),
            Role::Candidate(candidate) => {
                (CANDIDATE_TAG, state.commit_index, candidate.votes.len())
            }
            Role::Leader(leader) => (LEADER_TAG, leader.first_index, leader.reads.len()),
        };
        let pending = disk.pending_writes.iter();
        let pending: SmallVec<_, 4> = pending
            .map(|write| (write.term, write.truncate_to, nameless(&write.entries)))
            .collect();
        let [log, durable] = [&state.log, &disk.log].map(nameless_log);
        let memory = (state.current_term, log, state.commit_index, state.last_applied);
        let nameless = hash64(&(role, memory, disk.term, durable, pending.as_slice()));

        // Each view adds where this part names the viewer.
        let configuration = state.configuration();
        views_by(servers, |viewer| {
            let is_viewer = |server: Option<ServerId>| server == Some(viewer);
            let (is_counted, progress) = match &state.role {
                Role::Follower(follower) => {
                    (follower.pre_votes.is_some_and(|set| set.contains(viewer)), None)
                }
                Role::Candidate(candidate) => (candidate.votes.contains(viewer), None),
                Role::Leader(leader) => {
                    let peer = leader.progress.iter().find(|peer| peer.server == viewer);
                    let progress = peer
                        .map(|peer| (peer.next_index, peer.match_index, peer.round, &peer.flow));
                    (leader.recently_heard.contains(viewer), progress)
                }
            };
            let votes = (is_viewer(state.voted_for), is_viewer(disk.voted_for), is_counted);
            let is_leader = is_viewer(state.leader_of_term());
            let member = (configuration.has_member(viewer), configuration.has_voter(viewer));
            hash64(&(nameless, (state.id == viewer, is_leader, member), votes, progress))
        })
    }
}

impl Part for Envelope {
    fn renamed_hash(&self, names: &[ServerId]) -> u64 {
        hash64(&(MESSAGE_TAG, self.permute(&|server| names[place_of(server)])))
    }

    fn views(&self, servers: usize) -> Keys {
        let message = match &self.message {
            Message::AppendEntries { previous, entries, commit_index, round } => {
                hash64(&(previous, nameless(entries).as_slice(), commit_index, round))
            }
            Message::InstallSnapshot(snapshot) => hash64(&snapshot.last),
            // If another message names a server, some symmetric states stay apart.
            message => hash64(message),
        };
        let nameless = hash64(&(self.term, message));
        views_by(servers, |viewer| hash64(&(nameless, (self.from == viewer, self.to == viewer))))
    }
}

impl Part for Ghost {
    fn renamed_hash(&self, names: &[ServerId]) -> u64 {
        hash64(&(GHOST_TAG, self.permute(&|server| names[place_of(server)])))
    }

    fn views(&self, servers: usize) -> Keys {
        let Ghost { history, clients, .. } = self;
        let committed = nameless(history.committed.iter().map(|known| &known.entry));
        views_by(servers, |viewer| {
            let led = history.leaders.iter().filter(|(_, leaders)| leaders.contains(viewer));
            let led: SmallVec<Term, 8> = led.map(|(term, _)| *term).collect();

            // The map is ordered by the names of voters. Sorting removes that order.
            let votes = history.votes.iter().map(|((term, voter), candidates)| {
                (*term, *voter == viewer, candidates.contains(viewer), candidates.len())
            });
            let mut votes: SmallVec<(Term, bool, bool, usize), 16> = votes.collect();
            votes.sort_unstable();

            let waiting = clients.waiting.iter().filter(|(_, waiting)| waiting.server == viewer);
            let waiting: SmallVec<(u64, WaitingKind), 8> =
                waiting.map(|(request, waiting)| (request.0, waiting.kind)).collect();

            hash64(&(committed.as_slice(), led.as_slice(), votes.as_slice(), waiting.as_slice()))
        })
    }
}
