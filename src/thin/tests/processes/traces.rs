//! A start continues a trace, however that has ended.

use crate::cluster::Cluster;
use std::fs;

const END: &str = "{\"event\":\"end\"}\n";

#[test]
fn start_removes_end_marks_and_torn_lines_in_any_order() {
    let mut cluster = Cluster::running("trace ends", 1);
    cluster.execute("set k v");
    cluster.kill(0);
    let trace = fs::read_to_string(cluster.trace(0)).unwrap();
    let complete = &trace[..=trace.rfind('\n').unwrap()];

    let torn = r#"{"server":1,"ev"#;
    // A start writes the whole log in one line, so a torn line can be long.
    let long = torn.to_owned() + &"x".repeat(200_000);
    let ends: [&[&str]; 6] =
        [&[], &[END, END], &[torn], &[torn, END], &[END, torn, END, END], &[&long, END]];
    for (number, end) in ends.into_iter().enumerate() {
        fs::write(cluster.trace(0), complete.to_owned() + &end.concat()).unwrap();
        cluster.start(0);
        cluster.connect(0);
        cluster.kill(0);

        let continued = fs::read_to_string(cluster.trace(0)).unwrap();
        let added = continued.strip_prefix(complete).expect("the old lines stay");
        assert!(added.starts_with(r#"{"format":"raft-trace""#), "case {number}");
    }
}
