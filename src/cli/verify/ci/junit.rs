//! Renders the results of `quorate ci` as JUnit XML. Checks that are incomplete or were not run
//! count as skipped tests.

use crate::cli::shell::escape;
use crate::cli::verify::ci::outcome::{Kind, Outcome};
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
pub(crate) fn xml(outcomes: &[Outcome]) -> String {
    let failures = outcomes.iter().filter(|outcome| outcome.kind == Kind::Failed).count();
    let passed = outcomes.iter().filter(|outcome| outcome.kind == Kind::Passed).count();
    let (tests, skipped) = (outcomes.len(), outcomes.len() - failures - passed);
    let mut out = format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n\
         <testsuite name=\"quorate\" tests=\"{tests}\" failures=\"{failures}\" skipped=\"{skipped}\">\n"
    );
    for Outcome { name, kind, verdict, elapsed, details, .. } in outcomes {
        let (details, time) = (escaped(details), elapsed.as_secs_f64());
        let result = match kind {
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
