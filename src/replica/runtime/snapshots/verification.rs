//! Verifies that a state machine can read the snapshot or backup that it writes.
//!
//! A mismatch between `freeze` and `read` would otherwise show only at a restart or a restore, when
//! the state is no longer in memory. `read` may have side effects, so it is called here only for a
//! state machine that [asks for it](StateMachine::verifies_snapshots).

use crate::interface::machine::StateMachine;
use crate::sync::panic_text;
use std::io::{self, Read, Write};
use std::panic::catch_unwind;
use std::{error, fmt};

/// The length of the longest data that is verified. A larger state must not be in memory twice.
const MAX_VERIFIED_BYTES: usize = 16 << 20;

/// The length of the data in each piece of a snapshot file or a backup. No read crosses the end of
/// a piece. This is part of the format.
pub const SNAPSHOT_PIECE: usize = 1 << 20;

/// The result of reading a saved state back.
#[derive(Debug)]
pub enum Verification {
    /// The state machine has not asked for it, or the data is too long.
    Skipped,
    /// The state machine has read the data.
    Passed,
    /// The state machine has returned an error, or has panicked.
    Failed(VerificationError),
}

/// The reason why a state machine cannot read its own data.
#[derive(Debug)]
pub struct VerificationError(String);

impl fmt::Display for VerificationError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "`StateMachine::read` fails on the data that `freeze` has written: {}", self.0)
    }
}

impl error::Error for VerificationError {}

/// Lets `write` write a state to `out`, and then verifies it. `out` gets all data in any case.
///
/// # Errors
/// If `write` fails.
pub fn write_and_verify<M: StateMachine>(
    out: &mut dyn Write,
    write: impl FnOnce(&mut dyn Write) -> io::Result<()>,
) -> io::Result<Verification> {
    if !M::verifies_snapshots() {
        write(out)?;
        return Ok(Verification::Skipped);
    }

    let mut tee = Tee { out, copy: Some(Vec::new()) };
    write(&mut tee)?;
    let Some(copy) = tee.copy else { return Ok(Verification::Skipped) };

    // The new instance is dropped inside, because its destructor may panic too.
    let why = match catch_unwind(|| M::read(&mut Pieces { rest: &copy, offset: 0 }).map(drop)) {
        Ok(Ok(())) => return Ok(Verification::Passed),
        Ok(Err(error)) => error.to_string(),
        Err(panic) => format!("it panicked: {}", panic_text(panic.as_ref())),
    };
    Ok(Verification::Failed(VerificationError(why)))
}

/// A reader that returns its data in the same pieces as a file, so that a state machine which
/// ignores short reads fails here exactly if it would fail there.
struct Pieces<'a> {
    rest: &'a [u8],
    offset: usize,
}

impl Read for Pieces<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = buffer.len().min(SNAPSHOT_PIECE - self.offset % SNAPSHOT_PIECE);
        let count = self.rest.read(&mut buffer[..length])?;
        self.offset += count;
        Ok(count)
    }
}

/// A writer that keeps a copy of its data, until that exceeds [`MAX_VERIFIED_BYTES`].
struct Tee<'a> {
    out: &'a mut dyn Write,
    copy: Option<Vec<u8>>,
}

impl Write for Tee<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let count = self.out.write(bytes)?;
        match &mut self.copy {
            Some(copy) if copy.len() + count <= MAX_VERIFIED_BYTES => {
                copy.extend_from_slice(&bytes[..count]);
            }
            _ => self.copy = None,
        }
        Ok(count)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}
