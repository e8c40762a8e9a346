//! Builds the model checker with all mutants, and searches for violations of proved properties.

use super::mutant::Mutant;
use super::schema;
use super::workspace::{Workspace, at, hash};
use crate::commands::forget_package;
use crate::mutants::tree::copy_build;
use crate::mutants::verdict::Verdict;
use crate::workspace_root;
use std::collections::{BTreeMap, BTreeSet};
use std::process::{Command, Output};
use std::{fmt, fs};

/// The properties of the checker that the proof claims in full.
const PROVED: &str = "ElectionSafety LogMatching LeaderCompleteness StateMachineSafety AppliedKept \
                      ApplyInOrder ReadNeverStale Integrity";

/// The theorem from which they follow, and its invariant. Selecting the first checks both.
/// `tests/architecture/core_proof.rs` requires that the proof has each predicate of the coupling.
const REFINEMENT: [&str; 2] = ["Refinement", "Coupling"];

/// The searches, roughly by their yield. The last ones judge [`REFINEMENT`] instead of [`PROVED`].
const SEARCHES: &[&str] = &[
    "pair",
    "small --elections 2 --commands 0 --network facts --state-limit 5000",
    "elections --crashes 0 --state-limit 20000",
    "snapshots --sync at-once --crashes 0 --state-limit 5000",
    "reads --sync at-once --crashes 0 --commands 0 --state-limit 10000",
    "joint-reads --reads 0 --state-limit 20000",
    "snapshot-terms --crashes 0 --heartbeats 0 --commands 0 --state-limit 10000",
    "elections --sync at-once --crashes 0 --elections 3 --max-term 3 --state-limit 10000",
    "pair --sync at-once --commands 2 --max-log 4 --crashes 0 --snapshots any-time --batch 1 \
     --network facts --state-limit 2000",
    "elections --crashes 0 --refinement yes --state-limit 5000",
    "joint-reads --reads 0 --elections 1 --changes 2 --max-log 4 --refinement yes --state-limit 2000",
];

/// Returns the script for a search. A mutant may loop or allocate forever, so CPU time and memory
/// are limited. The shell stays, and turns a signal into an exit code.
fn script(search: &str) -> String {
    let property = if search.contains("--refinement yes") { REFINEMENT[0] } else { "end-to-end" };
    format!(
        "ulimit -c 0; ulimit -S -t 5; ulimit -v 4000000; \"$0\" check \"$@\" \
         --property {property} --end-to-end no --search bfs --threads 1 --format json; exit $?"
    )
}

/// The exit codes after SIGABRT, which ends a program without memory or stack, and SIGXCPU.
const OVER_LIMIT: [i32; 2] = [128 + 6, 128 + 24];

/// A file, a text in it, and its replacement. `check` has no option for a list of properties, so the
/// copy takes the group `end-to-end` from a variable.
const SELECTION: [&str; 3] = [
    "models/specification/properties/mod.rs",
    "&& self.end_to_end",
    "&& std::env::var(\"QUORATE_PROVED\").unwrap().split(' ').any(|name| name == self.name)",
];

/// The folders whose change repeats the searches.
const INPUTS: [&str; 4] = ["src/core", "models/cluster", "models/checker", "models/specification"];

/// The packages that do no work in a search.
const UNOPTIMISED: [&str; 6] = [
    "quorate",
    "quorate-audit",
    "quorate-explorer",
    "quorate-gate",
    "quorate-proofs",
    "quorate-trace",
];

/// What the searches say about a mutant. Only the first kind refutes it: the proof does not cover
/// termination, nor the assertions of the checker and of functions that it does not read.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Finding {
    Refuted(String),
    OverLimit,
    NotClaimed(String),
    NoViolation,
    NotReached,
    NotCompiled,
    NotInSchema,
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Finding::Refuted(property) => return write!(f, "refuted: {property}"),
            Finding::OverLimit => "over the limit of time or memory",
            Finding::NotClaimed(property) => return write!(f, "not counted: only {property}"),
            Finding::NoViolation => "no violation found",
            Finding::NotReached => "not executed by a server in these searches",
            Finding::NotCompiled => "not compiled: rustc rejects it",
            Finding::NotInSchema => "not compiled: `const` or `-> impl`",
        })
    }
}

pub(super) struct Checker<'a> {
    workspace: &'a Workspace,
    /// The hash of the inputs of the build.
    version: u64,
    /// The numbers of the mutants that compile.
    compiled: BTreeSet<usize>,
    /// For each search, the numbers of the mutants whose functions it executes.
    reached: Vec<BTreeSet<usize>>,
}

impl<'a> Checker<'a> {
    /// Builds the checker, and requires that the unchanged core passes each search.
    pub(super) fn new(workspace: &'a Workspace, mutants: &[Mutant]) -> Result<Self, String> {
        let schemas = (schemas(mutants, |_| true), schema::switch(mutants.len()));
        let version = hash((workspace.tree.sources(&INPUTS)?, schemas, SELECTION));
        let numbers = |text: String| text.lines().filter_map(|line| line.parse().ok()).collect();
        let built = workspace.cached((version, "build"), || build(workspace, mutants, version))?;
        let mut checker = Checker { workspace, version, compiled: numbers(built), reached: vec![] };
        for search in SEARCHES {
            let reached = workspace.cached((version, script(search), PROVED, search), || {
                let output = checker.search(search, None)?;
                match result(&output)?.as_str() {
                    "" => Ok(String::from_utf8_lossy(&output.stderr).replace(schema::REACHED, "")),
                    found => Err(format!("check {search}: {found} without a mutant")),
                }
            })?;
            checker.reached.push(numbers(reached));
        }
        Ok(checker)
    }

    /// Runs the searches that execute a mutant, until one refutes it.
    pub(super) fn judge(&self, mutant: &Mutant) -> Result<Finding, String> {
        let number = mutant.number;
        if !self.compiled.contains(&number) {
            return Ok(schema::body(mutant).map_or(Finding::NotInSchema, |_| Finding::NotCompiled));
        }
        let mut finding = Finding::NotReached;
        let searches = SEARCHES.iter().zip(&self.reached);
        for (search, _) in searches.filter(|(_, reached)| reached.contains(&number)) {
            let inputs = (self.version, script(search), PROVED, search, number);
            let found =
                self.workspace.cached(inputs, || result(&self.search(search, Some(number))?));
            let property =
                found.map_err(|why| format!("{}: check {search}: {why}", mutant.name))?;
            finding = finding.min(match property.as_str() {
                "" => Finding::NoViolation,
                "over the limit" => return Ok(Finding::OverLimit),
                name if PROVED.split(' ').chain(REFINEMENT).any(|proved| proved == name) => {
                    return Ok(Finding::Refuted(property));
                }
                _ => Finding::NotClaimed(property),
            });
        }
        Ok(finding)
    }

    fn search(&self, search: &str, mutant: Option<usize>) -> Result<Output, String> {
        let mut shell = Command::new("sh");
        shell
            .args(["-c", &script(search)])
            .arg(self.workspace.file(self.version))
            .args(search.split(' '));
        shell.env(schema::VARIABLE, mutant.map(|number| number.to_string()).unwrap_or_default());
        // No tree keeps the core with all mutants, and the checker refuses to run in another clone.
        shell.env("QUORATE_PROVED", PROVED).current_dir(std::env::temp_dir());
        shell.output().map_err(|error| format!("sh: {error}"))
    }
}

/// Returns the property that a search finds violated, "over the limit", or an empty text.
fn result(output: &Output) -> Result<String, String> {
    let [stdout, stderr] = [&output.stdout, &output.stderr].map(|out| String::from_utf8_lossy(out));
    let verdict = Verdict::new(output.status.code(), &stdout, &stderr);
    match (output.status.code(), verdict.counterexample()) {
        (Some(1), Some([name, ..])) => Ok(name.into()),
        (Some(101), _) => Ok("Assertions".into()),
        (Some(0..=2), None) => Ok(String::new()),
        (Some(code), _) if OVER_LIMIT.contains(&code) => Ok("over the limit".into()),
        (_, violation) => {
            Err(format!("{}, with the violation {violation:?}: {stderr}", output.status))
        }
    }
}

/// Returns each mutated file with the wanted mutants.
fn schemas(mutants: &[Mutant], is_wanted: impl Fn(usize) -> bool) -> BTreeMap<&str, String> {
    let mut files = BTreeMap::new();
    for Mutant { file, source, .. } in mutants {
        let wanted = mutants.iter().filter(|other| other.file == *file && is_wanted(other.number));
        files.entry(file.as_str()).or_insert_with(|| schema::text(source, wanted));
    }
    files
}

/// Builds and stores the checker without the mutants that rustc rejects. Returns the numbers of the
/// others, one in each line.
fn build(workspace: &Workspace, mutants: &[Mutant], version: u64) -> Result<String, String> {
    let (tree, target) = (workspace.tree.path(), workspace.folder.join("build"));
    if !target.exists() {
        copy_build(&workspace_root().join("target/release"), &target.join("release"))?;
    }
    let read = |file: &str| fs::read_to_string(tree.join(file)).map_err(at(file.as_ref()));
    let ([file, old, new], root) = (SELECTION, "src/core/lib.rs");
    workspace.write(file, &read(file)?.replace(old, new))?;
    workspace.write(root, &(read(root)? + &schema::switch(mutants.len())))?;
    let mut cargo = Command::new("cargo");
    cargo.args([
        "build",
        "--locked",
        "--release",
        "--no-default-features",
        "--message-format=short",
    ]);
    cargo.args(
        UNOPTIMISED.map(|name| format!("--config=profile.release.package.{name}.opt-level=0")),
    );
    forget_package(cargo.current_dir(tree).env("CARGO_TARGET_DIR", &target));
    let fitting = mutants.iter().filter(|mutant| schema::body(mutant).is_some());
    let mut left: BTreeSet<usize> = fitting.map(|mutant| mutant.number).collect();
    loop {
        println!("== building the checker with {} of {} mutants", left.len(), mutants.len());
        let files = schemas(mutants, |number| left.contains(&number));
        files.iter().try_for_each(|(file, text)| workspace.write(file, text))?;
        let output = cargo.output().map_err(|error| format!("cargo: {error}"))?;
        if output.status.success() {
            break;
        }
        let printed = String::from_utf8_lossy(&output.stderr);
        let culprit = |line: &str| {
            let mut place = line.split_once(": error")?.0.split(':');
            schema::mutant_at(files.get(place.next()?)?, place.next()?.parse().ok()?)
        };
        let rejected: BTreeSet<usize> = printed.lines().filter_map(culprit).collect();
        if rejected.is_empty() {
            let errors: Vec<&str> =
                printed.lines().filter(|line| !line.contains("warning")).collect();
            return Err(format!("{} does not compile: {}", tree.display(), errors.join("\n")));
        }
        left = &left - &rejected;
    }
    fs::copy(target.join("release/quorate"), workspace.file(version)).map_err(at(&target))?;
    Ok(left.iter().map(|number| format!("{number}\n")).collect())
}

#[test]
fn selection_of_the_properties_applies() {
    let [file, old, _] = SELECTION;
    assert_eq!(fs::read_to_string(workspace_root().join(file)).unwrap().matches(old).count(), 1);
}
