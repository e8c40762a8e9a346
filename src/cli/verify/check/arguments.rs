//! The arguments of `quorate check`.

use crate::cli::input::bound_options::BoundOptions;
use crate::cli::input::invariant_files::Invariants;
use crate::cli::report::export::Export;
use crate::cli::shell::files::Files;
use crate::cli::shell::memory;
use crate::cli::shell::values::{self, Format, one_of};
use crate::cli::verify::check::liveness;
use crate::cli::verify::check::selection::AnyName;
use quorate_models::on_disk::has_checkpoint;
use quorate_models::{Assumption, Calm, Engine, Limits, NAMED, Named};
use std::path::PathBuf;
use std::time::Duration;

/// The name of the leaderless quorum demonstration, which is not a model of the protocol.
pub(crate) const QUORUM_WITHOUT_LEADER: &str = "quorum-without-leader";

/// The heading of the options for a distributed search.
const PROCESSES: &str = "Distributed search (always on disk)";

/// The values of `--search`.
pub(crate) const ENGINES: [(&str, Engine); 6] = [
    ("dfs", Engine::DepthFirst),
    ("bfs", Engine::BreadthFirst),
    ("disk", Engine::OnDisk),
    ("covering", Engine::Covering),
    ("stateright", Engine::Stateright),
    ("product", Engine::Product),
];

/// Explore every interleaving of a small cluster
#[derive(clap::Args, Clone, Debug)]
pub(crate) struct CheckArguments {
    /// Model from `quorate list` [default: standard]
    #[arg(value_name = "MODEL", value_parser = model(), hide_possible_values = true)]
    name: Option<&'static str>,
    #[command(flatten)]
    pub(crate) invariants: Invariants,
    /// Check only this property from `quorate list` or --invariant, or only the end-to-end ones
    #[arg(long, value_name = "NAME", value_parser = AnyName, hide_possible_values = true)]
    pub(crate) property: Option<&'static str>,
    /// Search again after a violation, until each property has a verdict
    #[arg(long = "continue")]
    pub(crate) continues: bool,
    /// Also report goals, actions and bounds, and every effect in a counterexample
    #[arg(long, short)]
    pub(crate) verbose: bool,
    /// Save a counterexample for `quorate explore` and `quorate replay`
    #[arg(long, value_name = "FILE")]
    pub(crate) save: Option<PathBuf>,
    /// Save the counterexample as an HTML page
    #[arg(long, value_name = "FILE")]
    pub(crate) html: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) export: Export,
    /// Output format
    #[arg(long, value_parser = values::format(), default_value = "human")]
    pub(crate) format: Format,
    /// Threads per process, 1 to 1024 [default: one per CPU]
    #[arg(long, value_name = "N", value_parser = values::threads)]
    threads: Option<usize>,
    /// Depth-first, breadth-first, breadth-first on disk, only the states that no other state
    /// covers, stateright's own checker, or only safety in a superset of the states [default: as
    /// `quorate list` marks the model, or else the fastest exact search that can do the check]
    #[arg(long, value_parser = one_of(ENGINES))]
    pub(crate) search: Option<Engine>,
    /// Stop after this time, such as 90s, 5m or 2h
    #[arg(long, value_name = "TIME", value_parser = values::time_limit)]
    pub(crate) time_limit: Option<Duration>,
    /// Stop after this many distinct states
    #[arg(long, value_name = "N", value_parser = values::number::<u64>(1..=u64::MAX, 1_000_000))]
    state_limit: Option<u64>,
    /// Memory limit per process, such as 800M or 4G [default: 90% of available memory]
    #[arg(long, value_name = "SIZE", value_parser = values::size)]
    pub(super) memory_limit: Option<u64>,
    /// Save checkpoints in this directory, and resume from them on the next run
    #[arg(long, value_name = "DIR")]
    pub(crate) checkpoint: Option<PathBuf>,
    /// Check, from every combination of server states, that the cluster recovers once faults end
    /// [default: yes, except in the product search]
    #[arg(long, value_parser = one_of([("yes", true), ("no", false)]))]
    pub(crate) recovery: Option<bool>,
    /// Require recovery also while a minority stays down [default: yes]
    #[arg(long, value_name = "WORD", value_parser = one_of([("yes", true), ("no", false)]))]
    pub(crate) minority_down: Option<bool>,
    /// Also check that every schedule ends with a working leader, despite these lasting faults:
    /// none, or some of down, hung, two-way, one-way. Without a list: down, hung, and with up to
    /// three servers one-way
    #[arg(long, value_name = "FAULTS", value_parser = liveness::faults)]
    pub(super) convergence: Option<Option<Calm>>,
    /// Order of messages in the check of liveness; implies --convergence [default: sent]
    #[arg(long = "message-order", value_name = "ORDER", value_parser = one_of([("sent", false), ("any", true)]))]
    pub(super) any_order: Option<bool>,
    /// After a violation of a local rule, check the end-to-end properties for at most this time
    #[arg(long, value_name = "TIME|no", value_parser = time_or_no, default_value = "10s")]
    pub(crate) end_to_end: Duration,
    /// Add the goals, actions and guards reached to a file for `quorate coverage`
    #[arg(long, value_name = "FILE")]
    pub(crate) coverage: Option<PathBuf>,
    /// Evaluate the formulas of the proofs on every abstract action
    #[arg(long)]
    pub(crate) formulas: bool,
    /// Use the plain model, which compares whole cluster states: simple but slow
    #[arg(long)]
    pub(super) plain: bool,
    /// Validate symmetry reduction: repeat every step under each permutation of server ids
    #[arg(long)]
    pub(crate) validate: bool,
    /// Switch off the reductions that rest on these assumptions. A search in memory does so by itself
    /// if the core contradicts one
    #[arg(long, value_name = "ASSUMPTIONS", value_delimiter = ',', value_parser = one_of(Assumption::ALL.iter().map(|one| (one.name(), *one))))]
    pub(crate) without: Vec<Assumption>,
    /// Allow terms up to N times --max-term, for a core whose elections raise a term by up to N. A
    /// search in memory finds N by itself
    #[arg(long, value_name = "N", value_parser = values::number::<u64>(1..=u64::MAX, 3))]
    pub(crate) term_step: Option<u64>,
    /// Record the state count as the expected count for this model
    #[arg(long)]
    pub(crate) update_counts: bool,
    /// Start this many processes on this machine
    #[arg(long, value_name = "N", value_parser = values::number::<usize>(1..=64, 2), help_heading = PROCESSES)]
    pub(super) processes: Option<usize>,
    /// Join the processes listed in a file, one HOST:PORT per line
    #[arg(long, value_name = "FILE", help_heading = PROCESSES)]
    pub(crate) hosts: Option<PathBuf>,
    /// Index of this process in the hosts file, from 0; process 0 prints the report
    #[arg(long, value_name = "I", value_parser = values::number::<usize>(0..=65_535, 0), help_heading = PROCESSES)]
    pub(crate) process: Option<usize>,
    /// Time to wait for the other processes to start
    #[arg(long, value_name = "TIME", value_parser = values::time_limit, default_value = "60s", help_heading = PROCESSES)]
    pub(crate) connect_timeout: Duration,
    #[command(flatten)]
    pub(crate) changes: BoundOptions,
}

/// Parses a time limit, or `no` as zero.
fn time_or_no(text: &str) -> Result<Duration, values::Expected> {
    if values::is_name(text, "no") { Ok(Duration::ZERO) } else { values::time_limit(text) }
}

fn model() -> impl clap::builder::TypedValueParser<Value = &'static str> {
    let names = NAMED.iter().map(|model| model.name).chain([QUORUM_WITHOUT_LEADER]);
    one_of(names.map(|name| (name, name)))
}

impl CheckArguments {
    /// Returns the files that the command reads and writes.
    pub(crate) fn files(&self) -> Files {
        self.export
            .files()
            .reads(self.invariants.files())
            .reads(self.hosts.clone())
            .writes("--save", self.save.as_deref())
            .writes("--html", self.html.as_deref())
            .writes("--coverage", self.coverage.as_deref())
    }

    /// Parses valid arguments.
    #[cfg(test)]
    pub(crate) fn of(words: &str) -> CheckArguments {
        use clap::{Command, FromArgMatches};

        let command = Command::new("check").no_binary_name(true).args_override_self(true);
        let command = <CheckArguments as clap::Args>::augment_args(command);
        let matches = command.try_get_matches_from(words.split_whitespace());
        matches.and_then(|matches| Self::from_arg_matches(&matches)).expect("valid arguments")
    }

    /// Returns the model, or `None` for the leaderless quorum demonstration.
    pub(crate) fn model(&self) -> Option<&'static Named> {
        self.name.map_or(Some(&NAMED[0]), quorate_models::find)
    }

    /// Returns the engine that the user has named, or that the other options need.
    pub(super) fn engine(&self) -> Engine {
        if let Some(engine) = self.search {
            engine
        } else if self.is_on_disk() {
            Engine::OnDisk
        } else if self.checkpoint.is_some() {
            Engine::DepthFirst
        } else if self.needing_exact_search().is_some() {
            Engine::Fastest
        } else {
            Engine::Default
        }
    }

    /// Returns an option that needs more than the verdict of a product search, if one is given.
    pub(crate) fn needing_exact_search(&self) -> Option<&'static str> {
        let options = [
            (self.continues, "--continue"),
            (self.coverage.is_some(), "--coverage"),
            (self.invariants.is_given(), "--invariant"),
        ];
        options.into_iter().find_map(|(is_given, option)| is_given.then_some(option))
    }

    /// Returns whether the check assumes an order of the election timers.
    pub(crate) fn has_ordered_timers(&self) -> bool {
        self.changes.has_ordered_timers()
    }

    pub(crate) const fn asks_for_convergence(&self) -> bool {
        self.convergence.is_some() || self.any_order.is_some()
    }

    /// Returns the arguments of a search for nothing but one property.
    pub(crate) fn only(&self, property: &'static str, is_liveness: bool) -> CheckArguments {
        CheckArguments {
            property: Some(property),
            convergence: self.convergence.filter(|_| is_liveness),
            any_order: self.any_order.filter(|_| is_liveness),
            ..self.clone()
        }
    }

    /// Returns the options that override the bounds, as they were given.
    pub(crate) fn changes(&self) -> String {
        self.changes.words()
    }

    /// Returns the number of processes that share this machine.
    pub(crate) fn local_processes(&self) -> usize {
        self.processes.unwrap_or(1)
    }

    /// Returns the number of threads in each process.
    pub(crate) fn threads(&self) -> usize {
        self.threads.unwrap_or_else(|| (values::processors() / self.local_processes()).max(1))
    }

    /// Returns whether the search starts or resumes on disk.
    pub(crate) fn is_on_disk(&self) -> bool {
        let resumes = || self.checkpoint.as_deref().is_some_and(has_checkpoint);
        self.processes.is_some()
            || self.hosts.is_some()
            || self.search.map_or_else(resumes, |engine| engine == Engine::OnDisk)
    }

    pub(crate) fn limits(&self) -> Limits {
        let share = |bytes| bytes / self.local_processes() as u64;
        let memory = self.memory_limit.or_else(|| memory::default_limit().map(share));
        Limits { time: self.time_limit, states: self.state_limit, memory }
    }
}
