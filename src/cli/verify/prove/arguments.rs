//! The arguments of `quorate prove`.

use crate::cli::shell::values::{self, Expected, number, one_of};
use quorate_proofs::solver::{Limits, Solver};
use std::path::PathBuf;
use std::time::Duration;

/// Prove the abstract protocol, not the core, for any cluster size with z3 or cvc5
#[derive(clap::Args, Clone, Debug)]
pub(crate) struct ProveArguments {
    /// Protocol description to prove; not with --mutation [default: the built-in one]
    #[arg(value_name = "FILE", conflicts_with = "mutation")]
    pub(crate) file: Option<PathBuf>,
    /// Solver; `both` falls back to cvc5 if z3 gives no answer
    #[arg(long, value_parser = solvers(), default_value = "both")]
    pub(crate) solver: &'static [Solver],
    /// Run only this query, or the queries of this action, invariant or property
    #[arg(long, value_name = "NAME")]
    pub(crate) query: Option<String>,
    /// Apply a mutation from proofs/mutants.epr, and run the queries that must then fail
    #[arg(long, value_name = "NAME")]
    pub(crate) mutation: Option<String>,
    /// Keep the SMT-LIB queries in this directory
    #[arg(long, value_name = "DIR")]
    pub(crate) keep: Option<PathBuf>,
    /// Random seeds for z3, tried in turn
    #[arg(long, value_name = "LIST", value_parser = seed, value_delimiter = ',', default_value = "1,2,3")]
    pub(crate) seeds: Vec<u32>,
    /// Solver time limit per query
    #[arg(long, value_name = "TIME", value_parser = values::time_limit, default_value = "10m")]
    time_limit: Duration,
    /// Number of queries to run in parallel, 1 to 1024 [default: one per CPU]
    #[arg(long, value_name = "N", value_parser = values::threads, default_value_t = values::processors(), hide_default_value = true)]
    pub(crate) threads: usize,
}

impl ProveArguments {
    pub(crate) fn limits(&self) -> Limits {
        Limits { time: self.time_limit, ..Limits::default() }
    }
}

fn solvers() -> impl clap::builder::TypedValueParser<Value = &'static [Solver]> {
    const BOTH: &[Solver] = &[Solver::Z3, Solver::Cvc5];
    one_of([("z3", &BOTH[..1]), ("cvc5", &BOTH[1..]), ("both", BOTH)])
}

fn seed(text: &str) -> Result<u32, Expected> {
    number(0..=u32::MAX.into(), 1)(text)
}
