//! A link to a peer port that can be slow or long, or silently lose its open connections.

use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, mpsc};
use std::thread;
use std::time::{Duration, Instant};

/// The link. Its threads end with the test program.
#[derive(Clone, Default)]
pub(crate) struct Relay(Arc<Shared>);

#[derive(Default)]
struct Shared {
    round_trip: Duration,
    /// The time that each byte takes. All connections share the link, so one holds this at a time.
    time_per_byte: Mutex<Duration>,
    connections: AtomicUsize,
    /// The connections with a lower number carry nothing.
    lost: AtomicUsize,
}

impl Relay {
    /// Returns a link that delays each direction by half of this time.
    pub(crate) fn with_round_trip(round_trip: Duration) -> Relay {
        Relay(Arc::new(Shared { round_trip, ..Shared::default() }))
    }

    /// Returns an address that leads to a port through this link.
    pub(crate) fn to(&self, port: u16) -> String {
        let listener = TcpListener::bind(("127.0.0.1", quorate_support::free_ports(1)[0])).unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let relay = self.clone();
        thread::spawn(move || {
            for sender in listener.incoming().flatten() {
                let Ok(receiver) = TcpStream::connect(("127.0.0.1", port)) else { continue };
                let number = relay.0.connections.fetch_add(1, Ordering::SeqCst);
                let ends = Arc::new([sender, receiver]);
                for from in 0..2 {
                    let relay = relay.clone();
                    let ends = Arc::clone(&ends);
                    let to = relay.delayed(ends[1 - from].try_clone().unwrap());
                    thread::spawn(move || relay.carry(number, &ends[from], &to));
                }
            }
        });
        address
    }

    pub(crate) fn limit_rate(&self, bytes_per_second: u32) {
        *self.0.time_per_byte.lock().unwrap() = Duration::from_secs(1) / bytes_per_second;
    }

    /// Lets each open connection accept writes forever, but deliver nothing, not even its end.
    pub(crate) fn lose_open_connections(&self) {
        self.0.lost.store(self.connections(), Ordering::SeqCst);
    }

    fn connections(&self) -> usize {
        self.0.connections.load(Ordering::SeqCst)
    }

    /// Starts the thread that delivers to one end of a new connection. No bytes mean its end.
    fn delayed(&self, mut to: TcpStream) -> mpsc::Sender<(Instant, Vec<u8>)> {
        let (sender, packets) = mpsc::channel::<(Instant, Vec<u8>)>();
        let one_way = self.0.round_trip / 2;
        // On a real link, nothing is sent before the handshake of TCP has finished.
        let connected = Instant::now() + self.0.round_trip;
        thread::spawn(move || -> io::Result<()> {
            to.set_nodelay(true)?;
            for (sent, bytes) in packets {
                let arrival = sent.max(connected) + one_way;
                thread::sleep(arrival.saturating_duration_since(Instant::now()));
                if bytes.is_empty() {
                    return to.shutdown(Shutdown::Both);
                }
                to.write_all(&bytes)?;
            }
            Ok(())
        });
        sender
    }

    fn carry(&self, number: usize, mut from: &TcpStream, to: &mpsc::Sender<(Instant, Vec<u8>)>) {
        let mut buffer = [0; 4096];
        loop {
            let count = from.read(&mut buffer).unwrap_or(0);
            let is_lost = number < self.0.lost.load(Ordering::SeqCst);
            if !is_lost {
                let time_per_byte = self.0.time_per_byte.lock().unwrap();
                thread::sleep(*time_per_byte * count as u32);
                if to.send((Instant::now(), buffer[..count].to_vec())).is_err() {
                    return;
                }
            }
            if count == 0 {
                return;
            }
        }
    }
}
