//! The simulated world: machines and the network between them, and one queue of events.
//!
//! The queue makes a run deterministic. Two events at the same time happen in the order in which
//! they were added. The world records what happens, and judges nothing.

pub(crate) mod arrivals;
pub(crate) mod claims;
pub(crate) mod clock;
pub(crate) mod committed;
pub(crate) mod delivery;
#[cfg(test)]
pub(crate) mod digest;
pub(crate) mod disturbances;
pub(crate) mod doubts;
pub(crate) mod fault_states;
mod full_logs;
pub(crate) mod lifetimes;
pub(crate) mod machine;
pub(crate) mod members;
pub(crate) mod network;
pub(crate) mod process;
pub(crate) mod readers;
pub(crate) mod snapshots;

use crate::address::server_id;
use crate::plan::changes::Change;
use crate::plan::thresholds::Thresholds;
use crate::plan::{Fault, Plan};
use crate::time::{SECOND, Time};
use claims::Claim;
use clock::{Instants, set_simulated_time};
use committed::SharedLog;
use disturbances::Disturbances;
use doubts::ClockFaults;
use fault_states::{Cut, Rollback};
use machine::Machine;
use members::Members;
use network::{Direction, Network, SimulatedStream};
use process::EVENT_LOOPS;
use quorate_audit::LiveAudit;
use quorate_core::{Configuration, Founders};
use quorate_runtime::Status;
use snapshots::SharedSnapshots;
use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// The maximum number of servers that an audit covers, lost and removed ones included.
const MAX_AUDITED: usize = 7;

/// The time between two ticks.
pub(crate) const TICK: Time = SECOND / 4;

/// An event at a certain time.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Event {
    /// Bytes arrive up to a position, and perhaps the end of the stream.
    Arrive { direction: Direction, position: u64, is_end: bool },
    /// The bytes after this position have gone unacknowledged for too long.
    GiveUp { direction: Direction, position: u64 },
    /// An attempt to connect ends, at the address that it has reached.
    Dialed { owner: usize, peer: usize, to: Option<String>, incarnation: u64 },
    /// A timer of a machine is due, or a sync ends.
    Alarm { machine: usize },
    /// A client sends or connects.
    Client { client: usize },
    /// A fault of the plan begins.
    Begin { fault: usize },
    /// The fault of a machine ends.
    End { machine: usize },
    /// A server restarts on an old copy of its disk.
    RollBack,
    /// The links between servers are fast again.
    EndSlowLinks,
    /// Cut links are repaired.
    EndCuts,
    /// The second processes of servers stop.
    EndCopies,
    /// A server runs between two pauses.
    Stutter { machine: usize },
    /// The operator acts.
    Operate,
    /// A machine is lost forever.
    Lose { machine: usize },
    /// The machine of a removed server is turned off.
    TurnOff { machine: usize },
    /// Other applications open sessions.
    OpenSessions,
    /// Each server gets many reads at once.
    Burst,
    /// The regular checks run, and disks that slow down take their next step.
    Tick,
}

/// An owner of sockets.
pub(crate) enum Owner {
    /// A client.
    Client(usize),
    /// The server of a machine.
    Machine(usize),
}

/// The servers and their surroundings.
pub(crate) struct World {
    pub(crate) plan: Plan,
    pub(crate) thresholds: Thresholds,
    pub(crate) random: fastrand::Rng,

    pub(crate) now: Time,
    pub(crate) instants: Instants,
    queue: BinaryHeap<Reverse<(Time, u64, Event)>>,
    /// The number of events that were added to the queue.
    added: u64,
    /// The number of events that have happened.
    pub(crate) events: u64,

    pub(crate) network: Network,
    pub(crate) snapshots: SharedSnapshots,
    /// A reusable buffer for the connections with new bytes. It is empty between uses.
    changed: Vec<Direction>,
    /// A hash of the times and positions at which bytes have arrived.
    pub(crate) checksum: u64,

    /// All machines, starting with n1's.
    pub(crate) machines: Vec<Machine>,
    /// The machine at each place of the cluster.
    pub(crate) places: Vec<usize>,
    /// The initial members of the cluster, which every new server records.
    pub(crate) founders: Option<Founders>,
    pub(crate) members: Members,
    pub(crate) committed: SharedLog,
    pub(crate) audit: Option<LiveAudit>,

    /// The number of faults that have begun.
    pub(crate) faults: u64,
    pub(crate) disturbances: Disturbances,
    pub(crate) clocks: ClockFaults,
    pub(crate) rollback: Option<Rollback>,
    /// The fault that slows all links down.
    pub(crate) slow_links: Option<Fault>,
    pub(crate) cuts: Vec<Cut>,
    /// The links on which a firewall or a proxy refuses new connections. Only tests add one.
    pub(crate) rejected: Vec<[usize; 2]>,
    /// The connections of second processes, each with its incarnation.
    pub(crate) copies: Vec<(u64, SimulatedStream)>,
}

impl World {
    /// Creates the machines of a plan. No server runs, and the queue is empty.
    pub(crate) fn new(plan: Plan) -> World {
        set_simulated_time(0);
        let thresholds = Thresholds::new(&plan);
        tracing::info!("{thresholds}");

        // The first owners of sockets are the clients.
        let network = Network::new(plan.clients, plan.buffer);
        let instants = Instants::new();
        let snapshots = SharedSnapshots::new(plan.seed);
        let machine = |number| Machine::new(number, &plan, &network, &snapshots, instants);
        let machines = (0..plan.servers).map(machine).collect();
        let ids = (0..plan.servers).map(server_id).collect();
        let founders = Configuration::new(ids).expect("a plan has 1 to 7 servers");

        World {
            random: fastrand::Rng::with_seed(plan.seed).fork(),
            now: 0,
            instants,
            queue: BinaryHeap::new(),
            added: 0,
            events: 0,
            network,
            snapshots,
            changed: Vec::new(),
            checksum: 0,
            machines,
            places: (0..plan.servers).collect(),
            founders: None,
            members: Members::new(founders),
            committed: SharedLog::new(founders),
            audit: audit(&plan, &thresholds),
            faults: 0,
            disturbances: Disturbances::default(),
            clocks: ClockFaults::default(),
            rollback: None,
            slow_links: None,
            cuts: Vec::new(),
            rejected: Vec::new(),
            copies: Vec::new(),
            plan,
            thresholds,
        }
    }

    pub(crate) fn add(&mut self, at: Time, event: Event) {
        self.added += 1;
        self.queue.push(Reverse((at, self.added, event)));
    }

    /// Returns whether an event is due by this time.
    pub(crate) fn has_event_by(&self, time: Time) -> bool {
        self.queue.peek().is_some_and(|Reverse((at, ..))| *at <= time)
    }

    /// Takes the next event, and advances the time to it.
    pub(crate) fn next_event(&mut self) -> Option<Event> {
        let Reverse((at, _, event)) = self.queue.pop()?;
        self.now = self.now.max(at);
        set_simulated_time(self.now);
        self.events += 1;
        Some(event)
    }

    /// Takes the next owner whose sockets have events.
    pub(crate) fn next_woken(&mut self) -> Option<Owner> {
        let number = self.network.wires().woken.pop()?;
        Some(self.owner(number))
    }

    /// Returns the owner of sockets with this number.
    pub(crate) fn owner(&self, number: usize) -> Owner {
        match number.checked_sub(self.plan.clients) {
            None => Owner::Client(number),
            Some(number) => Owner::Machine(number / EVENT_LOOPS),
        }
    }

    /// Runs a machine soon.
    pub(crate) fn wake(&mut self, machine: usize) {
        self.network.wires().woken.push(self.machines[machine].around.owners[0]);
    }

    /// Runs a server until it waits, or stops with an error. Returns nothing if it cannot run.
    pub(crate) fn run_process(&mut self, number: usize) -> Option<Result<(), String>> {
        let machine = &mut self.machines[number];
        if machine.is_hanging {
            return None;
        }
        let process = machine.process.as_mut()?;

        // With another disk, it is a different server, which the audit does not know.
        let audit = if machine.own_files.is_none() { self.audit.as_ref() } else { None };
        let mut recorder = || self.committed.recorder(audit.map(LiveAudit::recorder));
        let result = process.run(self.now, &machine.around, &mut recorder);

        let next = process.next(self.now, &machine.around).map(|at| at.max(self.now + 1));
        if let Some(next) = next
            && next < machine.alarm_at
        {
            machine.alarm_at = next;
            self.add(next, Event::Alarm { machine: number });
        }
        Some(result)
    }

    /// Records that a fault or a start disturbs a server now.
    pub(crate) fn disturb(&mut self, number: usize) {
        self.disturbances.of_mut(number).disturbed_at = self.now;
        self.disturb_cluster();
    }

    /// Records that a fault begins or ends now. It could silence an original, so all copies end.
    pub(crate) fn disturb_cluster(&mut self) {
        self.copies.clear();
        self.disturbances.note_disturbance(self.now);
        self.clocks.note_change(self.now);
    }

    /// Records a change that breaks no connection, but may move the leadership or hide a right
    /// clock.
    pub(crate) fn note_change(&mut self) {
        self.disturbances.note_change(self.now);
        self.clocks.note_change(self.now);
    }

    /// Records that a fault is about to hit a machine.
    pub(crate) fn note_fault_of(&mut self, machine: usize) {
        if self.leader() == Some(machine) {
            self.disturbances.note_hit_leader(self.now);
        }
    }

    /// Records the configurations that the servers know.
    pub(crate) fn note_members(&mut self) {
        let mut log = self.committed.lock();
        for Status { id, cluster, removed, .. } in self.machines.iter().filter_map(Machine::status)
        {
            self.members.note(id, &cluster);
            log.note_claim(id, Claim::Status { cluster, removed });
        }
    }
}

/// Returns the audit of a run, if its plan has one, and does not have too many servers for it.
fn audit(plan: &Plan, thresholds: &Thresholds) -> Option<LiveAudit> {
    // After a newcomer is lost, the next change replaces it, whatever its kind.
    let count = |change: &Change| {
        usize::from(change.kind.has_newcomer()) + usize::from(change.newcomer_lasts.is_some())
    };
    let newcomers: usize = plan.changes.iter().map(count).sum();
    if !plan.is_audited || plan.servers + newcomers > MAX_AUDITED {
        return None;
    }
    Some(LiveAudit::with_newcomers(plan.servers as u8, newcomers as u8, thresholds.parameters))
}
