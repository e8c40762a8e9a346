//! What exists only because of earlier releases.

pub(crate) mod format_1;
