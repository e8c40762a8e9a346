//! Fills the memory for requests with crowds of slow and large clients.

use crate::workload::caller::Caller;
use crate::world::World;
use quorate_runtime::{Budget, SMALL_REQUEST};

/// The length of the value that slow clients read.
pub(crate) const DOCUMENT: usize = 20_000;

/// The smallest share. Its reserve holds the requests of all bystanders, but not the first bytes of
/// all uploads.
const LEAST_SHARE: u64 = 16 * SMALL_REQUEST;

/// The first bytes of this many waiting uploads, 4 KiB each, overdraw that share. Even with the
/// downloads, they stay below twice its size, up to which small requests must not wait.
const MOST_UPLOADS: usize = 36;

/// Gives each server another share for requests, or none, as while a limit is rolled out.
pub(crate) fn vary_shares(world: &mut World, homes: &[usize]) {
    world.thresholds.budget = None;
    for home in homes {
        let requests = [LEAST_SHARE, 2 * LEAST_SHARE, u64::MAX][world.random.usize(..3)];
        if let Some(server) = world.machines[*home].server() {
            server.set_budget(Budget { requests, ..Budget::UNLIMITED });
        }
    }
}

/// Connects clients that download and upload more than they can before the phase ends.
pub(crate) fn crowd(world: &mut World, home: usize) -> Vec<Caller> {
    let downloads = world.random.usize(..6);
    // Half of the crowds have the full size.
    let uploads = world.random.usize(..2 * MOST_UPLOADS).min(MOST_UPLOADS);
    let count = downloads + uploads;
    let mut crowd: Vec<Caller> = (0..count).filter_map(|_| Caller::connect(world, home)).collect();

    for (number, caller) in crowd.iter_mut().enumerate() {
        if number < downloads {
            let is_stale = world.random.bool();
            caller.queue(&[if is_stale { "READONLY" } else { "READWRITE" }]);
            (0..20).for_each(|_| caller.queue(&["GET", "document"]));
        } else {
            caller.queue(&["ECHO", &"-".repeat(world.random.usize(DOCUMENT..5 * DOCUMENT))]);
        }
    }
    crowd
}
