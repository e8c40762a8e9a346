//! Nonblocking sockets, real or simulated, with an output buffer.
//!
//! Readiness is edge-triggered: the operating system reports only once that a socket has become
//! readable or writable. It stays so until a call finds that it is not. The last bytes and the end
//! of a stream are reported together, so after them the socket is read once more.
//!
//! A [`Socket`] remembers these reports. Event loops use it for other servers and for clients. They
//! never block, and get the current time from their callers. So a simulation can call them, too.

use std::io::{self, ErrorKind, Read, Write};
use std::net::IpAddr;

/// The maximum size of an empty output buffer that is kept.
const MAX_BUFFER: usize = 1024 * 1024;

/// A nonblocking stream of bytes.
pub trait Stream: Read + Write + Send + 'static {
    /// Ends the receiving side. Bytes that have arrived can still be read.
    fn end_reading(&mut self);

    /// Ends the sending side. The other side receives the written bytes, and then the end.
    fn end_writing(&mut self);

    /// Returns whether more bytes may have arrived, although the last read has returned fewer than
    /// it could.
    fn has_more(&self) -> bool {
        false
    }

    /// Returns whether the system holds written bytes that it has not sent, if it can tell. After
    /// this call, a write may return `WouldBlock` until such bytes are sent.
    #[doc(hidden)]
    fn has_unsent(&mut self) -> bool {
        false
    }

    /// Returns the port of this side, if it has one.
    #[doc(hidden)]
    fn local_port(&self) -> Option<u16> {
        None
    }

    /// Returns the IP address of the other side, if it has one.
    #[doc(hidden)]
    fn peer_ip(&self) -> Option<IpAddr> {
        None
    }

    /// Returns whether the certificate of the other side has this name. Without certificates, both
    /// sides trust each other.
    fn is_certified_for(&self, _name: &str) -> bool {
        true
    }
}

/// A registry of the sockets whose readiness an event loop polls.
pub trait Sockets {
    /// A connection.
    type Stream: Stream;

    /// Registers a stream. From now on, its events carry the number of this slot. The first event
    /// reports the bytes that have arrived already.
    ///
    /// # Errors
    /// The system has no memory for the registration.
    fn register(&mut self, stream: &mut Self::Stream, slot: usize) -> io::Result<()>;

    /// Deregisters a stream.
    fn deregister(&mut self, stream: &mut Self::Stream);
}

/// The readiness that the operating system reports for a stream.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Readiness {
    /// Bytes have arrived.
    pub is_readable: bool,
    /// There is room for bytes.
    pub is_writable: bool,
    /// No more bytes will arrive after those that have arrived.
    pub is_ended: bool,
}

impl Readiness {
    /// Merges a later readiness event into this one.
    pub fn add(&mut self, later: Readiness) {
        self.is_readable |= later.is_readable;
        self.is_writable |= later.is_writable;
        self.is_ended |= later.is_ended;
    }
}

/// A stream, and the bytes that are still to be written.
#[derive(Debug)]
pub struct Socket<S> {
    /// The stream.
    pub stream: S,
    /// The bytes to write, from `written` on.
    pub out: Vec<u8>,
    written: usize,
    /// Whether bytes may have arrived.
    pub can_read: bool,
    /// Whether the end of the stream follows the bytes that have arrived.
    is_ending: bool,
    can_write: bool,
    /// Whether bytes were written since the last call of [`Socket::take_progress`].
    has_progress: bool,
}

/// The next step for a connection after its turn.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Next {
    /// It waits for an event.
    Wait,
    /// It can continue after the turns of other connections.
    Continue,
    /// The connection is finished.
    Close,
}

/// The outcome of a read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ReadResult<'a> {
    /// These bytes have arrived.
    Bytes(&'a [u8]),
    /// No bytes have arrived.
    Nothing,
    /// The other side has ended the stream.
    End,
}

impl<S: Stream> Socket<S> {
    /// Creates the socket of an open stream.
    pub fn new(stream: S) -> Socket<S> {
        Socket {
            stream,
            out: Vec::new(),
            written: 0,
            can_read: true,
            is_ending: false,
            can_write: true,
            has_progress: false,
        }
    }

    /// Records a readiness event.
    pub fn on_ready(&mut self, readiness: Readiness) {
        self.is_ending |= readiness.is_ended;
        self.can_read |= self.is_ending || readiness.is_readable;
        self.can_write |= readiness.is_writable;
    }

    /// Reads once, into a buffer that all connections of a thread can share.
    ///
    /// # Errors
    /// The connection has failed.
    pub fn read<'a>(&mut self, buffer: &'a mut [u8]) -> io::Result<ReadResult<'a>> {
        let read = loop {
            match self.stream.read(buffer) {
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                read => break read,
            }
        };
        match read {
            Ok(0) => Ok(ReadResult::End),
            Ok(count) => {
                // After a short read, the socket is empty, and Unix reports the next bytes. Other
                // systems report them only after a read that would block.
                let is_empty = cfg!(unix) && count < buffer.len() && !self.stream.has_more();
                self.can_read = self.is_ending || !is_empty;
                Ok(ReadResult::Bytes(&buffer[..count]))
            }
            Err(error) if error.kind() == ErrorKind::WouldBlock => {
                self.can_read = false;
                Ok(ReadResult::Nothing)
            }
            Err(error) => Err(error),
        }
    }

    /// Returns the number of written bytes at the beginning of `out`.
    pub fn written(&self) -> usize {
        self.written
    }

    /// Returns the number of bytes that are still to be written.
    pub fn unwritten(&self) -> usize {
        self.out.len() - self.written
    }

    /// Writes as much as the stream takes now.
    ///
    /// # Errors
    /// The connection has failed.
    pub fn write(&mut self) -> io::Result<()> {
        while self.can_write && self.unwritten() > 0 {
            match self.stream.write(&self.out[self.written..]) {
                Ok(0) => return Err(ErrorKind::WriteZero.into()),
                Ok(count) => {
                    self.written += count;
                    self.has_progress = true;
                }
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => self.can_write = false,
                Err(error) => return Err(error),
            }
        }
        if self.unwritten() == 0 {
            self.out.clear();
            self.out.shrink_to(MAX_BUFFER);
            self.written = 0;
        } else if self.written >= self.unwritten().min(4 * MAX_BUFFER) {
            self.out.drain(..self.written);
            self.written = 0;
        }
        Ok(())
    }

    /// Returns whether bytes were written since the last call.
    pub fn take_progress(&mut self) -> bool {
        std::mem::take(&mut self.has_progress)
    }

    /// Borrows the output buffer of a thread, unless this socket has one. So an idle connection
    /// needs no buffer.
    pub fn borrow_buffer(&mut self, buffer: &mut Vec<u8>) {
        if self.out.capacity() == 0 {
            std::mem::swap(&mut self.out, buffer);
        }
    }

    /// Returns the buffer, and keeps only a copy of the unwritten bytes.
    pub fn return_buffer(&mut self, buffer: &mut Vec<u8>) {
        if self.written > 0 || self.out.capacity() > 2 * self.out.len() {
            let rest = self.out[self.written..].to_vec();
            *buffer = std::mem::replace(&mut self.out, rest);
            self.written = 0;
            buffer.clear();
            buffer.shrink_to(MAX_BUFFER);
        }
    }

    /// Returns whether the receiving side is known to end after the bytes that have arrived.
    #[doc(hidden)]
    pub fn is_ending(&self) -> bool {
        self.is_ending
    }

    /// Ends the receiving side. Bytes that have arrived can still be read.
    pub fn end_reading(&mut self) {
        self.stream.end_reading();
        (self.can_read, self.is_ending) = (true, true);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::VecDeque;

    /// A stream that returns one chunk per read, then would block.
    struct Chunks(VecDeque<&'static [u8]>);

    impl Read for Chunks {
        fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
            let chunk = self.0.pop_front().ok_or(ErrorKind::WouldBlock)?;
            buffer[..chunk.len()].copy_from_slice(chunk);
            Ok(chunk.len())
        }
    }

    impl Write for Chunks {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            Ok(bytes.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    impl Stream for Chunks {
        fn end_reading(&mut self) {}

        fn end_writing(&mut self) {}
    }

    /// Expects the result of a read into a buffer that the chunks do not fill.
    fn expect(socket: &mut Socket<Chunks>, expected: ReadResult<'_>) {
        let mut buffer = [0; 100];
        assert_eq!(socket.read(&mut buffer).expect("the stream does not fail"), expected);
    }

    #[test]
    fn end_reported_with_the_last_bytes_is_found() {
        let mut socket = Socket::new(Chunks(VecDeque::from([&b"PING\r\n"[..], b""])));
        socket.on_ready(Readiness { is_readable: true, is_ended: true, is_writable: false });
        expect(&mut socket, ReadResult::Bytes(b"PING\r\n"));
        assert!(socket.can_read, "the end would not be read");
        expect(&mut socket, ReadResult::End);
    }

    #[test]
    fn short_read_empties_the_socket() {
        let mut socket = Socket::new(Chunks(VecDeque::from([&b"PING\r\n"[..]])));
        expect(&mut socket, ReadResult::Bytes(b"PING\r\n"));
        assert_eq!(socket.can_read, cfg!(not(unix)));
        socket.on_ready(Readiness { is_readable: true, ..Readiness::default() });
        expect(&mut socket, ReadResult::Nothing);
        assert!(!socket.can_read);
    }
}
