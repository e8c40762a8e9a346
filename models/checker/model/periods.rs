//! Ordered timers: the one assumption about time, which leases need [Ongaro14 §6.4.1].
//!
//! A *period* is a run of the election timer that a server started as a leader. A *wait* is a run
//! that another server started for any reason but its own timeout, such as a message or a restart.
//!
//! **If a wait begins and expires within a period, that period is over. Its leader then gets no read
//! before its own election timeout.**
//!
//! This holds if every wait outlasts every period despite the drift of clocks, and if a leader
//! consults its clock before each read. Timeouts still come at any moment, and a leader can still
//! pause for any time. Blocking the follower's timeout instead would exclude such pauses.

use quorate_cluster::{Permutation, Permute};
use quorate_core::{Input, ServerId, ServerSet};
use quorate_specification::Transition;
use std::collections::BTreeMap;

/// For each leader in a period, the servers whose wait began within it. `None` once one of these
/// waits has expired.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Periods(BTreeMap<ServerId, Option<ServerSet>>);

/// What a step does to the election timer of its server.
#[derive(Clone, Copy)]
pub(crate) struct TimerEvent {
    server: ServerId,
    /// Whether the server leads before the step, and after it.
    leads: [bool; 2],
    has_expired: bool,
    has_started: bool,
}

impl TimerEvent {
    /// Returns the event of a transition, unless it leaves all periods as they are.
    pub(crate) fn of(transition: &Transition<'_>) -> Option<TimerEvent> {
        let server = transition.acting()?;
        let leads = [transition.before, transition.after]
            .map(|cluster| cluster.server(server).is_some_and(|one| one.state.role.is_leader()));
        let has_expired = matches!(transition.action.input(), Some(Input::ElectionTimeout));
        let has_started = transition.action.kind().restarts()
            || transition.result.step.as_ref().is_some_and(|step| step.effects.timers.election);

        (has_expired || has_started || leads[0] != leads[1]).then_some(TimerEvent {
            server,
            leads,
            has_expired,
            has_started,
        })
    }

    /// Returns whether a period begins. Any other event of an unchanged server only holds back reads.
    pub(crate) const fn begins_period(self) -> bool {
        self.leads[1] && self.has_started
    }
}

impl Periods {
    /// Returns whether a read can reach a server.
    pub(crate) fn admit_read(&self, server: ServerId) -> bool {
        self.0.get(&server) != Some(&None)
    }

    /// Follows a transition.
    pub(crate) fn note(&mut self, transition: &Transition<'_>) {
        TimerEvent::of(transition).into_iter().for_each(|event| self.apply(event));
    }

    fn apply(&mut self, event: TimerEvent) {
        let TimerEvent { server, leads: [_, leads], has_expired, has_started } = event;
        for period in self.0.values_mut() {
            match period {
                Some(waiting) if has_expired && waiting.contains(server) => *period = None,
                Some(waiting) if event.begins_period() => waiting.remove(server),
                Some(waiting) if has_started && !has_expired => waiting.insert(server),
                Some(_) | None => {}
            }
        }

        if !leads {
            self.0.remove(&server);
        } else if has_started {
            self.0.insert(server, Some(ServerSet::EMPTY));
        }
    }
}

impl Permute for Periods {
    fn permute(&self, names: Permutation<'_>) -> Periods {
        Periods(self.0.permute(names))
    }
}

#[cfg(test)]
mod tests {
    use super::{Periods, ServerId, TimerEvent};

    /// The rule with explicit clocks: a period lasts one unit of time, and a wait longer.
    #[test]
    fn read_is_held_back_only_if_the_period_has_ended_on_every_clock() {
        let mut random = fastrand::Rng::with_seed(1);
        let mut held_back = 0;
        for _ in 0..300 {
            let mut periods = Periods::default();
            let mut now = 0.0;
            // For each server: whether it leads, the start of its timer, and whether that is a wait.
            let mut timers = [(false, 0.0, false); 3];
            for _ in 0..40 {
                let place = random.usize(..3);
                let (led, started, is_wait) = timers[place];
                let has_expired = random.bool();
                let leads = random.u8(..3) == 0;
                now += 0.01;
                if has_expired && is_wait {
                    now = f64::max(now, started + 1.01);
                }
                timers[place] = (leads, now, !leads && !has_expired);
                let server = ServerId::new(place as u32 + 1).expect("a server");
                let leads = [led, leads];
                periods.apply(TimerEvent { server, leads, has_expired, has_started: true });
                for (id, (leads, started, _)) in (1..).filter_map(ServerId::new).zip(timers) {
                    let is_over = !periods.admit_read(id);
                    assert!(!is_over || (leads && now > started + 1.0), "{id} in {periods:?}");
                    held_back += usize::from(is_over);
                }
            }
        }
        assert!(held_back > 100, "only {held_back} reads were held back");
    }
}
