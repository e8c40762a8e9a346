//! After the last fault, every server serves its clients again, and all acknowledged writes can be
//! read.

use crate::address::{machine_of, server_id};
use crate::time::Time;
use crate::violation::{CLUSTER_RECOVERS, Violation};
use crate::workload::Workload;
use crate::workload::history::Recorder;
use crate::world::World;

/// Returns the time within which all servers and clients must work again.
pub(crate) fn time_to_serve(world: &World) -> Time {
    let promises = world.present().map(|machine| world.promise_of(machine_of(machine.id)));
    promises.fold(2 * world.plan.promise(), Time::max)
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
