//! Servers are replaced one after another under load. Some are dead, and some are killed in the
//! middle. No acknowledged write may be lost, and the history of the clients must be linearizable.
//!
//! `QUORATE_REPLACEMENTS` and `QUORATE_SEED` change the number of replacements and their order.

use crate::harness::{HARNESS, LONG_REQUESTS};
use crate::load::{Load, LoadOptions};
use crate::membership::{complete, list};
use crate::recordings::audit;
use quorate_server_support::Cluster;
use quorate_support::wait_until;
use std::time::Duration;

pub(crate) fn setting(name: &str, default: u64) -> u64 {
    std::env::var(name).map_or(default, |text| text.parse().expect("a number"))
}

/// Replaces a server under load, after its death or while it runs. The new server may restart
/// before it is a member. Returns its index.
pub(crate) fn replace(
    cluster: &mut Cluster,
    load: &Load,
    old: usize,
    is_dead: bool,
    restarts: bool,
) -> usize {
    load.remove_server(cluster.ports[old].clients);
    if is_dead {
        cluster.kill(old);
    }
    let new = cluster.join();
    load.add_server(cluster.ports[new].clients);
    cluster.wait_for_line(new, "serves clients");
    if restarts {
        // The new server must catch up after its restart.
        cluster.kill(new);
        cluster.start_server(new, &[]);
        let is_back = || cluster.lines(new).matches("serves clients").count() == 2;
        wait_until("the new server is back", is_back);
    }
    complete(cluster, &format!("MEMBER REPLACE {} {}", old + 1, cluster.server_at(new)));
    load.wait_for(20);
    if !is_dead {
        cluster.kill(old);
    }
    load.wait_for(20);
    new
}

#[test]
fn replaced_servers_lose_nothing() {
    let (count, seed) = (setting("QUORATE_REPLACEMENTS", 6), setting("QUORATE_SEED", 1));
    let mut random = fastrand::Rng::with_seed(seed);
    let mut cluster = HARNESS.with_failover().prepare("replacements", 3, &LONG_REQUESTS);
    cluster.is_recorded = true;
    cluster.start_all();
    let options = LoadOptions {
        clients: 4,
        seed: seed << 8,
        timeout: Duration::from_secs(25),
        max_pause: Duration::from_millis(5),
    };
    let load = Load::start(options, cluster.client_ports());
    let mut members = vec![0, 1, 2];
    for round in 0..count {
        let old = members.swap_remove(random.usize(..3));
        members.push(replace(&mut cluster, &load, old, round % 2 == 0, random.bool()));
    }
    assert_eq!(load.in_doubt(), 0, "a write is in doubt, although a majority always runs");
    let record = load.end();
    for index in &members {
        cluster.wait_until_caught_up(*index);
        assert_eq!(list(&cluster, *index).len(), 4, "the configuration and three servers");
    }
    let mut client = cluster.connect(members[0]);
    record.assert_nothing_lost(&mut client);
    record.assert_linearizable(&mut client);
    members.iter().for_each(|index| cluster.kill(*index));
    // The audit keeps all servers in memory, so it is slow with many of them.
    if cluster.ports.len() < 16 {
        let (code, report) = audit(&cluster);
        // A server that is killed just after its start can leave a gap.
        assert!(matches!(code, Some(0 | 2)), "{report}");
        assert!(report.contains("HOLDS") || report.contains("no violation"), "{report}");
    }
}
