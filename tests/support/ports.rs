//! Finds free ports on loopback.

use std::net::TcpListener;
use std::ops::Range;
use std::sync::{Mutex, PoisonError};

/// The ports of one server. The system chooses its HTTP port.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Ports {
    /// The peer port.
    pub peers: u16,
    /// The client port.
    pub clients: u16,
}

impl Ports {
    /// Returns two free ports.
    pub fn free() -> Ports {
        let ports = free_ports(2);
        Ports { peers: ports[0], clients: ports[1] }
    }
}

/// The ports that tests use. They lie below the ephemeral range, so that no outgoing connection takes
/// the port of a stopped server.
const PORTS: Range<u16> = 10_000..32_000;

/// The number of ports that a process reserves at once.
const BLOCK: u16 = 50;

/// Blocks of ports that no other process of the tests uses. A listener on its first port reserves a
/// block until this process ends.
struct Reserved {
    listeners: Vec<TcpListener>,
    unused: Range<u16>,
}

impl Reserved {
    const NONE: Reserved = Reserved { listeners: Vec::new(), unused: 0..0 };

    /// Returns a free port that it has never returned.
    fn take(&mut self, random: &mut fastrand::Rng) -> u16 {
        let bind = |port: u16| TcpListener::bind(("127.0.0.1", port));
        for _ in 0..10_000 {
            if let Some(port) = self.unused.find(|port| bind(*port).is_ok()) {
                return port;
            }
            let first = random.u16(PORTS) / BLOCK * BLOCK;
            if let Ok(listener) = bind(first) {
                self.listeners.push(listener);
                self.unused = first + 1..first + BLOCK;
            }
        }
        panic!("no free ports on loopback in {PORTS:?}");
    }
}

/// Returns free ports. No running test gets one of them again, in this process or in another.
pub fn free_ports(count: usize) -> Vec<u16> {
    static RESERVED: Mutex<Reserved> = Mutex::new(Reserved::NONE);
    let mut reserved = RESERVED.lock().unwrap_or_else(PoisonError::into_inner);
    // A process should not begin with the block that the last one has just left.
    let mut random = fastrand::Rng::with_seed(std::process::id().into());
    (0..count).map(|_| reserved.take(&mut random)).collect()
}

#[cfg(test)]
mod tests {
    use super::{BLOCK, Reserved, free_ports};

    #[test]
    fn free_ports_differ() {
        let mut ports = [free_ports(300), free_ports(300)].concat();
        ports.sort_unstable();
        ports.dedup();
        assert_eq!(ports.len(), 600);
    }

    #[test]
    fn two_processes_with_the_same_candidates_get_different_blocks() {
        let mut processes = [Reserved::NONE; 2];
        let ports = processes.each_mut().map(|one| one.take(&mut fastrand::Rng::with_seed(1)));
        assert_ne!(ports[0] / BLOCK, ports[1] / BLOCK);
    }
}
