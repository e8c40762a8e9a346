//! Snapshot transfers. Each uses a dedicated connection, so it never delays a heartbeat.
//!
//! A server that needs another server's snapshot first queries its identity, as in
//! [`introduction`]. Then it sends a frame with the last position of the snapshot and the part that
//! it already has. The first frame of the answer gives the offset at which the data starts, and the
//! length of the snapshot. The data follows, terminated by an empty frame. TCP flow control limits
//! the speed to that of the slower side.
//!
//! An operator's tool requests the latest state in the same way, for a backup.
//!
//! Both sides use a thread for each connection, because files and these sockets block.

use crate::certificates::Certificates;
use crate::handshake::Identity;
use crate::handshake::introduction::{self, IntroductionError};
use crate::mesh::peer_set::Peers;
use crate::net::frame::{self, Decoder, FrameError, HEADER};
use crate::net::tls_stream::MaybeTlsStream;
use quorate_core::{Index, LogPosition, ServerId, Snapshot, Term};
use quorate_runtime::{Part, SnapshotData, SnapshotSource};
use std::io::{self, BufWriter, ErrorKind, Read, Write};
use std::sync::Arc;
use std::time::Duration;

/// The first byte of the frame that requests a snapshot. Its last position follows, and the length
/// and the checksum of the known part, in `postcard`.
pub(crate) const REQUEST: u8 = 6;

/// A position at which no snapshot ends. Requesting it asks for the latest state.
pub(crate) const LATEST: LogPosition = LogPosition { term: Term::ZERO, index: Index::ZERO };

/// The length of the data in a frame, in bytes.
const PIECE: usize = 256 * 1024;

/// The time after which a stalled transfer is aborted.
const STALLED: Duration = Duration::from_secs(5);

/// A connection on which another server waits for a snapshot.
#[derive(Debug)]
pub struct SnapshotRequest<S> {
    /// The connection.
    pub stream: S,
    /// The last entry of the snapshot.
    pub last: LogPosition,
    /// The part that the other server has.
    pub known: Part,
}

/// Returns the end of the snapshot that a frame requests, and the part that the other server has.
/// Returns `None` if the payload of the frame is not a request.
pub fn requested(payload: &[u8]) -> Option<(LogPosition, Part)> {
    let (last, length, checksum) = postcard::from_bytes(payload.strip_prefix(&[REQUEST])?).ok()?;
    Some((last, Part { length, checksum }))
}

/// Sends the data that `write` writes. It starts at `offset` in a snapshot of `length` bytes, if
/// the length is known. An error closes the connection, and the other side asks again.
pub(crate) fn send(
    stream: &mut MaybeTlsStream,
    offset: u64,
    length: Option<u64>,
    write: impl FnOnce(&mut dyn Write) -> io::Result<()>,
) -> io::Result<()> {
    stream.block(STALLED)?;
    let mut frames = Frames { stream, framed: Vec::new() };
    frames.put(&postcard::to_extend(&(offset, length), Vec::new()).map_err(io::Error::other)?)?;
    let mut out = BufWriter::with_capacity(PIECE, frames);
    write(&mut out)?;
    out.flush()?;
    out.get_mut().put(&[])
}

/// Sends data in frames.
struct Frames<'a> {
    stream: &'a mut MaybeTlsStream,
    /// The memory of the last frame, for reuse.
    framed: Vec<u8>,
}

impl Frames<'_> {
    fn put(&mut self, piece: &[u8]) -> io::Result<()> {
        self.framed.clear();
        let fill = |out: &mut Vec<u8>| {
            out.extend_from_slice(piece);
            Ok::<(), FrameError>(())
        };
        frame::append(&mut self.framed, PIECE, fill).map_err(io::Error::other)?;
        self.stream.write_all(&self.framed)
    }
}

impl Write for Frames<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let piece = &bytes[..bytes.len().min(PIECE)];
        // An empty frame would end the data.
        if !piece.is_empty() {
            self.put(piece)?;
        }
        Ok(piece.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Requests the latest state of the server at `host:port`, which must lead its cluster. Returns the
/// data as a stream. It includes every write that was acknowledged before the call.
///
/// Any cluster's server may be there. [`fetch_state_of`] checks which one it is.
///
/// # Errors
/// If no server answers there. Reading fails if the server does not lead.
pub fn fetch_state(address: &str, certificates: &Certificates) -> io::Result<Box<dyn Read + Send>> {
    fetch_state_of(address, certificates, |_| Ok(()))
}

/// Requests the latest state as [`fetch_state`] does, if `check` accepts the identity of the
/// server. Both use the same connection.
///
/// # Errors
/// As for [`fetch_state`], or the reason that `check` returns.
pub fn fetch_state_of(
    address: &str,
    certificates: &Certificates,
    check: impl FnOnce(&Identity) -> Result<(), String>,
) -> io::Result<Box<dyn Read + Send>> {
    let me = introduction::visitor();
    Ok(request(address, &me, certificates, check, LATEST, Part::default())?.data)
}

/// The snapshots of the peers of a mesh.
pub(crate) struct PeerSnapshots<S> {
    pub(crate) me: Identity,
    pub(crate) peers: Arc<Peers<S>>,
}

impl<S: Send + 'static> SnapshotSource for PeerSnapshots<S> {
    fn fetch(&self, from: ServerId, snapshot: &Snapshot, known: Part) -> io::Result<SnapshotData> {
        let addresses = self.peers.addresses(from);
        let mut first = None;
        for address in addresses {
            let certificates = &self.peers.config.certificates;
            let check = |who: &Identity| {
                if who.id() != from {
                    return Err(format!("{} answers at {address}, not {from}", who.id()));
                }
                // Another cluster may have the same name, and a snapshot at the same position.
                self.me.check_founding(who).map_err(|refusal| refusal.to_string())
            };
            match request(&address, &self.me, certificates, check, snapshot.last, known) {
                Ok(data) => return Ok(data),
                Err(error) => first = first.or(Some(error)),
            }
        }
        let none = || io::Error::new(ErrorKind::NotFound, format!("{from} has no address"));
        Err(first.unwrap_or_else(none))
    }
}

/// Requests a snapshot from the server at an address, except for the `known` part, if `check`
/// accepts its identity.
fn request(
    address: &str,
    me: &Identity,
    certificates: &Certificates,
    check: impl FnOnce(&Identity) -> Result<(), String>,
    last: LogPosition,
    known: Part,
) -> io::Result<SnapshotData> {
    let asked = introduction::begin(address, me, certificates, introduction::TIMEOUT);
    let (who, mut stream) = asked.map_err(|error| match error {
        IntroductionError::NoAnswer(error) => error,
        refused @ IntroductionError::Refused(_) => io::Error::other(refused),
    })?;
    check(&who).map_err(io::Error::other)?;
    let wanted = postcard::to_extend(&(last, known.length, known.checksum), vec![REQUEST]);
    Frames { stream: &mut stream, framed: Vec::new() }.put(&wanted.map_err(io::Error::other)?)?;
    stream.block(STALLED)?;
    let (input, buffer) = (Decoder::new(PIECE), vec![0; PIECE + HEADER]);
    let mut data = Data { stream, input, buffer, piece: io::Cursor::default(), is_complete: false };
    let (offset, length) = postcard::from_bytes(&data.next_frame()?).map_err(io::Error::other)?;
    if offset != 0 && offset != known.length {
        return Err(io::Error::other(format!("{} sends another part of its snapshot", who.id())));
    }
    Ok(SnapshotData { offset, length, data: Box::new(data) })
}

/// A reader of snapshot data as it arrives.
struct Data {
    stream: MaybeTlsStream,
    input: Decoder,
    buffer: Vec<u8>,
    /// The data of the last frame.
    piece: io::Cursor<Vec<u8>>,
    is_complete: bool,
}

impl Data {
    /// Returns the payload of the next frame.
    fn next_frame(&mut self) -> io::Result<Vec<u8>> {
        loop {
            if let Some(payload) = self.input.next_frame().map_err(io::Error::other)? {
                return Ok(payload.to_vec());
            }
            match self.stream.read(&mut self.buffer)? {
                0 => {
                    let why = "the other server has ended the transfer of its snapshot";
                    return Err(io::Error::new(ErrorKind::UnexpectedEof, why));
                }
                count => self.input.feed(&self.buffer[..count]),
            }
        }
    }
}

impl Read for Data {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        loop {
            let count = self.piece.read(out)?;
            if count > 0 || out.is_empty() || self.is_complete {
                return Ok(count);
            }
            let piece = self.next_frame()?;
            self.is_complete = piece.is_empty();
            self.piece = io::Cursor::new(piece);
        }
    }
}
