//! The tests of this package. They form one binary, which compiles faster than several.

mod client_history;
mod common;
mod coupling;
mod custom;
mod describe;
mod example_state;
mod exercised;
mod expectations;
mod frames;
mod guards;
mod invariant;
mod properties;
mod random_runs;
mod reachability;
mod reconstruct;
mod recovery;
mod refinement;
mod runs;
mod scenario;
mod symmetry;
mod temporal;
