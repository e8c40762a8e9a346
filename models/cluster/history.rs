//! History variables: past events that the properties need and the servers forget.
//!
//! Only the properties read the history. It is deliberately small, because each recorded event
//! multiplies the states of the exhaustive check.
//!
//! The history never takes the core's word for a commit, because the core may be an edited one. It
//! records two facts about each index:
//!
//! - The entry is *committed* by the first server that applies it, or by the first leader whose
//!   commit index reaches it. No server may apply another entry there.
//! - The entry is *published* once a leader's commit index has reached it, or a server has answered
//!   a client from it. Each later read must see it.
//!
//! In Raft both happen at once. They differ in a variant whose followers commit before their leader.
//! A leader's commit counts like its answer to a client, so a stale read shows without any write.

use crate::{Entry, Log, Server, State};
use quorate_core::{Index, LogPosition, Membership, Payload, ServerId, ServerSet, Snapshot, Term};
use std::collections::BTreeMap;

/// The recorded events.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct History {
    /// The servers that have led each term.
    pub leaders: BTreeMap<Term, ServerSet>,
    /// The candidates that got the vote of each server in each term. A vote counts when it is sent,
    /// or when a candidate counts its own.
    pub votes: BTreeMap<(Term, ServerId), ServerSet>,
    /// The committed entries. The first one has index 1.
    pub committed: Vec<Committed>,
}

/// A committed entry.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Committed {
    /// The entry.
    pub entry: Entry,
    /// The earliest term in which a leader committed it, or a server answered a client from it. Until
    /// then, it is the greatest possible term. Only an edited core applies an entry that early.
    pub term: Term,
}

/// The term of an entry that is not published: the minimum of no terms.
const UNPUBLISHED: Term = Term(u64::MAX);

/// Returns the committed entries that are published, which are a prefix.
pub fn published(committed: &[Committed]) -> &[Committed] {
    let last = committed.iter().rposition(|known| known.term != UNPUBLISHED);
    &committed[..last.map_or(0, |place| place + 1)]
}

/// What the history needs to know about a server before its step.
#[derive(Clone, Copy, Debug)]
pub struct BeforeStep {
    /// Its term, if it leads.
    led_term: Option<Term>,
    commit_index: Index,
}

impl BeforeStep {
    /// Reads the state of a server.
    pub fn of(state: &State) -> BeforeStep {
        let led_term = state.role.is_leader().then_some(state.current_term);
        BeforeStep { led_term, commit_index: state.commit_index }
    }

    /// Returns the new commit index, if the server has advanced it as a leader.
    pub fn leader_commit(self, after: &State) -> Option<Index> {
        // A leader that commits its own removal steps down in the same step.
        let has_led = after.role.is_leader() || self.led_term == Some(after.current_term);
        (has_led && after.commit_index > self.commit_index).then_some(after.commit_index)
    }
}

impl History {
    /// Returns the index of the last committed entry.
    pub fn commit_index(&self) -> Index {
        Index(self.committed.len() as u64)
    }

    /// Returns the committed entry at an index.
    pub fn committed_at(&self, index: Index) -> Option<&Committed> {
        self.committed.get(usize::try_from(index.0.checked_sub(1)?).ok()?)
    }

    /// Returns the index of the last published entry, which a new read must see.
    #[doc(hidden)]
    pub fn published_index(&self) -> Index {
        Index(published(&self.committed).len() as u64)
    }

    pub(crate) fn note_vote(&mut self, term: Term, voter: ServerId, candidate: ServerId) {
        self.votes.entry((term, voter)).or_default().insert(candidate);
    }

    pub(crate) fn note_leader(&mut self, term: Term, server: ServerId) {
        self.leaders.entry(term).or_default().insert(server);
    }

    /// Records that a leader has committed its log up to an index, which publishes these entries.
    pub(crate) fn note_commit(&mut self, log: &Log, term: Term, index: Index) {
        // All entries in the snapshot were committed before.
        for known in self.committed.iter_mut().take(index.0 as usize) {
            known.term = known.term.min(term);
        }
        self.extend(log, term, index);
    }

    /// Records the entries that a server is the first to apply, without publishing them.
    pub(crate) fn note_applied(&mut self, log: &Log, index: Index) {
        // A snapshot does not show its entries. `StateMachineSafety` reports one with unknown ones.
        if log.snapshot().last.index <= self.commit_index() {
            self.extend(log, UNPUBLISHED, index);
        }
    }

    /// Publishes the entries up to an index, from which a server has answered a client.
    pub(crate) fn note_answer(&mut self, term: Term, index: Index) {
        let already = published(&self.committed).len();
        for known in self.committed.iter_mut().take(index.0 as usize).skip(already) {
            known.term = term;
        }
    }

    /// Adds the entries of a log up to an index, as far as they are new.
    fn extend(&mut self, log: &Log, term: Term, index: Index) {
        let known = self.commit_index();
        let entries = log.after(known, index.beyond(known) as usize);
        let committed = entries.map(|entry| Committed { entry: entry.clone(), term });
        self.committed.extend(committed);
    }

    /// Returns the events that must have happened before servers can be in these states. Checks use
    /// this when they begin in the middle of a run.
    ///
    /// `committed_in` returns the term in which a leader committed the last committed entry of a
    /// server. If it returns `None`, the term of that entry is used.
    #[doc(hidden)]
    pub fn assumed_of(
        servers: &[Server],
        committed_in: impl Fn(&State) -> Option<Term>,
    ) -> History {
        History::assumed(servers, &committed_in)
    }

    /// Returns whether [`History::assumed_of`] must guess an entry of some snapshot.
    ///
    /// By Log Matching, a log that has the last entry of a snapshot shows all its other entries, or
    /// leaves them to an earlier snapshot, for which the same test is made.
    #[doc(hidden)]
    pub fn must_guess_entries(servers: &[&Server]) -> bool {
        let is_shown = |last: LogPosition| {
            let mut logs = servers.iter().map(|server| &server.state.log);
            logs.any(|log| log.get(last.index).is_some_and(|entry| entry.term == last.term))
        };
        let logs = servers.iter().flat_map(|server| [&server.state.log, &server.disk.log]);
        let mut snapshots = logs.map(|log| log.snapshot().last);
        snapshots.any(|last| last.index > Index::ZERO && !is_shown(last))
    }

    /// Returns the votes and the leaders of [`History::assumed_of`], without committed entries.
    #[doc(hidden)]
    pub fn assumed_elections(servers: &[Server]) -> History {
        let mut history = History::default();
        for Server { state, disk } in servers {
            if let Some(candidate) = disk.voted_for {
                history.note_vote(disk.term, state.id, candidate);
            }
            if state.role.is_leader() {
                history.note_leader(state.current_term, state.id);
            }
        }
        history
    }

    /// The body of [`History::assumed_of`]. It is not generic, so that it is compiled once.
    fn assumed(servers: &[Server], committed_in: &dyn Fn(&State) -> Option<Term>) -> History {
        let mut history = History::assumed_elections(servers);

        // Earlier snapshots come first: their logs may show entries that later snapshots hide.
        let mut servers: Vec<&Server> = servers.iter().collect();
        servers.sort_by_key(|server| server.state.log.snapshot().last.index);

        for server in &servers {
            let state = &server.state;
            let created_in = state.log.term_at(state.commit_index);
            if let Some(term) = committed_in(state).or(created_in) {
                // An unfinished installation leaves an earlier snapshot on the disk.
                for log in [&server.disk.log, &state.log] {
                    history.assume_snapshot(log.snapshot(), term, &servers);
                }
                history.note_commit(&state.log, term, state.commit_index);
            }
        }
        history
    }

    /// Records the entries in a snapshot as committed in a term. They are taken from a log that has
    /// all of them, or else from the most up-to-date one. Unknown entries become no-ops, or the
    /// last membership change.
    fn assume_snapshot(&mut self, snapshot: &Snapshot, term: Term, servers: &[&Server]) {
        let known = self.commit_index();
        let last = snapshot.last;
        let logs = servers.iter().flat_map(|server| [&server.state.log, &server.disk.log]);

        // Choose the log that most likely continues the committed entries.
        let newest = self.committed.last().map_or(Term::ZERO, |known| known.entry.term);
        let agrees = |log: &&Log| log.term_at(known) == Some(newest);
        let has_all = |log: &&Log| log.term_at(last.index) == Some(last.term);
        let likely_log =
            logs.clone().filter(agrees).max_by_key(|log| (has_all(log), log.last_position()));

        // If the leader of the snapshot's last term still leads, it knows where that term begins.
        let mut leaders = servers.iter().filter(|server| server.state.current_term == last.term);
        let first_index = leaders.find_map(|server| Some(server.state.role.leader()?.first_index));

        for index in (known.0 + 1..=last.index.0).map(Index) {
            let previous_term = self.committed.last().map_or(Term(1), |known| known.entry.term);
            let is_earlier = first_index.is_some_and(|first| index < first);
            let created_in = if is_earlier { previous_term } else { last.term };

            let shown = likely_log
                .and_then(|log| log.get(index))
                .filter(|entry| fits(snapshot, index, entry));
            let mut others = logs.clone().filter_map(|log| log.get(index));
            let shown = shown.or_else(|| {
                others.find(|entry| entry.term == created_in && fits(snapshot, index, entry))
            });

            let entry = shown.cloned().unwrap_or_else(|| {
                let change = change_at(snapshot, index).cloned().map(Box::new);
                Entry {
                    term: created_in,
                    payload: change.map_or(Payload::NoOp, Payload::Membership),
                }
            });
            self.committed.push(Committed { entry, term });
        }
    }
}

/// Returns whether a snapshot can have this entry at an index.
fn fits(snapshot: &Snapshot, index: Index, entry: &Entry) -> bool {
    // Earlier changes are unknown.
    let is_before_change = snapshot.membership.as_ref().is_some_and(|(last, _)| index < *last);
    let has_change = entry.payload.membership() == change_at(snapshot, index);
    entry.term <= snapshot.last.term && (is_before_change || has_change)
}

/// Returns the last membership change in a snapshot, if it is at this index.
fn change_at(snapshot: &Snapshot, index: Index) -> Option<&Membership> {
    let change = snapshot.membership.as_ref().filter(|(last, _)| *last == index);
    change.map(|(_, membership)| &**membership)
}
