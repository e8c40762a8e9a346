//! Small requests succeed while slow and large ones fill the memory for requests.

use crate::address::server_id;
use crate::coverage::{Coverage, Rule};
use crate::plan::Plan;
use crate::time::{MILLISECOND, SECOND, Time};
use crate::violation::{BYSTANDERS_ARE_SERVED, Violation};
use crate::world::World;
use quorate_kv::resp::Value;

/// The reasons for which a case is not judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// Disks, links or threads are so slow that a reply can be late without a wait for memory.
    SlowCluster,
    /// A retransmission takes longer than a PING may.
    PacketLoss,
    /// A queue is so short that the crowd makes it refuse others.
    ShortQueues,
}

/// The longest sync, latency or delay of a thread in a cluster that is not slow.
const SLOWEST_STEP: Time = 20 * MILLISECOND;

/// The time for a PING. It needs only memory, so it is late only behind the large requests.
pub(crate) const PING_TIME: Time = SECOND / 4;

/// Counts a run as one case. Returns whether it is judged, and so needs a crowd.
pub(crate) fn count(world: &World, coverage: &mut Coverage) -> bool {
    let excuse = excuse(world);
    coverage.count(Rule::Bystanders, excuse);
    excuse.is_none()
}

/// Checks what a bystander has received, [`PING_TIME`] after its PING.
pub(crate) fn check_ping(home: usize, reply: Option<Value>) -> Result<(), Violation> {
    match reply {
        None => {
            Err(unserved("PING", home, &format!("no reply within {} ms", PING_TIME / MILLISECOND)))
        }
        Some(Value::Error(why)) => Err(unserved("PING", home, &why)),
        Some(_) => Ok(()),
    }
}

/// Checks what a bystander has received for a command with a key, at the end of its wait.
pub(crate) fn check_reply(
    home: usize,
    words: &[&str],
    reply: Option<Value>,
) -> Result<(), Violation> {
    let command = words[..2].join(" ");
    match reply {
        None => Err(unserved(&command, home, "no reply")),
        // A full store or log may refuse a write.
        Some(Value::Error(why)) if !why.starts_with("OOM ") => Err(unserved(&command, home, &why)),
        Some(_) => Ok(()),
    }
}

fn unserved(command: &str, home: usize, why: &str) -> Violation {
    Violation::new(BYSTANDERS_ARE_SERVED, format!("{command} at {}: {why}", server_id(home)))
}

fn excuse(world: &World) -> Option<Excuse> {
    let Plan { sync, latency, lateness, loss, .. } = world.plan;
    if sync.most.max(latency.most).max(lateness.most) > SLOWEST_STEP {
        return Some(Excuse::SlowCluster);
    }
    if loss > 0 {
        return Some(Excuse::PacketLoss);
    }
    if world.thresholds.has_short_queues {
        return Some(Excuse::ShortQueues);
    }
    None
}
