//! The state of one client connection, and its view of the server.

pub(crate) mod access;
pub(crate) mod state;
pub(crate) mod transaction;
pub(crate) mod usage;
pub(crate) mod watch;
