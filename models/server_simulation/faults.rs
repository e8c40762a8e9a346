//! Applies faults to machines, and decides which server behaviour each fault excuses.
//!
//! A fault changes the machine of one server for some time. Afterwards, the server runs with
//! correct settings on its own disk, and nothing is excused any more.

use crate::address::{CLIENTS, DIRECTORY, address, machine_of, server_id};
use crate::client::Connection;
use crate::clock::Time;
use crate::coverage::Rule;
use crate::excuse::Excuse;
use crate::history::ExactWatches;
use crate::machine::Machine;
use crate::network::Direction;
use crate::plan::{FOLLOWERS, Fault, FaultKind, LEADER, RETRANSMISSION, SECOND};
use crate::process::{HUNG, Log, Process, ServerSettings};
use crate::violation::{
    CORRECT_SERVERS_CONNECT, DAMAGE_IS_DETECTED, SERVERS_RUN, Violation, WRONG_SETTINGS_ARE_REFUSED,
};
use crate::world::{Event, World};
use quorate_peers::network::Event as PeerEvent;
use quorate_runtime::Status;
use quorate_server::LogCommand;
use quorate_wal::testing::{Fault as DiskFault, SimulatedFiles};
use quorate_wal::{Options, Owner, Recovered};
use std::io::ErrorKind;
use std::path::Path;
use std::sync::PoisonError;

/// The factor by which a slow disk is slower.
const SLOW: Time = 30;

/// The time after a process exits during which its hello can still arrive.
const LATE_HELLO: Time = 4 * SECOND;

/// The time after a fault in which connections may still end because of it.
const CALM: Time = 6 * SECOND;

impl World {
    /// Creates the logs of all servers, and starts them.
    pub(crate) fn start_all(&mut self) -> Result<(), Violation> {
        (0..self.machines.len()).try_for_each(|machine| self.start(machine, true))
    }

    /// Starts a server with correct settings.
    pub(crate) fn start(&mut self, number: usize, create: bool) -> Result<(), Violation> {
        let mut settings = self.settings(number);
        settings.create = create;
        let machine = &mut self.machines[number];
        let random = machine.random.fork();
        match Process::start(machine.id, &settings, &machine.around, self.now, random) {
            Ok(process) => machine.process = Some(process),
            Err(why) => {
                let why = format!("{} does not start: {why}", machine.id);
                return Err(Violation::new(SERVERS_RUN, why));
            }
        }
        tracing::info!("{} starts", machine.id);
        machine.started_at = self.now;
        self.disturb(number);
        self.wake(number);
        Ok(())
    }

    /// Records that a fault or a start disturbs a server now.
    fn disturb(&mut self, number: usize) {
        self.machines[number].disturbed_at = self.now;
        self.note_change();
    }

    /// Records that the conditions of the cluster change now.
    pub(crate) fn note_change(&mut self) {
        self.changed_at = self.now;
        self.copies.clear();
        self.clocks.note_change(self.now);
    }

    /// Returns whether all servers work, and nothing has disturbed them for this time.
    pub(crate) fn is_calm_for(&self, time: Time) -> bool {
        let works = |number: &usize| {
            self.machines[*number].is_serving && self.machines[*number].fault.is_none()
        };
        self.now > self.changed_at + time
            && self.places.iter().all(works)
            && self.has_only_faults_of_machines()
    }

    /// Returns whether all links are whole and fast, and no change is under way.
    pub(crate) fn has_only_faults_of_machines(&self) -> bool {
        self.operator.is_idle() && self.slow_links.is_none() && self.cuts.is_empty()
    }

    /// Ends the process of a server, like `kill -9`.
    pub(crate) fn kill(&mut self, number: usize) {
        self.note_fault_of(number);
        self.note_members();
        let machine = &mut self.machines[number];
        self.snapshots.repair(machine.id);
        let process = machine.process.take();
        machine.was_sealed = process.is_some_and(|process| process.log_is_sealed());
        machine.is_serving = false;
        machine.around.files.kill();
        let mut events = Vec::new();
        let mut wires = self.network.wires();
        machine.around.owners.iter().for_each(|owner| wires.take_ready(*owner, &mut events));
        drop(wires);
        self.disturb(number);
    }

    /// Cuts the power of a machine. Any part of the unsynced writes survives.
    fn lose_power(&mut self, number: usize) {
        self.note_members();
        self.network.wires().vanish(number);
        let machine = &mut self.machines[number];
        self.snapshots.repair(machine.id);
        let random = &mut machine.random;
        if let Some(process) = &mut machine.process {
            // The power fails after some of the calls of the current sync.
            machine.around.files.fault_after(random.usize(..4), DiskFault::Stop);
            process.tear();
        }
        machine.process = None;
        let keep = random.f64();
        machine.around.files.crash(&mut || random.f64() < keep);
        machine.is_off = true;
        self.kill(number);
    }

    /// Returns whether correct servers must cope with a fault now.
    fn is_tolerable(&self, Fault { server, kind, .. }: Fault) -> bool {
        let is_misconfigured = |machine: &Machine| {
            machine.fault.is_some_and(|fault| fault.kind == FaultKind::OtherPeers)
        };
        let is_empty = |machine: &Machine| {
            machine.fault.is_some_and(|fault| fault.kind == FaultKind::ReplacedDisk)
        };
        let (machine, founders) = (&self.machines[server], &self.machines[..self.plan.servers]);
        let is_tolerable = match kind {
            // Two servers with the same misconfiguration would bootstrap a cluster without the
            // others.
            FaultKind::OtherPeers => {
                !self.machines.iter().any(is_misconfigured)
                    || self.machines.iter().any(|machine| machine.has_served)
            }
            // If no server remembers the cluster, the empty ones are right to bootstrap a new one.
            FaultKind::ReplacedDisk => {
                founders.iter().filter(|machine| !is_empty(machine)).count() != 1
            }
            FaultKind::RolledBackDisk => {
                self.rollback.is_none() && machine.is_serving && self.places.len() > 1
            }
            // A new server would find old addresses in the log, because the thread that updates
            // them is not simulated.
            FaultKind::NewAddress => {
                self.plan.changes.is_empty() && founders.iter().all(|machine| machine.has_served)
            }
            FaultKind::CutLink { peer, .. } => return peer != server,
            FaultKind::SlowLinks => return self.slow_links.is_none(),
            FaultKind::WrongClock | FaultKind::SlewedClock => {
                return self.tolerates_wrong_clock(server);
            }
            // The original must be able to answer in time.
            FaultKind::Copy => self.is_calm_for(2 * SECOND) && self.plan.loss == 0,
            _ => true,
        };
        is_tolerable && machine.fault.is_none() && machine.process.is_some()
    }

    /// Returns the machine that now holds an initial member's place, or that has a role.
    fn machine_at(&mut self, place: usize) -> Option<usize> {
        if place < FOLLOWERS[2] {
            return Some(self.places[place]);
        }
        let World { places, machines, .. } = self;
        let leads = |status: Status| status.leader == Some(status.id);
        let leader = places.iter().position(|at| machines[*at].status().is_some_and(leads))?;
        Some(places[(leader + (LEADER - place)) % places.len()])
    }

    /// Begins a fault, unless the machine already has one, or the cluster need not cope with it.
    pub(crate) fn begin_fault(&mut self, fault: Fault) -> Result<(), Violation> {
        let Some(server) = self.machine_at(fault.server) else { return Ok(()) };
        let mut fault = Fault { server, ..fault };
        if let FaultKind::CutLink { peer, .. } = &mut fault.kind {
            *peer = self.machine_at(*peer).unwrap_or(server);
        }
        if self.has_load && fault.kind == FaultKind::Copy {
            let excuse = Excuse::first([(!self.is_tolerable(fault), Excuse::OriginalMayBeSilent)]);
            self.coverage.count(Rule::Copies, excuse);
        }
        if !self.has_load || !self.is_tolerable(fault) {
            return Ok(());
        }
        tracing::info!("{fault}");
        self.faults += 1;
        match fault.kind {
            // These excuse no server, and other faults can come on top.
            FaultKind::SlowLinks => self.begin_slow_links(fault),
            FaultKind::WrongClock => self.begin_wrong_clock(fault),
            FaultKind::SlewedClock => self.begin_slew(fault),
            FaultKind::Copy => self.begin_copy(fault),
            FaultKind::CutLink { peer, is_two_way } => self.begin_cut(fault, peer, is_two_way),
            _ => self.begin_fault_of_machine(fault)?,
        }
        Ok(())
    }

    fn begin_fault_of_machine(&mut self, fault: Fault) -> Result<(), Violation> {
        let Fault { server, kind, length, .. } = fault;
        self.note_fault_of(server);
        let machine = &mut self.machines[server];
        machine.fault = Some(fault);
        machine.elections_before = machine.elections_started();
        match kind {
            FaultKind::ReplacedDisk if !machine.has_served => self.kill(server),
            FaultKind::Kill | FaultKind::DamagedDisk | FaultKind::NewAddress => self.kill(server),
            FaultKind::PowerFailure => self.lose_power(server),
            FaultKind::Hang => machine.is_hanging = true,
            FaultKind::Stutter => self.begin_stutter(fault),
            FaultKind::SlowDisk => {
                let (least, most) = self.plan.sync;
                machine.around.sync = (least * SLOW, most * SLOW);
            }
            FaultKind::HungDisk => machine.around.sync = (HUNG, HUNG),
            FaultKind::SlowingDisk { .. } => {}
            FaultKind::FailingDisk => {
                let calls = machine.random.usize(..6);
                let kind = DiskFault::Fail(ErrorKind::Other);
                machine.around.files.fault_after(calls, kind);
            }
            FaultKind::FullDisk => {
                let room = machine.random.u64(..20_000);
                let used = machine.around.files.used();
                machine.around.files.set_capacity(Some(used + room));
            }
            FaultKind::CutOff => (machine.cannot_send, machine.cannot_receive) = (true, true),
            FaultKind::CannotSend => machine.cannot_send = true,
            FaultKind::CannotReceive => machine.cannot_receive = true,
            FaultKind::Unplugged => machine.is_unplugged = true,
            FaultKind::BrokenConnections => self.break_connections(server),
            FaultKind::OtherPeers | FaultKind::SwappedAddresses | FaultKind::ReplacedDisk => {
                self.kill(server);
                self.start_wrongly(server, kind)?;
            }
            FaultKind::RolledBackDisk => self.copy_disk(server),
            FaultKind::SlowLinks
            | FaultKind::WrongClock
            | FaultKind::SlewedClock
            | FaultKind::Copy
            | FaultKind::CutLink { .. } => {
                unreachable!("{fault} has no machine")
            }
        }
        if matches!(kind, FaultKind::CutOff | FaultKind::CannotSend | FaultKind::Unplugged) {
            self.lengthen_log(fault);
        }
        self.disturb(server);
        self.add(self.now + length, Event::End { machine: server });
        Ok(())
    }

    /// Ends the fault of a machine, and starts its server if it is not running.
    pub(crate) fn end_fault(&mut self, number: usize) -> Result<(), Violation> {
        let machine = &mut self.machines[number];
        if !machine.works() || machine.around.sync != self.plan.sync {
            machine.recovered_at = machine.recovered_at.max(self.now);
        }
        let Some(fault) = machine.fault.take() else { return Ok(()) };
        tracing::info!("fault {} ends", fault.number);
        machine.check_isolation(fault.kind, &mut self.coverage)?;
        if fault.kind.holds_bytes() {
            let resent = if fault.kind == FaultKind::Hang { 0 } else { RETRANSMISSION.0 };
            self.clocks.note_delay(self.now..self.now, self.now - fault.at + resent);
        }
        if machine.process.as_ref().is_some_and(|process| process.disk_has_failed) {
            // The server is about to stop.
            self.kill(number);
        }
        self.note_late_hello(fault);
        match fault.kind {
            FaultKind::HungDisk | FaultKind::SlowingDisk { .. } => {
                self.machines[number].process.iter_mut().for_each(|own| own.end_sync(self.now));
            }
            FaultKind::SlowDisk => {
                // A sync that began during the fault stays slow.
                let machine = &mut self.machines[number];
                let end = machine.process.as_ref().and_then(|own| own.sync_end());
                machine.recovered_at = machine.recovered_at.max(end.unwrap_or(0));
            }
            FaultKind::DamagedDisk => self.damage(number)?,
            FaultKind::NewAddress => self.machines[number].moves += 1,
            FaultKind::RolledBackDisk => self.end_rollback(number),
            kind if kind.is_misconfiguration() => {
                self.wrong_at = Some(self.now);
                self.kill(number);
            }
            _ => {}
        }
        if self.machines[number].is_off {
            self.reset_clients(number);
        }
        let machine = &mut self.machines[number];
        if let Some(files) = machine.own_files.take() {
            machine.around.files = files;
        }
        machine.around.files.clear_faults();
        machine.around.files.set_capacity(None);
        machine.around.sync = self.plan.sync;
        (machine.is_hanging, machine.is_off, machine.is_unplugged) = (false, false, false);
        (machine.cannot_send, machine.cannot_receive) = (false, false);
        self.resend(number);
        self.disturb(number);
        if self.machines[number].process.is_some() {
            self.wake(number);
            return Ok(());
        }
        self.start(number, false)
    }

    /// Records that a hello from a misconfigured server may have waited for the end of a fault.
    pub(crate) fn note_late_hello(&mut self, fault: Fault) {
        if self.wrong_at.is_some_and(|at| fault.at < at + LATE_HELLO) {
            self.wrong_at = Some(self.now);
        }
    }

    /// Resets the clients' connections to a machine. Their kernels would notice by themselves, but
    /// only after minutes.
    fn reset_clients(&mut self, number: usize) {
        let mut wires = self.network.wires();
        let is_client = |direction: &Direction| wires.hosts(*direction) == [CLIENTS, number];
        let all: Vec<Direction> = wires.directions().filter(is_client).collect();
        all.into_iter().for_each(|direction| wires.fail(direction, ErrorKind::TimedOut));
    }

    /// Breaks all connections of a machine. Some of the bytes in flight still arrive.
    fn break_connections(&mut self, number: usize) {
        let Machine { recovered_at, random, .. } = &mut self.machines[number];
        *recovered_at = self.now.max(*recovered_at);
        let mut wires = self.network.wires();
        let ours = |direction: &Direction| wires.hosts(*direction).contains(&number);
        let all: Vec<Direction> = wires.directions().filter(ours).collect();
        for direction in all {
            let (arrived, written) = wires.on_its_way(direction);
            wires.arrive(direction, random.u64(arrived..=written), false);
            wires.fail(direction, ErrorKind::ConnectionReset);
        }
    }

    /// Starts a server with wrong settings, or on an empty disk.
    fn start_wrongly(&mut self, number: usize, kind: FaultKind) -> Result<(), Violation> {
        let mut settings = self.settings(number);
        let count = self.plan.servers;
        let machine = &mut self.machines[number];
        match kind {
            FaultKind::OtherPeers if count > 2 && machine.random.bool() => {
                // Before the cluster has started, a server without peers may bootstrap its own.
                let least = usize::from(!machine.has_served);
                settings.peers.truncate(machine.random.usize(least..count - 1));
            }
            FaultKind::OtherPeers => settings.peers.push((server_id(count), address(count, 0))),
            FaultKind::SwappedAddresses => {
                let ids: Vec<_> = settings.peers.iter().map(|(id, _)| *id).rev().collect();
                settings.peers.iter_mut().zip(ids).for_each(|(peer, id)| peer.0 = id);
            }
            _ => {
                settings.create = true;
                let empty = SimulatedFiles::for_long_runs();
                let _ = quorate_wal::Files::create_directory(&empty, Path::new("/data"));
                machine.own_files = Some(std::mem::replace(&mut machine.around.files, empty));
            }
        }
        let random = machine.random.fork();
        match Process::start(machine.id, &settings, &machine.around, self.now, random) {
            Ok(process) => machine.process = Some(process),
            Err(why) => tracing::info!("{} does not start: {why}", machine.id),
        }
        self.wake(number);
        Ok(())
    }

    /// Opens a copy of a log in which one bit has changed. The copy must be refused, or open
    /// without data loss. The server itself continues with the intact log.
    fn damage(&mut self, number: usize) -> Result<(), Violation> {
        let machine = &mut self.machines[number];
        let (intact, damaged) = (machine.around.files.fork(), machine.around.files.fork());
        let paths = damaged.paths();
        let mut path = &paths[machine.random.usize(..paths.len())];
        let mut content = damaged.content(path).unwrap_or_default();
        let mut range = 0..content.len();
        // Few bytes are in the last batch, which a torn write can damage too.
        if machine.random.bool()
            && let Some(last) = paths
                .iter()
                .rfind(|path| path.extension().is_some_and(|extension| extension == "wal"))
        {
            (path, content) = (last, damaged.content(last).unwrap_or_default());
            let end = content.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
            range = end.saturating_sub(1024)..end;
        }
        if range.is_empty() {
            return Ok(());
        }
        let at = machine.random.usize(range);
        content[at] ^= 1 << machine.random.u8(..8);
        damaged.set_content(path, &content);
        let path = path.display().to_string();
        let intact = self.open_log(number, intact);
        let damaged = self.open_log(number, damaged);
        let is_trimmed = damaged.as_ref().is_some_and(|log| log.notes.trimmed.is_some());
        let excuse = Excuse::first([
            (intact.is_none(), Excuse::NoIntactLog),
            (is_trimmed && !self.machines[number].was_sealed, Excuse::TornWrite),
        ]);
        self.coverage.count(Rule::DamagedLogs, excuse);
        let (Some(intact), Some(damaged)) = (intact, damaged) else { return Ok(()) };
        let machine = &self.machines[number];
        let is_equal = (intact.term, intact.voted_for, &intact.log)
            == (damaged.term, damaged.voted_for, &damaged.log);
        // Damage to the last batch looks like a torn write, unless the log was sealed.
        if is_equal || (damaged.notes.trimmed.is_some() && !machine.was_sealed) {
            return Ok(());
        }
        let why = format!("{}: a damaged byte {at} of {path} went unnoticed", machine.id);
        Err(Violation::new(DAMAGE_IS_DETECTED, why))
    }

    /// Opens a copy of a server's log. Returns nothing if it is refused.
    pub(crate) fn open_log(
        &self,
        number: usize,
        files: SimulatedFiles,
    ) -> Option<Recovered<LogCommand>> {
        let ServerSettings { cluster, segment_bytes, .. } = self.settings(number);
        let owner = Owner { cluster, server: self.machines[number].id };
        let opened = Log::open(files, Path::new(DIRECTORY), &owner, Options { segment_bytes });
        opened.ok().map(|(_, recovered)| recovered)
    }

    /// Checks a server after it has run: its connections, and whether it has stopped.
    pub(crate) fn observe(
        &mut self,
        number: usize,
        ended: Result<(), String>,
    ) -> Result<(), Violation> {
        let machine = &mut self.machines[number];
        let Some(process) = &mut machine.process else { return Ok(()) };
        let is_serving = process.server().is_some();
        let events =
            std::mem::take(&mut *process.events.lock().unwrap_or_else(PoisonError::into_inner));
        let kind = machine.fault.map(|fault| fault.kind);
        if is_serving && !machine.is_serving {
            // The settings matter only until the cluster has started. A server that joins again
            // with an old id starts, but the others refuse it.
            let is_wrong = match kind {
                Some(FaultKind::OtherPeers) => !machine.has_served,
                Some(FaultKind::ReplacedDisk) => number < self.plan.servers,
                _ => false,
            };
            if is_wrong {
                let why = format!("{} serves clients", machine.id);
                return Err(Violation::new(WRONG_SETTINGS_ARE_REFUSED, why));
            }
            (machine.is_serving, machine.has_served, machine.recovered_at) = (true, true, self.now);
            tracing::info!("{} serves clients", machine.id);
            self.disturb(number);
        }
        for event in events {
            tracing::info!("{}: {event}", server_id(number));
            if !self.check_copies(&event)? {
                self.check_event(number, &event)?;
            }
        }
        // The models have no disk that goes back in time, so the audit ends with the first one.
        if let Some(finding) = self.audit.as_ref().and_then(quorate_audit::LiveAudit::finding)
            && !self.machines.iter().any(|machine| machine.was_rolled_back)
        {
            let why = finding.to_string();
            return Err(Violation::new(finding.violation.property, why));
        }
        let Err(why) = ended else { return Ok(()) };
        tracing::info!("{} stops: {why}", server_id(number));
        self.kill(number);
        // A server may stop because of its disk, or of wrong settings.
        let is_excused = |kind: FaultKind| {
            kind.is_misconfiguration()
                || matches!(kind, FaultKind::FailingDisk | FaultKind::FullDisk)
        };
        if kind.is_some_and(is_excused) {
            return Ok(());
        }
        let why = format!("{} has stopped: {why}", server_id(number));
        Err(Violation::new(SERVERS_RUN, why))
    }

    /// Counts whether a lost connection, a stop or a false abort would be a violation now.
    pub(crate) fn count_forbidden_events(&mut self) {
        let is_wrong = |fault: Fault| fault.kind.is_misconfiguration();
        let was_wrong = self.wrong_at.is_some_and(|at| self.now < at + LATE_HELLO)
            || self.machines.iter().any(|machine| machine.fault.is_some_and(is_wrong));
        for (position, &number) in self.places.iter().enumerate() {
            for &peer in &self.places[..position] {
                let event = PeerEvent::Lost { peer: server_id(peer), why: String::new() };
                let excuse = Excuse::first([
                    (
                        self.operator.changes(number) || self.operator.changes(peer),
                        Excuse::JoinsOrLeaves,
                    ),
                    (was_wrong, Excuse::WrongSettings),
                    (self.now < self.changed_at + CALM, Excuse::RecentFault),
                    (self.check_event(number, &event).is_ok(), Excuse::Unreachable),
                ]);
                self.coverage.count(Rule::PeerConnections, excuse);
            }
            let machine = &self.machines[number];
            if machine.process.is_some() {
                let kind = machine.fault.map(|fault| fault.kind);
                let excuse = Excuse::first([
                    (machine.fault.is_some_and(is_wrong), Excuse::WrongSettings),
                    (
                        matches!(kind, Some(FaultKind::FailingDisk | FaultKind::FullDisk)),
                        Excuse::DiskError,
                    ),
                ]);
                self.coverage.count(Rule::Stops, excuse);
            }
        }
        for (number, client) in self.clients.iter().enumerate() {
            if matches!(client.connection, Connection::Open(_)) {
                let excuse = Excuse::first([
                    (self.machines[client.home].fault.is_some(), Excuse::Fault),
                    (self.check_end_of_connection(number).is_ok(), Excuse::RecentFault),
                ]);
                self.coverage.count(Rule::ClientConnections, excuse);
            }
        }
        if self.has_load {
            let exact = self.recorder.transactions.exact_watches;
            let excuse = Excuse::first([
                (exact == ExactWatches::None, Excuse::OldVersion),
                (exact == ExactWatches::OfExistingKeys, Excuse::ForgottenRemovals),
            ]);
            self.coverage.count(Rule::ExactWatches, excuse);
        }
    }

    /// Checks that servers with correct settings do not refuse each other, and stay connected
    /// without a fault.
    fn check_event(&self, number: usize, event: &PeerEvent) -> Result<(), Violation> {
        let (peer, why) = match event {
            PeerEvent::DialFailed { peer, why, .. }
            | PeerEvent::Lost { peer, why }
            | PeerEvent::Ended { peer, why } => (Some(machine_of(*peer)), why),
            PeerEvent::NotAdmitted { why, .. } => (None, why),
            _ => return Ok(()),
        };
        let has_place =
            |machine: usize| self.places.contains(&machine) && !self.operator.changes(machine);
        if !has_place(number)
            || peer.is_some_and(|peer| !has_place(peer))
            || why.contains("its id is retired")
        {
            return Ok(());
        }
        // A handshake has two seconds, so none can be late just after the start.
        let is_early = self.now < self.machines[number].started_at + SECOND;
        if is_early && why.contains("no handshake in time") {
            return Err(Violation::new(CORRECT_SERVERS_CONNECT, event.to_string()));
        }
        // A misconfigured server is refused.
        let is_misconfigured =
            |machine: &Machine| machine.fault.is_some_and(|fault| fault.kind.is_misconfiguration());
        let was_wrong = self.wrong_at.is_some_and(|at| self.now < at + LATE_HELLO);
        let is_excused = was_wrong || self.machines.iter().any(is_misconfigured);
        // For a moment, a late connection of an earlier process can take the place of a later one.
        let is_refusal = why.contains("refused:") && !why.contains("a later start of");
        // Timeouts follow each other for as long as one end of the connection is unreachable.
        let mut ends = peer.into_iter().chain([number]);
        let may_fail = self.now < self.changed_at + CALM
            || self.has_cut(number, peer)
            || ends.any(|end| self.machines[end].is_unreachable());
        if is_excused || !is_refusal && may_fail {
            return Ok(());
        }
        Err(Violation::new(CORRECT_SERVERS_CONNECT, event.to_string()))
    }
}

#[cfg(test)]
mod tests {
    use super::{CALM, LATE_HELLO, PeerEvent, server_id};
    use crate::plan::{FaultKind, SECOND};
    use crate::testing::{begin, calm_plan, started};

    #[test]
    fn long_hang_excuses_only_the_timeouts_of_its_own_connections() {
        let (mut world, _) = started(calm_plan());
        begin(&mut world, FaultKind::Hang, 2, 20);
        world.run(world.now + CALM + SECOND, |_| false).expect("no violation");
        let is_excused = |peer, why: &str| {
            let event = PeerEvent::Lost { peer: server_id(peer), why: why.into() };
            world.check_event(0, &event).is_ok()
        };
        assert!(is_excused(2, "no handshake in time"));
        assert!(!is_excused(1, "no handshake in time"));
        assert!(!is_excused(2, "refused: another cluster"));
    }

    #[test]
    fn hello_of_a_misconfigured_server_may_arrive_after_its_loss() {
        let (mut world, _) = started(calm_plan());
        begin(&mut world, FaultKind::SwappedAddresses, 2, 20);
        assert!(world.lose(2));
        let refusal = PeerEvent::Lost { peer: server_id(1), why: "refused: wrong address".into() };
        assert!(world.check_event(0, &refusal).is_ok());
        world.now += LATE_HELLO;
        assert!(world.check_event(0, &refusal).is_err());
    }
}
