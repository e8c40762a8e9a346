//! A handle with which another thread sees where a server is found, and changes where it dials.

use crate::mesh::addresses::Overrides;
use crate::mesh::peer_set::Peers;
use crate::mesh::turn::Messages;
use crate::net::tls_stream::MaybeTlsStream;
use quorate_runtime::mailbox::Mailbox;
use std::sync::Weak;

/// The addresses of a mesh. The handle does not keep the mesh alive.
pub struct Addressing {
    pub(crate) peers: Weak<Peers<MaybeTlsStream>>,
    pub(crate) inbox: Weak<Mailbox<Messages<MaybeTlsStream>>>,
}

/// What the cluster knows about the peer address of this server.
pub struct Whereabouts {
    /// Its address in the log, once the server runs as a member.
    pub listed: Option<String>,
    /// The addresses at which its connected peers have reached it.
    pub reached_at: Vec<String>,
}

impl Addressing {
    /// Returns the whereabouts of this server, unless its mesh has ended.
    pub fn whereabouts(&self) -> Option<Whereabouts> {
        let peers = self.peers.upgrade()?;
        let cluster = peers.cluster();
        let me = peers.config.me.id();
        let member = cluster.as_ref().and_then(|cluster| cluster.membership.member(me));
        let listed = member.map(|member| member.addresses.peers.clone());
        Some(Whereabouts { listed, reached_at: peers.reached_at() })
    }

    /// Replaces the overrides. Addresses that they no longer replace are dialed at once.
    pub fn set_overrides(&self, overrides: Overrides) {
        if let Some((peers, inbox)) = self.peers.upgrade().zip(self.inbox.upgrade()) {
            peers.set_overrides(overrides);
            // The mesh may have just stopped.
            let _ = inbox.push(|messages| messages.has_new_cluster = true);
        }
    }
}
