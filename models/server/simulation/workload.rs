//! Everything that uses the cluster: clients, an operator, bursts of requests, and crowds.
//!
//! The workload sends requests, and records their results. This file decides when each client acts.

pub(crate) mod bursts;
pub(crate) mod caller;
pub(crate) mod client;
pub(crate) mod crowds;
pub(crate) mod history;
pub(crate) mod operator;
pub(crate) mod recorder;
pub(crate) mod sessions;

use crate::address::CLIENTS;
use crate::time::{SECOND, Time};
use crate::world::network::SimulatedSockets;
use crate::world::process::Process;
use crate::world::{Event, World};
use client::{Client, Connection, UNREAD};
use history::{Call, Recorder};
use operator::SimulatedOperator;
use std::ops::Range;

/// The number of unanswered commands at which a client sends no more.
const MAX_PENDING: usize = 8;

/// A client stops reading at one in this many of its turns.
const SILENCE_RARITY: u16 = 2_000;

/// A client leaves in the middle of a command at one in this many of its turns.
const BREAK_RARITY: u8 = 200;

/// The length of the large value. A slow link takes longer for it than any election timeout.
pub(crate) const LARGE: usize = 500_000;

/// The number of keys that are compared with one request.
pub(crate) const KEYS_PER_CHECK: usize = 50;

/// The clients and the operator of a run.
pub(crate) struct Workload {
    pub(crate) clients: Vec<Client>,
    pub(crate) recorder: Recorder,
    pub(crate) operator: SimulatedOperator,
    /// Whether clients send random requests.
    pub(crate) has_load: bool,
}

/// What a client that reads nothing finds at the end of its wait.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Silence {
    /// A disturbance of its server has ended the wait early.
    Interrupted,
    /// Its server has a fault, so it does not look at the connection.
    DuringFault,
    /// The server has closed the connection, or holds no replies for it.
    Released,
    /// The server still holds replies.
    Kept,
}

impl Workload {
    pub(crate) fn new(world: &World) -> Workload {
        let plan = &world.plan;
        let pause = SECOND * plan.clients as u64 / u64::from(plan.rate.max(1));
        let client = |number: usize| {
            let sockets = SimulatedSockets { network: world.network.clone(), owner: number };
            let random = fastrand::Rng::with_seed(plan.seed ^ ((number as u64 + 1) << 20));
            Client::new(number as u64, number % plan.servers, sockets, random, pause)
        };

        let mut recorder = Recorder::for_plan(plan);
        recorder.races.has_small_transactions = world.thresholds.budget.is_some();

        Workload {
            clients: (0..plan.clients).map(client).collect(),
            recorder,
            operator: SimulatedOperator::new(plan.seed),
            has_load: true,
        }
    }

    /// Returns whether each request has its reply.
    pub(crate) fn is_answered(&self) -> bool {
        self.clients.iter().all(|client| client.pending.is_empty())
    }

    /// Adds the event at which a client acts again.
    pub(crate) fn plan_client(&mut self, world: &mut World, client: usize) {
        let at = self.clients[client].next_at.max(world.now);
        if std::mem::replace(&mut self.clients[client].planned_at, at) != at {
            world.add(at, Event::Client { client });
        }
    }

    /// Lets a client connect or send.
    pub(crate) fn act(&mut self, world: &mut World, number: usize) {
        let client = &mut self.clients[number];
        if !self.has_load || client.next_at > world.now {
            return;
        }

        match client.connection {
            Connection::None => {
                client.connection = Connection::Dialing;
                client.waits_since.get_or_insert(world.now);
                let at = world.now + 2 * world.latency();
                world.add(at, Event::Dialed { owner: number, peer: 0, to: None, incarnation: 0 });
            }
            Connection::Dialing => {}
            Connection::Open(_) if client.silent_since.is_some() => {
                client.next_at = world.now + SECOND
            }
            Connection::Open(_) => self.use_connection(world, number),
        }
        self.plan_client(world, number);
    }

    /// Lets a client send, or misbehave in the fault phase.
    fn use_connection(&mut self, world: &mut World, number: usize) {
        let may_misbehave = world.now < world.plan.end();
        if may_misbehave && self.falls_silent(world, number) {
            let length = world.thresholds.unread_reply_length();
            return self.clients[number].stop_reading(length, world.now);
        }

        let client = &mut self.clients[number];
        if may_misbehave && client.random.u8(..BREAK_RARITY) == 0 {
            return client.break_off(world.now, &mut self.recorder);
        }

        if client.pending.len() < MAX_PENDING {
            client.send(world.now, &mut self.recorder);
            self.hasten_reader(world);
        } else {
            client.next_at = world.now + SECOND / 20;
        }
    }

    /// Draws whether a client stops reading at this turn.
    fn falls_silent(&mut self, world: &World, number: usize) -> bool {
        let client = &mut self.clients[number];
        if !client.pending.is_empty() || client.random.u16(..SILENCE_RARITY) != 0 {
            return false;
        }
        let home = client.home;
        self.has_room_for_silent_client(world, home)
    }

    /// Returns whether a server can still serve all requests if one more of its clients falls silent.
    pub(crate) fn has_room_for_silent_client(&self, world: &World, home: usize) -> bool {
        let is_silent = |client: &&Client| client.home == home && client.silent_since.is_some();
        self.clients.iter().filter(is_silent).count() < world.thresholds.most_silent_clients()
    }

    /// Brings the next request of an idle client forward, if a race needs a reader. At the usual
    /// rates, the write of the race would otherwise be applied long before the reads arrive.
    fn hasten_reader(&mut self, world: &mut World) {
        let may_join = |(number, client): &(usize, &Client)| {
            self.recorder.races.awaits(*number as u64) && client.is_between_requests()
        };
        let candidates = self.clients.iter().enumerate().filter(may_join);
        let Some((number, _)) = candidates.min_by_key(|(_, client)| client.next_at) else { return };

        // A write takes one sync longer than a read. The delays of the two readers add up.
        let client = &mut self.clients[number];
        let delay = client.random.u64(..=world.plan.sync.most / 2);
        client.next_at = client.next_at.min(world.now + delay);
        self.plan_client(world, number);
    }

    /// Connects a client to its server, if that is possible.
    pub(crate) fn client_has_dialed(&mut self, world: &mut World, client: usize) {
        let home = self.clients[client].home;
        let machine = &mut world.machines[home];
        let is_open = machine.is_serving && !machine.is_off && !machine.is_unplugged;
        let streams = is_open.then(|| world.network.connect([CLIENTS, home]));
        let [ours, theirs] = streams.map_or([None, None], |both| both.map(Some));
        let shown = machine.around.shown(world.now);
        let server = machine.process.as_mut().and_then(Process::server_mut);
        if let (Some(server), Some(theirs)) = (server, theirs) {
            let from = ([192, 168, 0, client as u8], 40_000).into();
            server.accept(theirs, from, machine.around.instants.at(shown));
            world.wake(home);
        }
        self.clients[client].connected(ours, world.now);
        self.plan_client(world, client);
    }

    /// Connects the clients of a server to others.
    pub(crate) fn move_clients(&mut self, world: &mut World, from: usize) {
        let is_there = |machine: &usize| !world.machines[*machine].is_gone && *machine != from;
        let places: Vec<usize> = world.places.iter().copied().filter(is_there).collect();
        for (number, client) in self.clients.iter_mut().enumerate() {
            if client.home == from && !places.is_empty() {
                // A connection attempt continues with the next server.
                if client.is_connected() {
                    client.leave(world.now, &mut self.recorder);
                }
                client.home = places[number % places.len()];
                // The new server has promised nothing for the time before.
                client.waits_since = client.waits_since.and(Some(world.now));
            }
        }
        (0..self.clients.len()).for_each(|client| self.plan_client(world, client));
    }

    /// Lets a silent client look at its connection once its wait is over. It leaves a second later.
    pub(crate) fn end_silence(&mut self, world: &World, number: usize) -> Option<Silence> {
        let client = &mut self.clients[number];
        let since = client.silent_since?;
        if world.disturbances.of(client.home).disturbed_at >= since {
            client.leave(world.now, &mut self.recorder);
            return Some(Silence::Interrupted);
        }
        if world.now < since + UNREAD {
            return None;
        }

        let silence = if world.machines[client.home].fault.is_some() {
            Silence::DuringFault
        } else if client.is_kept() {
            Silence::Kept
        } else {
            Silence::Released
        };
        if world.now > since + UNREAD + SECOND {
            client.leave(world.now, &mut self.recorder);
        }
        Some(silence)
    }

    /// Lets all clients act now. The silent ones connect again.
    pub(crate) fn wake_clients(&mut self, world: &mut World) {
        for number in 0..self.clients.len() {
            let client = &mut self.clients[number];
            if client.silent_since.is_some() {
                client.leave(world.now, &mut self.recorder);
            }
            client.next_at = world.now;
            self.plan_client(world, number);
        }
    }

    /// Lets a client of a machine write a large value, if one is connected.
    pub(crate) fn write_large_value(&mut self, world: &World, home: usize) {
        let can_write = |client: &&mut Client| {
            client.home == home && client.is_connected() && client.silent_since.is_none()
        };
        let Some(writer) = self.clients.iter_mut().find(can_write) else { return };

        let value = world.now.to_string() + &"-".repeat(LARGE.min(world.plan.longest_value()));
        // The value expires, so that snapshots stay small.
        let words = ["SET".into(), "large".into(), value, "PX".into(), "1".into()];
        writer.request(Call::LargeWrite, &words, world.now);
        writer.flush();
    }

    /// Spreads the reads of some acknowledged writes over the connected clients.
    pub(crate) fn request_acknowledged_writes(&mut self, world: &World, keys: Range<usize>) {
        let is_open = |client: &usize| self.clients[*client].is_connected();
        let open: Vec<usize> = (0..self.clients.len()).filter(is_open).collect();
        let end = keys.end;
        for (from, client) in keys.step_by(KEYS_PER_CHECK).zip(open.iter().cycle()) {
            let (call, words) = self.recorder.check_call(from, KEYS_PER_CHECK.min(end - from));
            self.clients[*client].request(call, &words, world.now);
            self.clients[*client].flush();
        }
    }

    /// Closes the connections of all clients.
    pub(crate) fn disconnect_clients(&mut self, now: Time) {
        for client in &mut self.clients {
            client.leave(now, &mut self.recorder);
        }
    }
}
