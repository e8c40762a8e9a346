//! The proof by solvers: the part for each change, and `cargo xtask proofs`.
//!
//! After each change, z3 must prove the protocol, and must fail for each known bug. The long
//! command also tries five single seeds, because a proof can depend on luck. cvc5 only proves the
//! axioms: it leaves some of the large queries open for minutes.

use crate::commands::{BUILD, QUORATE, line, run_line};
use crate::ignored_tests::{IgnoredTests, ignored};
use crate::programs::{CARGO, CVC5, Z3};
use crate::step::{Step, Work};
use crate::tally::{NotRun, Tally};

const Z3_ON_ALL: &[&str] = &[QUORATE, "prove", "--solver", "z3", "--seeds", "1,2,3"];
const AXIOM_BY_SETS: &[&str] =
    &[QUORATE, "prove", "--solver", "cvc5", "--query", "quorums_intersect"];

/// Tests that no solver proves a known bug.
const MUTATIONS: IgnoredTests = ignored("mutations");

/// Compares our evaluator of formulas with z3.
const EVALUATOR: IgnoredTests = ignored("evaluate");

/// Tests the output of a counterexample.
const COUNTEREXAMPLE: IgnoredTests = ignored("command_line").named(&["prove"]);

/// The work for each change.
pub(crate) const OF_THE_PROTOCOL: Work = Work::Sequence(&[
    Work::Ignored(&[MUTATIONS, EVALUATOR, COUNTEREXAMPLE]),
    Work::Jobs(&[line(Z3_ON_ALL), line(AXIOM_BY_SETS)]),
]);

/// The tests of the executor that take minutes.
const LONG_TESTS: &[&str] = &["seeding::", "vacuity::", "steps::many", "generated::many"];

/// The tests of the proof that quote the source of today's core, to edit it.
const EDITING_TESTS: &[&str] = &["blame::", "command::", "interface::", "remedies::", "rewrites::"];

/// The proof of the core. The tests of its executor build it.
const CORE_PROOF: &str = "target/debug/quorate-core-proof";

/// Tests the executor against rustc and the compiled core, and then proves the core.
pub(crate) const OF_THE_CORE: Work = Work::Sequence(&[
    Work::Ignored(&[ignored("executor").except(&[LONG_TESTS, EDITING_TESTS])]),
    Work::Lines(&[line(&[CORE_PROOF])]),
]);

/// Tests the verdicts and reports of the proof on edits of the core.
pub(crate) const OF_EDITED_CORES: Work = Work::Ignored(&[ignored("executor").named(EDITING_TESTS)]);

/// Runs the long tests of the executor. Tests that the proof of the core is not vacuous, and that it
/// fails for known bugs. The mutations share the answers of the solver, but begin without any. A
/// resumed run keeps them.
pub(crate) const OF_MUTATED_CORES: Work = Work::Sequence(&[
    Work::Ignored(&[ignored("executor").named(LONG_TESTS)]),
    Work::Parts(&[
        line(&["rm", "-rf", ANSWERS]),
        line(&["cargo", "prove-core", "--cache", ANSWERS, "--mutations"]),
    ]),
]);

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
        let work = Work::Ignored(&[MUTATIONS, EVALUATOR]);
        tally.add(Step { name: "proofs", needs: &[], work }.run());
    }
    tally.report()
}
