//! `quorate transfer`: transfers leadership to another server.

use crate::cli::operate::member_checks::Intent;
use crate::cli::operate::operation::{Operation, OperationArguments};
use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::values::member;
use quorate_core::ServerId;

/// Transfer leadership to another server, without an outage
#[derive(clap::Args)]
pub(crate) struct TransferArguments {
    /// Id of the next leader, such as 2
    #[arg(value_name = "ID", value_parser = member)]
    successor: ServerId,
    #[command(flatten)]
    operation: OperationArguments,
}

pub(crate) fn run(arguments: &TransferArguments, line: &CommandLine) -> Result<Exit, Failure> {
    let words = vec!["TRANSFER".to_owned(), arguments.successor.get().to_string()];
    Operation { words, intent: Intent::KeepMembers, arguments: &arguments.operation, line }.run()
}
