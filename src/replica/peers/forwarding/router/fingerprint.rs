//! What `models/server/forwarding` needs to tell the states of a router apart.
//!
//! These functions name every field, so that a new one does not compile unnoticed.

use super::{PendingBatch, Router};
use crate::replicated::Replicated;
use std::hash::{Hash, Hasher};

#[doc(hidden)]
impl<M: Replicated<Command: Hash, Query: Hash, Reply: Hash>> Router<M> {
    /// Hashes the router and the table of its server.
    ///
    /// # Panics
    /// If requests to this server wait for [`Router::submit`].
    pub fn fingerprint(&self, hasher: &mut impl Hasher) {
        let Router {
            links,
            session,
            is_stopping,
            local,
            outbox,
            client: _,
            timeout: _,
            wake: _,
            may_run_driver: _,
        } = self;
        assert!(local.is_empty(), "the router has submitted its requests");
        (&links.forwarded, session, is_stopping, outbox).hash(hasher);
        links.last_session_id().get().hash(hasher);
    }

    /// Returns the number of packets that wait for [`Router::submit`].
    pub fn unsent_packets(&self) -> usize {
        self.outbox.len()
    }

    /// Returns whether nothing is kept for any batch.
    pub fn is_idle(&self) -> bool {
        self.links.forwarded.is_empty() && self.session.is_idle()
    }
}

#[doc(hidden)]
impl<M: Replicated<Command: Hash, Query: Hash, Reply: Hash>> PendingBatch<M> {
    /// Hashes the batch.
    pub fn fingerprint(&self, hasher: &mut impl Hasher) {
        let PendingBatch { retry, attempt, returned, awaits_room } = self;
        (retry, attempt, returned, awaits_room).hash(hasher);
    }
}
