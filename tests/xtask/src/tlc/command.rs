//! The subcommands of `cargo xtask tlc`, and their reports.

use super::core_runs::{self, Judgement, REFUSED_SCENARIOS};
use super::exporter::Exporter;
use super::runner::{STACK_OPTION, Tlc, source};
use super::{installation, read, specification, write};
use crate::USAGE_ERROR;
use crate::numbers::grouped;
use std::path::Path;

const PASSED: u8 = 0;
const FAILED: u8 = 1;
/// The exit code if nothing is rejected, but something is unchecked. `quorate` has the same.
const INCOMPLETE: u8 = 2;

/// The files that TLC needs besides the runs.
const TRACE_FILES: [&str; 3] = ["Raft.tla", "TraceRaft.tla", "TraceRaft.cfg"];

/// Runs a subcommand, and returns its exit code.
pub(crate) fn run(arguments: &[String]) -> u8 {
    let words = Vec::from_iter(arguments.iter().map(String::as_str));
    let result = match words[..] {
        ["spec", ref models @ ..] => check_specification(models),
        ["core"] => check_core(),
        ["export", scenario, folder] => export(Path::new(scenario), Path::new(folder)),
        _ => {
            let expected = "spec [MODEL...], core, or export SCENARIO FOLDER";
            eprintln!("tlc: {:?}; expected {expected}", words.join(" "));
            Ok(USAGE_ERROR)
        }
    };
    result.unwrap_or_else(|problem| {
        eprintln!("tlc: {problem}");
        FAILED
    })
}

fn check_specification(named: &[&str]) -> Result<u8, String> {
    let all = specification::models()?;
    let all = Vec::from_iter(all.iter().map(String::as_str));
    if let Some(unknown) = named.iter().find(|name| !all.contains(name)) {
        eprintln!("tlc spec: {unknown:?}; expected some of {}", all.join(", "));
        return Ok(USAGE_ERROR);
    }

    let tlc = Tlc::find()?;
    for model in if named.is_empty() { &all } else { named } {
        let checked = specification::check(&tlc, model);
        let (_, finding) = checked.map_err(|problem| format!("{model}: {problem}"))?;
        println!("{model}: {finding}");
    }
    println!("HOLDS: these invariants, within the bounds of these models");
    println!("  not checked  larger clusters, terms and logs; liveness; the code");
    Ok(PASSED)
}

fn check_core() -> Result<u8, String> {
    let tlc = Tlc::find()?;
    println!("Building the export with the core of the working tree.");
    let judgement = core_runs::judge(&tlc, &Exporter::build()?)?;
    let (report, exit_code) = report(&judgement);
    print!("{report}");
    Ok(exit_code)
}

/// Returns the report on a core, and the exit code.
fn report(Judgement { steps, rejection, omissions }: &Judgement) -> (String, u8) {
    let omitted = String::from_iter(omissions.iter().map(|what| format!("  omitted  {what}\n")));
    if let Some((rejection, log)) = rejection {
        return (format!("REJECTED: {rejection}\n  trace  {log}\n{omitted}"), FAILED);
    }

    let allowed = format!("Raft.tla allows {} steps of the core", grouped(*steps as f64));
    if !omissions.is_empty() {
        let report = format!("INCOMPLETE: {allowed}, but TLC has not seen everything\n{omitted}");
        return (report, INCOMPLETE);
    }

    let lines = [
        format!("ACCEPTED: {allowed}"),
        "  not checked  other runs; liveness; the runtimes; failed requests".to_owned(),
        "               pre-votes, TimeoutNow and StaleTerm, which promise nothing".to_owned(),
        "               that a server applies each entry once and in order".to_owned(),
        format!("               scenarios with given states: {}", REFUSED_SCENARIOS.join(", ")),
    ];
    (lines.join("\n") + "\n", PASSED)
}

/// Writes the run of a scenario with the modules that check it.
fn export(scenario: &Path, folder: &Path) -> Result<u8, String> {
    let scenario =
        scenario.canonicalize().map_err(|why| format!("{}: {why}", scenario.display()))?;
    let runs = Exporter::build()?.export(&["scenarios", &scenario.to_string_lossy()])?;

    // The user may have edited the modules of an earlier export.
    for file in TRACE_FILES {
        let copy = folder.join(file);
        if copy.exists() && read(&copy)? != source(file)? {
            let remedy = "remove it, or choose another folder";
            return Err(format!("{} differs from ours; {remedy}", copy.display()));
        }
    }
    for file in TRACE_FILES {
        write(&folder.join(file), &source(file)?)?;
    }
    write(&folder.join("Runs.tla"), &runs.module)?;

    println!("Exported {} steps. TLC reports a step that it rejects as a deadlock:", runs.steps);
    println!("  {}", command_line(folder, installation::known_jar().as_deref()));
    for omission in &runs.omissions {
        println!("INCOMPLETE: the export omits {omission}");
    }
    Ok(if runs.omissions.is_empty() { PASSED } else { INCOMPLETE })
}

/// Returns the shell command that checks an export. It changes the folder first, so the path of the
/// jar must be absolute.
fn command_line(folder: &Path, jar: Option<&Path>) -> String {
    let quoted = |path: &Path| format!("'{}'", path.to_string_lossy().replace('\'', r"'\''"));
    let folder = quoted(folder);
    let jar = jar.map_or_else(|| r#""$TLA2TOOLS_JAR""#.to_owned(), quoted);
    format!("(cd {folder} && java {STACK_OPTION} -cp {jar} tlc2.TLC -difftrace TraceRaft)")
}

#[test]
fn the_command_of_an_export_has_the_path_of_a_known_jar() {
    let known = command_line(Path::new("run"), Some(Path::new("/it's/tla2tools.jar")));
    assert!(known.contains(r"-cp '/it'\''s/tla2tools.jar' "), "{known}");
    let unknown = command_line(Path::new("run"), None);
    assert!(unknown.contains(r#"-cp "$TLA2TOOLS_JAR" "#), "{unknown}");
}

#[test]
fn a_judgement_with_an_omission_is_not_a_pass() {
    let mut judgement = Judgement { steps: 5, ..Judgement::default() };
    let (text, exit_code) = report(&judgement);
    assert!(text.starts_with("ACCEPTED") && text.contains("not checked"), "{text}");
    assert_eq!(exit_code, PASSED);

    judgement.omissions.insert("no rule for AskIndex".to_owned());
    let (text, exit_code) = report(&judgement);
    assert!(text.starts_with("INCOMPLETE") && text.contains("AskIndex"), "{text}");
    assert_eq!(exit_code, INCOMPLETE);
}
