//! Byte streams on TCP, with or without TLS. Nothing in this folder depends on the Raft protocol.
//!
//! The key-value server uses the same sockets for its clients.
//!
//! # Reading order
//! 1. `socket`: a nonblocking stream, real or simulated, with an output buffer.
//! 2. `tls_stream`: the real stream.
//! 3. `poll`: waits until real sockets are ready, and accepts connections.
//! 4. `connect`: a blocking connect with a timeout. `host_addresses`: connects to a name with
//!    several IP addresses.
//! 5. `frame`: splits a byte stream into messages.

pub(crate) mod connect;
pub mod frame;
pub mod host_addresses;
pub mod poll;
pub mod socket;
pub mod tls_stream;
