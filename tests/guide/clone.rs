//! A copy of the source tree, in which a test can edit and build as a reader would in a clone.

use crate::HARNESS;
use crate::page::root;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs};

/// The variables with which cargo describes the package under test. Build scripts watch them, so a
/// build would invalidate that of the tests. The command also words its hints by them.
const PACKAGE_VARIABLES: [&str; 3] = ["CARGO_PKG_", "CARGO_MANIFEST_", "OUT_DIR"];

/// Makes a folder a repository with one commit, whatever the user's settings for git are.
const COMMIT: &str = "export GIT_CONFIG_GLOBAL=/dev/null GIT_CONFIG_NOSYSTEM=1 && \
                      git init --quiet && git add --all --force && \
                      git -c user.name=test -c user.email=test@localhost commit --quiet -m copy";

/// Copies the files that git does not ignore, with their uncommitted edits, into a new repository.
/// Returns its folder.
pub(crate) fn create(name: &str) -> PathBuf {
    let clone = HARNESS.directory(name);
    let listing = succeed(command("git ls-files -z --cached --others --exclude-standard", root()));
    for file in listing.split('\0') {
        let source = root().join(file);
        let copy = clone.join(file);
        if source.is_file() {
            fs::create_dir_all(copy.parent().expect("a folder")).expect("a writable folder");
            fs::copy(source, copy).expect("a readable file");
        }
    }

    succeed(command(COMMIT, &clone));
    clone
}

/// Returns a command that runs a line of the shell in a folder, as if a reader had typed it.
pub(crate) fn command(line: &str, folder: &Path) -> Command {
    let mut command = Command::new("sh");
    command.args(["-c", line]).current_dir(folder).stdin(Stdio::null());
    command.env_remove("CARGO_TARGET_DIR");
    // `quorate ci` must not report to the job that runs the tests.
    command.env_remove("GITHUB_ACTIONS").env_remove("GITHUB_STEP_SUMMARY");

    for (name, _) in env::vars_os() {
        if PACKAGE_VARIABLES.iter().any(|prefix| name.to_string_lossy().starts_with(prefix)) {
            command.env_remove(name);
        }
    }
    command
}

/// Runs a command that must succeed, and returns its standard output.
#[track_caller]
pub(crate) fn succeed(mut command: Command) -> String {
    let output = command.output().expect("the command starts");
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{command:?}: {}\n{errors}{text}", output.status);
    text
}
