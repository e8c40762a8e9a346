//! The network between the servers.

use crate::{Action, Envelope};
use quorate_core::ServerId;
use std::collections::{BTreeMap, BTreeSet};

/// The behaviour of a network.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum NetworkKind {
    /// A set that only grows. A delivered message stays and can arrive again. So loss, duplication,
    /// delay and reordering need no actions of their own.
    Facts,
    /// A set from which a delivery removes the message. Equal messages in flight count as one, so
    /// this kind has fewer behaviours than [`NetworkKind::Facts`].
    InFlight,
    /// A multiset, with actions for loss, duplication and one-way cuts. Scenarios and simulations
    /// use it.
    Faulty,
}

impl NetworkKind {
    /// All kinds.
    pub const ALL: [NetworkKind; 3] =
        [NetworkKind::Facts, NetworkKind::InFlight, NetworkKind::Faulty];

    /// Returns the name of this kind.
    pub const fn name(self) -> &'static str {
        match self {
            NetworkKind::Facts => "facts",
            NetworkKind::InFlight => "in-flight",
            NetworkKind::Faulty => "faulty",
        }
    }
}

/// The messages in flight, and the connections that are cut.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Network {
    /// The behaviour of this network.
    pub kind: NetworkKind,
    /// The messages in flight, and the number of copies of each.
    pub in_flight: BTreeMap<Envelope, usize>,
    /// The connections that are cut, each from the first server to the second.
    pub cuts: BTreeSet<(ServerId, ServerId)>,
}

impl Network {
    /// Returns a network without messages and cuts.
    pub const fn new(kind: NetworkKind) -> Network {
        Network { kind, in_flight: BTreeMap::new(), cuts: BTreeSet::new() }
    }

    /// Sends a message. If the connection is cut, the message can arrive later, when the cut has
    /// ended.
    #[doc(hidden)]
    pub fn send(&mut self, envelope: Envelope) {
        let count = self.in_flight.entry(envelope).or_default();
        match self.kind {
            NetworkKind::Facts | NetworkKind::InFlight => *count = 1,
            NetworkKind::Faulty => *count += 1,
        }
    }

    /// Returns whether such a message is in flight.
    pub fn carries(&self, envelope: &Envelope) -> bool {
        self.in_flight.contains_key(envelope)
    }

    /// Returns whether the connection of this message is cut.
    pub fn is_cut(&self, envelope: &Envelope) -> bool {
        self.cuts.contains(&(envelope.from, envelope.to))
    }

    /// Returns the messages that can arrive.
    pub fn arriving(&self) -> impl Iterator<Item = &Envelope> {
        self.in_flight.keys().filter(|envelope| !self.is_cut(envelope))
    }

    /// Removes one copy of a message, as delivery and loss do. In a network of facts it stays.
    /// Returns whether the message was in flight.
    #[doc(hidden)]
    pub fn take(&mut self, envelope: &Envelope) -> bool {
        if self.kind == NetworkKind::Facts {
            return self.carries(envelope);
        }
        let Some((taken, count)) = self.in_flight.remove_entry(envelope) else { return false };
        if count > 1 {
            self.in_flight.insert(taken, count - 1);
        }
        true
    }
}

/// Adapts a run of a network of facts to any other one: each delivery of a message but the last
/// becomes a duplicate, which leaves the message in flight.
pub fn with_duplicates(actions: &[Action]) -> Vec<Action> {
    let adapt = |(position, action): (usize, &Action)| match action {
        Action::Deliver(envelope) if actions[position + 1..].contains(action) => {
            Action::Duplicate(envelope.clone())
        }
        _ => action.clone(),
    };
    actions.iter().enumerate().map(adapt).collect()
}
