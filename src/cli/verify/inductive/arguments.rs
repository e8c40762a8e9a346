//! The arguments of `quorate inductive`.

use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::exit::Failure;
use crate::cli::shell::values::{self, Expected, Format, number, one_of};
use quorate_models::inductive::{Plan, States, lemma_names};

/// Test the inductive invariant: take one step from random states that satisfy it
#[derive(clap::Args, Clone, Debug)]
pub(crate) struct InductiveArguments {
    /// Number of servers, 1 to 5
    #[arg(long, value_name = "N", value_parser = number::<u8>(1..=5, 3), default_value = "3")]
    servers: u8,
    /// Maximum term, 1 to 6
    #[arg(long, value_name = "N", value_parser = number::<u64>(1..=6, 3), default_value = "3")]
    terms: u64,
    /// Maximum log length, 1 to 6
    #[arg(long, value_name = "N", value_parser = number::<u64>(1..=6, 3), default_value = "3")]
    logs: u64,
    /// Random seed
    #[arg(long, value_name = "N", value_parser = number::<u64>(0..=u64::MAX, 1), default_value = "1")]
    seed: u64,
    /// Number of random states, or `all` for every state within these bounds
    #[arg(long, value_name = "N|all", value_parser = states, default_value = "10_000")]
    states: States,
    /// Omit one lemma from the invariant, and generate states that violate it; an unknown name
    /// lists the lemmas
    #[arg(long, value_name = "LEMMA", value_parser = one_of(lemma_names().into_iter().map(|name| (name, name))), hide_possible_values = true)]
    without: Option<&'static str>,
    /// Use only the state with this index, counted from 0
    #[arg(long, value_name = "N", value_parser = number::<u64>(0..=u64::MAX, 0))]
    pub(crate) only: Option<u64>,
    /// Number of threads, 1 to 1024 [default: one per CPU]
    #[arg(long, value_name = "N", value_parser = values::threads, default_value_t = values::processors(), hide_default_value = true)]
    pub(crate) threads: usize,
    /// Output format
    #[arg(long, value_parser = values::format(), default_value = "human")]
    pub(crate) format: Format,
}

impl InductiveArguments {
    pub(crate) fn plan(&self) -> Plan {
        let InductiveArguments { servers, terms, logs, seed, states, without, .. } = *self;
        Plan { servers, terms, logs, seed, states, without }
    }

    /// Rejects incompatible options.
    pub(crate) fn validate_together(&self, line: &CommandLine) -> Result<(), Failure> {
        if let (States::All, Some(lemma)) = (self.states, self.without) {
            return Err(Failure::usage(format_args!(
                "--without: {lemma:?}; expected random states; try {}",
                line.with("--states", "10_000")
            )));
        }
        match (self.only, self.plan().count()) {
            (Some(only), Some(count)) if only >= count => Err(Failure::usage(format_args!(
                "--only: {only}; expected one of {count} states, counted from 0; try {}",
                line.with("--only", "0")
            ))),
            _ => Ok(()),
        }
    }
}

fn states(text: &str) -> Result<States, Expected> {
    if values::is_name(text, "all") {
        return Ok(States::All);
    }
    let states = number(1..=u64::MAX, 10_000)(text).map(States::Random);
    states.map_err(|wrong| Expected::new("a number of states, or all", wrong.correction))
}
