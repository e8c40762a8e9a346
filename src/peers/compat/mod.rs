//! What exists only because of earlier releases.

pub(crate) mod clocks;
pub(crate) mod names;
pub(crate) mod version_0;
