//! Deprecated: use `quorate-specification` and `quorate-linearizability`.

pub use quorate_specification::*;
