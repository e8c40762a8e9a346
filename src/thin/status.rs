//! The answer to `status`: the view of one server, which may be out of date.

use crate::store::Command;
use quorate_core::{Index, Role, ServerId, State, Term};
use std::fmt;

/// A summary of the state of a server.
pub struct Status {
    role: &'static str,
    term: Term,
    leader: Option<ServerId>,
    last_index: Index,
    commit_index: Index,
}

impl Status {
    pub(crate) fn of(state: &State<Command>) -> Status {
        Status {
            role: role_name(&state.role),
            term: state.current_term,
            leader: state.leader_hint(),
            last_index: state.log.last_index(),
            commit_index: state.commit_index,
        }
    }
}

impl fmt::Display for Status {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Status { role, term, leader, last_index, commit_index } = self;
        let leader = leader.map_or("none".into(), |id| id.to_string());
        write!(formatter, "role={role} term={term} leader={leader} ")?;
        write!(formatter, "last_index={last_index} commit_index={commit_index}")
    }
}

pub(crate) fn role_name(role: &Role) -> &'static str {
    match role {
        Role::Follower(_) => "follower",
        Role::Candidate(_) => "candidate",
        Role::Leader(_) => "leader",
    }
}
