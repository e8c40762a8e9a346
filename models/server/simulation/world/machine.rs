//! A simulated machine: one server, and the faults that currently affect it.

use crate::address::{address, machine_of, server_id};
use crate::plan::{Fault, FaultKind, MAX_DRIFT, Plan};
use crate::time::Time;
use crate::world::clock::{Instants, MAX_OFFSET, STEPPING_DRIFT, Slew, Speed, SystemClock};
use crate::world::network::Network;
use crate::world::process::{KvServer, Process, ServerSettings, Surroundings};
use crate::world::snapshots::SharedSnapshots;
use quorate_core::ServerId;
use quorate_core::{Index, Term};
use quorate_peers::mesh::network::Event as PeerEvent;
use quorate_runtime::Status;
use quorate_wal::testing::SimulatedFiles;
use std::sync::PoisonError;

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
            moves: 0,
            was_rolled_back: false,
        }
    }

    /// Starts a process.
    ///
    /// # Errors
    /// The reason why a real server would exit.
    pub(crate) fn start(&mut self, settings: &ServerSettings, now: Time) -> Result<(), String> {
        let random = self.random.fork();
        self.process = Some(Process::start(self.id, settings, &self.around, now, random)?);
        Ok(())
    }

    /// Takes what the server has reported about its connections since the last call.
    pub(crate) fn take_peer_events(&mut self) -> Vec<PeerEvent> {
        let Some(process) = &self.process else { return Vec::new() };
        std::mem::take(&mut *process.events.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Returns the server, if it serves clients.
    pub(crate) fn server(&self) -> Option<&KvServer> {
        self.process.as_ref()?.server()
    }

    /// Returns the status of the server, if it serves clients.
    pub(crate) fn status(&self) -> Option<Status> {
        Some(self.server()?.client().status())
    }

    /// Returns the number of elections that the process has started.
    pub(crate) fn elections_started(&self) -> u64 {
        self.server().map_or(0, |server| server.watcher().report().status.metrics.elections_started)
    }

    /// Returns the match index of a follower, if this server leads in this term.
    pub(crate) fn match_index(&self, term: Term, follower: ServerId) -> Option<Index> {
        let status = self.status().filter(|status| status.term == term)?;
        status.followers.iter().find(|peer| peer.server == follower).map(|peer| peer.match_index)
    }

    /// Returns whether the server was started with the wrong settings or disk.
    pub(crate) fn is_misconfigured(&self) -> bool {
        self.fault.is_some_and(|fault| fault.kind.is_misconfiguration())
    }

    /// Returns whether a fault of the network keeps all peers from answering the server.
    pub(crate) fn is_isolated(&self) -> bool {
        !self.is_gone && (self.is_unplugged || self.cannot_send || self.cannot_receive)
    }

    /// Returns whether the server can be part of a quorum. A full or failing disk counts until the
    /// server stops, or `note_stuck_logs` finds that it lacks a snapshot.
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

    /// Returns whether the disk would hang at a write, but has none. No server can tell it from a
    /// healthy disk.
    pub(crate) fn has_idle_hung_disk(&self) -> bool {
        let is_hung = self.fault.is_some_and(|fault| fault.kind == FaultKind::HungDisk);
        is_hung && self.status().is_some_and(|status| status.pending_writes == 0)
    }

    /// Returns whether no peer can complete a round trip with the server.
    pub(crate) fn is_unreachable(&self) -> bool {
        self.is_isolated() || self.is_hanging || self.process.is_none()
    }

    /// Returns the current peer address.
    pub(crate) fn address(&self) -> String {
        address(machine_of(self.id), self.moves)
    }
}
