//! A leader whose process is killed has a successor in the next term, before any timer expires.

use crate::address::server_id;
use crate::coverage::{Coverage, Rule};
use crate::time::{MILLISECOND, SECOND, Time};
use crate::violation::{Violation, WRITES_CONTINUE};
use crate::world::World;
use quorate_core::Term;
use quorate_specification::rules;

/// The reasons for which a case is not judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// Proxies hide the exit.
    Proxies,
    /// The promise is for three or four voters. Fewer have no majority left, and more can split it.
    NumberOfVoters,
    /// Messages, syncs or threads can be so slow that a server takes no part.
    SlowCluster,
    /// A server has a fault, or may not have reconnected after one.
    Unhealthy,
    /// The requests after a false report make their receivers seem distant, for an election
    /// timeout.
    FalseReport,
    /// Another fault has begun during the election, or the old leader has returned.
    Disturbed,
}

/// No timer expires sooner after a kill. An election timeout of 150 ms counts from the last
/// heartbeat, which is up to 50 ms old, and clocks drift.
const LIMIT: Time = 95 * MILLISECOND;

/// A server takes no part if its last sync took this long, or if its report is this late.
const HANDICAP: Time = 15 * MILLISECOND;

/// The time within which servers have reconnected: one attempt that times out, and its backoff.
const RECONNECTS: Time = 3 * SECOND / 2;

/// Follows the election after a kill.
#[derive(Default)]
pub(crate) struct EarlyElections {
    kill: Option<Kill>,
    false_report_at: Time,
}

#[derive(Clone, Copy)]
struct Kill {
    machine: usize,
    term: Term,
    at: Time,
    /// The number of faults that have begun, including this one.
    faults: u64,
}

impl EarlyElections {
    pub(crate) fn note_false_report(&mut self, now: Time) {
        self.false_report_at = now;
    }

    /// Notes that the process of a machine is about to be killed.
    pub(crate) fn watch(&mut self, world: &World, machine: usize, coverage: &mut Coverage) {
        if world.leader() != Some(machine) {
            return;
        }
        let Some(status) = world.machines[machine].status() else { return };

        let voters = rules::all_voters(&status.cluster.membership.configuration).len();
        if let Some(excuse) = excuse(world, voters) {
            return coverage.count(Rule::EarlyElections, Some(excuse));
        }
        if world.now < self.false_report_at + 2 * LIMIT {
            return coverage.count(Rule::EarlyElections, Some(Excuse::FalseReport));
        }
        self.kill =
            Some(Kill { machine, term: status.term, at: world.now, faults: world.faults + 1 });
    }

    /// Checks the election, after a server has run.
    pub(crate) fn check(
        &mut self,
        world: &World,
        coverage: &mut Coverage,
    ) -> Result<(), Violation> {
        let Some(kill) = self.kill else { return Ok(()) };
        if world.faults > kill.faults || world.disturbances.last_at() > kill.at {
            self.kill = None;
            coverage.count(Rule::EarlyElections, Some(Excuse::Disturbed));
            return Ok(());
        }

        let is_late = world.now > kill.at + LIMIT;
        let successor = world.leader().and_then(|leader| world.machines[leader].status());
        if successor.is_none() && !is_late {
            return Ok(());
        }
        self.kill = None;
        coverage.count_judged(Rule::EarlyElections, 1);

        if is_late || successor.map(|status| status.term) != kill.term.next() {
            let why = format!(
                "{} was killed as the leader of term {}, and the next term had no leader within {} ms",
                server_id(kill.machine),
                kill.term,
                LIMIT / MILLISECOND
            );
            return Err(Violation::new(WRITES_CONTINUE, why));
        }
        Ok(())
    }
}

fn excuse(world: &World, voters: usize) -> Option<Excuse> {
    let plan = &world.plan;
    if plan.has_proxies {
        return Some(Excuse::Proxies);
    }
    if !(3..=4).contains(&voters) {
        return Some(Excuse::NumberOfVoters);
    }

    // A write can wait for an earlier sync. A report follows the end of a stream, which can arrive
    // in two pieces, and the round trip of a refused connection.
    let work = (2 * plan.sync.most).max(4 * plan.latency.most);
    if work + plan.lateness.most + plan.retransmission() >= HANDICAP {
        return Some(Excuse::SlowCluster);
    }
    if !world.is_healthy_for(RECONNECTS) {
        return Some(Excuse::Unhealthy);
    }
    None
}
