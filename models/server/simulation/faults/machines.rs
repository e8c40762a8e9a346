//! Begins and ends the faults of a single machine. A machine has at most one at a time.

use crate::address::{CLIENTS, address, server_id};
use crate::faults::clocks::begin_stutter;
use crate::faults::rollbacks::copy_disk;
use crate::plan::{Fault, FaultKind, RETRANSMISSION};
use crate::time::{Span, Time};
use crate::world::lifetimes::FailedStart;
use crate::world::network::Direction;
use crate::world::process::HUNG;
use crate::world::{Event, World};
use quorate_wal::testing::{Fault as DiskFault, SimulatedFiles};
use std::io::ErrorKind;
use std::path::Path;

/// The factor by which a slow disk is slower.
const SLOW: Time = 30;

pub(crate) fn begin_fault(world: &mut World, fault: Fault) {
    let Fault { server, kind, length, .. } = fault;
    world.note_fault_of(server);
    let machine = &mut world.machines[server];
    machine.fault = Some(fault);
    world.disturbances.of_mut(server).elections_before = machine.elections_started();

    match kind {
        FaultKind::ReplacedDisk if !machine.has_served => world.kill(server),
        FaultKind::Kill | FaultKind::DamagedDisk | FaultKind::NewAddress => world.kill(server),
        FaultKind::SilentKill => {
            machine.is_off = true;
            world.network.wires().vanish(server);
            world.kill(server);
        }
        FaultKind::PowerFailure => lose_power(world, server),
        FaultKind::Hang => machine.is_hanging = true,
        FaultKind::Stutter => begin_stutter(world, fault),
        FaultKind::SlowDisk => {
            let Span { least, most } = world.plan.sync;
            machine.around.sync = Span { least: least * SLOW, most: most * SLOW };
        }
        FaultKind::HungDisk => machine.around.sync = Span::exactly(HUNG),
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
        FaultKind::CutOff => {
            machine.cannot_send = true;
            machine.cannot_receive = true;
        }
        FaultKind::CannotSend => machine.cannot_send = true,
        FaultKind::CannotReceive => machine.cannot_receive = true,
        FaultKind::Unplugged => machine.is_unplugged = true,
        FaultKind::BrokenConnections => break_connections(world, server),
        FaultKind::OtherPeers | FaultKind::SwappedAddresses | FaultKind::ReplacedDisk => {
            world.kill(server);
            start_wrongly(world, server, kind);
        }
        FaultKind::RolledBackDisk => copy_disk(world, server),
        FaultKind::SlowLinks
        | FaultKind::WrongClock
        | FaultKind::SlewedClock
        | FaultKind::Copy
        | FaultKind::FalseExit { .. }
        | FaultKind::CutLink { .. } => {
            unreachable!("{fault} has no machine")
        }
    }

    world.disturb(server);
    world.add(world.now + length, Event::End { machine: server });
}

/// Ends the fault of a machine, and starts its server if it is not running.
pub(crate) fn end_fault(world: &mut World, number: usize) -> Result<(), FailedStart> {
    let machine = &mut world.machines[number];
    if !machine.works() || machine.around.sync != world.plan.sync {
        world.disturbances.note_recovery(number, world.now);
    }
    let Some(fault) = machine.fault.take() else { return Ok(()) };
    tracing::info!("fault {} ends", fault.number);

    if fault.kind.holds_bytes() {
        let resent = if fault.kind == FaultKind::Hang { 0 } else { RETRANSMISSION.least };
        world.clocks.note_delay(world.now..world.now, world.now - fault.at + resent);
    }
    world.disturbances.note_late_hello(fault, world.now);

    if machine.process.as_ref().is_some_and(|process| process.disk_has_failed) {
        // The server is about to stop.
        world.kill(number);
    }
    conclude(world, number, fault.kind);
    restore(world, number);
    world.resend(number);
    world.disturb(number);

    if world.machines[number].process.is_none() {
        return world.start(number, false);
    }
    world.wake(number);
    Ok(())
}

/// Does what only one kind of fault needs at its end.
fn conclude(world: &mut World, number: usize, kind: FaultKind) {
    let machine = &mut world.machines[number];
    match (kind, &mut machine.process) {
        (FaultKind::HungDisk | FaultKind::SlowingDisk { .. }, Some(process)) => {
            process.end_sync(world.now)
        }
        (FaultKind::SlowDisk, Some(process)) => {
            // A sync that began during the fault stays slow.
            world.disturbances.note_recovery(number, process.sync_end().unwrap_or(0));
        }
        (FaultKind::NewAddress, _) => machine.moves += 1,
        (FaultKind::RolledBackDisk, _) => world.end_rollback(number),
        _ if kind.is_misconfiguration() => {
            world.disturbances.note_wrong_hello(world.now);
            world.kill(number);
        }
        _ => {}
    }
}

/// Gives a machine its own disk, its power and its network back.
fn restore(world: &mut World, number: usize) {
    if world.machines[number].is_off {
        reset_clients(world, number);
    }

    let machine = &mut world.machines[number];
    if let Some(files) = machine.own_files.take() {
        machine.around.files = files;
    }
    machine.around.files.clear_faults();
    machine.around.files.set_capacity(None);
    machine.around.sync = world.plan.sync;

    machine.is_hanging = false;
    machine.is_off = false;
    machine.is_unplugged = false;
    machine.cannot_send = false;
    machine.cannot_receive = false;
}

/// Cuts the power of a machine. Any part of the unsynced writes survives.
fn lose_power(world: &mut World, number: usize) {
    world.note_members();
    world.network.wires().vanish(number);
    let machine = &mut world.machines[number];
    world.snapshots.repair(machine.id);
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
    world.kill(number);
}

/// Resets the clients' connections to a machine. Their kernels would notice by themselves, but
/// only after minutes.
fn reset_clients(world: &mut World, number: usize) {
    let mut wires = world.network.wires();
    let is_client = |direction: &Direction| wires.hosts(*direction) == [CLIENTS, number];
    let all: Vec<Direction> = wires.directions().filter(is_client).collect();
    all.into_iter().for_each(|direction| wires.fail(direction, ErrorKind::TimedOut));
}

/// Breaks all connections of a machine. Some of the bytes in flight still arrive.
fn break_connections(world: &mut World, number: usize) {
    world.disturbances.note_recovery(number, world.now);
    let random = &mut world.machines[number].random;
    let mut wires = world.network.wires();
    let ours = |direction: &Direction| wires.hosts(*direction).contains(&number);
    let all: Vec<Direction> = wires.directions().filter(ours).collect();
    for direction in all {
        let (arrived, written) = wires.on_its_way(direction);
        wires.arrive(direction, random.u64(arrived..=written), false);
        wires.fail(direction, ErrorKind::ConnectionReset);
    }
}

/// Starts a server with wrong settings, or on an empty disk.
fn start_wrongly(world: &mut World, number: usize, kind: FaultKind) {
    let mut settings = world.settings(number);
    let count = world.plan.servers;
    let machine = &mut world.machines[number];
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

    if let Err(why) = machine.start(&settings, world.now) {
        tracing::info!("{} does not start: {why}", machine.id);
    }
    world.wake(number);
}
