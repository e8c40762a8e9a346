//! Identifies the state of the working tree, so that an interrupted command knows which of its
//! results still hold.

use crate::programs::GIT;
use crate::tally::NotRun;
use std::path::Path;
use std::process::Command;

/// Prints the last commit, and a hash of the compiler's version, the
/// later changes and the untracked files. Those in the top folder, such as a log, are no source.
const SCRIPT: &str = r#"git log -1 --format=%H && {
    rustc --version
    git diff --binary HEAD
    git ls-files --others --exclude-standard | grep /
    git ls-files --others --exclude-standard | grep / | git hash-object --stdin-paths
} | git hash-object --stdin"#;

const NO_COMMIT: &str = "this folder has no commit";
const CLONE: &str = "clone the repository with git";

/// Returns the version of a clone. The error names the command that needs it.
pub(crate) fn version(command: &str, clone: &Path) -> Result<String, NotRun> {
    let not_run = |why, how: &str| NotRun { name: command.into(), why, how: how.into() };
    GIT.ensure().map_err(|why| not_run(why, GIT.install))?;
    let output = Command::new("sh").args(["-c", SCRIPT]).current_dir(clone).output();
    let text = output.map(|output| String::from_utf8_lossy(&output.stdout).replace('\n', " "));
    let text = text.unwrap_or_default();
    let is_whole = text.split_whitespace().count() == 2;
    is_whole.then(|| text.trim().into()).ok_or_else(|| not_run(NO_COMMIT.into(), CLONE))
}

#[test]
fn each_edit_changes_the_version() {
    let clone = std::env::temp_dir().join(format!("quorate-version-{}", std::process::id()));
    std::fs::create_dir_all(&clone).unwrap();
    let after = |line: &str| {
        assert!(
            Command::new("sh").args(["-c", line]).current_dir(&clone).status().unwrap().success()
        );
        version("test", &clone).map_err(|error| error.why)
    };
    assert_eq!(after("git init -q"), Err(NO_COMMIT.into()));
    let commit = "echo 1 > a.rs && echo 1 > a.md && git add . && \
                  git -c user.name=a -c user.email=a@a -c commit.gpgsign=false commit -qm a";
    let mut last = after(commit);
    assert!(last.as_ref().unwrap().split(' ').map(str::len).eq([40, 40]), "{last:?}");
    for (line, expected) in [
        ("touch a.rs", false),
        ("echo 2 > a.md", true),
        ("echo 2 > a.rs", true),
        ("echo 1 > nohup.out", false),
        ("mkdir src && echo 1 > src/untracked.rs", true),
        ("echo 2 > src/untracked.rs", true),
    ] {
        let next = after(line);
        assert_eq!(next != last, expected, "{line}");
        last = next;
    }
    std::fs::remove_dir_all(&clone).unwrap();
}
