//! Tests that the refinement check rejects corrupted transitions.

use crate::runs::{Run, beginning, n, setup};
use quorate_cluster::{Action, ActionResult, Cluster, Envelope, Log};
use quorate_core::{
    AbstractAction, Applied, Event, Index, LogPosition, Message, RequestId, Round, ServerId,
    Snapshot, Term,
};
use quorate_specification::{
    CheckedCluster, Exercised, Refinement, Transition, Violation, facts_hold, is_fact, refine,
};

/// A transition with the abstract state before it.
struct Step {
    refinement: Refinement,
    before: Cluster,
    action: Action,
    result: ActionResult,
    after: Cluster,
}

impl Step {
    fn of(run: Run, action: Action) -> Step {
        let mut after = run.cluster.clone();
        let result = after.perform(&run.setup.parameters, &action).expect("the action is possible");
        let Run { cluster: before, refinement, .. } = run;
        Step { refinement, before, action, result, after }
    }

    fn transition(&self) -> Transition<'_> {
        let Step { before, action, result, after, .. } = self;
        Transition { before, action, result, after }
    }

    fn refine(&self) -> Result<Exercised, Violation> {
        refine(&mut self.refinement.abstract_state.clone(), &self.transition(), None)
    }

    /// Asserts that the transition is rejected with a reason that contains `name`.
    fn rejected(&self, name: &str) {
        let violation = self.refine().expect_err(name);
        assert_eq!(violation.property, "Refinement");
        assert!(violation.why.contains(name), "{} does not name {name}", violation.why);
        crate::runs::assert_is_notation(&violation.why);
    }

    fn effects(&mut self) -> &mut quorate_cluster::Effects {
        &mut self.result.step.as_mut().expect("a server took a step").effects
    }
}

/// Returns a cluster of three. n1 is leader, and all servers have applied its no-op and two
/// commands.
fn settled() -> Run {
    let mut run = Run::new(setup(3));
    run.elect(n(1));
    run.propose(n(1), 2);
    run.settle();
    run
}

/// The step in which n2 makes a vote for n3 durable and sends it.
fn vote() -> Step {
    let mut run = settled();
    run.play([Action::ElectionTimeout(n(3)), Action::Sync { server: n(3), count: 1 }]);
    let mut requests = run.cluster.network.in_flight.keys().cloned();
    let request = requests.find(|request| request.to == n(2)).expect("a request to n2");
    run.play([Action::Deliver(request)]);
    Step::of(run, Action::Sync { server: n(2), count: 1 })
}

/// The step in which the leader receives the acknowledgement that commits an entry.
fn commit() -> Step {
    let mut run = settled();
    run.propose(n(1), 1);
    let mut batches = run.cluster.network.in_flight.keys().cloned();
    let batch = batches.find(|batch| batch.to == n(2)).expect("n2 gets the entry");
    let sync = |number| Action::Sync { server: n(number), count: 1 };
    run.play([sync(1), Action::Deliver(batch), sync(2)]);
    // n2 has sent an older acknowledgement as well. The greater message is the new one.
    let messages = run.cluster.network.in_flight.keys().cloned();
    let accepted = messages.filter(|accepted| accepted.to == n(1)).max().expect("n2 acknowledges");
    Step::of(run, Action::Deliver(accepted))
}

#[test]
fn steps_of_the_core_refine() {
    vote().refine().expect("a vote");
    commit().refine().expect("a commit");
}

/// `follow` checks the refinement and the coupling of the acting server only.
#[test]
fn follow_checks_the_acting_server() {
    let follow = |step: &Step| step.refinement.clone().follow(&step.transition(), None);
    let check = |step: &Step| step.refinement.clone().check(&step.transition(), None);
    let mut step = vote();
    let exercised = step.refine().expect("a vote");
    assert_eq!((follow(&step), check(&step)), (Ok(exercised), Ok(exercised)));
    // n2 acts, and its write says that it voted for n3.
    step.after.servers[1].disk.voted_for = Some(n(1));
    let why = follow(&step).expect_err("another vote on its disk").why;
    assert!(why.contains("the disk of n2 has vote"), "{why}");
    // Refinement does not compare memory.
    for server in [0, 1] {
        let mut step = vote();
        step.after.servers[server].state.commit_index = Index(9);
        step.refine().expect("no disk has changed");
        assert_eq!(check(&step).expect_err("nothing was committed").property, "Coupling");
        assert_eq!(follow(&step).is_err(), server == 1, "n1 did not act");
    }
}

#[test]
fn disk_change_without_write_is_rejected() {
    let mut step = vote();
    step.after.servers[0].disk.term = Term(9);
    step.rejected("the disk of n1 has term 9");

    let mut step = vote();
    step.after.servers[2].disk.log.truncate_after(Index(1));
    step.rejected("the disk of n3 has the log");

    let mut step = vote();
    step.after.servers[1].disk.voted_for = Some(n(1));
    step.rejected("the disk of n2 has vote");
}

#[test]
fn write_with_wrong_action_is_rejected() {
    let mut step = vote();
    step.result.synced.clear();
    step.rejected("the disk of n2 has term 2");

    let (server, term) = (n(2), Term(2));
    let mut step = vote();
    step.result.synced = vec![AbstractAction::BumpTerm { server, term }];
    step.rejected("the disk of n2 has vote");

    let mut step = vote();
    step.result.synced = vec![AbstractAction::GrantVote { server, candidate: n(1), term }];
    step.rejected("guard is_candidate of grant_vote");

    let mut step = vote();
    step.result.synced = vec![AbstractAction::BecomeCandidate { server, term }];
    step.rejected("the disk of n2 has vote");
}

#[test]
fn message_without_fact_is_rejected() {
    // The vote goes to another candidate.
    let mut step = vote();
    step.effects().send[0].to = n(1);
    step.rejected("n2 voted for n3 in term 2");
    // The vote was never cast.
    let mut step = vote();
    step.effects().send[0].term = Term(3);
    step.rejected("n2 has not voted in term 3");
}

#[test]
fn wrong_event_is_rejected() {
    // The committed entry is not acknowledged.
    let mut step = commit();
    let everyone = step.before.servers.iter().map(|server| server.state.id).collect();
    let (term, index) = (Term(1), Index(4));
    let committed = AbstractAction::Commit { term, index, acknowledged: everyone };
    step.effects().events[0] = Event::Performed(committed);
    step.rejected("guard all_acknowledged of commit");

    // An entry is applied without a commit.
    let mut step = commit();
    step.effects().events.remove(0);
    step.rejected("guard is_chosen of apply");

    // The state machine receives more than the events say.
    let mut step = commit();
    step.effects().apply = Some(Applied { first: Index(4), last: Index(5) });
    step.rejected("but its events say");

    // The leader's log lacks the appended entry.
    let mut step = commit();
    let appended = AbstractAction::LeaderAppend { term, index: Index(5) };
    step.effects().events.push(Event::Performed(appended));
    step.rejected("guard value_is_given of leader_append");
}

#[test]
fn crash_performs_the_actions_of_kept_writes() {
    let leader_with_two_writes = || {
        let mut run = settled();
        run.propose(n(1), 1);
        run.propose(n(1), 2);
        run
    };
    for keep in 0..=2 {
        let step = Step::of(leader_with_two_writes(), Action::Crash { server: n(1), keep });
        step.refine().expect("a crash may keep any prefix");
        assert_eq!(step.result.synced.len(), keep);
    }
    let mut step = Step::of(leader_with_two_writes(), Action::Crash { server: n(1), keep: 2 });
    step.result.synced.remove(0);
    step.rejected("guard previous_matches of replicate");
}

/// The step in which the snapshot of n1 is durable on n3, which restores its state machine.
fn restore() -> Step {
    let servers = [
        "n1 leader term=1 vote=n1 log=3@1+[] commit=3 applied=3 first=1 n2(next=4 match=3) \
         n3(next=3 probing)",
        "n2 follower term=1 vote=n1 log=[1:noop,1:c1,1:c2] leader=n1 verified=3",
    ];
    let cluster = CheckedCluster::begin(&beginning(3, &servers)).cluster().clone();
    let mut run = Run { refinement: Refinement::new(&cluster), cluster, setup: setup(3) };
    run.play([Action::HeartbeatTimeout(n(1))]);
    let mut messages = run.cluster.network.in_flight.keys().cloned();
    let snapshot =
        messages.find(|envelope| matches!(envelope.message, Message::InstallSnapshot(_)));
    run.play([Action::Deliver(snapshot.expect("n3 needs a snapshot"))]);
    let count = run.cluster.servers[2].disk.pending_writes.len();
    Step::of(run, Action::Sync { server: n(3), count })
}

#[test]
fn restoring_applies_the_entries_of_the_snapshot() {
    let mut step = restore();
    step.refine().expect("a restored state machine");
    assert_eq!(step.effects().restore, Some(Index(3)));
    let check = |step: &Step| step.refinement.clone().check(&step.transition(), None);
    check(&step).expect("n3 has applied the entries");
    step.effects().restore = None;
    assert_eq!(check(&step).expect_err("n3 has applied nothing").property, "Coupling");
    step.effects().restore = Some(Index(4));
    step.rejected("guard is_chosen of apply");
    // The snapshot on the disk disagrees with the entries in the abstract protocol.
    let mut step = restore();
    step.after.servers[2].disk.log = Log::default();
    step.rejected("the disk of n3 has the log");
}

#[test]
fn wiped_disk_is_rejected() {
    Step::of(settled(), Action::Wipe(n(2))).rejected("the disk of n2 has term 0");
    // An empty disk loses nothing.
    Step::of(Run::new(setup(3)), Action::Wipe(n(2))).refine().expect("nothing is lost");
}

/// Returns a message.
fn message(from: u8, to: u8, term: u64, message: Message<quorate_cluster::Command>) -> Envelope {
    Envelope { from: n(from), to: n(to), term: Term(term), message }
}

#[test]
fn every_kind_of_message_can_be_wrong() {
    let run = settled();
    let state = &run.refinement.abstract_state;
    let at = |term, index| LogPosition { term: Term(term), index: Index(index) };
    let round = Round::ZERO;
    let entries = || run.cluster.servers[0].state.log.entries().to_vec();
    let append = |previous, entries, commit_index| {
        let commit_index = Index(commit_index);
        Message::AppendEntries { previous, entries, commit_index, round }
    };
    let accepted = |match_index| Message::AppendAccepted { match_index: Index(match_index), round };
    let rejected = || Message::AppendRejected { previous: Index(7), hint: at(1, 3), round };
    let snapshot = |term, index| {
        Message::InstallSnapshot(Snapshot { last: at(term, index), membership: None })
    };
    let stale = |current| Message::StaleTerm { current: Term(current) };

    let facts = [
        message(1, 2, 1, Message::RequestVote { last: at(0, 0) }),
        message(2, 1, 1, Message::VoteGranted),
        message(1, 2, 1, append(at(0, 0), entries(), 3)),
        message(1, 2, 1, append(at(1, 3), Vec::new(), 0)),
        message(2, 1, 1, accepted(3)),
        message(2, 1, 1, accepted(0)),
        message(2, 1, 1, rejected()),
        message(2, 1, 1, stale(5)),
        message(1, 2, 1, snapshot(1, 3)),
    ];
    for envelope in facts {
        is_fact(state, &envelope).unwrap_or_else(|found| panic!("{envelope:?}: {found}"));
    }
    let others = [
        message(1, 2, 1, Message::RequestVote { last: at(1, 1) }),
        message(3, 2, 1, Message::RequestVote { last: at(0, 0) }),
        message(2, 3, 1, Message::VoteGranted),
        message(2, 1, 2, Message::VoteGranted),
        message(2, 3, 1, append(at(0, 0), Vec::new(), 0)),
        message(1, 2, 2, append(at(0, 0), Vec::new(), 0)),
        message(1, 2, 1, append(at(1, 4), Vec::new(), 0)),
        message(1, 2, 1, append(at(2, 3), Vec::new(), 0)),
        message(1, 2, 1, append(at(1, 1), entries(), 0)),
        message(1, 2, 1, append(at(0, 0), entries(), 4)),
        message(2, 1, 1, accepted(4)),
        message(2, 3, 1, accepted(0)),
        message(2, 3, 1, rejected()),
        message(2, 1, 2, stale(5)),
        message(2, 3, 1, snapshot(1, 3)),
        message(1, 2, 1, snapshot(1, 4)),
        message(1, 2, 1, snapshot(2, 3)),
    ];
    for envelope in others {
        assert!(is_fact(state, &envelope).is_err(), "{envelope:?} is not a fact");
        let mut cluster = run.cluster.clone();
        cluster.network.send(envelope);
        let violation = facts_hold(state, &cluster).expect_err("a wrong message in flight");
        assert_eq!(violation.property, "Refinement");
    }
}

#[test]
fn new_cluster_has_no_history() {
    let cluster = Cluster::new(&setup(5));
    let fresh =
        quorate_specification::Abstract::new(setup(5).configuration(), setup(5).ids().collect());
    assert_eq!(Refinement::new(&cluster).abstract_state, fresh);
}

/// Logs like those in Figure 3.6 of the thesis, written by hand [Ongaro14 §3.5]. A run continues
/// from there.
#[test]
fn run_can_start_with_logs_written_by_hand() {
    let terms: [&[u64]; 7] = [
        &[1, 1, 1, 4, 4, 5, 5, 6, 6, 6],
        &[1, 1, 1, 4, 4, 5, 5, 6, 6],
        &[1, 1, 1, 4],
        &[1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6],
        &[1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7],
        &[1, 1, 1, 4, 4, 4, 4],
        &[1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3],
    ];
    let mut run = Run::new(setup(7));
    for (server, terms) in run.cluster.servers.iter_mut().zip(terms) {
        // Entries with the same term and index are equal.
        let entry = |(position, term): (usize, &u64)| quorate_cluster::Entry {
            term: Term(*term),
            payload: quorate_core::Payload::Command(quorate_cluster::Command(
                term * 100 + position as u64,
            )),
        };
        server.disk.log = terms.iter().enumerate().map(entry).collect();
        server.disk.term = Term(7);
        let (id, configuration) = (server.state.id, server.state.first_configuration);
        let (term, log) = (server.disk.term, server.disk.log.clone());
        server.state = quorate_cluster::State::recover(id, configuration, term, None, log);
    }
    run.refinement = Refinement::new(&run.cluster);
    quorate_specification::coupled(&run.refinement.abstract_state, &run.cluster)
        .expect("the histories explain the servers");
    run.elect(n(1));
    assert!(matches!(run.cluster.servers[0].state.role, quorate_core::Role::Leader(_)));
    run.propose(n(1), 1);
    run.settle();
    let lengths: Vec<u64> =
        run.cluster.servers.iter().map(|server| server.disk.log.last_index().0).collect();
    assert_eq!(lengths, [12; 7]);
    run.refinement.abstract_state.check_safety().expect("the abstract protocol is safe");
}

#[test]
fn reads_do_not_change_the_abstract_state() {
    let mut run = settled();
    let state = run.refinement.abstract_state.clone();
    let request: RequestId = run.cluster.next_request();
    let server: ServerId = n(2);
    run.play([Action::Read { server, request }]);
    assert_eq!(run.refinement.abstract_state, state);
}
