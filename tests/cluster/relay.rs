//! A mapped client port of a server that does not name its cluster, like one of release 59e9f2e.

use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::thread;

/// A relay on loopback. Its threads end with the test program.
pub(crate) struct Relay {
    pub(crate) port: u16,
}

impl Relay {
    /// Starts a relay to a client port.
    pub(crate) fn to(port: u16) -> Relay {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let relay = Relay { port: listener.local_addr().expect("bound").port() };
        thread::spawn(move || {
            for client in listener.incoming().map_while(Result::ok) {
                thread::spawn(move || forward(&client, port));
            }
        });
        relay
    }
}

fn forward(client: &TcpStream, port: u16) -> io::Result<()> {
    let server = &TcpStream::connect(("127.0.0.1", port))?;
    thread::scope(|scope| {
        scope.spawn(|| {
            let _ = io::copy(&mut { client }, &mut { server });
            let _ = server.shutdown(Shutdown::Both);
        });
        // The server writes each short reply at once.
        let mut buffer = [0; 16 * 1024];
        while let Ok(count @ 1..) = { server }.read(&mut buffer) {
            let reply = String::from_utf8_lossy(&buffer[..count]);
            let _ = { client }.write_all(reply.replace("cluster_id=", "unknown_id=").as_bytes());
        }
        client.shutdown(Shutdown::Both)
    })
}
