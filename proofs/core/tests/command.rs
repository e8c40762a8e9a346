//! The verdicts and exit codes of the command.

use std::path::Path;
use std::process::Command;

/// Returns the exit code and the output of the command, in the root of the workspace.
pub(crate) fn run(arguments: &[&str]) -> (i32, String) {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let mut command = Command::new(env!("CARGO_BIN_EXE_quorate-core-proof"));
    let output = command.current_dir(root).args(arguments).output().unwrap();
    (output.status.code().unwrap(), String::from_utf8(output.stdout).unwrap())
}

/// Runs one step on a copy of the core in which a text of a file is replaced.
pub(crate) fn run_edited(step: &str, file: &str, old: &str, new: &str) -> (i32, String) {
    let copy = edited_core(&format!("{step}-{file}"), &[[file, old, new]]);
    run(&["--first", "--core", &copy, step])
}

/// Returns the folder of a copy of the core. Each edit has a file, its old text and the new one.
pub(crate) fn edited_core(name: &str, edits: &[[&str; 3]]) -> String {
    let core = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../src/core");
    let copy = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("edited-{name}"));
    std::fs::create_dir_all(&copy).unwrap();
    for entry in core.read_dir().unwrap().flatten().filter(|entry| entry.path().is_file()) {
        std::fs::copy(entry.path(), copy.join(entry.file_name())).unwrap();
    }

    for [file, old, new] in edits {
        let text = quorate_text::read(&copy.join(file), 1 << 20).unwrap();
        assert!(text.contains(old), "{file} has no `{old}`");
        std::fs::write(copy.join(file), text.replace(old, new)).unwrap();
    }
    copy.display().to_string()
}

#[test]
#[ignore = "needs z3, and the unchanged core"]
fn replies_cannot_evade_their_goals_through_an_alias() {
    let collected = "let outcome = Outcome::NotLeader(None); self.effects.reply = leader.writes\
        .iter().map(|write| crate::Reply { request: write.request, outcome }).collect(); \
        for write in &leader.writes {";
    let edits = [
        ["effects.rs", "pub reply: Vec<Reply>,", "pub reply: Answers,"],
        ["effects.rs", "impl<C> Effects<C>", "pub type Answers = Vec<Reply>; impl<C> Effects<C>"],
        ["step.rs", "for write in &leader.writes {", collected],
    ];
    let (code, output) = run(&["--core", &edited_core("alias", &edits), "receive.StaleTerm"]);
    assert!(code == 2 && output.contains("or a list of effects"), "{output}");
}

#[test]
#[ignore = "needs z3, and the unchanged core"]
fn only_a_whole_proof_is_called_proved() {
    let vote = "self.state.voted_for = Some(candidate);";
    let early = format!("{vote} self.send(candidate, Message::VoteGranted);");
    let cast = "Index(self.0.saturating_add(count as u64))";
    let send = "pub send: Vec<Envelope<C>>,";
    let held = "let held = self.state.log.after(previous, entries.len()).zip(&entries);";
    let used_up = "let mut ours = self.state.log.after(previous, entries.len()); \
        terms_are_ordered(snapshot.term, &mut ours, snapshot.term); let held = ours.zip(&entries);";
    let cases: [((i32, String), i32, &[&str]); 7] = [
        (run(&["first_start"]), 0, &["INCOMPLETE"]),
        (run(&["--solver", "no-such-z3"]), 3, &["NOT RUN", "--solver"]),
        (run(&["no_such_step"]), 2, &["NOT PROVED", "--list"]),
        (
            run_edited("receive.RequestVote", "election.rs", vote, &early),
            1,
            &["NOT PROVED", "VoteGranted states a fact", "election.rs:", "(envelope.term.0 "],
        ),
        (
            run_edited("crash", "types.rs", "Index(self.0.saturating_add(count))", cast),
            2,
            &["NOT PROVED", "refused", "types.rs:", "count as u64"],
        ),
        (
            run_edited("roles", "effects.rs", send, &format!("{send} pub urgent: bool,")),
            2,
            &["NOT PROVED", "effects.rs:", "`Effects::urgent`"],
        ),
        (
            run_edited("receive.AppendEntries", "replication.rs", held, used_up),
            2,
            &["NOT PROVED", "refused", "replication.rs:", "`&mut`"],
        ),
    ];
    for ((code, output), expected, texts) in cases {
        assert_eq!(code, expected, "{output}");
        assert!(texts.iter().all(|text| output.contains(text)), "{texts:?} in {output}");
        assert!(!output.lines().any(|line| line.starts_with("PROVED")), "{output}");
    }
}

/// Runs a step with a z3 that crashes at its first queries, and then proves every goal.
#[cfg(unix)]
fn run_with_crashes(crashes: u32) -> (i32, String) {
    use std::os::unix::fs::PermissionsExt;

    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("crashes-{crashes}"));
    _ = std::fs::remove_dir_all(&folder);
    std::fs::create_dir_all(&folder).unwrap();
    let script = format!(
        r#"#!/bin/sh
        while read -r line; do
            case $line in
            *get-info*) echo '(:version "1.2.3")'; started=yes ;;
            *check-sat*)
                echo >> "$0.queries"
                [ "$started" ] && [ $(wc -l < "$0.queries") -gt {crashes} ] || kill -KILL $$
                case $line in *get-unsat-core*) echo unsat ;; *) echo unknown ;; esac ;;
            *echo*) echo end ;;
            esac
        done"#
    );
    let solver = folder.join("z3");
    std::fs::write(&solver, script).unwrap();
    std::fs::set_permissions(&solver, std::fs::Permissions::from_mode(0o755)).unwrap();
    run(&["--first", "--solver", solver.to_str().unwrap(), "set_insert"])
}

#[test]
#[cfg(unix)]
fn a_crash_of_the_solver_is_no_verdict() {
    let (code, output) = run_with_crashes(1);
    assert_eq!(code, 0, "{output}");

    let (code, output) = run_with_crashes(1_000_000);
    assert_eq!(code, 3, "{output}");
    assert!(output.contains("NOT RUN: z3 1.2.3") && output.contains("SIGKILL"), "{output}");
    assert!(!output.contains("PROVED"), "{output}");
}
