//! The requests of clients, from their acceptance until their outcome.
//!
//! A write waits in `waiting_writes`, passes the `proposer`, and enters the log. The `applier`
//! applies it, and answers the request that `pending_requests` has kept.

pub(crate) mod applier;
pub(crate) mod pending_requests;
pub(crate) mod proposer;
pub(crate) mod waiting_writes;
