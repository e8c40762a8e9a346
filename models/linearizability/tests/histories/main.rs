//! Tests of the checker: textbook histories, a comparison with a brute-force checker, hints of
//! objects, and long histories.

mod brute_force;
mod comparison;
mod contracts;
mod examples;
mod generate;
mod long;
mod objects;
mod transactions;
