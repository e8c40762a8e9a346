//! After a clean stop, a client that keeps reading has the reply to each write that took effect.

use crate::harness::HARNESS;
use quorate_kv::resp::{Value, decode};
use quorate_peers::certificates::Certificates;
use quorate_peers::net::tls_stream::MaybeTlsStream;
use quorate_server_support::Cluster;
use quorate_support::{Signal, TIMEOUT, signal, wait_until};
use std::fs;
use std::io::{ErrorKind, Read, Write};
use std::net::TcpStream;
use std::time::Instant;

/// The replies to the reads exceed the client's receive buffer, so most of them wait at the server.
const ROUND: &[u8] = b"*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n*2\r\n$3\r\nGET\r\n$4\r\npage\r\n";
const ROUNDS: usize = 40;
const PAGE: usize = 20_000;

/// A connection with or without TLS.
struct Connection {
    stream: MaybeTlsStream,
    arrived: Vec<u8>,
}

impl Connection {
    /// Connects to the only server, once it answers reads.
    fn open(cluster: &Cluster, certificates: &Certificates) -> Connection {
        let address = format!("127.0.0.1:{}", cluster.ports[0].clients);
        let mut connection = None;
        wait_until("the server answers", || {
            let Ok(mut stream) = certificates.connect(&address, Instant::now() + TIMEOUT) else {
                return false;
            };
            stream.block(TIMEOUT).expect("it is open");
            let connection = connection.insert(Connection { stream, arrived: Vec::new() });
            matches!(connection.ask("DBSIZE"), Some(Value::Integer(_)))
        });
        connection.expect("it has answered")
    }

    /// Ignores a failure, after which replies may still be readable.
    fn send(&mut self, bytes: &[u8]) {
        let _ = self.stream.write_all(bytes);
    }

    /// Returns `None` if the connection has ended.
    fn receive(&mut self) -> Option<Value> {
        loop {
            if let Some((value, length)) = decode(&self.arrived).expect("it is a reply") {
                self.arrived.drain(..length);
                return Some(value);
            }
            let mut piece = [0; 16 * 1024];
            match self.stream.read(&mut piece) {
                Ok(count @ 1..) => self.arrived.extend_from_slice(&piece[..count]),
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Ok(0) | Err(_) => return None,
            }
        }
    }

    fn ask(&mut self, line: &str) -> Option<Value> {
        self.send(format!("{line}\r\n").as_bytes());
        self.receive()
    }

    fn counter(&mut self) -> usize {
        match self.ask("GET n") {
            Some(Value::Bulk(digits)) => {
                String::from_utf8_lossy(&digits).parse().expect("a number")
            }
            other => panic!("{other:?}"),
        }
    }
}

/// Stops the server when it has this many bytes of the stream, and then sends the rest. Returns the
/// number of increments that the client sees succeed.
fn stop_at(cluster: &mut Cluster, certificates: &Certificates, offset: usize) -> usize {
    let mut observer = Connection::open(cluster, certificates);
    assert_eq!(observer.ask(&format!("MSET n 0 page {}", "x".repeat(PAGE))), Some(Value::OK));

    let mut client = Connection::open(cluster, certificates);
    let stream = ROUND.repeat(ROUNDS);
    let (first, rest) = stream.split_at(offset);
    client.send(first);
    wait_until("the increments take effect", || observer.counter() >= offset / ROUND.len());
    drop(observer);

    signal(Signal::TERM, cluster.pid(0));
    let port = cluster.ports[0].clients;
    wait_until("the stop begins", || TcpStream::connect(("127.0.0.1", port)).is_err());

    // As on a shared connection, commands follow while replies are in transit.
    let mut pieces = rest.chunks(ROUND.len() - 5);
    let mut increments = 0;
    for _ in 0..2 * ROUNDS {
        client.send(pieces.next().unwrap_or(b""));
        if pieces.len() == 0 {
            client.send(b"PING\r\n");
        }
        let Some(reply) = client.receive() else { break };
        increments += usize::from(matches!(reply, Value::Integer(_)));
    }
    drop(client);

    let mut process = cluster.servers[0].take().expect("a running server");
    assert_eq!(process.wait().code(), Some(0), "{}", cluster.lines(0));
    increments
}

fn stop_at_many_points(mut cluster: Cluster, certificates: &Certificates) {
    cluster.start_server(0, &["--init"]);
    // The start of a round, its name, the end of its increment, and its read.
    for within_round in [0, 10, 21, 30] {
        for rounds in [1, ROUNDS / 2, ROUNDS - 1] {
            let offset = rounds * ROUND.len() + within_round;
            let answered = stop_at(&mut cluster, certificates, offset);

            cluster.start_server(0, &[]);
            let counter = Connection::open(&cluster, certificates).counter();
            assert_eq!(answered, counter, "after a stop at byte {offset}");
        }
    }
}

/// An only server need not wait long for its election.
const OPTIONS: [&str; 6] =
    ["--heartbeat", "5ms", "--election-min", "20ms", "--election-max", "40ms"];

#[test]
fn each_increment_of_a_stopped_stream_has_its_reply() {
    let cluster = HARNESS.concurrent().prepare("clean_stop", 1, &OPTIONS);
    stop_at_many_points(cluster, &Certificates::default());
}

#[test]
fn each_increment_of_a_stopped_stream_has_its_reply_with_tls() {
    let cluster = HARNESS.concurrent().prepare("clean_stop_with_tls", 1, &OPTIONS);
    let folder = cluster.certify(0..1);
    fs::rename(folder.join("n1"), cluster.credentials(0)).expect("renamed");
    fs::remove_file(cluster.credentials(0).join("users")).expect("removed");

    let certificates = Certificates::default();
    assert_eq!(certificates.load(&folder.join("operator"), None), Ok(true));
    stop_at_many_points(cluster, &certificates);
}
