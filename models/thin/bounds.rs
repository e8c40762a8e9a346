//! The bounds of a search, and the models that the command knows by name.
//!
//! Each term needs a timeout, and each entry needs a term or a write. So these bounds also limit
//! terms and logs. An edit of the core that breaks this rule can make a search endless.

use quorate_core::{CommitNotice, Parameters};

/// What can happen in one run, at most. The search tries it in every order.
#[derive(Clone, Copy)]
pub(crate) struct Bounds {
    /// For the first election timeout, the second and so on: the servers at which it may happen.
    pub(crate) timeouts: &'static [&'static [u32]],
    pub(crate) writes: u64,
    pub(crate) reads: u64,
    pub(crate) crashes: u64,
    /// Whether leaders send heartbeats. If so, their number has no bound.
    pub(crate) heartbeats: bool,
    /// Whether a sync is an event of its own. Otherwise, it is part of the step that writes.
    pub(crate) slow_disks: bool,
    pub(crate) parameters: Parameters,
}

/// Returns the named models.
pub(crate) fn models() -> [(&'static str, Bounds); 9] {
    let shipped = Parameters::default();
    let commit_notice = CommitNotice::Piggybacked;
    let base = Bounds {
        // If the core treats all ids alike, this list stands for any two timeouts, in a fifth of
        // the states. An edit can break that symmetry, so `elections` does not rely on it.
        timeouts: &[&[1], &[1, 2]],
        writes: 0,
        reads: 0,
        crashes: 0,
        heartbeats: false,
        slow_disks: false,
        parameters: Parameters { pre_vote: false, commit_notice, ..shipped },
    };

    [
        ("failover", Bounds { writes: 1, ..base }),
        ("elections", Bounds { timeouts: &[&[1, 2, 3], &[1, 2, 3], &[1, 2, 3]], ..base }),
        ("crash", Bounds { crashes: 1, slow_disks: true, ..base }),
        ("read", Bounds { reads: 1, ..base }),
        ("heartbeats", Bounds { heartbeats: true, ..base }),
        ("write", Bounds { timeouts: &[&[1]], writes: 1, crashes: 1, slow_disks: true, ..base }),
        ("shipped", Bounds { parameters: shipped, ..base }),
        ("shipped-takeover", Bounds { timeouts: &[&[1], &[2], &[2]], parameters: shipped, ..base }),
        ("failover-crash", Bounds { writes: 1, crashes: 1, ..base }),
    ]
}
