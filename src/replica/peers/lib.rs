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
//! 1. `frame`: splits a byte stream into messages.
//! 2. `handshake`: two servers identify each other, or refuse. `introduction`: one only queries
//!    the other's identity.
//! 3. `socket`: a nonblocking stream, real or simulated. `tls_stream`: the real one, with the
//!    [`certificates`] of a server.
//! 4. `event_loop`: the connections between all servers, without threads. `dialer` and `accepted`
//!    are its two kinds of connections, and `output` holds the bytes for a peer. `dialers` finds
//!    each peer at one of its `addresses`. On slow links, `sign_of_life` prevents elections,
//!    `gap` holds back entries that a follower would reject, and `reverse_channel` lets reads
//!    overtake large writes. `clocks` bounds the true time with the samples of `clock_exchange`.
//!    `probes` and `duplicates` keep out a second process with the identity of a server.
//! 5. `mesh`: the event loop on a thread, with the sockets of the operating system. `network`:
//!    its interface. `host_addresses`: connects to a name with several IP addresses.
//! 6. `snapshots`: snapshot transfers, on dedicated connections.
//! 7. `sessions`: a retried command takes effect only once.
//! 8. [`forwarding`]: forwards client requests to the leader. `encoding`: admits only values that
//!    can be read back.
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
