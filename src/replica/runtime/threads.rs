//! The threads around the driver, and the inbox through which they reach it.
//!
//! The `combiner` decides which thread runs the driver. `tests/threads` runs these files under
//! loom, except for `scrub`.

pub(crate) mod combiner;
pub(crate) mod inbox;
pub(crate) mod log_writer;
pub(crate) mod scrub;
pub(crate) mod system_clock;
