//! The members of the cluster, and the changes that operators request.
//!
//! `replaced_disks` has the one rule of the runtime on which safety depends.

pub(crate) mod changes;
pub(crate) mod cluster_version;
pub(crate) mod members;
pub(crate) mod operator;
pub(crate) mod replaced_disks;
