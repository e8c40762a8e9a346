//! The order of pipelined reads, while other clients write their keys.

use crate::harness::HARNESS;
use crate::load::{Load, LoadOptions};
use std::time::Duration;

/// The number of pipelines that must see a foreign write between two reads. It is high enough for
/// that to happen behind several kinds of commands.
const INTERLEAVED: usize = 60;

#[test]
fn one_order_explains_reads_between_the_writes_of_other_clients() {
    let cluster = HARNESS.start("races", 3);
    let leader = cluster.leader();
    let options = LoadOptions {
        clients: 8,
        seed: 1,
        timeout: Duration::from_secs(25),
        max_pause: Duration::from_millis(1),
    };
    let load = Load::start(options, cluster.client_ports());
    load.use_races(1);

    load.wait_for_interleaved_pipelines(INTERLEAVED);
    load.stop().assert_one_order(&mut cluster.connect(leader));
}
