//! `cargo xtask coverage`: finds code that no check runs.
//!
//! Its two parts share one instrumented build. `core` is a gate on the lines of the protocol, and
//! `functions` is a report on the functions of the servers.

mod core_lines;
mod functions;
mod profiles;
mod server_runs;
mod source;

use crate::USAGE_ERROR;
use crate::programs::{CARGO, LLVM};
use crate::step::{Step, Work};
use crate::tally::Tally;

const CORE: Work =
    Work::Resume(|passed| passed.or_run("coverage: core", || tally(core_lines::check())));

const FUNCTIONS: Work =
    Work::Resume(|passed| passed.or_run("coverage: functions", || tally(functions::report())));

/// Runs both parts.
pub(crate) const STEP: Step =
    Step { name: "coverage", needs: &[CARGO, LLVM], work: Work::Sequence(&[CORE, FUNCTIONS]) };

/// Runs the named part, or both. Returns the exit code.
pub(crate) fn run(arguments: &[String]) -> u8 {
    let step = match arguments {
        [] => STEP,
        [part] if part == "core" => Step { work: CORE, ..STEP },
        [part] if part == "functions" => Step { work: FUNCTIONS, ..STEP },
        _ => {
            eprintln!("coverage: {:?}; expected core, functions or nothing", arguments.join(" "));
            return USAGE_ERROR;
        }
    };
    step.run().report()
}

fn tally(result: Result<(), String>) -> Tally {
    match result {
        Ok(()) => Tally { passed: 1, ..Tally::default() },
        Err(problem) => Tally::failure(&format!("coverage: {problem}")),
    }
}
