//! Properties of committed entries.

use super::text::{
    committed_entry, committed_prefix, common_prefix, entry, entry_at, equal_up_to, names,
    snapshot_is_committed,
};
use super::{Check, Clause, Property, Replica, Replicas, Verdict};
use crate::rules;
use crate::subject::Subject;
use quorate_cluster::notation::Notation;
use quorate_cluster::{Committed, Server, published};
use quorate_core::{Index, ServerSet, Term};

const FILE: &str = "models/specification/properties/commitment.rs";

/// A leader has all entries that were committed in earlier terms.
///
/// So entries flow only from leaders to followers.
#[derive(Clone, Copy, Debug)]
pub struct LeaderCompleteness;

impl Property for LeaderCompleteness {
    const NAME: &'static str = "LeaderCompleteness";
    const CITATION: &'static str = "[Ongaro14 §3.6.3]";
    const READING: &'static str = "A leader has all entries that were committed in earlier terms.";
    const BROKEN_BY: &'static str = "\
        a vote for a candidate with an older log, by comparing only the lengths of logs, by \
        counting replicas of older terms (Figure 8), and by the loss of a committed entry";
    const FILE: &'static str = FILE;
    const SUBJECT: Option<Subject> = Some(Subject::SECOND_LEADER);
    const END_TO_END: bool = true;
    const CLAUSE: Option<Clause> = Some(Clause::Server(leader_holds_committed));
    const CHECKS: &'static [Check] = &[Check::clause::<Self>()];
}

fn leader_holds_committed(Server { state, .. }: &Server, committed: &[Committed]) -> Verdict {
    if !state.role.is_leader() {
        return Ok(());
    }

    // `SnapshotCommitted` and `StateMachineSafety` cover the entries in the snapshot.
    let snapshot = state.log.snapshot().last.index.0;
    for (committed, index) in committed.iter().zip(1..).skip(snapshot as usize) {
        let held = state.log.get(Index(index));
        if committed.term < state.current_term && held != Some(&committed.entry) {
            return Err(format!(
                "{}, leader of term {}, has {} at index {index}, where {} was committed in term {}",
                state.id,
                state.current_term,
                entry(held),
                entry(Some(&committed.entry)),
                committed.term,
            ));
        }
    }
    Ok(())
}

/// Every snapshot ends with a committed entry, and has the configuration in force at that entry.
///
/// A snapshot stands for all entries up to its end, so the other properties count them as held.
#[derive(Clone, Copy, Debug)]
pub struct SnapshotCommitted;

impl Property for SnapshotCommitted {
    const NAME: &'static str = "SnapshotCommitted";
    const CITATION: &'static str = "[Ongaro14 §5.1]";
    const READING: &'static str = "Every snapshot ends with a committed entry.";
    const BROKEN_BY: &'static str = "\
        a snapshot of entries that are not committed, by one with the position of another entry, \
        and by one without the last membership change";
    const FILE: &'static str = FILE;
    const SUBJECT: Option<Subject> = Some(Subject::SNAPSHOT);
    const CLAUSE: Option<Clause> = Some(Clause::Server(snapshots_are_committed));
    const CHECKS: &'static [Check] = &[Check::clause::<Self>()];
}

fn snapshots_are_committed(Server { state, disk }: &Server, committed: &[Committed]) -> Verdict {
    let committed = published(committed);
    for log in [&state.log, &disk.log] {
        if !snapshot_is_committed(log, committed) {
            let id = state.id;
            let snapshot = log.snapshot();
            let known = committed_entry(committed, snapshot.last.index);
            let is_known = known.is_some_and(|known| known.term == snapshot.last.term);
            let notation = snapshot.to_notation();
            return Err(match is_known {
                true => format!(
                    "the snapshot {notation} of {id} does not have the last membership change"
                ),
                false => format!(
                    "the snapshot {notation} of {id} ends where {} was committed",
                    entry(known)
                ),
            });
        }
    }
    Ok(())
}

/// All committed entries are durable on a majority of the disks in the last committed
/// configuration.
///
/// So every majority that elects a leader has a server with the entry, whatever crashes. Pending
/// writes do not count.
#[derive(Clone, Copy, Debug)]
pub struct CommittedDurable;

impl Property for CommittedDurable {
    const NAME: &'static str = "CommittedDurable";
    const CITATION: &'static str = "[Ongaro14 §3.8]";
    const READING: &'static str =
        "All committed entries are durable on a majority of the voters' disks.";
    const BROKEN_BY: &'static str = "\
        an acknowledgement before the entry is durable, by a leader that counts its own disk too \
        early, by removing entries without a conflict, and by the loss of a disk";
    const FILE: &'static str = FILE;
    const SUBJECT: Option<Subject> = Some(Subject::COMMIT);
    const CLAUSE: Option<Clause> = Some(Clause::Replicas(majority_holds_committed));
    const CHECKS: &'static [Check] = &[Check::clause::<Self>()];
}

fn majority_holds_committed(servers: Replicas<'_>, committed: &[Committed]) -> Verdict {
    let committed = published(committed);
    let Some(first) = servers.iter().next() else { return Ok(()) };

    let memberships = committed.iter().rev().filter_map(|known| known.entry.payload.membership());
    let configuration = memberships.map(|membership| &membership.configuration).next();
    let configuration = configuration.unwrap_or(first.first_configuration);

    let holds =
        |server: &Replica<'_>, index| committed_prefix(server.durable_log, committed) >= index;
    let holders = |index| -> ServerSet {
        servers.iter().filter(|server| holds(server, index)).map(|server| server.id).collect()
    };
    if rules::is_quorum(configuration, holders(Index(committed.len() as u64))) {
        return Ok(());
    }

    // Report the first entry without a majority. The loop ends, because the last entry has none.
    let mut lost = Index(1);
    while rules::is_quorum(configuration, holders(lost)) {
        lost = lost.next();
    }
    Err(format!(
        "{} at index {lost} is committed, but of {} it is durable on {}",
        entry(committed_entry(committed, lost)),
        names(rules::all_voters(configuration)),
        names(holders(lost)),
    ))
}

/// All entries up to a server's commit index were committed by a leader.
///
/// State machines follow the commit index, so this property fails before they differ.
#[derive(Clone, Copy, Debug)]
pub struct CommitKnown;

impl Property for CommitKnown {
    const NAME: &'static str = "CommitKnown";
    const CITATION: &'static str = "[Ongaro14 §3.5]";
    const READING: &'static str =
        "All entries up to a server's commit index were committed by a leader.";
    const BROKEN_BY: &'static str = "\
        a commit index beyond the entries that the message verifies, and by a leader that counts \
        entries without an acknowledgement";
    const FILE: &'static str = FILE;
    const SUBJECT: Option<Subject> = Some(Subject::COMMIT);
    const CLAUSE: Option<Clause> = Some(Clause::Server(commit_index_is_true));
    const CHECKS: &'static [Check] = &[Check::clause::<Self>()];
}

fn commit_index_is_true(Server { state, .. }: &Server, committed: &[Committed]) -> Verdict {
    let committed = published(committed);
    let agreed_up_to = committed_prefix(&state.log, committed);
    if agreed_up_to >= state.commit_index {
        return Ok(());
    }

    let index = agreed_up_to.next();
    Err(format!(
        "{} has commit index {}, but {} at index {index}, where {} was committed",
        state.id,
        state.commit_index,
        entry_at(&state.log, index),
        entry(committed_entry(committed, index)),
    ))
}

/// A follower's disk has all entries up to the leader's match index, until the follower enters a
/// later term.
///
/// A leader commits on the basis of these match indices alone, so this property fails before a
/// wrong commit.
#[derive(Clone, Copy, Debug)]
pub struct MatchDurable;

impl Property for MatchDurable {
    const NAME: &'static str = "MatchDurable";
    const CITATION: &'static str = "[Ongaro14 §3.5]";
    const READING: &'static str =
        "A follower's disk has all entries up to the leader's match index.";
    const BROKEN_BY: &'static str = "\
        acknowledging entries that are not durable or not verified, and by taking another message \
        for an acknowledgement";
    const FILE: &'static str = FILE;
    const SUBJECT: Option<Subject> = Some(Subject::FOLLOWER);
    const CLAUSE: Option<Clause> = Some(Clause::Replicas(match_indices_are_true));
    const CHECKS: &'static [Check] = &[Check::clause::<Self>()];
}

fn match_indices_are_true(servers: Replicas<'_>, _: &[Committed]) -> Verdict {
    for leader in servers.iter() {
        let Some((term, match_indices)) = leader.leadership else { continue };
        for (peer, index) in match_indices.iter() {
            if let Some(follower) = servers.get(peer) {
                holds_match(&leader, term, &follower, index)?;
            }
        }
    }
    Ok(())
}

/// Checks that a follower's disk has all entries up to the match index.
fn holds_match(leader: &Replica<'_>, term: Term, follower: &Replica<'_>, index: Index) -> Verdict {
    let Replica { id, durable_log, durable_term, .. } = *follower;
    // A later leader may have replaced these entries.
    let has_left_term = durable_term > term;
    if index == Index::ZERO || has_left_term {
        return Ok(());
    }

    let counted =
        format_args!("{}, leader of term {term}, has match index {index} for {id}", leader.id);
    if durable_term < term {
        return Err(format!("{counted}, whose disk has term {durable_term}"));
    }
    if equal_up_to(leader.log, durable_log, index) {
        return Ok(());
    }

    let missing = common_prefix(leader.log, durable_log).next();
    Err(format!(
        "{counted}, whose disk has {} at index {missing} instead of {}",
        entry_at(durable_log, missing),
        entry_at(leader.log, missing),
    ))
}
