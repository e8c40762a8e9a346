//! Logs committed membership changes in an operator's words.

use super::names;
use quorate_core::{Addresses, Membership, ServerId};
use quorate_runtime::ClusterStatus;

/// The last committed membership that was logged.
#[derive(Default)]
pub(super) struct MembershipLog(Option<Membership>);

impl MembershipLog {
    /// Logs the first membership, and then the changes since the last call.
    pub(super) fn update(&mut self, cluster: &ClusterStatus) {
        let ClusterStatus { membership, index, is_committed, .. } = cluster;
        if !*is_committed || self.0.as_ref() == Some(membership) {
            return;
        }
        let before = self.0.replace(membership.clone());
        let mut parts =
            before.map_or_else(|| vec![version(membership)], |before| changes(&before, membership));
        let configuration = &membership.configuration;
        let groups = [
            ("voters", configuration.voters()),
            ("outgoing voters", configuration.outgoing()),
            ("learners", configuration.learners()),
        ];
        let groups = groups.into_iter().filter(|(_, servers)| !servers.is_empty());
        parts.extend(groups.map(|(group, servers)| format!("{group}: {}", names(servers.iter()))));
        tracing::info!("membership at index {index}: {}", parts.join("; "));
    }
}

/// Describes each difference between two memberships.
fn changes(old: &Membership, new: &Membership) -> Vec<String> {
    let role = |membership: &Membership, id: ServerId| {
        let role = if membership.configuration.has_voter(id) { "voter" } else { "learner" };
        membership.configuration.has_member(id).then_some(role)
    };
    let mut changes = Vec::new();
    for id in new.configuration.members().iter() {
        match (role(old, id), role(new, id)) {
            (None, Some(role)) => changes.push(format!("{id} was added as a {role}")),
            (Some(was), Some(role)) if was != role => changes.push(format!("{id} became a {role}")),
            _ => {}
        }
        let before = old.member(id).map(|member| &member.addresses);
        if let Some(member) = new.member(id).filter(|member| Some(&member.addresses) != before) {
            let Addresses { peers, clients, http } = &member.addresses;
            let http = http.as_deref().unwrap_or("-");
            changes.push(format!("{id} is at peers={peers} clients={clients} http={http}"));
        }
    }
    for id in old.configuration.members().iter().filter(|id| role(new, *id).is_none()) {
        changes.push(format!("{id} was removed"));
    }
    if old.version != new.version {
        changes.push(version(new));
    }
    changes
}

fn version(membership: &Membership) -> String {
    format!("the cluster version is now {}", membership.version)
}
