//! The report of a stale read says whether a client saw the harm.

use crate::session::Session;

const UNSEEN: &str = "clients In this run, no client had seen the missing entries when the read \
    was sent. That does not make the protocol safe: short runs of broken protocols often end like \
    this, and a longer run may still show harm.";

/// Lets n2 commit r2 after a restart, so that the client gets no answer.
const UNANSWERED_WRITE: &str = "propose n2 r2; sync n2 1; crash n2 keep=0; settle {n2,n3}; \
    elect n2 {n3}; settle {n2,n3}";

/// Returns the report, on one line, of a run in which the deposed leader n1 answers a read, because
/// n3 loses its disk. `actions` run while n2 leads, and send that read.
fn report(name: &'static str, actions: &str) -> String {
    let script = format!(
        "scenario version=1; setting servers=3 network=faulty; \
         elect n1 {{n2}}; propose n1 r1; settle {{n1,n2}}; elect n2 {{n3}}; settle {{n2,n3}}; \
         {actions}; wipe n3; settle {{n1,n3}}; expect violated ReadNeverStale; end\n"
    );
    let mut session = Session::new(name);
    session.write("run.txt", script.replace("; ", "\n"));
    let run = session.run("replay run.txt");
    assert_eq!(run.code, Some(1), "{}", run.stderr);
    assert!(run.stdout.contains("VIOLATED ReadNeverStale"), "{}", run.stdout);
    Vec::from_iter(run.stdout.split_whitespace()).join(" ")
}

#[test]
fn missing_an_acknowledged_write_is_harm() {
    let text = report("stale after write", "propose n2 r2; settle {n2,n3}; read n1 r3");
    let seen = "clients A client saw the harm: read r3 missed the write at index 4, which the \
        answer to r2 had shown before r3 was sent. This run is not linearizable.";
    assert!(text.contains(seen), "{text}");
}

#[test]
fn missing_what_another_read_saw_in_a_snapshot_is_harm() {
    let reads = "compact n2 5; read n2 r3; settle {n2,n3}; read n1 r4";
    let text = report("stale after read", &format!("{UNANSWERED_WRITE}; {reads}"));
    assert!(text.contains("read r4 missed the write at index 4, which the answer to r3"), "{text}");
}

#[test]
fn no_client_sees_an_unanswered_write() {
    let text = report("stale unanswered", &format!("{UNANSWERED_WRITE}; read n1 r3"));
    assert!(text.contains(UNSEEN), "{text}");
}

#[test]
fn no_client_sees_a_no_op() {
    let text = report("stale no-op", "read n2 r2; settle {n2,n3}; read n1 r3");
    assert!(text.contains(UNSEEN), "{text}");
}

#[test]
fn missing_a_concurrent_write_is_no_harm() {
    let text = report("stale concurrent", "propose n2 r2; read n1 r3; settle {n2,n3}");
    assert!(text.contains(UNSEEN), "{text}");
}
