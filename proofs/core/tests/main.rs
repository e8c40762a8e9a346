//! Tests of the executor: against rustc, against the compiled core, and with seeded bugs.

use quorate_core_proof::{executor, proof};

mod blame;
mod command;
mod generated;
mod interface;
mod makers;
mod names;
mod programs;
mod progress;
mod remedies;
mod rewrites;
mod rules;
mod samples;
mod seeding;
mod sources;
mod steps;
mod vacuity;
mod values;
