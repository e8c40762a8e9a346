//! Collects the committed log from the cores of all servers.
//!
//! The models check that the cores agree on this log. The simulation takes it as the truth, and
//! checks against it what the code around the cores makes of it: stores, snapshots, and the answers
//! to operators.

use crate::time::Time;
use crate::world::arrivals::Arrival;
use crate::world::claims::{Claim, DatedClaim};
use crate::world::clock::simulated_time;
use quorate_core::{
    Configuration, Envelope, Index, Input, Membership, Message, Parameters, Payload, ServerId,
    Snapshot, State, Term,
};
use quorate_runtime::Recorder;
use quorate_server::LogCommand;
use std::collections::BTreeMap;
use std::mem::replace;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The committed log, shared with the recorders of all servers.
#[derive(Clone, Debug)]
pub(crate) struct SharedLog(Arc<Mutex<CommittedLog>>);

/// All entries that any server has known to be committed.
#[derive(Debug)]
pub(crate) struct CommittedLog {
    /// The entries, beginning with index 1.
    pub(crate) entries: Vec<CommittedEntry>,
    /// The entries with a membership. Index zero has the initial configuration.
    pub(crate) memberships: BTreeMap<Index, Membership>,
    /// The index of the last membership, committed or not, on the server that has run last.
    pub(crate) appended: Index,
    /// The leader of each term.
    pub(crate) leaders: BTreeMap<Term, ServerId>,
    /// The last term with a leader.
    pub(crate) term: Term,
    /// The number of installed snapshots that ended before the log that they replaced.
    pub(crate) longer_logs_replaced: u64,
    pub(crate) news: News,
}

/// What has happened since the run has last looked at the log.
#[derive(Debug, Default)]
pub(crate) struct News {
    /// Whether a server has been elected.
    pub(crate) has_new_leader: bool,
    /// Whether a server has appended or removed a membership.
    pub(crate) has_new_membership: bool,
    pub(crate) claims: Vec<DatedClaim>,
    pub(crate) arrivals: Vec<Arrival>,
}

/// An entry of the committed log.
#[derive(Debug)]
pub(crate) struct CommittedEntry {
    pub(crate) term: Term,
    pub(crate) command: Option<LogCommand>,
    pub(crate) committed_at: Time,
}

impl SharedLog {
    pub(crate) fn new(founders: Configuration) -> SharedLog {
        let mut memberships = BTreeMap::new();
        memberships.insert(Index::ZERO, founders.into());
        SharedLog(Arc::new(Mutex::new(CommittedLog {
            entries: Vec::new(),
            memberships,
            appended: Index::ZERO,
            leaders: BTreeMap::new(),
            term: Term::ZERO,
            longer_logs_replaced: 0,
            news: News::default(),
        })))
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, CommittedLog> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the recorder for one start of a server. It passes all calls on to `audit`.
    pub(crate) fn recorder(
        &self,
        audit: Option<Box<dyn Recorder<LogCommand>>>,
    ) -> Box<dyn Recorder<LogCommand>> {
        Box::new(Collector {
            log: self.clone(),
            snapshot: Index::ZERO,
            membership: Index::ZERO,
            audit,
        })
    }
}

impl CommittedLog {
    pub(crate) fn last_index(&self) -> Index {
        Index(self.entries.len() as u64)
    }

    /// Returns the version of the cluster at a committed index.
    pub(crate) fn version_at(&self, index: Index) -> u16 {
        let last = self.memberships.range(..=index).next_back();
        last.map_or(1, |(_, membership)| membership.version.max(1))
    }

    /// Returns the log as it was when this index was its last.
    pub(crate) fn prefix(&self, last: Index) -> Prefix<'_> {
        Prefix { log: self, last }
    }

    /// Records what a server claims now.
    pub(crate) fn note_claim(&mut self, server: ServerId, claim: Claim) {
        self.news.claims.push(DatedClaim { server, committed: self.last_index(), claim });
    }

    /// Adds the entries that only this server knows to be committed.
    fn extend(&mut self, state: &State<LogCommand>) {
        while self.last_index() < state.commit_index
            && let Some(entry) = state.log.get(self.last_index().next())
        {
            let command = match &entry.payload {
                Payload::NoOp => None,
                Payload::Command(command) => Some(Arc::clone(command)),
                Payload::Membership(membership) => {
                    self.memberships.insert(self.last_index().next(), (**membership).clone());
                    None
                }
            };
            let committed_at = simulated_time().as_nanos() as Time;
            self.entries.push(CommittedEntry { term: entry.term, command, committed_at });
        }
        self.appended = state.log.last_membership_index();
        if state.role.is_leader() && state.current_term > self.term {
            self.term = state.current_term;
            self.news.has_new_leader = true;
            self.leaders.insert(self.term, state.id);
        }
    }
}

/// The committed log at an earlier time.
#[derive(Clone, Copy)]
pub(crate) struct Prefix<'a> {
    log: &'a CommittedLog,
    last: Index,
}

impl<'a> Prefix<'a> {
    /// Returns the term of the entry at an index.
    pub(crate) fn term_at(self, index: Index) -> Option<Term> {
        let entries = &self.log.entries[..self.last.0 as usize];
        entries.get(index.previous().0 as usize).map(|entry| entry.term)
    }

    /// Returns the membership that begins at an index.
    pub(crate) fn membership_at(self, index: Index) -> Option<&'a Membership> {
        if index > self.last {
            return None;
        }
        self.log.memberships.get(&index)
    }

    /// Returns the last entry with a membership up to an index. The initial one is no entry.
    pub(crate) fn last_membership_entry(self, index: Index) -> Option<(&'a Index, &'a Membership)> {
        self.log.memberships.range(Index(1)..=index.min(self.last)).next_back()
    }
}

/// Passes the states of one server to the committed log.
#[derive(Debug)]
struct Collector {
    log: SharedLog,
    /// The end of the last snapshot that was recorded.
    snapshot: Index,
    /// The index of the last membership in the log.
    membership: Index,
    audit: Option<Box<dyn Recorder<LogCommand>>>,
}

impl Recorder<LogCommand> for Collector {
    fn begin(&mut self, parameters: &Parameters, state: &State<LogCommand>) {
        self.audit.iter_mut().for_each(|audit| audit.begin(parameters, state));
        self.observe(state);
    }

    fn record(&mut self, state: &State<LogCommand>, input: &Input<LogCommand>) {
        self.audit.iter_mut().for_each(|audit| audit.record(state, input));
        if let Input::Receive(envelope) = input {
            self.log.lock().news.arrivals.extend(Arrival::of(state, envelope));
        }
        if let Input::Receive(Envelope { term, message, .. }) = input
            && let Message::InstallSnapshot(Snapshot { last, .. }) = message
            && *term >= state.current_term
            && !state.log.matches(last.index, last.term)
        {
            let length = state.log.last_index();
            tracing::info!(
                "{} installs a snapshot up to {} over {length} entries",
                state.id,
                last.index
            );
            self.log.lock().longer_logs_replaced += u64::from(length > last.index);
        }
    }

    fn observe(&mut self, state: &State<LogCommand>) {
        let mut log = self.log.lock();
        let snapshot = state.log.snapshot();
        log.extend(state);
        log.news.has_new_membership |= replace(&mut self.membership, log.appended) != log.appended;
        if replace(&mut self.snapshot, snapshot.last.index) != snapshot.last.index {
            log.note_claim(state.id, Claim::Snapshot(snapshot.clone()));
        }
    }

    fn end_batch(&mut self) {
        self.audit.iter_mut().for_each(|audit| audit.end_batch());
    }
}
