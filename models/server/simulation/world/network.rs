//! A simulated network: TCP connections in memory.
//!
//! A connection carries bytes in both directions. Written bytes are in flight until the simulation
//! lets them arrive, always in order. The receiver hears only that bytes have arrived, as from
//! `epoll`, and the sender hears that there is room again.
//!
//! A connection ends in one of these ways:
//! - One side closes it. The other side reads the last bytes, and then the end.
//! - One side closes it with unread bytes. The other side gets an error, as on Linux.
//! - It breaks. Each direction loses a suffix of the bytes in flight.
//! - Its bytes are not acknowledged for too long. The sender gets an error.
//! - A host vanishes. The other side hears nothing until it sends.

#[cfg(test)]
use crate::address::CLIENTS;
use crate::time::Time;
#[cfg(test)]
use crate::world::digest::Digests;
use quorate_peers::mesh::turn::Dial;
use quorate_peers::net::socket::{Readiness, Sockets, Stream};
use std::io::{self, ErrorKind, Read, Write};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// The port from which servers connect.
pub(crate) const LOCAL_PORT: u16 = 50_000;
/// The port that their peers see instead behind a proxy.
pub(crate) const PROXY_PORT: u16 = 40_000;

/// One direction of a connection.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Direction {
    pub(crate) connection: usize,
    /// The side that sends: 0 or 1.
    pub(crate) from: usize,
    /// Distinguishes the connections that have had the same number.
    pub(crate) generation: u32,
}

/// A request to connect.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct DialRequest {
    pub(crate) owner: usize,
    pub(crate) peer: usize,
    pub(crate) address: String,
    pub(crate) limit: Duration,
}

/// All connections. Clones are the same network.
#[derive(Clone)]
pub(crate) struct Network(Arc<Mutex<Wires>>);

/// The state of a network.
pub(crate) struct Wires {
    connections: Vec<Connection>,
    free: Vec<usize>,
    /// The events of each owner of sockets.
    ready: Vec<Vec<(usize, Readiness)>>,
    /// The owners with new events.
    pub(crate) woken: Vec<usize>,
    /// The directions with new bytes, or with an end.
    pub(crate) changed: Vec<Direction>,
    pub(crate) dials: Vec<DialRequest>,
    /// The number of unread bytes that a connection buffers.
    capacity: u64,
    #[cfg(test)]
    pub(crate) digests: Digests,
}

#[derive(Default)]
struct Connection {
    ends: [Endpoint; 2],
    /// The bytes that each side has sent.
    pipes: [Pipe; 2],
    generation: u32,
}

/// The bytes from one side to the other. Positions count from the beginning of the connection.
#[derive(Default)]
struct Pipe {
    /// The last written bytes. The receiver has read the first `head` of them.
    bytes: Vec<u8>,
    head: usize,
    /// The positions up to which bytes were read, have arrived and were written.
    read: u64,
    arrived: u64,
    written: u64,
    /// Whether the sender has ended the stream, and whether the receiver has seen the end.
    is_ended: bool,
    end_has_arrived: bool,
    /// Whether a write has found no room.
    is_full: bool,
    /// Whether the simulation has not yet sent the last written bytes.
    is_changed: bool,
    /// The time before which nothing can arrive, because a packet was lost or the link is busy.
    held_until: Time,
    /// The time at which the last lost packet is sent again.
    lost_until: Time,
    /// The position up to which a slow link has taken the bytes.
    queued: u64,
}

impl Pipe {
    /// Moves bytes that have arrived into a buffer. Returns their number.
    fn take(&mut self, buffer: &mut [u8]) -> usize {
        let count = usize::try_from(self.arrived - self.read).unwrap_or(usize::MAX);
        let count = count.min(buffer.len());
        buffer[..count].copy_from_slice(&self.bytes[self.head..self.head + count]);
        self.head += count;
        self.read += count as u64;
        if self.head == self.bytes.len() {
            self.bytes.clear();
            self.head = 0;
        }
        count
    }

    /// Adds bytes until `capacity` bytes are unread. Returns the number of added bytes.
    fn put(&mut self, bytes: &[u8], capacity: u64) -> usize {
        let room = capacity.saturating_sub(self.written - self.read);
        let count = usize::try_from(room).unwrap_or(usize::MAX).min(bytes.len());
        self.bytes.extend_from_slice(&bytes[..count]);
        self.written += count as u64;
        count
    }
}

/// One side of a connection.
#[derive(Default)]
struct Endpoint {
    host: usize,
    owner: usize,
    /// The number under which the owner has registered the stream.
    slot: Option<usize>,
    is_closed: bool,
    reads_no_more: bool,
    error: Option<ErrorKind>,
}

impl Network {
    /// Creates a network for this number of owners of sockets. A connection buffers `capacity`
    /// unread bytes.
    pub(crate) fn new(owners: usize, capacity: usize) -> Network {
        Network(Arc::new(Mutex::new(Wires {
            connections: Vec::new(),
            free: Vec::new(),
            ready: vec![Vec::new(); owners],
            woken: Vec::new(),
            changed: Vec::new(),
            dials: Vec::new(),
            capacity: capacity as u64,
            #[cfg(test)]
            digests: Digests::default(),
        })))
    }

    pub(crate) fn wires(&self) -> MutexGuard<'_, Wires> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Connects two hosts. Returns the streams of both sides.
    pub(crate) fn connect(&self, hosts: [usize; 2]) -> [SimulatedStream; 2] {
        let mut wires = self.wires();
        let connection = wires.free.pop().unwrap_or(wires.connections.len());
        if connection == wires.connections.len() {
            wires.connections.push(Connection::default());
        }
        let place = &mut wires.connections[connection];
        let generation = place.generation + 1;
        let ends = hosts.map(|host| Endpoint { host, ..Endpoint::default() });
        *place = Connection { ends, generation, pipes: Default::default() };
        [0, 1].map(|side| SimulatedStream { network: self.clone(), connection, side })
    }
}

impl Wires {
    /// Adds an owner of sockets. Returns its number.
    pub(crate) fn add_owner(&mut self) -> usize {
        self.ready.push(Vec::new());
        self.ready.len() - 1
    }

    /// Takes the events of an owner.
    pub(crate) fn take_ready(&mut self, owner: usize, into: &mut Vec<(usize, Readiness)>) {
        into.append(&mut self.ready[owner]);
    }

    /// Drops the events of an owner that needs no details.
    pub(crate) fn forget_ready(&mut self, owner: usize) {
        self.ready[owner].clear();
    }

    pub(crate) fn has_events(&self, owner: usize) -> bool {
        !self.ready[owner].is_empty()
    }

    /// Returns the sending and the receiving host of a direction.
    pub(crate) fn hosts(&self, Direction { connection, from, .. }: Direction) -> [usize; 2] {
        let ends = &self.connections[connection].ends;
        [ends[from].host, ends[1 - from].host]
    }

    /// Returns the hosts at the other sides of the open streams of a host.
    pub(crate) fn neighbours(&self, host: usize) -> Vec<usize> {
        let is_open = |end: &Endpoint| end.slot.is_some() && !end.is_closed;
        let ends = self.connections.iter().flat_map(|connection| {
            [[0, 1], [1, 0]].map(|both| both.map(|side| &connection.ends[side]))
        });
        let ours = ends.filter(|[ours, _]| ours.host == host && is_open(ours));
        ours.map(|[_, theirs]| theirs.host).collect()
    }

    /// Returns the position after the last written byte, and whether the stream ends there. The
    /// next change is reported again. Returns nothing if the connection is over.
    pub(crate) fn written(&mut self, direction: Direction) -> Option<(u64, bool)> {
        let place = &mut self.connections[direction.connection];
        let pipe = &mut place.pipes[direction.from];
        (place.generation == direction.generation).then(|| {
            pipe.is_changed = false;
            (pipe.written, pipe.is_ended)
        })
    }

    /// Lets the bytes up to a position arrive, and the end of the stream. Returns false if the
    /// receiver is gone, so that the sender must hear of it.
    pub(crate) fn arrive(&mut self, direction: Direction, position: u64, is_end: bool) -> bool {
        let Direction { connection, from, generation } = direction;
        let Connection { ends, pipes, generation: now } = &mut self.connections[connection];
        if *now != generation {
            return true;
        }
        if ends[1 - from].is_closed {
            return ends[from].is_closed;
        }
        if ends[1 - from].error.is_some() {
            return true;
        }
        // The kernel resets a connection that was closed with unread bytes.
        if is_end && ends[from].is_closed && pipes[1 - from].arrived > pipes[1 - from].read {
            let other = Direction { connection, from: 1 - from, generation };
            self.fail(other, ErrorKind::ConnectionReset);
            return true;
        }
        let pipe = &mut pipes[from];
        pipe.arrived = pipe.arrived.max(position.min(pipe.written));
        pipe.end_has_arrived |= is_end;
        let readiness =
            Readiness { is_readable: true, is_ended: pipe.end_has_arrived, is_writable: false };
        self.notify(connection, 1 - from, readiness);
        true
    }

    /// Delays the bytes of a direction until `lost_until`, unless a lost packet delays them
    /// already. Returns the time at which they are sent.
    pub(crate) fn hold(&mut self, direction: Direction, now: Time, lost_until: Time) -> Time {
        let pipe = &mut self.connections[direction.connection].pipes[direction.from];
        if pipe.held_until <= now {
            pipe.held_until = lost_until.max(now);
            pipe.lost_until = pipe.lost_until.max(lost_until);
        }
        pipe.held_until
    }

    /// Queues the bytes up to a position on a slow link, which delays all later ones. Returns the
    /// position of the first new byte.
    pub(crate) fn queue(&mut self, direction: Direction, position: u64, per_byte: Time) -> u64 {
        let pipe = &mut self.connections[direction.connection].pipes[direction.from];
        let first = std::mem::replace(&mut pipe.queued, position).max(pipe.arrived).min(position);
        pipe.held_until += (position - first) * per_byte;
        first
    }

    /// Makes a connection fail at one side. Bytes that have arrived can still be read.
    pub(crate) fn fail(&mut self, direction: Direction, error: ErrorKind) {
        let Direction { connection, from, generation } = direction;
        let place = &mut self.connections[connection];
        if place.generation == generation && !place.ends[from].is_closed {
            place.ends[from].error.get_or_insert(error);
            let all = Readiness { is_readable: true, is_writable: true, is_ended: true };
            self.notify(connection, from, all);
        }
    }

    /// Returns all directions in which bytes are in flight.
    pub(crate) fn pending(&self) -> Vec<Direction> {
        self.directions().filter(|direction| self.is_pending(*direction)).collect()
    }

    /// Returns whether bytes are in flight, or the end of the stream is.
    pub(crate) fn is_pending(&self, direction: Direction) -> bool {
        let pipe = &self.connections[direction.connection].pipes[direction.from];
        pipe.arrived < pipe.written || pipe.is_ended != pipe.end_has_arrived
    }

    /// Returns the directions of all open connections.
    pub(crate) fn directions(&self) -> impl Iterator<Item = Direction> {
        let open = self.connections.iter().enumerate();
        let open = open.filter(|(_, wire)| !wire.ends.iter().all(|end| end.is_closed));
        open.flat_map(|(connection, wire)| {
            let generation = wire.generation;
            [0, 1].map(|from| Direction { connection, from, generation })
        })
    }

    /// Returns the positions at which the bytes in flight begin and end.
    pub(crate) fn on_its_way(&self, direction: Direction) -> (u64, u64) {
        let pipe = &self.connections[direction.connection].pipes[direction.from];
        (pipe.arrived, pipe.written)
    }

    /// Makes a host vanish without notifying the other sides of its connections.
    pub(crate) fn vanish(&mut self, host: usize) {
        for connection in &mut self.connections {
            for end in &mut connection.ends {
                if end.host == host && !end.is_closed {
                    // A failed stream sends nothing, not even its end.
                    end.error = Some(ErrorKind::NotConnected);
                }
            }
        }
    }

    /// Reports an event to the owner of a stream.
    fn notify(&mut self, connection: usize, side: usize, readiness: Readiness) {
        let Endpoint { owner, slot, is_closed, .. } = self.connections[connection].ends[side];
        let Some(slot) = slot.filter(|_| !is_closed) else { return };
        if self.ready[owner].is_empty() {
            self.woken.push(owner);
        }
        self.ready[owner].push((slot, readiness));
    }

    fn change(&mut self, connection: usize, from: usize) {
        let Connection { pipes, generation, .. } = &mut self.connections[connection];
        if !std::mem::replace(&mut pipes[from].is_changed, true) {
            self.changed.push(Direction { connection, from, generation: *generation });
        }
    }

    fn read(&mut self, connection: usize, side: usize, buffer: &mut [u8]) -> io::Result<usize> {
        let Connection { ends, pipes, .. } = &mut self.connections[connection];
        let (end, pipe) = (&ends[side], &mut pipes[1 - side]);
        let count = pipe.take(buffer);
        if count == 0 {
            return match end.error {
                Some(error) => Err(error.into()),
                None if pipe.end_has_arrived || end.reads_no_more => Ok(0),
                None => Err(ErrorKind::WouldBlock.into()),
            };
        }
        #[cfg(test)]
        if end.host == CLIENTS {
            self.digests.replies.add(connection as u64);
            self.digests.replies.add_bytes(&buffer[..count]);
        }
        if std::mem::take(&mut pipe.is_full) {
            let is_writable = Readiness { is_writable: true, ..Readiness::default() };
            self.notify(connection, 1 - side, is_writable);
        }
        Ok(count)
    }

    fn write(&mut self, connection: usize, side: usize, bytes: &[u8]) -> io::Result<usize> {
        let capacity = self.capacity;
        let Connection { ends, pipes, .. } = &mut self.connections[connection];
        let pipe = &mut pipes[side];
        if let Some(error) = ends[side].error {
            return Err(error.into());
        }
        if pipe.is_ended {
            return Err(ErrorKind::BrokenPipe.into());
        }
        let count = pipe.put(bytes, capacity);
        if count == 0 && !bytes.is_empty() {
            pipe.is_full = true;
            return Err(ErrorKind::WouldBlock.into());
        }
        self.change(connection, side);
        Ok(count)
    }

    fn end(&mut self, connection: usize, side: usize) {
        let Connection { ends, pipes, .. } = &mut self.connections[connection];
        if ends[side].error.is_none() && !std::mem::replace(&mut pipes[side].is_ended, true) {
            self.change(connection, side);
        }
    }

    fn close(&mut self, connection: usize, side: usize) {
        self.end(connection, side);
        let ends = &mut self.connections[connection].ends;
        ends[side].is_closed = true;
        if ends[1 - side].is_closed {
            self.free.push(connection);
        }
    }
}

/// One side of a connection. Dropping it closes the connection.
pub(crate) struct SimulatedStream {
    network: Network,
    connection: usize,
    side: usize,
}

impl SimulatedStream {
    /// Returns the time at which the last lost packet of either direction is sent again.
    pub(crate) fn lost_until(&self) -> Time {
        let [one, other] = &self.network.wires().connections[self.connection].pipes;
        one.lost_until.max(other.lost_until)
    }
}

impl Read for SimulatedStream {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.network.wires().read(self.connection, self.side, buffer)
    }
}

impl Write for SimulatedStream {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.network.wires().write(self.connection, self.side, bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Stream for SimulatedStream {
    fn end_reading(&mut self) {
        self.network.wires().connections[self.connection].ends[self.side].reads_no_more = true;
    }

    fn end_writing(&mut self) {
        self.network.wires().end(self.connection, self.side);
    }

    fn local_port(&self) -> Option<u16> {
        Some(LOCAL_PORT)
    }
}

impl Drop for SimulatedStream {
    fn drop(&mut self) {
        self.network.wires().close(self.connection, self.side);
    }
}

/// The sockets of one event loop, or of one client.
#[derive(Clone)]
pub(crate) struct SimulatedSockets {
    pub(crate) network: Network,
    pub(crate) owner: usize,
}

impl Sockets for SimulatedSockets {
    type Stream = SimulatedStream;

    fn register(&mut self, stream: &mut SimulatedStream, slot: usize) -> io::Result<()> {
        let mut wires = self.network.wires();
        let SimulatedStream { connection, side, .. } = *stream;
        let Connection { ends, pipes, .. } = &mut wires.connections[connection];
        let end = &mut ends[side];
        (end.owner, end.slot) = (self.owner, Some(slot));
        let is_ended = end.error.is_some() || pipes[1 - side].end_has_arrived;
        wires.notify(
            connection,
            side,
            Readiness { is_readable: true, is_writable: true, is_ended },
        );
        Ok(())
    }

    fn deregister(&mut self, stream: &mut SimulatedStream) {
        self.network.wires().connections[stream.connection].ends[stream.side].slot = None;
    }
}

impl Dial for SimulatedSockets {
    fn dial(&mut self, peer: usize, address: &str, limit: Duration) {
        let request = DialRequest { owner: self.owner, peer, address: address.into(), limit };
        self.network.wires().dials.push(request);
    }
}

#[cfg(test)]
mod tests;
