//! Reports each replaced address that leaves a member without a working one.
//!
//! A changed setting replaces the address in the log (`address_history`). If the setting is wrong, or
//! is deleted later, the server still reaches its peer, because the peer connects and announces its
//! address. So a rolling restart succeeds. But after a restart of all servers with such settings,
//! none finds another.

use quorate_core::ServerId;
use quorate_peers::forwarding::{PeerLinks, Replicated};
use quorate_peers::mesh::addresses::Announcement;
use quorate_runtime::{Client, Problem};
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
        let status = client.status();
        let members = status.cluster.membership.members.iter();
        let (named, unnamed): (Vec<ServerId>, Vec<ServerId>) = members
            .filter(|member| member.id != status.id)
            .filter(|member| overrides.replaces(member.id, &member.addresses.peers))
            .map(|member| member.id)
            .partition(|id| links.configured(*id).is_some());

        let mut doubtful = if named.is_empty() { Vec::new() } else { links.announcements() };
        doubtful.retain(|peer| named.contains(&peer.server) && !peer.is_reached_as_configured);
        self.0.retain(|id, _| doubtful.iter().any(|peer| peer.server == *id));

        // The last attempt of the dialer there has failed, so the address is wrong until it answers.
        // Asking can take seconds, in which a rolling restart would go on.
        client.report_address_problems(self.problems(&doubtful, &unnamed));
        for Announcement { server, configured, incarnation, .. } in &doubtful {
            if self.0.get(server).is_none_or(|(asked, _)| asked.elapsed() >= RECHECK) {
                let who = configured.as_ref().and_then(|address| links.ask(address).ok());
                let has_answered = who.is_some_and(|who| who.incarnation == *incarnation);
                self.0.insert(*server, (Instant::now(), has_answered));
                client.report_address_problems(self.problems(&doubtful, &unnamed));
            }
        }
    }

    fn problems(&self, doubtful: &[Announcement], unnamed: &[ServerId]) -> Vec<Problem> {
        let is_wrong = |id: &ServerId| self.0.get(id).is_none_or(|(_, has_answered)| !has_answered);
        let wrong = doubtful.iter().map(|peer| peer.server).filter(is_wrong);
        let lost = unnamed.iter().copied().map(Problem::of_no_address);
        wrong.map(Problem::of_wrong_address).chain(lost).collect()
    }
}
