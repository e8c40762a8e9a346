//! The fields of a hello with which the acceptor can later recognise that the dialer has exited.
//!
//! `mesh::exits` states the rule that needs them.

use quorate_runtime::Timing;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The range of a server's election timeouts.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct ElectionTimeouts {
    min: Duration,
    max: Duration,
}

impl From<Timing> for ElectionTimeouts {
    fn from(timing: Timing) -> ElectionTimeouts {
        ElectionTimeouts { min: timing.election_min, max: timing.election_max }
    }
}

/// What a dialer appends to its hello for early elections.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct ExitHints {
    /// The local port of the dialer's socket.
    pub(crate) port: Option<u16>,
    pub(crate) timeouts: ElectionTimeouts,
}
