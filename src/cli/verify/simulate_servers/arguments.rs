//! The arguments of `quorate simulate-servers`.

use crate::cli::shell::files::Files;
use crate::cli::shell::values::{self, Format, number, one_of};
use crate::cli::verify::simulate_servers::numbers::{self, Numbers};
use quorate_simulation::{Choices, ChosenChanges, Goal};
use quorate_specification::custom::Properties;
use std::path::PathBuf;
use std::time::Duration;

/// Simulate whole servers deterministically, with their clocks, networks and disks
#[derive(clap::Args, Clone, Debug)]
pub(crate) struct SimulateServersArguments {
    /// First seed
    #[arg(long, value_name = "N", value_parser = number::<u64>(0..=u64::MAX, 1), default_value = "1")]
    pub(crate) seed: u64,
    /// Number of seeds; each has its own cluster, workload and faults
    #[arg(long, value_name = "N", value_parser = number::<u64>(1..=u64::MAX, 100), default_value = "100")]
    pub(crate) seeds: u64,
    /// Run seeds until this much simulated time has passed in total, instead of --seeds
    #[arg(long, value_name = "TIME", value_parser = values::time_limit, conflicts_with = "seeds")]
    pub(crate) total: Option<Duration>,
    /// Save progress in this file, and resume where the last run stopped; not with --seed
    #[arg(long, value_name = "FILE", conflicts_with = "seed")]
    pub(crate) progress: Option<PathBuf>,
    /// Stop after this time
    #[arg(long, value_name = "TIME", value_parser = values::time_limit)]
    pub(crate) time_limit: Option<Duration>,
    /// Number of servers, 1 to 7 [default: depends on the seed]
    #[arg(long, value_name = "N", value_parser = number::<usize>(1..=7, 3))]
    servers: Option<usize>,
    /// Number of clients, 0 to 1000 [default: depends on the seed]
    #[arg(long, value_name = "N", value_parser = number::<usize>(0..=1000, 6))]
    clients: Option<usize>,
    /// Total requests per second from all clients, 1 to 100000 [default: depends on the seed]
    #[arg(long, value_name = "N", value_parser = number::<u32>(1..=100_000, 500))]
    rate: Option<u32>,
    /// Length of the fault phase; a run simulates more time [default: depends on the seed]
    #[arg(long, value_name = "TIME", value_parser = values::duration)]
    duration: Option<Duration>,
    /// Faults to inject: all, none, or a list of the numbers that --log shows, such as 3,8-12
    #[arg(long, value_name = "LIST", value_parser = numbers::parse, default_value = "all")]
    faults: Numbers,
    /// Membership changes and leadership transfers: all, none, or a list of their numbers such as
    /// 3,8 [default: depends on the seed]
    #[arg(long, value_name = "LIST", value_parser = numbers::parse)]
    changes: Option<Numbers>,
    /// Run seeds until this many servers have been replaced, instead of --seeds
    #[arg(long, value_name = "N", value_parser = number::<u64>(1..=u64::MAX, 1000), conflicts_with_all = ["seeds", "total", "changes"])]
    pub(crate) replacements: Option<u64>,
    /// Check every protocol property at every step [default: for one seed in 16]
    #[arg(long, value_name = "WHETHER", value_parser = one_of([("yes", true), ("no", false)]))]
    audit: Option<bool>,
    /// After a failure, spend up to a minute looking for one with fewer faults
    #[arg(long, value_name = "WHETHER", value_parser = one_of([("yes", true), ("no", false)]), default_value = "yes", action = clap::ArgAction::Set)]
    pub(crate) minimise: bool,
    /// Log events with their simulated time
    #[arg(long)]
    pub(crate) log: bool,
    /// Number of threads, 1 to 1024 [default: one per CPU]
    #[arg(long, value_name = "N", value_parser = values::threads, default_value_t = values::processors(), hide_default_value = true)]
    pub(crate) threads: usize,
    /// Output format
    #[arg(long, value_parser = values::format(), default_value = "human")]
    pub(crate) format: Format,
    /// Save the protocol steps of a failed run as a scenario for `quorate replay`
    #[arg(long, value_name = "FILE")]
    pub(crate) save: Option<PathBuf>,
}

impl SimulateServersArguments {
    /// Returns the files that the command reads and writes.
    pub(crate) fn files(&self) -> Files {
        Files::default()
            .writes("--progress", self.progress.as_deref())
            .writes("--save", self.save.as_deref())
    }

    /// Lists the refinement as unchecked, if the audit runs and does not know some message.
    pub(crate) fn promised_properties(&self) -> Properties {
        let mut promised = Properties::default();
        if self.audit != Some(false) {
            promised.note_refinement();
        }
        promised
    }

    /// Returns the end of the series of runs.
    pub(crate) fn goal(&self) -> Goal {
        match (self.total, self.replacements) {
            (Some(total), _) => Goal::Simulated(total),
            (None, Some(servers)) => Goal::Replaced(servers),
            (None, None) => Goal::Seed(self.seed.saturating_add(self.seeds)),
        }
    }

    pub(crate) fn choices(&self) -> Choices {
        Choices {
            servers: self.servers,
            duration: self.duration,
            clients: self.clients,
            rate: self.rate,
            faults: self.faults.0.clone(),
            changes: match (&self.changes, self.replacements) {
                (None, None) => ChosenChanges::BySeed,
                (None | Some(Numbers(None)), _) => ChosenChanges::All,
                (Some(Numbers(Some(chosen))), _) => ChosenChanges::Only(chosen.clone()),
            },
            audit: self.audit,
        }
    }
}
