//! Finds the cluster of a server whose release names it only on the peer port.
//!
//! The handshake on a peer port names the server, its cluster, and the sockets on which the same
//! process listens. Only one process can listen on a socket. So if the client or HTTP port in
//! question is among them, it belongs to that cluster.

use crate::cli::operate::operator::OperatorCredentials;
use quorate_peers::addresses::{is_wildcard, with_host_of};
use quorate_peers::introduction::{ask, visitor};
use std::net::{IpAddr, SocketAddr, ToSocketAddrs, UdpSocket};
use std::time::Duration;

/// The time in which a peer port must answer.
const TIMEOUT: Duration = Duration::from_secs(1);

/// A port that does not name its cluster.
#[derive(Clone, Copy)]
pub(crate) enum Port {
    Clients,
    Http,
}

/// Returns the id of the cluster of the server `name`, whose `port` is at `address`. The log has
/// the peer address `listed` for it. Returns `None` if no peer port there vouches for `address`.
pub(crate) fn from_peer_port(
    name: &str,
    listed: &str,
    port: Port,
    address: &str,
) -> Option<String> {
    let certificates = &OperatorCredentials::get().ok()?.certificates;
    let mut candidates = vec![with_host_of(listed, address)];
    if !is_wildcard(listed) && candidates[0] != listed {
        candidates.insert(0, listed.to_owned());
    }
    candidates.iter().find_map(|peers| {
        let who = ask(peers, &visitor(), certificates, TIMEOUT).ok()?;
        let bound = match port {
            Port::Clients => &who.member.addresses.clients,
            Port::Http => who.member.addresses.http.as_ref()?,
        };
        let bound: SocketAddr = bound.parse().ok()?;
        let machines: Vec<SocketAddr> = peers.to_socket_addrs().ok()?.collect();
        let is_its = |socket| machines.iter().any(|at| listens(bound, at.ip(), socket, is_local));
        let vouches = who.id().to_string() == name && address.to_socket_addrs().ok()?.any(is_its);
        who.cluster_id().filter(|_| vouches)
    })
}

/// Returns whether connections to `socket` reach the listener `bound` of a process on `machine`.
fn listens(
    bound: SocketAddr,
    machine: IpAddr,
    socket: SocketAddr,
    is_local: impl Fn(IpAddr) -> bool,
) -> bool {
    let is_same_machine = || machine == socket.ip() || is_local(machine) && is_local(socket.ip());
    bound.port() == socket.port()
        && match bound.ip() {
            ip if ip.is_unspecified() => is_same_machine(),
            ip => ip == socket.ip() && (!ip.is_loopback() || is_same_machine()),
        }
}

/// Returns whether an address belongs to this machine.
fn is_local(ip: IpAddr) -> bool {
    UdpSocket::bind((ip, 0)).is_ok()
}

#[test]
fn a_peer_port_vouches_only_for_sockets_of_its_process() {
    let is_local = |ip: IpAddr| ip.is_loopback() || ip.to_string() == "10.0.0.1";
    for (bound, machine, socket, expected) in [
        ("10.0.0.2:6379", "10.0.0.2", "10.0.0.2:6379", true),
        ("10.1.0.2:6379", "10.0.0.2", "10.1.0.2:6379", true),
        ("10.0.0.2:6379", "10.0.0.2", "10.0.0.2:6380", false),
        ("10.0.0.2:6379", "10.0.0.2", "10.0.0.3:6379", false),
        ("0.0.0.0:6379", "10.0.0.2", "10.0.0.2:6379", true),
        ("0.0.0.0:6379", "10.0.0.2", "10.0.0.3:6379", false),
        ("0.0.0.0:6379", "10.0.0.1", "127.0.0.1:6379", true),
        ("127.0.0.1:6379", "10.0.0.1", "127.0.0.1:6379", true),
        ("127.0.0.1:6379", "10.0.0.2", "127.0.0.1:6379", false),
    ] {
        let [bound, socket] = [bound, socket].map(|text| text.parse().expect("an address"));
        let found = listens(bound, machine.parse().expect("an address"), socket, is_local);
        assert_eq!(found, expected, "{bound} on {machine}, {socket}");
    }
}
