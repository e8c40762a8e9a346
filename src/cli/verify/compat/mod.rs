//! What exists only because of earlier releases.

pub(crate) mod old_coverage;
pub(crate) mod old_record;
