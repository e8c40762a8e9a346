//! Checks that the proof of linearizability notices claims that are too weak.
//!
//! Each weakened description must still be valid Coq, and `CoreSafe.v` must then fail in a proof
//! that uses the weakened part. A harmless edit shows that not every change breaks that file.

use super::edit::Edit;
use super::printers::{Build, EPR};
use super::process::at;
use super::project::Project;
use crate::tally::Tally;
use crate::workspace_root;
use std::fs;

const PROOF: &str = "CoreSafe";

/// The files that the proof needs, and that no edit affects.
const IMPORTS: [&str; 3] = ["Linearizability", "Caller", "Order"];

const HARMLESS: Edit = Edit {
    name: "add_a_guard",
    old: "(guard round_is_not_older ",
    new: "(guard round_is_positive (ilt i0 k)) (guard round_is_not_older ",
};

struct Weakening {
    /// The claim or the symbol that the failing proof must mention.
    subject: &'static str,
    edit: Edit,
}

const WEAKENINGS: [Weakening; 3] = [
    Weakening {
        subject: "read_never_stale",
        edit: Edit {
            name: "cover_only_commits_of_the_term_of_the_read",
            old: "(and (readable r) (earlier r u i))",
            new: "(and (readable r) (earlier r u i) (= u (rterm r)))",
        },
    },
    Weakening {
        subject: "earlier",
        edit: Edit {
            name: "record_only_commits_of_term_0",
            old: "(ite (= s r) (chosen u i) ",
            new: "(ite (= s r) (and (chosen u i) (= u t0)) ",
        },
    },
    Weakening {
        subject: "write_once",
        edit: Edit {
            name: "write_once_only_within_a_term",
            old: "(= (= r s) (and (= t u) (= j i)))",
            new: "(=> (= t u) (= (= r s) (and (= t u) (= j i))))",
        },
    },
];

/// Tries the proof on each weakened description.
pub(super) fn run(build: &Build) -> Result<Tally, String> {
    let project = Project::create("coq-weakened-claims")?;
    for module in IMPORTS {
        project.compile(module)?;
    }
    compile_protocol(build, &project, &HARMLESS)?;
    project.compile(PROOF)?;

    let check = |weakening: &Weakening| weakening.edit.report(refute(build, &project, weakening));
    Ok(WEAKENINGS.iter().map(check).sum())
}

fn refute(build: &Build, project: &Project, weakening: &Weakening) -> Result<String, String> {
    compile_protocol(build, project, &weakening.edit)?;
    let error = project.rejection(PROOF)?;

    let subject = weakening.subject;
    let source = project.read(&format!("{PROOF}.v"))?;
    if failed_proof(&source, &error).is_some_and(|proof| proof.contains(subject)) {
        return Ok(format!("{PROOF}.v fails in a proof that uses {subject}"));
    }
    Err(format!("expected an error in a proof that uses {subject}: {error}"))
}

/// Prints and compiles the edited description, and the runs that it allows the core.
fn compile_protocol(build: &Build, project: &Project, edit: &Edit) -> Result<(), String> {
    let file = project.folder.join("edited.epr");
    fs::write(&file, edit.apply(&description()?)?).map_err(at(&file))?;
    build.print(&EPR, &[&file], &project.folder)?;
    project.compile(EPR.module)?;
    project.compile("Core")?;
    Ok(())
}

fn description() -> Result<String, String> {
    let files = ["replication.epr", "clients.epr"];
    let files = files.map(|name| workspace_root().join("proofs").join(name));
    files.iter().map(|file| fs::read_to_string(file).map_err(at(file))).collect()
}

/// Returns the proof that contains the line of an error, from its beginning to that line.
fn failed_proof(source: &str, error: &str) -> Option<String> {
    let (_, position) = error.rsplit_once(".v\", line ")?;
    let line: usize = position.split(',').next()?.parse().ok()?;
    let accepted: String = source.split_inclusive('\n').take(line).collect();
    let (_, proof) = accepted.rsplit_once("Proof.")?;
    let has_ended_earlier = proof.lines().rev().skip(1).any(|line| line.contains("Qed."));
    (!has_ended_earlier).then(|| proof.to_owned())
}

#[test]
fn each_edit_applies() {
    let description = description().unwrap();
    HARMLESS.apply(&description).unwrap();
    for weakening in WEAKENINGS {
        weakening.edit.apply(&description).unwrap();
    }
}

#[test]
fn only_an_error_inside_a_proof_counts() {
    let source = "Lemma a : A.\nProof. first. Qed.\nLemma b : B.\nProof.\nsecond.\nthird.\nQed.\n";
    let at_line =
        |line| failed_proof(source, &format!("File \"./A.v\", line {line}, characters 0-6:"));
    assert_eq!(at_line(1), None);
    assert_eq!(at_line(2).unwrap(), " first. Qed.\n");
    assert_eq!(at_line(3), None);
    assert_eq!(at_line(5).unwrap(), "\nsecond.\n");
    assert_eq!(failed_proof(source, "Out of memory"), None);
}
