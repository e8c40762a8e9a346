//! The fact that each message states.
//!
//! The abstract protocol has no messages. Each message repeats a fact, which stays true. So a
//! message that is true when it is sent is true when it arrives, even if it is late, duplicated or
//! out of order.
//!
//! | message | fact |
//! |---|---|
//! | RequestVote | the sender is a candidate of this term, and its log ends at this position |
//! | VoteGranted | the sender voted for the receiver in this term |
//! | AppendEntries | the sender leads this term, its log has these entries, and the commit index is chosen |
//! | AppendAccepted | the receiver leads this term, and the sender has acknowledged the match index |
//! | AppendRejected | the receiver leads this term; a crash may lose the compared log |
//! | StaleTerm | the receiver leads the older term; every server may enter any term |
//! | InstallSnapshot | the sender leads this term, its log has the last entry of the snapshot, and that is chosen |
//! | RequestPreVote, PreVoteGranted, TimeoutNow | nothing; every server may enter any term and start elections |

use crate::abstract_protocol::{Abstract, Leadership, logs};
use quorate_cluster::notation::Written;
use quorate_cluster::unknown::Known;
use quorate_cluster::{Command, Entry, Envelope};
use quorate_core::{Index, LogPosition, Message, ServerId, Snapshot, Term};

/// The messages whose facts [`is_fact`] checks.
const KNOWN: Known =
    Known { file: "models/specification/refinement/message_truth.rs", additions: &[] };

/// Describes the messages and fields of an edited core that have no fact here, if there are any.
pub fn unknown_messages() -> Option<String> {
    KNOWN.unknown_messages()
}

/// Checks that a message states a fact.
///
/// # Errors
/// Returns the reason if it does not.
pub fn is_fact(state: &Abstract<Command>, envelope: &Envelope) -> Result<(), String> {
    let Envelope { from, to, term, ref message } = *envelope;
    match message {
        Message::RequestVote { last, .. } => is_candidate(state, from, term, *last),
        Message::VoteGranted => match state.voted.get(&(term, from)) {
            Some(candidate) if *candidate == to => Ok(()),
            Some(candidate) => Err(format!("{from} voted for {candidate} in term {term}")),
            None => Err(format!("{from} has not voted in term {term}")),
        },
        Message::AppendEntries { previous, entries, commit_index, .. } => {
            let leader = leads(state, from, term)?;
            has_entries(leader, *previous, entries)?;
            is_chosen(state, &leader.log, *commit_index, term)
        }
        Message::InstallSnapshot(Snapshot { last, .. }) => {
            let leader = leads(state, from, term)?;
            has_entries(leader, *last, &[])?;
            is_chosen(state, &leader.log, last.index, term)
        }
        Message::AppendAccepted { match_index, .. } => {
            leads(state, to, term)?;
            let acked = state.acked_index(term, from);
            if *match_index > acked {
                return Err(format!("{from} has acknowledged index {acked}, not {match_index}"));
            }
            Ok(())
        }
        Message::AppendRejected { .. } | Message::StaleTerm { .. } => {
            leads(state, to, term).map(|_| ())
        }
        Message::RequestPreVote { .. } | Message::PreVoteGranted { .. } | Message::TimeoutNow => {
            Ok(())
        }
        // `unknown_messages` reports it.
        #[allow(unreachable_patterns, reason = "an edit of the core may add a message")]
        _ => Ok(()),
    }
}

/// Describes a message that does not state a fact.
pub(crate) fn describe(envelope: &Envelope, why: &str) -> String {
    let Envelope { from, to, term, message } = envelope;
    format!("{from} sent to {to} in term {term}: {}, but {why}", Written(message))
}

/// Checks that a server is a candidate of a term with a log that ends at `last`.
fn is_candidate(
    state: &Abstract<Command>,
    server: ServerId,
    term: Term,
    last: LogPosition,
) -> Result<(), String> {
    let Some(log) = state.candidates.get(&(term, server)) else {
        return Err(format!("{server} is not a candidate of term {term}"));
    };
    let found = logs::last_position(log);
    if found == last {
        Ok(())
    } else {
        Err(format!("the log of candidate {server} of term {term} ends at {found}"))
    }
}

/// Returns the leadership of a term, if this server leads it.
pub(crate) fn leads(
    state: &Abstract<Command>,
    server: ServerId,
    term: Term,
) -> Result<&Leadership<Command>, String> {
    match state.leaders.get(&term) {
        Some(leader) if leader.server == server => Ok(leader),
        Some(leader) => Err(format!("{} leads term {term}, not {server}", leader.server)),
        None => Err(format!("term {term} has no leader")),
    }
}

/// Checks that the log of a leader has these entries after a position.
fn has_entries(
    leader: &Leadership<Command>,
    previous: LogPosition,
    entries: &[Entry],
) -> Result<(), String> {
    let server = leader.server;
    if !logs::holds(&leader.log, previous) {
        return Err(format!("the log of leader {server} does not have {previous}"));
    }
    let last = previous.index.plus(entries.len() as u64);
    if logs::segment(&leader.log, previous.index, last) != Some(entries) {
        return Err(format!("the log of leader {server} has other entries after {previous}"));
    }
    Ok(())
}

/// Checks that a log is chosen up to an index, by the end of a term.
pub(crate) fn is_chosen(
    state: &Abstract<Command>,
    log: &[Entry],
    index: Index,
    term: Term,
) -> Result<(), String> {
    if index == Index::ZERO || state.chooser_of_prefix(log, index, term).is_some() {
        return Ok(());
    }
    Err(format!("no term up to {term} has chosen index {index} of this log"))
}
