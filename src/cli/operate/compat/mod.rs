//! What exists only because of earlier releases.

pub(crate) mod cluster_id;
pub(crate) mod marker;
