//! Stops a server that has joined again under its old id, after the loss of its disk.
//!
//! A joining server learns only the initial members, so a later member cannot see at its start that
//! the cluster lists another log for it. Its peers say so when they refuse its connections.

use crate::cli::shell::exit::{Exit, Failure};
use quorate_core::{Conflict, Index, ServerId};
use quorate_peers::Refusal;
use quorate_peers::mesh::network::Event;
use quorate_server::with_options;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Looks for that refusal in the events of the connections. Clones share the result.
#[derive(Clone)]
pub(super) struct LostLog {
    server: ServerId,
    has_entries: bool,
    is_refused: Arc<AtomicBool>,
}

impl LostLog {
    /// Creates the detector for a server whose log ends at `last_index`.
    pub(super) fn new(server: ServerId, last_index: Index) -> LostLog {
        LostLog { server, has_entries: last_index > Index::ZERO, is_refused: Arc::default() }
    }

    /// Notes an event. Returns whether it is the first refusal, at which the server must stop.
    pub(super) fn note(&self, event: &Event) -> bool {
        // A leader has accepted a log that has entries, so a peer that refuses it may be outdated.
        if self.has_entries {
            return false;
        }
        // A refusal travels as text.
        if !event.to_string().contains(&Refusal::OtherLog(self.server).to_string()) {
            return false;
        }
        !self.is_refused.swap(true, Ordering::SeqCst)
    }

    /// Fails after a refusal, with the error that an initial member gets at its start.
    pub(super) fn check(&self) -> Result<(), Failure> {
        if self.is_refused.load(Ordering::SeqCst) {
            let conflict = Conflict::Replaced { server: self.server };
            return Err(Failure::new(Exit::BadData, with_options(conflict)));
        }
        Ok(())
    }
}
