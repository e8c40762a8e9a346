//! What exists only because of earlier releases.

mod envelope;
pub(crate) mod names;
