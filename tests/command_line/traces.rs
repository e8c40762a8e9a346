//! The fields of a configuration in a trace, and the memory for its lines.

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
fn an_unknown_field_prevents_a_verdict_unless_it_is_blank() {
    let mut session = Session::new("traces_unknown");
    for content in [r#"["b"]"#, r#"{"b":1}"#, r#""b""#, "0", "true"] {
        let run = audit(&mut session, &format!(r#""old":{content}"#));
        assert_eq!(run.code, Some(2), "{content}: {}", run.stdout);
        assert!(run.stdout.contains(r#"unknown field "old""#), "{}", run.stdout);
    }
    for fields in [
        r#""a":[],"b":{},"c":"","d":null,"e":false"#,
        r#""auto_leave":true,"learners_next":["b"]"#,
        r#""autoLeave":true,"learnersNext":["b"]"#,
    ] {
        let run = audit(&mut session, fields);
        assert_eq!((run.code, run.stderr.as_str()), (Some(0), ""), "{fields}");
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs ulimit -d")]
fn a_line_that_exceeds_the_memory_prevents_a_verdict() {
    let session = Session::new("traces_memory");
    for entries in [
        r#"{"term":1},"#.repeat(1_000_000),
        format!(r#"{{"term":1,"value":[{}0]}},"#, "0,".repeat(4_000_000)),
        format!(r#"{{"term":1,"value":[{}0]}},"#, r#"{"a":0},"#.repeat(300_000)),
    ] {
        let trace = TRACE.replace(",FIELDS", "");
        session
            .write("trace", trace.replace(r#""entries":["#, &format!(r#""entries":[{entries}"#)));
        let run = session.run_under("-d 102400", "audit --trace trace");
        assert_eq!(run.code, Some(2), "{}", run.stderr);
        assert!(run.stdout.contains("trace:6: this line needs about"), "{}", run.stdout);
    }
}
