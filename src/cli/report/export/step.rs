//! One step of a run, wherever the run comes from.

use quorate_cluster::{Action, History, Server};

/// The cluster after an action.
pub(super) struct Step<'a> {
    /// The number of actions so far.
    pub(super) number: u64,
    /// `None` where a run begins, or resumes after a gap.
    pub(super) action: Option<&'a Action>,
    /// The comment before the action.
    pub(super) note: Option<&'a str>,
    pub(super) servers: &'a [&'a Server],
    pub(super) history: &'a History,
    /// The properties that are violated for the first time, each with its reason.
    pub(super) violated: &'a [(&'static str, String)],
}
