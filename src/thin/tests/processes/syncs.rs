//! Checks with strace that a server syncs its file in time.
//!
//! No other test can notice a missing sync, because the page cache survives `kill -9`.

use crate::PROGRAM;
use crate::cluster::{Cluster, Connection};
use quorate_support::wait_for;
use std::fs;
use std::process::Command;

/// Starts the only server under strace, which lists each successful call when it returns.
fn start_traced(cluster: &mut Cluster, options: &[&str]) {
    let mut strace = Command::new("strace");
    // With `-D`, the child of this process is the server, and strace ends with it.
    strace.args(["-D", "-f", "-y", "-z", "-s", "4096", "-o"]).arg(cluster.folder.join("calls"));
    strace.args(options).arg(PROGRAM);
    cluster.start_with(0, strace);
}

/// Returns the traced calls, once they contain this text.
fn calls_with(cluster: &Cluster, text: &str) -> Vec<String> {
    wait_for(|| {
        let calls = fs::read_to_string(cluster.folder.join("calls")).unwrap_or_default();
        if !calls.contains(text) {
            return Err(format!("no call contains {text}:\n{calls}"));
        }
        Ok(calls.lines().map(String::from).collect())
    })
}

/// Returns the position of the first call that contains all these texts.
#[track_caller]
fn position(calls: &[String], texts: &[&str]) -> usize {
    let found = calls.iter().position(|call| texts.iter().all(|text| call.contains(text)));
    found.unwrap_or_else(|| panic!("no call contains {texts:?}:\n{}", calls.join("\n")))
}

#[test]
#[ignore = "needs strace; run cargo xtask test thin"]
fn persist_syncs_a_write_before_its_answer() {
    let mut cluster = Cluster::init("persist", 1);
    start_traced(&mut cluster, &["-e", "trace=write,sendto,fsync,fdatasync"]);
    cluster.execute("set k acknowledged");

    let answer = r#""ok\n""#;
    let calls = calls_with(&cluster, answer);
    let before_answer = &calls[..position(&calls, &[answer])];
    let write = position(before_answer, &["write(", "n1.log>", "acknowledged"]);
    position(&before_answer[write..], &["sync(", "n1.log>"]);

    // The server leads, and appends its no-op, only when its own vote is durable.
    let vote = position(&calls, &["write(", "n1.log>", "voted_for"]);
    let no_op = position(&calls, &["write(", "n1.log>", "NoOp"]);
    position(&calls[vote..no_op], &["sync(", "n1.log>"]);
}

#[test]
#[ignore = "needs strace; run cargo xtask test thin"]
fn recover_rewrites_and_syncs_the_file_before_it_listens() {
    let mut cluster = Cluster::running("recover", 1);
    cluster.execute("set k recovered");
    cluster.kill(0);
    start_traced(&mut cluster, &["-e", "trace=write,ftruncate,fsync,fdatasync,listen"]);

    let calls = calls_with(&cluster, "listen(");
    let recovery = &calls[..position(&calls, &["listen("])];
    let write = position(recovery, &["write(", "n1.log>", "recovered"]);
    let truncation = position(recovery, &["ftruncate(", "n1.log>"]);
    position(&recovery[write.max(truncation)..], &["sync(", "n1.log>"]);
    position(recovery, &["sync(", "/recover files>"]);
}

#[test]
#[ignore = "needs strace; run cargo xtask test thin"]
fn failed_sync_stops_the_server_and_loses_no_acknowledged_write() {
    let mut cluster = Cluster::init("failed sync", 1);
    // The first two syncs are those of the vote and of the no-op.
    start_traced(&mut cluster, &["-e", "trace=fdatasync", "--inject=fdatasync:error=EIO:when=9"]);

    let mut acknowledged = Vec::new();
    let mut key = 0;
    let status = wait_for(|| {
        key += 1;
        let connection = Connection::open(cluster.ports[0].clients);
        let answer = connection.and_then(|mut open| open.ask(&format!("set {key} v")));
        if answer.is_ok_and(|answer| answer == "ok") {
            acknowledged.push(key);
        }
        cluster.process(0).0.try_wait().unwrap().ok_or("the server is still running".into())
    });
    assert_eq!(status.code(), Some(1));
    assert!((1..=6).contains(&acknowledged.len()), "{acknowledged:?}");
    let errors = cluster.log(0);
    assert!(errors.contains("n1.log: Input/output error"), "{errors}");

    cluster.start(0);
    for key in acknowledged {
        assert_eq!(cluster.execute(&format!("get {key}")).answer, "value v");
    }
}
