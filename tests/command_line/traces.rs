//! The fields of a configuration in a trace.

use crate::session::{Run, Session};

/// Server a wins with the vote of b, declares a configuration twice, and commits alone.
const TRACE: &str = r#"{"format":"raft-trace","version":2,"changes":"apply","voters":["a","b"]}
{"server":"a","event":"state","term":1,"vote":"a","role":"candidate","commit":0}
{"server":"a","event":"sync"}
{"server":"b","event":"state","term":1,"vote":"a","role":"follower","commit":0}
{"server":"b","event":"sync"}
{"server":"a","event":"state","term":1,"vote":"a","role":"leader","commit":0,"keep":0,"entries":[{"term":1}]}
{"server":"a","event":"sync"}
{"server":"a","event":"state","term":1,"vote":"a","role":"leader","commit":0,"configuration":{"voters":["a"],FIELDS}}
{"server":"a","event":"state","term":1,"vote":"a","role":"leader","commit":1,"configuration":{"voters":["a"],FIELDS}}
{"event":"end"}
"#;

fn audit(session: &mut Session, fields: &str) -> Run {
    session.write("trace", TRACE.replace("FIELDS", fields));
    session.run("audit --trace trace")
}

#[test]
fn the_outgoing_voters_have_three_names() {
    let mut session = Session::new("traces_outgoing");
    for name in ["outgoing", "voters_outgoing", "votersOutgoing"] {
        let run = audit(&mut session, &format!(r#""{name}":["a","b"]"#));
        assert!(run.stdout.starts_with("VIOLATED DeclaredQuorum"), "{name}: {}", run.stdout);
        assert_eq!(run.stderr, "");
    }
    assert_eq!(audit(&mut session, r#""outgoing":[],"voters_outgoing":["b"]"#).code, Some(1));
    audit(&mut session, r#""outgoing":["a"],"voters_outgoing":["b"]"#).must_fail(65);
}

#[test]
fn each_unknown_field_gets_one_warning() {
    let run = audit(&mut Session::new("traces_unknown"), r#""old":["b"],"auto_leave":true"#);
    let fields = Vec::from_iter(run.stderr.lines().map(|line| line.split('"').nth(1)));
    assert_eq!((run.code, fields), (Some(0), vec![Some("auto_leave"), Some("old")]));
}
