//! Tests the check of the core on edited cores: seeded bugs, and the examples of the manual.
//!
//! The patches are applied to a copy of the source tree, which begins with its build output.

use super::core_runs::{self, Judgement};
use super::exporter::{Exporter, PROFILE};
use super::runner::Tlc;
use crate::mutants::tree::{Tree, copy_build};
use crate::workspace_root;

/// A patch of `models/mutants`, with the events at which TLC may reject it.
pub(super) struct Mutation {
    pub(super) name: &'static str,
    events: &'static [&'static str],
}

/// One bug each of quorums, votes, durability, commitment, snapshots and reads.
pub(super) const MUTATIONS: [Mutation; 6] = [
    Mutation { name: "count_a_joint_majority_on_the_union", events: &["BecomeLeader", "Commit"] },
    Mutation { name: "vote_twice_in_a_term", events: &["GrantVote"] },
    Mutation { name: "acknowledge_before_durable", events: &["Replicate", "AppendReply"] },
    Mutation { name: "count_replicas_of_an_older_term", events: &["Commit"] },
    Mutation { name: "make_a_snapshot_without_the_configuration", events: &["Disk"] },
    Mutation { name: "read_without_asking_a_majority", events: &["Readable"] },
];

/// A patch of `models/variants`, with the messages and fields that it adds.
pub(super) struct Variant {
    pub(super) name: &'static str,
    additions: &'static str,
}

pub(super) const VARIANTS: [Variant; 2] = [
    Variant { name: "commit_index_in_votes", additions: "RequestVote.committed, VoteRejected" },
    Variant { name: "follower_reads", additions: "AskIndex, TellIndex" },
];

impl Mutation {
    pub(super) fn must_be_rejected(&self, tlc: &Tlc) -> Result<String, String> {
        let exporter = build_with(&format!("models/mutants/{}.patch", self.name))?;
        let Some((rejection, _)) = core_runs::judge(tlc, &exporter)?.rejection else {
            return Err("TLC accepts all runs; expected a rejection".to_owned());
        };
        if !self.events.contains(&rejection.event.as_str()) {
            return Err(format!("expected one of the events {:?}: {rejection}", self.events));
        }
        Ok(rejection.to_string())
    }
}

impl Variant {
    /// Tests that the export compiles, and that the judgement names what it does not know.
    pub(super) fn must_name_its_messages(&self, tlc: &Tlc) -> Result<String, String> {
        let exporter = build_with(&format!("models/variants/{}.patch", self.name))?;
        let Judgement { omissions, rejection, .. } = core_runs::judge(tlc, &exporter)?;
        let expected = format!("no rule for {};", self.additions);
        if !omissions.iter().any(|omission| omission.contains(&expected)) {
            return Err(format!("the omissions are {omissions:?}; expected {expected:?}"));
        }

        Ok(match rejection {
            Some((rejection, _)) => format!("{expected} {rejection}"),
            None => format!("{expected} TLC accepts the rest"),
        })
    }
}

/// Builds the exporter in the copy, with one patch.
fn build_with(patch: &str) -> Result<Exporter, String> {
    let root = workspace_root();
    let folder = root.join("target/tlc/edited");
    let target = folder.join("build");
    let is_new = !folder.exists();

    let tree = Tree::new(root.clone(), folder.join("tree"));
    tree.restore()?;
    if is_new {
        // The copied build must be that of the present source.
        Exporter::build()?;
        tree.keep_times()?;
        copy_build(&root.join("target").join(PROFILE), &target.join(PROFILE))?;
    }

    tree.apply(&[&root.join(patch)])?;
    Exporter::build_in(tree.path(), &target)
}
