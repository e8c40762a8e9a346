//! Attempts to connect to a name with two addresses. A closure stands in for the sockets.

use quorate_peers::net::host_addresses::{AnsweredIp, connect_to_any};
use std::io;
use std::io::ErrorKind::{
    self, ConnectionRefused, ConnectionReset, NetworkUnreachable, TimedOut, Unsupported,
};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

const ANSWERED: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 7379);
const OTHER: SocketAddr = SocketAddr::new(IpAddr::V6(Ipv6Addr::LOCALHOST), 7379);

fn answered() -> AnsweredIp {
    AnsweredIp::new("peer:7379", ANSWERED.ip()).expect("it is a name")
}

/// Makes one attempt, given the error of each address. Returns the error of the attempt.
fn attempt(
    answered: &mut AnsweredIp,
    host: &[(SocketAddr, Option<ErrorKind>)],
) -> Option<ErrorKind> {
    let addresses: Vec<SocketAddr> = host.iter().map(|(address, _)| *address).collect();
    let connected = connect_to_any(&addresses, Some(&*answered), |dialed| {
        let (_, error) = host.iter().find(|(address, _)| address == dialed).expect("it is listed");
        error.map_or(Ok(()), |kind| Err(io::Error::from(kind)))
    });
    let error = connected.err().map(|error| error.kind());
    answered.note_attempt(error);
    error
}

#[test]
fn only_the_refusal_of_the_address_that_has_answered_counts() {
    let errors = [ConnectionRefused, NetworkUnreachable, TimedOut, Unsupported].map(Some);
    for expected in errors {
        for other in errors {
            let mut answered = answered();
            let mut host = [(ANSWERED, expected), (OTHER, other)];
            for _ in 0..3 {
                assert_eq!(attempt(&mut answered, &host), expected, "{host:?}");
                host.reverse();
            }
        }
    }

    let moved = [(OTHER, Some(ConnectionRefused))];
    assert_eq!(attempt(&mut answered(), &moved), Some(ErrorKind::Other));
}

#[test]
fn other_addresses_are_tried_after_the_checks_for_an_exit() {
    for errors in [&[TimedOut][..], &[ConnectionReset, ConnectionRefused], &[ConnectionReset; 3]] {
        let mut answered = answered();
        for error in errors.iter().copied().map(Some) {
            assert_eq!(attempt(&mut answered, &[(OTHER, None), (ANSWERED, error)]), error);
        }
        assert_eq!(attempt(&mut answered, &[(ANSWERED, Some(TimedOut)), (OTHER, None)]), None);
    }
}
