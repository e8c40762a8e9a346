//! The memory of real servers: the quota, the budget, and their warnings.

use crate::harness::{HARNESS, run};
use crate::observe::{metrics, readiness};
use quorate_kv::resp::Value;
use quorate_server_support::Cluster;
use quorate_support::{piped, wait_until};
use std::io::Write;
use std::path::Path;
use std::process::Command;

/// Returns the command for a server whose data segment has a limit.
pub(crate) fn limited<const MEBIBYTES: u64>(program: &Path) -> Command {
    let mut shell = piped("sh".as_ref());
    let script = format!("ulimit -c 0 && ulimit -d {} && exec \"$0\" \"$@\"", MEBIBYTES << 10);
    shell.args(["-c", &script]).arg(program);
    shell
}

/// Checks that a pipeline gets all of its large replies in order, although they exceed any allowance.
pub(crate) fn large_replies_arrive(cluster: &Cluster, index: usize) {
    let (mut client, again) = (cluster.connect(index), ["TRYAGAIN", "INDOUBT"]);
    let value = |number: usize| number.to_string().repeat(200_000);
    client.request_until_done(&["SET", "large", &value(0)], &again);
    let reads = "GET large\r\n".repeat(40) + &"GETEX large PERSIST\r\n".repeat(40);
    let pipeline = reads + "GETSET large 1\r\nGETSET large 2\r\nGET large\r\n";
    client.stream.write_all(pipeline.as_bytes()).expect("the server reads");
    for expected in std::iter::repeat_n(value(0), 81).chain(["1".into(), "2".into()]) {
        assert!(client.receive().expect("a reply") == Value::bulk(expected));
    }
}

/// Returns the last limit of kept replies in the log of a stopped server, in bytes.
pub(crate) fn reply_limit(cluster: &Cluster, index: usize) -> Option<u64> {
    let (code, entries, _) = run(&["log", &cluster.data(index).to_string_lossy()]);
    assert_eq!(code, Some(0));
    let (_, rest) = entries.rsplit_once("limit of kept replies: ")?;
    let (bytes, _) = rest.split_once(" bytes").expect("a unit");
    Some(bytes.parse().expect("a number"))
}

/// Writes 500 kB. Returns `false` if the store is full.
fn fits(cluster: &Cluster, key: usize) -> bool {
    let (key, value) = (key.to_string(), "v".repeat(500_000));
    match cluster.connect(0).request(&["SET", &key, &value]).expect("a reply") {
        Value::Error(error) if error.starts_with("OOM command not allowed") => false,
        reply => {
            assert_eq!(reply, Value::OK);
            true
        }
    }
}

#[test]
fn a_store_above_its_quota_opens() {
    let mut cluster = HARNESS.prepare("quota", 1, &[]);
    cluster.start_server(0, &["--init", "--max-memory", "0"]);
    cluster.leader();
    assert!((0..4).all(|key| fits(&cluster, key)));
    cluster.stop(0);
    cluster.start_server(0, &["--max-memory", "1M"]);
    cluster.wait_for_line(0, "writes that grow it get OOM");
    assert!(fits(&cluster, 0) && !fits(&cluster, 4));
    let setting = cluster.connect(0).request(&["CONFIG", "GET", "maxmemory"]).expect("a reply");
    assert_eq!(setting, Value::Array(vec![Value::bulk("maxmemory"), Value::bulk("1048576")]));
}

#[test]
fn followers_warn_too() {
    let mut cluster = HARNESS.prepare("quota_warnings", 3, &[]);
    (0..3).for_each(|server| cluster.start_server(server, &["--init", "--max-memory", "1M"]));
    cluster.leader();
    assert!((0..2).all(|key| fits(&cluster, key)));
    let warns = |server| cluster.lines(server).contains("the store has reached 95 %");
    wait_until("all servers warn", || (0..3).all(warns));
}

#[test]
fn a_transaction_of_100_000_commands_fits_the_default_budget_and_a_small_quota() {
    let mut cluster = HARNESS.prepare("long_transaction", 1, &[]);
    cluster.start_server(0, &["--init", "--max-memory", "1M"]);
    cluster.leader();
    let mut client = cluster.connect(0);
    client.request(&["SET", "n", "0"]).expect("a reply");
    let pipeline = format!("MULTI\r\n{}EXEC\r\n", "INCR n\r\n".repeat(100_000));
    client.stream.write_all(pipeline.as_bytes()).expect("the server reads");
    let reply = (0..100_002).fold(Value::Null, |_, _| client.receive().expect("a reply"));
    let Value::Array(counts) = reply else { panic!("{reply:?}") };
    assert_eq!(counts.last(), Some(&Value::Integer(100_000)));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs a limit of the data segment")]
fn by_default_a_limited_server_warns_and_then_refuses() {
    let mut cluster = HARNESS.prepare("automatic_quota", 1, &[]);
    cluster.launcher = limited::<128>;
    cluster.start_all();
    cluster.wait_for_line(0, "the memory limit is too low for the worst case");
    let metric = |name: &str, suffix: &str| metrics(cluster.http_port(0)).value(name, suffix, &[]);
    wait_until("there is a quota", || metric("quorate_store_limit_bytes", "") > 0.0);
    let keys = (metric("quorate_store_limit_bytes", "") / 500_000.0) as usize;
    assert!((40..110).contains(&keys), "{keys}");
    assert!((0..keys - 1).all(|key| fits(&cluster, key)));
    cluster.wait_for_line(0, "writes that grow it get OOM");
    assert!(!(keys - 1..=keys).all(|key| fits(&cluster, key)));
    assert!(metric("quorate_quota_refusals", "_total") > 0.0);
    cluster.connect(0).request(&["DEL", "0", "1"]).expect("a reply");
    assert!(fits(&cluster, keys));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs a limit of the data segment")]
fn the_log_has_the_limit_of_kept_replies() {
    let mut cluster = HARNESS.prepare("reply_budget", 3, &[]);
    cluster.launcher = limited::<1024>;
    cluster.start_all();
    (0..3).for_each(|server| large_replies_arrive(&cluster, server));
    (0..3).for_each(|server| cluster.stop(server));
    // The share has 6 MiB, and carried reads get a quarter more.
    assert_eq!(reply_limit(&cluster, 0), Some((6 << 20) / 4 * 5));
    assert!(!cluster.lines(0).contains("limit is too low"));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs a limit of the data segment")]
fn a_failing_snapshot_is_a_problem_and_a_full_log_refuses_writes() {
    // A full log refuses a write after half of the request timeout.
    let options = ["--max-memory", "1M", "--request-timeout", "3s"];
    let mut cluster = HARNESS.prepare("failing_snapshots", 1, &options);
    cluster.launcher = limited::<128>;
    cluster.start_all();
    let obstacle = cluster.data(0).join("snapshot-0-1.snap");
    std::fs::create_dir(&obstacle).expect("a new name");
    let (mut client, value) = (cluster.connect(0), "v".repeat(500_000));
    let mut replies = (0..100).map(|_| client.request(&["SET", "k", &value]).expect("a reply"));
    let refusal = replies.find(|reply| *reply != Value::OK);
    assert!(
        matches!(&refusal, Some(Value::Error(why)) if why.starts_with("TRYAGAIN")),
        "{refusal:?}"
    );
    let problems = || metrics(cluster.http_port(0)).value("quorate_problems", "", &[]);
    assert_eq!((problems(), readiness(&cluster, 0).0), (1.0, 200));
    assert_eq!(client.request(&["STRLEN", "k"]).expect("a reply"), Value::Integer(500_000));
    std::fs::remove_dir(&obstacle).expect("it was created");
    assert_eq!(client.request_until_done(&["SET", "k", "1"], &["TRYAGAIN"]), Value::OK);
    wait_until("the problem has ended", || problems() == 0.0);
}
