//! The speed of the simulation of whole servers: simulated time divided by real time, on one
//! thread.

use crate::checker::build_command;
use crate::child;
use crate::figure::{Figure, Goal};
use serde_json::Value;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

/// The requests per second, and the value of `--rate`. Some clients read nothing for a while, and
/// their requests do not count.
const LOADS: [(&str, &str); 2] = [("1 request/s", "1"), ("500 requests/s", "930")];
const OPTIONS: &str = "--seeds 5 --servers 3 --clients 6 --duration 60s --faults none \
     --changes none --audit no --threads 1";
const TIMEOUT: Duration = Duration::from_secs(600);

/// Measures a run for each load.
pub(crate) fn measure() -> Result<Vec<Figure>, String> {
    let program = build_command()?;
    let figure = |(load, rate)| {
        let name = format!("simulation: {load}, relative to real time");
        let rounds = vec![run(&program, rate)?];
        Ok(Figure { name, rounds, unit: "x", goal: Some(Goal::more()) })
    };
    LOADS.into_iter().map(figure).collect()
}

fn run(program: &Path, rate: &str) -> Result<f64, String> {
    let mut command = Command::new(program);
    command.arg("simulate-servers").args(OPTIONS.split(' ')).args(["--rate", rate]);
    let output = child::run(command.args(["--format", "json"]), TIMEOUT)?;
    speed(&output.stdout)
}

/// Returns simulated time divided by real time from the JSON report of a simulation. All checks
/// must hold.
fn speed(report: &str) -> Result<f64, String> {
    let report: Value = serde_json::from_str(report)
        .map_err(|error| format!("report: {error}; expected a JSON object"))?;
    if report["verdict"] != "holds" {
        return Err(format!("verdict {}; expected \"holds\"", report["verdict"]));
    }
    let number =
        |name: &str| report[name].as_f64().ok_or_else(|| format!("report: no number {name:?}"));
    Ok(number("simulated_seconds")? / number("seconds")?)
}

#[cfg(test)]
mod tests {
    use super::speed;

    #[test]
    fn speed_is_read_from_the_report() {
        let report = r#"{ "verdict": "holds", "simulated_seconds": 300.0, "seconds": 2.5 }"#;
        assert_eq!(speed(report), Ok(120.0));
        let violated = speed(&report.replace("holds", "violated"));
        assert_eq!(violated, Err(r#"verdict "violated"; expected "holds""#.into()));
        let incomplete = speed(&report.replace("\"seconds\"", "\"hours\""));
        assert_eq!(incomplete, Err("report: no number \"seconds\"".into()));
        assert!(speed("quorate: seed").is_err());
    }
}
