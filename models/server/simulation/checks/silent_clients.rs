//! A server disconnects a client that reads nothing, instead of holding its replies forever.

use crate::address::server_id;
use crate::coverage::{Coverage, Rule};
use crate::violation::{RESOURCES_ARE_BOUNDED, Violation};
use crate::workload::Silence;

/// The reasons for which a case is not judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// A fault or a restart has disturbed the server since the client fell silent.
    RecentFault,
    /// The server's machine has had a fault all that time.
    Fault,
}

/// Checks what a silent client has found at the end of its wait.
pub(crate) fn check(
    home: usize,
    silence: Silence,
    coverage: &mut Coverage,
) -> Result<(), Violation> {
    let excuse = match silence {
        Silence::Interrupted => Some(Excuse::RecentFault),
        Silence::DuringFault => Some(Excuse::Fault),
        Silence::Released | Silence::Kept => None,
    };
    coverage.count(Rule::SilentClients, excuse);

    if silence == Silence::Kept {
        let why = format!("{} keeps a client that reads nothing", server_id(home));
        return Err(Violation::new(RESOURCES_ARE_BOUNDED, why));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use crate::coverage::Rule;
    use crate::plan::Plan;
    use crate::run::Simulation;
    use crate::testing::{ask, assert_judged, calm_plan};
    use crate::time::SECOND;
    use crate::workload::client::UNREAD;
    use quorate_kv::resp::Value;
    use quorate_runtime::{Budget, SMALL_REQUEST};

    #[test]
    fn silent_clients_leave_room_for_a_large_write_in_a_lowered_share() {
        for requests in [4, 10, 20, 64].map(|count| count * SMALL_REQUEST) {
            let plan = Plan { servers: 1, clients: 8, buffer: 16 << 10, ..calm_plan() };
            let usual = Budget::with_peers(1 << 30, None, 0);
            let mut simulation = Simulation::new(plan);
            simulation.world.thresholds.budget =
                Some(Budget { requests, store: 0, unassigned: 0, ..usual });
            simulation.world.start_all().expect("all servers start");
            simulation.run_until(3 * SECOND).expect("no violation");

            let Simulation { world, workload, .. } = &mut simulation;
            let length = world.thresholds.unread_reply_length();
            for number in 0..workload.clients.len() {
                if workload.has_room_for_silent_client(world, 0) {
                    workload.clients[number].stop_reading(length, world.now);
                }
            }
            simulation.run_for(SECOND / 2).expect("no violation");

            let write = format!("SET large {}", "x".repeat(requests as usize));
            assert_eq!(ask(&mut simulation, 0, &[&write]), [Value::OK], "a share of {requests}");

            simulation.run_for(UNREAD).expect("no violation");
            assert_judged(&simulation, Rule::SilentClients);
        }
    }
}
