//! Remembers the peer addresses in the settings, so that a changed one overrides the log.
//!
//! A server falls back to the addresses in its log, because its peers may have moved. In a copy of a
//! cluster, these addresses lead to the original servers, and no handshake can tell the difference.
//! The only sign of a copy is that its operator has changed the settings:
//!
//! - A changed address of a peer replaces all earlier addresses of that peer.
//! - If this server has moved too, and no member has an unchanged address, the earlier addresses of
//!   all members are replaced. This covers servers that joined, which the settings need not name.
//!
//! Addresses that the cluster learns later are used as usual.

mod file;
#[cfg(test)]
mod tests;

use quorate_core::{Member, ServerId};
use quorate_peers::addresses::Overrides;
use quorate_wal::Recovered;
use std::collections::BTreeMap;
use std::net::{SocketAddr, ToSocketAddrs, UdpSocket};

/// The settings of earlier starts, and the addresses that they have replaced.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct AddressHistory {
    /// The last address that the settings have named for each peer.
    peers: BTreeMap<ServerId, String>,
    /// The last address at which the server was told to join.
    join: Option<String>,
    /// The effect of all changes.
    pub overrides: Overrides,
}

/// The settings of one start.
pub struct Start<'a> {
    /// This server.
    pub id: ServerId,
    /// The addresses of its peers.
    pub peers: &'a [(ServerId, String)],
    /// The address at which it would join.
    pub join: Option<&'a str>,
    /// Returns whether an address is that of its own peer port.
    pub is_own: &'a dyn Fn(&str) -> bool,
}

/// Returns the members in each membership of a log, the oldest first. There are none before the
/// cluster has started.
pub fn memberships<C>(held: &Recovered<C>) -> Vec<&[Member]> {
    let Some(founders) = held.founders.as_ref().filter(|_| held.is_started) else {
        return Vec::new();
    };
    let later = held.log.memberships().map(|(_, membership)| membership.members.as_slice());
    std::iter::once(founders.members()).chain(later).collect()
}

impl AddressHistory {
    /// Returns the history after a start with a log that has these [`memberships`].
    #[must_use]
    pub fn after(&self, start: &Start<'_>, memberships: &[&[Member]]) -> AddressHistory {
        let mut next = AddressHistory::default();
        if !memberships.is_empty() {
            next = self.clone();
            next.override_changed(start, memberships);
        }
        for peer @ (id, address) in start.peers {
            next.peers.insert(*id, address.clone());
            next.overrides.replaced.remove(peer);
        }
        next.join = start.join.map(String::from).or(next.join);
        next
    }

    /// Replaces the earlier addresses of the servers whose settings have changed.
    fn override_changed(&mut self, start: &Start<'_>, memberships: &[&[Member]]) {
        let entry = |member: &Member| (member.id, member.addresses.peers.clone());
        let logged: Vec<_> = memberships.iter().copied().flatten().map(entry).collect();
        let current: Vec<_> =
            memberships.last().copied().unwrap_or_default().iter().map(entry).collect();
        let is_member = |id| current.iter().any(|(member, _)| *member == id);
        let has_moved = || !current.iter().any(|(id, at)| *id == start.id && (start.is_own)(at));
        // A setting without a predecessor may merely spell an address of the log differently. A
        // server at its own address in the log is no copy, so it keeps its fallbacks then.
        let (changed, unchanged): (Vec<_>, Vec<_>) =
            start.peers.iter().partition(|peer @ (id, address)| match self.peers.get(id) {
                Some(before) => before != address,
                None => !logged.contains(peer) && has_moved(),
            });
        let new_join = start.join.filter(|join| match &self.join {
            Some(before) => before != join,
            None => logged.iter().all(|(_, address)| address != join),
        });
        let leads_elsewhere = changed.iter().any(|peer| !current.contains(peer))
            || new_join.is_some_and(|join| current.iter().all(|(_, address)| address != join));
        let replaces_all =
            leads_elsewhere && !unchanged.iter().any(|(id, _)| is_member(*id)) && has_moved();
        let is_affected = |id| replaces_all || changed.iter().any(|(peer, _)| *peer == id);
        let earlier = logged.into_iter().chain(self.peers.clone());
        self.overrides.replaced.extend(earlier.filter(|(id, _)| is_affected(*id)));
        if replaces_all || new_join.is_some() {
            // The address to join may be left over from the original if other settings name members.
            let names_members = start.peers.iter().any(|(id, _)| is_member(*id));
            self.overrides.seed = new_join.filter(|_| !names_members).map(String::from);
        }
    }

    /// Returns a warning for each other member whose replaced address leaves it without any.
    pub(crate) fn warnings(&self, start: &Start<'_>, members: &[Member]) -> Vec<String> {
        let is_unnamed = |id| id != start.id && start.peers.iter().all(|(peer, _)| *peer != id);
        let warning = |Member { id, addresses, .. }: &Member| {
            let address = &addresses.peers;
            (is_unnamed(*id) && self.overrides.replaces(*id, address)).then(|| {
                format!(
                    "does not look for {id} at {address}, because the addresses in the settings have \
                     changed; if {id} does not connect, name its address in `Config::peers`, without \
                     `Config::join`"
                )
            })
        };
        members.iter().filter_map(warning).collect()
    }
}

/// Returns whether `host:port` leads to a listener of this machine, without NAT.
pub(crate) fn leads_to(address: &str, listener: SocketAddr) -> bool {
    // Connecting a UDP socket sends nothing. It picks the source address, which equals a local target.
    let is_local = |target: SocketAddr| {
        let socket = UdpSocket::bind(if target.is_ipv4() { "0.0.0.0:0" } else { "[::]:0" });
        let source = socket.and_then(|socket| socket.connect(target).and(socket.local_addr()));
        source.is_ok_and(|source| source.ip() == target.ip())
    };
    let is_reached = |target: SocketAddr| match listener.ip().is_unspecified() {
        true => target.port() == listener.port() && is_local(target),
        false => target == listener,
    };
    address.to_socket_addrs().is_ok_and(|mut targets| targets.any(is_reached))
}
