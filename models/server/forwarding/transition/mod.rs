//! Performs an action, and checks the promises.
//!
//! `clients` has the actions of clients and judges their results. `log` has those of leaders.

mod clients;
mod log;

use crate::actions::{Action, Admission};
use crate::bounds::{Bounds, Fault};
use crate::journal::{Batch, Command, UNRECORDED, WirePacket};
use crate::promises::Promise;
use crate::server::{Boot, Input, Milliseconds, View, all_servers};
use crate::steps::{Step, Steps};
use crate::world::{Client, Health, Severity, Shared, World, local};
use quorate_core::ServerId;
use quorate_peers::PeerMessage;
use quorate_peers::forwarding::Packet;
use std::sync::Arc;

/// The longest delay that must not make a request fail.
const SHORT_DELAY: Milliseconds = 100;

/// A world in the middle of an action.
struct Transition<'a> {
    bounds: &'a Bounds,
    steps: &'a mut Steps,
    world: World,
}

/// Returns the first state.
pub(crate) fn initial(bounds: &Bounds, steps: &mut Steps) -> World {
    let has_memory_limit = bounds.has_memory_limit;
    let servers = all_servers().map(|id| steps.boot(Boot { id, incarnation: 0, has_memory_limit }));
    let mut transition = Transition { bounds, steps, world: World::new(servers) };

    transition.apply(Command::RegisterClient);
    if bounds.has_session {
        transition.register_router();
    }
    let leader = if bounds.starts_as_leader { local() } else { all_servers()[1] };
    transition.world.leader = leader;
    transition.tell(Input::Leader(Some(leader)));
    transition.world
}

/// Returns the state after an action.
pub(crate) fn next(bounds: &Bounds, steps: &mut Steps, world: &World, action: Action) -> World {
    let mut transition = Transition { bounds, steps, world: world.clone() };
    transition.note_fault(action);
    transition.perform(action);
    transition.settle_packets();
    transition.check_journal();
    transition.check_resources();
    transition.world
}

impl Transition<'_> {
    /// Lets the router of a leading local server register its session, by a write of no client.
    fn register_router(&mut self) {
        self.tell(Input::Leader(Some(local())));
        let batch = Batch::Writes(vec![Command::Always(UNRECORDED)]);
        self.tell(Input::Start { client: 0, batch, allowance: None });
        while let Some(job) = self.world.mailbox.pop() {
            self.accept(local(), &job, Admission::All);
            self.commit();
            self.tell(Input::Poll(0));
        }
        self.world.history.attempts = 0;
    }

    fn note_fault(&mut self, action: Action) {
        let Some(fault) = action.fault() else { return };
        let is_short =
            matches!(action, Action::Delay { until } if until <= self.world.time + SHORT_DELAY);
        let history = &mut self.world.history;
        let severity = match fault {
            Fault::LeaderStepsDown
            | Fault::LeaderStops
            | Fault::LeaderHangs
            | Fault::FalseSuspicion
            | Fault::AbortedTransfer
            | Fault::GrownReply
            | Fault::Disconnect
            | Fault::Split
            | Fault::Restart
            | Fault::Cancel
            | Fault::ManyRegistrations
            | Fault::Duplicate => Severity::Delays,
            Fault::Delay if is_short => Severity::Delays,
            Fault::Loss | Fault::PartialFlush if history.severity == Severity::Delays => {
                Severity::OneLoss
            }
            Fault::Loss
            | Fault::PartialFlush
            | Fault::Delay
            | Fault::Busy
            | Fault::FullLog
            | Fault::FullBuffer
            | Fault::EvictedSessions
            | Fault::ForgottenReplies
            | Fault::ConfirmedByLeader
            | Fault::Stop
            | Fault::Abandon
            | Fault::Gap => Severity::Errors,
        };

        history.faults += 1;
        history.severity = history.severity.max(severity);
        history.has_failures |= fault != Fault::Delay;
    }

    fn perform(&mut self, action: Action) {
        match action {
            Action::Start { client } => self.start(client),
            Action::Poll { client } => self.collect(client, Input::Poll(client)),
            Action::Abandon { client } => self.collect(client, Input::Abandon(client)),
            Action::Resume { client } => {
                self.world.clients[client].since = self.world.time;
                self.tell(Input::Resume(client));
            }
            Action::Cancel { client } => {
                self.world.clients[client].end_batch();
                self.tell(Input::Cancel(client));
            }

            Action::Deliver { packet, admission } => self.deliver(packet, admission),
            Action::Lose { packet } => drop(self.world.packets.remove(packet)),
            Action::Duplicate { packet } => {
                self.world.packets.push(self.world.packets[packet].clone())
            }
            Action::Split { packet } => {
                let (first, second) =
                    self.world.packets.remove(packet).split().expect("two results");
                self.world.packets.extend([first, second].map(Shared::new));
            }
            Action::FillBuffer => self.tell(Input::FillBuffer),
            Action::BeginTurn => self.tell(Input::BeginTurn),
            Action::Flush { drops } => self.tell(Input::Flush { drops }),
            Action::Disconnect => {
                self.world.disconnected = Some(self.world.leader);
                self.tell(Input::Disconnect(self.world.leader));
            }
            Action::Reconnect => {
                let peer = self.world.disconnected.take().expect("a lost connection");
                self.tell(Input::Reconnect(peer));
            }

            Action::Accept { admission } => {
                let job = self.world.mailbox.remove(0);
                self.accept(local(), &job, admission);
            }
            Action::Commit => self.commit(),
            Action::Elect { successor, kept, predecessor } => {
                self.elect(successor, kept, predecessor)
            }
            Action::EvictSessions => self.evict_sessions(),
            Action::RegisterMany => self.register_many(),
            Action::ForgetReplies => self.forget_replies(),
            Action::ConfirmIdleSessions => self.confirm_idle_sessions(),

            Action::LearnLeader => {
                self.world.is_leader_known = true;
                self.tell(Input::Leader(Some(self.world.leader)));
            }
            Action::SuspectLeader => {
                self.world.is_leader_known = false;
                self.tell(Input::Leader(None));
            }
            Action::Wait { until } | Action::Delay { until } => {
                self.world.time = until;
                self.tell(Input::Time(until));
            }
            Action::Stop => self.tell(Input::Stop),
            Action::Restart => self.restart(),
        }
    }

    /// Gives an input to the local server.
    fn tell(&mut self, input: Input) {
        self.step(local(), input);
    }

    /// Gives an input to a server, and sends what it submits.
    fn step(&mut self, server: ServerId, input: Input) -> Arc<Step> {
        let step = self.steps.step(self.world.server(server).state, input);
        self.world.server_mut(server).state = step.state;

        for packet in &step.output.packets {
            if let Packet::Forward { batch, .. } = packet {
                // The high bits of the number carry the allowance.
                let number = batch.number as u8;
                self.require(Promise::FreshNumbers, number >= self.world.history.next_batch);
                self.world.history.next_batch = number + 1;
                self.world.history.attempts += 1;
            }
            self.world.packets.push(Shared::new(packet.clone()));
        }
        if server == local()
            && let Some(job) = &step.output.job
        {
            self.world.history.attempts += 1;
            self.world.mailbox.push(Shared::new(job.clone()));
        }
        step
    }

    fn view(&self, server: ServerId) -> View {
        self.steps.view(self.world.server(server).state)
    }

    fn require(&mut self, promise: Promise, holds: bool) {
        if !holds {
            self.world.history.broken.get_or_insert(promise);
        }
    }

    fn deliver(&mut self, position: usize, admission: Admission) {
        let packet = self.world.packets.remove(position);
        let receiver = packet.receiver();
        let step = self.step(receiver, Input::Packet(WirePacket::clone(&packet)));
        if let Some(job) = &step.output.job {
            self.accept(receiver, job, admission);
        }
        if let Packet::Results { results, .. } = &*packet {
            self.check_arrival(results);
        }
    }

    /// Replaces a server by one that has just started.
    fn boot(&mut self, id: ServerId, incarnation: u8) {
        let boot = Boot { id, incarnation, has_memory_limit: self.bounds.has_memory_limit };
        self.world.server_mut(id).state = self.steps.boot(boot);
    }

    fn restart(&mut self) {
        let world = &mut self.world;
        world.incarnation += 1;
        world.is_leader_known = false;
        world.disconnected = None;
        world.clients.iter_mut().for_each(Client::end_batch);
        world.mailbox.clear();
        world.history.next_batch = 0;
        if world.leader == local() {
            world.uncommitted.iter_mut().for_each(|entry| entry.ticket = None);
        }

        self.boot(local(), self.world.incarnation);
        self.tell(Input::Time(self.world.time));
    }

    /// Ends the packets whose time of arrival cannot matter, which saves most states.
    fn settle_packets(&mut self) {
        let mut position = 0;
        while let Some(packet) = self.world.packets.get(position).cloned() {
            if self.world.server(packet.receiver()).health == Health::Hung {
                self.world.packets.remove(position);
            } else if self.may_arrive_at_once(&packet) {
                self.deliver(position, Admission::All);
            } else {
                position += 1;
            }
        }
        self.world.packets.sort_by_key(|packet| packet.hash);
    }

    fn may_arrive_at_once(&mut self, packet: &WirePacket) -> bool {
        let world = &self.world;
        match packet {
            // Without a further election, the receiver refuses the batch whenever it arrives.
            Packet::Forward { to, .. } => {
                world.history.faults == self.bounds.max_faults && *to != world.leader
            }
            // The receiver ignores these results, and by `FreshNumbers` it always will.
            Packet::Results { batch, .. } if batch.incarnation == u64::from(world.incarnation) => {
                let state = world.server(local()).state;
                self.steps.step(state, Input::Packet(packet.clone())).state == state
            }
            Packet::Results { .. } | Packet::Protocol(_) => false,
        }
    }

    fn check_journal(&mut self) {
        let journal = self.world.journal().to_vec();
        for (position, write) in journal.iter().enumerate() {
            let earlier = &journal[..position];
            let is_first = self.bounds.clients.iter().flatten().any(|batch| batch.start == *write);
            let is_denied = self.world.history.denied & (1 << write) != 0;
            self.require(Promise::AtMostOnce, !earlier.contains(write));
            self.require(Promise::PipelineOrder, is_first || earlier.contains(&(write - 1)));
            self.require(Promise::NoEffectStaysTrue, !is_denied);
        }
    }

    fn check_resources(&mut self) {
        let history = &self.world.history;
        let max_attempts = self.bounds.max_attempts(history.faults);
        self.require(Promise::BoundedAttempts, usize::from(history.attempts) <= max_attempts);

        for server in all_servers() {
            let has_work = if server == local() {
                self.world.has_waiting_client()
            } else {
                server == self.world.leader && !self.world.uncommitted.is_empty()
            };
            self.require(Promise::NoLeak, has_work || self.view(server).is_idle);
        }
    }
}
