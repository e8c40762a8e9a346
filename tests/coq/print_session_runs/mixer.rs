//! The state machine inside the sessions. `Prelude.v` defines the same one.

use quorate_core::Index;
use quorate_runtime::{Frozen, StateMachine};
use std::io::{self, Read};

/// A prime for which about half of the replies take one byte, and the others two.
const MODULUS: u64 = 251;

/// Replies with a hash of all executed commands and their indices. So a command that is wrongly
/// executed or skipped also changes the later replies.
#[derive(Default)]
pub(crate) struct Mixer(u64);

impl StateMachine for Mixer {
    type Command = u64;
    type Query = ();
    type Reply = u64;

    fn apply(&mut self, index: Index, command: &u64) -> u64 {
        self.0 = (3 * self.0 + command + index.0) % MODULUS;
        self.0
    }

    fn query(&self, (): &()) -> u64 {
        self.0
    }

    /// Only such a state machine may have a limit of replies in its log.
    fn has_checked_types() -> bool {
        true
    }

    fn freeze(&self) -> Option<Frozen> {
        let bytes = self.0.to_le_bytes();
        Some(Box::new(move |out| out.write_all(&bytes)))
    }

    fn read(data: &mut dyn Read) -> io::Result<Mixer> {
        let mut bytes = [0; 8];
        data.read_exact(&mut bytes)?;
        Ok(Mixer(u64::from_le_bytes(bytes)))
    }
}
