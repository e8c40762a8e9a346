//! Checks that a membership change leaves a majority whose disks finish their writes.
//!
//! A follower whose disk hangs still answers heartbeats, so the leader takes it for healthy. Only
//! the follower itself reports the problem. So this program asks each future voter.

use crate::cli::operate::client::Facts;
use crate::cli::operate::known_cluster::{Contact, KnownCluster, Miss};
use quorate_core::{ServerId, ServerSet};
use quorate_runtime::Problem;
use std::sync::{Arc, mpsc};
use std::thread;

/// What the operator's machine finds out about a voter.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Finding {
    DiskHung,
    Silent,
    /// It reports no hung disk, or it cannot be asked.
    NoObjection,
}

/// The voters after a change, and the one that it removes.
#[derive(Clone, Copy)]
pub(crate) struct FutureVoters {
    pub(crate) voters: ServerSet,
    pub(crate) leaving: Option<ServerId>,
}

/// Asks the future voters of a leader's cluster. Returns the reason if their majority needs a hung
/// disk, unless the change removes one.
pub(crate) fn check(leader: &Contact, future: FutureVoters) -> Result<(), String> {
    let cluster = Arc::new(KnownCluster::of(leader));
    let Err(why) = judge(&ask_all(&cluster, future.voters), future.voters.len()) else {
        return Ok(());
    };
    let removes_hung_disk = future.leaving.is_some_and(|id| ask(&cluster, id) == Finding::DiskHung);
    if removes_hung_disk { Ok(()) } else { Err(why) }
}

/// Returns the findings about all voters, or about the first majority without an objection. So a
/// silent voter delays no change that can do without it.
fn ask_all(cluster: &Arc<KnownCluster>, voters: ServerSet) -> Vec<(ServerId, Finding)> {
    let (sender, answers) = mpsc::channel();
    for voter in voters.iter() {
        let cluster = Arc::clone(cluster);
        let sender = sender.clone();
        thread::spawn(move || sender.send((voter, ask(&cluster, voter))));
    }
    drop(sender);

    let mut findings = Vec::new();
    while !has_majority(&findings, voters.len())
        && let Ok(finding) = answers.recv()
    {
        findings.push(finding);
    }
    findings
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

fn has_majority(findings: &[(ServerId, Finding)], voters: usize) -> bool {
    let usable = findings.iter().filter(|(_, finding)| *finding == Finding::NoObjection);
    2 * usable.count() > voters
}

/// Refuses only if a disk hangs. A silent voter may merely be out of this machine's reach, and the
/// leader itself refuses a majority that needs a dead one.
fn judge(findings: &[(ServerId, Finding)], voters: usize) -> Result<(), String> {
    match findings.iter().find(|(_, finding)| *finding == Finding::DiskHung) {
        Some((hung, _)) if !has_majority(findings, voters) => Err(format!(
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
        judge(&Vec::from_iter(ids.zip(findings.iter().copied())), findings.len()).is_err()
    };
    assert!(is_refused(&[NoObjection, DiskHung]));
    assert!(is_refused(&[NoObjection, NoObjection, DiskHung, Silent]));
    assert!(!is_refused(&[NoObjection, NoObjection, DiskHung]));
    assert!(!is_refused(&[NoObjection, Silent, Silent]));
}
