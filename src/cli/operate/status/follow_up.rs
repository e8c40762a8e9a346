//! Asks one server further questions, after its first reply.
//!
//! **The promise: each answer comes from that server.** The address of the first reply may be a load
//! balancer, so it proves nothing about another connection.

use crate::cli::operate::client::Facts;
use crate::cli::operate::known_cluster::{Contact, KnownCluster, Miss};

/// A series of questions to one server.
pub(super) struct FollowUp<'a> {
    cluster: &'a KnownCluster,
    name: &'a str,
    /// The connection of the last answer.
    contact: Option<Contact>,
}

impl<'a> FollowUp<'a> {
    pub(super) fn new(cluster: &'a KnownCluster, name: &'a str) -> FollowUp<'a> {
        FollowUp { cluster, name, contact: None }
    }

    /// Returns the fields in some sections of the server's `INFO`.
    pub(super) fn sections(&mut self, names: &[&str]) -> Result<Facts, Miss> {
        // A full server closes the connection of an operator after two seconds. So only the failure
        // of a new connection counts.
        if let Some(mut contact) = self.contact.take()
            && let Ok(facts) = contact.sections(names)
        {
            self.contact = Some(contact);
            return Ok(facts);
        }

        let contact = self.contact.insert(self.cluster.connect(self.name)?);
        contact.sections(names).map_err(|error| Miss::of(&contact.address, error))
    }
}
