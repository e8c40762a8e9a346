//! The rules of Raft that the checks need, stated independently of the core.
//!
//! A check that asks the core what a quorum is repeats each bug of that answer. So the checks read
//! only the data of the core: the sets of a configuration, the entries and the snapshot of a log,
//! and the fields of a state. They take every decision from this module, and a test in
//! `tests/architecture` keeps it so. Code that only chooses actions may ask the core. So the check of
//! recovery asks it whether a server stands whose membership is not yet committed.

use quorate_core::{
    Configuration, Index, Log, LogPosition, Membership, ServerId, ServerSet, State, Term,
};

/// Returns whether a configuration has outgoing voters [Ongaro14 §4.3].
pub fn is_joint(configuration: &Configuration) -> bool {
    !configuration.outgoing().is_empty()
}

/// Returns the sets of voters that must each agree: one, or two in a joint configuration.
pub fn voter_sets(configuration: &Configuration) -> impl Iterator<Item = ServerSet> + use<> {
    let outgoing = is_joint(configuration).then(|| configuration.outgoing());
    [configuration.voters()].into_iter().chain(outgoing)
}

/// Returns the voters of all sets.
pub fn all_voters(configuration: &Configuration) -> ServerSet {
    voter_sets(configuration).flat_map(|voters| voters.iter()).collect()
}

/// Returns the voters and the learners.
pub fn members(configuration: &Configuration) -> ServerSet {
    all_voters(configuration).iter().chain(configuration.learners().iter()).collect()
}

/// Returns whether a server is a voter or a learner.
pub fn has_member(configuration: &Configuration, server: ServerId) -> bool {
    members(configuration).contains(server)
}

/// Returns whether more than half of each set of voters `agrees` [Ongaro14 §3.4, §4.3].
pub fn has_majority(configuration: &Configuration, agrees: impl Fn(ServerId) -> bool) -> bool {
    voter_sets(configuration).all(|voters| {
        let agreeing = voters.iter().filter(|voter| agrees(*voter)).count();
        2 * agreeing > voters.len()
    })
}

/// Returns whether `servers` include more than half of each set of voters.
pub fn is_quorum(configuration: &Configuration, servers: ServerSet) -> bool {
    has_majority(configuration, |voter| servers.contains(voter))
}

/// Returns the key by which elections order logs that end at this position: first the term, and then
/// the length [Ongaro14 §3.6.1]. The order of `LogPosition` itself is a rule of the core.
pub const fn recency(last: LogPosition) -> (Term, Index) {
    (last.term, last.index)
}

/// Returns the term and the index of the last entry of a log, or of its snapshot.
pub fn last_position<C>(log: &Log<C>) -> LogPosition {
    match log.indexed_entries().next_back() {
        Some((index, entry)) => LogPosition { term: entry.term, index },
        None => log.snapshot().last,
    }
}

/// Returns whether a log has the entry at this position. An entry inside its snapshot counts,
/// because it is committed [Ongaro14 §5.1].
pub fn has_entry<C>(log: &Log<C>, position: LogPosition) -> bool {
    let snapshot = log.snapshot().last;
    if position.index <= snapshot.index {
        return position.index < snapshot.index || position.term == snapshot.term;
    }
    log.get(position.index).is_some_and(|entry| entry.term == position.term)
}

/// Returns whether the terms of a log never decrease, and all lie between 1 and `newest`.
pub fn terms_are_ordered<C>(log: &Log<C>, newest: Term) -> bool {
    let snapshot = log.snapshot().last;
    let has_snapshot = snapshot != LogPosition::default();
    if has_snapshot && snapshot.index == Index::ZERO {
        return false;
    }

    let first = has_snapshot.then_some(snapshot.term);
    let later = log.after(snapshot.index, usize::MAX).map(|entry| entry.term);
    let mut previous = Term(1);
    for term in first.into_iter().chain(later) {
        if term < previous || term > newest {
            return false;
        }
        previous = term;
    }
    true
}

/// Returns the memberships of a log with their indices, beginning with that of its snapshot.
pub fn memberships<C>(log: &Log<C>) -> impl DoubleEndedIterator<Item = (Index, &Membership)> {
    let in_snapshot = log.snapshot().membership.iter().map(|(index, held)| (*index, &**held));
    let entries = log.indexed_entries();
    let later = entries.filter_map(|(index, entry)| Some((index, entry.payload.membership()?)));
    in_snapshot.chain(later)
}

/// Returns the last membership of a log up to an index, with its own index.
pub fn membership_at<C>(log: &Log<C>, index: Index) -> Option<(Index, &Membership)> {
    memberships(log).rev().find(|(held, _)| *held <= index)
}

/// Returns the configuration that is in force at an index of a server's log.
pub fn configuration_at<C>(state: &State<C>, index: Index) -> &Configuration {
    match membership_at(&state.log, index) {
        Some((_, membership)) => &membership.configuration,
        None => &state.first_configuration,
    }
}

/// Returns the configuration of a server: the last one in its log, committed or not
/// [Ongaro14 §4.1].
pub fn configuration<C>(state: &State<C>) -> &Configuration {
    configuration_at(state, state.log.last_index())
}

/// The unchanged core is a second opinion on these rules.
#[cfg(test)]
mod tests;
