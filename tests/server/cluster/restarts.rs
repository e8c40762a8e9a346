//! Restarts of a leader under load. It hands over first, so that clients notice little.

use crate::harness::HARNESS;
use quorate_kv::resp::Value;
use quorate_server_support::Client;
use quorate_support::TIMEOUT;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

/// The number of measured restarts.
const RESTARTS: usize = 10;
const CLIENTS_PER_SERVER: usize = 4;

/// The replies to all clients.
#[derive(Default)]
struct Seen {
    acknowledged: Mutex<Vec<Instant>>,
    errors: Mutex<Vec<String>>,
    /// The number of connections that ended before a reply.
    closed: AtomicUsize,
    is_over: AtomicBool,
}

impl Seen {
    fn add<T>(list: &Mutex<Vec<T>>, item: T) {
        list.lock().unwrap_or_else(PoisonError::into_inner).push(item);
    }

    /// Writes to one server until the test is over. Connects again when the server is back.
    fn write(&self, port: u16) {
        while !self.is_over.load(Ordering::Relaxed) {
            let Ok(mut client) = Client::connect(port, TIMEOUT) else {
                thread::sleep(Duration::from_millis(10));
                continue;
            };
            while !self.is_over.load(Ordering::Relaxed) {
                match client.request(&["SET", "key", "value"]) {
                    Ok(Value::Simple(_)) => Seen::add(&self.acknowledged, Instant::now()),
                    Ok(other) => Seen::add(&self.errors, format!("{other:?}")),
                    // The server has stopped. It has read this command or not.
                    Err(_) => {
                        self.closed.fetch_add(1, Ordering::Relaxed);
                        break;
                    }
                }
            }
        }
    }

    /// Returns the longest time without an acknowledged write between two moments.
    fn longest_gap(&self, from: Instant, to: Instant) -> Duration {
        let mut times = self.acknowledged.lock().unwrap_or_else(PoisonError::into_inner).clone();
        times.retain(|time| (from..to).contains(time));
        times.extend([from, to]);
        times.sort_unstable();
        times.windows(2).map(|pair| pair[1] - pair[0]).max().unwrap_or_default()
    }
}

#[test]
fn a_leader_hands_over_before_it_stops() {
    let mut cluster = HARNESS.start("restarts", 3);
    let seen = Arc::new(Seen::default());
    let client = |port: u16| -> JoinHandle<()> {
        let seen = Arc::clone(&seen);
        thread::spawn(move || seen.write(port))
    };
    let ports = cluster.client_ports().into_iter().flat_map(|port| [port; CLIENTS_PER_SERVER]);
    let clients: Vec<JoinHandle<()>> = ports.map(client).collect();
    let mut gaps = Vec::new();
    for _ in 0..RESTARTS {
        let (leader, term) = cluster.leader_after(0);
        cluster.wait_until_caught_up((leader + 1) % 3);
        let begun = Instant::now();
        cluster.stop(leader);
        cluster.start_server(leader, &[]);
        cluster.leader_after(term);
        cluster.wait_until_caught_up(leader);
        gaps.push(seen.longest_gap(begun, Instant::now()).as_millis());
        let lines = cluster.lines(leader);
        let is_handed_over = lines.contains(&format!("term={term}: another server takes over"));
        assert!(is_handed_over, "{lines}");
    }
    seen.is_over.store(true, Ordering::Relaxed);
    clients.into_iter().for_each(|client| client.join().expect("no panic"));
    gaps.sort_unstable();
    println!("without an acknowledged write in {RESTARTS} restarts of the leader: {gaps:?} ms");
    println!("connections closed before a reply: {}", seen.closed.load(Ordering::Relaxed));
    let errors = seen.errors.lock().expect("not poisoned");
    assert!(errors.is_empty(), "{errors:?}");
}
