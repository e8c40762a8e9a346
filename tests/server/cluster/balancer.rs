//! A load balancer on loopback. Its threads end with the test program.

use std::io;
use std::net::{Shutdown, TcpListener, TcpStream};
use std::thread;

/// Returns a port whose connections lead to these ports in turn.
pub(crate) fn balancer(ports: Vec<u16>) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let own = listener.local_addr().expect("bound").port();
    thread::spawn(move || {
        let clients = listener.incoming().map_while(Result::ok);
        for (client, port) in clients.zip(ports.into_iter().cycle()) {
            thread::spawn(move || forward(&client, port));
        }
    });
    own
}

fn forward(client: &TcpStream, port: u16) -> io::Result<()> {
    let server = &TcpStream::connect(("127.0.0.1", port))?;
    thread::scope(|scope| {
        for (mut from, mut to) in [(client, server), (server, client)] {
            scope.spawn(move || {
                // Either side may hang up at any time.
                let _ = io::copy(&mut from, &mut to);
                let _ = to.shutdown(Shutdown::Both);
            });
        }
    });
    Ok(())
}
