//! Runs `quorate check` as a process, so that memory and CPU time belong to one check.

use crate::child;
use quorate_models::{BOUNDS, Bounds};
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

/// The maximum duration of a check. Its own limits are shorter.
const TIMEOUT: Duration = Duration::from_secs(3_600);
/// The verdict of a complete search without a violation.
const EXHAUSTED: &str = "exhausted";
/// The verdict of a complete product search.
const SAFE: &str = "safe";
/// The verdict of such a search if its counts differ from the recorded ones.
pub(crate) const COUNT_CHANGED: &str = "count changed";

/// The built program.
pub(crate) struct Checker {
    program: PathBuf,
}

/// The result of a check, and its cost.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Checked {
    /// The length of the longest path. The product search has none.
    pub(crate) depth: Option<u64>,
    /// The maximum resident memory in bytes, if the system reports it.
    pub(crate) peak_memory: Option<u64>,
    /// The CPU time of all threads, if the system reports it.
    pub(crate) cpu_seconds: Option<f64>,
}

/// Returns the target directory that contains this program.
fn target_directory() -> Result<PathBuf, String> {
    let program = std::env::current_exe().map_err(|error| format!("this program: {error}"))?;
    let target = program.ancestors().nth(2).map(Path::to_path_buf);
    target.ok_or_else(|| format!("{}: not in a target directory", program.display()))
}

/// Builds the command `quorate` as a release, and returns its path.
pub(crate) fn build_command() -> Result<PathBuf, String> {
    let target = target_directory()?;
    let mut cargo = Command::new("cargo");
    cargo.args(["build", "--quiet", "--release", "--locked", "--package", "quorate"]);
    cargo.args(["--bin", "quorate", "--target-dir"]).arg(&target);
    cargo.arg("--manifest-path").arg(concat!(env!("CARGO_MANIFEST_DIR"), "/../../Cargo.toml"));
    // `cargo run` describes this package in variables. They would make build scripts run again.
    let names = std::env::vars_os().filter_map(|(name, _)| name.into_string().ok());
    for name in
        names.filter(|name| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_"))
    {
        cargo.env_remove(name);
    }
    match cargo.status() {
        Ok(status) if status.success() => Ok(target.join("release").join("quorate")),
        Ok(status) => Err(format!("cargo build --bin quorate: {status}")),
        Err(error) => Err(format!("cargo: {error}")),
    }
}

impl Checker {
    pub(crate) fn build() -> Result<Checker, String> {
        Ok(Checker { program: build_command()? })
    }

    /// Runs `quorate check`. All properties must hold in all states.
    pub(crate) fn check(&self, arguments: &[String]) -> Result<Checked, String> {
        let line = format!("quorate check {}", arguments.join(" "));
        eprintln!("-- {line}");
        let mut command = Command::new(&self.program);
        command.arg("check").args(arguments).args(["--format", "json"]);
        let output = child::run(&mut command, TIMEOUT)?;
        let checked = Checked::parse(&output.stdout, output.cpu_seconds);
        checked.map_err(|error| format!("{line}: {error}; {}", output.status))
    }
}

impl Checked {
    /// Parses the JSON report of a check. Another verdict is an error.
    fn parse(report: &str, cpu_seconds: Option<f64>) -> Result<Checked, String> {
        let report: Value = serde_json::from_str(report)
            .map_err(|error| format!("report: {error}; expected a JSON object"))?;
        let text = |name: &str| report[name].as_str().unwrap_or_default().to_owned();
        let (verdict, stopped_by) = (text("verdict"), text("stopped_by"));
        if verdict != EXHAUSTED && verdict != SAFE {
            let by = if stopped_by.is_empty() { stopped_by } else { format!(" by {stopped_by}") };
            return Err(format!("verdict {verdict:?}{by}; expected {EXHAUSTED:?}"));
        }
        let depth = report["depth"].as_u64();
        if depth.is_none() && verdict == EXHAUSTED {
            return Err("report: no number \"depth\"".to_owned());
        }
        Ok(Checked { depth, peak_memory: report["peak_memory_bytes"].as_u64(), cpu_seconds })
    }
}

/// Returns the flags whose values differ from other bounds.
pub(crate) fn differing_flags(bounds: &Bounds, others: &Bounds) -> Vec<String> {
    let differing = BOUNDS.iter().filter(|bound| bound.show(bounds) != bound.show(others));
    differing.map(|bound| format!("--{} {}", bound.flag, bound.show(bounds))).collect()
}

#[cfg(test)]
mod tests {
    use super::{Checked, differing_flags};
    use quorate_models::Bounds;

    fn report(verdict: &str, stopped_by: &str) -> String {
        format!(
            "{{ \"verdict\": \"{verdict}\", \"stopped_by\": {stopped_by}, \"distinct\": 5, \
             \"generated\": 7, \"depth\": 3, \"seconds\": 0.5, \"peak_memory_bytes\": 4096 }}"
        )
    }

    #[test]
    fn the_report_of_a_complete_search_has_its_cost() {
        let expected =
            Checked { depth: Some(3), peak_memory: Some(4_096), cpu_seconds: Some(0.25) };
        assert_eq!(Checked::parse(&report("exhausted", "null"), Some(0.25)), Ok(expected));
    }

    #[test]
    fn other_reports_are_errors() {
        let error = |text: &str| Checked::parse(text, None).expect_err(text);
        let violated = error(&report("violated", "null"));
        assert_eq!(violated, "verdict \"violated\"; expected \"exhausted\"");
        let memory = error(&report("incomplete", "\"the memory limit of 9 MiB\""));
        assert!(memory.contains("by the memory limit of 9 MiB"), "{memory}");
        let without = error(&report("exhausted", "null").replace("depth", "width"));
        assert_eq!(without, "report: no number \"depth\"");
        assert!(error("quorate: model").ends_with("expected a JSON object"));
    }

    #[test]
    fn only_differing_flags_are_listed() {
        let bounds = Bounds { servers: 2, crashes: 4, refinement: true, ..Bounds::LEAST };
        assert_eq!(
            differing_flags(&bounds, &Bounds::LEAST),
            ["--servers 2", "--crashes 4", "--refinement yes"]
        );
    }
}
