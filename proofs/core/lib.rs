//! A proof that the source of `src/core` refines `proofs/replication.epr`.
//!
//! [`executor`] interprets the core together with the files in `harness`, which state the
//! induction. [`proof`] runs its steps. The README says what is proved, assumed and trusted.

pub mod executor;
pub mod proof;
pub mod prover;
