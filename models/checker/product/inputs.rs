//! The inputs of a server, and the actions for which they stand.
//!
//! An input is a small number, so that a set of inputs is a short set of bits. The *own* inputs come
//! first. Each stands for all actions of one kind, such as the crashes that keep different writes.
//! The messages follow, in the order in which the states with one view have met them.

use super::halt::Halt;
use super::names::{Id, Names, Renaming, Table, item_of};
use crate::fast::{MAX_MESSAGES, place_of};
use crate::model::assumptions::Scope;
use crate::{Bounds, BudgetUse};
use fixedbitset::FixedBitSet;
use quorate_cluster::{Action, ActionKind, Choices, Cluster, Envelope, Server, Setup};
use quorate_core::RequestId;
use quorate_specification::assumptions::leader_inputs;
use rustc_hash::FxHashMap;
use std::iter;

/// The kinds of actions that need nothing but their server.
const OF_A_SERVER: [ActionKind; 8] = [
    ActionKind::ElectionTimeout,
    ActionKind::HeartbeatTimeout,
    ActionKind::Sync,
    ActionKind::Crash,
    ActionKind::Compact,
    ActionKind::Wipe,
    ActionKind::Change,
    ActionKind::Transfer,
];

/// The kinds that also need the id of the next request.
const OF_A_CLIENT: [ActionKind; 2] = [ActionKind::Propose, ActionKind::Read];

/// The kinds that the search covers by delivering each sent message at any time, and any number of times.
const OF_THE_NETWORK: [ActionKind; 5] = [
    ActionKind::Deliver,
    ActionKind::Duplicate,
    ActionKind::Drop,
    ActionKind::Cut,
    ActionKind::Heal,
];

/// Returns whether the search has inputs for each kind of action that these bounds allow.
pub(super) fn knows_all_actions(bounds: &Bounds) -> bool {
    let known = [&OF_A_SERVER[..], &OF_A_CLIENT, &OF_THE_NETWORK].concat();
    let choices = bounds.choices(&BudgetUse::default());
    ActionKind::all().all(|kind| known.contains(&kind) || !choices.offers(kind))
}

/// An input that is no message.
struct OwnInput {
    kind: ActionKind,
    /// The number of earlier requests, if it is a request.
    issued: Option<u64>,
    /// The choices of the bounds, with this kind alone.
    choices: Choices,
}

/// The messages that the states with one view have met.
#[derive(Default)]
struct Inbox {
    messages: Vec<Id>,
    positions: FxHashMap<Id, u32>,
}

/// All inputs and actions that a search has met.
pub(super) struct Inputs {
    setup: Setup,
    own: Vec<OwnInput>,
    /// A message has the id of its delivery.
    actions: Table<Action>,
    by_view: Vec<Inbox>,
    /// Lists the actions of servers. Only its number of requests changes.
    cluster: Cluster,
}

impl Inputs {
    pub(super) fn new(scope: &Scope, names: &Names) -> Inputs {
        let bounds = &scope.bounds;
        let all = bounds.choices(&BudgetUse::default());
        let input = |kind, issued| {
            let mut choices = all;
            ActionKind::all().for_each(|other| choices.offer(other, other == kind));
            OwnInput { kind, issued, choices }
        };

        let mut own = Vec::from(OF_A_SERVER.map(|kind| input(kind, None)));
        for issued in 0..bounds.commands + bounds.reads {
            own.extend(OF_A_CLIENT.map(|kind| input(kind, Some(issued))));
        }

        let setup = scope.initial.setup;
        let cluster = Cluster::new(&setup);
        Inputs { setup, own, actions: Table::new(names), by_view: Vec::new(), cluster }
    }

    /// Returns the own inputs that some choices allow after so many requests.
    pub(super) fn own(&self, choices: &Choices, issued: u64) -> FixedBitSet {
        let mut offered = FixedBitSet::with_capacity(self.own.len());
        for (number, input) in self.own.iter().enumerate() {
            offered.set(
                number,
                choices.offers(input.kind) && input.issued.is_none_or(|n| n == issued),
            );
        }
        offered
    }

    /// Returns the input that gives a message to the states with a view.
    pub(super) fn of_message(&mut self, view: Id, message: Id) -> usize {
        let Inbox { messages, positions } = item_of(&mut self.by_view, view);
        let position = *positions.entry(message).or_insert_with(|| {
            messages.push(message);
            messages.len() as u32 - 1
        });
        self.own.len() + position as usize
    }

    /// Returns the message of an input, unless that is an own one.
    pub(super) fn message_of(&self, view: Id, input: usize) -> Option<Id> {
        let position = input.checked_sub(self.own.len())?;
        Some(self.by_view[view as usize].messages[position])
    }

    /// Returns the actions of a server for which an own input stands. It includes those that are meant
    /// for a leader, because an edited core may do more than refuse them.
    pub(super) fn own_actions(&mut self, names: &Names, input: usize, server: &Server) -> Vec<Id> {
        let OwnInput { kind, issued, choices } = &self.own[input];
        self.cluster.clients.issued = issued.unwrap_or(0);
        let request: RequestId = self.cluster.next_request();

        let mut actions = leader_inputs(&self.setup, choices, &server.state, iter::once(request));
        self.cluster.add_server_actions(*kind, server, choices, &mut actions);
        actions.iter().map(|action| self.actions.id(names, action)).collect()
    }

    /// Returns the id of a message.
    pub(super) fn message(&mut self, names: &Names, envelope: &Envelope) -> Id {
        self.actions.id(names, &Action::Deliver(envelope.clone()))
    }

    /// Fails if there are more messages than the exact search of a suspicion could number. The other
    /// actions count too, but are few.
    pub(super) const fn must_have_room(&self) -> Result<(), Halt> {
        if self.actions.len() > MAX_MESSAGES { Err(Halt::TooLarge) } else { Ok(()) }
    }

    pub(super) fn action(&self, action: Id) -> &Action {
        self.actions.get(action)
    }

    /// Renames an action or a message.
    pub(super) fn rename(&self, action: Id, renaming: Renaming) -> Id {
        self.actions.rename(action, renaming)
    }

    /// Returns the place of the receiver of a message.
    pub(super) fn receiver(&self, message: Id) -> usize {
        place_of(self.actions.get(message).server().expect("a message has a receiver"))
    }
}
