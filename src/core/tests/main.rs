//! The integration tests of this crate. One binary compiles faster than several.

mod common;
mod founding;
mod rules_durability;
mod rules_elections;
mod rules_membership;
mod rules_messages;
mod rules_outcomes;
mod rules_pre_votes;
mod rules_reads;
mod rules_replication;
mod rules_snapshots;
mod rules_transfer;
mod values;
