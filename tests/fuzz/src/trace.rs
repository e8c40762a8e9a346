//! Fuzzes the check of traces.

use quorate_trace::{Options, Report, Source, audit};

/// Checks bytes as one file, and as several with form feeds between them.
///
/// # Panics
/// If an error has no line, the order of the files decides whether they hold, or cutting a trace
/// that holds leads to anything but an incomplete one.
pub fn trace(bytes: &[u8]) {
    let mut files: Vec<&[u8]> = bytes.split(|byte| *byte == b'\x0c').collect();
    let holds = |files: &[&[u8]]| check(files).is_some_and(|report| report.holds());
    let whole_holds = holds(&files);
    files.reverse();
    assert_eq!(holds(&files), whole_holds);
    if whole_holds {
        let end = files[0].iter().rposition(|byte| *byte == b'}').expect("an end mark");
        files[0] = &files[0][..end / 2];
        let report = check(&files).expect("a cut is no error");
        assert!(report.violation.is_none() && !report.holds(), "{report:?}");
    }
}

fn check(files: &[&[u8]]) -> Option<Report> {
    let mut options = Options::default();
    options.has_frames = true;
    let result = audit(files.iter().map(|file| Source::new("file", *file)).collect(), options);
    result.inspect_err(|error| assert!(error.message.starts_with("file:"), "{error}")).ok()
}

/// Returns the example of the manual: whole, with other events, and as a file for each server.
pub(crate) fn seeds() -> Vec<Vec<u8>> {
    let page = include_str!("../../../src/guide/reference_traces.md");
    let lines = page.split_inclusive('\n').filter(|line| line.starts_with('{'));
    let whole: String = lines.clone().collect();
    let without = |other: &str| lines.clone().filter(|line| !line.starts_with(other)).collect();
    let [a, b]: [String; 2] = [r#"{"server":"b""#, r#"{"server":"a""#].map(without);
    let restart = r#""restart","term":1,"vote":"a","role":"follower","commit":0,"#;
    let snapshot = format!(r#"{restart}"snapshot":{{"index":1,"term":1}}"#);
    let joint = r#""configuration":{"voters":["a","b","d"],"outgoing":["a","b","c"]}"#;
    let changing = |changes: &str, fields: String| {
        let header = format!(r#""version":2,"changes":"{changes}""#);
        whole
            .replace(r#""version":1"#, &header)
            .replace(r#""commit":1"#, &format!(r#""commit":1,{fields}"#))
    };
    let seeds = [
        changing("append", format!(r#""keep":1,"entries":[{{"term":1,{joint}}}]"#)),
        changing("apply", joint.into()).replace(restart, &format!("{restart}{joint},")),
        format!("{a}\x0c{b}").replace(r#","c""#, ""),
        whole
            .replace(r#""state","#, r#""state","seq":1,"#)
            .replace(r#""sync""#, r#""sync","seq":1"#),
        whole.replace(&format!(r#"{restart}"keep":0"#), &snapshot),
        whole.replace(r#","b","c"]"#, r#"],"learners":["b"],"entries":[{"term":0}]"#),
        whole,
    ];
    seeds.map(String::into_bytes).into()
}
