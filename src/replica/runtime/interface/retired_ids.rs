//! Names the servers whose removal is final.
//!
//! **The rule: a server refuses every id that its last committed membership has retired, except for
//! the servers that are `leaving`.** The refusal both informs a removed server and disconnects it.
//!
//! A later membership in the log makes no difference. It cannot bring an id back. Nor does it
//! retire one: it may still be truncated, and a refused server starts no more elections.

use crate::interface::cluster_status::ClusterStatus;
use quorate_core::{Index, Membership, ServerId, State};
use std::sync::Arc;

/// The ids that a committed membership has retired. The default has none.
#[derive(Clone, Debug, Default)]
pub struct RetiredIds {
    committed: Option<(Index, Arc<Membership>)>,
}

impl RetiredIds {
    /// Returns the ids that the last committed membership of a server has retired.
    pub(crate) fn of_state<C>(state: &State<C>, founders: &Membership) -> RetiredIds {
        let committed = state.log.membership_at(state.commit_index);
        let (index, membership) = committed.unwrap_or((Index::ZERO, founders));
        RetiredIds { committed: Some((index, Arc::new(membership.clone()))) }
    }

    /// Returns the ids that a status alone shows to be retired: none while a change is pending.
    pub fn of_status(cluster: &ClusterStatus) -> RetiredIds {
        if !cluster.is_committed {
            return RetiredIds::default();
        }
        RetiredIds { committed: Some((cluster.index, Arc::new(cluster.membership.clone()))) }
    }

    /// Returns the index of a committed configuration without a server, if its id is retired.
    pub fn removal_of(&self, server: ServerId) -> Option<Index> {
        let (index, membership) = self.committed.as_ref()?;
        membership.has_removed(server).then_some(*index)
    }
}
