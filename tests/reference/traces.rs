//! The format of traces: its example, its rules, and the report.

use crate::fields::Fields;
use crate::page::{Page, code};
use crate::{HARNESS, assert_same, output, quorate};
use serde_json::Value;
use std::fs;

const PAGE: Page = Page(include_str!("../../src/guide/reference_traces.md"));
const REPORTS: Page = Page(include_str!("../../src/guide/reference_reports.md"));

const VOTE: &str = r#"{"server":"b","event":"send","type":"vote","term":1,"to":"a"}"#;
const SYNC: &str = r#"{"server":"a","event":"sync"}"#;

/// Returns the lines of the example that pass a test of their number and text.
fn example(is_kept: impl Fn(usize, &str) -> bool) -> String {
    let lines = (1..).zip(PAGE.blocks("json")[0].split_inclusive('\n'));
    lines.filter(|(number, line)| is_kept(*number, line)).map(|(_, line)| line).collect()
}

#[test]
fn the_example_holds_and_fails_as_shown() {
    let directory = HARNESS.directory("traces");
    let write = |file: &str, text: &[u8]| fs::write(directory.join(file), text).expect("written");
    let whole = example(|_, _| true);
    let wide = format!("\u{feff}{}", whole.replace('\n', "\r\n"));
    let wide: Vec<u8> = wide.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for saved in [whole.as_bytes(), whole.replace('\n', "\r").as_bytes(), &wide] {
        write("run.ndjson", saved);
        let report = output(&directory, "audit --trace run.ndjson", 0);
        assert!(report.starts_with("HOLDS: 13 events of 3 servers"), "{report}");
    }
    write("mine.tla", br"Mine == \A i \in Server : commitIndex[i] = 0");
    let report = output(&directory, "audit --trace run.ndjson --invariant mine.tla", 1);
    assert!(report.starts_with("VIOLATED Mine: the formula is false for i = server a"), "{report}");
    assert!(report.contains("commitIndex[i] = 0\n  at         run.ndjson:12\n"), "{report}");
    write("run.ndjson", &wide[..wide.len() - 9]);
    assert!(output(&directory, "audit --trace run.ndjson", 2).starts_with("INCOMPLETE"));

    write("run.ndjson", example(|number, _| number != 10).as_bytes());
    let report = output(&directory, "audit --trace run.ndjson --html run.html", 1);
    assert!(report.starts_with(PAGE.blocks("text")[0]), "{report}");
    assert!(report.contains("  harm       none is visible in this run"), "{report}");
    let page = fs::read_to_string(directory.join("run.html")).expect("a page");
    assert!(page.contains(r#""violated":[["AckIsDurable","server b acknowledges index 1"#));

    let early = example(|number, _| number != 10);
    write("run.ndjson", early.replace(r#""b""#, r#""b\nx""#).as_bytes());
    let report = output(&directory, "audit --trace run.ndjson", 1);
    assert!(report.contains(r"b\nx") && !report.contains("\nx"), "{report}");

    write("run.ndjson", whole.replace("\"leader\"", "\"master\"").as_bytes());
    let refused = quorate(&directory, "audit --trace run.ndjson");
    let error = String::from_utf8_lossy(&refused.stderr);
    assert!(
        error.starts_with("quorate: run.ndjson:7: role: \"master\"; expected one of"),
        "{error}"
    );
    assert_eq!(refused.status.code(), Some(65));
    output(&directory, "audit --trace absent.ndjson", 66);

    let error = quorate(&directory, "audit run.ndjson").stderr;
    let error = String::from_utf8_lossy(&error);
    assert!(error.ends_with("try quorate audit --trace run.ndjson\n"), "{error}");
}

#[test]
fn rules_have_their_meanings() {
    let rows = PAGE.rows("rule").into_iter();
    let documented = rows.map(|row| format!("{} {}", code(&row[0])[0], row[1]));
    let own = quorate_trace::rules().filter(|(name, _)| !name.contains('.'));
    assert_same("rules", documented, own.map(|(name, meaning)| format!("{name} {meaning}")));
}

#[test]
fn reports_have_their_fields() {
    let directory = HARNESS.directory("trace_reports");
    let write = |file: &str, text: String| fs::write(directory.join(file), text).expect("written");
    write("early", example(|number, _| number != 10));
    write("a", example(|_, line| !line.starts_with(r#"{"server":"b""#)));
    write("b", example(|number, line| number < 10 && !line.starts_with(r#"{"server":"a""#)));
    let report = |files: &str, code| -> Value {
        let text = output(&directory, &format!("audit --format json --trace {files}"), code);
        serde_json::from_str(&text).expect("JSON")
    };
    write("whole", example(|_, _| true));
    write(
        "vacuous.tla",
        r"Mine == \A i \in Server : currentTerm[i] > 1 => state[i] = Leader".into(),
    );
    // Server b votes before the candidate has synced, and then stores another entry than the leader.
    let overlapping = example(|number, _| number != 3).replace(VOTE, &format!("{VOTE}\n{SYNC}"));
    let copy = r#""follower","commit":0,"keep":0,"entries":[{"term":1,"value":"x=1"#;
    write("other", overlapping.replace(copy, &copy.replace("x=1", "x=2")));
    write("harm", example(|_, _| true).replace(r#""entry":{"term":1"#, r#""entry":{"term":2"#));
    let samples = [
        report("early", 1),
        report("a b", 2),
        report("whole --invariant vacuous.tla", 0),
        report("other", 1),
        report("harm", 1),
    ];
    assert_eq!(samples[3]["deviations"][0]["line"], 4);
    assert_eq!(samples[3]["violation"]["state_line"], 9);
    assert_eq!(samples[4]["harm"]["line"], 13);
    assert_eq!(
        (&samples[1]["waiting"][0]["file"], &samples[1]["waiting"][0]["line"]),
        (&"a".into(), &6.into())
    );
    Fields::of(REPORTS, "Audit of a trace").assert_describes(&samples);
}
