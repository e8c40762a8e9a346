//! Tests of the possibility properties, with the number of rounds of a recovery.

use crate::common::Run;
use crate::runs::{beginning, n, parameters, random_action, random_setting, setup};
use quorate_cluster::{Action, Cluster, NetworkKind, Setup};
use quorate_core::{CommitNotice, Parameters, ServerSet, Successor};
use quorate_specification::recovery::{
    Possibility, RECOVERABILITY, RecoveryCache, TRANSFER_COMPLETES, recover,
};
use quorate_specification::{CheckedCluster, Replay, Scenario, Violation, replay};
use std::hash::{BuildHasherDefault, DefaultHasher};

/// Recovers a cluster of three that starts with these servers.
fn recovered(parameters: Parameters, servers: &[&str]) -> Result<u64, Violation> {
    let setup = Setup { parameters, ..setup(3) };
    recover(&setup, CheckedCluster::begin(&beginning(3, servers)).cluster())
}

/// Returns the number of rounds with default parameters.
fn rounds(servers: &[&str]) -> u64 {
    recovered(parameters(), servers).expect("a recovery")
}

/// Three servers with leader n1.
const LED: [&str; 3] = [
    "n1 leader term=1 vote=n1 log=[1:noop] commit=1 first=1 n2(next=2 match=1) n3(next=2 match=1)",
    "n2 follower term=1 vote=n1 log=[1:noop] leader=n1 verified=1",
    "n3 follower term=1 vote=n1 log=[1:noop] leader=n1 verified=1",
];

#[test]
fn leader_commits_in_one_round() {
    assert_eq!(rounds(&LED), 1);
    // Followers learn of the commit with the next heartbeat.
    let parameters = Parameters { commit_notice: CommitNotice::Piggybacked, ..parameters() };
    assert_eq!(recovered(parameters, &LED).expect("a recovery"), 2);
}

#[test]
fn an_election_takes_one_round() {
    assert_eq!(rounds(&[]), 2);
    for servers in 1..=7 {
        let network = NetworkKind::Facts;
        let setup = Setup::new(servers, network, parameters());
        assert_eq!(recover(&setup, &Cluster::new(&setup)), Ok(2), "{servers} servers");
    }
}

#[test]
fn server_with_most_up_to_date_durable_log_is_elected() {
    // n1 and n3 have voted in the two terms that n2 has missed, and each term costs a round.
    let behind = [
        "n1 follower term=3 vote=n1 log=[1:noop]",
        "n2 follower term=1 log=[1:noop,1:c1]",
        "n3 follower term=3 vote=n3 log=[]",
    ];
    assert_eq!(rounds(&behind), 4);
    // The number of terms does not matter.
    let far = ["n1 follower term=9 vote=n1 log=[]", behind[1], "n3 follower term=9 vote=n3 log=[]"];
    assert_eq!(rounds(&far), 10);
    // A log is more up to date if its last term is later, even if it is shorter.
    let shorter = [
        "n1 follower term=3 log=[1:noop,1:c1,1:c2]",
        "n2 follower term=3 log=[3:noop]",
        "n3 follower term=3 log=[]",
    ];
    assert_eq!(rounds(&shorter), 2);
    // Pending writes become durable before the election.
    let pending_writes = [
        "n1 follower term=1 log=[1:noop]",
        "n3 follower term=1 log=[1:noop,1:c1] disk=[1:noop]@1/- writes=[1+[1:c1]@1/-:replicate(n3,1,1,2)]",
    ];
    assert_eq!(rounds(&pending_writes), 2);
}

/// With pre-votes, a server learns of later terms before it starts an election. But followers of a
/// failed leader first have to notice the failure.
#[test]
fn terms_do_not_delay_elections_with_pre_votes() {
    let with_pre_votes = |servers: &[&str]| {
        recovered(Parameters { pre_vote: true, ..parameters() }, servers).expect("a recovery")
    };
    let far = [
        "n1 follower term=9 vote=n1 log=[]",
        "n2 follower term=1 log=[1:noop,1:c1]",
        "n3 follower term=9 vote=n3 log=[]",
    ];
    assert_eq!((rounds(&far), with_pre_votes(&far)), (10, 2));
    assert_eq!(with_pre_votes(&["n1 follower term=1 log=[1:noop]", LED[1], LED[2]]), 2);
}

#[test]
fn deposed_leader_learns_of_newer_term() {
    let [n2, n3] = [2, 3].map(|server| format!("n{server} follower term=3 log=[1:noop]"));
    // Whether n3 or both followers are in a later term decides if the command needs a new leader.
    assert_eq!(rounds(&[LED[0], LED[1], &n3]), 2);
    assert_eq!(rounds(&[LED[0], &n2, &n3]), 3);
}

#[test]
fn command_goes_to_leader_of_newest_term() {
    let newer = "n3 leader term=2 vote=n3 log=[1:noop,2:noop] first=2 n1(next=2) n2(next=2)";
    let follower = "n2 follower term=2 vote=n3 log=[1:noop]";
    assert_eq!(rounds(&[LED[0], follower, newer]), 1);
}

#[test]
fn violation_names_the_bound() {
    let refusing = Parameters { max_uncommitted: 0, ..parameters() };
    let [n1, n2, n3] =
        [1, 2, 3].map(|server| format!("n{server} follower term={} log=[]", 3 + server % 2));
    let terms_apart = [n1.as_str(), n2.as_str(), n3.as_str()];
    for (servers, bound) in [(vec![], 10), (terms_apart.to_vec(), 11)] {
        let violation = recovered(refusing, &servers).expect_err("the leader refuses all commands");
        assert_eq!(violation.property, RECOVERABILITY);
        let why = format!("not recovered after {bound} rounds without faults");
        assert_eq!(violation.why, format!("{why}: leader n1 accepts no command"));
    }
}

#[test]
fn script_can_expect_a_violation_of_recoverability() {
    for (most, is_expected) in [(0, true), (1, false)] {
        let script = format!(
            "scenario version=1\nsetting servers=3 network=faulty max_uncommitted={most}\n\
             election_timeout n1\nexpect violated {RECOVERABILITY}\nend\n"
        );
        let run =
            replay(&Scenario::parse(&script).expect("a scenario")).expect("a replayable scenario");
        assert_eq!(run.as_expected().is_ok(), is_expected, "{:?}", run.violation);
    }
}

/// The setting of three servers.
const THREE: &str = "servers=3 network=faulty";

/// Runs a script.
fn run(setting: &str, script: &str) -> Replay {
    let text = format!("scenario version=1\nsetting {setting}\n{script}\nend\n");
    let scenario = Scenario::parse(&text).unwrap_or_else(|why| panic!("{text}: {why}"));
    replay(&scenario).unwrap_or_else(|why| panic!("{text}: {why}"))
}

/// Returns why a script ends in a state that violates a property, if it does.
fn why(property: &str, setting: &str, script: &str) -> Option<String> {
    let run = run(setting, &format!("{script}\nexpect violated {property}"));
    run.violation.filter(|violation| violation.property == property).map(|violation| violation.why)
}

#[test]
fn leader_gives_up_on_a_successor_that_stays_down() {
    for setting in [THREE, "servers=3 network=faulty pre_vote=yes"] {
        for property in [RECOVERABILITY, TRANSFER_COMPLETES] {
            assert_eq!(why(property, setting, "elect n1 {n2}\nsettle\ntransfer n1 n3"), None);
        }
    }
}

/// The leader of the last term can commit, but no server can follow it.
#[test]
fn cluster_that_depends_on_its_leader_violates_both_properties() {
    let last = u64::MAX;
    let servers = [1, 2, 3].map(|server| format!("n{server} follower term={} log=[]", last - 1));
    let script = format!("{}\nelect n1 {{n2}}\nsettle", servers.join("\n"));
    let stuck = format!("n2 remains a follower in term {last}");
    assert_eq!(
        why(RECOVERABILITY, THREE, &script).expect("a violation"),
        format!("not recovered after 10 rounds while n1 is down: no leader is elected; {stuck}")
    );
    assert_eq!(
        why(TRANSFER_COMPLETES, THREE, &script).expect("a violation"),
        format!("a transfer from n1 to n2 leaves no leader until an election timeout: {stuck}")
    );
}

/// A leader never resends the entries that a server has acknowledged and then lost.
#[test]
fn violations_name_the_server_that_is_behind() {
    let script = "elect n1 {n2}\nsettle\npropose n1 r1\nsettle {n1,n2}\nwipe n3";
    assert_eq!(
        why(RECOVERABILITY, THREE, script).expect("a violation"),
        "not recovered after 11 rounds without faults: a new command is written at index 3, but \
         not applied by n3"
    );
    assert_eq!(
        why(TRANSFER_COMPLETES, THREE, script).expect("a violation"),
        "a transfer from n1 to n3 has not ended after 10 heartbeats: n3 has acknowledged 1 of 2 \
         entries"
    );
}

/// n1, n3 and n4 are a quorum of every configuration, so they elect a leader without n2.
#[test]
fn majority_that_a_learner_blocks_recovers() {
    let script = "elect n1 {n2}\nsettle\nchange n1 {n1,n2,n3}+{n4}\nsettle\n\
                  change n1 {n1,n2,n3,n4}\nsettle {n1}\ndrop all n1>n2\ndrop all n1>n3\n\
                  drop all n1>n4\nelect n2 {n3}\nsettle {n2,n4}\ncrash n1 keep=0";
    let setting = "servers=4 voters=3 network=faulty";
    assert_eq!(why(RECOVERABILITY, setting, script), None);
    // The term of the first election has passed at n4.
    let elections = "\nelection_timeout n1\nsettle {n1,n3,n4}".repeat(2);
    let run = run(setting, &format!("{script}{elections}"));
    assert_eq!(run.violation, None);
    let leader = run.end.servers[3].state.leader_of_term();
    assert!(leader == Some(n(1)) || leader == Some(n(3)), "{leader:?}");
}

/// The runs include learners, joint configurations and transfers. In some, a disk is lost late, so
/// that the cache also meets violations.
#[test]
fn random_states_have_both_properties_and_the_cache_agrees() {
    let mut violations = [0; 2];
    for seed in 0..60 {
        let mut rng = fastrand::Rng::with_seed(seed);
        let setup = random_setting(&mut rng, 3 + seed as u8 % 3);
        let mut cluster = Cluster::new(&setup);
        // Such a small cache often starts anew.
        let mut cache =
            RecoveryCache::<BuildHasherDefault<DefaultHasher>>::new(setup.parameters, 500);
        for step in 1..=400 {
            let is_wiped = step == 400;
            let action =
                if is_wiped { Action::Wipe(n(2)) } else { random_action(&mut rng, &cluster) };
            cluster.perform(&setup.parameters, &action).expect("a possible action");
            if step % 40 != 0 {
                continue;
            }
            for (possibility, count) in Possibility::ALL.iter().zip(&mut violations) {
                let result = possibility.check(&setup, &cluster);
                assert!(is_wiped || result.is_ok(), "seed {seed}, step {step}: {result:?}");
                let states = cluster.servers.iter().map(|server| &server.state);
                assert_eq!(cache.hold(&[*possibility], states), result.is_ok(), "seed {seed}");
                *count += usize::from(result.is_err());
            }
        }
    }
    assert!(violations.iter().all(|count| *count > 0), "{violations:?}");
}

#[test]
fn a_transfer_to_any_voter_may_be_aborted_if_all_others_leave() {
    let mut run = Run::new(2);
    run.elect(1, &[1, 2]);
    let alone = run.server(1).state.configuration().joint(ServerSet::only(n(1))).unwrap();
    run.act(Action::Change { server: n(1), next: alone });
    // The leader cannot hand over before it has answered this write, so the change ends first.
    run.sync(1);
    run.propose(1, 1);
    run.act(Action::Transfer { server: n(1), successor: Successor::Any });
    assert_eq!(run.server(1).state.role.leader().unwrap().successor, Some(Successor::Any));
    assert_eq!(Possibility::Transfer.check(&setup(2), &run.cluster), Ok(()));
}
