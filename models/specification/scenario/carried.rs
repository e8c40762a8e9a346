//! The lines of a scenario that carry a file of properties. Each begins with `>`.

use super::version::Version;
use super::{END, ScenarioError, script_of, unquoted};
use crate::convergence::CONVERGENCE;
use crate::custom::{Properties, Refused};

/// Returns the lines that carry the text of some properties.
pub(super) fn lines(properties: &Properties) -> impl Iterator<Item = String> {
    let quoted = |line: &str| if line.is_empty() { ">".to_owned() } else { format!("> {line}") };
    properties.text().into_iter().flat_map(str::lines).map(quoted)
}

/// Parses the properties of a scenario whose version is in line `first`.
pub(super) fn parse(
    text: &str,
    first: usize,
    version: Version,
) -> Result<Properties, ScenarioError> {
    let fail = |line, reason| Err(ScenarioError { line, reason });
    let carried = (1..).zip(text.lines()).filter_map(|(number, line)| {
        unquoted(line).map(|rest| (number, line.len() - rest.len(), rest))
    });
    let carried: Vec<(usize, usize, &str)> = carried.collect();
    let last = match (version, carried.last()) {
        (Version::Properties, None) => {
            let expected = "expected properties in lines that begin with `>`";
            return fail(first, format!("{version}; {expected}, or {}", Version::Actions));
        }
        (_, None) => return Ok(Properties::default()),
        (Version::Actions, Some(_)) => {
            let reason = format!("a property; expected {} in line {first}", Version::Properties);
            return fail(carried[0].0, reason);
        }
        (_, Some(last)) => last,
    };
    let text: String = carried.iter().flat_map(|(_, _, line)| [line, "\n"]).collect();
    Properties::parse(&text).or_else(|refused| match refused {
        Refused::Text(error) if error.position.file().is_some() => {
            fail(carried[0].0, error.to_string())
        }
        Refused::Text(error) => {
            let place = error.position.line.saturating_sub(1);
            let (line, indent, _) = carried.get(place).unwrap_or(last);
            fail(*line, format!("column {}: {}", indent + error.position.column, error.message))
        }
        other => fail(last.0, other.to_string()),
    })
}

/// Returns the text of a scenario that carries other properties. Its instructions keep their line
/// numbers. It no longer expects the violation of a property that it has lost.
pub fn carrying(scenario: &str, properties: &Properties) -> String {
    let is_known = |name: &str| {
        // Before version 3, only a property of the user has this name.
        let allows_calm = |line| Version::of_line(&script_of(line)) >= Some(Version::Calm);
        let is_own = name == CONVERGENCE && !scenario.lines().any(allows_calm);
        properties.contains(name) || (!is_own && crate::property_names().any(|known| known == name))
    };
    let has_text = properties.text().is_some();
    let early_version = if has_text { Version::Properties } else { Version::Actions }.to_string();
    let had_properties = scenario.lines().any(|line| unquoted(line).is_some());
    let (mut out, mut missing) = (String::new(), lines(properties));
    let mut add = |line: &str| out.extend([line, "\n"]);
    for line in scenario.lines() {
        let script = script_of(line);
        let expected = script.strip_prefix("expect violated ").filter(|_| had_properties);
        if script == END {
            missing.by_ref().for_each(|line| add(&line));
        }
        add(match Version::of_line(&script) {
            Some(Version::Actions | Version::Properties) => &early_version,
            _ if unquoted(line).is_some() || expected.is_some_and(|name| !is_known(name)) => "",
            _ => line,
        });
    }
    missing.for_each(|line| add(&line));
    out
}
