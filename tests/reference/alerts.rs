//! Compares the alert rules with the documented metrics, with their page and with their tests.
//!
//! The step `alerts` runs those tests on invented series. It cannot notice a rule that selects a
//! series which no server exports.

use crate::assert_same;
use crate::page::{Page, code};

const RULES: &str = include_str!("../../src/guide/server/alerts.yml");
const FAULTS: &str = include_str!("../server/alerts/faults.yml");
const HEALTHY: &str = include_str!("../server/alerts/healthy.yml");
const PAGE: Page = Page(include_str!("../../src/guide/server/alerts.md"));
const METRICS: Page = Page(include_str!("../../src/guide/server/reference_metrics.md"));

/// Returns the texts between `start` and the next `end`.
fn between<'a>(text: &'a str, start: &str, end: char) -> Vec<&'a str> {
    text.split(start).skip(1).filter_map(|rest| Some(rest.split_once(end)?.0)).collect()
}

/// Returns the name and the label matchers of each series of a server that a text selects.
fn selectors(text: &str) -> Vec<(&str, &str)> {
    let mut selectors = Vec::new();
    for (start, _) in text.match_indices("quorate_") {
        let rest = &text[start..];
        let end = rest.find(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
        let (name, rest) = rest.split_at(end.unwrap_or(rest.len()));
        let braces = rest.strip_prefix('{').and_then(|rest| rest.split_once('}'));
        selectors.push((name, braces.map_or("", |(matchers, _)| matchers)));
    }
    selectors
}

/// Returns the labels of a series, or `None` if no documented metric has it.
fn labels_of(series: &str) -> Option<Vec<String>> {
    METRICS.rows("name").iter().find_map(|row| {
        let suffix = series.strip_prefix(row[0].trim_matches('`'))?;
        let exists = matches!(
            (row[1].as_str(), suffix),
            ("gauge", "") | ("counter", "_total") | ("histogram", "_sum" | "_count")
        );
        exists.then(|| code(&row[3]))
    })
}

/// Returns whether the reference has a series, and the labels and values of its matchers.
fn is_documented(series: &str, matchers: &str) -> bool {
    let Some(labels) = labels_of(series) else { return false };
    let values = METRICS.rows("label");
    matchers.split_terminator(',').all(|matcher| {
        let (label, value) = matcher.trim().split_once('=').expect("a label and a value");
        let label = label.trim_end_matches('!').to_owned();
        let is_listed = value.trim_start_matches('~').trim_matches('"').split('|').all(|value| {
            values.iter().any(|row| {
                code(&row[0]).contains(&label) && code(&row[1]).contains(&value.to_owned())
            })
        });
        match label.as_str() {
            // Prometheus adds these.
            "job" | "instance" => true,
            "peer" | "follower" => labels.contains(&label),
            _ => labels.contains(&label) && is_listed,
        }
    })
}

#[test]
fn rules_and_their_tests_use_only_documented_series() {
    for text in [RULES, FAULTS, HEALTHY, PAGE.0] {
        for (series, matchers) in selectors(text) {
            assert!(is_documented(series, matchers), "the reference lacks {series}{{{matchers}}}");
        }
    }
}

#[test]
fn undocumented_series_are_found() {
    let text = r#"quorate_role{role!="leader"} quorate_role{role="master"}
        quorate_term{role="leader"} quorate_requests quorate_nothing"#;
    let found = selectors(text).into_iter().map(|(name, matchers)| is_documented(name, matchers));
    assert_eq!(found.collect::<Vec<_>>(), [true, false, false, false, false]);
}

#[test]
fn each_alert_is_documented_and_fires_in_a_test() {
    let alerts = between(RULES, "- alert: ", '\n');
    assert_same("alerts.md", PAGE.names("alert"), alerts.clone());
    assert_same("tests/server/alerts/faults.yml", between(FAULTS, "{alertname=\"", '"'), alerts);
}

#[test]
fn healthy_clusters_have_each_series_of_the_rules() {
    let names = |text: &'static str| selectors(text).into_iter().map(|(name, _)| name);
    assert_same("tests/server/alerts/healthy.yml", names(HEALTHY), names(RULES));
}
