//! The results of a list of checks, which `quorate gate` and `quorate ci` report in the same forms:
//! a table, JUnit XML, GitHub's annotations, and a page with the counterexample.

pub(crate) mod github;
mod junit;
mod page;
pub(crate) mod row;
pub(crate) mod table;

use crate::cli::shell::exit::Failure;
use crate::cli::shell::files::Files;
use crate::cli::shell::output_file::write;
use crate::cli::shell::terminal::{print, print_unwrapped};
use crate::cli::shell::text::{shown, use_fixed_width};
use quorate_specification::custom::Properties;
use row::{Kind, Row};
use std::path::PathBuf;

// The options that name the files with the results.
#[derive(clap::Args)]
pub(crate) struct ResultFiles {
    /// Write the results as JUnit XML
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Save the first counterexample as an HTML page
    #[arg(long, value_name = "FILE", default_value = "counterexample.html")]
    html: PathBuf,
}

impl ResultFiles {
    /// Returns the files that the command writes.
    pub(crate) fn files(&self) -> Files {
        Files::default().writes("--html", Some(&self.html)).writes("--junit", self.junit.as_deref())
    }

    /// Keeps the width of the terminal out of the files. This must precede the first row.
    pub(crate) fn prepare(&self) {
        if self.junit.is_some() {
            use_fixed_width();
        }
    }

    /// Writes the JUnit file, and the page of the first violation.
    pub(crate) fn save(&self, rows: &[Row], custom: &Properties) -> Result<(), Failure> {
        if let Some(file) = &self.junit {
            write(file, &junit::xml(rows))?;
        }
        if let Some(violated) = rows.iter().find(|row| row.property().is_some()) {
            write(&self.html, &page::html(violated, custom))?;
            print(&format!("the counterexample is in {}\n", shown(&self.html)))?;
        }
        Ok(())
    }
}

/// Prints what the table has no room for, such as a counterexample.
pub(crate) fn print_details(row: &Row) -> Result<(), Failure> {
    print(&format!("{}:\n{}", row.name, row.details))?;
    if row.script.is_empty() {
        print(&row.steps)
    } else {
        // A scenario must keep its lines, so that it can be copied and replayed.
        print_unwrapped(&row.steps)
    }
}

/// Returns the numbers of rows of each kind.
pub(crate) fn summary(rows: &[Row]) -> String {
    let count = |kind| rows.iter().filter(|row| row.kind() == kind).count();
    let kinds = [
        (count(Kind::Passed), "passed"),
        (count(Kind::Failed), "failed"),
        (count(Kind::Incomplete), "incomplete"),
        (count(Kind::NotRun), "not run"),
    ];
    let kinds = kinds.iter().filter(|(count, _)| *count > 0);
    kinds.map(|(count, kind)| format!("{count} {kind}")).collect::<Vec<String>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::row::{Row, Status};
    use super::{Properties, github, junit, page, summary};
    use quorate_gate::NotRun;

    fn row(name: &str, status: Status) -> Row {
        Row::new(name, status, format!("{} <{name}>\nsecond line", status.verdict()))
    }

    fn violated() -> Row {
        row("smoke", Status::Violated("VoteOnce"))
    }

    fn rows() -> Vec<Row> {
        vec![
            row("small", Status::Passed("EXHAUSTED")),
            violated(),
            row("deep", Status::Undecided),
            row("five", Status::NotRun(NotRun::Budget)),
        ]
    }

    #[test]
    fn every_counterexample_has_a_page() {
        let mut violated = violated();
        let custom = Properties::default();
        let text = page::html(&violated, &custom);
        assert!(text.contains("VIOLATED &lt;smoke&gt;\nsecond line</pre>"), "{text}");
        violated.script = quorate_explorer::NEW_RUN.into();
        assert!(page::html(&violated, &custom).contains("\"frames\":"));
    }

    #[test]
    fn only_passed_checks_count_as_passed() {
        assert_eq!(summary(&rows()), "1 passed, 1 failed, 1 incomplete, 1 not run");
        let xml = junit::xml(&rows());
        assert!(xml.contains(r#"tests="4" failures="1" skipped="2""#), "{xml}");
        assert!(xml.contains("VIOLATED &lt;smoke&gt;\nsecond line</failure>"), "{xml}");
        assert_eq!(xml.matches("<skipped").count(), 2);
    }

    #[test]
    fn details_stay_text() {
        let failed = [Row { details: "a\x1b[2J\r\n::error::b ##[error]\n".into(), ..violated() }];
        let html = page::html(&failed[0], &Properties::default());
        for text in [junit::xml(&failed), github::annotations(&failed), html] {
            assert!(text.contains(r"a\u001b[2J\r"), "{text}");
            assert!(text.contains(r"\u003a:error::b \u0023#[error]"), "{text}");
        }
    }

    #[test]
    fn the_violation_is_the_first_annotation() {
        let mut rows = rows();
        rows.push(row("pair", Status::CountChanged));
        rows.reverse();
        let annotations = github::annotations(&rows);
        let lines: Vec<&str> = annotations.lines().collect();
        assert!(lines[0].contains("VIOLATED") && lines[1].contains("COUNT CHANGED"), "{lines:?}");
    }

    #[test]
    fn annotations_fit_into_one_line() {
        let annotations = github::annotations(&rows());
        let expected = "::error file=models/specification/properties/elections.rs,title=quorate smoke%3A \
                        VIOLATED::VIOLATED <smoke>%0Asecond line\n";
        assert!(annotations.starts_with(expected), "{annotations}");
        assert_eq!(annotations.lines().count(), 3, "{annotations}");
    }
}
