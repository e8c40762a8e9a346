//! The cluster membership, as the driver publishes it to other threads and to the transport.

use quorate_core::{Index, Membership, ServerSet, State};

/// The members of the cluster, as one server knows them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ClusterStatus {
    /// The membership in force.
    pub membership: Membership,
    /// The index of its entry, or zero for the initial membership.
    pub index: Index,
    /// Whether this entry is known to be committed.
    pub is_committed: bool,
    /// The servers that are not members, but still exchange messages with this one. A leader keeps
    /// a removed follower: with the built-in transport until one request timeout after the removal
    /// commits, and otherwise until the next change. It may also have removed itself.
    pub leaving: ServerSet,
}

/// Returns whether a server has applied a membership that knows it. Later memberships in its log do
/// not matter: they may never be committed.
pub(crate) fn has_joined<C>(state: &State<C>) -> bool {
    if state.is_installing_snapshot() {
        return false;
    }
    let id = state.id;
    match state.log.membership_at(state.last_applied) {
        Some((_, applied)) => applied.configuration.has_member(id) || applied.has_removed(id),
        None => state.first_configuration.has_member(id),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_core::{Configuration, Entry, Payload, ServerId, Term};

    #[test]
    fn a_server_waits_only_for_the_entry_that_adds_it() {
        let [founder, new] = [1, 2].map(|id| ServerId::new(id).unwrap());
        let voters = |ids: &[ServerId]| Configuration::new(ids.iter().copied().collect()).unwrap();
        for (id, added) in [(founder, 0), (new, 2)] {
            let mut state = State::<()>::new(id, voters(&[founder]));
            for ids in [&[founder][..], &[founder, new], &[new]] {
                let payload = Payload::Membership(Box::new(Membership {
                    configuration: voters(ids),
                    members: Vec::new(),
                    greatest_id: ids.last().copied(),
                    version: 1,
                }));
                state.log.push(Entry { term: Term(1), payload });
                for applied in 0..=state.log.last_index().0 {
                    state.last_applied = Index(applied);
                    assert_eq!(has_joined(&state), applied >= added, "{id} at {applied}");
                }
            }
        }
    }
}
