//! The addresses of servers: those that they announce, and those at which their peers try them.
//!
//! Any source of an address can be out of date, and another server may listen there now. So a
//! server tries all addresses that it knows for a peer, and the handshake decides. The handshake
//! cannot tell a server from a copy of its directory, so addresses that the operator has replaced
//! are never tried.
//!
//! A server looks for a peer at the address in its settings, then at the one in the log, and then
//! at those that the peer has announced. It keeps the address at which the right server answers. By
//! default, an attempt to connect can take a second. If the peer announces a new address, the next
//! attempt at its previous one ends after 250 ms. An address that has timed out is tried last from
//! then on, until it answers.

use crate::handshake::introduction::reachable;
use quorate_core::{Addresses, ServerId};
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::num::NonZeroU16;
use std::time::Duration;

/// Divides the connect timeout at an address that the peer has left. By default, that leaves
/// 250 ms. The default election timeout already needs a shorter round trip than that.
const LEFT_ADDRESS_DIVISOR: u32 = 4;

/// The addresses that a running server announces, and those at which it is connected.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Announcement {
    /// The server.
    pub server: ServerId,
    /// Its addresses. They are wildcards if it listens on all addresses and advertises none.
    pub addresses: Addresses,
    /// Whether its operator has chosen the peer address for the log. Otherwise, it is that of the
    /// listener, and the log may keep another one.
    pub is_advertised: bool,
    /// For a peer, the address at which this server is connected to it. For this server, the
    /// addresses at which its peers are connected to it.
    pub reached_at: Vec<String>,
    /// Whether this server is connected to the peer at the address in its settings.
    pub is_reached_as_configured: bool,
    /// The address of the peer in the settings of this server.
    #[doc(hidden)]
    pub configured: Option<String>,
    /// The start of the server that makes this announcement.
    #[doc(hidden)]
    pub incarnation: u64,
    /// The newest cluster version that its release knows.
    #[doc(hidden)]
    pub version: u16,
}

/// The effect of changed settings on the addresses in the log.
#[doc(hidden)]
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Overrides {
    /// The peer addresses that the operator has replaced, each with its server.
    pub replaced: BTreeSet<(ServerId, String)>,
    /// The address of some member, which is tried instead of each replaced one.
    pub seed: Option<String>,
}

impl Overrides {
    /// Returns whether the operator has replaced this peer address of a server.
    pub fn replaces(&self, server: ServerId, address: &str) -> bool {
        self.replaced.contains(&(server, address.to_owned()))
    }
}

/// Returns whether an address is a wildcard, such as `0.0.0.0:7379`, and so names no machine.
pub fn is_wildcard(address: &str) -> bool {
    address.parse::<SocketAddr>().is_ok_and(|address| address.ip().is_unspecified())
}

/// Returns whether an address is a loopback address, and so means something else on each machine.
pub fn is_loopback(address: &str) -> bool {
    let parsed = address.parse::<SocketAddr>();
    parsed.is_ok_and(|address| address.ip().to_canonical().is_loopback())
        || address.starts_with("localhost:")
}

/// Returns whether an address ends with a port at which a server can listen.
#[doc(hidden)]
pub fn has_port(address: &str) -> bool {
    address.rsplit_once(':').is_some_and(|(_, port)| port.parse::<NonZeroU16>().is_ok())
}

/// Returns the port of `address` on the host of `other`.
pub fn with_host_of(address: &str, other: &str) -> String {
    match address.rsplit_once(':').zip(other.rsplit_once(':')) {
        Some(((_, port), (host, _))) => format!("{host}:{port}"),
        None => address.to_owned(),
    }
}

/// Returns the addresses of a server with the peer address `peers`, whose host replaces the
/// wildcards in the other two.
pub fn with_peer_address(announced: &Addresses, peers: &str) -> Addresses {
    Addresses {
        peers: peers.to_owned(),
        clients: reachable(&announced.clients, peers),
        http: announced.http.as_ref().map(|http| reachable(http, peers)),
    }
}

/// The peer addresses that one server knows for another one, in the order of preference.
#[derive(Default)]
pub(crate) struct AddressBook {
    /// The address in the settings, which know how this machine reaches the peer.
    pub(crate) configured: Option<String>,
    /// The address in the log.
    pub(crate) listed: Option<String>,
    /// The address that the peer has announced when it connected.
    pub(crate) announced: Option<String>,
    /// The address that the peer has announced to a third server. Two servers that have both moved
    /// find each other this way.
    pub(crate) relayed: Option<String>,
    /// The last address at which the peer has answered.
    pub(crate) answered: Option<Answer>,
    /// The new address of a peer that has moved since it has last answered.
    moved_to: Option<String>,
    /// The address that such a peer has announced before, unless it has been tried since.
    moved_from: Option<String>,
    /// The address at which the peer has last connected to this server.
    pub(crate) dials: Option<String>,
    /// The addresses that have accepted no connection at the last attempt, since the peer has last
    /// connected to this server.
    pub(crate) vacant: BTreeSet<String>,
    /// The addresses at which the last attempt has failed slowly, the oldest failure first.
    slow: Vec<String>,
}

/// A completed handshake with a peer that this server has dialed.
pub(crate) struct Answer {
    /// The dialed address.
    pub(crate) address: String,
    /// The addresses that the peer announces.
    pub(crate) announced: Addresses,
    /// See [`Announcement::is_advertised`].
    pub(crate) is_advertised: bool,
    pub(crate) incarnation: u64,
    /// See [`Announcement::version`].
    pub(crate) version: u16,
}

impl AddressBook {
    /// Returns the addresses to try, in order. Those that time out come last, so they do not delay
    /// each reconnection. The first of them is where the peer was last known to be.
    pub(crate) fn candidates(&self) -> Vec<String> {
        let mut all: Vec<String> = Vec::new();
        let known = [&self.configured, &self.listed, &self.announced, &self.relayed];
        for address in known.into_iter().flatten() {
            if !address.is_empty() && !all.contains(address) {
                all.push(address.clone());
            }
        }
        // A wildcard reaches only this machine, so it is the last resort.
        if !all.iter().all(|address| is_wildcard(address)) {
            all.retain(|address| !is_wildcard(address) || self.is_configured(address));
        }
        let answered = self.answered.as_ref().map(|answer| &answer.address);
        let last_known = self.moved_to.as_ref().or(answered);
        // The other slow addresses take turns, so none costs two timeouts in a row.
        all.sort_by_key(|address| {
            let turn = self.slow.iter().position(|slow| slow == address)?;
            Some((Some(address) != last_known, turn))
        });
        all
    }

    /// Returns the time that an attempt to connect to an address may take.
    ///
    /// The machine that a peer has left is often gone, and the quorum may need that peer. So the
    /// first attempt there is short. It is not skipped, because a peer that only advertises
    /// another address still answers at the one that the operator has configured.
    pub(crate) fn connect_timeout(&self, address: &str, usual: Duration) -> Duration {
        let has_left = self.moved_from.as_deref() == Some(address);
        if has_left { usual / LEFT_ADDRESS_DIVISOR } else { usual }
    }

    /// Records that the peer has answered.
    pub(crate) fn note_answer(&mut self, answer: Answer) {
        self.note_attempt(&answer.address, false);
        self.answered = Some(answer);
        self.moved_to = None;
        self.moved_from = None;
    }

    /// Records that the peer has connected to this server, with the address that it announces.
    pub(crate) fn note_connection(&mut self, announced: Option<String>, dialed: Option<String>) {
        if self.announced.is_some() && self.announced != announced {
            self.moved_to.clone_from(&announced);
            self.moved_from = self.announced.take();
        }
        self.announced = announced;
        self.relayed = None;
        self.dials = dialed;
        self.vacant.clear();
    }

    /// Returns whether the settings name this address.
    pub(crate) fn is_configured(&self, address: &str) -> bool {
        self.configured.as_deref() == Some(address)
    }

    /// Records whether an attempt at an address has failed slowly.
    pub(crate) fn note_attempt(&mut self, address: &str, is_slow: bool) {
        self.moved_from.take_if(|left| left == address);
        let known = self.candidates();
        self.slow.retain(|slow| slow != address && known.contains(slow));
        self.slow.extend(is_slow.then(|| address.to_owned()));
    }
}

#[cfg(test)]
mod tests {
    use super::{AddressBook, Answer};
    use std::time::Duration;

    fn book([configured, listed, announced]: [&str; 3]) -> AddressBook {
        let [configured, listed, announced] =
            [configured, listed, announced].map(|address| Some(address.to_owned()));
        AddressBook { configured, listed, announced, ..AddressBook::default() }
    }

    fn answer_at(address: &str) -> Answer {
        let announced = Default::default();
        Answer {
            address: address.into(),
            announced,
            is_advertised: false,
            incarnation: 1,
            version: 1,
        }
    }

    /// Returns the connect timeout of each candidate, in milliseconds.
    fn timeouts(book: &AddressBook) -> Vec<u128> {
        let timeout = |address: &String| book.connect_timeout(address, Duration::from_secs(1));
        book.candidates().iter().map(|address| timeout(address).as_millis()).collect()
    }

    #[test]
    fn only_the_first_attempt_at_an_address_that_the_peer_has_left_is_short() {
        let mut book = book(["proxy:1", "old:1", "old:1"]);
        book.note_connection(Some("old:1".into()), None);
        assert_eq!(timeouts(&book), [1000, 1000]);

        book.note_connection(Some("new:1".into()), None);
        book.note_attempt("proxy:1", false);
        assert_eq!(book.candidates(), ["proxy:1", "old:1", "new:1"]);
        assert_eq!(timeouts(&book), [1000, 250, 1000]);

        // The old address may be far away, and still the only one that works.
        book.note_attempt("old:1", true);
        assert_eq!(timeouts(&book), [1000, 1000, 1000]);
    }

    #[test]
    fn wildcard_is_the_last_resort() {
        assert_eq!(book(["", "0.0.0.0:1", ""]).candidates(), ["0.0.0.0:1"]);
        assert_eq!(book(["a:1", "0.0.0.0:1", "a:1"]).candidates(), ["a:1"]);
    }

    #[test]
    fn addresses_that_time_out_come_last() {
        let mut book = book(["a:1", "b:1", "c:1"]);
        book.note_attempt("a:1", true);
        book.note_attempt("b:1", false);
        assert_eq!(book.candidates(), ["b:1", "c:1", "a:1"]);
        // The machine of the peer is switched off.
        book.note_answer(answer_at("c:1"));
        book.note_attempt("b:1", true);
        book.note_attempt("c:1", true);
        assert_eq!(book.candidates(), ["c:1", "a:1", "b:1"]);
        book.note_attempt("a:1", false);
        assert_eq!(book.candidates(), ["a:1", "c:1", "b:1"]);
    }

    #[test]
    fn the_address_that_has_just_timed_out_does_not_begin_the_next_round() {
        let mut book = book(["old:1", "", "new:1"]);
        book.note_attempt("new:1", true);
        book.note_attempt("old:1", true);
        assert_eq!(book.candidates(), ["new:1", "old:1"]);
    }

    #[test]
    fn after_a_cut_the_new_address_of_a_peer_that_has_moved_comes_first() {
        let mut book = book(["old:1", "new:1", "old:1"]);
        book.note_answer(answer_at("old:1"));
        book.note_attempt("old:1", true);
        book.note_attempt("new:1", true);
        book.note_connection(Some("old:1".into()), None);
        assert_eq!(book.candidates(), ["old:1", "new:1"]);
        book.note_connection(Some("new:1".into()), None);
        assert_eq!(book.candidates(), ["new:1", "old:1"]);

        // Behind NAT, the announced address is of no use.
        book.note_answer(answer_at("old:1"));
        book.note_attempt("old:1", true);
        book.note_connection(Some("new:1".into()), None);
        assert_eq!(book.candidates(), ["old:1", "new:1"]);
    }
}
