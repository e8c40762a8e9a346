//! Checks that the comparison with `Sessions.v` notices bugs of the real sessions.
//!
//! A bug counts as found only if Coq reports a reply that differs. A build error, a panic or a
//! timeout is not enough. To keep each build short, rustc compiles only the modules of the
//! sessions, with the libraries that cargo has built for the printer.

use super::edit::Edit;
use super::printers::{Build, SESSION_RUNS};
use super::process::{TIME_LIMIT, at, run_into};
use super::project::Project;
use crate::commands::output;
use crate::mutants::tree::Tree;
use crate::tally::Tally;
use crate::workspace_root;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

const PEERS: &str = "src/replica/peers";
const PRINTER: &str = "tests/coq/print_session_runs/main.rs";

/// The root of a crate with only the sessions, and the modules that they import.
const CRATE_ROOT: &str = "pub mod sessions; mod encoding; mod replicated; mod weight;";

/// The libraries that this crate and the printer use.
const LIBRARIES: [&str; 7] =
    ["fastrand", "imbl", "postcard", "quorate_core", "quorate_runtime", "serde", "siphasher"];

/// The time after which a printer with a bug is killed. A correct one needs less than a second.
const LOOP_LIMIT: Duration = Duration::from_secs(10);

/// The beginning of the message of the tactic `compare_replies`.
const DIFFERENCE: &str = "the replies differ at index";

/// The bugs, by their file in [`PEERS`].
const BUGS: [(&str, &[Edit]); 3] = [
    ("sessions.rs", BUGS_OF_THE_TABLE),
    ("sessions/snapshot.rs", BUGS_OF_SNAPSHOTS),
    ("sessions/replies.rs", BUGS_OF_PAGES),
];

const BUGS_OF_THE_TABLE: &[Edit] = &[
    Edit {
        name: "execute_the_last_confirmed_command_again",
        old: "if id.number <= session.received {",
        new: "if id.number < session.received {",
    },
    Edit {
        name: "let_received_decrease",
        old: "self.received = self.received.max(received);",
        new: "self.received = received;",
    },
    Edit {
        name: "keep_received_at_the_limit_of_replies",
        old: "session.forget(oldest)",
        new: "session.replies.remove_until(oldest)",
    },
    Edit {
        name: "keep_received_at_the_limit_of_bytes",
        old: "session.forget(last)",
        new: "session.replies.remove_until(last)",
    },
    Edit {
        name: "execute_in_an_unknown_session",
        old: "return Some(SessionReply::UnknownSession);",
        new: "return None;",
    },
    Edit { name: "never_update_the_last_use", old: "session.last_use = self.uses;", new: "" },
    Edit {
        name: "keep_the_size_of_an_evicted_session",
        old: "self.account(id, 0, session.replies.size());",
        new: "",
    },
];

const BUGS_OF_SNAPSHOTS: &[Edit] = &[
    Edit {
        name: "restore_without_the_last_id",
        old: "Ok(table)",
        new: "Ok(Table { last_id: 0, ..table })",
    },
    Edit {
        name: "restore_without_the_limit_and_the_secret",
        old: "if !rest.is_empty() {",
        new: "if false {",
    },
];

const BUGS_OF_PAGES: &[Edit] = &[Edit {
    name: "leave_a_page_unsorted",
    old: "page.insert(page.partition_point(|kept| kept.number < number), new)",
    new: "page.push(new)",
}];

/// Runs the comparison on each bug.
pub(super) fn run(build: &Build) -> Result<Tally, String> {
    let project = Project::create("coq-session-bugs")?;
    project.compile("Linearizability")?;
    project.compile("Sessions")?;
    let peers = Tree::new(workspace_root().join(PEERS), project.folder.join("peers"));
    let comparison = Comparison { build, project, peers };

    // Without a bug, the same build must agree with the model.
    comparison.peers.restore()?;
    comparison.print_runs(TIME_LIMIT)?;
    comparison.project.compile(SESSION_RUNS.module)?;

    let mut tally = Tally::default();
    for (file, bugs) in BUGS {
        tally.add(bugs.iter().map(|bug| bug.report(comparison.find(file, bug))).sum());
    }
    Ok(tally)
}

/// The comparison of the model with a copy of the real sessions.
struct Comparison<'a> {
    build: &'a Build,
    project: Project,
    peers: Tree,
}

impl Comparison<'_> {
    /// Returns the first reply that a bug changes.
    fn find(&self, file: &str, bug: &Edit) -> Result<String, String> {
        self.peers.restore()?;
        let file = self.peers.path().join(file);
        let text = fs::read_to_string(&file).map_err(at(&file))?;
        fs::write(&file, bug.apply(&text)?).map_err(at(&file))?;

        self.print_runs(LOOP_LIMIT)?;
        let error = self.project.rejection(SESSION_RUNS.module)?;
        difference(&error).ok_or_else(|| format!("expected a different reply: {error}"))
    }

    /// Builds and runs the printer. If it panics or loops, the file has the runs before that.
    fn print_runs(&self, limit: Duration) -> Result<(), String> {
        let folder = &self.project.folder;
        let root = self.peers.path().join("lib.rs");
        let library = folder.join("libquorate_peers.rlib");
        fs::write(&root, CRATE_ROOT).map_err(at(&root))?;
        output(
            self.rustc(&root, &library)?.args(["--crate-type=lib", "--crate-name=quorate_peers"]),
        )?;

        let printer = folder.join("printer");
        let peers = format!("--extern=quorate_peers={}", library.display());
        output(self.rustc(Path::new(PRINTER), &printer)?.arg(peers))?;

        let runs = folder.join(format!("{}.v", SESSION_RUNS.module));
        run_into(&mut Command::new(printer), &runs, limit)?;
        Ok(())
    }

    /// Returns the command that compiles a crate incrementally, without optimisation.
    fn rustc(&self, root: &Path, result: &Path) -> Result<Command, String> {
        let mut rustc = Command::new("rustc");
        rustc.args(["--edition=2024", "--cap-lints=allow"]).args(&self.build.search_paths);
        rustc.arg(format!("-Cincremental={}", self.project.folder.join("cache").display()));
        for name in LIBRARIES {
            rustc.arg(format!("--extern={name}={}", self.build.file(name)?.display()));
        }
        rustc.arg(root).arg("-o").arg(result);
        Ok(rustc)
    }
}

/// Returns the message about a different reply in an error of Coq, which may wrap it anywhere.
fn difference(error: &str) -> Option<String> {
    let error = error.split_whitespace().collect::<Vec<_>>().join(" ");
    Some(error[error.find(DIFFERENCE)?..].to_owned())
}

#[test]
fn each_bug_applies() {
    for (file, bugs) in BUGS {
        let text = fs::read_to_string(workspace_root().join(PEERS).join(file)).unwrap();
        for bug in bugs {
            bug.apply(&text).unwrap();
        }
    }
}

#[test]
fn only_a_different_reply_counts() {
    let wrapped = "Error: Tactic failure: the replies differ at index\n  7.";
    assert_eq!(difference(wrapped).unwrap(), "the replies differ at index 7.");
    assert_eq!(difference("Error: Syntax error: '.' expected."), None);
}
