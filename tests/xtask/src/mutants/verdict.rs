//! The result of a check, and whether it counts as finding a mutation.

use serde_json::Value;

/// The exit code of a check that found a violation.
const VIOLATED: i32 = 1;

/// The result of a check.
#[derive(Debug)]
pub(crate) struct Verdict {
    /// None after a signal.
    exit_code: Option<i32>,
    /// None if the output contains no valid report.
    report: Option<Value>,
    /// The last lines of the output, for messages.
    tail: String,
}

/// A mutation that was found.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Kill {
    /// The violated property.
    pub(crate) property: String,
    /// The number of distinct states before the violation, and the number of actions in the
    /// counterexample. For a simulation, the seed and the seconds until the violation.
    pub(crate) size: [Option<u64>; 2],
}

/// A check that found no violation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Pass {
    /// The number of distinct states. Tests have none.
    pub(crate) states: Option<u64>,
}

impl Verdict {
    /// Reads the exit code and the output of a check.
    pub(crate) fn new(exit_code: Option<i32>, stdout: &str, stderr: &str) -> Verdict {
        let is_report =
            |text: &str| serde_json::from_str::<Value>(text).ok().filter(Value::is_object);
        // The report is the whole output or its last line.
        let report = is_report(stdout).or_else(|| stdout.lines().rev().find_map(is_report));
        let text = if stderr.trim().is_empty() { stdout } else { stderr };
        let mut tail: Vec<&str> = text.trim().lines().rev().take(3).collect();
        tail.reverse();
        Verdict { exit_code, report, tail: tail.join(" | ") }
    }

    /// Returns the property, the reason and the scenario of a counterexample.
    pub(crate) fn counterexample(&self) -> Option<[&str; 3]> {
        let field = |name| self.report.as_ref()?.get("violation")?.get(name)?.as_str();
        Some([field("property")?, field("why")?, field("script")?])
    }

    /// Requires that all properties hold, as without a mutation.
    pub(crate) fn pass(&self) -> Result<Pass, String> {
        match (self.exit_code, &self.report) {
            (Some(0), Some(report)) => Ok(Pass { states: states(report) }),
            (Some(0), None) => Err(format!("no JSON report; expected one object: {}", self.tail)),
            (code, _) => {
                let code = describe(code);
                Err(format!("the check ended with {code}; expected 0: {}", self.tail))
            }
        }
    }

    /// Requires a complete search without a violation. A mutation may change the number of states
    /// and the reached goals.
    pub(crate) fn no_violation(&self) -> Result<Pass, String> {
        let report =
            self.report.as_ref().filter(|_| [Some(0), Some(VIOLATED)].contains(&self.exit_code));
        let Some(report) = report else {
            let code = describe(self.exit_code);
            return Err(format!("the check ended with {code}; expected a report: {}", self.tail));
        };
        let verdict = verdict(report);
        if ["exhausted", "safe", "count changed", "vacuous"]
            .iter()
            .any(|end| same_name(end, verdict))
        {
            return Ok(Pass { states: states(report) });
        }
        let property = violated(report);
        Err(format!("verdict: {verdict:?} {property}; expected no violation"))
    }

    /// Requires that the search has reached these goals.
    pub(crate) fn reaches(&self, goals: &[String]) -> Result<(), String> {
        let reached = self.report.as_ref().and_then(|report| report.get("reached")?.as_array());
        let is_reached =
            |goal: &&String| reached.is_some_and(|all| all.iter().any(|one| one == *goal));
        let missing = goals.iter().find(|goal| !is_reached(goal));
        missing.map_or(Ok(()), |goal| Err(format!("the search never reached {goal}")))
    }

    /// Requires the violation of one of these properties, or that the search misses one of these
    /// goals.
    pub(crate) fn kill(&self, killed_by: &[String]) -> Result<Kill, String> {
        if self.exit_code == Some(0) {
            return Err("the mutation SURVIVED; add a check, or correct the patch".into());
        }
        if self.exit_code != Some(VIOLATED) {
            let code = describe(self.exit_code);
            return Err(format!("the check ended with {code}; expected {VIOLATED}: {}", self.tail));
        }
        let Some(report) = &self.report else {
            return Err(format!("no JSON report; expected one object: {}", self.tail));
        };
        let is_named = |property: &str| killed_by.iter().any(|name| same_name(name, property));
        let expected = killed_by.join(", ");
        match verdict(report) {
            found if same_name(found, "violated") => {
                let property = violated(report);
                if !is_named(&property) {
                    return Err(format!("{property:?} is violated; expected one of {expected}"));
                }
                Ok(Kill { property, size: size(report) })
            }
            // The properties hold only because a goal is never reached.
            found if same_name(found, "vacuous") => {
                let missing = report.get("missing").and_then(Value::as_array);
                let mut missing = missing.into_iter().flatten().filter_map(Value::as_str);
                match missing.find(|name| is_named(name)) {
                    Some(name) => {
                        Ok(Kill { property: format!("{name} missing"), size: size(report) })
                    }
                    None => Err(format!("verdict: {found:?}; expected one of {expected}")),
                }
            }
            found => Err(format!("verdict: {found:?}; expected VIOLATED")),
        }
    }
}

/// Returns the verdict of a report.
fn verdict(report: &Value) -> &str {
    report.get("verdict").and_then(Value::as_str).unwrap_or_default()
}

/// Returns the violated property of a report.
fn violated(report: &Value) -> String {
    let property = report.pointer("/violation/property").and_then(Value::as_str);
    property.unwrap_or_default().to_string()
}

/// Returns the number of distinct states of a report.
fn states(report: &Value) -> Option<u64> {
    report.get("distinct").and_then(Value::as_u64)
}

/// Returns the numbers of a [`Kill`].
fn size(report: &Value) -> [Option<u64>; 2] {
    let number = |pointer| report.pointer(pointer).and_then(Value::as_u64);
    match number("/violation/seed") {
        Some(seed) => {
            let seconds = report.get("seconds").and_then(Value::as_f64);
            [Some(seed), seconds.map(|seconds| seconds.ceil() as u64)]
        }
        None => [states(report), number("/violation/length")],
    }
}

/// Describes an exit code.
fn describe(exit_code: Option<i32>) -> String {
    exit_code.map_or("a signal".into(), |code| format!("exit code {code}"))
}

/// Returns whether two names differ only in spelling, such as `Vote Once` and `vote_once`.
fn same_name(one: &str, other: &str) -> bool {
    let letters = |name: &str| -> String {
        name.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
    };
    letters(one) == letters(other)
}
