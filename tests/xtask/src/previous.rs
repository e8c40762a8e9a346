//! The steps that compare this tree with the previous release: examples and upgrade.
//!
//! The release comes from the history of the repository, and is built in a folder of its own. So no
//! binary has to be kept anywhere, and a later run builds only what has changed.

use crate::artifacts::{Artifacts, Library};
use crate::commands::{output, run_line, stream_in};
use crate::programs::GIT;
use crate::tally::{NotRun, Tally};
use crate::torture::run_test;
use crate::workspace_root;
use std::fs;
use std::path::PathBuf;
use std::process::Command;

/// The file that names the commit of the previous release.
const FILE: &str = "tests/previous_release";

/// Release 0.1.8, the last one that can hold a cluster at version 1.
const LAST_WITH_VERSION_1: &str = "88cbb909607d64732bd31eae4ad715f2a376f77b";

/// The environment variable with the path of the program of a release.
pub(crate) const PROGRAM: &str = "QUORATE_PREVIOUS";

/// The folder of the source of a release.
pub(crate) const SOURCE: &str = "target/previous/source";

/// Copies the files of a commit, with its time. So cargo compiles only those of another commit.
const COPY: &str = r#"rm -rf "$0" && mkdir -p "$0" && git archive "$1" | tar -x -C "$0""#;

/// Builds the program like that of the tests: optimized, with assertions.
const BUILD: &[&str] = &["build", "--locked", "--profile", "test", "--bin", "quorate"];

/// The arguments of `find` that list the examples of the published crates.
const EXAMPLES: &[&str] = &[SOURCE, "-path", "*/examples/*.rs", "-not", "-path", "*/fuzz/*"];

/// The step `examples`: compiles the unchanged examples of the release with today's libraries.
pub(crate) fn examples() -> Tally {
    if let Err(tally) = unpack("examples") {
        return tally;
    }
    compile_examples().unwrap_or_else(|problem| Tally::failure(&problem))
}

fn compile_examples() -> Result<Tally, String> {
    let files = output(Command::new("find").args(EXAMPLES))?;
    if files.is_empty() {
        return Err(format!("{SOURCE}: no example"));
    }
    let artifacts = Artifacts::build(&["--workspace", "--test=guide"])?;
    let mut options = Vec::from_iter(artifacts.search_paths());
    for Library { name, path } in &artifacts.libraries {
        options.push(format!("--extern={name}={}", path.display()));
    }
    let compile = |file: &str| {
        println!("== examples: {file}");
        let mut rustc = Command::new("rustc");
        rustc.args([file, "--edition=2024", "--emit=metadata", "--out-dir=target/previous"]);
        // An example may use deprecated items.
        match output(rustc.arg("--cap-lints=allow").args(&options)) {
            Ok(_) => Tally { passed: 1, ..Tally::default() },
            Err(errors) => Tally::failure(&format!("{file}: {errors}")),
        }
    };
    Ok(files.lines().map(compile).sum())
}

/// The step `upgrade`: upgrades and downgrades servers under load.
pub(crate) fn upgrade() -> Tally {
    // Each build replaces the program of the one before, so its test runs at once.
    let test = |name: &str, build: Result<PathBuf, Tally>| match build {
        Ok(program) => run_test(name, &[(PROGRAM, program.display().to_string())]),
        Err(tally) => tally,
    };
    let mut tally = test(
        "upgrades::a_cluster_that_holds_version_1_is_upgraded",
        build_commit("upgrade", LAST_WITH_VERSION_1),
    );
    tally.add(test("upgrades::servers_are_upgraded_and_downgraded_under_load", build("upgrade")));
    tally
}

/// Returns the commit of the previous release. The error is the result of the step with this name.
fn commit(name: &str) -> Result<String, Tally> {
    match fs::read_to_string(workspace_root().join(FILE)) {
        Ok(text) => Ok(text.trim().to_owned()),
        Err(error) => Err(not_run(name, format!("{FILE}: {error}"), "name a commit in this file")),
    }
}

/// Copies the source of the previous release to [`SOURCE`]. The error is the result of the step
/// with this name.
pub(crate) fn unpack(name: &str) -> Result<(), Tally> {
    unpack_commit(name, &commit(name)?)
}

fn unpack_commit(name: &str, commit: &str) -> Result<(), Tally> {
    GIT.ensure().map_err(|why| not_run(name, why, GIT.install))?;
    if !has(commit) {
        let why = format!("this clone has no commit {commit}, which is a release");
        return Err(not_run(name, why, "git fetch --unshallow"));
    }
    let copied = run_line(name, &["sh", "-c", COPY, SOURCE, commit], &[]);
    if copied.failed > 0 { Err(copied) } else { Ok(()) }
}

fn not_run(name: &str, why: String, how: &str) -> Tally {
    Tally { not_run: vec![NotRun { name: name.into(), why, how: how.into() }], ..Tally::default() }
}

/// Builds the program of the previous release, and returns its path. The error is the result of the
/// step with this name.
pub(crate) fn build(name: &str) -> Result<PathBuf, Tally> {
    build_commit(name, &commit(name)?)
}

fn build_commit(name: &str, commit: &str) -> Result<PathBuf, Tally> {
    unpack_commit(name, commit)?;
    let target = workspace_root().join("target/previous/target");
    println!("== {name}: cargo {} for commit {commit}", BUILD.join(" "));
    let mut cargo = Command::new("cargo");
    cargo.args(BUILD).env("CARGO_TARGET_DIR", &target);
    if !stream_in(&workspace_root().join(SOURCE), &mut cargo, |_| ()).unwrap_or(false) {
        return Err(Tally::failure(&format!("commit {commit} does not compile")));
    }
    Ok(target.join("debug/quorate"))
}

/// Returns whether the clone contains a commit. A shallow one may not.
fn has(commit: &str) -> bool {
    let mut git = Command::new("git");
    git.args(["cat-file", "-e", &format!("{commit}^{{commit}}")]).current_dir(workspace_root());
    git.output().is_ok_and(|output| output.status.success())
}

#[cfg(test)]
mod tests {
    use super::{commit, has};

    #[test]
    fn the_file_names_a_whole_commit() {
        let commit = commit("example").expect("a file");
        let is_hex = commit.bytes().all(|byte| byte.is_ascii_hexdigit());
        assert!(is_hex && commit.len() == 40, "{commit:?}");
    }

    #[test]
    fn missing_commits_are_recognised() {
        assert!(!has(&"0".repeat(40)));
    }
}
