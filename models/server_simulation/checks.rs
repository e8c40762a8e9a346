//! Drives a run through its phases, from startup to the final checks.
//!
//! A run has three phases. First, faults disturb the servers. Then all faults end, and everything
//! must work again. Finally, the requests end, and the data of all servers is compared.
//!
//! A server that never answers violates no safety property, so the checks include time limits. They
//! grow with the simulated latencies and packet losses.

use crate::client::{Client, Connection, InDoubt, UNREAD};
use crate::clock::Time;
use crate::coverage::{Coverage, Rule};
use crate::excuse::Excuse;
use crate::history::{Call, MAX_TIME_TO_LIVE};
use crate::lifetimes::LEARNS;
use crate::machine::Machine;
use crate::plan::{MILLISECOND, Plan, SECOND};
use crate::violation::{
    CHANGES_COMPLETE, CLUSTER_RECOVERS, REQUESTS_END, RESOURCES_ARE_BOUNDED, Violation,
    WRITES_ARE_DECIDED,
};
use crate::world::World;
use std::ops::Range;
use std::time::Duration;

/// The time after its timeout within which a request must get a reply, even if only an error.
const REQUEST_DELAY: Time = SECOND;

/// The time within which a change completes after the last fault, in addition to some outages.
const CHANGE: Time = 10 * SECOND;

/// The number of bytes by which a log may exceed its limit. A leader accepts some writes before it
/// knows the size of its log, and new leaders add entries.
const LOG_EXCESS: u64 = 3 << 19;

/// The number of attempts to read all acknowledged writes.
const ATTEMPTS: usize = 3;

/// The number of keys that are compared with one request.
const KEYS_PER_CHECK: usize = 50;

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
    let mut world = World::new(plan);
    let violation = world.run_fault_phase(&|| false).and_then(|_| world.run_to_the_end()).err();
    world.coverage.add(&world.reference.quota.coverage);
    (outcome(&world, violation), world.coverage)
}

/// Runs a plan. Returns nothing if `is_stopped` returns true in the fault phase, which may be long.
pub(crate) fn run_unless_stopped(plan: Plan, is_stopped: &dyn Fn() -> bool) -> Option<Outcome> {
    let mut world = World::new(plan);
    let violation = match world.run_fault_phase(is_stopped) {
        Ok(false) => return None,
        Ok(true) => world.run_to_the_end().err(),
        Err(violation) => Some(violation),
    };
    Some(outcome(&world, violation))
}

fn outcome(world: &World, violation: Option<Violation>) -> Outcome {
    if let Some(violation) = &violation {
        tracing::error!("{violation}");
    }
    Outcome {
        violation,
        simulated: Duration::from_nanos(world.now),
        requests: world.recorder.completed,
        faults: world.faults,
        replacements: world.operator.replacements.0,
        dead: world.operator.replacements.1,
        is_undecided: world.is_undecided,
        events: world.events,
        checksum: world.checksum,
        scenario: world.audit.as_ref().map(quorate_audit::LiveAudit::scenario),
    }
}

impl World {
    /// Starts the servers, and runs the first phase. Returns whether it is complete.
    fn run_fault_phase(&mut self, is_stopped: &dyn Fn() -> bool) -> Result<bool, Violation> {
        self.start_all()?;
        let mut was_stopped = false;
        self.run(self.plan.duration.as_nanos() as Time, |world| {
            was_stopped = world.events.is_multiple_of(EVENTS_PER_POLL) && is_stopped();
            was_stopped
        })?;
        Ok(!was_stopped)
    }

    /// Runs the other two phases.
    pub(crate) fn run_to_the_end(&mut self) -> Result<(), Violation> {
        // All faults end. From now on, every client must be served.
        (0..self.machines.len()).try_for_each(|machine| self.end_fault(machine))?;
        self.end_cuts(Time::MAX);
        self.end_slow_links()?;
        self.end_wrong_clocks();
        self.snapshots.end_interruptions();
        let healed_at = self.now;
        for client in self.clients.iter_mut().filter(|client| client.silent_since.is_some()) {
            client.leave(self.now, &mut self.recorder);
        }
        for client in 0..self.clients.len() {
            self.clients[client].next_at = self.now;
            self.plan_client(client);
        }
        // The promise depends on the length of a hung sync, which has yet to end.
        self.run(healed_at + SECOND, |_| false)?;
        let promises = self.present().map(|machine| self.promise_of(machine));
        let limit = promises.fold(2 * self.plan.promise(), Time::max);
        self.run(healed_at + limit, |world| {
            world.clients.iter().all(|client| client.served_at > healed_at)
                && world.present().all(|machine| machine.is_serving)
        })?;
        self.check_recovery(healed_at)?;
        self.complete_change()?;
        self.has_load = false;
        // A script reads before it writes, and a wait lasts up to 2 s.
        self.run(self.now + 2 * (self.plan.request_timeout + SECOND) + REQUEST_DELAY, |world| {
            world.clients.iter().all(|client| client.pending.is_empty())
        })?;
        self.compare_acknowledged_writes()?;
        let is_decided = self.recorder.check(&self.clock_errors())?;
        self.is_undecided = !is_decided;
        self.count_expiries();
        let excuse = Excuse::first([(!is_decided, Excuse::LongSearch)]);
        self.coverage.count(Rule::Linearizability, excuse);
        let excuse = Excuse::first([(self.thresholds.budget.is_none(), Excuse::NoBudget)]);
        self.coverage.count(Rule::MemoryShares, excuse);
        self.check_clock_refusals()?;
        self.check_times_of_scripts()?;
        self.check_waits()?;
        self.check_races()?;
        self.flush_in_some_runs()?;
        for client in &mut self.clients {
            client.leave(self.now, &mut self.recorder);
        }
        let (left_at, mut expired_at) = (self.now, self.now + MAX_TIME_TO_LIVE);
        self.run(expired_at + SECOND, |_| false)?;
        if self.has_deadlines() {
            expired_at = self.clocks.latest_stamp(left_at) + MAX_TIME_TO_LIVE;
        }
        // The last messages can be lost, and are then resent.
        self.run(expired_at + 4 * SECOND + 20 * self.plan.sync.1, |_| false)?;
        self.check_resources()?;
        self.check_version()?;
        self.check_final_stores()?;
        self.check_bystanders()?;
        self.check_logs()
    }

    /// Sends FLUSHDB at the end of every fourth run. Earlier, it would hide lost writes.
    fn flush_in_some_runs(&mut self) -> Result<(), Violation> {
        let has_version = self.committed.lock().exact_since.is_some();
        let is_open = |client: &Client| matches!(client.connection, Connection::Open(_));
        let sender = self.clients.iter().position(is_open);
        let Some(sender) = sender.filter(|_| has_version && self.random.u8(..4) == 0) else {
            return Ok(());
        };
        self.check_refused_keys()?;
        self.compare_stores()?;
        self.clients[sender].request(Call::Status("OK"), &["FLUSHDB".into()], self.now);
        self.clients[sender].flush();
        self.run(self.now + self.plan.request_timeout + REQUEST_DELAY, |world| {
            world.clients[sender].pending.is_empty()
        })
    }

    /// Returns the machines of the cluster that are not lost.
    pub(crate) fn present(&self) -> impl Iterator<Item = &Machine> {
        let machines = self.places.iter().map(|machine| &self.machines[*machine]);
        machines.filter(|machine| !machine.is_gone)
    }

    /// Waits until the operator has completed the last change, and turns off removed servers.
    fn complete_change(&mut self) -> Result<(), Violation> {
        self.run(self.now + CHANGE + 4 * self.plan.promise(), |world| world.operator.is_idle())?;
        if !self.operator.is_idle() {
            return Err(Violation::new(CHANGES_COMPLETE, "the last change is not complete"));
        }
        let is_left =
            |machine: &usize| !self.machines[*machine].is_gone && !self.places.contains(machine);
        let left: Vec<usize> = (0..self.machines.len()).filter(is_left).collect();
        if !left.is_empty() {
            self.run(self.now + LEARNS + SECOND, |_| false)?;
        }
        left.into_iter().try_for_each(|machine| self.turn_off(machine))
    }

    /// Checks that no request waits too long.
    pub(crate) fn check_waiting_clients(&mut self) -> Result<(), Violation> {
        self.note_members();
        for (number, client) in self.clients.iter().enumerate() {
            let machine = &self.machines[client.home];
            // The clients of a removed server find another one when the change is complete.
            let is_member = self.members.include(machine.id);
            let is_served =
                is_member && machine.is_serving && !machine.is_hanging && !machine.is_unplugged;
            if !client.pending.is_empty() {
                let excuse = Excuse::first([
                    (!is_member, Excuse::NoMember),
                    (!is_served, Excuse::ServerDown),
                    (client.silent_since.is_some(), Excuse::SilentClient),
                ]);
                self.coverage.count(Rule::RequestTimeouts, excuse);
            }
            if !is_served || client.silent_since.is_some() {
                continue;
            }
            if let Some((call, sent)) = client.pending.front() {
                // The server may execute the requests of a client one after the other.
                let since = (*sent)
                    .max(client.replied_at)
                    .max(client.end_of_wait(machine.disturbed_at))
                    .max(machine.disturbed_at);
                if self.now > since + self.plan.request_timeout + REQUEST_DELAY {
                    let why = format!(
                        "client {number} waits for {} since {:.3} s: {call:?}",
                        machine.id,
                        *sent as f64 / SECOND as f64
                    );
                    return Err(Violation::new(REQUESTS_END, why));
                }
            }
        }
        Ok(())
    }

    /// Checks that servers disconnect clients that read nothing. These clients then leave.
    pub(crate) fn check_silent_clients(&mut self) -> Result<(), Violation> {
        for client in &mut self.clients {
            let Some(since) = client.silent_since else { continue };
            let machine = &self.machines[client.home];
            let is_disturbed = machine.disturbed_at >= since;
            if is_disturbed || self.now >= since + UNREAD {
                let excuse = Excuse::first([
                    (is_disturbed, Excuse::RecentFault),
                    (machine.fault.is_some(), Excuse::Fault),
                ]);
                self.coverage.count(Rule::SilentClients, excuse);
            }
            if !is_disturbed && machine.fault.is_none() && client.is_kept(self.now) {
                let why = format!("{} keeps a client that reads nothing", machine.id);
                return Err(Violation::new(RESOURCES_ARE_BOUNDED, why));
            }
            if is_disturbed || self.now > since + UNREAD + SECOND {
                client.leave(self.now, &mut self.recorder);
            }
        }
        Ok(())
    }

    /// Checks that a server has tried long enough to learn the outcome of a write. A removed server
    /// cannot, and no server can if the cluster has forgotten the write.
    pub(crate) fn check_decisions(&mut self, client: usize) -> Result<(), Violation> {
        for InDoubt { call, sent, waited } in std::mem::take(&mut self.clients[client].in_doubt) {
            self.note_members();
            let is_forgotten = self.has_forgotten_write(sent);
            let id = self.machines[self.clients[client].home].id;
            let excuse = Excuse::first([
                (self.recorder.patience == 0, Excuse::FullLog),
                (is_forgotten, Excuse::ForgottenWrite),
                (!self.members.include(id), Excuse::NoMember),
            ]);
            self.coverage.count(Rule::Decisions, excuse);
            if excuse.is_none() && waited < self.recorder.patience {
                let why = format!("after {} ms: {call:?}", waited / MILLISECOND);
                return Err(Violation::new(WRITES_ARE_DECIDED, why));
            }
        }
        Ok(())
    }

    /// Checks that a server has a reason to close a client's connection.
    pub(crate) fn check_end_of_connection(&self, client: usize) -> Result<(), Violation> {
        let machine = &self.machines[self.clients[client].home];
        if machine.fault.is_some() || self.now < machine.disturbed_at + SECOND {
            return Ok(());
        }
        let why = format!("{} has closed the connection of client {client}", machine.id);
        Err(Violation::new(REQUESTS_END, why))
    }

    fn check_recovery(&self, healed_at: Time) -> Result<(), Violation> {
        if let Some(machine) = self.present().find(|machine| !machine.is_serving) {
            let why = format!("{} does not serve clients after the last fault", machine.id);
            return Err(Violation::new(CLUSTER_RECOVERS, why));
        }
        let waiting = self.clients.iter().find(|client| client.served_at <= healed_at);
        let Some(client) = waiting else { return Ok(()) };
        let why = format!("a client of {} is not served", self.machines[client.home].id);
        Err(Violation::new(CLUSTER_RECOVERS, why))
    }

    /// Reads all keys with an acknowledged write. The first attempt sends all requests at once.
    /// They can overflow a short queue, so the later ones send one request at a time.
    fn compare_acknowledged_writes(&mut self) -> Result<(), Violation> {
        for attempt in 0..ATTEMPTS {
            self.recorder.compared = 0;
            let keys = self.recorder.acknowledged.len();
            let together = if attempt == 0 { keys.max(1) } else { KEYS_PER_CHECK };
            for from in (0..keys).step_by(together) {
                self.request_acknowledged_writes(from..keys.min(from + together));
                self.run(self.now + 2 * (self.plan.request_timeout + REQUEST_DELAY), |world| {
                    world.clients.iter().all(|client| client.pending.is_empty())
                })?;
            }
            if self.recorder.compared == self.recorder.acknowledged.len() {
                return Ok(());
            }
        }
        let (read, all) = (self.recorder.compared, self.recorder.acknowledged.len());
        let why = format!("only {read} of {all} acknowledged writes can be read");
        Err(Violation::new(CLUSTER_RECOVERS, why))
    }

    fn request_acknowledged_writes(&mut self, keys: Range<usize>) {
        let is_open =
            |client: &usize| matches!(self.clients[*client].connection, Connection::Open(_));
        let open: Vec<usize> = (0..self.clients.len()).filter(is_open).collect();
        let end = keys.end;
        for (from, client) in keys.step_by(KEYS_PER_CHECK).zip(open.iter().cycle()) {
            let (call, words) = self.recorder.check_call(from, KEYS_PER_CHECK.min(end - from));
            self.clients[*client].request(call, &words, self.now);
            self.clients[*client].flush();
        }
    }

    /// Checks that nothing is left of the requests and connections of a run.
    fn check_resources(&mut self) -> Result<(), Violation> {
        (0..self.machines.len()).try_for_each(|number| self.check_returned_memory(number))?;
        let peers = self.present().count() - 1;
        let machines = self.machines.iter_mut().enumerate();
        for (number, machine) in machines.filter(|(_, machine)| !machine.is_gone) {
            let mut neighbours = self.network.wires().neighbours(number);
            neighbours.sort_unstable();
            let id = machine.id;
            let violated = |what: String| {
                Err(Violation::new(RESOURCES_ARE_BOUNDED, format!("{id} still has {what}")))
            };
            if neighbours.len() != 2 * peers {
                return violated(format!(
                    "connections to the hosts {neighbours:?}, expected two for each of {peers} peers"
                ));
            }
            let server = machine.process.as_mut().and_then(|process| process.server());
            let Some(report) = server.map(|server| server.watcher().report()) else { continue };
            let (queues, connected) = (report.queues, report.clients.connected);
            if connected > 0 {
                return violated(format!("{connected} clients, who have left"));
            }
            if queues.requests > 0 {
                return violated(format!("{} requests in its queue", queues.requests));
            }
        }
        Ok(())
    }

    /// Stops all servers, and checks that no log is much longer than its limit.
    fn check_logs(&mut self) -> Result<(), Violation> {
        self.machines.iter_mut().for_each(|machine| machine.process = None);
        let limit = self.plan.max_log_bytes;
        for (number, machine) in self.machines.iter().enumerate() {
            let files = machine.around.files.clone();
            // The log is one of the files, and opening it takes time.
            if files.used() <= limit {
                continue;
            }
            let Some(bytes) = self.open_log(number, files).map(|log| log.notes.bytes) else {
                continue;
            };
            if bytes > limit + LOG_EXCESS {
                let why = format!("{}: a log of {bytes} bytes; expected {limit}", machine.id);
                return Err(Violation::new(RESOURCES_ARE_BOUNDED, why));
            }
        }
        Ok(())
    }
}
