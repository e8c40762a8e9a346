//! The progress of a snapshot that a server saves or receives.

use crate::sync::Mutex;
use quorate_core::ServerId;
use std::io::{self, ErrorKind, Read, Write};
use std::sync::Weak;

/// The progress of a snapshot that a server saves or receives.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct SnapshotProgress {
    /// The server that sends the snapshot, unless this server saves its own state.
    pub from: Option<ServerId>,
    /// The number of bytes on disk, including those of earlier transfers.
    pub bytes: u64,
    /// The number of bytes in the whole snapshot, if it is known.
    pub length: Option<u64>,
}

/// The handle with which a job reports its progress. It stops working when the server stops.
#[derive(Clone)]
pub(super) struct Reporter(pub(super) Weak<Mutex<SnapshotProgress>>);

impl Reporter {
    /// Changes the progress. Fails if the server has stopped, so that no job delays the shutdown.
    pub(super) fn update(&self, change: impl FnOnce(&mut SnapshotProgress)) -> io::Result<()> {
        let stopped = || io::Error::new(ErrorKind::ConnectionAborted, "the server has stopped");
        change(&mut self.0.upgrade().ok_or_else(stopped)?.lock());
        Ok(())
    }

    fn add(&self, count: usize) -> io::Result<()> {
        self.update(|progress| {
            let bytes = progress.bytes + count as u64;
            // A received snapshot is read again at the end.
            progress.bytes = progress.length.map_or(bytes, |length| bytes.min(length));
        })
    }
}

/// A stream that counts its bytes.
pub(super) struct Counted<S>(pub(super) S, pub(super) Reporter);

impl<S: Read> Read for Counted<S> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.0.read(buffer)?;
        self.1.add(count).map(|()| count)
    }
}

impl<S: Write> Write for Counted<S> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let count = self.0.write(bytes)?;
        self.1.add(count).map(|()| count)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

/// Marks an error of another server or of the connection to it: the transfer can be resumed later.
pub(super) fn broken_off(error: io::Error) -> io::Error {
    io::Error::new(ErrorKind::ConnectionAborted, error)
}

/// A reader of data that arrives from another server.
pub(super) struct Arriving<R>(pub(super) R);

impl<R: Read> Read for Arriving<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(buffer).map_err(broken_off)
    }
}
