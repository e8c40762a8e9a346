//! The results that several subcommands of `verify` share: the parts of their reports, the
//! follow-up searches behind these parts, and the files that they save.

pub(crate) mod conclusion;
pub(crate) mod coverage;
pub(crate) mod diagram;
pub(crate) mod end_to_end;
pub(crate) mod export;
pub(crate) mod formulas;
pub(crate) mod invariants;
pub(crate) mod minimise;
pub(crate) mod not_seen;
pub(crate) mod outputs;
pub(crate) mod page;
pub(crate) mod properties;
pub(crate) mod results;
pub(crate) mod schedule;
pub(crate) mod search;
pub(crate) mod stale_read;
