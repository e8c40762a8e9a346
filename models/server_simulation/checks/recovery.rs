//! After the last fault, every server serves its clients again, the last membership change
//! completes, and all acknowledged writes can be read.

use crate::address::{machine_of, server_id};
use crate::time::{SECOND, Time};
use crate::violation::{CHANGES_COMPLETE, CLUSTER_RECOVERS, Violation};
use crate::workload::Workload;
use crate::workload::history::Recorder;
use crate::world::World;

/// The time within which a change completes after the last fault, in addition to some outages.
const CHANGE: Time = 10 * SECOND;

/// Returns the time within which all servers and clients must work again.
pub(crate) fn time_to_serve(world: &World) -> Time {
    let promises = world.present().map(|machine| world.promise_of(machine_of(machine.id)));
    promises.fold(2 * world.plan.promise(), Time::max)
}

/// Returns the time within which the last change must then complete.
pub(crate) fn time_to_change(world: &World) -> Time {
    CHANGE + 4 * world.plan.promise()
}

/// Checks that all servers serve, and that each client has had a success since the last fault.
pub(crate) fn check_service(
    world: &World,
    workload: &Workload,
    healed_at: Time,
) -> Result<(), Violation> {
    if let Some(machine) = world.present().find(|machine| !machine.is_serving) {
        let why = format!("{} does not serve clients after the last fault", machine.id);
        return Err(Violation::new(CLUSTER_RECOVERS, why));
    }
    if let Some(client) = workload.clients.iter().find(|client| client.served_at <= healed_at) {
        let why = format!("a client of {} is not served", server_id(client.home));
        return Err(Violation::new(CLUSTER_RECOVERS, why));
    }
    Ok(())
}

/// Checks that no change is under way.
pub(crate) fn check_change(world: &World) -> Result<(), Violation> {
    if world.disturbances.has_open_change() {
        return Err(Violation::new(CHANGES_COMPLETE, "the last change is not complete"));
    }
    Ok(())
}

/// Checks that the clients have read back each acknowledged write. The recorder compares the
/// values.
pub(crate) fn check_reads(recorder: &Recorder) -> Result<(), Violation> {
    let read = recorder.compared;
    let all = recorder.acknowledged.len();
    if read != all {
        let why = format!("only {read} of {all} acknowledged writes can be read");
        return Err(Violation::new(CLUSTER_RECOVERS, why));
    }
    Ok(())
}
