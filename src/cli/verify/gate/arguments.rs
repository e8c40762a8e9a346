//! The arguments of `quorate gate`.

use crate::cli::input::invariant_files::Invariants;
use crate::cli::report::results::ResultFiles;
use crate::cli::shell::files::Files;
use crate::cli::shell::values;
use quorate_gate::{Gate, LeftOut};
use std::time::Duration;

/// The heading of the options that make a pass say less.
const WEAKER: &str = "Weaker gates (the verdict names them)";

/// Judge an edit of the protocol: look for a run that harms a client or gets stuck
#[derive(clap::Args)]
pub(crate) struct GateArguments {
    /// Total time for all checks
    #[arg(long, value_name = "TIME", value_parser = values::time_limit, default_value = "30m")]
    pub(super) budget: Duration,
    /// Afterwards, search larger models until the budget ends
    #[arg(long)]
    pub(super) longer: bool,
    #[command(flatten)]
    pub(super) invariants: Invariants,
    /// Print a row for each check
    #[arg(long, short)]
    pub(super) verbose: bool,
    #[command(flatten)]
    pub(super) results: ResultFiles,
    /// Number of threads, 1 to 1024 [default: one per CPU]
    #[arg(long, value_name = "N", value_parser = values::threads, default_value_t = values::processors(), hide_default_value = true)]
    pub(super) threads: usize,
    /// Do not demand these features or assumptions, which a variant gives up on purpose
    #[arg(long, value_name = "NAMES", value_delimiter = ',', value_parser = values::one_of(LeftOut::choices().map(|name| (name, name))), help_heading = WEAKER)]
    leave_out: Vec<&'static str>,
    /// Run this many rounds; each doubles the size of the models, and the whole gate has 7
    #[arg(long, value_name = "N", value_parser = values::number::<u32>(1..=Gate::MAX_ROUNDS.into(), 7), default_value_t = Gate::ROUNDS, hide_default_value = true, help_heading = WEAKER)]
    pub(super) rounds: u32,
    /// Skip small-cluster, and the other promised models that fit into no round
    #[arg(long, help_heading = WEAKER)]
    pub(super) no_exhaust: bool,
    /// Exit with 0 if some checks have passed, and only the budget has kept others from their end
    #[arg(long, help_heading = WEAKER)]
    pub(super) allow_timeout: bool,
}

impl GateArguments {
    /// Returns the files that the command reads and writes.
    pub(crate) fn files(&self) -> Files {
        self.results.files().reads(self.invariants.files())
    }

    pub(super) fn left_out(&self) -> LeftOut {
        let add = |left_out: LeftOut, name: &&str| left_out.with(name).expect("one of the choices");
        self.leave_out.iter().fold(LeftOut::default(), add)
    }

    /// Returns the gate, without the user's properties.
    pub(super) fn gate(&self) -> Gate {
        Gate::default()
            .leave_out(self.left_out())
            .rounds(self.rounds)
            .exhaust(!self.no_exhaust)
            .longer(self.longer)
            .budget(self.budget)
            .threads(self.threads)
    }
}
