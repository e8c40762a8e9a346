//! Decides when bytes arrive, and which connection attempts succeed.
//!
//! Bytes arrive after a random delay. Lost packets are retransmitted, which delays the bytes behind
//! them. Across a partition, nothing arrives until the fault ends, or until the sender's kernel
//! gives up.

use crate::address::{CLIENTS, ip, machine_at};
use crate::clock::Time;
use crate::machine::Machine;
use crate::network::{DialRequest, Direction};
use crate::plan::{RETRANSMISSION, SECOND};
use crate::process::Process;
use crate::world::{Event, Owner, World};
use std::io::ErrorKind;

/// The time after which the kernel gives up on a connection whose bytes are not acknowledged.
/// Servers set this limit for their peer connections.
const GIVE_UP: Time = 2 * SECOND;

impl World {
    /// Returns whether bytes cannot travel from one host to another.
    fn is_blocked(&self, [from, to]: [usize; 2]) -> bool {
        let is_cut = self.is_cut([from, to]);
        // The host of a client is not a machine.
        let [from, to] = [self.machines.get(from), self.machines.get(to)];
        let is_separated =
            from.zip(to).is_some_and(|(from, to)| from.cannot_send || to.cannot_receive);
        let mut machines = from.into_iter().chain(to);
        is_cut || is_separated || machines.any(|machine| machine.is_off || machine.is_unplugged)
    }

    /// Draws a network latency.
    pub(crate) fn latency(&mut self) -> Time {
        let (least, most) = self.plan.latency;
        self.random.u64(least..=most)
    }

    /// Lets bytes arrive, unless the hosts are partitioned.
    pub(crate) fn arrive(&mut self, direction: Direction, position: u64, is_end: bool) {
        let hosts = self.network.wires().hosts(direction);
        if !self.is_blocked(hosts) {
            let mut wires = self.network.wires();
            if !wires.arrive(direction, position, is_end) {
                wires.fail(direction, ErrorKind::ConnectionReset);
            }
        } else if hosts.iter().all(|host| *host < self.machines.len()) {
            let (position, _) = self.network.wires().on_its_way(direction);
            self.add(self.now + GIVE_UP, Event::GiveUp { direction, position });
        }
    }

    /// Retransmits the undelivered bytes from and to a host, as TCP does after an outage.
    pub(crate) fn resend(&mut self, host: usize) {
        let mut waiting = self.network.wires().pending();
        waiting.retain(|direction| self.network.wires().hosts(*direction).contains(&host));
        for direction in waiting {
            let written = self.network.wires().written(direction);
            if let Some((position, is_end)) = written {
                let at = self.now + self.latency() + self.random.u64(..RETRANSMISSION.0);
                self.add(at, Event::Arrive { direction, position, is_end });
            }
        }
    }

    /// Plans the arrival of bytes, sometimes in two pieces. Bytes after a lost packet are late.
    pub(crate) fn send(&mut self, direction: Direction, position: u64, is_end: bool) {
        let is_lost = self.plan.loss > 0 && self.random.u32(..1_000_000) < self.plan.loss;
        let (least, most) = RETRANSMISSION;
        let again = if is_lost { self.now + self.random.u64(least..most) } else { 0 };
        let mut sent = self.network.wires().hold(direction, self.now, again);
        let is_between_servers =
            |world: &World| !world.network.wires().hosts(direction).contains(&CLIENTS);
        if self.slow_links.is_some() && is_between_servers(self) {
            sent = self.send_slowly(direction, position, sent);
        }
        // Clocks travel from the side that has accepted a connection.
        if sent > self.now && direction.from == 1 && is_between_servers(self) {
            self.clocks.note_late_packet(self.now, sent - self.now);
        }
        let mut at = sent + self.latency();
        if self.random.u8(..64) == 0 {
            let (arrived, _) = self.network.wires().on_its_way(direction);
            let position = self.random.u64(arrived..=position.max(arrived));
            self.add(at, Event::Arrive { direction, position, is_end: false });
            at += self.latency();
        }
        self.add(at, Event::Arrive { direction, position, is_end });
    }

    /// Begins a server's attempt to connect to a peer.
    pub(crate) fn dial(&mut self, DialRequest { owner, peer, address, limit }: &DialRequest) {
        let (owner, peer) = (*owner, *peer);
        let Owner::Machine(from) = self.owner(owner) else { return };
        let to = machine_at(address).filter(|to| *to < self.machines.len());
        let is_blocked =
            to.is_none_or(|to| self.is_blocked([from, to]) || self.is_blocked([to, from]));
        let is_old = to.is_some_and(|to| self.machines[to].address() != *address);
        let (at, to) = match is_blocked || is_old {
            // At an old address, either the port is closed or the host is gone.
            true if !is_blocked && self.plan.seed.is_multiple_of(2) => {
                (self.now + 2 * self.latency(), None)
            }
            true => (self.now + limit.as_nanos() as Time, None),
            false => (self.now + 2 * self.latency(), Some(address.clone())),
        };
        let process = self.machines[from].process.as_ref();
        let incarnation = process.map_or(0, |process| process.incarnation);
        self.add(at, Event::Dialed { owner, peer, to, incarnation });
    }

    /// Completes a connection attempt. An attempt does not outlive its process.
    pub(crate) fn dialed(&mut self, owner: usize, peer: usize, to: Option<&str>, incarnation: u64) {
        let from = match self.owner(owner) {
            Owner::Client(client) => return self.client_has_dialed(client),
            Owner::Machine(machine) => machine,
        };
        // The server may have stopped or moved since the attempt began.
        let listens =
            |machine: &Machine| machine.process.is_some() && Some(machine.address().as_str()) == to;
        let is_there = self.machines.iter().position(listens);
        let dialed = match is_there {
            Some(to) => {
                let [ours, theirs] = self.network.connect([from, to]);
                let address = (ip(from), 50_000).into();
                if let Some(process) = &mut self.machines[to].process {
                    process.messages.accepted.push((theirs, address));
                }
                self.wake(to);
                Ok(ours)
            }
            None if to.is_some() => Err(ErrorKind::ConnectionRefused.into()),
            None => Err(ErrorKind::TimedOut.into()),
        };
        let process = self.machines[from].process.as_mut();
        if let Some(process) = process.filter(|process| process.incarnation == incarnation) {
            process.messages.dialed.push((peer, dialed));
            self.wake(from);
        }
    }

    /// Connects a client to its server, if that is possible.
    fn client_has_dialed(&mut self, client: usize) {
        let home = self.clients[client].home;
        let machine = &mut self.machines[home];
        let is_open = machine.is_serving && !machine.is_off && !machine.is_unplugged;
        let streams = is_open.then(|| self.network.connect([CLIENTS, home]));
        let [ours, theirs] = streams.map_or([None, None], |both| both.map(Some));
        let shown = machine.around.shown(self.now);
        let server = machine.process.as_mut().and_then(Process::server);
        if let (Some(server), Some(theirs)) = (server, theirs) {
            let from = ([192, 168, 0, client as u8], 40_000).into();
            server.accept(theirs, from, machine.around.instants.at(shown));
            self.wake(home);
        }
        self.clients[client].connected(ours, self.now);
        self.plan_client(client);
    }
}
