//! Disturbs the cluster clock: sets or slews the clocks of one server, or pauses a server.

use crate::plan::{Fault, FaultKind, PAUSES};
use crate::random::between;
use crate::time::{MILLISECOND, SECOND, Time};
use crate::world::clock::{SLEW, STEPPING_DRIFT, Slew};
use crate::world::doubts::{INTERVAL, MAX_AGE};
use crate::world::machine::Machine;
use crate::world::{Event, World};

/// A year in milliseconds.
const YEAR: f64 = 31.6e9;

/// Returns whether the promise covers a wrong clock on this machine.
pub(crate) fn tolerates_wrong_clock(world: &World, machine: usize) -> bool {
    world.plan.servers >= 3
        && world.machines[machine].around.speed.0.abs() <= STEPPING_DRIFT
        && world.clocks.wrong.last().is_none_or(|last| last.period.end < world.now)
}

pub(crate) fn begin_wrong_clock(world: &mut World, fault: Fault) {
    let random = &mut world.machines[fault.server].random;
    let error = between(random, 100.0, YEAR);
    let is_behind = random.bool();
    let offset = if is_behind { -error } else { error } as i64;
    set_clock_wrong(world, fault.server, offset, world.now + fault.length);
}

/// Sets a system clock as wrong as NTP can correct within the fault.
pub(crate) fn begin_slew(world: &mut World, Fault { server, length, .. }: Fault) {
    let sign = if world.machines[server].random.bool() { 1 } else { -1 };
    let start = world.now;
    world.machines[server].around.system_clock.slew = Slew { start, length, sign };
    set_clock_wrong(world, server, -sign * (length / SLEW / MILLISECOND) as i64, start + length);
    // The slew widens the range of each answer, as long as that counts.
    world.clocks.note_delay(start..start + length, MAX_AGE / SLEW);
}

/// Moves the system clock of a machine by some milliseconds, until `end`.
fn set_clock_wrong(world: &mut World, number: usize, offset: i64, end: Time) {
    let recovery = 2 * INTERVAL + world.plan.retransmission();
    world.clocks.note_wrong_clock(number, offset, world.now..end, recovery);
    if !world.is_healthy_for(SECOND) {
        world.note_change();
    }
    let machine = &mut world.machines[number];
    tracing::info!("{} has a clock that is off by {offset} ms", machine.id);
    machine.around.system_clock.wrong = (offset, end);
    if machine.status().is_some_and(|status| status.leader == Some(status.id)) {
        world.clocks.note_leader(number, world.now);
    }
}

pub(crate) fn begin_stutter(world: &mut World, fault: Fault) {
    // A thread that is late misses its instant, and waits for another pause.
    let pauses = if world.plan.lateness.per_million > 0 { 2 } else { 1 };
    world.clocks.note_delay(world.now..world.now + fault.length, pauses * PAUSES.end);
    world.add(world.now, Event::Stutter { machine: fault.server });
}

/// Lets a server run for an instant, if it still stutters. Returns the length of its next pause.
///
/// A leader sends its heartbeats and questions, so it stays in office, but it reads each answer a
/// whole pause late.
pub(crate) fn resume_stutter(machine: &mut Machine) -> Option<Time> {
    if machine.fault?.kind != FaultKind::Stutter {
        return None;
    }
    machine.is_hanging = false;
    Some(machine.random.u64(PAUSES))
}

/// Begins the next pause of a server that stutters.
pub(crate) fn pause_stutter(world: &mut World, machine: usize, pause: Time) {
    world.machines[machine].is_hanging = true;
    world.add(world.now + pause, Event::Stutter { machine });
}

/// Corrects all clocks.
pub(crate) fn end_wrong_clocks(world: &mut World) {
    world.machines.iter_mut().for_each(|machine| machine.around.system_clock.wrong = (0, 0));
    world.note_change();
}

#[cfg(test)]
mod tests {
    use super::{YEAR, set_clock_wrong};
    use crate::plan::{FaultKind, Plan};
    use crate::testing::{begin, calm_plan, started};
    use crate::time::SECOND;

    #[test]
    fn pauses_of_the_leader_end_no_key_early() {
        let (mut simulation, leader) = started(Plan { rate: 50, ..calm_plan() });
        begin(&mut simulation, FaultKind::Stutter, leader, 2);
        simulation.run_for(3 * SECOND).expect("no violation");
        simulation.run_to_the_end().expect("no violation");
    }

    #[test]
    fn a_slew_of_the_leader_ends_no_key_early() {
        let (mut simulation, leader) =
            started(Plan { rate: 150, drifts: vec![0; 3], ..calm_plan() });
        begin(&mut simulation, FaultKind::SlewedClock, leader, 5);
        simulation.run_for(5 * SECOND).expect("no violation");
        assert_ne!(
            simulation.world.machines[leader].around.system_clock.slew.at(simulation.world.now),
            0
        );
        simulation.run_to_the_end().expect("no violation");
    }

    #[test]
    fn clock_that_is_off_by_a_year_beside_an_absent_server_ends_no_key() {
        for offset in [YEAR as i64, -YEAR as i64] {
            let (mut simulation, leader) =
                started(Plan { rate: 80, drifts: vec![0; 3], ..calm_plan() });
            let [wrong, absent] = [1, 2].map(|distance| (leader + distance) % 3);
            let end = simulation.world.now + 8 * SECOND;
            set_clock_wrong(&mut simulation.world, wrong, offset, end);
            begin(&mut simulation, FaultKind::Kill, absent, 7);
            simulation.run_for(8 * SECOND).expect("no violation");
            assert!(!simulation.checks.clock_refusals.received.is_empty(), "{offset}");
            simulation.run_to_the_end().expect("no violation");
        }
    }
}
