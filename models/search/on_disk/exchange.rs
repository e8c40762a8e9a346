//! The messages between workers.
//!
//! There is one operation: each worker sends one message to each worker, and waits for theirs. All
//! workers perform the same sequence of exchanges. So a worker that fails can send its error in the
//! place of its next message, and all others end with the same error.

use super::error::{Error, ErrorKind};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::mpsc::{Receiver, Sender, channel};

/// The connection of one worker to all workers, including itself.
///
/// Workers are numbered by process, and then by thread.
pub trait Exchange {
    /// Sends one message to each worker. Returns one message from each, as soon as all have sent.
    ///
    /// # Errors
    /// A process is lost. All later calls must fail too.
    fn exchange(&mut self, messages: Vec<Vec<u8>>) -> Result<Vec<Vec<u8>>, Error>;

    /// Returns the number of bytes that this process has sent to other processes.
    fn sent_bytes(&self) -> u64;
}

/// Creates the connection of a worker, on the thread of this worker.
pub type Connector = Box<dyn FnOnce() -> Box<dyn Exchange> + Send>;

/// The workers of this process.
pub struct Workers {
    /// The number of this process, from 0.
    pub process: usize,
    /// The number of processes. All have equally many threads.
    pub processes: usize,
    /// One connector for each thread.
    pub connectors: Vec<Connector>,
}

impl Workers {
    /// Returns the workers of a search in one process.
    pub fn threads(count: usize) -> Workers {
        let mut all: Vec<Channels> = (0..count).map(|_| Channels::default()).collect();
        for from in 0..count {
            for to in 0..count {
                let (sender, receiver) = channel();
                all[from].senders.push(sender);
                all[to].receivers.push(receiver);
            }
        }
        let connector = |channels| -> Connector { Box::new(|| Box::new(channels)) };
        Workers { process: 0, processes: 1, connectors: all.into_iter().map(connector).collect() }
    }
}

/// The connection between the threads of one process.
#[derive(Default)]
struct Channels {
    senders: Vec<Sender<Vec<u8>>>,
    receivers: Vec<Receiver<Vec<u8>>>,
}

impl Exchange for Channels {
    fn exchange(&mut self, messages: Vec<Vec<u8>>) -> Result<Vec<Vec<u8>>, Error> {
        for (sender, message) in self.senders.iter().zip(messages) {
            // The receiver below reports a thread that has ended.
            let _ = sender.send(message);
        }
        let received = self.receivers.iter().map(Receiver::recv).collect::<Result<_, _>>();
        received.map_err(|_| Error::new(ErrorKind::Lost, "a thread has ended"))
    }

    fn sent_bytes(&self) -> u64 {
        0
    }
}

/// The last byte of an ordinary message, and of one that holds an error.
const DATA: u8 = 0;
const FAILURE: u8 = 1;

/// All workers, as one of them sees them.
pub(super) struct Group {
    exchange: Box<dyn Exchange>,
    /// The number of this worker.
    pub(super) index: usize,
    /// The number of workers in each process.
    pub(super) threads: usize,
    pub(super) processes: usize,
    /// Whether an exchange has failed. Then all workers know the error.
    has_failed: bool,
}

impl Group {
    pub(super) fn new(
        exchange: Box<dyn Exchange>,
        index: usize,
        threads: usize,
        processes: usize,
    ) -> Group {
        Group { exchange, index, threads, processes, has_failed: false }
    }

    /// Returns the number of workers.
    pub(super) const fn size(&self) -> usize {
        self.threads * self.processes
    }

    /// Returns whether this worker is the first of its process, and acts for the shared model.
    pub(super) const fn is_first_thread(&self) -> bool {
        self.index.is_multiple_of(self.threads)
    }

    /// Returns the bytes that this process has sent, if this worker is its first thread.
    pub(super) fn sent_bytes(&self) -> u64 {
        if self.is_first_thread() { self.exchange.sent_bytes() } else { 0 }
    }

    /// Runs a worker, and tells the others if it fails. It must not fail after its last exchange.
    pub(super) fn run<T>(
        mut self,
        work: impl FnOnce(&mut Group) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let result = catch_unwind(AssertUnwindSafe(|| work(&mut self)));
        let panicked = |_| Err(Error::new(ErrorKind::Panicked, "the search has panicked"));
        let mut result = result.unwrap_or_else(panicked);
        if let (Err(error), false) = (&mut result, self.has_failed) {
            error.process = (self.processes > 1).then_some(self.index / self.threads);
            let _ = self.send(vec![encode(error); self.size()], FAILURE);
        }
        // After this barrier, all workers have their result. So the end of a process harms none.
        let _ = self.barrier();
        result
    }

    fn send(&mut self, mut messages: Vec<Vec<u8>>, tag: u8) -> Result<Vec<Vec<u8>>, Error> {
        for message in &mut messages {
            message.reserve_exact(1);
            message.push(tag);
        }
        let mut received = self.exchange.exchange(messages)?;
        for message in &mut received {
            if message.pop() == Some(FAILURE) {
                return Err(decode(message));
            }
        }
        Ok(received)
    }

    /// Sends one message to each worker, and returns one from each.
    pub(super) fn exchange(&mut self, messages: Vec<Vec<u8>>) -> Result<Vec<Vec<u8>>, Error> {
        self.send(messages, DATA).inspect_err(|_| self.has_failed = true)
    }

    /// Sends a value to all workers, and returns the values of all.
    pub(super) fn gather<T: Serialize + DeserializeOwned>(
        &mut self,
        value: &T,
    ) -> Result<Vec<T>, Error> {
        let received = self.exchange(vec![encode(value); self.size()])?;
        Ok(received.iter().map(|message| decode(message)).collect())
    }

    /// Waits until all workers have called this function.
    pub(super) fn barrier(&mut self) -> Result<(), Error> {
        self.gather(&()).map(drop)
    }
}

pub(super) fn encode(value: &impl Serialize) -> Vec<u8> {
    postcard::to_allocvec(value).expect("numbers and texts can be encoded")
}

pub(super) fn decode<T: DeserializeOwned>(message: &[u8]) -> T {
    postcard::from_bytes(message).expect("all workers run the same program")
}
