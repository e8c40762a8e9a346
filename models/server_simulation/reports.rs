//! Checks what servers tell an operator about membership changes against the committed log.
//!
//! An operator acts on these reports, for example by turning off a server that was removed. Each
//! report is checked at the moment at which the server makes it. A later check would miss a report
//! that comes too early, because it usually comes true.

use crate::committed::CommittedLog;
use crate::violation::{CHANGE_REPORTS_ARE_TRUE, Violation};
use quorate_core::{Membership, ServerId, Successor};
use quorate_runtime::{ChangeProgress, ChangeResult, MemberChange, OperatorRequest, Status};

impl CommittedLog {
    /// Checks the answer that the server which has run last gives to a request.
    pub(crate) fn check_answer(
        &self,
        server: ServerId,
        request: &OperatorRequest,
        answer: &ChangeResult,
    ) -> Result<(), Violation> {
        use OperatorRequest::{Change, Transfer};
        let Ok(progress) = answer else { return Ok(()) };
        let objection = match (request, progress) {
            (Change(change), ChangeProgress::Done(index)) => match self.memberships.get(index) {
                None => "no membership is committed at this index".into(),
                Some(committed) if is_complete(change, committed) => return Ok(()),
                Some(committed) => format!("the servers there are {}", committed.configuration),
            },
            (Change(_), ChangeProgress::Begun(index)) if *index != self.appended => {
                format!("its last membership has index {}", self.appended)
            }
            (Transfer(successor), ChangeProgress::Done(_))
                if *successor != Successor::Server(server) =>
            {
                "it still leads".into()
            }
            (_, _) => return Ok(()),
        };
        let why = format!("{server} answers {progress:?} to {request:?}, but {objection}");
        Err(Violation::new(CHANGE_REPORTS_ARE_TRUE, why))
    }

    /// Checks the membership and the removal that the status of a server shows.
    pub(crate) fn check_status(&self, status: &Status) -> Result<(), Violation> {
        let Status { id, cluster, removed, .. } = status;
        let configuration = |index| self.memberships.get(index).map(|held| held.configuration);
        let shown = cluster.membership.configuration;
        let why = match removed {
            _ if cluster.is_committed && configuration(&cluster.index) != Some(shown) => {
                format!("{id} shows the servers {shown} as committed at index {}", cluster.index)
            }
            Some(index) if configuration(index).is_none_or(|held| held.has_member(*id)) => {
                format!("{id} shows that it was removed at index {index}")
            }
            _ => return Ok(()),
        };
        Err(Violation::new(CHANGE_REPORTS_ARE_TRUE, why + ", which is not in the committed log"))
    }
}

/// Returns whether a membership is the result of a change.
fn is_complete(change: &MemberChange, membership: &Membership) -> bool {
    let configuration = membership.configuration;
    match change {
        MemberChange::Add(new) => {
            configuration.has_member(new.id) && membership.member(new.id) == Some(new)
        }
        MemberChange::Promote(id) => configuration.voters().contains(*id),
        MemberChange::Replace { old, new } => {
            configuration.voters().contains(new.id) && !configuration.has_member(*old)
        }
        MemberChange::Remove(id) => !configuration.has_member(*id),
        MemberChange::Move(id, addresses) => {
            membership.member(*id).is_some_and(|member| member.addresses == *addresses)
        }
    }
}
