//! `quorate backup`: saves the data of a running cluster to a single file.
//!
//! The file includes every write that was acknowledged before the command began. Only the leader
//! can guarantee this, so the data comes from the leader. It is sent like a snapshot, over the peer
//! port. The handshake there must name the leader of the cluster that the operator has named.

use crate::cli::client::no_answer;
use crate::cli::exit::{Exit, Failure};
use crate::cli::known_cluster::{Contact, KnownCluster};
use crate::cli::operator::OperatorCredentials;
use crate::cli::output_file::must_be_writable;
use crate::cli::snapshot::{describe, read, write};
use crate::cli::terminal::print;
use crate::cli::values::client_address;
use quorate_peers::snapshots::fetch_state_of;
use quorate_runtime::StateMachine;
use quorate_server::Machine;
use quorate_wal::{RealFiles, save_snapshot};
use std::path::PathBuf;
use std::thread;
use std::time::Duration;

/// The number of attempts, which is enough to outlast most elections.
const ATTEMPTS: u32 = 10;
/// The pause between two attempts.
const PAUSE: Duration = Duration::from_millis(500);

/// Back up the data of a running cluster to a file
#[derive(clap::Args)]
pub(crate) struct BackupArguments {
    /// Client address (--client-listen) of any server in the cluster; a bare port means localhost
    #[arg(value_name = "ADDRESS", value_parser = client_address)]
    address: String,
    /// Backup file; an existing file is replaced once the backup is complete
    #[arg(value_name = "FILE")]
    file: PathBuf,
}

pub(crate) fn run(arguments: &BackupArguments) -> Result<Exit, Failure> {
    let BackupArguments { address, file } = arguments;
    must_be_writable("FILE", Some(file))?;
    if file.exists() && !file.is_file() {
        let text = format!("FILE: {}; expected a regular file, which is replaced", file.display());
        return Err(Failure::new(Exit::CannotWrite, text));
    }
    let mut attempt = 1;
    let state = loop {
        let named = Contact::with_member(address)?;
        let cluster = KnownCluster::of(&named);
        if !cluster.is_identified() {
            return Err(unidentified(&named));
        }
        match fetch(&cluster, &named) {
            Ok(state) => break state,
            Err(why) if attempt == ATTEMPTS => return Err(no_answer(address, &why)),
            Err(_) => attempt += 1,
        }
        thread::sleep(PAUSE);
    };
    let unusable = |why: String| Failure::new(Exit::CannotWrite, why);
    save_snapshot(&RealFiles, file, &mut |out| write(&state, out))
        .map_err(|error| unusable(format!("{}: {error}", file.display())))?;
    print(&describe(file, &read(file).map_err(unusable)?))?;
    Ok(Exit::Holds)
}

/// Returns the failure for a server whose cluster cannot be told from others.
fn unidentified(named: &Contact) -> Failure {
    let (address, id) = (&named.address, named.name().trim_start_matches('n'));
    Failure::new(
        Exit::Unavailable,
        format_args!(
            "{address}: its release names its cluster only on the peer port, and none confirms this \
             address; expected the --client-listen of a server with a reachable peer port; try \
             another server, an upgrade, or after a move quorate member move {id}=HOST:PORT"
        ),
    )
}

/// Fetches the data from the leader that `named` knows.
fn fetch(cluster: &KnownCluster, named: &Contact) -> Result<Machine, String> {
    let leader = named.members.facts.get("leader");
    let name = leader.filter(|name| *name != "-").ok_or("it has no leader")?;
    let operator = OperatorCredentials::get().map_err(|error| error.to_string())?;
    let mut first = None;
    for address in cluster.peer_addresses(name) {
        let data =
            fetch_state_of(&address, &operator.certificates, |who| cluster.check_peer(name, who));
        match data.and_then(|mut data| Machine::read(&mut data)) {
            Ok(state) => return Ok(state),
            Err(error) => first = first.or(Some(format!("sends no data from {address}: {error}"))),
        }
    }
    let why = first.unwrap_or_else(|| "its address is unknown".into());
    Err(format!("{name} leads, and {why}; this machine must reach its --peer-advertise"))
}
