//! `cargo xtask cross-check`: no mutant that the model checker refutes may pass the proof of the core.
//!
//! 1. `cargo mutants` lists the mutants of the core, and a seed shuffles them.
//! 2. Small searches try one after the other, until enough of them violate a proved property.
//! 3. The proof reads each of these, and must fail at a goal or refuse it.
//!
//! The unchanged core must pass the searches and the proof. Each result is stored under a hash of its
//! inputs. So an interrupted run resumes, and an edit of the proof repeats no search.

mod checker;
mod mutant;
mod prover;
mod schema;
mod workspace;

use crate::USAGE_ERROR;
use crate::programs::{CARGO, CARGO_MUTANTS, Z3};
use crate::tally::{NotRun, Tally};
use checker::{Checker, Finding};
use mutant::Mutant;
use prover::{Outcome, Prover};
use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use workspace::Workspace;

struct Options {
    /// The number of refuted mutants at which the sample ends.
    refuted: usize,
    seed: u64,
    /// An existing build of `cargo prove-core`.
    prover: Option<PathBuf>,
}

fn parse(arguments: &[String]) -> Result<Options, String> {
    let mut options = Options { refuted: 60, seed: 1, prover: None };
    for pair in arguments.chunks(2) {
        let (flag, text) = (pair[0].as_str(), pair.get(1).map_or("", String::as_str));
        let expected = |what| format!("{flag}: {text:?}; expected {what}");
        match flag {
            "--refuted" => {
                let count = text.parse().map(NonZeroUsize::get);
                options.refuted = count.map_err(|_| expected("a positive number"))?;
            }
            "--seed" => options.seed = text.parse().map_err(|_| expected("a number"))?,
            "--prover" => {
                options.prover = Some(std::fs::canonicalize(text).map_err(|_| expected("a file"))?);
            }
            _ => return Err(format!("option: {flag:?}; expected --refuted, --seed or --prover")),
        }
    }
    Ok(options)
}

/// Runs the command, and returns its exit code. Each refuted mutant is one test.
pub(crate) fn run(arguments: &[String]) -> u8 {
    let options = match parse(arguments) {
        Ok(options) => options,
        Err(error) => {
            eprintln!("{error}; try cargo xtask help");
            return USAGE_ERROR;
        }
    };
    for program in [CARGO, CARGO_MUTANTS, Z3] {
        if let Err(why) = program.ensure() {
            let not_run = NotRun { name: "cross-check".into(), why, how: program.install.into() };
            return Tally { not_run: vec![not_run], ..Tally::default() }.report();
        }
    }
    cross_check(&options).unwrap_or_else(|problem| Tally::failure(&problem)).report()
}

fn cross_check(options: &Options) -> Result<Tally, String> {
    let workspace = Workspace::open()?;
    let mutants = Mutant::list(workspace.tree.path())?;
    let (refuted, findings) = sample(&Checker::new(&workspace, &mutants)?, &mutants, options)?;
    let prover = Prover::new(&workspace, options.prover.as_deref())?;
    let (mut tally, mut at_goal, mut refused, mut proved) = (Tally::default(), 0, 0, 0);
    for (mutant, number) in refuted.iter().zip(1..) {
        println!("== proof {number} of {}: {}", refuted.len(), mutant.name);
        let (count, line) = match prover.judge(mutant)? {
            Outcome::FailsAtGoal(line) => (&mut at_goal, line),
            Outcome::Refused(line) => (&mut refused, line),
            Outcome::Holds => {
                tally.add(Tally::failure(&format!("refuted, but PROVED: {}", mutant.name)));
                (&mut proved, "PROVED".into())
            }
        };
        *count += 1;
        println!("   {line}");
    }
    tally.passed = at_goal + refused;
    let (tried, found) = (findings.values().sum::<usize>(), refuted.len());
    println!("\nSeed {}: tried {tried} of {} mutants.", options.seed, mutants.len());
    findings.iter().for_each(|(finding, count)| println!("{count:>5} {finding}"));
    println!("Of {found} refuted: {at_goal} fail at a goal, {refused} refused, {proved} PROVED.");
    if found < options.refuted {
        tally.add(Tally::failure(&format!("too few mutants are refuted; try --refuted {found}")));
    }
    Ok(tally)
}

/// The number of mutants with each finding.
type Findings = BTreeMap<Finding, usize>;

/// Tries mutants in the order of the seed, and returns the refuted ones.
fn sample<'a>(
    checker: &Checker<'_>,
    mutants: &'a [Mutant],
    options: &Options,
) -> Result<(Vec<&'a Mutant>, Findings), String> {
    let mut order: Vec<&Mutant> = mutants.iter().collect();
    fastrand::Rng::with_seed(options.seed).shuffle(&mut order);
    let (mut refuted, mut findings) = (Vec::new(), Findings::new());
    for mutant in order {
        let finding = checker.judge(mutant)?;
        refuted.extend(matches!(finding, Finding::Refuted(_)).then_some(mutant));
        println!("== {} of {}: {}: {finding}", refuted.len(), options.refuted, mutant.name);
        *findings.entry(finding).or_default() += 1;
        if refuted.len() == options.refuted {
            break;
        }
    }
    Ok((refuted, findings))
}
