//! Builds the reply to `MEMBER LIST`, which [`quorate_kv::commands::members`] describes, and finds
//! the client addresses of other servers.

use quorate_core::ServerId;
use quorate_peers::handshake::Identity;
use quorate_peers::handshake::introduction::reachable;
use quorate_peers::mesh::addresses::{Announcement, Overrides, is_wildcard};
use quorate_runtime::{ClusterStatus, Status};

/// The knowledge of a server about the members of its cluster.
pub(crate) struct MemberList<'a> {
    pub(crate) status: Status,
    /// This server, while it runs.
    pub(crate) me: Option<Identity>,
    pub(crate) announcements: Vec<Announcement>,
    pub(crate) overrides: Overrides,
    /// The client hosts and ports in the settings.
    pub(crate) configured: &'a [(ServerId, String, u16)],
}

impl MemberList<'_> {
    /// Returns the lines of `MEMBER LIST`.
    pub(crate) fn lines(&self) -> Vec<String> {
        let ClusterStatus { membership, index, is_committed, .. } = &*self.status.cluster;
        let committed = if *is_committed { "yes" } else { "no" };
        let leader = self.status.leader.map_or_else(|| "-".into(), |leader| leader.to_string());
        let version = membership.version;
        let mut first =
            format!("index={index} committed={committed} version={version} leader={leader}");
        if let Some(index) = self.status.removed {
            first.push_str(&format!(" removed={index}"));
        }
        if let Some((me, id)) = self.me.as_ref().and_then(|me| Some((me, me.cluster_id()?))) {
            first.push_str(&format!(" cluster={} cluster_id={id}", me.cluster));
        }
        let servers = membership.configuration.members().iter().map(|id| self.line(id));
        std::iter::once(first).chain(servers).collect()
    }

    /// Returns the line of one server.
    fn line(&self, id: ServerId) -> String {
        let membership = &self.status.cluster.membership;
        let address = |address: Option<&String>| match address {
            Some(address) if !address.is_empty() => address.clone(),
            _ => "-".into(),
        };
        let addresses = membership.member(id).map(|member| &member.addresses);
        let peers = address(addresses.map(|known| &known.peers));
        let clients = address(addresses.map(|known| &known.clients));
        let http = address(addresses.and_then(|known| known.http.as_ref()));
        let vote = match () {
            () if membership.configuration.voters().contains(id) => "voter",
            () if membership.configuration.outgoing().contains(id) => "outgoing",
            () => "learner",
        };
        let announcement = self.announcement(id).into_iter();
        let announced = announcement.clone().map(|known| known.addresses.peers.clone());
        let reached = announcement.flat_map(|known| known.reached_at.clone());
        let is_replaced = self.is_replaced(id);
        let usable = |listed| if is_replaced { "" } else { listed };
        let other_peers = others("other_peers", usable(peers.as_str()), announced.chain(reached));
        let other_clients = self.announced_clients(id).into_iter().chain(self.configured(id));
        let other_clients = others("other_clients", usable(clients.as_str()), other_clients);
        let listed = format!("peers={peers} clients={clients} http={http}");
        let replaced = if is_replaced { " replaced=yes" } else { "" };
        format!("{id} {vote} {listed}{other_peers}{other_clients}{replaced}")
    }

    /// Returns whether the addresses of a server in the log may lead to the original of this cluster.
    fn is_replaced(&self, id: ServerId) -> bool {
        let listed = self.status.cluster.membership.member(id);
        listed.is_some_and(|member| self.overrides.replaces(id, &member.addresses.peers))
    }

    /// Returns the client address of a server.
    ///
    /// The settings know how clients reach a server, so they come first. They give way when the
    /// server has moved: its peer address in the settings is out of date, or they merely repeat the
    /// client address from the bootstrap.
    pub(crate) fn client_address(&self, id: ServerId) -> Option<String> {
        let listed = self.status.cluster.membership.member(id).filter(|_| !self.is_replaced(id));
        let listed = listed.map(|member| member.addresses.clients.clone());
        let current = self.announced_clients(id).or(listed).filter(|address| !address.is_empty());
        let Some(configured) = self.configured(id) else { return current };
        let initial = self.me.as_ref().and_then(|me| me.founders()?.member(id));
        let is_outdated = initial.is_some_and(|initial| initial.addresses.clients == configured)
            || self.announcement(id).is_some_and(|known| !known.is_reached_as_configured);
        current.filter(|current| is_outdated && !is_wildcard(current)).or(Some(configured))
    }

    fn announcement(&self, id: ServerId) -> Option<&Announcement> {
        self.announcements.iter().find(|known| known.server == id)
    }

    /// Returns the client address that a connected server announces.
    fn announced_clients(&self, id: ServerId) -> Option<String> {
        let Announcement { addresses, reached_at, .. } = self.announcement(id)?;
        Some(reachable(&addresses.clients, reached_at.first().unwrap_or(&addresses.peers)))
    }

    fn configured(&self, id: ServerId) -> Option<String> {
        let known = self.configured.iter().find(|(known, ..)| *known == id);
        known.map(|(_, host, port)| format!("{host}:{port}"))
    }
}

/// Returns a word with the usable addresses that differ from the `listed` one, or nothing.
fn others(name: &str, listed: &str, addresses: impl Iterator<Item = String>) -> String {
    let mut others: Vec<String> = Vec::new();
    for address in addresses.filter(|address| !address.is_empty() && !is_wildcard(address)) {
        if address != listed && !others.contains(&address) {
            others.push(address);
        }
    }
    if others.is_empty() { String::new() } else { format!(" {name}={}", others.join(",")) }
}
