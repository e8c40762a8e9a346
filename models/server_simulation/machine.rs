//! A simulated machine: one server, and the faults that currently affect it.

use crate::address::{address, machine_of, server_id};
use crate::clock::{
    Instants, MAX_DRIFT, MAX_OFFSET, STEPPING_DRIFT, Slew, Speed, SystemClock, Time,
};
use crate::network::Network;
use crate::plan::{Fault, FaultKind, Plan};
use crate::process::{Process, Surroundings};
use crate::snapshots::SharedSnapshots;
use quorate_core::ServerId;
use quorate_runtime::Status;
use quorate_wal::testing::SimulatedFiles;

/// A machine with one server.
pub(crate) struct Machine {
    pub(crate) id: ServerId,
    pub(crate) process: Option<Process>,
    pub(crate) around: Surroundings,
    /// The active fault. A machine has at most one.
    pub(crate) fault: Option<Fault>,
    /// The files of the server while another disk is in its place.
    pub(crate) own_files: Option<SimulatedFiles>,
    /// Whether the log was sealed when the last process ended.
    pub(crate) was_sealed: bool,
    /// Whether the process gets no CPU time.
    pub(crate) is_hanging: bool,
    /// Whether the machine has no power.
    pub(crate) is_off: bool,
    /// Whether no bytes leave the machine for other servers.
    pub(crate) cannot_send: bool,
    /// Whether no bytes of other servers reach the machine.
    pub(crate) cannot_receive: bool,
    /// Whether the machine has no network at all.
    pub(crate) is_unplugged: bool,
    /// Whether the machine never returns. Its disk is gone, too.
    pub(crate) is_gone: bool,
    /// The time of the last start with correct settings.
    pub(crate) started_at: Time,
    /// Whether the server has ever served clients.
    pub(crate) has_served: bool,
    /// Whether the current process serves clients.
    pub(crate) is_serving: bool,
    pub(crate) random: fastrand::Rng,
    /// The time of the earliest alarm in the queue.
    pub(crate) alarm_at: Time,
    /// The last time at which a fault or a start has disturbed the server.
    pub(crate) disturbed_at: Time,
    /// The last time at which the server has returned from a fault that kept it from working.
    pub(crate) recovered_at: Time,
    /// The number of elections that the process had started before the current fault.
    pub(crate) elections_before: u64,
    /// The number of times that the server has moved to a new address.
    pub(crate) moves: u16,
    /// Whether the server has ever run on an old copy of its disk.
    pub(crate) was_rolled_back: bool,
}

impl Machine {
    /// Creates a machine with an empty disk. Its server does not run.
    pub(crate) fn new(
        number: usize,
        plan: &Plan,
        network: &Network,
        snapshots: &SharedSnapshots,
        instants: Instants,
    ) -> Machine {
        let mut random = fastrand::Rng::with_seed(plan.seed ^ ((number as u64 + 1) << 40));
        let drift = plan.drifts.get(number).copied();
        let drift = drift.unwrap_or_else(|| random.i32(-MAX_DRIFT..=MAX_DRIFT));
        // Any server can lead, and a new one can take any place.
        let may_step = plan.faults.iter().any(|fault| {
            fault.kind == FaultKind::SlewedClock
                || fault.kind == FaultKind::WrongClock
                    && (fault.server == number || number >= plan.servers)
        });
        let drift = if may_step { drift / (MAX_DRIFT / STEPPING_DRIFT) } else { drift };
        let offset = random.i64(-MAX_OFFSET..=MAX_OFFSET);
        let files = SimulatedFiles::for_long_runs();
        // Nothing fails before the first start.
        let _ = quorate_wal::Files::create_directory(&files, std::path::Path::new("/data"));
        Machine {
            id: server_id(number),
            process: None,
            around: Surroundings {
                files,
                network: network.clone(),
                snapshots: snapshots.clone(),
                speed: Speed(drift),
                system_clock: SystemClock { offset, wrong: (0, 0), slew: Slew::default() },
                instants,
                owners: std::array::from_fn(|_| network.wires().add_owner()),
                sync: plan.sync,
                lateness: plan.lateness,
            },
            fault: None,
            own_files: None,
            was_sealed: false,
            is_hanging: false,
            is_off: false,
            cannot_send: false,
            cannot_receive: false,
            is_unplugged: false,
            is_gone: false,
            started_at: 0,
            has_served: false,
            is_serving: false,
            random,
            alarm_at: Time::MAX,
            disturbed_at: 0,
            recovered_at: 0,
            elections_before: 0,
            moves: 0,
            was_rolled_back: false,
        }
    }

    /// Returns the status of the server, if it serves clients.
    pub(crate) fn status(&mut self) -> Option<Status> {
        Some(self.process.as_mut()?.server()?.client().status())
    }

    /// Returns whether the server can be part of a quorum. A full or failing disk counts until the
    /// server stops.
    pub(crate) fn works(&self) -> bool {
        let is_harmless = |fault: Fault| match fault.kind {
            FaultKind::SlowDisk
            | FaultKind::SlowingDisk { .. }
            | FaultKind::FailingDisk
            | FaultKind::FullDisk
            | FaultKind::Stutter
            | FaultKind::BrokenConnections => true,
            // The server is healthy until it restarts on the copy, which a leader never does.
            FaultKind::RolledBackDisk => self.own_files.is_none(),
            _ => false,
        };
        self.is_serving && self.fault.is_none_or(is_harmless)
    }

    /// Returns whether the server may lead or follow. With wrong peers in its settings, it can use
    /// those in its log, although no promise relies on that.
    pub(crate) fn may_work(&self) -> bool {
        let has_wrong_peers = self.fault.is_some_and(|fault| {
            matches!(fault.kind, FaultKind::OtherPeers | FaultKind::SwappedAddresses)
        });
        self.works() || (self.is_serving && has_wrong_peers)
    }

    /// Returns whether no peer can complete a round trip with the server.
    pub(crate) fn is_unreachable(&self) -> bool {
        let is_cut_off = self.is_unplugged || self.cannot_send || self.cannot_receive;
        is_cut_off || self.is_hanging || self.process.is_none()
    }

    /// Returns the current peer address.
    pub(crate) fn address(&self) -> String {
        address(machine_of(self.id), self.moves)
    }
}
