//! Accepts connections, and gives each a thread of its own.

use crate::address::Address;
use crate::lines;
use crate::queue::Queue;
use std::io;
use std::net::{TcpListener, TcpStream};
use std::thread;
use std::time::Duration;

/// The pause after a failed `accept`. The process may be out of file descriptors.
const PAUSE: Duration = Duration::from_millis(100);

/// Starts the threads that listen at `address`, and serve at most `limit` connections at once.
pub(crate) fn start(
    address: &Address,
    limit: usize,
    serve: impl Fn(&TcpStream) -> io::Result<()> + Clone + Send + 'static,
) -> Result<(), String> {
    let listeners = address.listen().map_err(|error| {
        let remedy = "run this file on the machine with that address, while its ports are free";
        format!("cannot listen at {address}: {error}; {remedy}")
    })?;

    // This queue is a semaphore: it holds one item for each open connection.
    let open = Queue::new(limit);
    for listener in listeners {
        let open = open.clone();
        let serve = serve.clone();
        thread::spawn(move || accept(&listener, &open, limit, serve));
    }
    Ok(())
}

fn accept(
    listener: &TcpListener,
    open: &Queue<()>,
    limit: usize,
    serve: impl Fn(&TcpStream) -> io::Result<()> + Clone + Send + 'static,
) {
    for stream in listener.incoming() {
        let Ok(stream) = stream else {
            thread::sleep(PAUSE);
            continue;
        };
        if !open.push_or_drop(()) {
            let refusal = format!("error: this server already has {limit} clients; close one");
            _ = lines::write(&stream, &refusal);
            continue;
        }

        let open = open.clone();
        let serve = serve.clone();
        thread::spawn(move || {
            // An error ends only this connection.
            _ = serve(&stream);
            open.pop();
        });
    }
}
