//! Tries the connections that a server would need after a restart of all servers.
//!
//! An open connection shows nothing: it was made with earlier names and certificates, or at an address
//! that only the running peer has announced. So the rehearsal makes a new one, to the addresses that
//! the next start would know. It needs no knowledge of what may have gone wrong.

use quorate_core::{Member, ServerId};
use quorate_peers::forwarding::{PeerLinks, Replicated};
use quorate_peers::mesh::addresses::Announcement;
use quorate_runtime::Client;
use quorate_runtime::sync::thread;
use std::sync::Arc;

/// How a server would reach a peer after a restart of both.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Reunion {
    /// The peer answers at its address in the settings or in the log.
    Finds,
    /// The peer must connect first, and announce its address.
    Waits,
    /// No new connection to the peer succeeds, for this reason.
    Fails(String),
}

/// Tries a new connection to each connected member. Blocks for up to three attempts.
pub fn rehearse<M: Replicated>(
    client: &Client<M>,
    links: &Arc<PeerLinks<M>>,
) -> Vec<(ServerId, Reunion)> {
    let status = client.status();
    let mut attempts = Vec::new();
    for peer in links.announcements().into_iter().filter(|peer| peer.server != status.id) {
        let Some(member) = status.cluster.membership.member(peer.server) else { continue };
        let known = known_addresses(member, links);
        let links = Arc::clone(links);
        let attempt = move || try_peer(&peer, &known, &links);
        attempts.push((member.id, thread::Builder::new().name("rehearsal".into()).spawn(attempt)));
    }

    let finish = |(id, attempt): (_, std::io::Result<thread::JoinHandle<Reunion>>)| {
        let reunion = attempt.ok().and_then(|thread| thread.join().ok());
        (id, reunion.unwrap_or_else(|| Reunion::Fails("no thread is left to try it".into())))
    };
    attempts.into_iter().map(finish).collect()
}

/// Returns the addresses of a member that the next start would know. The address to join is not
/// among them, because it may be a load balancer that leads only to running servers.
fn known_addresses<M: Replicated>(member: &Member, links: &PeerLinks<M>) -> Vec<String> {
    let mut known = Vec::from_iter(links.configured(member.id));
    let listed = &member.addresses.peers;
    if !links.overrides().replaces(member.id, listed) && !known.contains(listed) {
        known.push(listed.clone());
    }
    known
}

fn try_peer<M: Replicated>(peer: &Announcement, known: &[String], links: &PeerLinks<M>) -> Reunion {
    // The address of the open connection comes first, because another one may only time out.
    let present = peer.reached_at.first().map_or("", String::as_str);
    let ask = |address: &str| match links.ask(address) {
        Ok(who) if who.incarnation == peer.incarnation => Ok(()),
        Ok(_) => Err("another process answers there".to_owned()),
        Err(error) => Err(error.to_string()),
    };
    let at_present = ask(present);
    let answers = |address: &String| address != present && ask(address).is_ok();

    match at_present {
        Ok(()) if known.iter().any(|address| address == present) => Reunion::Finds,
        _ if known.iter().any(answers) => Reunion::Finds,
        Ok(()) => Reunion::Waits,
        Err(why) => Reunion::Fails(format!("{present}: {why}")),
    }
}
