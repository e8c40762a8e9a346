//! Connects the processes of a search, on one machine or on many.
//!
//! The workers of a [search on disk](quorate_search::on_disk) only exchange messages. This crate
//! carries them on [timely dataflow](timely) \[Murray13\], and knows nothing about models. Each
//! process calls `connect`, and passes the result to [`quorate_search::on_disk::search`].
//!
//! - `handshake`: the processes find each other, and compare their builds and models
//! - `dataflow`: timely routes the messages, and detects the end of each exchange
//! - `connection`: the loss of a process becomes an error instead of a panic.
//!
//! Connections are neither authenticated nor encrypted. Use them in a trusted network only.
//!
//! This crate is a part of `quorate check`, so its items are documented only in the source.

#![cfg_attr(doc, doc(hidden))]

mod connection;
mod dataflow;
mod handshake;
#[cfg(test)]
mod tests;

pub use handshake::{ConnectError, Hosts, Job, listen};

use quorate_search::on_disk::Workers;
use std::net::TcpListener;
use std::ops::ControlFlow;

/// Connects this process with all others, which may start in any order. Returns its workers.
///
/// `waiting` is called once a second with the number of each missing process. It breaks if it knows
/// that this process has ended.
///
/// # Errors
/// A process does not answer in time, has ended, or has a different [`Job`].
pub fn connect(
    listener: &TcpListener,
    hosts: &Hosts,
    job: &Job,
    waiting: &mut dyn FnMut(usize) -> ControlFlow<()>,
) -> Result<Workers, ConnectError> {
    let streams = handshake::meet(listener, hosts, job, waiting)?;
    Ok(dataflow::workers(streams, hosts, job.threads)?)
}
