//! The arguments of `quorate simulate`.

use crate::cli::input::invariant_files::Invariants;
use crate::cli::report::end_to_end::PropertyOption;
use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::exit::Failure;
use crate::cli::shell::files::Files;
use crate::cli::shell::values::{
    self, Expected, Format, find_name, is_name, nearest_name, number, one_of,
};
use quorate_models::simulation::{Checks, Faults, Plan};
use std::path::PathBuf;

/// Run random schedules with faults on larger clusters
#[derive(clap::Args, Clone, Debug)]
pub(crate) struct SimulateArguments {
    /// Number of servers, 1 to 7
    #[arg(long, value_name = "N", value_parser = number::<u8>(1..=7, 3), default_value = "3")]
    servers: u8,
    /// Servers that vote at the start of each episode [default: a random number]
    #[arg(long, value_name = "N", value_parser = number::<u8>(1..=7, 3))]
    pub(crate) voters: Option<u8>,
    /// Random seed
    #[arg(long, value_name = "N", value_parser = number::<u64>(0..=u64::MAX, 1), default_value = "1")]
    pub(crate) seed: u64,
    /// Total number of actions
    #[arg(long, value_name = "N", value_parser = number::<u64>(1..=u64::MAX, 1_000_000), default_value = "1_000_000")]
    steps: u64,
    /// Actions per episode, after which faults end and the cluster must recover
    #[arg(long, value_name = "N", value_parser = number::<u64>(1..=1_000_000, 1_000), default_value = "1_000")]
    episode: u64,
    /// Faults to inject: all, none, or a list such as crashes,loss
    #[arg(long, value_name = "LIST", value_parser = faults, default_value = "all")]
    faults: Faults,
    /// Run other episodes, with requests for any configuration, and old replies at later leaders
    #[arg(long)]
    pub(crate) rare_inputs: bool,
    /// What to check after each action: the step, the step and its refinement, or every property
    #[arg(long, value_parser = one_of(Checks::ALL.map(|checks| (checks.name(), checks))), default_value = "all")]
    checks: Checks,
    #[command(flatten)]
    pub(crate) property: PropertyOption,
    #[command(flatten)]
    pub(crate) invariants: Invariants,
    /// Evaluate the formulas of the proofs while logs have at most 8 entries
    #[arg(long)]
    pub(crate) formulas: bool,
    /// Run only the episode with this index, counted from 0
    #[arg(long, value_name = "N", value_parser = number::<u64>(0..=u64::MAX, 0))]
    pub(crate) only: Option<u64>,
    /// Number of threads, 1 to 1024 [default: one per CPU]
    #[arg(long, value_name = "N", value_parser = values::threads, default_value_t = values::processors(), hide_default_value = true)]
    pub(crate) threads: usize,
    /// Output format
    #[arg(long, value_parser = values::format(), default_value = "human")]
    pub(crate) format: Format,
    /// Save a minimised failure for `quorate explore` and `quorate replay`
    #[arg(long, value_name = "FILE")]
    pub(crate) save: Option<PathBuf>,
    /// Save the minimised failure as an HTML page
    #[arg(long, value_name = "FILE")]
    pub(crate) html: Option<PathBuf>,
    /// Add the goals, actions and guards reached to a file for `quorate coverage`
    #[arg(long, value_name = "FILE")]
    pub(crate) coverage: Option<PathBuf>,
}

impl SimulateArguments {
    /// Returns the files that the command reads and writes.
    pub(crate) fn files(&self) -> Files {
        Files::default()
            .reads(self.invariants.files())
            .writes("--save", self.save.as_deref())
            .writes("--html", self.html.as_deref())
            .writes("--coverage", self.coverage.as_deref())
    }

    pub(crate) fn plan(&self) -> Plan {
        let SimulateArguments { servers, seed, episode, faults, checks, .. } = *self;
        Plan { servers, seed, actions: self.steps, episode, faults, checks }
    }

    /// Returns whether steps are compared with the abstract protocol.
    pub(crate) fn refines(&self) -> bool {
        self.checks.refine() && !self.property.is_end_to_end()
    }

    /// Rejects incompatible options.
    pub(crate) fn validate_together(&self, line: &CommandLine) -> Result<(), Failure> {
        let episodes = self.plan().episodes();
        if self.property.is_end_to_end() && (self.formulas || self.checks == Checks::Refinement) {
            return Err(Failure::usage(format_args!(
                "--property: skips the refinement; expected neither --formulas nor --checks \
                 refinement; try {}",
                line.without("--property")
            )));
        }
        if self.formulas && !self.checks.refine() {
            let (expected, suggestion) =
                ("--checks refinement or all", line.with("--checks", "all"));
            return Err(Failure::usage(format_args!(
                "--formulas; expected {expected}; try {suggestion}"
            )));
        }
        if let Some(voters) = self.voters.filter(|voters| *voters > self.servers) {
            return Err(Failure::usage(format_args!(
                "--voters: {voters}; expected at most the number of servers; try {}",
                line.with("--servers", &voters.to_string())
            )));
        }
        match self.only {
            Some(only) if only >= episodes => Err(Failure::usage(format_args!(
                "--only: {only}; expected one of {episodes} episodes, counted from 0; try {}",
                line.with("--only", "0")
            ))),
            _ => Ok(()),
        }
    }
}

/// Parses a set of faults.
fn faults(text: &str) -> Result<Faults, Expected> {
    match find_name(text, ["all", "none"]) {
        Some("all") => return Ok(Faults::ALL),
        Some(_) => return Ok(Faults::NONE),
        None => {}
    }
    let mut faults = Faults::NONE;
    for word in text.split(',') {
        let known = Faults::NAMED.iter().find(|(known, _)| is_name(word, known));
        let (_, set) = known.ok_or_else(|| {
            let names = Faults::NAMED.map(|(name, _)| name);
            let words = text.split_terminator(',').map(|word| nearest_name(word, names));
            let corrected = words.collect::<Option<Vec<&str>>>().map(|names| names.join(","));
            Expected::maybe(format_args!("all, none, or some of {}", names.join(", ")), corrected)
        })?;
        *set(&mut faults) = true;
    }
    Ok(faults)
}
