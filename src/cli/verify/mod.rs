//! The subcommands that check the protocol, simulated servers or recordings, and that show runs.
//!
//! Each module is one subcommand. What several of them share is in `input` and `report`.

mod audit;
mod check;
mod ci;
mod coverage;
pub(crate) mod explore;
mod gate;
mod history;
mod inductive;
mod list;
mod prove;
mod replay;
mod show;
mod simulate;
#[cfg(feature = "servers")]
mod simulate_servers;

use crate::cli::report::outputs::Outputs;
use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::compiled_core::{self, OnDifference};
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::files::Files;
use crate::cli::shell::invocation::IN_A_CLONE;
use crate::cli::shell::values::Format;
use explore::FetchStatus;

/// A subcommand that checks something or shows a run.
#[derive(clap::Subcommand)]
pub(crate) enum VerifyCommand {
    Check(Box<check::arguments::CheckArguments>),
    Explore(explore::ExploreArguments),
    Show(show::arguments::ShowArguments),
    Simulate(simulate::arguments::SimulateArguments),
    #[cfg(feature = "servers")]
    SimulateServers(simulate_servers::arguments::SimulateServersArguments),
    List(list::ListArguments),
    Replay(replay::ReplayArguments),
    Gate(gate::arguments::GateArguments),
    Ci(ci::CiArguments),
    Audit(audit::AuditArguments),
    History(history::HistoryArguments),
    Inductive(inductive::arguments::InductiveArguments),
    Prove(prove::arguments::ProveArguments),
    Coverage(coverage::CoverageArguments),
}

impl VerifyCommand {
    /// Returns the cargo command that runs the subcommand on the core of a clone, if its result
    /// depends on the core.
    const fn rebuild(&self) -> Option<&'static str> {
        match self {
            VerifyCommand::Check(_)
            | VerifyCommand::Explore(_)
            | VerifyCommand::Show(_)
            | VerifyCommand::Simulate(_)
            | VerifyCommand::Replay(_)
            | VerifyCommand::Inductive(_)
            | VerifyCommand::Gate(_)
            | VerifyCommand::Ci(_) => Some(IN_A_CLONE),
            #[cfg(feature = "servers")]
            VerifyCommand::SimulateServers(_) => Some("cargo run --release --"),
            // An audit needs the core of the recorded servers, wherever it runs.
            VerifyCommand::Audit(_)
            | VerifyCommand::List(_)
            | VerifyCommand::History(_)
            | VerifyCommand::Prove(_)
            | VerifyCommand::Coverage(_) => None,
        }
    }

    /// Returns the files that the subcommand reads and writes.
    fn files(&self) -> Files {
        match self {
            VerifyCommand::Check(arguments) => arguments.files(),
            VerifyCommand::Explore(arguments) => arguments.files(),
            VerifyCommand::Show(arguments) => arguments.files(),
            VerifyCommand::Simulate(arguments) => arguments.files(),
            #[cfg(feature = "servers")]
            VerifyCommand::SimulateServers(arguments) => arguments.files(),
            VerifyCommand::Replay(arguments) => arguments.files(),
            VerifyCommand::Gate(arguments) => arguments.files(),
            VerifyCommand::Ci(arguments) => arguments.files(),
            VerifyCommand::Audit(arguments) => arguments.files(),
            // These have no option that names an output file.
            VerifyCommand::List(_)
            | VerifyCommand::History(_)
            | VerifyCommand::Inductive(_)
            | VerifyCommand::Prove(_)
            | VerifyCommand::Coverage(_) => Files::default(),
        }
    }

    /// Returns the format of the report, if that ends with the files that show a run.
    fn format_of_outputs(&self) -> Option<Format> {
        match self {
            // Only the first process of a distributed search reports.
            #[cfg(feature = "distributed")]
            VerifyCommand::Check(arguments) if check::is_later_process(arguments) => None,
            VerifyCommand::Check(arguments) => Some(arguments.format),
            VerifyCommand::Simulate(arguments) => Some(arguments.format),
            #[cfg(feature = "servers")]
            VerifyCommand::SimulateServers(arguments) => Some(arguments.format),
            VerifyCommand::Audit(arguments) => Some(arguments.format),
            VerifyCommand::Show(_)
            | VerifyCommand::Replay(_)
            | VerifyCommand::Gate(_)
            | VerifyCommand::Ci(_) => Some(Format::Human),
            // `explore` prints no report, and the others save no run.
            VerifyCommand::Explore(_)
            | VerifyCommand::List(_)
            | VerifyCommand::History(_)
            | VerifyCommand::Inductive(_)
            | VerifyCommand::Prove(_)
            | VerifyCommand::Coverage(_) => None,
        }
    }

    /// Returns what the subcommand does if the clone has another core than this program.
    fn on_another_core(&self) -> OnDifference {
        match self {
            VerifyCommand::Explore(_) => OnDifference::Warn,
            // The search has restarted itself on disk. It compared the cores when it began.
            VerifyCommand::Check(_) if check::has_restarted() => OnDifference::Warn,
            _ => OnDifference::Refuse,
        }
    }

    /// Runs the subcommand. Without `fetch`, `explore` refuses to watch live servers.
    pub(crate) fn run(
        self,
        line: &CommandLine,
        fetch: Option<FetchStatus>,
    ) -> Result<Exit, Failure> {
        if let Some(rebuild) = self.rebuild() {
            compiled_core::compare(rebuild, line, self.on_another_core())?;
        }
        let files = self.files();
        files.check(line)?;

        let outputs = Outputs::before(&files, line);
        let format = self.format_of_outputs();
        let exit = self.dispatch(line, fetch)?;
        if let Some(format) = format {
            outputs.report(format)?;
        }
        Ok(exit)
    }

    fn dispatch(self, line: &CommandLine, fetch: Option<FetchStatus>) -> Result<Exit, Failure> {
        match self {
            VerifyCommand::Check(arguments) => check::run(&arguments, line),
            VerifyCommand::Explore(arguments) => explore::run(&arguments, fetch),
            VerifyCommand::Show(arguments) => show::run(&arguments, line),
            VerifyCommand::Simulate(arguments) => simulate::run(&arguments, line),
            #[cfg(feature = "servers")]
            VerifyCommand::SimulateServers(arguments) => simulate_servers::run(&arguments, line),
            VerifyCommand::List(arguments) => list::run(&arguments),
            VerifyCommand::Replay(arguments) => replay::run(&arguments, line),
            VerifyCommand::Gate(arguments) => gate::run(&arguments, line),
            VerifyCommand::Ci(arguments) => ci::run(&arguments),
            VerifyCommand::Audit(arguments) => audit::run(&arguments),
            VerifyCommand::History(arguments) => history::run(&arguments, line),
            VerifyCommand::Inductive(arguments) => inductive::run(&arguments, line),
            VerifyCommand::Prove(arguments) => prove::run(&arguments, line),
            VerifyCommand::Coverage(arguments) => coverage::run(&arguments),
        }
    }
}
