//! The actions of the model, and the states in which they are possible.

use crate::bounds::{Bounds, Fault};
use crate::server::{BatchView, Milliseconds, TIMEOUT, View, all_servers};
use crate::world::{Health, World, local};
use quorate_core::ServerId;
use quorate_peers::forwarding::Packet;

/// What a leader does with a batch. The numbers are positions in it.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Admission {
    All,
    BusyFrom(usize),
    TransferringFrom(usize),
    GrownAt(usize),
    FullLog,
    AllButTheFirst,
}

/// An event. `packet` is a position among the packets in flight.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Action {
    Start {
        client: usize,
    },
    Poll {
        client: usize,
    },
    Resume {
        client: usize,
    },
    Deliver {
        packet: usize,
        admission: Admission,
    },
    /// The driver of the local server takes the next batch from its mailbox.
    Accept {
        admission: Admission,
    },
    Commit,
    LearnLeader,
    Reconnect,
    Wait {
        until: Milliseconds,
    },
    /// `successor` takes over with the first `kept` uncommitted requests.
    Elect {
        successor: ServerId,
        kept: usize,
        predecessor: Health,
    },
    SuspectLeader,
    Disconnect,
    Lose {
        packet: usize,
    },
    Split {
        packet: usize,
    },
    Duplicate {
        packet: usize,
    },
    FillBuffer,
    /// The local server serves several clients before it sends their packets.
    BeginTurn,
    /// That turn ends. `drops` has one bit for each packet that finds no room.
    Flush {
        drops: u8,
    },
    Delay {
        until: Milliseconds,
    },
    EvictSessions,
    RegisterMany,
    ForgetReplies,
    ConfirmIdleSessions,
    Restart,
    Stop,
    Abandon {
        client: usize,
    },
    Cancel {
        client: usize,
    },
}

impl Action {
    /// Returns whether the thread of the router performs this action, and may send a packet in it.
    fn serves_a_client(&self) -> bool {
        matches!(self, Action::Start { .. } | Action::Poll { .. } | Action::Resume { .. })
    }

    /// Returns the kind of fault that this action is, if it is one.
    pub(crate) fn fault(self) -> Option<Fault> {
        Some(match self {
            Action::Start { .. }
            | Action::Poll { .. }
            | Action::Resume { .. }
            | Action::Commit
            | Action::LearnLeader
            | Action::Reconnect
            | Action::BeginTurn
            | Action::Flush { drops: 0 }
            | Action::Wait { .. } => return None,
            Action::Deliver { admission, .. } | Action::Accept { admission } => match admission {
                Admission::All => return None,
                Admission::BusyFrom(_) => Fault::Busy,
                Admission::TransferringFrom(_) => Fault::AbortedTransfer,
                Admission::GrownAt(_) => Fault::GrownReply,
                Admission::FullLog => Fault::FullLog,
                Admission::AllButTheFirst => Fault::Gap,
            },
            Action::Elect { predecessor: Health::Running, .. } => Fault::LeaderStepsDown,
            Action::Elect { predecessor: Health::Stopped, .. } => Fault::LeaderStops,
            Action::Elect { predecessor: Health::Hung, .. } => Fault::LeaderHangs,
            Action::SuspectLeader => Fault::FalseSuspicion,
            Action::Disconnect => Fault::Disconnect,
            Action::Lose { .. } => Fault::Loss,
            Action::Split { .. } => Fault::Split,
            Action::Duplicate { .. } => Fault::Duplicate,
            Action::FillBuffer => Fault::FullBuffer,
            Action::Flush { .. } => Fault::PartialFlush,
            Action::RegisterMany => Fault::ManyRegistrations,
            Action::Delay { .. } => Fault::Delay,
            Action::EvictSessions => Fault::EvictedSessions,
            Action::ForgetReplies => Fault::ForgottenReplies,
            Action::ConfirmIdleSessions => Fault::ConfirmedByLeader,
            Action::Restart => Fault::Restart,
            Action::Stop => Fault::Stop,
            Action::Abandon { .. } => Fault::Abandon,
            Action::Cancel { .. } => Fault::Cancel,
        })
    }
}

/// Returns the possible actions. `view` is that of the local server.
pub(crate) fn enabled(bounds: &Bounds, world: &World, view: &View) -> Vec<Action> {
    let mut actions = progress(world, view);
    for (client, batches) in bounds.clients.iter().enumerate() {
        let state = &world.clients[client];
        if state.waiting.is_empty() && usize::from(state.started_batches) < batches.len() {
            actions.push(Action::Start { client });
        }
    }

    if let Some(packets) = view.unsent_packets {
        actions.retain(Action::serves_a_client);
        // Dropping all packets is the fault `FullBuffer`.
        let all = (1 << packets) - 1;
        actions.push(Action::Flush { drops: 0 });
        actions.extend((1..all).map(|drops| Action::Flush { drops }));
        return actions;
    }

    // After the end of all work, a fault could change nothing.
    if world.history.faults < bounds.max_faults && !actions.is_empty() {
        add_network_faults(bounds, world, &mut actions);
        add_server_faults(bounds, world, &mut actions);
        add_client_faults(world, view, &mut actions);
        actions.retain(|action| action.fault().is_none_or(|fault| bounds.faults.contains(&fault)));
    }
    actions
}

/// Returns the actions that continue pending work. Time passes only if there are no others.
fn progress(world: &World, view: &View) -> Vec<Action> {
    let mut actions = Vec::new();
    let mut deadlines = Vec::new();
    for (client, batch) in view.batches.into_iter().enumerate() {
        match batch {
            BatchView::Absent => {}
            BatchView::Paused => actions.push(Action::Resume { client }),
            BatchView::Running { deadline, is_woken } if is_woken || deadline <= world.time => {
                actions.push(Action::Poll { client });
            }
            BatchView::Running { deadline, .. } => deadlines.push(deadline),
        }
    }

    for packet in 0..world.packets.len() {
        actions.push(Action::Deliver { packet, admission: Admission::All });
    }
    if !world.mailbox.is_empty() {
        actions.push(Action::Accept { admission: Admission::All });
    }
    if !world.uncommitted.is_empty() {
        actions.push(Action::Commit);
    }
    if !world.is_leader_known {
        actions.push(Action::LearnLeader);
    }
    if world.disconnected.is_some() {
        actions.push(Action::Reconnect);
    }

    if actions.is_empty() {
        actions.extend(deadlines.into_iter().min().map(|until| Action::Wait { until }));
    }
    actions
}

/// Returns the ways in which a leader can refuse a part of a batch of this length.
fn refusals(bounds: &Bounds, length: usize) -> Vec<Admission> {
    let mut refusals = vec![Admission::FullLog, Admission::AllButTheFirst];
    for position in 0..length {
        refusals.extend([Admission::BusyFrom(position), Admission::TransferringFrom(position)]);
        if bounds.has_memory_limit {
            refusals.push(Admission::GrownAt(position));
        }
    }
    refusals
}

fn add_network_faults(bounds: &Bounds, world: &World, actions: &mut Vec<Action>) {
    for (packet, content) in world.packets.iter().enumerate() {
        actions.extend([Action::Lose { packet }, Action::Duplicate { packet }]);
        match &**content {
            Packet::Forward { to, requests, .. } if *to == world.leader => {
                for admission in refusals(bounds, requests.len()) {
                    actions.push(Action::Deliver { packet, admission });
                }
            }
            Packet::Results { results, .. } if results.len() > 1 => {
                actions.push(Action::Split { packet })
            }
            _ => {}
        }
    }

    if world.leader != local() && world.is_leader_known {
        actions.extend([Action::SuspectLeader, Action::FillBuffer]);
        let can_send = actions.iter().any(Action::serves_a_client);
        if can_send && bounds.faults.contains(&Fault::PartialFlush) {
            actions.push(Action::BeginTurn);
        }
        if world.disconnected.is_none() {
            actions.push(Action::Disconnect);
        }
    }
}

fn add_server_faults(bounds: &Bounds, world: &World, actions: &mut Vec<Action>) {
    if world.leader == local()
        && let Some(job) = world.mailbox.first()
    {
        for admission in refusals(bounds, job.requests.len()) {
            actions.push(Action::Accept { admission });
        }
    }

    // The local server has its own ways to stop, because its clients end with it.
    let fates: &[Health] = if world.leader == local() {
        &[Health::Running]
    } else {
        &[Health::Running, Health::Stopped, Health::Hung]
    };
    for successor in all_servers().into_iter().filter(|server| *server != world.leader) {
        for kept in 0..=world.uncommitted.len() {
            actions.extend(fates.iter().map(|&predecessor| Action::Elect {
                successor,
                kept,
                predecessor,
            }));
        }
    }
    actions.extend([Action::EvictSessions, Action::RegisterMany, Action::ForgetReplies]);
    if world.machine.unconfirmed().next().is_some() {
        actions.push(Action::ConfirmIdleSessions);
    }
    actions.extend([Action::Restart, Action::Stop]);
}

fn add_client_faults(world: &World, view: &View, actions: &mut Vec<Action>) {
    for (client, batch) in view.batches.into_iter().enumerate() {
        match batch {
            BatchView::Absent => continue,
            BatchView::Paused => actions.push(Action::Abandon { client }),
            BatchView::Running { deadline, .. } => {
                // A delay lasts until the next retry, or until the request expires.
                for until in [deadline, world.clients[client].since + TIMEOUT] {
                    if until > world.time {
                        actions.push(Action::Delay { until });
                    }
                }
            }
        }
        actions.push(Action::Cancel { client });
    }
}
