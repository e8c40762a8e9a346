//! The TCP connections between servers, forwarding, the replicated sessions and the cluster clock.
//!
//! This crate implements the runtime's [`Transport`](quorate_runtime::Transport) on TCP, for any
//! state machine whose commands can be serialized. Servers identify each other before they exchange
//! messages, and clients of any server reach the leader.
//!
//! Programs use this crate through `quorate-replica`. These pages show only the types that appear
//! in the interface of a replica. The other modules are documented in the source.
//!
//! # Reading order
//! Each module imports only those before it. The root file of a folder lists its parts.
//!
//! 1. `replicated`: the trait bounds of commands, queries and replies. `encoding`: admits only
//!    values that can be read back. `weight`: estimates their memory.
//! 2. `sessions`: a retried command takes effect only once.
//! 3. `net`: sockets, TLS and frames.
//! 4. [`certificates`]: the files with which servers and operators authenticate each other.
//! 5. `clocks`: bounds the true time with the clocks of a majority.
//! 6. `handshake`: two servers identify each other, or refuse.
//! 7. `rewrite`: splits messages of the protocol, and derives heartbeats from them. `message`: the
//!    encoding of packets.
//! 8. `mesh`: the connections between all servers, and the event loop that drives them.
//! 9. [`forwarding`]: forwards client requests to the leader.
//! 10. `testing`: identities and blocking handshakes for tests.
//!
//! # Limitations
//! - Messages can be lost. The protocol resends them.
//! - Without certificates, peers are not authenticated. The peer port must then be reachable only
//!   by the cluster's servers.

pub mod certificates;
mod clocks;
#[doc(hidden)]
pub mod encoding;
pub mod forwarding;
#[doc(hidden)]
pub mod handshake;
#[doc(hidden)]
pub mod mesh;
mod message;
#[doc(hidden)]
pub mod net;
mod replicated;
mod rewrite;
#[doc(hidden)]
pub mod sessions;
#[doc(hidden)]
pub mod testing;
mod weight;

#[doc(hidden)]
pub use clocks::{ClockBounds, ClockReading};
pub use handshake::introduction::IntroductionError;
pub use handshake::{HandshakeError, Refusal, Versions};
pub use mesh::StartError;
pub use mesh::event_loop::FoundingError;
pub use mesh::peer::Timings;
#[doc(hidden)]
pub use mesh::peer::{Config, validate_peers};
#[doc(hidden)]
pub use message::{MessageKind, Overtaking, PeerMessage};
pub use net::frame::FrameError;
#[doc(hidden)]
pub use weight::weigh;

/// The configuration of property tests: the same cases in each run.
#[cfg(test)]
fn fixed() -> proptest::test_runner::Config {
    proptest::test_runner::Config {
        cases: 1000,
        rng_seed: proptest::test_runner::RngSeed::Fixed(0x9e37_79b9_7f4a_7c15),
        failure_persistence: None,
        ..proptest::test_runner::Config::default()
    }
}
