//! The notation round-trips, and its errors name the position and the expected text.

use quorate_cluster::notation::Notation;
use quorate_cluster::{Action, Choices, Cluster, Envelope, NetworkKind, Server, Setup};
use quorate_core::{CommitNotice, Parameters};

/// Runs random clusters and passes each action and the state after it to `check`.
fn run_random(network: NetworkKind, seed: u64, mut check: impl FnMut(&Action, &Cluster)) {
    let mut random = fastrand::Rng::with_seed(seed);
    for servers in 1..=5 {
        let parameters = Parameters {
            batch: random.usize(1..3),
            window: random.usize(1..3),
            max_uncommitted: 6,
            max_reads: 2,
            commit_notice: CommitNotice::Immediate,
            careful_changes: random.bool(),
            pre_vote: random.bool(),
        };
        let mut cluster = Cluster::new(&Setup::new(servers, network, parameters));
        let mut enabled = Vec::new();
        for _ in 0..400 {
            cluster.enabled_actions(&Choices::all(), &mut enabled);
            let action = enabled.swap_remove(random.usize(..enabled.len()));
            enabled.clear();
            cluster.perform(&parameters, &action).expect("an enabled action is possible");
            check(&action, &cluster);
        }
    }
}

#[test]
fn actions_and_clusters_round_trip() {
    for network in NetworkKind::ALL {
        run_random(network, 7, |action, cluster| {
            let text = action.to_string();
            assert_eq!(text.parse().as_ref(), Ok(action), "{text}");
            let text = cluster.to_string();
            assert_eq!(text.parse().as_ref(), Ok(cluster), "{text}");
        });
    }
}

#[test]
fn setup_round_trips() {
    for network in NetworkKind::ALL {
        for pre_vote in [false, true] {
            let parameters = Parameters { pre_vote, ..Parameters::default() };
            let setup = Setup::new(3, network, parameters);
            assert_eq!(setup.to_string().parse(), Ok(setup));
        }
    }
}

#[test]
fn damaged_text_never_panics() {
    let mut texts = Vec::new();
    run_random(NetworkKind::Faulty, 11, |action, cluster| {
        texts.push(action.to_string());
        texts.push(cluster.to_string());
    });
    let mut random = fastrand::Rng::with_seed(13);
    for text in texts.iter().step_by(17) {
        let cut = random.usize(..text.len());
        if text.is_char_boundary(cut) {
            let _ = text[..cut].parse::<Action>();
            if let Err(error) = text[..cut].parse::<Cluster>() {
                assert!(error.line >= 1 && error.column >= 1 && !error.expected.is_empty());
            }
        }
        let mut bytes = text.clone().into_bytes();
        bytes[cut] = random.u8(..);
        let changed = String::from_utf8_lossy(&bytes).into_owned();
        let _ = changed.parse::<Action>();
        let _ = changed.parse::<Cluster>();
    }
}

#[test]
fn error_names_position_and_expected_text() {
    let error_of = |text: &str| text.parse::<Action>().expect_err(text).to_string();
    assert_eq!(
        error_of("deliver n0>n2@1 VoteGranted"),
        "column 9: n0>n2@1; expected a server, n1 to n4294967295"
    );
    assert_eq!(error_of("crash n1 keep=x"), "column 15: x; expected a number");
    assert_eq!(error_of("sync n1"), "column 8: the end; expected a number");
    assert_eq!(error_of("read n1"), "column 8: the end; expected r and a number, like r1");
    assert_eq!(error_of("wipe"), "column 5: the end; expected a server, n1 to n4294967295");
    assert_eq!(
        error_of("deliver n1>n2@1 RequestVote lost=0@0"),
        "column 29: lost=0@0; expected the field last="
    );
    assert_eq!(error_of("heal n1"), "column 6: n1; expected nothing more");
    assert!(
        error_of("explode n1").starts_with("column 1: explode; expected one of election_timeout,")
    );
    let error = Envelope::from_notation("n1>n2@1 Vote").expect_err("unknown message");
    assert!(error.to_string().starts_with("column 9: Vote; expected one of RequestVote,"));
    let error =
        "n1 follower term=1 log=[2:noop,1:c1]".parse::<Server>().expect_err("decreasing terms");
    assert!(error.to_string().contains("never decrease"), "{error}");
}

#[test]
fn disk_is_omitted_if_it_equals_the_state() {
    let text = "n1 follower term=2 log=[1:noop]";
    let server: Server = text.parse().expect("a server");
    assert_eq!(server.to_string(), text);
    assert_eq!(server.disk.log, server.state.log);
    let text =
        "n1 follower term=2 log=[1:noop] disk=[]@1/- writes=[0+[1:noop]@2/-:replicate(n1,2,0,1)]";
    let server: Server = text.parse().expect("a server");
    assert_eq!(server.state.pending_writes.len(), 1);
    assert_eq!(server.state.durable.index.0, 0);
    assert_eq!(server.to_string(), text);
}

/// Both the learners of a change and the entries after a snapshot follow a `+`.
#[test]
fn snapshot_comes_before_the_entries() {
    for log in ["3@2+[]", "3@2+[2:c4]", "3@2/1:{n1}+[2:c4]", "3@2/1:{n1}<{n2}+{n3}+[2:c4]"] {
        let text = format!("n1 follower term=2 log={log} commit=3 applied=3");
        let server: Server = text.parse().expect("a server with a snapshot");
        assert_eq!(server.state.log.snapshot().last.index.0, 3);
        assert_eq!(server.to_string(), text);
    }
    let server = "n1 follower term=2 log=3@2+[] disk=[1:noop]@1/- \
                  writes=[1+3@2+[]@2/-:replicate(n1,2,0,3)]";
    assert_eq!(server.parse::<Server>().expect("an installation").to_string(), server);
}
