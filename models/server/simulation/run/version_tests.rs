//! Tests that the first leader raises the cluster version before it serves a request, even if a
//! member is down or the servers hold the version.

use crate::checks::formats;
use crate::plan::{FaultKind, Plan};
use crate::run::Simulation;
use crate::testing::{ask, begin, calm_plan};
use crate::time::{MILLISECOND, SECOND, Span};
use quorate_core::Membership;
use quorate_kv::resp::Value;
use quorate_runtime::OLDEST_VERSION;

/// The smallest session id that is encrypted with the secret of the cluster.
const FIRST_SECRET_ID: i64 = 1 << 52;

/// The circumstances of a first election.
#[derive(Clone, Copy, Debug)]
struct Case {
    holds_version: bool,
    loses_member: bool,
}

const CASES: [Case; 4] = [
    Case { holds_version: false, loses_member: false },
    Case { holds_version: false, loses_member: true },
    Case { holds_version: true, loses_member: false },
    Case { holds_version: true, loses_member: true },
];

/// Returns a new cluster at the moment of its first election, and the machine of its leader.
fn just_elected(case: Case) -> (Simulation, usize) {
    // With slow disks, a request reaches the leader before it has committed its first entry.
    let sync = Span::exactly(20 * MILLISECOND);
    let plan = Plan { clients: 0, sync, holds_version: case.holds_version, ..calm_plan() };
    let mut simulation = Simulation::new(plan);
    simulation.world.start_all().expect("all servers start");

    let all_serve = |simulation: &Simulation| simulation.world.statuses().count() == 3;
    simulation.run(5 * SECOND, all_serve).expect("no violation");
    assert_eq!(simulation.world.leader(), None, "the election is too early for this test");
    if case.loses_member {
        begin(&mut simulation, FaultKind::Kill, 2, 1_000);
    }

    let has_leader = |simulation: &Simulation| simulation.world.leader().is_some();
    simulation.run(10 * SECOND, has_leader).expect("no violation");
    let leader = simulation.world.leader().expect("a leader");
    assert_eq!(version(&simulation, leader), Membership::FIRST_VERSION);
    (simulation, leader)
}

fn version(simulation: &Simulation, machine: usize) -> u16 {
    simulation.world.machines[machine].status().expect("it runs").cluster.membership.version
}

#[test]
fn the_version_rises_before_the_first_write() {
    for case in CASES {
        let (mut simulation, leader) = just_elected(case);
        let replies = ask(&mut simulation, leader, &["INCR n"]);

        assert_eq!(formats::check(&simulation.world.committed.lock()), Ok(()), "{case:?}");
        assert_eq!(replies, [Value::Integer(1)], "{case:?}");
    }
}

/// The first WATCH is a read that appends a barrier, which is a command.
#[test]
fn the_version_rises_before_the_first_read() {
    for case in CASES {
        let (mut simulation, leader) = just_elected(case);
        let replies = ask(&mut simulation, leader, &["WATCH key"]);

        assert_eq!(replies, [Value::OK], "{case:?}");
        let log = simulation.world.committed.lock();
        assert!(log.entries.iter().any(|entry| entry.command.is_some()), "no barrier: {case:?}");
        assert_eq!(formats::check(&log), Ok(()), "{case:?}");
    }
}

#[test]
fn a_cluster_that_loses_a_member_before_its_first_election_has_all_features() {
    let (mut simulation, _) = just_elected(Case { holds_version: false, loses_member: true });

    for (machine, count) in [(0, 1), (1, 2)] {
        let replies = ask(&mut simulation, machine, &["SESSION", "MULTI", "INCR n", "EXEC"]);
        assert!(matches!(replies[0], Value::Integer(FIRST_SECRET_ID..)), "{replies:?}");
        assert_eq!(replies[3], Value::Array(vec![Value::Integer(count)]));
        assert_eq!(version(&simulation, machine), OLDEST_VERSION);
    }
}
