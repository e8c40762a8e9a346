//! A connection that sends given commands, outside the random workload and its history.

use crate::address::CLIENTS;
use crate::world::World;
use crate::world::network::SimulatedStream;
use quorate_kv::resp::{self, Value};
use std::io::{Read, Write};

/// A long-lived connection.
pub(crate) struct Caller {
    pub(crate) home: usize,
    stream: SimulatedStream,
    unsent: Vec<u8>,
    unread: Vec<u8>,
}

impl Caller {
    /// Connects to the server of a machine, if that serves clients.
    pub(crate) fn connect(world: &mut World, home: usize) -> Option<Caller> {
        let machine = &mut world.machines[home];
        let now = machine.around.instants.at(machine.around.shown(world.now));
        let [stream, theirs] = world.network.connect([CLIENTS, home]);
        machine.process.as_mut()?.server_mut()?.accept(
            theirs,
            ([192, 168, 1, 1], 40_000).into(),
            now,
        );
        world.wake(home);
        Some(Caller { home, stream, unsent: Vec::new(), unread: Vec::new() })
    }

    pub(crate) fn queue(&mut self, words: &[&str]) {
        resp::write_array(&mut self.unsent, words.len());
        words.iter().for_each(|word| resp::write_bulk(&mut self.unsent, word.as_bytes()));
    }

    /// Writes and reads at most this many bytes.
    pub(crate) fn transfer(&mut self, bytes: usize) {
        let written = self.stream.write(&self.unsent[..bytes.min(self.unsent.len())]);
        self.unsent.drain(..written.unwrap_or(0));
        // This ends with an error as soon as it would block.
        let _ = Read::take(&mut self.stream, bytes as u64).read_to_end(&mut self.unread);
    }

    /// Returns whether the server has ended the stream, and all replies are taken.
    #[cfg(test)]
    pub(crate) fn is_at_end(&mut self) -> bool {
        let result = self.stream.read_to_end(&mut self.unread);
        result.is_ok() && self.unread.is_empty()
    }

    pub(crate) fn take_reply(&mut self) -> Option<Value> {
        let (reply, length) = resp::decode(&self.unread).ok()??;
        self.unread.drain(..length);
        Some(reply)
    }
}
