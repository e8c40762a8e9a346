//! Checks that a membership change leaves a majority whose disks finish their writes.
//!
//! A follower whose disk hangs still answers heartbeats, so the leader takes it for healthy. Only
//! the follower itself reports the problem. So this program asks each future voter.

use crate::cli::operate::client::Facts;
use crate::cli::operate::known_cluster::{KnownCluster, Miss};
use quorate_core::{ServerId, ServerSet};
use quorate_runtime::Problem;
use std::{panic, thread};

/// What the operator's machine finds out about a voter.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Finding {
    DiskHung,
    Silent,
    /// It reports no hung disk, or it cannot be asked.
    NoObjection,
}

/// Asks the future voters, and returns the reason if their majority needs a hung disk.
pub(crate) fn check(cluster: &KnownCluster, voters: ServerSet) -> Result<(), String> {
    let findings = thread::scope(|scope| {
        let threads =
            Vec::from_iter(voters.iter().map(|id| scope.spawn(move || (id, ask(cluster, id)))));
        let results = threads.into_iter().map(|thread| thread.join());
        Vec::from_iter(results.map(|result| result.unwrap_or_else(|why| panic::resume_unwind(why))))
    });
    judge(&findings)
}

fn ask(cluster: &KnownCluster, voter: ServerId) -> Finding {
    match cluster.connect(&voter.to_string()) {
        Ok(contact) if reports_hung_disk(&contact.facts) => Finding::DiskHung,
        Err(Miss::Silent(_)) => Finding::Silent,
        Ok(_) | Err(_) => Finding::NoObjection,
    }
}

fn reports_hung_disk(facts: &Facts) -> bool {
    let hung = Problem::DiskHung.to_string();
    facts.iter().any(|(name, text)| name.starts_with("problem") && *text == hung)
}

/// Silence alone refuses nothing, because this machine may not reach a server that runs. The leader
/// judges those.
fn judge(findings: &[(ServerId, Finding)]) -> Result<(), String> {
    let usable = findings.iter().filter(|(_, finding)| *finding == Finding::NoObjection).count();
    let has_majority = 2 * usable > findings.len();
    match findings.iter().find(|(_, finding)| *finding == Finding::DiskHung) {
        Some((hung, _)) if !has_majority => Err(format!(
            "the cluster would depend on {hung}, whose disk does not finish a write; repair that \
             disk, or remove {hung} first"
        )),
        _ => Ok(()),
    }
}

#[test]
fn only_a_majority_that_needs_a_hung_disk_is_refused() {
    use Finding::{DiskHung, NoObjection, Silent};
    let is_refused = |findings: &[Finding]| {
        let ids = (1..).filter_map(ServerId::new);
        judge(&Vec::from_iter(ids.zip(findings.iter().copied()))).is_err()
    };
    assert!(is_refused(&[NoObjection, DiskHung]));
    assert!(is_refused(&[NoObjection, NoObjection, DiskHung, Silent]));
    assert!(!is_refused(&[NoObjection, NoObjection, DiskHung]));
    assert!(!is_refused(&[NoObjection, Silent, Silent]));
}
