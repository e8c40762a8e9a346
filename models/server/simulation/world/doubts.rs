//! Records when, and by how much, faults may have widened the servers' bounds of the time.

use crate::time::{MILLISECOND, SECOND, Time};
use crate::world::disturbances::Disturbances;
use std::ops::Range;

/// The interval at which servers ask for each other's clocks.
pub(crate) const INTERVAL: Time = SECOND / 2;

/// The time for which an answer counts.
pub(crate) const MAX_AGE: Time = 3 * SECOND;

/// The distance between the bounds above which a leader refuses new deadlines.
pub(crate) const MAX_WIDTH: Time = 10 * SECOND;

/// The time after which all servers have forgotten a wrong clock.
const REMEMBERED: Time = MAX_AGE + SECOND;

/// A period in which each bound may be further from the true time, by up to `width`.
#[derive(Clone)]
pub(crate) struct Doubt {
    pub(crate) period: Range<Time>,
    pub(crate) width: Time,
}

/// One wrong clock.
pub(crate) struct WrongClock {
    machine: usize,
    /// Its error in milliseconds.
    offset: i64,
    /// The period until all servers have forgotten the clock.
    pub(crate) period: Range<Time>,
    /// The periods from each of its two steps until the next answers.
    steps: [Range<Time>; 2],
    /// Whether its server has led in the period.
    has_led: bool,
    /// Whether another fault or a change has happened in the period.
    is_disturbed: bool,
}

/// Everything that has disturbed the cluster clock.
#[derive(Default)]
pub(crate) struct ClockFaults {
    pub(crate) wrong: Vec<WrongClock>,
    /// The delays by faults of machines.
    delays: Vec<Doubt>,
    /// The delays by lost packets and slow links. Their periods are disjoint.
    late_packets: Vec<Doubt>,
}

impl ClockFaults {
    /// Records that questions and answers which arrive in a period may have this delay.
    pub(crate) fn note_delay(&mut self, arrival: Range<Time>, delay: Time) {
        let period = arrival.start..arrival.end + MAX_AGE;
        self.delays.push(Doubt { period, width: delay.min(MAX_AGE) });
    }

    /// Records the delay of a packet that is written now, and may carry a question or an answer.
    pub(crate) fn note_late_packet(&mut self, now: Time, delay: Time) {
        match self.late_packets.last_mut().filter(|last| now <= last.period.end) {
            Some(last) => (last.period.end, last.width) = (now + MAX_AGE, last.width.max(delay)),
            None => self.late_packets.push(Doubt { period: now..now + MAX_AGE, width: delay }),
        }
    }

    /// Records a wrong clock. Its server has new answers `recovery` after a step.
    pub(crate) fn note_wrong_clock(
        &mut self,
        machine: usize,
        offset: i64,
        wrong: Range<Time>,
        recovery: Time,
    ) {
        let steps = [wrong.start, wrong.end].map(|step| step..step + recovery);
        let period = wrong.start..wrong.end + REMEMBERED;
        let has_led = false;
        let is_disturbed = false;
        self.wrong.push(WrongClock { machine, offset, period, steps, has_led, is_disturbed });
    }

    /// Records that the server of a machine leads.
    pub(crate) fn note_leader(&mut self, machine: usize, now: Time) {
        if let Some(last) = self.wrong.last_mut() {
            last.has_led |= last.machine == machine && now <= last.period.end;
        }
    }

    /// Records that a fault or a change may hide a right clock.
    pub(crate) fn note_change(&mut self, now: Time) {
        if let Some(last) = self.wrong.last_mut() {
            last.is_disturbed |= now <= last.period.end;
        }
    }

    /// Returns all doubts, ordered by their beginning.
    pub(crate) fn doubts(&self, disturbances: &Disturbances) -> Vec<Doubt> {
        let mut doubts: Vec<Doubt> =
            self.delays.iter().chain(&self.late_packets).cloned().collect();
        for wrong in &self.wrong {
            let start = wrong.period.start;
            let width = wrong.offset.unsigned_abs() * MILLISECOND;
            if wrong.has_led {
                doubts.extend(wrong.steps.clone().map(|period| Doubt { period, width }));
            }
            if wrong.is_disturbed {
                doubts.push(Doubt { period: wrong.period.clone(), width });
            } else if disturbances.has_change(start.saturating_sub(2 * SECOND)..start) {
                // A server that has just returned may not be connected yet.
                doubts.push(Doubt { period: wrong.steps[0].clone(), width });
            }
        }
        doubts.sort_by_key(|doubt| doubt.period.start);
        doubts
    }
}
