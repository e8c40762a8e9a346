//! Hands values and snapshots to a state machine in the least convenient way that production has.

use quorate_peers::encoding::read_back;
use quorate_peers::forwarding::Wire;
use quorate_runtime::{Frozen, StateMachine};
use std::io::{self, Read, Write};

/// Returns a command as one more server decodes it. A `HashSet` in it gets an order of its own.
pub(crate) fn own_copy<T: Wire>(command: &T) -> T {
    // Each command was decoded once before it was sent.
    read_back(command, usize::MAX).map_or_else(|_| command.clone(), |(copy, _)| copy)
}

/// The most bytes in one read. Even the snapshot of a tiny state then takes several.
const MAX_READ: usize = 7;

/// A stream that moves at most half of the bytes of each call, as a file may at the end of a piece.
struct Short<S>(S);

impl<S: Read> Read for Short<S> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = buffer.len().div_ceil(2).min(MAX_READ);
        self.0.read(&mut buffer[..length])
    }
}

impl<S: Write> Write for Short<S> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.write(&bytes[..bytes.len().div_ceil(2)])
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

/// Writes a frozen state in short pieces.
pub(crate) fn write_snapshot(frozen: &mut Frozen, out: &mut dyn Write) -> io::Result<()> {
    frozen(&mut Short(out))
}

/// Reads a state in short pieces.
pub(crate) fn read_snapshot<M: StateMachine>(data: &mut dyn Read) -> io::Result<M> {
    M::read(&mut Short(data))
}
