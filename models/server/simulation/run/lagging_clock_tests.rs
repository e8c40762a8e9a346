//! Tests a script on a server whose log lags behind the rise of the cluster version.

use crate::plan::{FaultKind, Plan};
use crate::run::Simulation;
use crate::testing::{ask, begin, calm_plan, pass};
use crate::time::{MILLISECOND, SECOND, Span, Time};
use quorate_kv::resp::Value;
use quorate_runtime::OLDEST_VERSION;

const LAGGING: usize = 2;

const DAY_IN_MILLISECONDS: i64 = 86_400_000;

const EXTEND: &str =
    "EVAL return(redis.call('PEXPIRE',KEYS[1],redis.call('PTTL',KEYS[1])+500)) 1 k";

/// Extends a key of a minute on a server whose clock is a day behind. Returns the reply, and the
/// time to live that the leader then has.
fn extend_with_a_wrong_clock(reaches_the_third_server: bool) -> [Value; 2] {
    let mut simulation = Simulation::new(Plan { clients: 0, ..calm_plan() });
    simulation.world.thresholds.limits.kept_entries = 1;
    let store = &mut simulation.world.thresholds.store;
    (store.min_snapshot_interval, store.max_snapshot_interval) = (100, 400);
    simulation.world.start_all().expect("all servers start");

    // The server loses the entry that raises the version, and then needs a snapshot.
    simulation.run_until(100 * MILLISECOND).expect("no violation");
    simulation.world.machines[LAGGING].around.sync = Span::exactly(2 * SECOND);
    simulation.run_until(1_500 * MILLISECOND).expect("no violation");
    begin(&mut simulation, FaultKind::PowerFailure, LAGGING, 3);
    simulation.run_until(3 * SECOND).expect("no violation");
    let leader = simulation.world.leader().expect("a leader");
    for _ in 0..40 {
        ask(&mut simulation, leader, &["INCR n"]);
    }
    ask(&mut simulation, leader, &["SET k v PX 60000"]);

    simulation.world.thresholds.snapshot_time = Some(600 * SECOND);
    let machine = &mut simulation.world.machines[LAGGING];
    machine.around.system_clock.wrong = (-DAY_IN_MILLISECONDS, Time::MAX);
    if !reaches_the_third_server {
        let cut = FaultKind::CutLink { peer: LAGGING, is_two_way: true };
        begin(&mut simulation, cut, 1 - leader, 60);
    }
    while simulation.world.machines[LAGGING].status().is_none_or(|it| it.leader.is_none()) {
        pass(&mut simulation, 10 * MILLISECOND);
    }

    let reply = ask(&mut simulation, LAGGING, &[EXTEND]).remove(0);
    let status = simulation.world.machines[LAGGING].status().expect("it runs");
    assert!(status.cluster.membership.version < OLDEST_VERSION, "it has caught up");
    [reply, ask(&mut simulation, leader, &["PTTL k"]).remove(0)]
}

#[test]
fn script_is_refused_if_the_clocks_that_its_server_hears_disagree() {
    let [reply, time_to_live] = extend_with_a_wrong_clock(false);
    assert!(matches!(time_to_live, Value::Integer(1..=60_000)), "{time_to_live:?}");
    assert!(matches!(&reply, Value::Error(text) if text.starts_with("CLOCKSKEW")), "{reply:?}");
}

#[test]
fn script_has_the_right_time_if_a_majority_of_the_clocks_agrees() {
    let [reply, time_to_live] = extend_with_a_wrong_clock(true);
    assert_eq!(reply, Value::Integer(1));
    assert!(matches!(time_to_live, Value::Integer(1..=60_500)), "{time_to_live:?}");
}
