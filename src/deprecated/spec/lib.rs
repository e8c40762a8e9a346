//! Deprecated: use `quorate-specification` and `quorate-linearizability`.

#![cfg_attr(doc, doc(hidden))]

pub use quorate_specification::*;
