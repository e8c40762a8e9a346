//! Scripted runs, each for goals that random runs rarely reach.

use crate::common::{PARAMETERS, Run, n};
use quorate_cluster::{Action, NetworkKind, Setup};
use quorate_core::{Index, Message, Parameters, Successor};
use quorate_specification::reachability::{find, missing_from};

/// Asserts that a run has reached some goals and violated no property.
fn assert_reached(run: Run, names: &[&str]) -> Run {
    run.assert_sound();
    for name in names {
        assert!(find(name).is_some(), "there is no goal {name}");
        assert!(missing_from(run.seen).all(|goal| goal.name != *name), "{name} was not reached");
    }
    run
}

/// Makes n1 leader again and replicates the entry of its old term to a follower.
fn lead_again(run: &mut Run, voters: &[u8], follower: u8) {
    run.win(1, voters);
    run.heartbeat(1);
    run.deliver(1, follower);
    run.deliver(follower, 1);
    run.deliver(1, follower);
    run.sync(follower);
}

/// Figure 3.7 of the thesis (Figure 8 of the paper). A later leader replicates an entry of an old
/// term to a majority of disks. It is not committed, and it is replaced.
fn old_entry_on_a_majority_is_overwritten() -> Run {
    let mut run = Run::with(5, Parameters { batch: 1, window: 1, ..PARAMETERS });
    run.elect(1, &[1, 2, 3, 4, 5]);
    // Term 1: the entry reaches n1 and n2.
    run.propose(1, 1);
    run.sync(1);
    run.deliver(1, 2);
    run.sync(2);
    // Term 2: n5 is leader and creates another entry at this index.
    run.crash(1, 0);
    run.win(5, &[3, 4]);
    run.crash(5, 0);
    // Term 3: n1 is leader again, and its old entry reaches n3. Three of five disks have it.
    lead_again(&mut run, &[2, 3], 3);
    run.deliver(3, 1);
    assert_eq!(run.cluster.history.committed.len(), 1, "counting replicas committed an old entry");
    // Term 4: n5 is leader again, and its entry replaces the one of n1.
    run.crash(1, 0);
    run.win(5, &[3, 4]);
    run.heartbeat(5);
    run.settle(&[3, 4, 5]);
    assert_eq!(run.cluster.history.committed.len(), 3);
    assert_reached(run, &["majority_entry_overwritten", "leader_backed_up", "older_term_committed"])
}

/// The same with four servers. The entry reaches two servers, which are not a majority.
fn old_entry_on_a_half_is_overwritten() -> Run {
    let mut run = Run::with(4, Parameters { batch: 1, window: 1, ..PARAMETERS });
    run.elect(1, &[1, 2, 3, 4]);
    // Term 1: the entry reaches n1 alone.
    run.propose(1, 1);
    run.sync(1);
    run.crash(1, 0);
    // Term 2: n3 is leader and creates another entry at this index.
    run.win(3, &[2, 4]);
    run.crash(3, 0);
    // Term 3: n1 is leader again, and its old entry reaches n2.
    lead_again(&mut run, &[2, 4], 2);
    run.crash(1, 0);
    // Term 4: n3 is leader again, and its entry replaces the one of n1.
    run.win(3, &[2, 4]);
    run.heartbeat(3);
    run.settle(&[2, 3, 4]);
    let run = assert_reached(run, &["durable_entry_overwritten"]);
    assert!(missing_from(run.seen).any(|goal| goal.name == "majority_entry_overwritten"));
    run
}

/// A deposed leader accepts requests, and then its disk hangs.
pub(crate) fn old_leader_takes_requests() -> Run {
    let mut run = Run::new(3);
    run.elect(1, &[1, 2, 3]);
    run.win(2, &[3]);
    run.read(1);
    run.propose(1, 1);
    run.timeout(1);
    run.timeout(1);
    let seen = [
        "two_leaders_at_once",
        "read_at_old_leader",
        "write_at_old_leader",
        "write_unknown",
        "read_failed",
        "leader_stepped_down_disk_hung",
    ];
    assert_reached(run, &seen)
}

/// A leader receives a rejection from its earlier leadership and ignores it.
fn rejection_of_an_older_term_arrives() -> Run {
    let mut run = Run::new(3);
    run.elect(1, &[1, 3]);
    run.propose(1, 1);
    let batches = run.between(1, 2, |message| {
        matches!(message, Message::AppendEntries { previous, .. } if previous.index > Index::ZERO)
    });
    run.act(Action::Deliver(batches.last().expect("a batch after the no-op").clone()));
    run.settle(&[1, 3]);
    while run.leads(1) {
        run.timeout(1);
    }
    run.elect(1, &[1, 3]);
    let late = run.between(2, 1, |message| matches!(message, Message::AppendRejected { .. }));
    run.act(Action::Deliver(late.first().expect("a rejection").clone()));
    assert!(run.leads(1));
    let run = assert_reached(run, &["append_rejected"]);
    assert!(missing_from(run.seen).any(|goal| goal.name == "late_rejection_ignored"));
    run
}

/// A vote arrives twice. A majority of four is three, so a second count of the vote would elect n1.
fn vote_counted_once() -> Run {
    let mut run = Run::new(4);
    run.timeout(1);
    run.sync(1);
    run.deliver(1, 2);
    run.sync(2);
    for vote in run.between(2, 1, |message| matches!(message, Message::VoteGranted)) {
        run.act(Action::Duplicate(vote.clone()));
        run.act(Action::Deliver(vote));
    }
    assert!(!run.leads(1));
    assert_reached(run, &["repeated_vote_ignored"])
}

/// The disks of the followers are faster than that of the leader.
fn followers_commit_alone() -> Run {
    let mut run = Run::new(3);
    run.elect(1, &[1, 2, 3]);
    run.propose(1, 1);
    for follower in [2, 3] {
        run.deliver(1, follower);
        run.sync(follower);
        run.deliver(follower, 1);
    }
    assert_reached(run, &["commit_by_followers_alone"])
}

/// A leader with `max_reads` of 1 refuses a second read.
fn second_read_is_refused() -> Run {
    let mut run = Run::with(3, Parameters { max_reads: 1, ..PARAMETERS });
    run.elect(1, &[1, 2, 3]);
    run.read(1);
    run.read(1);
    assert_reached(run, &["read_busy"])
}

/// Servers in different terms and with different logs ask each other for pre-votes.
fn pre_votes_are_requested() -> Run {
    let mut run = Run::with(3, Parameters { pre_vote: true, ..PARAMETERS });
    // n1 has started an election. Its pre-vote names the new term.
    run.timeout(1);
    run.deliver(1, 2);
    run.deliver(2, 1);
    run.timeout(3);
    run.deliver(3, 1);
    run.deliver(1, 3);
    run.settle(&[1, 2, 3]);
    // The others know the leader, and refuse.
    assert!(run.leads(1));
    run.timeout(3);
    run.timeout(3);
    run.settle(&[1, 2, 3]);
    // n2 has not heard from the leader either, and has a longer log than n3.
    run.heartbeat(1);
    run.settle(&[1, 2, 3]);
    run.propose(1, 1);
    run.settle(&[1, 2]);
    run.crash(1, 0);
    run.lose_all();
    run.timeout(2);
    run.timeout(3);
    run.timeout(3);
    run.deliver(3, 2);
    run.settle(&[2, 3]);
    assert!(run.leads(2));
    let seen = [
        "pre_votes_won",
        "pre_vote_refused_for_leader",
        "pre_vote_named_later_term",
        "pre_votes_requested_again",
    ];
    assert_reached(run, &seen)
}

/// n4 becomes a learner and a voter, and elects n2. Then n2 transfers its leadership and is
/// replaced.
fn servers_change() -> Run {
    let setup = Setup { voters: 3, ..Setup::new(4, NetworkKind::Faulty, PARAMETERS) };
    let all = [1, 2, 3, 4];
    let mut run = Run::of(&setup);
    run.elect(1, &all);
    run.change(1, |current| current.with_learner(n(4)));
    run.settle(&all);
    run.change(1, |current| current.with_voter(n(4)));
    run.settle(&all);
    run.win(2, &[3, 4]);
    run.heartbeat(2);
    run.settle(&all);
    // No other server receives this change, and a later leader replaces its entry.
    run.change(2, |current| current.without(n(1)));
    run.win(4, &[1, 3]);
    run.heartbeat(4);
    run.settle(&all);
    run.act(Action::Transfer { server: n(4), successor: Successor::Server(n(2)) });
    run.settle(&all);
    assert!(run.leads(2));
    run.change(2, |current| current.without(n(4)));
    run.settle(&all);
    run.change(2, |current| current.joint([n(1), n(3), n(4)].into_iter().collect()));
    run.settle(&all);
    let seen = [
        "server_replaced",
        "change_rolled_back",
        "leader_removed_itself",
        "learner_promoted",
        "new_voter_decided",
        "leader_handed_over",
        "learner_acknowledged",
    ];
    assert_reached(run, &seen)
}

/// n2 has a joint configuration that is not committed. It confirms a read of n1, and then leads.
fn joint_configuration_lasts() -> Run {
    let mut run = Run::new(3);
    run.elect(1, &[1, 2, 3]);
    run.change(1, |current| current.joint([n(1), n(2)].into_iter().collect()));
    run.read(1);
    run.deliver(1, 2);
    run.deliver(2, 1);
    run.sync(2);
    run.win(2, &[1]);
    assert_reached(run, &["read_served_while_joint", "elected_while_joint"])
}

/// n1 replicates alone with n2 and compacts its log. n3 needs the snapshot, but crashes before it
/// is durable. It installs the second copy, and does not need the third.
fn follower_needs_a_snapshot() -> Run {
    let mut run = Run::new(3);
    run.elect(1, &[1, 2]);
    run.propose(1, 2);
    run.settle(&[1, 2]);
    run.compact(1);
    run.lose_all();
    run.heartbeat(1);
    run.deliver(1, 3);
    run.deliver(3, 1);
    let sent = run.between(1, 3, |message| matches!(message, Message::InstallSnapshot(_)));
    let snapshot = sent.first().expect("a snapshot").clone();
    run.act(Action::Duplicate(snapshot.clone()));
    run.crash(3, 0);
    run.act(Action::Duplicate(snapshot.clone()));
    run.sync(3);
    run.act(Action::Deliver(snapshot));
    run.crash(3, 0);
    let seen = [
        "snapshot_made",
        "snapshot_installed",
        "stale_snapshot_ignored",
        "machine_restored",
        "crash_lost_snapshot",
        "restart_with_snapshot",
    ];
    assert_reached(run, &seen)
}

/// n1 has entries that no other server has. The snapshot of the next leader ends before them.
fn snapshot_conflicts() -> Run {
    let mut run = Run::new(3);
    run.elect(1, &[1, 2, 3]);
    run.propose(1, 4);
    run.sync(1);
    run.elect(2, &[2, 3]);
    run.compact(2);
    run.lose_all();
    run.heartbeat(2);
    run.settle(&[1, 2]);
    let seen =
        ["snapshot_replaced_conflict", "snapshot_replaced_longer_log", "durable_entry_overwritten"];
    assert_reached(run, &seen)
}

/// A follower takes a snapshot of entries that arrive again.
fn entries_before_a_snapshot_arrive() -> Run {
    let mut run = Run::new(3);
    run.elect(1, &[1, 2, 3]);
    run.propose(1, 1);
    let batch = run.between(1, 2, |_| true).first().expect("a batch").clone();
    run.act(Action::Duplicate(batch.clone()));
    run.sync(2);
    run.settle(&[1, 3]);
    for notice in run.between(1, 2, |message| *message != batch.message) {
        run.act(Action::Deliver(notice));
    }
    run.compact(2);
    run.act(Action::Deliver(batch));
    assert_reached(run, &["append_before_snapshot"])
}

/// Returns all scripted runs.
pub(crate) fn scripted() -> [Run; 13] {
    [
        follower_needs_a_snapshot(),
        snapshot_conflicts(),
        entries_before_a_snapshot_arrive(),
        servers_change(),
        joint_configuration_lasts(),
        old_entry_on_a_majority_is_overwritten(),
        old_entry_on_a_half_is_overwritten(),
        old_leader_takes_requests(),
        rejection_of_an_older_term_arrives(),
        vote_counted_once(),
        followers_commit_alone(),
        second_read_is_refused(),
        pre_votes_are_requested(),
    ]
}
