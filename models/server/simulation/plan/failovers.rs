//! Plans the faults for both kinds of election: the early one, and the one by timers.
//!
//! Random faults rarely kill the leader of a healthy cluster, so these aim at it. Early elections
//! must not displace the timed ones. So half of the runs have proxies, which hide each exit, and
//! the others also kill a leader silently.

use super::{Fault, FaultKind, LEADER};
use crate::time::{MILLISECOND, SECOND};

/// Returns whether the servers of a run reach each other through proxies.
pub(super) fn has_proxies(seed: u64) -> bool {
    fastrand::Rng::with_seed(seed ^ 0x8ebc_6af0_9c88_c6e3).bool()
}

/// Draws kills of the leader, and false reports of its exit. They follow the other `aimed` faults,
/// whose effects they would excuse.
pub(super) fn faults(seed: u64, servers: usize, aimed: &[Fault]) -> Vec<Fault> {
    if servers == 1 || has_proxies(seed) {
        return Vec::new();
    }

    let mut random = fastrand::Rng::with_seed(seed ^ 0x5899_65cc_7537_4cc3);
    let reaches_all = random.bool();
    let free_from = aimed.iter().map(Fault::end).max().unwrap_or(0);
    let draw = |kind| {
        let at = free_from + random.u64(SECOND..10 * SECOND);
        let length = match kind {
            FaultKind::FalseExit { .. } => 0,
            // The old leader returns during the election.
            _ if random.u8(..4) == 0 => random.u64(..10 * MILLISECOND),
            _ => random.u64(SECOND / 2..SECOND),
        };
        Fault { number: 0, at, length, kind, server: LEADER }
    };
    [FaultKind::Kill, FaultKind::SilentKill, FaultKind::FalseExit { reaches_all }].map(draw).into()
}
