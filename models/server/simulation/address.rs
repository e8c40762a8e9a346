//! Maps between machine numbers, server ids and addresses.

use quorate_core::ServerId;
use std::net::SocketAddrV4;

/// The directory of the log on each machine.
pub(crate) const DIRECTORY: &str = "/data/log";

/// The host of all clients. It is not a machine.
pub(crate) const CLIENTS: usize = usize::MAX;

/// Returns the id of the server on a machine.
pub(crate) fn server_id(machine: usize) -> ServerId {
    let id = u32::try_from(machine + 1).unwrap_or(u32::MAX);
    ServerId::new(id).unwrap_or_else(|| unreachable!("{id} is positive"))
}

/// Returns the machine of a server.
pub(crate) fn machine_of(server: ServerId) -> usize {
    server.get() as usize - 1
}

/// Returns the IP address of a machine.
pub(crate) fn ip(machine: usize) -> [u8; 4] {
    let [_, high, middle, low] = server_id(machine).get().to_be_bytes();
    [10, high, middle, low]
}

/// Returns the machine with this peer address.
pub(crate) fn machine_at(address: &str) -> Option<usize> {
    let address: SocketAddrV4 = address.parse().ok()?;
    let [_, high, middle, low] = address.ip().octets();
    Some(machine_of(ServerId::new(u32::from_be_bytes([0, high, middle, low]))?))
}

/// Returns a machine's peer address after this number of moves.
pub(crate) fn address(machine: usize, moves: u16) -> String {
    let [a, b, c, d] = ip(machine);
    format!("{a}.{b}.{c}.{d}:{}", moves.wrapping_add(7_000))
}
