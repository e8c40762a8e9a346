//! The arguments of `quorate check`.

use crate::cli::input::bound_options::BoundOptions;
use crate::cli::input::invariant_files::Invariants;
use crate::cli::report::export::Export;
use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::exit::Failure;
use crate::cli::shell::files::Files;
use crate::cli::shell::invocation::QUORATE;
use crate::cli::shell::memory;
use crate::cli::shell::values::{self, Format, one_of};
use crate::cli::verify::check::liveness;
use crate::cli::verify::check::selection::AnyName;
use clap::{Command, FromArgMatches};
use quorate_models::on_disk::has_checkpoint;
use quorate_models::{Assumption, Bounds, Calm, Engine, Limits, Mode, ModelCheck, NAMED, Named};
use quorate_specification::recovery::Possibility;
use quorate_specification::{COUPLED, FORMULAS, REFINEMENT};
use std::fmt::Display;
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
    /// Model from `quorate list` [default: a quick inductive check, then standard]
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
    memory_limit: Option<u64>,
    /// Save checkpoints in this directory, and resume from them on the next run
    #[arg(long, value_name = "DIR")]
    pub(crate) checkpoint: Option<PathBuf>,
    /// Check, from every combination of server states, that the cluster recovers once faults end
    /// [default: yes, except in the product search]
    #[arg(long, value_parser = one_of([("yes", true), ("no", false)]))]
    pub(crate) recovery: Option<bool>,
    /// Also check that every schedule ends with a working leader, despite these lasting faults:
    /// none, or some of down, hung, two-way, one-way. Without a list: down, hung, and with up to
    /// three servers one-way
    #[arg(long, value_name = "FAULTS", value_parser = liveness::faults)]
    convergence: Option<Option<Calm>>,
    /// Order of messages in the check of liveness; implies --convergence [default: sent]
    #[arg(long = "message-order", value_name = "ORDER", value_parser = one_of([("sent", false), ("any", true)]))]
    any_order: Option<bool>,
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
    plain: bool,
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
    processes: Option<usize>,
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

    /// Parses arguments that this program has written itself.
    pub(crate) fn of(words: &str) -> CheckArguments {
        let command = Command::new("check").no_binary_name(true).args_override_self(true);
        let command = <CheckArguments as clap::Args>::augment_args(command);
        let matches = command.try_get_matches_from(words.split_whitespace());
        matches.and_then(|matches| Self::from_arg_matches(&matches)).expect("valid arguments")
    }

    /// Returns the model, or `None` for the leaderless quorum demonstration.
    pub(crate) fn model(&self) -> Option<&'static Named> {
        self.name.map_or(Some(&NAMED[0]), quorate_models::find)
    }

    /// Returns a model's bounds with the overrides from the command line.
    pub(crate) fn bounds(&self, model: &Named) -> Bounds {
        let bounds = self.changes.apply(model.bounds);
        // Other properties do not need the refinement check.
        let refinement = bounds.refinement && self.property.is_none_or(needs_refinement);
        Bounds { refinement, ..bounds }
    }

    /// Returns how states are compared. Some bounds allow only the plain mode.
    pub(crate) fn mode(&self, model: &Named) -> Mode {
        self.bounds(model).mode(if self.plain { Mode::Plain } else { Mode::Fast })
    }

    /// Returns the check of a model that these arguments describe, without its resources.
    pub(crate) fn check(&self, model: &Named) -> ModelCheck {
        let mut check = ModelCheck::named(model)
            .bounds(self.bounds(model))
            .engine(self.engine())
            .mode(self.mode(model))
            .property(self.property)
            .ordered_timers(self.has_ordered_timers())
            .term_step(self.term_step.unwrap_or(1))
            .validate(self.validate);
        if let Some(recovery) = self.recovery {
            check = check.recovery(recovery);
        }
        let check = self.without.iter().copied().fold(check, ModelCheck::without);
        if !self.asks_for_convergence() {
            return check;
        }
        let usual = Calm::usual(self.bounds(model).servers);
        let mut calm = self.convergence.flatten().unwrap_or(usual);
        calm.any_order = self.any_order == Some(true);
        check.convergence(calm)
    }

    /// Returns the engine that the user has named, or that the other options need.
    fn engine(&self) -> Engine {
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

    /// Returns whether the search is the covering one.
    pub(crate) fn covers(&self, model: &Named) -> bool {
        self.check(model).chosen_engine() == Engine::Covering
    }

    /// Returns the options that override the bounds, as they were given.
    pub(crate) fn changes(&self) -> String {
        self.changes.words()
    }

    /// Returns whether an inductive check precedes the search. It finds many bugs within a second.
    pub(crate) fn begins_with_induction(&self) -> bool {
        let is_default = self.name.is_none() && self.property.is_none() && !self.plain;
        let is_default = is_default && !self.formulas && self.changes.is_empty();
        let is_default = is_default && !self.invariants.is_given();
        let is_default = is_default && !self.continues && !self.export.is_wanted();
        is_default && self.save.is_none() && self.format == Format::Human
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

    /// Rejects a property that the other options exclude.
    fn validate_property(&self, model: &Named, line: &CommandLine) -> Result<(), Failure> {
        let Some(property) = self.property else { return Ok(()) };
        let bounds = self.changes.apply(model.bounds);
        let is_given = self.changes.has("refinement");
        let subject = format!("--property: {property:?}");
        if self.continues {
            return refuse(&subject, "all properties with --continue", &line.without("--property"));
        }
        if Possibility::named(property).is_some() && self.recovery == Some(false) {
            return refuse(&subject, "--recovery yes", &line.with("--recovery", "yes"));
        }
        if property == FORMULAS && !self.formulas {
            return refuse(&subject, "--formulas", &format!("{line} --formulas"));
        }
        if needs_refinement(property) && !bounds.refinement {
            return refuse(&subject, "--refinement yes", &line.with("--refinement", "yes"));
        }
        if !needs_refinement(property) && bounds.refinement && is_given {
            let expected = "a property of the refinement";
            return refuse(&subject, expected, &line.with("--property", REFINEMENT));
        }
        Ok(())
    }

    /// Rejects conflicts between the engine and process options.
    fn validate_engine(&self, line: &CommandLine) -> Result<(), Failure> {
        let on_disk = line.with("--search", "disk");
        if self.hosts.is_some() && self.processes.is_some() {
            let expected = "either --processes or --hosts";
            return refuse("--processes", expected, &line.without("--processes"));
        }
        if self.hosts.is_some() && self.process.is_none() {
            return refuse("--hosts", "--process too", &line.with("--process", "0"));
        }
        if self.hosts.is_none() && self.process.is_some() {
            let local = line.without("--process").with("--processes", "2");
            return refuse("--process", "--hosts too", &local);
        }
        let is_distributed = self.processes.is_some() || self.hosts.is_some();
        let is_in_memory = self.search.is_some_and(|engine| engine != Engine::OnDisk);
        if is_distributed && is_in_memory {
            return refuse("--search", "disk with several processes", &on_disk);
        }
        let without_checkpoints = match self.search {
            Some(Engine::Stateright) => Some("stateright's checker"),
            Some(Engine::Covering) => Some("the covering search"),
            Some(Engine::Product) => Some("the product search"),
            _ => None,
        };
        if let Some(search) = without_checkpoints.filter(|_| self.checkpoint.is_some()) {
            let subject = &format!("--checkpoint: {search} saves none");
            let resumable = if self.checkpoint.as_deref().is_some_and(has_checkpoint) {
                on_disk
            } else {
                line.with("--search", "dfs")
            };
            return refuse(subject, "a depth-first or on-disk search", &resumable);
        }
        if self.checkpoint.is_some() && self.search == Some(Engine::BreadthFirst) {
            return refuse("--checkpoint", "a depth-first or on-disk search", &on_disk);
        }
        Ok(())
    }

    /// Rejects incompatible options.
    pub(crate) fn validate_together(&self, line: &CommandLine) -> Result<(), Failure> {
        let Some(model) = self.model() else {
            let is_other = |word: &&std::ffi::OsString| {
                let word = word.to_string_lossy();
                word.starts_with('-') && !word.starts_with("--format")
            };
            return match line.options().iter().find(is_other) {
                Some(word) => refuse(
                    &format!("option: {word:?}"),
                    &format!("no option but --format with {QUORUM_WITHOUT_LEADER}"),
                    &format!("{QUORATE} check {QUORUM_WITHOUT_LEADER}"),
                ),
                None => Ok(()),
            };
        };
        if self.memory_limit.is_some() && !memory::IS_MEASURED {
            let subject = "--memory-limit: the memory is not measured on Windows";
            let bounded = line.without("--memory-limit").with("--state-limit", "10000000");
            return refuse(subject, "a limit of states or time, or WSL", &bounded);
        }
        self.validate_property(model, line)?;
        self.validate_engine(line)?;
        let bounds = self.changes.apply(model.bounds);
        if self.formulas && !self.bounds(model).refinement {
            let expected = "a comparison with the abstract protocol";
            return refuse(
                "--formulas: no abstract actions",
                expected,
                &format!("{QUORATE} check refinement --formulas"),
            );
        }
        self.changes.must_take_effect(&bounds, line)?;
        if self.validate && self.mode(model) == Mode::Plain {
            return refuse(
                "--validate: plain mode",
                "the fast mode",
                &format!("{QUORATE} check small --validate"),
            );
        }
        let has_other_states = bounds != model.bounds
            || self.check(model).checked_bounds() != self.bounds(model)
            || self.has_ordered_timers()
            || !self.without.is_empty()
            || self.term_step.is_some();
        if self.update_counts && (self.property.is_some() || has_other_states) {
            let suggestion = format!("{QUORATE} check {} --update-counts", model.name);
            return refuse(
                "--update-counts",
                "every property and the bounds of the model",
                &suggestion,
            );
        }
        Ok(())
    }
}

/// Rejects an option and suggests a replacement.
fn refuse(subject: &str, expected: &str, suggestion: &dyn Display) -> Result<(), Failure> {
    Err(Failure::usage(format_args!("{subject}; expected {expected}; try {suggestion}")))
}

/// Returns whether a property belongs to the refinement check.
fn needs_refinement(property: &str) -> bool {
    [REFINEMENT, COUPLED, FORMULAS].contains(&property)
}
