//! `cargo xtask endurance`: runs clusters with faults, upgrades, new certificates, replaced servers and
//! backups.

use crate::previous;
use crate::torture::{Options, parse, refuse, run_test};
use std::path::PathBuf;

/// Runs the test. Returns the same exit codes as `cargo xtask torture`.
pub(crate) fn run(arguments: &[String]) -> u8 {
    let (minutes, seed) = match parse(arguments, 90) {
        Ok(Options { minutes: minutes @ 1.., seed, is_memory: false }) => (minutes, seed),
        Ok(_) => return refuse("endurance: expected --minutes N from 1, or --seed S"),
        Err(error) => return refuse(&error),
    };
    let run = |program: PathBuf| {
        let settings = [
            ("QUORATE_MINUTES", minutes.to_string()),
            ("QUORATE_SEED", seed.to_string()),
            (previous::PROGRAM, program.display().to_string()),
        ];
        run_test("endurance::endurance_of_any_length", &settings)
    };
    previous::build("endurance").map_or_else(|failure| failure, run).report()
}
