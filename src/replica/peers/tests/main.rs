//! The integration tests of this crate. One binary compiles faster than several.

mod common;
mod founding;
mod host_addresses;
mod messages;
mod peers;
mod removals;
mod snapshots;
mod tls;
