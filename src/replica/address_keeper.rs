//! Keeps the addresses in the log up to date.
//!
//! Each server announces its addresses when it connects. The leader compares them with the log, and
//! records a difference as [`MemberChange::Move`]. So a log heals after a server has moved, and
//! after a bootstrap with wildcards such as `0.0.0.0`.
//!
//! An operator may have named a server by another peer address than that of its listener, for
//! example behind NAT. Such an address stays while the server answers there, unless the server
//! advertises another one. Asking at an address blocks, so the keeper has a thread of its own.

use crate::wrong_addresses::WrongAddresses;
use quorate_core::{Member, ServerId};
use quorate_peers::forwarding::{PeerLinks, Replicated};
use quorate_peers::handshake::introduction::reachable;
use quorate_peers::mesh::addresses::{Announcement, is_loopback, is_wildcard, with_peer_address};
use quorate_runtime::mailbox::StopSignal;
use quorate_runtime::sync::thread;
use quorate_runtime::{Client, MemberChange};
use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// How often the leader compares the addresses.
const INTERVAL: Duration = Duration::from_millis(100);

/// The time after which the leader asks at the same addresses again.
const RECHECK: Duration = Duration::from_secs(10);

/// The thread that updates the addresses. It ends when this value is dropped.
pub(crate) struct AddressKeeper {
    stop: Arc<StopSignal>,
}

impl Drop for AddressKeeper {
    fn drop(&mut self) {
        self.stop.close();
    }
}

/// The peer address that the log should have for a server.
struct Choice {
    /// The member and the announcement from which the address follows.
    basis: (Member, Announcement),
    address: String,
    time: Instant,
}

impl AddressKeeper {
    /// Starts the thread for the server with these links.
    pub(crate) fn start<M: Replicated>(
        client: Client<M>,
        links: Arc<PeerLinks<M>>,
    ) -> io::Result<AddressKeeper> {
        let stop = Arc::new(StopSignal::new());
        let stopped = Arc::clone(&stop);
        let run = move || {
            let (mut choices, mut wrong) = (BTreeMap::new(), WrongAddresses::default());
            while stopped.wait_for(INTERVAL).is_ok() {
                wrong.update(&client, &links);
                if let Some(change) = next_change(&client, &links, &mut choices) {
                    // If the leader cannot take the step now, the next comparison repeats it.
                    let _ = client.change(change);
                }
            }
        };
        thread::Builder::new().name("addresses".into()).spawn(run)?;
        Ok(AddressKeeper { stop })
    }
}

/// Returns the change for the first member with outdated addresses, if this server leads.
fn next_change<M: Replicated>(
    client: &Client<M>,
    links: &PeerLinks<M>,
    choices: &mut BTreeMap<ServerId, Choice>,
) -> Option<MemberChange> {
    let status = client.status();
    if status.leader != Some(status.id) || !status.cluster.is_committed {
        return None;
    }
    let membership = &status.cluster.membership;
    choices.retain(|_, choice| choice.time.elapsed() < RECHECK);
    links.announcements().into_iter().find_map(|announcement| {
        let member = membership.member(announcement.server)?;
        let basis = (member.clone(), announcement);
        if choices.get(&member.id).is_none_or(|choice| choice.basis != basis) {
            let (_, Announcement { addresses, is_advertised, reached_at, incarnation, .. }) =
                &basis;
            // In a copy of a cluster, the original answers at the old address with the same log.
            let answers =
                |address: &str| links.ask(address).is_ok_and(|who| who.incarnation == *incarnation);
            let server = Server { announced: &addresses.peers, is_advertised: *is_advertised };
            let is_alone = membership.configuration.voters().len() == 1;
            // Behind NAT, a server may not reach itself. So it relies on its peers.
            let address = match reached_at.is_empty() && !is_alone && !is_advertised {
                true => member.addresses.peers.clone(),
                false => server.peer_address(&member.addresses.peers, reached_at, answers),
            };
            choices.insert(member.id, Choice { basis, address, time: Instant::now() });
        }
        let Choice { basis: (_, announcement), address, .. } = choices.get(&member.id)?;
        let addresses = with_peer_address(&announcement.addresses, address);
        (addresses != member.addresses).then_some(MemberChange::Move(member.id, addresses))
    })
}

/// The peer address that a server announces.
struct Server<'a> {
    announced: &'a str,
    /// See [`Announcement::is_advertised`].
    is_advertised: bool,
}

impl Server<'_> {
    /// Returns the peer address for the log, which has `listed`. Connections to the server are open
    /// at `reached_at`. `answers` asks whether it is at an address.
    fn peer_address(
        &self,
        listed: &str,
        reached_at: &[String],
        answers: impl Fn(&str) -> bool,
    ) -> String {
        let remote = reached_at.iter().find(|address| !is_loopback(address));
        let reached = remote.or(reached_at.first());
        let derived = reachable(self.announced, reached.map_or(self.announced, String::as_str));
        if derived == listed || derived.is_empty() {
            return listed.to_owned();
        }
        let listens_everywhere = is_wildcard(self.announced);
        let is_local = listens_everywhere && is_loopback(listed) && remote.is_some();
        if !is_wildcard(listed) && !is_local {
            let is_kept = match reached_at.iter().any(|at| at == listed) || answers(listed) {
                true => !self.is_advertised || !answers(&derived),
                // A server that has just failed answers nowhere.
                false => !self.is_advertised && reached.is_some_and(|at| !answers(at)),
            };
            if is_kept {
                return listed.to_owned();
            }
        }
        match reached {
            // NAT maps the port.
            Some(at) if listens_everywhere && *at != derived && !answers(&derived) => at.clone(),
            _ => derived,
        }
    }
}

#[test]
fn log_gets_an_address_at_which_the_server_answers() {
    // The announced address, with `!` if it is advertised; the listed one; that of the connection;
    // those at which the server answers; and the result.
    let cases = [
        ["new:1", "old:1", "new:1", "new:1", "new:1"],
        ["new:1", "old:1", "tunnel:2", "tunnel:2", "new:1"],
        ["new:1", "old:1", "new:1", "", "old:1"],
        ["bound:1", "nat:2", "bound:1", "bound:1 nat:2", "nat:2"],
        ["name:1!", "bound:1", "bound:1", "bound:1 name:1", "name:1"],
        ["typo:1!", "bound:1", "bound:1", "bound:1", "bound:1"],
        ["0.0.0.0:1", "0.0.0.0:1", "name:1", "name:1", "name:1"],
        ["0.0.0.0:1", "0.0.0.0:1", "nat:2", "nat:2", "nat:2"],
        ["0.0.0.0:1", "old:1", "new:1", "new:1", "new:1"],
        ["0.0.0.0:1", "127.0.0.1:1", "name:1", "127.0.0.1:1 name:1", "name:1"],
        ["0.0.0.0:2", "0.0.0.0:1", "", "", "0.0.0.0:2"],
    ];
    for case @ [announced, listed, reached_at, answering, expected] in cases {
        let is_advertised = announced.ends_with('!');
        let server = Server { announced: announced.trim_end_matches('!'), is_advertised };
        let reached_at: Vec<String> = reached_at.split_whitespace().map(String::from).collect();
        let answers = |address: &str| answering.split(' ').any(|known| known == address);
        assert_eq!(server.peer_address(listed, &reached_at, answers), expected, "{case:?}");
        assert_eq!(server.peer_address(expected, &reached_at, answers), expected, "{case:?}");
    }
}
