//! The addresses that a server announces to its peers, and that the log records.

use crate::cli::shell::values::{Expected, host_and_port, is_destination, without_url};
use quorate_core::Addresses;
use quorate_peers::mesh::addresses::{is_wildcard, with_peer_address};
use std::net::SocketAddr;

/// The longest name in the DNS, with a colon and a port.
const MAX_LENGTH: usize = 253 + 6;

/// Parses `HOST[:PORT]`.
pub(super) fn advertised(text: &str) -> Result<String, Expected> {
    let text = without_url(text).map_or(text, |(authority, _)| authority);
    let address = with_port(text, 1);
    let is_plain = text.len() <= MAX_LENGTH && text.bytes().all(|byte| byte.is_ascii_graphic());
    let is_port = text.bytes().all(|byte| byte.is_ascii_digit());
    let is_valid = is_plain && !is_port && is_destination(&address) && !is_wildcard(&address);
    let what = "a host that other machines can reach, with an optional port, like db1.example:7379";
    is_valid.then(|| text.into()).ok_or_else(|| Expected::new(what, ""))
}

fn with_port(address: &str, port: u16) -> String {
    host_and_port(address).map_or_else(|| format!("{address}:{port}"), |_| address.to_owned())
}

/// The settings of one port.
#[derive(Clone, Copy)]
pub(super) struct PortSettings<'a> {
    pub(super) listen: &'a str,
    pub(super) advertise: Option<&'a str>,
}

impl PortSettings<'_> {
    /// Returns the address to announce for the listener at `bound`. Names stay unresolved.
    fn announced(self, bound: &str) -> String {
        let Some((_, port)) = host_and_port(bound) else { return bound.to_owned() };
        let is_name = self.listen.parse::<SocketAddr>().is_err() && !is_wildcard(bound);
        let name = host_and_port(self.listen).map(|(host, _)| host).filter(|_| is_name);
        self.advertise.or(name).map_or_else(|| bound.to_owned(), |host| with_port(host, port))
    }
}

/// Returns the addresses to announce for the listeners at `bound`.
pub(super) fn announced(
    bound: &Addresses,
    [peers, clients, http]: [PortSettings<'_>; 3],
) -> Addresses {
    let addresses = Addresses {
        peers: peers.announced(&bound.peers),
        clients: clients.announced(&bound.clients),
        http: bound.http.as_deref().map(|bound| http.announced(bound)),
    };
    match peers.advertise {
        Some(_) => with_peer_address(&addresses, &addresses.peers),
        // The leader replaces wildcards, because it knows how it reaches this server.
        None => addresses,
    }
}

#[test]
fn names_stay_unresolved_and_get_the_port_of_the_listener() {
    let (peers, clients, http) = ("10.0.0.1:1".into(), "0.0.0.0:2".into(), Some("[::]:3".into()));
    let bound = Addresses { peers, clients, http };
    let with = |listen, peers, clients| {
        let settings = [(listen, peers), ("0.0.0.0:2", clients), ("[::]:0", None)];
        let settings = settings.map(|(listen, advertise)| PortSettings { listen, advertise });
        let Addresses { peers, clients, http } = announced(&bound, settings);
        format!("{peers} {clients} {}", http.unwrap_or_default())
    };
    assert_eq!(with("10.0.0.1:1", None, None), "10.0.0.1:1 0.0.0.0:2 [::]:3");
    assert_eq!(with("db1:0", None, Some("[::1]")), "db1:1 [::1]:2 [::]:3");
    assert_eq!(with("db1:1", Some("nat"), None), "nat:1 nat:2 nat:3");
    assert_eq!(with("db1:1", Some("nat:8"), Some("lb:9")), "nat:8 lb:9 nat:3");
    for wrong in ["", "7379", "0.0.0.0", "[::]:1", "db1:0", "db1:x", "::1", "a b", "a,b", "a\nb"] {
        assert!(advertised(wrong).is_err(), "{wrong:?}");
    }
}
