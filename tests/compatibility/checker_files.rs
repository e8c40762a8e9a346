//! The files that the checker of a release has read or written.

use crate::HARNESS;
use crate::observe::{Run, commands_must_hold};
use crate::release::Release;

/// The audit replays each input, and compares its state with the summary before each batch.
#[test]
fn recordings_are_audited() {
    commands_must_hold("content/recordings.txt");
}

#[test]
fn traces_have_the_same_verdicts() {
    commands_must_hold("content/traces.txt");
}

#[test]
fn histories_have_the_same_verdicts() {
    commands_must_hold("content/histories.txt");
}

#[test]
fn files_of_properties_have_the_same_verdicts() {
    commands_must_hold("content/properties.txt");
}

/// Exit code 69 means that `prove` has read the file, and then found no solver.
#[test]
fn descriptions_of_protocols_are_read() {
    commands_must_hold("content/descriptions.txt");
}

#[test]
fn coverage_files_are_read_and_merged() {
    commands_must_hold("content/coverage.txt");
}

#[test]
fn simulated_servers_resume_from_their_progress_file() {
    commands_must_hold("content/progress.txt");
}

#[test]
fn scenarios_have_the_same_verdicts() {
    commands_must_hold("content/replays.txt");
}

/// `replay --verbose` prints a scenario with its effects and states, which is a scenario too.
#[test]
fn scenarios_have_the_same_steps() {
    for release in Release::all() {
        let files = release.unpack(HARNESS.directory(&release.scratch("steps")));
        for name in release.names_in("content/scenarios") {
            let recorded = release.text(&format!("content/scenarios/{name}"));
            std::fs::write(files.join("recorded.txt"), &recorded).expect("a writable directory");
            for file in [&format!("scenarios/{name}"), "recorded.txt"] {
                let Run { stdout, stderr, .. } = Run::of(&files, &format!("replay {file} -v"));
                let steps = stdout.split_inclusive("\nend\n").next().unwrap_or_default();
                assert_eq!(steps, recorded, "{name}, as {file}: {stderr}");
                assert!(!stdout.contains("DIFFERS"), "{name}, as {file}: {stdout}");
            }
        }
    }
}

/// Checkpoints are no stored format: another build could reach other states from them.
#[test]
fn checkpoints_of_another_build_are_refused() {
    for release in Release::all() {
        let files = release.unpack(HARNESS.directory(&release.scratch("checkpoints")));
        for options in ["checkpoints/memory", "checkpoints/disk --search disk"] {
            let run = Run::of(&files, &format!("check pair --threads 1 --checkpoint {options}"));
            assert_eq!(run.code, 73, "{options}: {}{}", run.stdout, run.stderr);
            // The error names the same search twice, each time with its build.
            let builds = run.stderr.matches("quorate check pair; build ").count();
            assert_eq!(builds, 2, "{options}: {}", run.stderr);
        }
    }
}
