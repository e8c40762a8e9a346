//! The memory quota of real servers: its setting, its default, and its warnings.

use crate::harness::{HARNESS, LONG_REQUESTS};
use crate::observe::metrics;
use quorate_kv::resp::Value;
use quorate_support::{Cluster, piped, wait_until};
use std::io::Write;

/// Writes 500 kB. Returns `false` if the store is full.
fn fits(cluster: &Cluster, key: usize) -> bool {
    let (key, value) = (key.to_string(), "v".repeat(500_000));
    match cluster.connect(0).request_until_done(&["SET", &key, &value], &["TRYAGAIN", "INDOUBT"]) {
        Value::Error(error) if error.starts_with("OOM command not allowed") => false,
        reply => {
            assert_eq!(reply, Value::OK);
            true
        }
    }
}

#[test]
fn an_old_version_only_warns_and_a_store_above_its_quota_opens() {
    let mut cluster = HARNESS.prepare("quota", 1, &LONG_REQUESTS);
    cluster.start_server(0, &["--init", "--max-memory", "1M", "--hold-version"]);
    cluster.leader();
    assert!((0..3).all(|key| fits(&cluster, key)));
    cluster.wait_for_line(0, "no write is refused before cluster version 3");
    cluster.stop(0);
    cluster.start_server(0, &["--max-memory", "0"]);
    cluster.leader();
    assert!(fits(&cluster, 3));
    cluster.stop(0);
    cluster.start_server(0, &["--max-memory", "1M"]);
    cluster.wait_for_line(0, "writes that grow it get OOM");
    assert!(fits(&cluster, 0) && !fits(&cluster, 4));
    let setting = cluster.connect(0).request(&["CONFIG", "GET", "maxmemory"]).expect("a reply");
    assert_eq!(setting, Value::Array(vec![Value::bulk("maxmemory"), Value::bulk("1048576")]));
}

#[test]
fn followers_warn_too() {
    let mut cluster = HARNESS.prepare("quota_warnings", 3, &LONG_REQUESTS);
    (0..3).for_each(|server| cluster.start_server(server, &["--init", "--max-memory", "1M"]));
    cluster.leader();
    assert!((0..2).all(|key| fits(&cluster, key)));
    let warns = |server| cluster.lines(server).contains("the store has reached 95 %");
    wait_until("all servers warn", || (0..3).all(warns));
}

#[test]
fn a_transaction_of_100_000_commands_fits_the_default_budget_and_a_small_quota() {
    let mut cluster = HARNESS.prepare("long_transaction", 1, &LONG_REQUESTS);
    cluster.start_server(0, &["--init", "--max-memory", "1M"]);
    cluster.leader();
    let mut client = cluster.connect(0);
    client.request_until_done(&["SET", "n", "0"], &["TRYAGAIN", "INDOUBT"]);
    let pipeline = format!("MULTI\r\n{}EXEC\r\n", "INCR n\r\n".repeat(100_000));
    client.stream.write_all(pipeline.as_bytes()).expect("the server reads");
    let reply = (0..100_002).fold(Value::Null, |_, _| client.receive().expect("a reply"));
    let Value::Array(counts) = reply else { panic!("{reply:?}") };
    assert_eq!(counts.last(), Some(&Value::Integer(100_000)));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs a limit of the data segment")]
fn by_default_a_limited_server_warns_and_then_refuses() {
    let mut cluster = HARNESS.prepare("automatic_quota", 1, &LONG_REQUESTS);
    cluster.launcher = |program| {
        let mut shell = piped("sh".as_ref());
        shell.args(["-c", "ulimit -d 131072 && exec \"$0\" \"$@\""]).arg(program);
        shell
    };
    cluster.start_all();
    let metric = |name: &str, suffix: &str| metrics(cluster.http_port(0)).value(name, suffix, &[]);
    wait_until("there is a quota", || metric("quorate_store_limit_bytes", "") > 0.0);
    let keys = (metric("quorate_store_limit_bytes", "") / 500_000.0) as usize;
    assert!((40..110).contains(&keys), "{keys}");
    assert!((0..keys - 1).all(|key| fits(&cluster, key)));
    cluster.wait_for_line(0, "writes that grow it get OOM");
    assert!(!(keys - 1..=keys).all(|key| fits(&cluster, key)));
    assert!(metric("quorate_quota_refusals", "_total") > 0.0);
    cluster.connect(0).request_until_done(&["DEL", "0", "1"], &["TRYAGAIN", "INDOUBT"]);
    assert!(fits(&cluster, keys));
}
