//! A blocking RESP client with a timeout.

use quorate_kv::resp::{self, Value, decode};
use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::thread;
use std::time::{Duration, Instant};

/// A connection to a server.
pub struct Client {
    /// The socket, for tests that send raw bytes.
    pub stream: TcpStream,
    arrived: Vec<u8>,
}

impl Client {
    /// Connects to a port on loopback. The timeout applies to each reply.
    pub fn connect(port: u16, timeout: Duration) -> io::Result<Client> {
        let stream = TcpStream::connect(("127.0.0.1", port))?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(timeout))?;
        Ok(Client { stream, arrived: Vec::new() })
    }

    /// Returns the next reply.
    pub fn receive(&mut self) -> io::Result<Value> {
        loop {
            if let Some((value, length)) = decode(&self.arrived).map_err(io::Error::other)? {
                self.arrived.drain(..length);
                return Ok(value);
            }
            let mut piece = [0; 65536];
            match self.stream.read(&mut piece) {
                Ok(0) => return Err(io::ErrorKind::UnexpectedEof.into()),
                Ok(count) => self.arrived.extend_from_slice(&piece[..count]),
                // A read with a timeout fails when a paused process resumes; see signal(7).
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
    }

    /// Waits until the server closes the connection. Returns `false` after a reply or a timeout.
    pub fn is_closed(&mut self) -> bool {
        use io::ErrorKind::{ConnectionReset, UnexpectedEof};
        self.receive().is_err_and(|error| matches!(error.kind(), UnexpectedEof | ConnectionReset))
    }

    /// Sends a command without waiting for the reply.
    pub fn send(&mut self, words: &[&str]) -> io::Result<()> {
        let mut out = Vec::new();
        resp::write_array(&mut out, words.len());
        words.iter().for_each(|word| resp::write_bulk(&mut out, word.as_bytes()));
        self.stream.write_all(&out)
    }

    /// Sends a command and returns the reply.
    pub fn request(&mut self, words: &[&str]) -> io::Result<Value> {
        self.send(words)?;
        self.receive()
    }

    /// Repeats a command while its error has one of these prefixes. It is for tests of failover,
    /// in which an election can cause such errors at any time.
    pub fn request_until_done(&mut self, words: &[&str], again: &[&str]) -> Value {
        let start = Instant::now();
        loop {
            match self.request(words).expect("a reply") {
                Value::Error(error) if again.iter().any(|why| error.starts_with(why)) => {
                    assert!(start.elapsed() < Duration::from_secs(20), "{words:?}: {error}");
                    thread::sleep(Duration::from_millis(10));
                }
                value => return value,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Client;
    use std::io::ErrorKind;
    use std::net::TcpListener;
    use std::time::Duration;

    #[test]
    fn requests_to_a_silent_server_time_out() {
        let silent = TcpListener::bind(("127.0.0.1", 0)).expect("a free port");
        let port = silent.local_addr().expect("bound").port();
        let mut client = Client::connect(port, Duration::from_millis(20)).expect("connected");
        assert_eq!(client.request(&["PING"]).expect_err("no reply").kind(), ErrorKind::WouldBlock);
    }
}
