//! What a server tells an operator about a membership change is true of the committed log.
//!
//! An operator acts on these reports, for example by turning off a server that was removed. Each
//! report is compared with the log of the moment at which the server has made it. A later log would
//! hide a report that comes too early, because it usually comes true.

use crate::violation::{CHANGE_REPORTS_ARE_TRUE, Violation};
use crate::world::claims::Answer;
use crate::world::committed::Prefix;
use quorate_core::{Index, Membership, ServerId, Successor};
use quorate_runtime::{ChangeProgress, ClusterStatus, MemberChange, OperatorRequest};
use quorate_specification::rules;

/// Checks the answer of a server to a request of the operator.
pub(crate) fn check_answer(
    log: Prefix<'_>,
    server: ServerId,
    answer: &Answer,
) -> Result<(), Violation> {
    let Some(objection) = objection(log, server, answer) else { return Ok(()) };
    let Answer { request, progress, .. } = answer;
    let why = format!("{server} answers {progress:?} to {request:?}, but {objection}");
    Err(Violation::new(CHANGE_REPORTS_ARE_TRUE, why))
}

/// Checks the membership and the removal that the status of a server shows.
pub(crate) fn check_status(
    log: Prefix<'_>,
    server: ServerId,
    cluster: &ClusterStatus,
    removed: Option<Index>,
) -> Result<(), Violation> {
    let committed_at = |index| log.membership_at(index).map(|membership| membership.configuration);
    let untrue = |what: String| {
        let why = format!("{server} shows {what}, which is not in the committed log");
        Err(Violation::new(CHANGE_REPORTS_ARE_TRUE, why))
    };

    let shown = cluster.membership.configuration;
    if cluster.is_committed && committed_at(cluster.index) != Some(shown) {
        return untrue(format!("the servers {shown} as committed at index {}", cluster.index));
    }
    if let Some(index) = removed
        && committed_at(index).is_none_or(|committed| rules::has_member(&committed, server))
    {
        return untrue(format!("that it was removed at index {index}"));
    }
    Ok(())
}

/// Returns the fact that contradicts an answer.
fn objection(log: Prefix<'_>, server: ServerId, answer: &Answer) -> Option<String> {
    match (&answer.request, &answer.progress) {
        (OperatorRequest::Change(change), ChangeProgress::Done(index)) => match log
            .membership_at(*index)
        {
            None => Some("no membership is committed at this index".into()),
            Some(committed) if is_complete(change, committed) => None,
            Some(committed) => Some(format!("the servers there are {}", committed.configuration)),
        },
        (OperatorRequest::Change(_), ChangeProgress::Begun(index)) if *index != answer.appended => {
            Some(format!("its last membership has index {}", answer.appended))
        }
        (OperatorRequest::Transfer(successor), ChangeProgress::Done(_))
            if *successor != Successor::Server(server) =>
        {
            Some("it still leads".into())
        }
        _ => None,
    }
}

/// Returns whether a membership is the result of a change.
fn is_complete(change: &MemberChange, membership: &Membership) -> bool {
    let configuration = membership.configuration;
    match change {
        MemberChange::Add(new) => {
            rules::has_member(&configuration, new.id) && membership.member(new.id) == Some(new)
        }
        MemberChange::Promote(id) => configuration.voters().contains(*id),
        MemberChange::Replace { old, new } => {
            configuration.voters().contains(new.id) && !rules::has_member(&configuration, *old)
        }
        MemberChange::Remove(id) => !rules::has_member(&configuration, *id),
        MemberChange::Move(id, addresses) => {
            membership.member(*id).is_some_and(|member| member.addresses == *addresses)
        }
    }
}
