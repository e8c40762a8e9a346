//! What an application implements, passes in and gets back: traits, settings and errors.
//!
//! Begin with the four traits in `machine`, `storage`, `transport` and `clock`.

pub(crate) mod cause;
pub(crate) mod clock;
pub(crate) mod cluster_status;
pub(crate) mod config;
pub(crate) mod error;
pub(crate) mod machine;
pub(crate) mod problem;
pub(crate) mod recorder;
pub(crate) mod request;
pub(crate) mod retired_ids;
pub(crate) mod snapshot_store;
pub(crate) mod start_error;
pub(crate) mod storage;
pub(crate) mod transport;
pub(crate) mod versions;
