//! Collects the committed log from the cores of all servers.
//!
//! The models check that the cores agree on this log. The simulation takes it as the truth, and
//! checks against it what the code around the cores makes of it: stores, snapshots, and the answers
//! to operators.

use crate::clock::{Time, simulated_time};
use crate::violation::{NEW_FORMATS_WAIT, SNAPSHOTS_ARE_COMMITTED, Violation};
use quorate_core::{
    Configuration, Envelope, Index, Input, Membership, Message, Parameters, Payload, ServerId,
    Snapshot, State, Term,
};
use quorate_peers::forwarding::SessionCommand::{Always, Once};
use quorate_runtime::{Recorder, versions};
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
    /// The time at which the rise to [`versions::TIME_BOUNDS`] was committed.
    pub(crate) exact_since: Option<Time>,
    /// The leader of each term.
    pub(crate) leaders: BTreeMap<Term, ServerId>,
    /// The last term with a leader.
    pub(crate) term: Term,
    /// Whether a server has been elected since this was last reset.
    pub(crate) has_new_leader: bool,
    /// Whether a server has appended or removed a membership since this was last reset.
    pub(crate) has_new_membership: bool,
    /// The number of installed snapshots that ended before the log that they replaced.
    pub(crate) longer_logs_replaced: u64,
    /// The first violation that was found while a server ran.
    pub(crate) violation: Option<Violation>,
}

/// An entry of the committed log.
#[derive(Debug)]
pub(crate) struct CommittedEntry {
    pub(crate) term: Term,
    pub(crate) command: Option<LogCommand>,
    pub(crate) committed_at: Time,
}

/// Returns whether a command is a read that a batch of writes has carried into the log.
pub(crate) fn is_carried_read(command: &LogCommand) -> bool {
    matches!(&**command, Once(_, inner) | Always(inner) if inner.is_carried_read())
}

impl SharedLog {
    pub(crate) fn new(founders: Configuration) -> SharedLog {
        let mut memberships = BTreeMap::new();
        memberships.insert(Index::ZERO, founders.into());
        SharedLog(Arc::new(Mutex::new(CommittedLog {
            entries: Vec::new(),
            memberships,
            appended: Index::ZERO,
            exact_since: None,
            leaders: BTreeMap::new(),
            term: Term::ZERO,
            has_new_leader: false,
            has_new_membership: false,
            longer_logs_replaced: 0,
            violation: None,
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

    /// Checks that the cluster knows the format of an entry or a snapshot at a committed index.
    pub(crate) fn check_format(
        &self,
        what: &str,
        index: Index,
        needed: u16,
    ) -> Result<(), Violation> {
        let version = self.version_at(index);
        if needed <= version {
            return Ok(());
        }
        let why =
            format!("{what} at index {index} needs version {needed}; the cluster has {version}");
        Err(Violation::new(NEW_FORMATS_WAIT, why))
    }

    /// Keeps the violation of a check, unless there is an earlier one.
    pub(crate) fn report(&mut self, checked: Result<(), Violation>) {
        self.violation = self.violation.take().or(checked.err());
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
            let index = self.last_index().next();
            if command.as_ref().is_some_and(|command| command.reply_limit().is_some()) {
                self.report(self.check_format("the entry", index, versions::REPLY_LIMITS));
            }
            if command.as_ref().is_some_and(is_carried_read) {
                self.report(self.check_format("the carried read", index, versions::CARRIED_READS));
            }
            if self.version_at(index) >= versions::TIME_BOUNDS {
                self.exact_since.get_or_insert(committed_at);
            } else if let Some(Once(_, inner) | Always(inner)) = command.as_deref()
                // Without a stamp, a command of version 2 fails alike in every release.
                && (inner.version() >= versions::TIME_BOUNDS || inner.extension().is_some())
            {
                self.report(self.check_format("the entry", index, inner.version()));
            }
            self.entries.push(CommittedEntry { term: entry.term, command, committed_at });
        }
        self.appended = state.log.last_membership_index();
        if state.role.is_leader() && state.current_term > self.term {
            (self.term, self.has_new_leader) = (state.current_term, true);
            self.leaders.insert(self.term, state.id);
        }
    }

    /// Checks that a snapshot ends with a committed entry, and has the membership up to there.
    fn check_snapshot(&self, server: ServerId, snapshot: &Snapshot) -> Result<(), Violation> {
        let last = snapshot.last;
        let violated = |what: String| {
            let why = format!("{server} has a snapshot up to {last}, {what}");
            Err(Violation::new(SNAPSHOTS_ARE_COMMITTED, why))
        };
        let entry = self.entries.get(last.index.previous().0 as usize);
        if entry.is_none_or(|entry| entry.term != last.term) {
            return violated("which is not committed".into());
        }
        let expected = self.memberships.range(Index(1)..=last.index).next_back();
        let found = snapshot.membership.as_ref().map(|(index, membership)| (index, &**membership));
        if found == expected {
            return Ok(());
        }
        let [found, expected] = [found, expected].map(|held| held.map_or(0, |(index, _)| index.0));
        violated(format!("with the membership at index {found}; expected that at index {expected}"))
    }
}

/// Passes the states of one server to the committed log.
#[derive(Debug)]
struct Collector {
    log: SharedLog,
    /// The end of the last snapshot that was checked.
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
        let (mut log, snapshot) = (self.log.lock(), state.log.snapshot());
        log.extend(state);
        log.has_new_membership |= replace(&mut self.membership, log.appended) != log.appended;
        if replace(&mut self.snapshot, snapshot.last.index) != snapshot.last.index {
            let checked = log.check_snapshot(state.id, snapshot);
            log.report(checked);
        }
    }

    fn end_batch(&mut self) {
        self.audit.iter_mut().for_each(|audit| audit.end_batch());
    }
}
