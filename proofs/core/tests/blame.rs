//! A failed proof names the edited line, and the places that must follow a new name.

use crate::executor::Program;
use crate::proof::harness_files;
use crate::sources::{path, source};
use std::path::{Path, PathBuf};
use std::process::Command;

/// Returns the output of a program that sees no repository but that of the folder.
fn run(folder: &Path, command: &mut Command) -> String {
    command.env_clear().envs(std::env::var_os("PATH").map(|folders| ("PATH", folders)));
    String::from_utf8(command.current_dir(folder).output().unwrap().stdout).unwrap()
}

/// Returns a new repository whose only commit has the core.
fn repository(name: &str) -> PathBuf {
    let root = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    let core = root.join("src/core");
    _ = std::fs::remove_dir_all(&root);
    std::fs::create_dir_all(&core).unwrap();
    for file in path("../../src/core").read_dir().unwrap().flatten().filter(|x| x.path().is_file())
    {
        std::fs::write(core.join(file.file_name()), std::fs::read(file.path()).unwrap()).unwrap();
    }
    for words in ["init", "add .", "-c user.name=test -c user.email=test@localhost commit -m core"]
    {
        run(&root, Command::new("git").args(words.split(' ')));
    }
    root
}

/// Returns the output of `--first` for some steps, after an edit of `commit.rs`.
fn prove_edited(root: &Path, [old, new]: [&str; 2], steps: &[&str]) -> String {
    let text = source("../../src/core/commit.rs");
    std::fs::write(root.join("src/core/commit.rs"), text.replace(old, new)).unwrap();

    let mut proof = Command::new(env!("CARGO_BIN_EXE_quorate-core-proof"));
    proof.args(["--first", "--threads=1"]).args(steps).arg("--harness").arg(path("harness"));
    run(root, proof.arg("--transport").arg(path("../../src/replica/peers/rewrite.rs")))
}

/// A server applies only durable entries.
const BOUND: &str = ".min(state.durable.index)";

#[test]
#[ignore = "needs z3, git, and the unchanged core"]
fn a_failure_points_at_the_edit() {
    let root = repository("blame");
    let text = source("../../src/core/commit.rs");
    let line = text[..text.find(BOUND).unwrap()].lines().count();
    let edited = format!("edited on this path: commit.rs:{line} in Step::apply_committed\n");
    let decided = format!("decisions: commit.rs:{} no", line + 1);
    for (old, new, expected) in [
        (BOUND, "", [&edited[..], &decided]),
        ("ready", "due", ["no variable `ready`", "rename it in harness/trusted/loops.rs"]),
        ("apply_committed", "apply", ["no function `Step::apply_committed`", "private.rs:6 too"]),
    ] {
        let output = prove_edited(&root, [old, new], &["tail.apply_committed"]);
        assert!(expected.iter().all(|text| output.contains(text)), "{expected:?} in {output}");
        assert!(!output.contains("state.rs"), "a getter in {output}");
    }
}

#[test]
#[ignore = "needs z3, git, and the unchanged core"]
fn the_step_that_fails_for_an_edit_runs_first() {
    let root = repository("order");
    let steps = ["first_start", "tail.answer_reads", "tail.apply_committed"];
    let refused = format!("{BOUND}.min(Index(u64::MAX as u64))");
    for (new, verdict) in [("", "counterexample"), (&refused[..], "refused")] {
        let output = prove_edited(&root, [BOUND, new], &steps);
        assert!(
            output.starts_with("tail.apply_committed ") && output.contains(verdict),
            "{output}"
        );
        assert!(output.ends_with("NOT PROVED: 1 of the 1 steps that ran failed.\n"), "{output}");
    }

    let output = prove_edited(&root, [BOUND, &BOUND.repeat(2)], &steps);
    assert!(output.starts_with("tail.apply_committed "), "{output}");
    assert!(output.contains("INCOMPLETE: the goals of 3 of "), "{output}");
}

#[test]
#[ignore = "reads the harness and the unchanged core"]
fn the_harness_names_each_private_function_once() {
    let files = harness_files(&path("harness")).unwrap();
    let program = Program::load(&path("../../src/core"), &files).unwrap();

    let harness: String = files.iter().map(|file| std::fs::read_to_string(file).unwrap()).collect();
    let code = Vec::from_iter(harness.lines().filter(|line| !line.trim_start().starts_with("//")));
    for function in program.core.values().filter(|function| !function.is_exported) {
        let quoted = format!("\"{}\"", function.name);
        let lines = Vec::from_iter(code.iter().filter(|line| line.contains(&quoted)));
        assert!(lines.len() <= 1, "add a constant to harness/trusted/private.rs: {lines:?}");
    }
}
