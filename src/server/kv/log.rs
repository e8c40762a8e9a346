//! The encoding of transactions, carried reads and the other extensions in the log.

pub(crate) mod bytes;
mod carried;
pub(crate) mod command;
pub(crate) mod encoded;
mod envelope;
pub(crate) mod extension;
pub(crate) mod reply;
pub mod versions;
