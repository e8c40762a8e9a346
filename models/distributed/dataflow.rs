//! The exchange between workers, as a timely dataflow.
//!
//! The timestamp of the dataflow is the number of a round. In each round, a worker sends a piece of
//! each of its messages. Timely's progress tracking tells when all pieces have arrived. Long
//! messages take several rounds, which bounds the memory of timely's queues.

use crate::connection::{Connection, NetworkStatus};
use crate::handshake::Hosts;
use bytes::Bytes;
use quorate_search::on_disk::{Connector, Error, Exchange, Workers};
use serde::{Deserialize, Serialize};
use std::net::TcpStream;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};
use std::{io, mem, thread};
use timely::WorkerConfig;
use timely::communication::allocator::ProcessBuilder;
use timely::communication::allocator::zero_copy::allocator::TcpBuilder;
use timely::communication::allocator::zero_copy::initialize::initialize_networking_from_sockets;
use timely::communication::{Allocator, Hooks};
use timely::container::CapacityContainerBuilder;
use timely::dataflow::operators::{Exchange as _, Inspect, Probe};
use timely::dataflow::{InputHandle, ProbeHandle};
use timely::worker::Worker;

/// The bytes that the long messages of a worker share in one round.
pub(crate) const ROUND_BYTES: usize = 1 << 21;

/// The longest time before a waiting worker notices a lost process.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The time for which a worker stays after a loss. Otherwise, a third process could see this one
/// end first, and name it as the cause.
const LINGER: Duration = Duration::from_millis(250);

/// A piece of a message.
#[derive(Clone, Serialize, Deserialize)]
struct Piece {
    round: u64,
    from: u32,
    to: u32,
    /// Whether the sender needs another round, for any receiver.
    has_more: bool,
    bytes: Bytes,
}

/// Releases the threads of the connections when the last worker ends.
struct NetworkGuard(Arc<NetworkStatus>);

impl Drop for NetworkGuard {
    fn drop(&mut self) {
        let _ = self.0.closed.set(());
    }
}

/// Starts timely on connections to all other processes.
pub(crate) fn workers(
    streams: Vec<Option<TcpStream>>,
    hosts: &Hosts,
    threads: usize,
) -> io::Result<Workers> {
    let (process, processes) = (hosts.process, streams.len());
    let network = Arc::new(NetworkGuard(Arc::default()));
    let connection = |(other, stream): (usize, Option<TcpStream>)| {
        let (address, status) = (hosts.addresses[other].clone(), Arc::clone(&network.0));
        stream.map(|stream| Connection::new(stream, other, address, status)).transpose()
    };
    let connections = streams.into_iter().enumerate().map(connection).collect::<Result<_, _>>()?;
    let hooks = Hooks::default();
    let local = ProcessBuilder::new_typed_vector(threads, hooks.refill.clone(), None);
    let (builders, guard) =
        initialize_networking_from_sockets(local, connections, process, threads, hooks)?;
    // This guard would wait for all other processes, even for a lost one.
    mem::forget(guard);
    let connector = |builder| -> Connector {
        let network = Arc::clone(&network);
        Box::new(|| Box::new(Dataflow::new(builder, network)))
    };
    Ok(Workers { process, processes, connectors: builders.into_iter().map(connector).collect() })
}

/// The dataflow, as one worker runs it.
struct Dataflow {
    input: InputHandle<u64, CapacityContainerBuilder<Vec<Piece>>>,
    probe: ProbeHandle<u64>,
    output: Receiver<Piece>,
    /// The pieces of the next round, from workers that have already begun it.
    early: Vec<Piece>,
    worker: Worker,
    network: Arc<NetworkGuard>,
}

impl Dataflow {
    fn new(builder: TcpBuilder, network: Arc<NetworkGuard>) -> Dataflow {
        // Without a clock, timely polls all the time instead of parking the thread.
        let clock = Some(Instant::now());
        let mut worker =
            Worker::new(WorkerConfig::default(), Allocator::Tcp(builder.build()), clock);
        let (mut input, probe) = (InputHandle::new(), ProbeHandle::new());
        let (arrived, output) = channel();
        worker.dataflow(|scope| {
            input
                .to_stream(scope)
                .exchange(|piece: &Piece| u64::from(piece.to))
                .inspect(move |piece: &Piece| drop(arrived.send(piece.clone())))
                .probe_with(&probe);
        });
        Dataflow { input, probe, output, early: Vec::new(), worker, network }
    }

    /// Sends the next piece of each message. Returns the pieces for this worker.
    fn round(&mut self, messages: &mut [Bytes]) -> Result<Vec<Piece>, Error> {
        let (round, from) = (*self.input.time(), self.worker.index() as u32);
        let most = piece_size(messages);
        let has_more = messages.iter().any(|message| message.len() > most);
        for (to, message) in (0..).zip(messages) {
            let bytes = message.split_to(most.min(message.len()));
            self.input.send(Piece { round, from, to, has_more, bytes });
        }
        self.input.advance_to(round + 1);
        while self.probe.less_equal(&round) {
            if let Some(error) = self.network.0.lost.get() {
                thread::sleep(LINGER);
                return Err(error.clone());
            }
            self.worker.step_or_park(Some(POLL_INTERVAL));
        }
        self.early.extend(self.output.try_iter());
        Ok(self.early.extract_if(.., |piece| piece.round == round).collect())
    }
}

/// Returns the greatest size of a piece of these messages, in bytes.
///
/// Short messages take no share. Otherwise, a single long message would need more rounds with each
/// further worker, and each round involves all pairs of workers.
pub(crate) fn piece_size(messages: &[Bytes]) -> usize {
    let long = messages.iter().filter(|message| message.len() > ROUND_BYTES / messages.len());
    ROUND_BYTES / long.count().max(1)
}

impl Exchange for Dataflow {
    fn exchange(&mut self, mut messages: Vec<Vec<u8>>) -> Result<Vec<Vec<u8>>, Error> {
        let (own, mut received) = (self.worker.index(), vec![Vec::new(); messages.len()]);
        received[own] = mem::take(&mut messages[own]);
        let mut messages: Vec<Bytes> = messages.into_iter().map(Bytes::from).collect();
        loop {
            let pieces = self.round(&mut messages)?;
            assert_eq!(pieces.len(), received.len(), "a round has one piece from each worker");
            for piece in &pieces {
                received[piece.from as usize].extend_from_slice(&piece.bytes);
            }
            if pieces.iter().all(|piece| !piece.has_more) {
                return Ok(received);
            }
        }
    }

    fn sent_bytes(&self) -> u64 {
        self.network.0.sent_bytes.load(Ordering::Relaxed)
    }
}
