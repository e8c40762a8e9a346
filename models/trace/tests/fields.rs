//! Checks that the audit compares the configurations, the floats and the clusters that it reads.

use super::{HEADER, check, expanded, file, verdict};

const APPEND: &str =
    r#"{"format":"raft-trace","version":2,"changes":"append","voters":["a","b","c"]}"#;

/// Server d is added at index 3, which is committed.
const ADDED: &str = "COMMITTED; a leader 1 a 2 2 1=abcd; a sync; b follower 1 a 2 2 1=abcd; \
                     b sync; d follower 1 - 2 0 1x 1y 1=abcd; d sync; a leader 1 a 3";

/// Returns a trace in which c installs a snapshot up to an index, with this `configuration`.
fn installing(index: u64, configuration: &str) -> String {
    let script = expanded(&format!("{ADDED}; c follower 1 - {index} {index}@1; c sync"));
    let field = format!(r#""snapshot":{{"configuration":{configuration},"#);
    file(APPEND, &script, None).replace(r#""snapshot":{"#, &field)
}

/// Returns a header with further fields.
fn with(header: &str, fields: &str) -> String {
    header.replacen('{', &format!("{{{fields},"), 1)
}

#[test]
fn a_snapshot_has_the_voters_at_its_index() {
    let [old, new] = [r#"{"voters":["c","b","a"]}"#, r#"{"voters":["d","c","b","a"]}"#];
    for (index, configuration, expected) in [
        (3, new, "holds"),
        (2, old, "holds"),
        (3, "null", "holds"),
        (3, r#"{"voters":["a","b","c","d"],"learners":[],"auto_leave":false}"#, "holds"),
        (3, old, "SnapshotIsChosen"),
        (2, new, "SnapshotIsChosen"),
        (2, r#"{"voters":["a","b","x"]}"#, "SnapshotIsChosen"),
        (3, r#"{"voters":[]}"#, "SnapshotIsChosen"),
        (3, r#"{"voters":["a","b","c","d"],"outgoing":["a","b","c"]}"#, "SnapshotIsChosen"),
        (2, r#"{"voters":["a","b","c"],"index":2}"#, "holds"),
        (2, r#"["a","b","c"]"#, "holds"),
        (3, r#"["a","b","c"]"#, "SnapshotIsChosen"),
        (3, "{}", "SnapshotIsChosen"),
    ] {
        let found = verdict(&[installing(index, configuration)]);
        assert!(found.starts_with(expected), "{index} {configuration}: {found}");
    }
    assert!(check(&[installing(3, "7")]).is_err());
}

#[test]
fn the_configuration_of_a_header_has_its_voters() {
    let script = expanded("ELECTED");
    let same = r#""configuration":{"voters":["c","b","a"]}"#;
    let with_learner = with(APPEND, &same.replace("]}", r#"],"learners":["d"]}"#));
    let files = [(&*with_learner, "a"), (APPEND, "b"), (APPEND, "c")];
    assert_eq!(verdict(&files.map(|(header, name)| file(header, &script, Some(name)))), "holds");

    let other = r#""configuration":{"voters":["a","b"]}"#;
    for header in [APPEND.to_owned(), APPEND.replace("append", "apply")] {
        assert_eq!(verdict(&[file(&with(&header, same), &script, None)]), "holds");
        assert!(check(&[file(&with(&header, other), &script, None)]).is_err());
    }

    let repeated = |fields| file(&format!("{HEADER}\n{}", with(HEADER, fields)), &script, None);
    assert_eq!(verdict(&[repeated(same)]), "holds");
    assert!(verdict(&[repeated(other)]).starts_with("incomplete: a configuration"));
}

#[test]
fn floats_are_compared_exactly() {
    let text = file(HEADER, &expanded("ELECTED; b follower 1 a 0 0 1x 1q; b sync"), None);
    for (own, copy, is_same) in [
        ("92.27597863869464", "92.27597863869465", false),
        ("[92.27597863869464]", "[92.27597863869465]", false),
        ("92.27597863869464", "9227.5978638694640e-2", true),
        ("0.1", "0.10000000000000001", true),
    ] {
        let found = verdict(&[text.replace(r#""y""#, own).replace(r#""q""#, copy)]);
        assert_eq!(found == "holds", is_same, "{own} {copy}: {found}");
    }
}

#[test]
fn all_headers_that_name_a_cluster_name_the_same() {
    let script = expanded("ELECTED");
    let header = |cluster: &str| with(HEADER, &format!(r#""cluster":{cluster}"#));
    for (clusters, is_one) in [
        (["11", r#""11""#, "null"], true),
        (["null", "null", "22"], true),
        (["11", "11", "22"], false),
        (["-1", "-1", "-2"], false),
        (["null", "11", "22"], false),
    ] {
        let headers = clusters.map(header);
        let servers = headers.iter().zip(["a", "b", "c"]);
        let files = Vec::from_iter(servers.map(|(header, name)| file(header, &script, Some(name))));
        let restarted = vec![file(&headers.join("\n"), &script, None)];

        for files in [files, restarted] {
            match check(&files) {
                Ok(report) => assert!(is_one && report.holds(), "{clusters:?}"),
                Err(error) => {
                    assert!(!is_one && error.message.contains("cluster: "), "{clusters:?}")
                }
            }
        }
    }
}
