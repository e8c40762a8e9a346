//! An in-memory disk, network and clock, for tests, examples and benchmarks.
//!
//! Tests control their faults: a disk fails at a chosen write, a network isolates servers, and a
//! timer expires when the test says so.

mod clock;
mod disk;
mod network;

pub use clock::ManualClock;
pub use disk::{Disk, MemoryStorage};
pub use network::{MemoryTransport, Network};
