//! Disturbs the cluster clock: sets or slews the clocks of one server, or pauses a server.

use crate::clock::{MILLISECOND, SLEW, STEPPING_DRIFT, Slew, Time};
use crate::doubts::{INTERVAL, MAX_AGE};
use crate::plan::{Fault, FaultKind, PAUSES, SECOND};
use crate::random::between;
use crate::violation::Violation;
use crate::world::{Event, World};

/// A year in milliseconds.
const YEAR: f64 = 31.6e9;

impl World {
    /// Returns whether the promise covers a wrong clock on this machine.
    pub(crate) fn tolerates_wrong_clock(&self, machine: usize) -> bool {
        self.plan.servers >= 3
            && self.machines[machine].around.speed.0.abs() <= STEPPING_DRIFT
            && self.clocks.wrong.last().is_none_or(|last| last.period.end < self.now)
    }

    pub(crate) fn begin_wrong_clock(&mut self, fault: Fault) {
        let random = &mut self.machines[fault.server].random;
        let (error, is_behind) = (between(random, 100.0, YEAR), random.bool());
        let offset = if is_behind { -error } else { error } as i64;
        self.set_clock_wrong(fault.server, offset, self.now + fault.length);
    }

    /// Sets a system clock as wrong as NTP can correct within the fault.
    pub(crate) fn begin_slew(&mut self, Fault { server, length, .. }: Fault) {
        let (sign, start) = (if self.machines[server].random.bool() { 1 } else { -1 }, self.now);
        self.machines[server].around.system_clock.slew = Slew { start, length, sign };
        self.set_clock_wrong(server, -sign * (length / SLEW / MILLISECOND) as i64, start + length);
        // The slew widens the range of each answer, as long as that counts.
        self.clocks.note_delay(start..start + length, MAX_AGE / SLEW);
    }

    /// Moves the system clock of a machine by some milliseconds, until `end`.
    fn set_clock_wrong(&mut self, number: usize, offset: i64, end: Time) {
        let recovery = 2 * INTERVAL + self.plan.retransmission();
        self.clocks.note_wrong_clock(number, offset, self.now..end, recovery);
        if !self.is_calm_for(SECOND) {
            self.clocks.note_change(self.now);
        }
        let machine = &mut self.machines[number];
        tracing::info!("{} has a clock that is off by {offset} ms", machine.id);
        machine.around.system_clock.wrong = (offset, end);
        if machine.status().is_some_and(|status| status.leader == Some(status.id)) {
            self.clocks.note_leader(number, self.now);
        }
    }

    pub(crate) fn begin_stutter(&mut self, fault: Fault) {
        // A thread that is late misses its instant, and waits for another pause.
        let pauses = if self.plan.lateness.0 > 0 { 2 } else { 1 };
        self.clocks.note_delay(self.now..self.now + fault.length, pauses * PAUSES.end);
        self.add(self.now, Event::Stutter { machine: fault.server });
    }

    /// Runs a server that stutters for an instant. A leader sends its heartbeats and questions, so
    /// it stays in office, but it reads each answer a whole pause late.
    pub(crate) fn stutter(&mut self, number: usize) -> Result<(), Violation> {
        let machine = &mut self.machines[number];
        if machine.fault.is_none_or(|fault| fault.kind != FaultKind::Stutter) {
            return Ok(());
        }
        let pause = machine.random.u64(PAUSES);
        machine.is_hanging = false;
        self.run_machine(number)?;
        self.machines[number].is_hanging = true;
        self.add(self.now + pause, Event::Stutter { machine: number });
        Ok(())
    }

    /// Corrects all clocks.
    pub(crate) fn end_wrong_clocks(&mut self) {
        self.machines.iter_mut().for_each(|machine| machine.around.system_clock.wrong = (0, 0));
        self.clocks.note_change(self.now);
    }
}

#[cfg(test)]
mod tests {
    use super::YEAR;
    use crate::plan::{FaultKind, Plan, SECOND};
    use crate::testing::{begin, calm_plan, started};

    #[test]
    fn pauses_of_the_leader_end_no_key_early() {
        let (mut world, leader) = started(Plan { rate: 50, ..calm_plan() });
        begin(&mut world, FaultKind::Stutter, leader, 2);
        world.run(world.now + 3 * SECOND, |_| false).expect("no violation");
        world.run_to_the_end().expect("no violation");
    }

    #[test]
    fn a_slew_of_the_leader_ends_no_key_early() {
        let (mut world, leader) = started(Plan { rate: 150, drifts: vec![0; 3], ..calm_plan() });
        begin(&mut world, FaultKind::SlewedClock, leader, 5);
        world.run(world.now + 5 * SECOND, |_| false).expect("no violation");
        assert_ne!(world.machines[leader].around.system_clock.slew.at(world.now), 0);
        world.run_to_the_end().expect("no violation");
    }

    #[test]
    fn clock_that_is_off_by_a_year_beside_an_absent_server_ends_no_key() {
        for offset in [YEAR as i64, -YEAR as i64] {
            let (mut world, leader) = started(Plan { rate: 80, drifts: vec![0; 3], ..calm_plan() });
            let [wrong, absent] = [1, 2].map(|distance| (leader + distance) % 3);
            world.set_clock_wrong(wrong, offset, world.now + 8 * SECOND);
            begin(&mut world, FaultKind::Kill, absent, 7);
            world.run(world.now + 8 * SECOND, |_| false).expect("no violation");
            assert!(!world.recorder.clock_refusals.is_empty(), "{offset}");
            world.run_to_the_end().expect("no violation");
        }
    }
}
