//! Runs the proof of the core on single mutants, up to the first failure.

use super::mutant::Mutant;
use super::workspace::{Workspace, at, hash};
use crate::commands::{output, stream};
use crate::workspace_root;
use std::fs;
use std::path::Path;
use std::process::Command;

/// The sources that the proof reads when it runs.
const INPUTS: [&str; 3] = ["src/core", "src/replica/peers/rewrite.rs", "proofs/core/harness"];

/// Words in the name of a mutant, and the beginnings of the steps that probably fail for it. They
/// only save time: a mutant that passes them gets the whole proof.
const HINTS: &[(&str, &[&str])] = &[
    ("apply_committed", &["tail.apply_committed"]),
    ("has_confirmed", &["tail.answer_reads"]),
    ("Log<", &["log.", "snapshot_at", "reading", "receive.RequestVote", "receive.AppendEntries"]),
    ("commit.rs", &["input.Persisted"]),
    ("configuration.rs", &["configuration."]),
    ("durability.rs", &["receive.RequestVote", "input.Persisted"]),
    ("election.rs", &["receive.RequestVote", "receive.VoteGranted"]),
    ("membership.rs", &["tail.continue_change", "input.Change"]),
    ("parts.rs", &["log_parts."]),
    ("read.rs", &["tail.answer_reads", "input.Read"]),
    ("replication.rs", &["sending.", "receive.AppendEntries"]),
    ("snapshot.rs", &["receive.InstallSnapshot"]),
    ("state.rs", &["receive.RequestVote", "receive.AppendAccepted"]),
    ("step.rs", &["receive.RequestVote", "receive.VoteGranted", "receive.AppendEntries"]),
    ("types.rs", &["set_", "configuration.", "input.ElectionTimeout"]),
];

/// The result of a proof. A failure has its line of the report.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Holds,
    FailsAtGoal(String),
    Refused(String),
}

impl Outcome {
    /// Reads an exit code and the report after it. A crash of the proof or of z3 is no outcome.
    fn parse(text: &str) -> Result<Outcome, String> {
        let (code, report) = text.split_once('\n').unwrap_or_default();
        let line = |part| Some(report.lines().find(|line| line.contains(part))?.trim().to_owned());
        let outcome = match code {
            "0" => Some(Outcome::Holds),
            "1" => line("goal \"").map(Outcome::FailsAtGoal),
            "2" => {
                let refusal = line("refused: ").or(line("NOT PROVED"));
                refusal
                    .filter(|line| !line.contains("z3") && !line.contains("solver"))
                    .map(Outcome::Refused)
            }
            _ => None,
        };
        outcome.ok_or(format!("the proof has no verdict: exit code {text}"))
    }
}

pub(super) struct Prover<'a> {
    workspace: &'a Workspace,
    /// The hash of the program, of its inputs, and of the version of z3.
    version: u64,
    steps: Vec<String>,
}

impl<'a> Prover<'a> {
    /// Builds the proof unless its program is given, and requires that it proves the unchanged core.
    pub(super) fn new(workspace: &'a Workspace, program: Option<&Path>) -> Result<Self, String> {
        workspace.tree.restore()?;
        let mut cargo = Command::new("cargo");
        cargo.args(["build", "--locked", "--profile=test", "--package=quorate-core-proof"]);
        cargo.env("CARGO_TARGET_DIR", "target");
        if program.is_none() && !stream(&mut cargo, |_| ()).unwrap_or(false) {
            return Err("the proof does not compile; try cargo prove-core".into());
        }
        let built = workspace_root().join("target/debug/quorate-core-proof");
        let (program, copy) = (program.unwrap_or(&built), workspace.folder.join("prover"));
        let bytes = fs::copy(program, &copy).and_then(|_| fs::read(&copy)).map_err(at(program))?;
        let solver = output(Command::new("z3").arg("--version"))?;
        let version = hash((bytes, workspace.tree.sources(&INPUTS)?, solver));
        let steps = output(Command::new(copy).arg("--list"))?.lines().map(String::from).collect();
        let prover = Prover { workspace, version, steps };
        println!("== proving the unchanged core");
        match Outcome::parse(&workspace.cached(version, || prover.prove(&[]))?)? {
            Outcome::Holds => Ok(prover),
            Outcome::FailsAtGoal(line) | Outcome::Refused(line) => {
                Err(format!("the unchanged core is not proved: {line}; try cargo prove-core"))
            }
        }
    }

    /// Proves the core with this mutant alone, as `cargo mutants` would write it.
    pub(super) fn judge(&self, mutant: &Mutant) -> Result<Outcome, String> {
        let hints = HINTS.iter().filter(|(word, _)| mutant.name.contains(word));
        let named = |hint| self.steps.iter().filter(move |step| step.starts_with(hint));
        let likely: Vec<&String> = hints.flat_map(|(_, steps)| *steps).flat_map(named).collect();
        let text = self.workspace.cached((self.version, mutant), || {
            self.workspace.write(&mutant.file, &mutant.mutated(0..mutant.source.len()))?;
            let mut text = self.prove(&likely)?;
            if !likely.is_empty() && Outcome::parse(&text)? == Outcome::Holds {
                text = self.prove(&[])?;
            }
            self.workspace.write(&mutant.file, &mutant.source)?;
            Ok(text)
        })?;
        Outcome::parse(&text)
    }

    /// Runs these steps on the copy, or all steps. Returns the text of an [`Outcome`].
    fn prove(&self, steps: &[&String]) -> Result<String, String> {
        let Workspace { folder, tree, .. } = self.workspace;
        let mut proof = Command::new(folder.join("prover"));
        proof.args(steps).args(["--first", "--threads=1", "--cache"]).arg(folder.join("answers"));
        let output = proof.current_dir(tree.path()).output().map_err(at(folder))?;
        let (code, report) = (output.status.code(), [output.stdout, output.stderr].concat());
        let text = format!("{}\n{}", code.unwrap_or(-1), String::from_utf8_lossy(&report));
        Outcome::parse(&text).map(|_| text)
    }
}

#[test]
fn only_a_verdict_of_the_proof_is_an_outcome() {
    let (goal, refusal) = ("step a, path 1: goal \"b\"", "step a: refused: log.rs:1: `|`");
    let parse = |code, line| Outcome::parse(&format!("{code}\n  {line}\nNOT PROVED: 1 of 1"));
    assert_eq!(Outcome::parse("0\nPROVED"), Ok(Outcome::Holds));
    assert_eq!(parse(1, goal), Ok(Outcome::FailsAtGoal(goal.into())));
    assert_eq!(parse(2, refusal), Ok(Outcome::Refused(refusal.into())));
    for text in
        ["", "101\npanicked", "2\nUsage", "2\nstep a: refused: z3: broken pipe", "3\nNOT RUN"]
    {
        assert!(Outcome::parse(text).is_err(), "{text}");
    }
}
