//! Finds the message that a delivery stands for, in a run from which actions have been removed.
//!
//! Removing a write changes the indices in all later messages. If a delivery meant only the very
//! same message, all of them would vanish, and the write would seem necessary. Reads and rounds,
//! and timeouts and terms, behave alike. So a delivery is named by its origin instead: "what the
//! action number 7 has sent to this server".

use quorate_cluster::{Action, Cluster, Envelope};
use quorate_core::{Parameters, RequestId};
use std::collections::BTreeMap;
use std::mem::discriminant;

/// Where a message comes from.
#[derive(Clone, Copy)]
struct Origin {
    /// The number of the action that has sent it.
    action: usize,
    /// Its place among the messages of that action to the same receiver.
    place: usize,
}

/// The origin of each message that a run delivers, by the number of the delivering action.
pub struct Origins(BTreeMap<usize, Origin>);

impl Origins {
    /// Repeats a run from the state `cluster` to learn its origins.
    pub fn of(mut cluster: Cluster, parameters: &Parameters, actions: &[Action]) -> Origins {
        let mut of_messages = BTreeMap::new();
        let mut of_deliveries = BTreeMap::new();
        for (number, action) in actions.iter().enumerate() {
            if let Some(envelope) = delivered(&mut action.clone())
                && let Some(origin) = of_messages.get(envelope)
            {
                of_deliveries.insert(number, *origin);
            }
            // The last action may fail an assertion, and nothing delivers its messages.
            if number + 1 == actions.len() {
                break;
            }

            let result = cluster.perform(parameters, action).unwrap_or_default();
            let sent = result.step.map(|step| step.effects.send).unwrap_or_default();
            for (before, envelope) in sent.iter().enumerate() {
                let place = sent[..before].iter().filter(|other| other.to == envelope.to).count();
                of_messages.insert(envelope.clone(), Origin { action: number, place });
            }
        }
        Origins(of_deliveries)
    }

    /// Returns what the action with this number stands for in a changed run, which has led to
    /// `cluster`. `sent` has the messages that each action of the old run has sent in the new one.
    pub fn adapt(
        &self,
        number: usize,
        action: &Action,
        cluster: &Cluster,
        sent: &[Vec<Envelope>],
    ) -> Action {
        let mut adapted = action.clone();
        if let Some(old) = delivered(&mut adapted) {
            let new = self.with_the_same_origin(number, old, sent);
            *old = new.unwrap_or_else(|| most_similar(old, cluster, sent)).clone();
            return adapted;
        }

        match action {
            // The server may have fewer writes now, or more, if a sync was removed.
            Action::Sync { server, .. } => {
                let pending =
                    cluster.server(*server).map_or(0, |own| own.disk.pending_writes.len());
                Action::Sync { server: *server, count: pending.max(1) }
            }
            // A snapshot still ends at an applied entry.
            Action::Compact { server, index } => {
                let applied = cluster.server(*server).map_or(*index, |own| own.state.last_applied);
                Action::Compact { server: *server, index: applied.min(*index) }
            }
            _ => adapted,
        }
    }

    /// Returns the message at the same place, or the last one if the action now sends fewer.
    fn with_the_same_origin<'a>(
        &self,
        number: usize,
        old: &Envelope,
        sent: &'a [Vec<Envelope>],
    ) -> Option<&'a Envelope> {
        let Origin { action, place } = *self.0.get(&number)?;
        sent[action].iter().filter(|new| new.to == old.to).take(place + 1).last()
    }
}

/// Returns the message in flight that an action delivers, as it was sent.
const fn delivered(action: &mut Action) -> Option<&mut Envelope> {
    match action {
        Action::Deliver(envelope) | Action::Duplicate(envelope) => Some(envelope),
        Action::ElectionTimeout(_)
        | Action::HeartbeatTimeout(_)
        | Action::Drop(_)
        | Action::Sync { .. }
        | Action::Crash { .. }
        | Action::Propose { .. }
        | Action::Read { .. }
        | Action::Cut { .. }
        | Action::Heal
        | Action::Change { .. }
        | Action::Transfer { .. }
        | Action::Compact { .. }
        | Action::Wipe(_) => None,
    }
}

/// Gives the requests of an action the next numbers of a cluster. Removed requests leave a gap.
pub fn renumbered(action: &Action, cluster: &Cluster) -> Action {
    let next = cluster.next_request();
    match action.clone() {
        Action::Propose { server, requests } => {
            let requests = (next.0..).take(requests.len()).map(RequestId).collect();
            Action::Propose { server, requests }
        }
        Action::Read { server, .. } => Action::Read { server, request: next },
        other => other,
    }
}

/// Returns the message itself if it is in flight, or else the newest of its kind on its link.
fn most_similar<'a>(
    old: &'a Envelope,
    cluster: &Cluster,
    sent: &'a [Vec<Envelope>],
) -> &'a Envelope {
    if cluster.network.carries(old) {
        return old;
    }
    let is_similar = |new: &&Envelope| {
        new.from == old.from
            && new.to == old.to
            && discriminant(&new.message) == discriminant(&old.message)
    };
    sent.iter().flatten().rfind(is_similar).unwrap_or(old)
}
