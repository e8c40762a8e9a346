//! Checks the promise of `slow_disks.rs` after random histories of slow and hung disks, paused
//! servers and cut links, with and without reports that the leader has exited.

use super::cluster::{Cluster, Faults, HUNG};
use crate::common::HEAVY;
use fastrand::Rng;
use quorate_runtime::{Config, NEWEST_VERSION};
use std::ops::Range;

/// The environment variable with the first seed and the number of histories, such as `5000,100`.
const SEEDS: &str = "QUORATE_HISTORIES";

/// The number of split votes that get more time. A storm of elections must not excuse itself.
const MAX_SPLIT_VOTES: u64 = 12;

fn seeds() -> Range<u64> {
    let text = std::env::var(SEEDS).unwrap_or_else(|_| "1000,300".to_owned());
    let numbers: Vec<u64> = text.split(',').map(|number| number.parse().expect(SEEDS)).collect();
    numbers[0]..numbers[0] + numbers[1]
}

/// Draws faults. Disks come in three kinds, so that equal ones are common. Cuts prefer the leader.
fn draw(random: &mut Rng, cluster: &Cluster) -> Faults {
    let (count, leader) = (cluster.nodes.len(), cluster.leader().map(|(index, _)| index));
    let kinds = [(); 3].map(|()| [0, 0, 0, 100, 400, 1200, 2000, HUNG, HUNG][random.usize(..9)]);
    let syncs = (0..count).map(|_| kinds[random.usize(..3)]).collect();
    let (has_down, has_cuts) = (random.bool(), random.u8(..3) == 0);
    let down = (0..count).filter(|_| has_down && random.u8(..4) == 0).collect();
    let mut faults = Faults { syncs, down, cuts: Vec::new() };
    for (one, other) in (0..count).flat_map(|one| (0..one).map(move |other| (one, other))) {
        let one_in = if leader == Some(one) || leader == Some(other) { 2 } else { 8 };
        if has_cuts && random.u8(..one_in) == 0 {
            faults = faults.cut(one, other);
        }
    }
    faults
}

/// Returns the sync time of the fastest fully connected quorum, if there is one.
fn fastest_quorum(faults: &Faults) -> Option<u64> {
    let count = faults.syncs.len();
    let members = |set: u32| Vec::from_iter((0..count).filter(|index| set >> index & 1 == 1));
    let quorums = (0..1 << count).map(members).filter(|group| 2 * group.len() > count);
    let is_connected = |group: &Vec<usize>| {
        group.iter().all(|from| group.iter().all(|to| faults.delivers([*from, *to])))
    };
    let slowest = |group: Vec<usize>| group.iter().map(|index| faults.syncs[*index]).max();
    quorums.filter(is_connected).filter_map(slowest).min().filter(|sync| *sync < HUNG)
}

/// Gives most servers the report that the leader has exited, whether or not that is true.
fn report_exit(random: &mut Rng, cluster: &Cluster) {
    if let Some((leader, _)) = cluster.leader() {
        cluster.report_exit(leader, (0..cluster.nodes.len()).filter(|_| random.u8(..5) > 0));
    }
}

/// Runs a history, and then faults with a quorum. Checks the promise, and returns whether it needed
/// the time for split votes. `on_change` runs whenever the faults change.
fn check(seed: u64, on_change: fn(&mut Rng, &Cluster)) -> bool {
    let mut random = Rng::with_seed(seed);
    let count = [1, 2, 3, 3, 3, 3, 4, 5, 5, 5][random.usize(..10)];
    // A closed system has version 0.
    let version = if random.u8(..4) == 0 { 0 } else { NEWEST_VERSION };
    let configure = |config: &mut Config| config.founders.version = version;
    let mut cluster = Cluster::start(count, random.u64(..), configure);
    cluster.write_interval = [20, 50, 100, 250][random.usize(..4)];
    // Such commands cut each probe to its first entry, so a follower catches up in one more sync.
    if seed.is_multiple_of(2) {
        cluster.command = HEAVY;
    }
    cluster.shortest_sync = [100, 50][random.usize(..2)];
    for _ in 0..random.usize(..4) {
        let faults = draw(&mut random, &cluster);
        on_change(&mut random, &cluster);
        cluster.run([200, 1000, 3000, 8000][random.usize(..4)], &faults);
    }
    let (faults, sync) = std::iter::repeat_with(|| draw(&mut random, &cluster))
        .find_map(|faults| fastest_quorum(&faults).map(|sync| (faults, sync)))
        .expect("the draws do not end");
    on_change(&mut random, &cluster);
    cluster.begin_measuring();
    let (promise, split_vote) = (2500 + 15 * sync, 7500 + 4 * sync);
    // Service must also last, so the run continues for twice as long as the outage.
    let mut elapsed = 0;
    while elapsed < 5000 + 2 * cluster.outage.max(promise / 2) {
        cluster.run(1000, &faults);
        elapsed += 1000;
        let (outage, splits) = (cluster.outage, cluster.split_votes());
        assert!(
            outage <= promise + splits.min(MAX_SPLIT_VOTES) * split_vote,
            "{SEEDS}={seed},1: no write for {outage} ms, with {splits} split votes and {faults:?}"
        );
    }
    cluster.outage > promise
}

fn check_all(on_change: fn(&mut Rng, &Cluster)) {
    let late: Vec<u64> = seeds().filter(|seed| check(*seed, on_change)).collect();
    println!("split votes have delayed the histories {late:?}");
    assert!(late.len() <= seeds().count().div_ceil(200), "split votes must be rare");
}

#[test]
fn a_write_succeeds_in_the_promised_time() {
    check_all(|_, _| {});
}

#[test]
fn early_elections_keep_the_promised_time() {
    check_all(report_exit);
}
