//! Handles one event after another: lets the world, a fault or the workload act, and calls the
//! checks that can see the result.

use crate::address::server_id;
use crate::plan::{Fault, FaultKind};
use crate::run::Simulation;
use crate::time::{SECOND, Time};
use crate::violation::Violation;
use crate::workload::{bursts, sessions};
use crate::world::{Event, Owner, TICK};
use crate::{checks, faults};

/// The maximum number of comparisons in the fault phase. Each one reads all stores.
const COMPARISONS: u64 = 60;

impl Simulation {
    pub(super) fn add_first_events(&mut self) {
        let Simulation { world, workload, .. } = self;
        for fault in 0..world.plan.faults.len() {
            world.add(world.plan.faults[fault].at, Event::Begin { fault });
        }
        workload.wake_clients(world);
        world.add(0, Event::Tick);
        world.add(SECOND, Event::Burst);

        if let Some(change) = world.plan.changes.first() {
            world.add(change.at, Event::Operate);
        }
        if world.thresholds.sessions.is_some() {
            world.add(0, Event::OpenSessions);
        }
    }

    /// Handles all events up to a time, or until `is_over` returns true.
    pub(crate) fn run(
        &mut self,
        until: Time,
        mut is_over: impl FnMut(&Simulation) -> bool,
    ) -> Result<(), Violation> {
        while self.world.has_event_by(until) && !is_over(self) {
            let event = self.world.next_event().expect("an event is due");
            self.handle(event)?;
            self.settle()?;
        }
        Ok(())
    }

    /// Handles all events up to a time.
    pub(crate) fn run_until(&mut self, until: Time) -> Result<(), Violation> {
        self.run(until, |_| false)
    }

    /// Handles all events that are due within this time.
    pub(crate) fn run_for(&mut self, time: Time) -> Result<(), Violation> {
        self.run_until(self.world.now + time)
    }

    fn handle(&mut self, event: Event) -> Result<(), Violation> {
        let Simulation { world, workload, .. } = self;
        match event {
            Event::Arrive { direction, position, is_end } => {
                world.arrive(direction, position, is_end)
            }
            Event::GiveUp { direction, position } => world.time_out(direction, position),
            Event::Dialed { owner, peer, to, incarnation } => match world.owner(owner) {
                Owner::Client(client) => workload.client_has_dialed(world, client),
                Owner::Machine(from) => world.dialed(from, peer, to.as_deref(), incarnation),
            },
            Event::Alarm { machine } => self.ring_alarm(machine)?,

            Event::Begin { fault } => self.begin_fault(self.world.plan.faults[fault]),
            Event::End { machine } => self.end_fault(machine)?,
            Event::RollBack => faults::rollbacks::roll_back(world),
            Event::EndSlowLinks => self.end_slow_links()?,
            Event::EndCuts => faults::links::end_cuts(world, world.now),
            Event::EndCopies => world.copies.clear(),
            Event::Stutter { machine } => self.stutter(machine)?,

            Event::Client { client } => workload.act(world, client),
            Event::Operate => workload.operate(world)?,
            Event::Lose { machine } => _ = workload.lose(world, machine),
            Event::TurnOff { machine } => self.turn_off(machine)?,
            Event::OpenSessions => sessions::open_sessions_regularly(world),
            Event::Burst => self.burst()?,

            Event::Tick => self.tick()?,
        }
        Ok(())
    }

    /// Runs each server and client with an event, and sends the bytes that they have written.
    pub(super) fn settle(&mut self) -> Result<(), Violation> {
        while let Some(owner) = self.world.next_woken() {
            match owner {
                Owner::Machine(machine) => self.run_machine(machine)?,
                Owner::Client(client) => self.run_client(client)?,
            }
        }
        self.world.transmit();
        Ok(())
    }

    /// Runs a machine, unless an earlier alarm has replaced this one.
    fn ring_alarm(&mut self, number: usize) -> Result<(), Violation> {
        let machine = &mut self.world.machines[number];
        if machine.alarm_at != self.world.now {
            return Ok(());
        }
        machine.alarm_at = Time::MAX;
        self.run_machine(number)
    }

    /// Runs a machine until its server waits, and checks what that server has done.
    fn run_machine(&mut self, number: usize) -> Result<(), Violation> {
        let Simulation { world, checks, coverage, .. } = self;
        let Some(result) = world.run_process(number) else { return Ok(()) };

        let machine = &world.machines[number];
        if machine.server().is_some() && !machine.is_serving {
            checks::wrong_settings::check(world, number)?;
            world.note_serving(number);
        }
        // Entries of an old connection can arrive in the same run that accepts a new one.
        let arrivals = std::mem::take(&mut world.committed.lock().news.arrivals);
        for arrival in arrivals {
            checks.catch_up.note_arrival(world, arrival);
        }
        for event in world.machines[number].take_peer_events() {
            tracing::info!("{}: {event}", server_id(number));
            checks.catch_up.note_connection(server_id(number), &event);
            checks::copies::check(world, &event)?;
            checks::peer_connections::check(world, number, &event)?;
        }
        checks::protocol::check(world)?;

        if let Err(why) = result {
            tracing::info!("{} stops: {why}", server_id(number));
            world.kill(number);
            checks::stops::check_stopped(&world.machines[number], &why)?;
        }

        checks.memory.check(world, number)?;
        checks.early_elections.check(world, coverage)?;
        checks::rollbacks::check_match_index(world, number)?;
        faults::rollbacks::kill_before_promise(world, number);
        checks.clock_refusals.watch(world, number);
        self.follow_log(number)
    }

    /// Checks what a server has just done to its log, and reacts to it.
    fn follow_log(&mut self, number: usize) -> Result<(), Violation> {
        let world = &mut self.world;
        let mut log = world.committed.lock();
        let news = std::mem::take(&mut log.news);
        for claim in &news.claims {
            checks::check_claim(&log, claim)?;
        }
        drop(log);

        if news.has_new_membership {
            world.note_members();
        }
        if news.has_new_leader {
            world.clocks.note_leader(number, world.now);
            sessions::open_sessions(world);
        }
        Ok(())
    }

    /// Lets a client read its replies, and checks them.
    fn run_client(&mut self, number: usize) -> Result<(), Violation> {
        let Simulation { world, workload, checks, coverage, .. } = self;
        let client = &mut workload.clients[number];
        let home = client.home;
        world.network.wires().forget_ready(number);
        let is_closed = client.receive(world.now, &mut workload.recorder)?;

        for write in client.in_doubt.drain(..) {
            world.note_members();
            checks::decisions::check(world, &mut checks.reference, home, &write, coverage)?;
        }
        for time in workload.recorder.locks.times.drain(..) {
            checks::script_times::check(&time, coverage)?;
        }
        for refusal in workload.recorder.clock_refusals.drain(..) {
            checks.clock_refusals.received.push((home, refusal));
        }
        if is_closed {
            checks::client_connections::check_closed(world, workload, number)?;
        }

        workload.plan_client(world, number);
        Ok(())
    }

    /// Runs the regular checks, and plans the next tick.
    fn tick(&mut self) -> Result<(), Violation> {
        let Simulation { world, workload, checks, coverage, .. } = self;
        if world.now >= self.stores_due_at {
            self.stores_due_at = world.now + (world.plan.end() / COMPARISONS).max(SECOND);
            checks.check_stores(world, coverage)?;
        }
        checks.catch_up.check(world, coverage)?;
        checks::damaged_snapshots::check(world, coverage)?;
        checks::rollbacks::check_reports(world, coverage)?;
        checks.removed_followers.check(world, coverage)?;

        for client in 0..workload.clients.len() {
            if let Some(silence) = workload.end_silence(world, client) {
                checks::silent_clients::check(workload.clients[client].home, silence, coverage)?;
            }
        }

        world.note_members();
        world.note_stuck_logs();
        checks.hand_overs.check(world, coverage)?;
        checks::request_timeouts::check(world, workload, coverage)?;
        checks.service.check(world, workload, coverage)?;
        checks.stable_leader.check(world, coverage)?;

        checks::client_connections::count(world, workload, coverage);
        checks::peer_connections::count(world, coverage);
        checks::stops::count(world, coverage);
        checks::watches::count(world, workload, coverage);

        faults::disks::slow_down_disks(world);
        world.add(world.now + TICK, Event::Tick);
        Ok(())
    }

    /// Begins a fault, unless the cluster need not cope with it now. Some come with their own load.
    pub(crate) fn begin_fault(&mut self, planned: Fault) {
        let Simulation { world, workload, checks, coverage, .. } = self;
        if !workload.has_load {
            return;
        }
        let Some(fault) = faults::aim(world, planned) else { return };
        let is_tolerable = faults::is_tolerable(world, fault);
        // The copy of a single server meets no peer, so it is no case.
        if fault.kind == FaultKind::Copy && world.places.len() > 1 {
            checks::copies::count(is_tolerable, coverage);
        }
        if !is_tolerable {
            return;
        }

        match fault.kind {
            FaultKind::SlowLinks => checks.slow_links.watch(world, workload),
            FaultKind::FalseExit { .. } => checks.early_elections.note_false_report(world.now),
            FaultKind::Kill => checks.early_elections.watch(world, fault.server, coverage),
            _ => {}
        }
        faults::begin(world, fault);

        match fault.kind {
            FaultKind::SlowLinks => workload.write_large_value(world, fault.server),
            FaultKind::CutOff | FaultKind::CannotSend | FaultKind::Unplugged => {
                bursts::lengthen_log(world, fault)
            }
            _ => {}
        }
    }

    pub(super) fn end_fault(&mut self, number: usize) -> Result<(), Violation> {
        let Simulation { world, coverage, .. } = self;
        checks::isolation::check(world, number, coverage)?;
        if let Some(damage) = faults::disks::damage_copy(&mut world.machines[number]) {
            checks::damaged_logs::check(world, number, damage, coverage)?;
        }
        Ok(faults::machines::end_fault(world, number)?)
    }

    pub(super) fn end_slow_links(&mut self) -> Result<(), Violation> {
        self.checks.slow_links.check(&self.world, &self.workload, &mut self.coverage)?;
        faults::links::end_slow_links(&mut self.world);
        Ok(())
    }

    fn stutter(&mut self, number: usize) -> Result<(), Violation> {
        if let Some(pause) = faults::clocks::resume_stutter(&mut self.world.machines[number]) {
            self.run_machine(number)?;
            faults::clocks::pause_stutter(&mut self.world, number, pause);
        }
        Ok(())
    }

    /// Turns off the machine of a removed server.
    pub(super) fn turn_off(&mut self, number: usize) -> Result<(), Violation> {
        if !self.world.machines[number].is_gone {
            checks::removals::check(&self.world, number, &mut self.coverage)?;
            self.world.remove_machine(number);
        }
        Ok(())
    }

    /// Sends a burst of reads to each server without a fault.
    fn burst(&mut self) -> Result<(), Violation> {
        for number in self.world.places.clone() {
            if self.world.machines[number].fault.is_none() {
                // This sets the clocks of the server, whose driver may run on this thread.
                self.run_machine(number)?;
                checks::dropped_requests::check(&self.world.machines[number])?;
                bursts::send_reads(&mut self.world, number);
            }
        }
        bursts::plan_reads(&mut self.world);
        Ok(())
    }
}
