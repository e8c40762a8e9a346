//! Accepts connections, and gives each a thread of its own.

use crate::lines;
use crate::queue::Queue;
use std::io;
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::thread;
use std::time::Duration;

/// The pause after a failed `accept`. The process may be out of file descriptors.
const PAUSE: Duration = Duration::from_millis(100);

/// Starts the thread that listens at `address`, and serves at most `limit` connections at once.
pub(crate) fn start(
    address: SocketAddr,
    limit: usize,
    serve: impl Fn(&TcpStream) -> io::Result<()> + Clone + Send + 'static,
) -> Result<(), String> {
    let listener = TcpListener::bind(address)
        .map_err(|error| format!("cannot listen at {address}: {error}"))?;

    // This queue is a semaphore: it holds one item for each open connection.
    let open = Queue::new(limit);
    thread::spawn(move || {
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
    });
    Ok(())
}
