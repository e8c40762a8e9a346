//! `quorate status`: shows the state of a running server, or of its whole cluster.

mod check;
mod checksums;
mod expiry;
mod follow_up;
mod http_port;
mod overview;
mod reply;
mod restart;
mod users;

use crate::cli::operate::client::{ClientError, Facts, TIMEOUT, info};
use crate::cli::operate::known_cluster::{Contact, KnownCluster};
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::terminal::print;
use crate::cli::shell::values::client_address;
use std::time::Duration;

/// The time in which an HTTP port reveals itself.
const PROBE: Duration = Duration::from_secs(1);

/// The output labels, with the names of the corresponding `INFO` fields.
const LINES: [(&str, &str); 8] = [
    ("leader", "leader"),
    ("last index", "last_index"),
    ("durable index", "durable_index"),
    ("commit index", "commit_index"),
    ("last applied", "last_applied"),
    ("log bytes", "log_bytes"),
    ("clients", "connected_clients"),
    ("up for seconds", "uptime_in_seconds"),
];

/// Show the role, term and log of a running server, or of all servers
#[derive(clap::Args)]
pub(crate) struct StatusArguments {
    /// Client or HTTP address of the server; a bare port means localhost
    #[arg(value_name = "ADDRESS", value_parser = client_address, default_value = "127.0.0.1:6379")]
    address: String,
    /// The same address as an option, instead of ADDRESS
    #[arg(long, value_name = "ADDRESS", value_parser = client_address, conflicts_with = "address")]
    at: Option<String>,
    /// Show all servers of its cluster and their problems, including those that are down
    #[arg(long)]
    all: bool,
    /// Like --all, but exit with 1 unless any one server may be stopped now, and all have the same users
    #[arg(long)]
    check: bool,
}

pub(crate) fn run(arguments: &StatusArguments) -> Result<Exit, Failure> {
    let address = arguments.at.as_ref().unwrap_or(&arguments.address);
    let shown = show(address, arguments);

    // `quorate cluster` prints the addresses of both ports. An HTTP port refuses `INFO` at once.
    let has_failed = shown.as_ref().is_err_and(|failure| failure.exit == Exit::Unavailable);
    if has_failed
        && matches!(info(address, PROBE), Err(ClientError::HttpPort))
        && let Some(clients) = http_port::client_address(address)?
    {
        return show(&clients, arguments);
    }
    shown
}

fn show(address: &str, arguments: &StatusArguments) -> Result<Exit, Failure> {
    if arguments.all || arguments.check {
        let named = Contact::with_member(address)?;
        let cluster = KnownCluster::of(&named);
        let replies = overview::ask_all(&cluster, &named);
        let states = overview::rows(&named.members, &replies);
        print(&format!("{states}\n{}", overview::health_rows(&named.members, &replies)))?;
        expiry::warn(replies.iter().map(|reply| &reply.facts));
        if arguments.check {
            let obstacle = check::obstacle(&cluster, &named, &replies);
            let obstacle = obstacle.or_else(|| restart::obstacle(&cluster, &named, &replies));
            // A cluster that never passes, such as one of two servers, must learn of its users too.
            let users = users::obstacle(&cluster, &named.members, &replies);
            let obstacles = Vec::from_iter(obstacle.into_iter().chain(users));
            if !obstacles.is_empty() {
                let why = obstacles.join("; also, ");
                return Err(Failure::new(Exit::Violated, format_args!("not healthy: {why}")));
            }
            print("\nhealthy: any one server may be stopped\n")?;
        }
        return Ok(Exit::Holds);
    }
    let facts = info(address, TIMEOUT).map_err(|error| {
        if matches!(error, ClientError::Refused(_)) {
            return error.at(address);
        }
        let expected = "expected a running server; try quorate help status";
        Failure::new(Exit::Unavailable, format_args!("{address}: {error}; {expected}"))
    })?;
    print(&report(address, &facts))?;
    expiry::warn([&facts]);
    Ok(Exit::Holds)
}

fn report(address: &str, facts: &Facts) -> String {
    let fact = |name: &str| facts.get(name).map_or("?", String::as_str);
    let mut out = format!(
        "{} at {address}: {}, term {}\n",
        fact("server"),
        fact("quorate_role"),
        fact("term")
    );
    for (shown, name) in LINES {
        out.push_str(&format!("  {shown:15} {}\n", fact(name)));
    }
    out
}
