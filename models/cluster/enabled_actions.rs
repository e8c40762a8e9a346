//! Lists the actions that are enabled in a state.

use crate::{Action, ActionKind, Changes, Cluster, NetworkKind, Server, Snapshots};
use core::ops::RangeInclusive;
use quorate_core::{Role, ServerId, Successor};

/// The actions that a check or simulation uses. It can switch off kinds of actions, but never add
/// impossible ones.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Choices {
    /// For each kind of action, in the order of declaration, whether it is used.
    kinds: [bool; ActionKind::COUNT],
    /// How many pending writes become durable at once.
    pub sync: SyncGranularity,
    /// When servers take snapshots.
    pub snapshots: Snapshots,
    /// Whether the election timer of a leader expires.
    pub leader_timeouts: bool,
    /// Whether clients also send requests to servers that do not lead.
    pub ask_anyone: bool,
    /// The membership changes that operators request from a leader.
    pub changes: Changes,
}

/// How many pending writes become durable at once.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum SyncGranularity {
    /// All of them.
    WholeQueue,
    /// The oldest one.
    OneWrite,
    /// Any number, from the oldest one to all of them.
    AnyPrefix,
    /// All of them, before any other action.
    Immediate,
}

impl SyncGranularity {
    /// All granularities.
    pub const ALL: [SyncGranularity; 4] = [
        SyncGranularity::WholeQueue,
        SyncGranularity::OneWrite,
        SyncGranularity::AnyPrefix,
        SyncGranularity::Immediate,
    ];

    /// Returns the numbers of writes that can become durable at once.
    pub const fn counts(self, pending_writes: usize) -> RangeInclusive<usize> {
        // Without pending writes, each range is the empty `1..=0`.
        match self {
            SyncGranularity::WholeQueue | SyncGranularity::Immediate => {
                (if pending_writes == 0 { 1 } else { pending_writes })..=pending_writes
            }
            SyncGranularity::OneWrite => 1..=(if pending_writes == 0 { 0 } else { 1 }),
            SyncGranularity::AnyPrefix => 1..=pending_writes,
        }
    }
}

impl Choices {
    /// Returns all actions except those that lose durable data, such as `wipe`.
    pub fn all() -> Choices {
        let mut choices = Choices {
            kinds: [true; ActionKind::COUNT],
            sync: SyncGranularity::AnyPrefix,
            snapshots: Snapshots::AnyTime,
            leader_timeouts: true,
            ask_anyone: true,
            changes: Changes::Operators,
        };
        for kind in ActionKind::all() {
            choices.offer(kind, !kind.loses_durable_data());
        }
        choices
    }

    /// Returns the actions of one kind.
    pub fn only(kind: ActionKind) -> Choices {
        let mut choices = Choices { kinds: [false; ActionKind::COUNT], ..Choices::all() };
        choices.offer(kind, true);
        choices
    }

    /// Switches a kind of action on or off.
    pub const fn offer(&mut self, kind: ActionKind, offered: bool) {
        self.kinds[kind as usize] = offered;
    }

    /// Returns whether actions of this kind are used.
    pub const fn offers(&self, kind: ActionKind) -> bool {
        self.kinds[kind as usize]
    }
}

/// The kinds that come first among the actions of a server: its timers, and then its disk. The others
/// follow in the order of declaration. The order decides which of the shortest runs a search prints.
const FIRST: [ActionKind; 6] = [
    ActionKind::ElectionTimeout,
    ActionKind::HeartbeatTimeout,
    ActionKind::Sync,
    ActionKind::Crash,
    ActionKind::Compact,
    ActionKind::Wipe,
];

impl Server {
    /// Returns the sync or snapshot that must come before any other action.
    #[doc(hidden)]
    pub fn due_action(&self, sync: SyncGranularity, snapshots: Snapshots) -> Option<Action> {
        self.due_sync(sync).or_else(|| self.due_snapshot(snapshots))
    }

    /// Returns the sync that must come first, if writes finish immediately and one is pending.
    fn due_sync(&self, sync: SyncGranularity) -> Option<Action> {
        let count = self.disk.pending_writes.len();
        let is_due = sync == SyncGranularity::Immediate && count > 0;
        is_due.then_some(Action::Sync { server: self.state.id, count })
    }
}

impl Cluster {
    /// Returns the sync or snapshot that must come before any other action.
    pub fn due_action(&self, sync: SyncGranularity, snapshots: Snapshots) -> Option<Action> {
        let due_sync = self.servers.iter().find_map(|server| server.due_sync(sync));
        due_sync.or_else(|| self.servers.iter().find_map(|server| server.due_snapshot(snapshots)))
    }

    /// Adds every possible action that is among `choices` to `out`. The order depends only on the
    /// state.
    pub fn enabled_actions(&self, choices: &Choices, out: &mut Vec<Action>) {
        if let Some(due) = self.due_action(choices.sync, choices.snapshots) {
            out.push(due);
            return;
        }

        for server in &self.servers {
            let is_offered = |kind: &ActionKind| choices.offers(*kind);
            let others = ActionKind::all().filter(is_offered).filter(|kind| !FIRST.contains(kind));
            for kind in FIRST.into_iter().filter(is_offered).chain(others) {
                self.add_server_actions(kind, server, choices, out);
            }
        }
        self.add_network_actions(choices, out);
    }

    /// Adds the actions of one kind that are possible at a server. Of the cluster, it reads only the
    /// ids of the servers and of the next request.
    #[doc(hidden)]
    pub fn add_server_actions(
        &self,
        kind: ActionKind,
        server: &Server,
        choices: &Choices,
        out: &mut Vec<Action>,
    ) {
        let id = server.state.id;
        let pending_writes = server.disk.pending_writes.len();
        let is_leader = matches!(server.state.role, Role::Leader(_));
        let is_asked = is_leader || choices.ask_anyone;

        match kind {
            // Timers.
            ActionKind::ElectionTimeout if is_leader && !choices.leader_timeouts => {}
            ActionKind::ElectionTimeout => out.push(Action::ElectionTimeout(id)),
            ActionKind::HeartbeatTimeout if !is_leader => {}
            ActionKind::HeartbeatTimeout => out.push(Action::HeartbeatTimeout(id)),

            // The disk and its faults.
            ActionKind::Sync => {
                let counts = choices.sync.counts(pending_writes);
                out.extend(counts.map(|count| Action::Sync { server: id, count }));
            }
            ActionKind::Crash => {
                out.extend((0..=pending_writes).map(|keep| Action::Crash { server: id, keep }));
            }
            ActionKind::Compact if choices.snapshots != Snapshots::AnyTime => {}
            ActionKind::Compact => {
                let index = server.next_snapshot();
                out.extend(index.map(|index| Action::Compact { server: id, index }));
            }
            ActionKind::Wipe => out.push(Action::Wipe(id)),

            // Clients.
            ActionKind::Propose | ActionKind::Read if !is_asked => {}
            ActionKind::Propose => {
                out.push(Action::Propose { server: id, requests: vec![self.next_request()] });
            }
            ActionKind::Read => out.push(Action::Read { server: id, request: self.next_request() }),

            // Operators.
            ActionKind::Change | ActionKind::Transfer if !is_leader => {}
            ActionKind::Change => {
                let all: Vec<ServerId> = self.servers.iter().map(|other| other.state.id).collect();
                let next = choices.changes.after(server.state.configuration(), &all);
                out.extend(next.into_iter().map(|next| Action::Change { server: id, next }));
            }
            ActionKind::Transfer => {
                let peers = server.state.configuration().peers_of(id).map(Successor::Server);
                out.extend(peers.map(|successor| Action::Transfer { server: id, successor }));
            }

            // `add_network_actions` adds these.
            ActionKind::Deliver
            | ActionKind::Duplicate
            | ActionKind::Drop
            | ActionKind::Cut
            | ActionKind::Heal => {}
        }
    }

    fn add_network_actions(&self, choices: &Choices, out: &mut Vec<Action>) {
        let offers = |kind| choices.offers(kind);
        let is_faulty = self.network.kind == NetworkKind::Faulty;

        if offers(ActionKind::Deliver) {
            out.extend(self.network.arriving().cloned().map(Action::Deliver));
        }
        // In a network of facts, a delivered message stays, so delivery includes duplication.
        if offers(ActionKind::Duplicate) && self.network.kind != NetworkKind::Facts {
            out.extend(self.network.arriving().cloned().map(Action::Duplicate));
        }

        // The other networks need no faults: a lost message is one that is never delivered.
        if offers(ActionKind::Drop) && is_faulty {
            out.extend(self.network.in_flight.keys().cloned().map(Action::Drop));
        }
        if offers(ActionKind::Cut) && is_faulty {
            let ids = || self.servers.iter().map(|server| server.state.id);
            for from in ids() {
                let others = ids().filter(|to| *to != from);
                let uncut = others.filter(|to| !self.network.cuts.contains(&(from, *to)));
                out.extend(uncut.map(|to| Action::Cut { from, to }));
            }
        }
        if offers(ActionKind::Heal) && is_faulty && !self.network.cuts.is_empty() {
            out.push(Action::Heal);
        }
    }
}
