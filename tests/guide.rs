//! Runs the commands of the guide.

use std::path::Path;
use std::process::Command;

/// Returns the commands in the `console` blocks of a chapter, without the prompt.
fn commands(chapter: &str) -> Vec<Vec<&str>> {
    let blocks = chapter.split("```console\n").skip(1);
    let lines = blocks.filter_map(|rest| rest.split("```").next()).flat_map(str::lines);
    lines
        .filter_map(|line| line.strip_prefix("$ quorate "))
        .map(|c| c.split(' ').collect())
        .collect()
}

#[test]
fn commands_of_the_guide_work() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    // Saved runs belong into a folder of their own, and scenarios into the repository.
    let argument = |word: &str| match word.starts_with("tests/") {
        true => root.join(word).into_os_string(),
        false => word.into(),
    };
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join("guide");
    // An interrupted run may have left the checkpoint of another build.
    let _ = std::fs::remove_dir_all(&directory);
    std::fs::create_dir_all(&directory).expect("a folder for saved runs");
    let mut count = 0;
    for chapter in std::fs::read_dir(root.join("src/guide")).expect("the guide") {
        let text = std::fs::read_to_string(chapter.expect("a chapter").path()).expect("text");
        for arguments in commands(&text) {
            let mut command = Command::new(env!("CARGO_BIN_EXE_quorate"));
            let output = command
                .args(arguments.iter().map(|word| argument(word)))
                .current_dir(&directory)
                .output();
            let output = output.expect("the command runs");
            // A violation or an unfinished search can be the purpose of an example.
            let errors = String::from_utf8_lossy(&output.stderr);
            let is_expected = matches!(output.status.code(), Some(0..=2));
            assert!(is_expected, "quorate {}: {errors}", arguments.join(" "));
            count += 1;
        }
    }
    assert!(count >= 10, "only {count} commands were found");
}
