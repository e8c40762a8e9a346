//! `quorate health`: probes one server, for the health check of a container or a service manager.
//!
//! It asks for `/readyz` or `/healthz`, which need no login.

use crate::cli::operate::http_client::get;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::terminal::print;
use crate::cli::shell::values::http_address;
use std::time::Duration;

/// The time in which the server must answer.
const TIMEOUT: Duration = Duration::from_secs(3);

/// Exit with 0 if one server is ready; needs no password
#[derive(clap::Args)]
pub(crate) struct HealthArguments {
    /// HTTP address (--http-listen) of the server; a bare port means localhost
    #[arg(value_name = "ADDRESS", value_parser = http_address, default_value = "127.0.0.1:8080")]
    address: String,
    /// The same address as an option, instead of ADDRESS
    #[arg(long, value_name = "ADDRESS", value_parser = http_address, conflicts_with = "address")]
    at: Option<String>,
    /// Only check that the server runs, even without a leader
    #[arg(long)]
    live: bool,
}

pub(crate) fn run(arguments: &HealthArguments) -> Result<Exit, Failure> {
    let address = arguments.at.as_ref().unwrap_or(&arguments.address);
    let (path, state) = if arguments.live { ("/healthz", "live") } else { ("/readyz", "ready") };
    let no_server = |why: String| {
        let expected = "expected the --http-listen of a running server; try quorate help health";
        Failure::new(Exit::Unavailable, format_args!("{address}: {why}; {expected}"))
    };

    let response = get(address, path, TIMEOUT).map_err(|error| no_server(error.to_string()))?;
    let reason = response.reason();
    match response.code {
        200 => print(&format!("{state}: {reason}\n")).map(|()| Exit::Holds),
        503 => Err(Failure::new(Exit::Violated, format_args!("not {state}: {reason}"))),
        code => Err(no_server(format!("status {code}: {reason:.200}"))),
    }
}
