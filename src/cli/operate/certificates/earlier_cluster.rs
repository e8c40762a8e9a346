//! Warns if the certificates in the directory belong to a cluster with another name.
//!
//! This is no error, because a restored cluster gets a new name, and keeps its authority.

use super::EARLIER_FILE;
use super::changes::Changes;
use quorate_peers::certificates::{ANY_SERVER, dns_names};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// Compares `cluster` with the certificates that the run replaces in the folders `issued`.
///
/// The other `servers` count only if it replaces none. The folder of a server that left before a
/// restore keeps the old name, and must not cause a warning at each renewal.
pub(super) fn compare(
    cluster: &str,
    issued: &[PathBuf],
    servers: &[PathBuf],
    changes: &mut Changes,
) {
    let mut names = clusters(issued);
    if names.is_empty() {
        names = clusters(servers);
    }

    // DNS names ignore case.
    for earlier in names.iter().filter(|name| !name.eq_ignore_ascii_case(cluster)) {
        changes.add_warning(format!(
            "the earlier certificates are for the cluster {earlier}, whose servers refuse the new \
             ones, including the operator's; unless you meant {cluster}, as after a restore, \
             repeat the command with --cluster {earlier}"
        ));
    }
}

fn clusters(folders: &[PathBuf]) -> BTreeSet<String> {
    folders.iter().filter_map(|folder| cluster_of(folder)).collect()
}

/// Returns the cluster of the certificate in a folder, even if it has expired. A damaged one has
/// none, and does not prevent its own renewal.
fn cluster_of(folder: &Path) -> Option<String> {
    let file = folder.join("tls.crt");
    if !file.is_file() {
        return None;
    }
    let pem = EARLIER_FILE.read_lossy(&file).ok()?;

    let prefix = format!("{}.", folder.file_name()?.to_str()?);
    let suffix = format!(".{ANY_SERVER}");
    let names = dns_names(&pem)?;
    let cluster =
        names.iter().find_map(|name| name.strip_prefix(&prefix)?.strip_suffix(&suffix))?;
    Some(cluster.to_owned())
}
