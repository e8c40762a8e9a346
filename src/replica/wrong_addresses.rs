//! Finds wrong peer addresses in the settings while they are still harmless.
//!
//! A changed setting replaces the address in the log (`address_history`). If it is wrong, the server
//! still reaches its peer, because the peer connects and announces its address. So a rolling restart
//! succeeds. But after a restart of all servers with such settings, none finds another.

use quorate_core::ServerId;
use quorate_peers::addresses::Announcement;
use quorate_peers::forwarding::{PeerLinks, Replicated};
use quorate_runtime::Client;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// The time after which the server asks at the same address again.
const RECHECK: Duration = Duration::from_secs(10);

/// For each doubtful address, when the server has last asked there, and whether its peer has answered.
#[derive(Default)]
pub(crate) struct WrongAddresses(BTreeMap<ServerId, (Instant, bool)>);

impl WrongAddresses {
    /// Reports the connected peers that this server would not find by itself. Asking blocks.
    pub(crate) fn update<M: Replicated>(&mut self, client: &Client<M>, links: &PeerLinks<M>) {
        let overrides = links.overrides();
        if overrides.replaced.is_empty() {
            return;
        }
        let cluster = client.status().cluster;
        let mut doubtful = links.announcements();
        doubtful.retain(|peer| {
            let listed = cluster.membership.member(peer.server);
            peer.configured.is_some()
                && !peer.is_reached_as_configured
                && listed
                    .is_some_and(|member| overrides.replaces(member.id, &member.addresses.peers))
        });
        self.0.retain(|id, _| doubtful.iter().any(|peer| peer.server == *id));
        // The last attempt of the dialer there has failed, so the address is wrong until it answers.
        // Asking can take seconds, in which a rolling restart would go on.
        self.report(client, &doubtful);
        for Announcement { server, configured, incarnation, .. } in &doubtful {
            if self.0.get(server).is_none_or(|(asked, _)| asked.elapsed() >= RECHECK) {
                let who = configured.as_ref().and_then(|address| links.ask(address).ok());
                let has_answered = who.is_some_and(|who| who.incarnation == *incarnation);
                self.0.insert(*server, (Instant::now(), has_answered));
                self.report(client, &doubtful);
            }
        }
    }

    fn report<M: Replicated>(&self, client: &Client<M>, doubtful: &[Announcement]) {
        let is_wrong = |id: &ServerId| self.0.get(id).is_none_or(|(_, has_answered)| !has_answered);
        client.report_wrong_addresses(doubtful.iter().map(|peer| peer.server).filter(is_wrong));
    }
}
