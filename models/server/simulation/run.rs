//! Drives a run through its phases, from the first start to the final checks.
//!
//! First, faults disturb the servers. Then all faults end, and everything must work again. Finally,
//! the requests end, and their history and the data of all servers are checked.
//!
//! Only this module knows the world, the faults, the workload and the checks together. [`events`]
//! calls them for each event.

#[cfg(test)]
mod catch_up_tests;
#[cfg(test)]
mod coverage_tests;
#[cfg(test)]
mod digest_tests;
#[cfg(test)]
mod early_election_tests;
mod events;
#[cfg(test)]
mod expiry_tests;
#[cfg(test)]
mod full_disk_tests;
#[cfg(test)]
mod full_log_tests;
#[cfg(test)]
mod lagging_clock_tests;
#[cfg(test)]
mod last_change_tests;
#[cfg(test)]
mod mixing_tests;
#[cfg(test)]
mod move_tests;
mod overload;
#[cfg(test)]
mod refusal_tests;
#[cfg(test)]
mod removal_tests;
#[cfg(test)]
mod timeout_tests;
#[cfg(test)]
mod version_tests;

use crate::checks;
use crate::checks::Checks;
use crate::checks::last_change::LastChange;
use crate::checks::leftovers::keeps_values;
use crate::checks::removals::LEARNS;
use crate::checks::request_timeouts::REQUEST_DELAY;
use crate::coverage::Coverage;
use crate::faults;
use crate::plan::{Fault, FaultKind, Plan};
use crate::time::{SECOND, Time};
use crate::violation::Violation;
use crate::workload::client::Client;
use crate::workload::history::{Call, MAX_TIME_TO_LIVE};
use crate::workload::{KEYS_PER_CHECK, Workload};
use crate::world::{TICK, World};
use quorate_audit::LiveAudit;
use std::time::Duration;

/// The number of attempts to read all acknowledged writes.
const ATTEMPTS: usize = 3;

/// The number of events after which a run looks whether it must stop.
const EVENTS_PER_POLL: u64 = 64;

/// The result of a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Outcome {
    /// The violation that ended the run.
    pub violation: Option<Violation>,
    /// The simulated time.
    pub simulated: Duration,
    /// The number of requests with a result.
    pub requests: u64,
    /// The number of faults that have happened.
    pub faults: u64,
    /// The number of servers that were replaced.
    pub replacements: u64,
    /// The number of replaced servers that had been lost.
    pub dead: u64,
    /// Whether the linearizability check gave up.
    pub is_undecided: bool,
    /// The number of events.
    pub events: u64,
    /// A hash of the times and positions at which bytes have arrived. Equal runs have equal hashes.
    pub checksum: u64,
    /// The steps of the protocol as a scenario, if they were audited.
    pub scenario: Option<String>,
}

/// Runs a plan.
pub fn run(plan: Plan) -> Outcome {
    run_with_coverage(plan).0
}

/// Runs a plan, and also returns what the rules have judged.
pub fn run_with_coverage(plan: Plan) -> (Outcome, Coverage) {
    run_unless_stopped(plan, &|| false).expect("nothing stops the run")
}

/// Runs a plan. Returns nothing if `is_stopped` returns true in the fault phase, which may be long.
pub(crate) fn run_unless_stopped(
    plan: Plan,
    is_stopped: &dyn Fn() -> bool,
) -> Option<(Outcome, Coverage)> {
    let mut simulation = Simulation::new(plan);
    simulation.violation = match simulation.run_fault_phase(is_stopped) {
        Ok(false) => return None,
        Ok(true) => simulation.run_to_the_end().err(),
        Err(violation) => Some(violation),
    };

    if let Some(violation) = &simulation.violation {
        tracing::error!("{violation}");
    }
    Some((simulation.outcome(), simulation.coverage.clone()))
}

/// One run of a plan.
pub(crate) struct Simulation {
    pub(crate) world: World,
    pub(crate) workload: Workload,
    pub(crate) checks: Checks,
    pub(crate) coverage: Coverage,
    /// The time of the next regular check of the stores.
    stores_due_at: Time,
    /// Whether the linearizability check gave up.
    is_undecided: bool,
    /// The violation that has ended the run.
    violation: Option<Violation>,
}

impl Simulation {
    pub(crate) fn new(plan: Plan) -> Simulation {
        let world = World::new(plan);
        let mut simulation = Simulation {
            workload: Workload::new(&world),
            checks: Checks::new(&world.thresholds),
            world,
            coverage: Coverage::default(),
            stores_due_at: 0,
            is_undecided: false,
            violation: None,
        };
        let exact_watches = checks::watches::promised(&simulation.world);
        simulation.workload.recorder.transactions.exact_watches = exact_watches;
        simulation.add_first_events();
        simulation
    }

    /// Starts the servers, and runs the first phase. Returns whether it is complete.
    fn run_fault_phase(&mut self, is_stopped: &dyn Fn() -> bool) -> Result<bool, Violation> {
        self.world.start_all()?;
        let mut was_stopped = false;
        self.run(self.world.plan.end(), |simulation| {
            was_stopped = simulation.world.events.is_multiple_of(EVENTS_PER_POLL) && is_stopped();
            was_stopped
        })?;
        Ok(!was_stopped)
    }

    /// Runs all later phases.
    pub(crate) fn run_to_the_end(&mut self) -> Result<(), Violation> {
        self.end_all_faults()?;
        self.await_recovery()?;
        self.complete_change()?;

        self.end_load()?;
        self.read_acknowledged_writes()?;
        self.check_history()?;

        self.flush_in_some_runs()?;
        self.await_idle_cluster()?;
        self.check_idle_cluster()?;
        self.run_overload()?;
        self.kill_last_leader()?;

        self.world.machines.iter_mut().for_each(|machine| machine.process = None);
        checks::log_sizes::check(&self.world)
    }

    fn end_all_faults(&mut self) -> Result<(), Violation> {
        for machine in 0..self.world.machines.len() {
            self.end_fault(machine)?;
        }
        faults::links::end_cuts(&mut self.world, Time::MAX);
        self.end_slow_links()?;
        faults::clocks::end_wrong_clocks(&mut self.world);
        self.world.snapshots.end_interruptions();
        Ok(())
    }

    /// Waits until every server and every client works again.
    fn await_recovery(&mut self) -> Result<(), Violation> {
        let healed_at = self.world.now;
        self.workload.wake_clients(&mut self.world);
        // The promise depends on the length of a hung sync, which has yet to end.
        self.run_for(SECOND)?;

        let check = |Simulation { world, workload, .. }: &Simulation| {
            checks::recovery::check_service(world, workload, healed_at)
        };
        let deadline = healed_at + checks::recovery::time_to_serve(&self.world);
        self.run(deadline, |simulation| check(simulation).is_ok())?;
        check(self)
    }

    /// Waits until the operator has completed the last change, and turns off removed servers.
    fn complete_change(&mut self) -> Result<(), Violation> {
        let mut last_change = LastChange::new(&self.world);
        while !self.workload.operator.is_idle() {
            let until = last_change.deadline().min(self.world.now + TICK);
            self.run(until, |simulation| simulation.workload.operator.is_idle())?;
            last_change.check(&self.world, &self.workload, until)?;
        }

        let World { machines, places, .. } = &self.world;
        let is_removed = |number: &usize| !machines[*number].is_gone && !places.contains(number);
        let removed = Vec::from_iter((0..machines.len()).filter(is_removed));
        if !removed.is_empty() {
            self.run_for(LEARNS + SECOND)?;
        }
        removed.into_iter().try_for_each(|machine| self.turn_off(machine))
    }

    fn end_load(&mut self) -> Result<(), Violation> {
        self.workload.has_load = false;
        // A script reads before it writes, and a wait lasts up to 2 s.
        self.await_replies(2 * (self.world.plan.request_timeout + SECOND) + REQUEST_DELAY)
    }

    fn await_replies(&mut self, limit: Time) -> Result<(), Violation> {
        self.run(self.world.now + limit, |simulation| simulation.workload.is_answered())
    }

    /// Reads all keys with an acknowledged write. The first attempt sends all requests at once.
    /// They can overflow a short queue, so the later ones send one request at a time.
    fn read_acknowledged_writes(&mut self) -> Result<(), Violation> {
        for attempt in 0..ATTEMPTS {
            self.workload.recorder.compared = 0;
            let keys = self.workload.recorder.acknowledged.len();
            let together = if attempt == 0 { keys.max(1) } else { KEYS_PER_CHECK };
            for from in (0..keys).step_by(together) {
                let end = keys.min(from + together);
                self.workload.request_acknowledged_writes(&self.world, from..end);
                self.await_replies(2 * (self.world.plan.request_timeout + REQUEST_DELAY))?;
            }

            if checks::recovery::check_reads(&self.workload.recorder).is_ok() {
                break;
            }
        }
        checks::recovery::check_reads(&self.workload.recorder)
    }

    /// Checks everything that the clients have recorded.
    fn check_history(&mut self) -> Result<(), Violation> {
        let Simulation { world, workload: Workload { recorder, .. }, checks, coverage, .. } = self;
        self.is_undecided = !checks::linearizability::check(world, recorder, coverage)?;
        checks.clock_refusals.check(world, coverage)?;
        checks::waits::check(world, recorder, coverage)?;
        checks::races::check(world, recorder, &mut checks.reference, coverage)
    }

    /// Sends FLUSHDB at the end of every fourth run. Earlier, it would hide lost writes.
    fn flush_in_some_runs(&mut self) -> Result<(), Violation> {
        let Simulation { world, workload, checks, coverage, .. } = self;
        let Some(sender) = workload.clients.iter().position(Client::is_connected) else {
            return Ok(());
        };
        if world.random.u8(..4) > 0 {
            return Ok(());
        }

        checks::quota::check_refused_keys(world, &workload.recorder)?;
        checks.check_stores(world, coverage)?;

        workload.clients[sender].request(Call::Status("OK"), &["FLUSHDB".into()], world.now);
        workload.clients[sender].flush();
        let deadline = world.now + world.plan.request_timeout + REQUEST_DELAY;
        self.run(deadline, |simulation| simulation.workload.clients[sender].pending.is_empty())
    }

    /// Disconnects the clients, and waits until all keys with a deadline and all kept values must be gone.
    fn await_idle_cluster(&mut self) -> Result<(), Violation> {
        let left_at = self.world.now;
        self.workload.disconnect_clients(left_at);
        self.run_for(MAX_TIME_TO_LIVE + SECOND)?;

        // A doubt about the time may have moved the deadlines of the remaining keys.
        let has_deadlines = self.world.expiring_keys() > 0;
        let stamp = if has_deadlines { self.world.latest_stamp(left_at) } else { left_at };
        let mut last_entry_at = stamp + MAX_TIME_TO_LIVE;

        // The leader removes the values that the sessions of servers keep. It repeats these entries
        // until the first ones have taken effect.
        let deadline = left_at + 5 * self.world.plan.request_timeout;
        while self.world.now < deadline && self.world.machines.iter().any(keeps_values) {
            self.run_for(SECOND)?;
            last_entry_at = last_entry_at.max(self.world.now);
        }

        // The last messages can be lost, and are then resent.
        let delay = 4 * SECOND + 20 * self.world.plan.sync.most;
        self.run_until(last_entry_at + delay)?;

        match checks::final_expiry::extra_lifetime_of_locks(&self.world) {
            Some(extra) => self.run_for(extra),
            None => Ok(()),
        }
    }

    fn check_idle_cluster(&mut self) -> Result<(), Violation> {
        let Simulation { world, workload, checks, coverage, .. } = self;
        checks::memory::count(world, coverage);
        checks::protocol::count(world, coverage);
        checks::leftovers::check(world)?;
        checks.check_stores(world, coverage)?;
        checks::stores::check_caught_up(world)?;
        checks::quota::check_refused_keys(world, &workload.recorder)?;
        checks::final_expiry::check(world, coverage)
    }

    /// Kills the leader of the healthy cluster. Other faults excuse most earlier kills, whereas this
    /// one shows that no history of connections and addresses hides an exit.
    fn kill_last_leader(&mut self) -> Result<(), Violation> {
        let Simulation { world, checks, coverage, .. } = self;
        let Some(server) = world.leader() else { return Ok(()) };
        checks.early_elections.watch(world, server, coverage);

        let number = world.plan.faults.len();
        let fault = Fault { number, at: world.now, length: SECOND, kind: FaultKind::Kill, server };
        faults::machines::begin_fault(world, fault);
        self.settle()?;
        self.run_for(SECOND / 2)
    }

    fn outcome(&self) -> Outcome {
        let Simulation { world, workload, .. } = self;
        let (replacements, dead) = workload.operator.replacements;
        Outcome {
            violation: self.violation.clone(),
            simulated: Duration::from_nanos(world.now),
            requests: workload.recorder.completed,
            faults: world.faults,
            replacements,
            dead,
            is_undecided: self.is_undecided,
            events: world.events,
            checksum: world.checksum,
            scenario: world.audit.as_ref().map(LiveAudit::scenario),
        }
    }
}
