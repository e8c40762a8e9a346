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
//! Addresses that the cluster learns later are used as usual. A name may lead to its server only a
//! while after the start, so `own_address` keeps checking whether this server has really moved.

mod file;
pub(crate) mod own_address;
#[cfg(test)]
mod tests;

use quorate_core::{Member, ServerId};
use quorate_peers::mesh::addresses::Overrides;
use quorate_wal::Recovered;
use std::collections::BTreeMap;
use std::net::SocketAddr;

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
            next.undo_mistaken_move(start, memberships);
            next.override_changed(start, memberships);
        }
        for peer @ (id, address) in start.peers {
            next.peers.insert(*id, address.clone());
            next.overrides.replaced.remove(peer);
        }
        next.join = start.join.map(String::from).or(next.join);
        next
    }

    /// Takes back what an earlier start has replaced because its name did not lead to it yet.
    ///
    /// Only a move replaces the address of the server itself. If the log still has that name, and it
    /// leads here now, there was no move. No peer has a say in this, because the original of a copy
    /// has all the right ids.
    fn undo_mistaken_move(&mut self, start: &Start<'_>, memberships: &[&[Member]]) {
        let Some(own) = listed_address(start.id, memberships) else { return };
        if !(is_name(own) && self.overrides.replaces(start.id, own) && (start.is_own)(own)) {
            return;
        }

        self.overrides.replaced.remove(&(start.id, own.to_owned()));
        // An address in the settings may replace the one in the log for a reason of its own.
        let is_named = |id| start.peers.iter().any(|(peer, _)| *peer == id);
        let members = memberships.last().copied().unwrap_or_default();
        for member in members.iter().filter(|member| !is_named(member.id)) {
            self.overrides.replaced.remove(&(member.id, member.addresses.peers.clone()));
        }
        self.overrides.seed = None;
    }

    /// Replaces the earlier addresses of the servers whose settings have changed.
    fn override_changed(&mut self, start: &Start<'_>, memberships: &[&[Member]]) {
        let entry = |member: &Member| (member.id, member.addresses.peers.clone());
        let logged: Vec<_> = memberships.iter().copied().flatten().map(entry).collect();
        let current: Vec<_> =
            memberships.last().copied().unwrap_or_default().iter().map(entry).collect();
        let is_member = |id| current.iter().any(|(member, _)| *member == id);
        let has_moved = || !listed_address(start.id, memberships).is_some_and(start.is_own);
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
}

/// Returns the last peer address of a server in the log.
///
/// The last membership may lack the server. That is no move: the server still needs its peers, to
/// learn whether its removal is committed.
fn listed_address<'a>(id: ServerId, memberships: &[&'a [Member]]) -> Option<&'a str> {
    let member = memberships.iter().copied().flatten().rfind(|member| member.id == id);
    member.map(|member| member.addresses.peers.as_str())
}

/// Returns whether an address needs a lookup, whose result can change.
fn is_name(address: &str) -> bool {
    address.parse::<SocketAddr>().is_err()
}
