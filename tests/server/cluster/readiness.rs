//! Readiness and `quorate status --check` during a rolling restart.

use crate::harness::{HARNESS, run};
use crate::observe::{metrics, readiness, status};
use quorate_kv::resp::Value;
use quorate_server_support::Cluster;
use quorate_support::{wait_for, wait_until};

/// Waits until `status --check` ends with this code, and prints this text.
pub(crate) fn wait_for_check(cluster: &Cluster, index: usize, code: i32, text: &str) {
    let port = cluster.ports[index].clients.to_string();
    wait_for(|| {
        let (ended, stdout, stderr) = run(&["status", "--all", "--check", &port]);
        let output = format!("{stdout}{stderr}");
        if ended == Some(code) && output.contains(text) { Ok(()) } else { Err(output) }
    });
}

#[test]
fn a_restarted_server_is_ready_only_when_it_has_caught_up() {
    let mut cluster = HARNESS.prepare("ready_when_caught_up", 3, &[]);
    cluster.use_proxies(1);
    cluster.start_all();
    let leader = cluster.leader();
    let (late, other) = ((leader + 1) % 3, (leader + 2) % 3);
    wait_for_check(&cluster, leader, 0, "any one server may be stopped");
    cluster.stop(late);
    wait_for_check(&cluster, leader, 1, &format!("n{} is down", late + 1));
    let (mut client, value) = (cluster.connect(leader), "v".repeat(20_000));
    for _ in 0..20 {
        let reply = client.request(&["SET", "k", &value]).expect("a reply");
        assert_eq!(reply, Value::OK);
    }
    wait_until("a majority is enough", || readiness(&cluster, other).0 == 200);
    let committed = status(&cluster, leader)["commit_index"].as_u64();
    let links = cluster.links.as_ref().expect("proxies");
    links.each(|_, to| to == late).for_each(|link| link.limit_rate(400_000));
    cluster.start_server(late, &[]);
    wait_until("the server has the entries", || {
        let is_ready = readiness(&cluster, late).0 == 200;
        // A late reply to INFO does not mean that the server lags.
        let Some(info) = cluster.info(late) else { return false };
        let has_applied = info.number("last_applied") >= Some(committed.expect("a number"));
        assert!(has_applied || !is_ready, "{}", status(&cluster, late));
        has_applied
    });
    // Copies of the entries may still fill the link.
    let links = cluster.links.as_ref().expect("proxies");
    links.each(|_, to| to == late).for_each(|link| link.limit_rate(u32::MAX));
    wait_for_check(&cluster, late, 0, "any one server may be stopped");
    let gauge = |name| metrics(cluster.http_port(late)).value(name, "", &[]);
    wait_until("the gauge shows it", || gauge("quorate_ready") == 1.0);
    assert_eq!([gauge("quorate_keys"), gauge("quorate_problems")], [1.0, 0.0]);
    assert!(gauge("quorate_resident_memory_bytes") > 1e6);
}

#[test]
fn probes_do_not_grow_the_log() {
    let cluster = HARNESS.concurrent().start("idle_probes", 2);
    let both = |field: &str| -> u64 {
        (0..2).filter_map(|index| status(&cluster, index).pointer(field)?.as_u64()).sum()
    };
    // An election, or the version of the cluster, adds an entry to one attempt.
    wait_until("two probes leave the log as it was", || {
        let (entries, probes) = (both("/last_index"), both("/clients/forwarded"));
        wait_until("two probes are sent", || both("/clients/forwarded") >= probes + 2);
        both("/last_index") == entries
    });
}
