//! The encoding of transactions, carried reads and the other extensions in the log.

mod carried;
mod envelope;
