//! The full state of a server, with the contents of commands stripped.

use quorate_core::{Entry, Index, Log, Membership, Payload, State, Term};
use serde::{Deserialize, Serialize};

/// The number of entries of each term in a log, the oldest term first.
type Runs = Vec<(Term, u64)>;

/// The maximum length of a log that a file can describe. Such a log takes 3 GiB.
const MAX_ENTRIES: u64 = 1 << 27;

/// A state with its log as the number of entries in each term, and its memberships.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct WholeState {
    /// The state with a log that ends with its snapshot.
    state: State<()>,
    log: Runs,
    memberships: Vec<(Index, Membership)>,
}

impl<C> From<&State<C>> for WholeState {
    fn from(state: &State<C>) -> WholeState {
        let State { id, first_configuration, current_term, voted_for, ref log, durable, .. } =
            *state;
        let State { disk_lagging, commit_index, last_applied, .. } = *state;
        let end = log.snapshot().last.index;
        let memberships = log.memberships().filter(|(index, _)| *index > end);
        WholeState {
            state: State {
                id,
                first_configuration,
                current_term,
                voted_for,
                log: Log::from(log.snapshot().clone()),
                durable,
                pending_writes: state.pending_writes.clone(),
                disk_lagging,
                commit_index,
                last_applied,
                role: state.role.clone(),
            },
            log: runs(log),
            memberships: memberships
                .map(|(index, membership)| (index, membership.clone()))
                .collect(),
        }
    }
}

impl WholeState {
    /// Returns the state with its log.
    ///
    /// # Errors
    /// If the log is too long or invalid.
    pub(crate) fn restore(self) -> Result<State<()>, &'static str> {
        let length = self.log.iter().try_fold(0_u64, |sum, (_, count)| sum.checked_add(*count));
        if length.is_none_or(|length| length > MAX_ENTRIES) {
            return Err("the log has more than 134,217,728 entries");
        }
        let mut state = self.state;
        // Deserialization does not check the fields of a log against each other.
        let (snapshot, end) = (state.log.snapshot(), state.log.snapshot().last);
        if state.log != Log::from(snapshot.clone())
            || state.log.last_membership_index() > end.index
            || end.index.0 > u64::MAX / 2
        {
            return Err("the snapshot of the log is invalid");
        }
        let entries =
            self.log.iter().flat_map(|&(term, count)| entries_of_term(end.term, term, count));
        let mut memberships = self.memberships.into_iter().peekable();
        for (entry, index) in entries.zip(end.index.next().0..) {
            let held = memberships.next_if(|(held, _)| *held == Index(index));
            let payload =
                held.map_or(entry.payload, |(_, held)| Payload::Membership(Box::new(held)));
            state.log.push(Entry { term: entry.term, payload });
        }
        if memberships.next().is_some() || !state.log.is_well_formed(Term(u64::MAX)) {
            return Err("the terms or the memberships of the log are out of order");
        }
        Ok(state)
    }
}

/// Returns entries of a term without memberships, which come after an entry of the term `previous`.
/// A term begins with a no-op, and has no other.
pub(crate) fn entries_of_term(
    previous: Term,
    term: Term,
    count: u64,
) -> impl Iterator<Item = Entry<()>> {
    let payload = move |place| {
        if place == 0 && term != previous { Payload::NoOp } else { Payload::Command(()) }
    };
    (0..count).map(move |place| Entry { term, payload: payload(place) })
}

/// Counts the entries of each term after the snapshot, with a few binary searches.
fn runs<C>(log: &Log<C>) -> Runs {
    let mut runs = Vec::new();
    let first = log.snapshot().last.index;
    let mut end = log.last_position();
    while end.index > first {
        let before = log.last_at_most(end.index, Term(end.term.0.saturating_sub(1)));
        runs.push((end.term, end.index.beyond(before.index.max(first))));
        end = before;
    }
    runs.reverse();
    runs
}
