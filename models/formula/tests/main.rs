//! The tests of the subset, through its public interface.

mod generator;
mod limits;
mod long_logs;
mod long_ranges;
mod meaning;
mod naive;
mod random;
mod reference;
mod refusals;
mod runs;
mod whole;
