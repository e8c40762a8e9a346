//! Blocking TCP connects with a timeout.

use std::io::{self, ErrorKind};
use std::net::{SocketAddr, TcpStream, ToSocketAddrs};
use std::time::{Duration, Instant};

/// Connects to the first address of a host that accepts. Also returns the end of the `timeout`.
///
/// The timeout begins after the name lookup, which has the time limits of the system. While the
/// first name server is down, each lookup takes seconds, and no attempt would have any time left.
///
/// # Errors
/// The host has no address, or none accepts in time.
pub(crate) fn connect(
    address: impl ToSocketAddrs,
    timeout: Duration,
) -> io::Result<(TcpStream, Instant)> {
    let places: Vec<SocketAddr> = address.to_socket_addrs()?.collect();
    let until = Instant::now() + timeout;

    let mut last = io::Error::new(ErrorKind::NotFound, "the host has no address");
    for (remaining, place) in (1..=places.len() as u32).rev().zip(&places) {
        // An address that does not answer leaves time for the others.
        match TcpStream::connect_timeout(place, left(until) / remaining) {
            Ok(stream) => {
                stream.set_nodelay(true)?;
                return Ok((stream, until));
            }
            Err(error) => last = error,
        }
    }
    Err(last)
}

/// Returns the remaining time. Zero would mean no timeout at all.
pub(crate) fn left(until: Instant) -> Duration {
    until.saturating_duration_since(Instant::now()).max(Duration::from_millis(1))
}

#[cfg(test)]
mod tests {
    use super::{Duration, Instant, SocketAddr, ToSocketAddrs, connect, io};
    use std::sync::OnceLock;

    /// A name that records the end of its lookup.
    struct Name {
        address: SocketAddr,
        resolved: OnceLock<Instant>,
    }

    impl ToSocketAddrs for Name {
        type Iter = std::option::IntoIter<SocketAddr>;

        fn to_socket_addrs(&self) -> io::Result<Self::Iter> {
            self.resolved.get_or_init(Instant::now);
            self.address.to_socket_addrs()
        }
    }

    #[test]
    fn the_timeout_begins_after_the_name_lookup() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
        let name =
            Name { address: listener.local_addr().expect("bound"), resolved: OnceLock::new() };
        let timeout = Duration::from_secs(10);
        let (_, until) = connect(&name, timeout).expect("it listens");
        assert!(until >= *name.resolved.get().expect("it was looked up") + timeout);
    }
}
