//! `quorate restore`: creates the log of an initial member of a new cluster, from a backup or from
//! the directories of the servers that have survived an old cluster. This also migrates the logs of
//! release 833d06f.

mod majority;
mod rescue;
mod survivor;

use crate::cli::operate::serve::refused;
use crate::cli::operate::serve::settings::{cluster_name, uncertifiable};
use crate::cli::operate::snapshot::{describe, is_dash, read, write};
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::terminal::{note, print};
use crate::cli::shell::values::{number, server};
use quorate_core::ServerId;
use quorate_replica::random_log_id;
use quorate_server::LogCommand;
use quorate_wal::{Options, Owner, RealFiles, Wal, WalError, snapshots_in};
use rescue::Rescue;
use std::io::{self, Write};
use std::path::{self, Path, PathBuf};

/// Create a server's log for a new cluster from a backup, or from surviving servers
#[derive(clap::Args)]
pub(crate) struct RestoreArguments {
    /// File from `quorate backup`, - for standard input, or the --data of each stopped server that
    /// has survived; use the same for every server of the new cluster
    #[arg(value_name = "FILE|DIR", required = true)]
    sources: Vec<PathBuf>,
    /// Server id, 1 to 4294967295
    #[arg(long, value_name = "N", value_parser = server)]
    id: ServerId,
    /// Data directory of the server; must not contain a log or its snapshots
    #[arg(long, value_name = "DIR")]
    data: PathBuf,
    /// Name of the new cluster; must be the same on all of its servers
    #[arg(long, value_name = "NAME", value_parser = cluster_name)]
    cluster: String,
    /// Number of servers of the old cluster, 1 to 7; required for logs of format 1, which do not
    /// record it, and refused otherwise
    #[arg(long, value_name = "N", value_parser = number::<usize>(1..=7, 3))]
    servers: Option<usize>,
    /// Use a damaged log up to the damage, and skip one with a damaged snapshot; the line DAMAGED
    /// then does not change the exit code
    #[arg(long)]
    accept_damage: bool,
}

pub(crate) fn run(arguments: &RestoreArguments) -> Result<Exit, Failure> {
    let RestoreArguments { sources, id, cluster, .. } = arguments;
    // Invalid input is rejected before the directory is created.
    sources.iter().try_for_each(|source| check_source(source, arguments))?;
    if let Some(warning) = uncertifiable(cluster) {
        note(&format!("quorate: warning: {warning}"));
    }
    let (report, next) = match &sources[..] {
        [file] if is_backup(file) => (restore_file(file, arguments)?, "the same file"),
        _ => (restore_survivors(arguments)? + OLD_SERVERS, "this file or the same directories"),
    };
    print(&format!(
        "{report}{id} begins with it; restore {next} for each initial member of {cluster}, and then \
         start them without --init\n"
    ))?;
    Ok(Exit::Holds)
}

/// If a majority of them returned, two clusters would accept writes.
const OLD_SERVERS: &str = "never start a server of the old cluster again\n";

/// Returns whether a source is a file, a pipe or standard input.
fn is_backup(source: &Path) -> bool {
    is_dash(source) || (source.exists() && !source.is_dir())
}

/// Checks that a source is the only file, or a directory that the new log leaves unchanged.
fn check_source(source: &Path, arguments: &RestoreArguments) -> Result<(), Failure> {
    let (shown, help) = (source.display(), "try quorate help restore");
    if !is_backup(source) && !source.is_dir() {
        let expected = "expected a file of quorate backup, or the --data of a server";
        let text = format!("{shown}: no such file or directory; {expected}; {help}");
        return Err(Failure::new(Exit::NoInput, text));
    }
    if is_backup(source) && arguments.sources.len() > 1 {
        let expected = "expected one file, or only directories";
        return Err(Failure::usage(format_args!("{shown}: a file; {expected}; {help}")));
    }
    if is_backup(source) && arguments.servers.is_some() {
        let expected = "expected only with logs of format 1";
        return Err(Failure::usage(format_args!("--servers: {expected}; leave it out")));
    }
    if !is_backup(source) && is_within(&arguments.data, source) {
        let (data, expected) = (arguments.data.display(), "which is never changed");
        return Err(Failure::usage(format_args!(
            "--data: {data}; expected a new directory outside of {shown}, {expected}; {help}"
        )));
    }
    Ok(())
}

/// Returns whether a path, which need not exist, is a directory or lies below it.
fn is_within(path: &Path, directory: &Path) -> bool {
    let (Ok(path), Ok(directory)) = (path::absolute(path), directory.canonicalize()) else {
        return false;
    };
    let existing = path.ancestors().find_map(|ancestor| ancestor.canonicalize().ok());
    existing.is_some_and(|existing| existing.starts_with(directory))
}

/// Restores a backup, and describes it.
fn restore_file(file: &Path, arguments: &RestoreArguments) -> Result<String, Failure> {
    let content = read(file).map_err(|why| Failure::new(Exit::BadData, why))?;
    let state = content.state.for_new_cluster(content.state.machine().for_new_cluster());
    create_log(arguments, |out| write(&state, out))?;
    Ok(describe(&content))
}

/// Restores the most recent log of some survivors. Describes them, and the snapshot of the new log.
fn restore_survivors(arguments: &RestoreArguments) -> Result<String, Failure> {
    let RestoreArguments { sources, data, servers, accept_damage, .. } = arguments;
    let rescue = Rescue::of(sources, *servers, *accept_damage)?;
    let mut report = rescue.report();
    create_log(arguments, rescue.into_data()?)?;
    let unreadable = |why: String| Failure::new(Exit::CannotWrite, why);
    let files = snapshots_in(&RealFiles, data)
        .map_err(|error| unreadable(format!("{}: {error}", data.display())))?;
    // The snapshot of a new log has the smallest index.
    if let Some(file) = files.first() {
        report += &describe(&read(file).map_err(unreadable)?);
    }
    Ok(report)
}

/// Creates the new log, which begins with the data that `write_data` writes.
fn create_log(
    arguments: &RestoreArguments,
    mut write_data: impl FnMut(&mut dyn Write) -> io::Result<()>,
) -> Result<(), Failure> {
    let RestoreArguments { id, data, cluster, .. } = arguments;
    let owner = Owner { cluster: cluster.clone(), server: *id };
    let log = random_log_id();
    // Only the server knows its --segment-bytes. Its bootstrap fills this segment, so no client
    // waits for the next one.
    let options = Options::SHORTEST;
    match Wal::<LogCommand>::restore(RealFiles, data, &owner, log, options, &mut write_data) {
        Ok(_) => Ok(()),
        // The remedy for a server would start the old log.
        Err(error @ WalError::AlreadyInitialised { .. }) => {
            let text = format!("{}; choose another directory for --data", error.fault());
            Err(Failure::new(Exit::CannotWrite, text))
        }
        Err(error) => Err(refused(error)),
    }
}
