//! Tests that expired keys do not count against the quota, and delay no refusal for long.

use crate::common::{encode, has_prefix};
use crate::threadless::{Pipe, SECOND, Threadless};
use quorate_kv::resp::Value;

/// Writes keys with these times to live in milliseconds, and sets the quota to their footprint.
fn fill(single: &mut Threadless, client: &Pipe, times_to_live: impl Iterator<Item = usize>) {
    for (key, time_to_live) in times_to_live.enumerate() {
        client.send(&encode(&format!("SET old:{key} v PX {time_to_live}")));
    }
    single.settle();
    assert!(client.replies().iter().all(|reply| *reply == Value::OK));
    single.server.set_max_memory(single.server.store().footprint());
}

#[test]
fn a_write_waits_until_enough_expired_keys_are_freed() {
    let mut single = Threadless::start();
    let client = single.connect();
    fill(&mut single, &client, (0..5000).map(|_| 1000));
    let length = single.server.store().footprint() as usize / 2;
    let write = format!("SET new {}", "x".repeat(length));
    assert!(has_prefix(&single.ask(&client, &write)[0], "OOM"));

    // The timer frees only a thousand keys at each of its checks.
    single.elapsed += 2 * SECOND;
    assert_eq!(single.ask(&client, &write), [Value::OK]);
}

#[test]
fn a_trickle_of_expiring_keys_delays_a_refusal_by_one_commit() {
    // The leader examines the many keys of the second write in several batches.
    let pairs = Vec::from_iter((0..5000).map(|key| format!("new:{key} v")));
    for write in [format!("SET new {}", "x".repeat(100_000)), format!("MSET {}", pairs.join(" "))] {
        let mut single = Threadless::start();
        let client = single.connect();
        fill(&mut single, &client, 1..=5000);

        let before = single.syncs;
        client.send(&encode(&write));
        let mut replies = Vec::new();
        while replies.is_empty() {
            single.elapsed += SECOND / 1000;
            single.step();
            replies = client.replies();
        }
        assert!(has_prefix(&replies[0], "OOM"), "{replies:?}");
        assert_eq!(single.syncs - before, 2);
    }
}

#[test]
fn a_trickle_of_expiring_keys_delays_no_burst_of_writes() {
    let mut single = Threadless::start();
    let client = single.connect();
    fill(&mut single, &client, 1..=5000);

    // During each commit, enough keys expire for one more of these writes.
    let before = single.syncs;
    for key in 0..200 {
        client.send(&encode(&format!("SET new:{key} v")));
    }
    let mut replies = Vec::new();
    while replies.len() < 200 {
        single.elapsed += SECOND / 1000;
        single.step();
        replies.extend(client.replies());
    }
    assert!(replies.iter().all(|reply| *reply == Value::OK || has_prefix(reply, "OOM")));
    assert!(single.syncs - before < 20, "{} commits", single.syncs - before);
}
