//! The faults and the rules of the one calm network that a scenario names.

use super::safeguards::Safeguards;
use quorate_core::ServerSet;

/// The line of a scenario at which the network becomes calm.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct CalmLine {
    /// The servers that stay down.
    pub down: ServerSet,
    /// The servers whose disks finish no write.
    pub hung: ServerSet,
    /// See [`Calm::any_order`](super::Calm::any_order).
    pub any_order: bool,
    /// Whether each election timer begins at this line. Otherwise, any may expire at once.
    pub restarts_timers: bool,
    /// The rules of the servers from this line on.
    pub safeguards: Safeguards,
}
