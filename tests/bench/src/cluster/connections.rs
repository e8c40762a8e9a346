//! Client connections that one thread serves.
//!
//! Clients share the cores with the servers that they measure. A thread for each client would
//! add context switches that cost more than some servers do. redis-benchmark serves all clients
//! with one thread for the same reason. A busy thread reads replies late, so the benchmark also
//! measures the CPU time of this thread.

use mio::{Events, Poll};
use quorate_kv::resp::{Value, decode, write_array, write_bulk};
use quorate_peers::certificates::Certificates;
use quorate_peers::net::socket::{Sockets, Stream};
use quorate_peers::net::tls_stream::MaybeTlsStream;
use std::io::{self, ErrorKind, Read, Write};
use std::time::{Duration, Instant};

/// The maximum number of connections that one poll reports.
const EVENTS: usize = 1_024;
const BUFFER_BYTES: usize = 16_384;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// Carries the requests of numbered clients, and their replies.
pub(super) trait Transport {
    /// Sends a command. Each client has at most one pending request.
    fn request(&mut self, number: usize, words: &[&[u8]]) -> Result<(), String>;

    /// Waits for replies until the timeout, and adds them to the list.
    fn poll(&mut self, timeout: Duration, replies: &mut Vec<Reply>) -> Result<(), String>;
}

/// Connections to servers, numbered from zero.
pub(super) struct Connections {
    poll: Poll,
    events: Events,
    connections: Vec<Connection>,
    buffer: Box<[u8; BUFFER_BYTES]>,
    certificates: Certificates,
}

struct Connection {
    stream: MaybeTlsStream,
    received: Vec<u8>,
    unsent: Vec<u8>,
    /// The time of the request that waits for its reply.
    requested: Option<Instant>,
}

/// The reply to a request.
pub(super) struct Reply {
    pub(super) connection: usize,
    /// The time since the request.
    pub(super) latency: Duration,
    /// The value, or the error that ended the connection.
    pub(super) value: Result<Value, String>,
}

impl Connections {
    /// Creates a poll without connections. With certificates, they will use TLS.
    pub(super) fn new(certificates: Certificates) -> Result<Connections, String> {
        let poll = Poll::new().map_err(|error| error.to_string())?;
        let events = Events::with_capacity(EVENTS);
        Ok(Connections {
            poll,
            events,
            connections: Vec::new(),
            buffer: Box::new([0; BUFFER_BYTES]),
            certificates,
        })
    }

    /// Connects to a port on loopback. Returns the number of the connection.
    pub(super) fn connect(&mut self, port: u16) -> Result<usize, String> {
        let number = self.connections.len();
        let mut connect = || {
            let until = Instant::now() + CONNECT_TIMEOUT;
            let mut stream = self.certificates.connect(&format!("127.0.0.1:{port}"), until)?;
            stream.unblock()?;
            self.poll.register(&mut stream, number)?;
            Ok(stream)
        };
        let stream = connect().map_err(|error: io::Error| format!("port {port}: {error}"))?;
        let (received, unsent) = (Vec::new(), Vec::new());
        self.connections.push(Connection { stream, received, unsent, requested: None });
        Ok(number)
    }
}

impl Transport for Connections {
    fn request(&mut self, number: usize, words: &[&[u8]]) -> Result<(), String> {
        let connection = &mut self.connections[number];
        write_array(&mut connection.unsent, words.len());
        words.iter().for_each(|word| write_bulk(&mut connection.unsent, word));
        connection.requested = Some(Instant::now());
        connection.send().map_err(|error| error.to_string())
    }

    fn poll(&mut self, timeout: Duration, replies: &mut Vec<Reply>) -> Result<(), String> {
        match self.poll.poll(&mut self.events, Some(timeout)) {
            Err(error) if error.kind() == ErrorKind::Interrupted => return Ok(()),
            polled => polled.map_err(|error| error.to_string())?,
        }
        for event in &self.events {
            let number = event.token().0;
            let connection = &mut self.connections[number];
            let value = connection.receive(event.is_read_closed(), self.buffer.as_mut_slice());
            let Some(value) = value.transpose() else { continue };
            // A server may close a connection without a pending request.
            if let Some(requested) = connection.requested.take() {
                replies.push(Reply { connection: number, latency: requested.elapsed(), value });
            }
        }
        Ok(())
    }
}

impl Connection {
    /// Sends as many bytes as the socket accepts. The next poll continues.
    fn send(&mut self) -> io::Result<()> {
        while !self.unsent.is_empty() {
            match self.stream.write(&self.unsent) {
                Ok(count) => drop(self.unsent.drain(..count)),
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                Err(error) if error.kind() == ErrorKind::Interrupted => (),
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Returns the reply if it is complete. Events are edge-triggered, so this reads all bytes.
    fn receive(&mut self, is_closed: bool, buffer: &mut [u8]) -> Result<Option<Value>, String> {
        self.send().map_err(|error| error.to_string())?;
        let mut has_ended = false;
        while !has_ended {
            match self.stream.read(buffer) {
                Ok(0) => has_ended = true,
                Ok(count) => {
                    self.received.extend_from_slice(&buffer[..count]);
                    // By epoll(7), a short read has emptied an open stream.
                    if count < buffer.len() && !is_closed && !self.stream.has_more() {
                        break;
                    }
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                Err(error) if error.kind() == ErrorKind::Interrupted => (),
                Err(error) => return Err(error.to_string()),
            }
        }
        if has_ended {
            // Libraries close such a connection, and a stopping server waits for that.
            self.stream.end_writing();
        }

        match decode(&self.received)? {
            None if has_ended => Err("connection closed before the reply".into()),
            None => Ok(None),
            Some((value, length)) => {
                self.received.drain(..length);
                Ok(Some(value))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Certificates, Connections, Transport, Value};
    use std::io::{Read, Write};
    use std::net::TcpListener;
    use std::thread;
    use std::time::{Duration, Instant};

    const TIMEOUT: Duration = Duration::from_secs(60);

    /// Starts a server that sends each reply on all connections, and then closes them.
    fn server(
        connections: usize,
        replies: &'static [&'static [u8]],
    ) -> (u16, thread::JoinHandle<()>) {
        let listener = TcpListener::bind(("127.0.0.1", 0)).expect("a free port");
        let port = listener.local_addr().expect("bound").port();
        let serve = move || {
            let accepted = (0..connections).map(|_| listener.accept().expect("a client").0);
            let mut streams: Vec<_> = accepted.collect();
            for reply in replies {
                for stream in &mut streams {
                    assert!(stream.read(&mut [0; 4_096]).expect("a request") > 0);
                    stream.write_all(reply).expect("sent");
                }
            }
        };
        (port, thread::spawn(serve))
    }

    #[test]
    fn each_connection_receives_its_reply_and_its_end() {
        let (port, server) = server(3, &[b"+OK\r\n", b"$1\r"]);
        let mut connections = Connections::new(Certificates::default()).expect("a poll");
        for number in 0..3 {
            assert_eq!(connections.connect(port), Ok(number));
            connections.request(number, &[b"SET", b"k", b"v"]).expect("sent");
        }
        for is_complete in [true, false] {
            let (start, mut replies) = (Instant::now(), Vec::new());
            while replies.len() < 3 {
                assert!(start.elapsed() < TIMEOUT, "{} replies", replies.len());
                connections.poll(TIMEOUT, &mut replies).expect("polled");
            }
            replies.sort_by_key(|reply| reply.connection);
            for (number, reply) in replies.iter().enumerate() {
                assert_eq!(reply.connection, number);
                assert_eq!(reply.value == Ok(Value::OK), is_complete, "{:?}", reply.value);
                assert_eq!(reply.value.is_ok(), is_complete);
                if is_complete {
                    connections.request(number, &[b"GET", b"k"]).expect("sent");
                }
            }
        }
        server.join().expect("no panic");
    }
}
