//! Checks that every patch applies and compiles, without running its check.
//!
//! Patches of the same packages are applied together, as many as git accepts, and `cargo check`
//! reads only these packages. A batch that fails is halved until one patch remains, because two
//! valid patches can contradict each other.
//!
//! The check misses a patch that breaks only another package, or that needs another patch of its
//! batch. Running the mutation finds both. Only [`RECIPE`] and [`FAULTS`] are checked with the whole
//! command.

use super::patch::{self, Patch, files_of};
use super::read_with_variants;
use super::tree::{Tree, copy_build, git_apply};
use crate::commands::forget_package;
use crate::tally::Tally;
use crate::workspace_root;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Checks the packages that have a [`PROGRAM`]. With `--package`, or without an example,
/// dependencies would have other features than in the step `docs`, and would be compiled again.
const CHECK: [&str; 7] = [
    "check",
    "--quiet",
    "--locked",
    "--workspace",
    "--bin=patched",
    "--example=patched",
    "--message-format=short",
];

/// The path of an empty program in a package.
const PROGRAM: &str = "src/bin/patched.rs";

/// The path of an empty example, in a package that no patch affects.
const EXAMPLE: &str = "src/text/examples/patched.rs";

/// The example of the recipe for a new message. The whole command must compile with it.
pub(super) const RECIPE: &str = "commit_index_in_votes";

/// The examples of the recipe for a new fault. The step `questions` runs them.
const FAULTS: [&str; 2] = ["models/faults/lost_vote.patch", "models/faults/misdelivery.patch"];

/// The folder of the package with the command `quorate`.
const COMMAND: &str = ".";

/// Checks all patches. Each is one test.
pub(crate) fn run() -> Tally {
    check_all().unwrap_or_else(|problem| Tally::failure(&problem))
}

fn check_all() -> Result<Tally, String> {
    let root = workspace_root();
    let (target, folder) = (root.join("target"), root.join("target").join("patches"));
    let (is_new, build) = (!folder.exists(), folder.join("build"));
    let tree = Tree::new(root.clone(), folder.join("tree"));
    tree.restore()?;
    if is_new {
        tree.keep_times()?;
        copy_build(&target.join("clippy").join("debug"), &build.join("debug"))?;
    }
    let mut patches = read_with_variants()?;
    for fault in FAULTS {
        patches.push(patch::read(&root.join(fault))?);
    }
    let mut by_packages: BTreeMap<_, Vec<&Patch>> = BTreeMap::new();
    for patch in &patches {
        by_packages.entry((packages(&root, patch)?, &patch.base)).or_default().push(patch);
    }
    let mut tally = Tally::default();
    for ((packages, _), patches) in by_packages {
        let names: Vec<_> = packages.iter().map(|package| package.to_string_lossy()).collect();
        let mut checks = 0;
        let broken = find_broken(&tree, &patches, &mut || {
            checks += 1;
            cargo_check(&tree, &build, &packages)
        })?;
        println!("== patches of {}: {} in {checks} checks", names.join(", "), patches.len());
        (broken.len()..patches.len()).for_each(|_| tally.count(true));
        broken.iter().for_each(|problem| tally.add(Tally::failure(problem)));
    }
    Ok(tally)
}

/// Returns the folders of the packages that must compile with a patch.
fn packages(root: &Path, patch: &Patch) -> Result<BTreeSet<PathBuf>, String> {
    let text = fs::read_to_string(&patch.path);
    let text = text.map_err(|error| format!("{}: {error}", patch.path.display()))?;
    let files = files_of(&text);
    let is_package = |folder: &&Path| root.join(folder).join("Cargo.toml").is_file();
    let changed = files.iter().filter_map(|file| Path::new(file).ancestors().find(is_package));
    let mut packages = BTreeSet::from_iter(changed.map(PathBuf::from));
    if patch.name == RECIPE {
        packages.insert(PathBuf::from(COMMAND));
    }
    Ok(packages)
}

/// Returns the problem of each patch that does not apply or compile. All have the same base.
/// `compile` checks the copy.
///
/// # Errors
/// If the copy cannot be written, or does not compile without a patch.
pub(super) fn find_broken(
    tree: &Tree,
    patches: &[&Patch],
    compile: &mut dyn FnMut() -> Result<(), String>,
) -> Result<Vec<String>, String> {
    let problem = |patch: &Patch, why: &str| format!("{}: {why}", patch.path.display());
    let (mut problems, mut applicable) = (Vec::new(), Vec::new());
    tree.restore()?;
    for patch in patches {
        match git_apply(tree.path(), &patch.files(), &["--check"]) {
            Ok(()) => applicable.push(*patch),
            Err(why) => problems.push(problem(patch, &why)),
        }
    }
    let (mut pending, mut source_compiles) = (vec![applicable], false);
    while let Some(wanted) = pending.pop() {
        let Some((first, others)) = wanted.split_first() else { continue };
        tree.restore()?;
        tree.apply(&first.files())?;
        let (mut batch, overlapping): (Vec<&Patch>, Vec<&Patch>) =
            others.iter().partition(|patch| tree.apply(&[&patch.path]).is_ok());
        batch.insert(0, first);
        pending.push(overlapping);
        let Err(errors) = compile() else {
            source_compiles = true;
            continue;
        };
        if !source_compiles {
            tree.restore()?;
            compile().map_err(|errors| format!("without a patch: {errors}"))?;
            source_compiles = true;
        }
        if let [patch] = batch[..] {
            let why = format!("the patch does not compile; adjust it to the code: {errors}");
            problems.push(problem(patch, &why));
        } else {
            let second = batch.split_off(batch.len() / 2);
            pending.extend([second, batch]);
        }
    }
    Ok(problems)
}

/// Checks some packages of the copy. Returns the errors of the compiler.
fn cargo_check(tree: &Tree, build: &Path, packages: &BTreeSet<PathBuf>) -> Result<(), String> {
    let programs = packages.iter().map(|package| tree.path().join(package).join(PROGRAM));
    for file in programs.chain([tree.path().join(EXAMPLE)]) {
        let folder = file.parent().map_or(Ok(()), fs::create_dir_all);
        let written = folder.and_then(|()| fs::write(&file, "//! Does nothing.\nfn main() {}\n"));
        written.map_err(|error| format!("{}: {error}", file.display()))?;
    }
    let mut cargo = Command::new("cargo");
    cargo.args(CHECK).current_dir(tree.path());
    if packages.contains(Path::new(COMMAND)) {
        cargo.arg("--bin=quorate");
    }
    cargo.env("CARGO_TARGET_DIR", build).envs([super::INCREMENTAL]);
    forget_package(&mut cargo);
    let output = cargo.output().map_err(|error| format!("cargo: {error}"))?;
    if output.status.success() {
        return Ok(());
    }
    let printed = String::from_utf8_lossy(&output.stderr);
    // A mutation often leaves code unused.
    let errors: Vec<&str> = printed.lines().filter(|line| !line.contains("warning")).collect();
    Err(errors.join("; "))
}

#[test]
fn a_new_fault_needs_no_edit_of_the_fast_mode_and_no_wildcard() {
    for fault in FAULTS {
        let text = fs::read_to_string(workspace_root().join(fault)).unwrap();
        assert!(text.contains("+++ b/models/cluster/action_kind.rs"));
        assert!(!text.contains("+++ b/models/checker/fast/"));
        assert!(!text.lines().any(|line| line.starts_with('+') && line.contains("_ =>")));
    }
}
