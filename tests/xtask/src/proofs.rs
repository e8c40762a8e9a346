//! The proof by solvers: the part for each change, and `cargo xtask proofs`.
//!
//! After each change, z3 must prove the protocol, and must fail for each known bug. The long
//! command also tries five single seeds, because a proof can depend on luck. cvc5 only proves the
//! axioms: it leaves some of the large queries open for minutes.

use crate::commands::{BUILD, Line, QUORATE, line, run_line};
use crate::programs::{CARGO, CVC5, Z3};
use crate::tally::{NotRun, Tally};

const Z3_ON_ALL: &[&str] = &[QUORATE, "prove", "--solver", "z3", "--seeds", "1,2,3"];
const AXIOM_BY_SETS: &[&str] =
    &[QUORATE, "prove", "--solver", "cvc5", "--query", "quorums_intersect"];

/// Tests that no solver proves a known bug.
const MUTATIONS: &[&str] = &[
    "cargo",
    "test",
    "--workspace",
    "--locked",
    "--test",
    "mutations",
    "--test",
    "evaluate",
    "--",
    "--ignored",
];

/// Tests the output of a counterexample.
const COUNTEREXAMPLE: &[&str] = &[
    "cargo",
    "test",
    "--workspace",
    "--locked",
    "--test",
    "command_line",
    "prove",
    "--",
    "--ignored",
];

/// The command lines for each change.
pub(crate) const LINES: &[Line] =
    &[line(MUTATIONS), line(Z3_ON_ALL), line(AXIOM_BY_SETS), line(COUNTEREXAMPLE)];

/// The proof of the core. The tests of its executor build it.
const CORE_PROOF: &str = "target/debug/quorate-core-proof";

/// Tests the executor against rustc and the compiled core, and then proves the core.
pub(crate) const OF_THE_CORE: &[Line] = &[
    line(&[
        "cargo",
        "test",
        "--workspace",
        "--locked",
        "--test",
        "executor",
        "--",
        "--ignored",
        "--skip",
        "seeding::",
        "--skip",
        "vacuity::",
        "--skip",
        "steps::many",
        "--skip",
        "generated::many",
    ]),
    line(&[CORE_PROOF]),
];

/// Runs the long tests of the executor. Tests that the proof of the core is not vacuous, and that it
/// fails for known bugs. The mutations share the answers of the solver, but begin without any. A
/// resumed run keeps them.
pub(crate) const OF_MUTATED_CORES: &[Line] = &[
    line(&[
        "cargo",
        "test",
        "--workspace",
        "--locked",
        "--test",
        "executor",
        "--",
        "--ignored",
        "seeding::",
        "vacuity::",
        "steps::many",
        "generated::many",
    ]),
    line(&["rm", "-rf", ANSWERS]),
    line(&["cargo", "prove-core", "--cache", ANSWERS, "--mutations"]),
];

const ANSWERS: &str = "target/core-proof-answers";

/// The seeds that z3 tries one by one.
const SEEDS: [&str; 5] = ["1", "2", "3", "4", "5"];

/// Runs the long proof. Returns the exit code.
pub(crate) fn run() -> u8 {
    let mut tally = Tally::default();
    for program in [CARGO, Z3, CVC5] {
        if let Err(why) = program.ensure() {
            tally.not_run.push(NotRun { name: "proofs".into(), why, how: program.install.into() });
        }
    }
    if tally.not_run.is_empty() {
        let mut run = |words: &[&str]| tally.add(run_line("proofs", words, &[]));
        run(BUILD.words);
        for seed in SEEDS {
            run(&[QUORATE, "prove", "--solver", "z3", "--seeds", seed]);
        }
        run(AXIOM_BY_SETS);
        run(MUTATIONS);
    }
    tally.report()
}
