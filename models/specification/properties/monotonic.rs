//! Monotonicity properties: terms and indices that never decrease.
//!
//! A crash ends an incarnation of a server. Values in memory can decrease then, durable ones
//! cannot.

use super::{Check, Clause, Property, ServerChange, Verdict};
use crate::subject::Subject;
use quorate_cluster::{Committed, Server, State};
use quorate_core::Role;

const FILE: &str = "models/specification/properties/monotonic.rs";

/// The term of a server never decreases on disk, and in memory not before a restart.
///
/// Terms are the logical clock of the protocol.
#[derive(Clone, Copy, Debug)]
pub struct TermMonotonic;

impl Property for TermMonotonic {
    const NAME: &'static str = "TermMonotonic";
    const CITATION: &'static str = "[Ongaro14 §3.3]";
    const READING: &'static str = "A server's term never decreases.";
    const BROKEN_BY: &'static str = "\
        acting on a term before it is durable, by taking the term from the wrong message, and by \
        a restart with an older disk";
    const FILE: &'static str = FILE;
    const SUBJECT: Option<Subject> = Some(Subject::LEADER);
    const CHECKS: &'static [Check] = &[Check::Server(terms_never_fall)];
}

fn terms_never_fall(change: &ServerChange<'_>) -> Verdict {
    let ServerChange { before, after, restarted, .. } = change;
    let id = before.state.id;

    let was = before.state.current_term;
    let is = after.state.current_term;
    if is < was && !restarted {
        return Err(format!("the term of {id} decreased from {was} to {is}"));
    }

    let was = before.disk.term;
    let is = after.disk.term;
    if is < was {
        return Err(format!("the durable term of {id} decreased from {was} to {is}"));
    }
    Ok(())
}

/// The commit index and the last applied index never decrease before a restart.
///
/// Committed entries stay committed, and a state machine cannot undo a command.
#[derive(Clone, Copy, Debug)]
pub struct CommitMonotonic;

impl Property for CommitMonotonic {
    const NAME: &'static str = "CommitMonotonic";
    const CITATION: &'static str = "[Ongaro14 §3.5]";
    const READING: &'static str =
        "The commit index and the last applied index never decrease before a restart.";
    const BROKEN_BY: &'static str = "\
        copying the leader's commit index without comparison, because an old message has an old \
        one";
    const FILE: &'static str = FILE;
    const SUBJECT: Option<Subject> = Some(Subject::COMMIT);
    const CHECKS: &'static [Check] = &[Check::Server(commit_indices_never_fall)];
}

fn commit_indices_never_fall(change: &ServerChange<'_>) -> Verdict {
    let before = &change.before.state;
    let after = &change.after.state;
    let decreased =
        |what, was, is| Err(format!("the {what} of {} decreased from {was} to {is}", before.id));

    if change.restarted {
        return Ok(());
    }
    if after.commit_index < before.commit_index {
        return decreased("commit index", before.commit_index, after.commit_index);
    }
    if after.last_applied < before.last_applied {
        return decreased("last applied index", before.last_applied, after.last_applied);
    }
    Ok(())
}

/// A leader's match indices and confirmed rounds never decrease in its term.
///
/// Acknowledgements arrive in any order, and an old one stays true.
#[derive(Clone, Copy, Debug)]
pub struct MatchMonotonic;

impl Property for MatchMonotonic {
    const NAME: &'static str = "MatchMonotonic";
    const CITATION: &'static str = "[Ongaro14 §3.5]";
    const READING: &'static str =
        "A leader's match indices and confirmed rounds never decrease in its term.";
    const BROKEN_BY: &'static str = "storing the last acknowledgement instead of the greatest";
    const FILE: &'static str = FILE;
    const SUBJECT: Option<Subject> = Some(Subject::FOLLOWER);
    const CHECKS: &'static [Check] = &[Check::Server(match_indices_never_fall)];
}

fn match_indices_never_fall(change: &ServerChange<'_>) -> Verdict {
    let before = &change.before.state;
    let after = &change.after.state;
    let (Role::Leader(old), Role::Leader(new)) = (&before.role, &after.role) else {
        return Ok(());
    };
    if change.restarted || before.current_term != after.current_term {
        return Ok(());
    }

    for was in &old.progress {
        // A membership change may have removed the peer.
        let Some(is) = new.progress_of(was.server) else { continue };
        let decreased = |what, old, new| {
            let id = before.id;
            let term = before.current_term;
            let peer = was.server;
            Err(format!(
                "{id}, leader of term {term}: the {what} of {peer} decreased from {old} to {new}"
            ))
        };

        if is.match_index < was.match_index {
            return decreased("match index", was.match_index.0, is.match_index.0);
        }
        if is.round < was.round {
            return decreased("round", was.round.0, is.round.0);
        }
    }
    Ok(())
}

/// A leader's next index for a follower is greater than its match index.
///
/// Otherwise the leader would send acknowledged entries again and again.
#[derive(Clone, Copy, Debug)]
pub struct NextGtMatch;

impl Property for NextGtMatch {
    const NAME: &'static str = "NextGtMatch";
    const CITATION: &'static str = "[Ongaro14 §3.5]";
    const READING: &'static str =
        "A leader's next index for a follower is greater than its match index.";
    const BROKEN_BY: &'static str =
        "backing up after an old rejection, and by advancing only one of the two indices";
    const FILE: &'static str = FILE;
    const SUBJECT: Option<Subject> = Some(Subject::FOLLOWER);
    const CLAUSE: Option<Clause> = Some(Clause::Server(next_indices_are_greater));
    const CHECKS: &'static [Check] =
        &[Check::clause::<Self>(), Check::Server(next_indices_stay_greater)];
}

fn next_indices_are_greater(server: &Server, _: &[Committed]) -> Verdict {
    next_gt_match(&server.state)
}

fn next_indices_stay_greater(change: &ServerChange<'_>) -> Verdict {
    next_gt_match(&change.after.state)
}

fn next_gt_match(state: &State) -> Verdict {
    let Role::Leader(leader) = &state.role else { return Ok(()) };
    match leader.progress.iter().find(|progress| progress.next_index <= progress.match_index) {
        None => Ok(()),
        Some(progress) => Err(format!(
            "{}, leader of term {}, has next index {3} for {2}, which has acknowledged index {4}",
            state.id,
            state.current_term,
            progress.server,
            progress.next_index,
            progress.match_index,
        )),
    }
}
