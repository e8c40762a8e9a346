//! The subcommands that run or operate servers. They exist only in builds with the `servers`
//! feature.

pub(crate) mod backup;
pub(crate) mod certificates;
pub(crate) mod client;
pub(crate) mod cluster;
pub(crate) mod cluster_id;
pub(crate) mod known_cluster;
pub(crate) mod log;
pub(crate) mod marker;
pub(crate) mod member;
pub(crate) mod member_checks;
pub(crate) mod members;
pub(crate) mod operation;
pub(crate) mod operator;
pub(crate) mod reset_time;
pub(crate) mod restore;
pub(crate) mod serve;
pub(crate) mod simulate_servers;
pub(crate) mod snapshot;
pub(crate) mod status;
pub(crate) mod status_page;
pub(crate) mod transfer;

use crate::cli::command_line::CommandLine;
use crate::cli::exit::{Exit, Failure};
use clap::Subcommand;

/// A subcommand that runs or operates servers.
#[derive(Subcommand)]
pub(crate) enum ServerCommand {
    Cluster(cluster::ClusterArguments),
    SimulateServers(simulate_servers::arguments::SimulateServersArguments),
    Serve(Box<serve::ServeArguments>),
    Status(status::StatusArguments),
    Member(member::MemberArguments),
    Transfer(transfer::TransferArguments),
    ResetTime(reset_time::ResetTimeArguments),
    Log(log::LogArguments),
    Snapshot(snapshot::SnapshotArguments),
    Backup(backup::BackupArguments),
    Restore(restore::RestoreArguments),
    Certificates(certificates::CertificatesArguments),
}

impl ServerCommand {
    /// Runs the subcommand.
    pub(crate) fn run(self, line: &CommandLine) -> Result<Exit, Failure> {
        match self {
            ServerCommand::Cluster(arguments) => cluster::run(&arguments),
            ServerCommand::SimulateServers(arguments) => simulate_servers::run(&arguments, line),
            ServerCommand::Serve(arguments) => serve::run(*arguments, line),
            ServerCommand::Status(arguments) => status::run(&arguments),
            ServerCommand::Member(arguments) => member::run(&arguments, line),
            ServerCommand::Transfer(arguments) => transfer::run(&arguments, line),
            ServerCommand::ResetTime(arguments) => reset_time::run(&arguments),
            ServerCommand::Log(arguments) => log::run(&arguments),
            ServerCommand::Snapshot(arguments) => snapshot::run(&arguments),
            ServerCommand::Backup(arguments) => backup::run(&arguments),
            ServerCommand::Restore(arguments) => restore::run(&arguments),
            ServerCommand::Certificates(arguments) => certificates::run(&arguments),
        }
    }
}

#[test]
fn builds_without_servers_know_what_they_lack() {
    let command = ServerCommand::augment_subcommands(clap::Command::new("quorate"));
    let names: Vec<&str> = command.get_subcommands().map(clap::Command::get_name).collect();
    assert_eq!(names, crate::cli::usage::SERVER_COMMANDS);
}
