//! Renders the results of checks as JUnit XML. Checks that are incomplete or were not run
//! count as skipped tests.

use super::row::{Kind, Row};
use crate::cli::shell::escape;
use std::fmt::Write;

/// Escapes a text for XML and HTML. XML has no form of most control characters, U+FFFE and U+FFFF.
pub(super) fn escaped(text: &str) -> String {
    escape::lines(text)
        .replace('\u{fffe}', r"\ufffe")
        .replace('\u{ffff}', r"\uffff")
        .replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace('>', "&gt;")
        .replace('"', "&quot;")
}

/// Returns the results as a document.
pub(super) fn xml(rows: &[Row]) -> String {
    let failures = rows.iter().filter(|row| row.kind() == Kind::Failed).count();
    let passed = rows.iter().filter(|row| row.kind() == Kind::Passed).count();
    let tests = rows.len();
    let skipped = tests - failures - passed;
    let mut out = format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n\
         <testsuite name=\"quorate\" tests=\"{tests}\" failures=\"{failures}\" skipped=\"{skipped}\">\n"
    );
    for row @ Row { name, status, elapsed, .. } in rows {
        let verdict = status.verdict();
        let details = escaped(&row.text());
        let time = elapsed.as_secs_f64();
        let result = match row.kind() {
            Kind::Passed => String::new(),
            Kind::Failed => format!("<failure message=\"{verdict}\">{details}</failure>"),
            Kind::Incomplete | Kind::NotRun => {
                format!("<skipped message=\"{verdict}: {details}\"/>")
            }
        };
        let test = format!("<testcase classname=\"quorate\" name=\"{name}\" time=\"{time:.3}\">");
        let _ = writeln!(out, "  {test}{result}</testcase>");
    }
    out + "</testsuite>\n"
}

#[test]
fn characters_that_xml_forbids_are_escaped() {
    assert_eq!(escaped("\0\u{fffd}\u{fffe}\u{ffff}"), "\\u0000\u{fffd}\\ufffe\\uffff");
}
