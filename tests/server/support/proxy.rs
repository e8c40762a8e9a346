//! Proxies between servers that drop, delay and stall messages.
//!
//! A connection between servers carries messages in one direction, so cutting a link is a partition
//! in one direction. The other one has no faults: it carries the answer to the hello, clock readings
//! and snapshots. A proxy loses whole frames, and the connection stays open. The first frame, with
//! the bytes before it, is the hello.
//!
//! With TLS, a proxy handles each record like a frame. No record after a lost one can be decrypted.
//! So the receiver closes the connection when the next record arrives, and the sender dials again.

use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

/// The conditions on a link.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub struct Conditions {
    /// The percentage of lost frames or TLS records.
    pub loss: u8,
    /// The maximum delay of a frame. Delays are random, but frames stay in order.
    pub delay: Duration,
    /// Whether the link delivers nothing until the conditions change.
    pub stalled: bool,
}

impl Conditions {
    /// All frames are lost, including those of new connections.
    pub const CUT: Conditions = Conditions { loss: 100, delay: Duration::ZERO, stalled: false };
}

/// The maximum number of delayed frames on a connection.
const QUEUE_LENGTH: usize = 1024;

/// The number of bytes that a link with a limited rate delivers at once.
const PIECE: usize = 8192;

const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// The bytes before the hello: `quorate\0` and the version of the protocol. Both this length and the
/// next are fixed by the wire format in `src/replica/peers/README.md`.
const PREAMBLE: usize = 10;

/// The bytes before the content of a frame: its length and its checksum.
const FRAME_HEADER: usize = 8;

/// The first byte of a connection with TLS.
const TLS: u8 = 22;

/// The number of bytes before the content of a TLS record. The last two are its length.
const TLS_HEADER: usize = 5;

/// A proxy from one server to another.
pub struct Link {
    /// The port of the proxy.
    pub port: u16,
    state: Arc<Mutex<State>>,
}

struct State {
    conditions: Conditions,
    /// The limit in bytes per second.
    rate: Option<u32>,
    random: fastrand::Rng,
    /// Both sockets of each connection.
    open: Vec<TcpStream>,
    is_over: bool,
}

fn lock(state: &Mutex<State>) -> MutexGuard<'_, State> {
    state.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Link {
    /// Starts a proxy for a port on loopback.
    pub fn to(port: u16, seed: u64) -> Link {
        let listener = TcpListener::bind(("127.0.0.1", 0)).expect("a free port");
        let here = listener.local_addr().expect("bound").port();
        let random = fastrand::Rng::with_seed(seed);
        let conditions = Conditions::default();
        let state = State { conditions, rate: None, random, open: vec![], is_over: false };
        let state = Arc::new(Mutex::new(state));
        let shared = Arc::clone(&state);
        thread::spawn(move || {
            // On macOS, `accept` fails if the peer has already reset its connection.
            let is_aborted = |error: &io::Error| error.kind() == io::ErrorKind::ConnectionAborted;
            let incoming = listener.incoming().filter(|next| !next.as_ref().is_err_and(is_aborted));
            for stream in incoming.map_while(Result::ok) {
                if lock(&shared).is_over {
                    return;
                }
                forward(stream, port, &shared);
            }
        });
        Link { port: here, state }
    }

    /// Changes the conditions for all later frames.
    pub fn set(&self, conditions: Conditions) {
        lock(&self.state).conditions = conditions;
    }

    /// Limits the bytes that pass in a second. A frame then arrives in pieces.
    pub fn limit_rate(&self, bytes_per_second: u32) {
        lock(&self.state).rate = Some(bytes_per_second);
    }

    /// Closes all connections.
    pub fn reset(&self) {
        for stream in lock(&self.state).open.drain(..) {
            let _ = stream.shutdown(Shutdown::Both);
        }
    }
}

impl Drop for Link {
    fn drop(&mut self) {
        lock(&self.state).is_over = true;
        self.reset();
        // The thread that accepts connections wakes up and ends.
        let _ = TcpStream::connect(("127.0.0.1", self.port));
    }
}

/// Forwards a connection to a port, with threads that end with the connection.
fn forward(near: TcpStream, port: u16, state: &Arc<Mutex<State>>) {
    let Ok(far) = TcpStream::connect(("127.0.0.1", port)) else { return };
    let prepared = near.set_nodelay(true).and_then(|()| far.set_nodelay(true));
    let clones = || -> io::Result<_> {
        Ok((near.try_clone()?, near.try_clone()?, far.try_clone()?, far.try_clone()?))
    };
    let (Ok(()), Ok((near_back, near_kept, far_back, far_kept))) = (prepared, clones()) else {
        return;
    };
    {
        let mut state = lock(state);
        state.open.retain(|stream| stream.peer_addr().is_ok());
        state.open.extend([near_kept, far_kept]);
    }
    let (sender, receiver) = sync_channel(QUEUE_LENGTH);
    let there = Arc::clone(state);
    thread::spawn(move || {
        let _ = schedule(near, &there, &sender);
    });
    let there = Arc::clone(state);
    thread::spawn(move || deliver(&receiver, far, &there));
    thread::spawn(move || forward_answer(far_back, near_back));
}

/// Reads the hello and all frames, or all TLS records, and determines the time of their delivery.
fn schedule(
    mut near: TcpStream,
    state: &Mutex<State>,
    sender: &SyncSender<(Instant, Vec<u8>)>,
) -> io::Result<()> {
    let mut first = [0];
    near.peek(&mut first)?;
    let (before, read): (_, fn(&mut _) -> io::Result<Vec<u8>>) = match first {
        [TLS] => (0, read_record),
        _ => (PREAMBLE, read_frame),
    };
    let mut unit = vec![0; before];
    near.read_exact(&mut unit)?;
    unit.extend(read(&mut near)?);
    loop {
        let due = {
            let mut state = lock(state);
            let Conditions { loss, delay, .. } = state.conditions;
            let is_lost = state.random.u8(..100) < loss;
            let most = u64::try_from(delay.as_micros()).unwrap_or(u64::MAX);
            let delay = Duration::from_micros(state.random.u64(..=most));
            (!is_lost).then(|| Instant::now() + delay)
        };
        if let Some(due) = due
            && sender.send((due, unit)).is_err()
        {
            return Ok(());
        }
        unit = read(&mut near)?;
    }
}

/// Reads the next frame with its header.
fn read_frame(stream: &mut TcpStream) -> io::Result<Vec<u8>> {
    read_unit(stream, FRAME_HEADER, |header| {
        u32::from_le_bytes([header[0], header[1], header[2], header[3]]) as usize
    })
}

/// Reads the next TLS record with its header.
fn read_record(stream: &mut TcpStream) -> io::Result<Vec<u8>> {
    read_unit(stream, TLS_HEADER, |header| u16::from_be_bytes([header[3], header[4]]).into())
}

/// Reads a header and the content whose length it names.
fn read_unit(
    stream: &mut TcpStream,
    header: usize,
    length: impl Fn(&[u8]) -> usize,
) -> io::Result<Vec<u8>> {
    let mut unit = vec![0; header];
    stream.read_exact(&mut unit)?;
    unit.resize(header + length(&unit), 0);
    stream.read_exact(&mut unit[header..])?;
    Ok(unit)
}

/// Delivers each frame at its time, unless the link has stalled.
fn deliver(receiver: &Receiver<(Instant, Vec<u8>)>, mut far: TcpStream, state: &Mutex<State>) {
    for (due, unit) in receiver {
        thread::sleep(due.saturating_duration_since(Instant::now()));
        loop {
            let state = lock(state);
            if state.is_over || !state.conditions.stalled {
                break;
            }
            drop(state);
            thread::sleep(POLL_INTERVAL);
        }
        let rate = lock(state).rate;
        if write_at_rate(&mut far, &unit, rate).is_err() {
            break;
        }
    }
    let _ = far.shutdown(Shutdown::Both);
}

/// Writes bytes, at most `rate` in a second.
fn write_at_rate(far: &mut TcpStream, bytes: &[u8], rate: Option<u32>) -> io::Result<()> {
    let Some(rate) = rate else { return far.write_all(bytes) };
    let mut due = Instant::now();
    for piece in bytes.chunks(PIECE) {
        due += Duration::from_secs_f64(piece.len() as f64 / f64::from(rate));
        thread::sleep(due.saturating_duration_since(Instant::now()));
        far.write_all(piece)?;
    }
    Ok(())
}

/// Forwards the answer to the hello. The end of this direction ends the connection.
fn forward_answer(mut far: TcpStream, mut near: TcpStream) {
    let _ = io::copy(&mut far, &mut near);
    let _ = near.shutdown(Shutdown::Both);
}

/// The proxies between all servers.
pub struct Links {
    /// The proxies from each server to each server. The one to itself is at the address that a
    /// server advertises. Its peers fall back on that address, so it shares the faults of all links
    /// to the server.
    links: Vec<Vec<Link>>,
}

impl Links {
    /// Starts proxies between servers with these ports.
    pub fn between(ports: &[u16], seed: u64) -> Links {
        let row = |from: usize| {
            let link = |(to, port): (usize, &u16)| Link::to(*port, seed ^ (from * 8 + to) as u64);
            ports.iter().enumerate().map(link).collect()
        };
        Links { links: (0..ports.len()).map(row).collect() }
    }

    /// Returns the port at which one server reaches another.
    pub fn port(&self, from: usize, to: usize) -> u16 {
        self.links[from][to].port
    }

    /// Returns the proxies between the selected pairs of servers.
    pub fn each(&self, wanted: impl Fn(usize, usize) -> bool) -> impl Iterator<Item = &Link> {
        let pairs =
            self.links.iter().enumerate().flat_map(|(from, row)| {
                row.iter().enumerate().map(move |(to, link)| (from, to, link))
            });
        pairs.filter(move |(from, to, _)| from != to && wanted(*from, *to)).map(|(.., link)| link)
    }

    /// Sets the conditions between the selected pairs of servers.
    pub fn set(&self, conditions: Conditions, wanted: impl Fn(usize, usize) -> bool) {
        self.each(&wanted).for_each(|link| link.set(conditions));
        let servers = || 0..self.links.len();
        let is_affected = |to: &usize| servers().any(|from| from != *to && wanted(from, *to));
        servers().filter(is_affected).for_each(|to| self.links[to][to].set(conditions));
    }

    /// Restores perfect conditions on all links.
    pub fn repair(&self) {
        self.set(Conditions::default(), |_, _| true);
    }
}
