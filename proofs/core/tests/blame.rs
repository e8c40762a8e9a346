//! A failed proof names the edited line, and the places that must follow a new name.

use crate::sources::{path, source};
use std::path::Path;
use std::process::Command;

/// Returns the output of a program that sees no repository but that of the folder.
fn run(folder: &Path, command: &mut Command) -> String {
    command.env_clear().envs(std::env::var_os("PATH").map(|folders| ("PATH", folders)));
    String::from_utf8(command.current_dir(folder).output().unwrap().stdout).unwrap()
}

#[test]
#[ignore = "needs z3, git, and the unchanged core"]
fn a_failure_points_at_the_edit() {
    let root = Path::new(env!("CARGO_TARGET_TMPDIR")).join("blame");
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
    let (text, bound) = (source("../../src/core/commit.rs"), ".min(state.durable.index)");
    let line = text[..text.find(bound).unwrap()].lines().count();
    let edited = format!("edited on this path: commit.rs:{line} in Step::apply_committed\n");
    let decided = format!("decisions: commit.rs:{} no", line + 1);
    for (old, new, expected) in [
        (bound, "", [&edited[..], &decided]),
        ("ready", "due", ["no variable `ready`", "rename it in harness/trusted/loops.rs"]),
        ("apply_committed", "apply", ["no function `Step::apply_committed`", "trusted/steps.rs:"]),
    ] {
        std::fs::write(core.join("commit.rs"), text.replace(old, new)).unwrap();
        let mut proof = Command::new(env!("CARGO_BIN_EXE_quorate-core-proof"));
        proof.args(["--first", "tail.apply_committed", "--harness"]).arg(path("harness"));
        let output =
            run(&root, proof.arg("--transport").arg(path("../../src/replica/peers/rewrite.rs")));
        assert!(expected.iter().all(|text| output.contains(text)), "{expected:?} in {output}");
        assert!(!output.contains("state.rs"), "a getter in {output}");
    }
}
