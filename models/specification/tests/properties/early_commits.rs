//! Tests that the end-to-end properties accept a follower that commits before its leader, and still
//! hold it to what it has applied and answered.

use crate::common::{Run, n};
use quorate_cluster::{Action, BeforeStep, Effects, ServerStep, WaitingKind};
use quorate_core::{AbstractAction, Applied, Event, Index, Outcome, Reply, RequestId, Term};
use quorate_specification::PROPERTIES;

/// Returns a run in which n2 has applied a command at index 2 that its leader has not committed. The
/// step of n2 also has these effects.
fn applied_early(effects: Effects) -> Run {
    let mut run = Run::new(3);
    run.elect(1, &[1, 2, 3]);
    run.propose(1, 1);
    run.deliver(1, 2);
    run.sync(2);
    run.lose_all();

    let state = &mut run.cluster.servers[1].state;
    let before = BeforeStep::of(state);
    state.commit_index = Index(2);
    state.last_applied = Index(2);
    let apply = Some(Applied { first: Index(2), last: Index(2) });
    let step = ServerStep { server: n(2), effects: Effects { apply, ..effects } };
    run.cluster.history.note_step(before, state, &step);
    run
}

/// Returns the properties that the last state of a run violates.
fn violated(run: &Run) -> Vec<&'static str> {
    let violated = PROPERTIES.iter().filter(|property| property.state(&run.cluster).is_err());
    violated.map(|property| property.name).collect()
}

/// Sends a read to the leader, and returns the index that it must see.
fn must_see(mut run: Run) -> Index {
    let request = run.cluster.next_request();
    run.act(Action::Read { server: n(1), request });
    match run.cluster.clients.waiting[&request].kind {
        WaitingKind::Read { must_see } => must_see,
        WaitingKind::Write => panic!("{request} is a read"),
    }
}

#[test]
fn an_early_commit_breaks_only_a_local_rule_whatever_the_core_reports() {
    let acknowledged = [n(1), n(2)].into_iter().collect();
    let commit = AbstractAction::Commit { term: Term(1), index: Index(2), acknowledged };
    for events in [vec![], vec![Event::Performed(commit)]] {
        let run = applied_early(Effects { events, ..Effects::default() });
        assert_eq!(violated(&run), ["CommitKnown"]);
        assert_eq!(must_see(run), Index(1));
    }
}

#[test]
fn a_read_must_see_what_a_follower_has_told_a_client() {
    for outcome in [Outcome::Written(Index(2)), Outcome::Readable(Index(1))] {
        let reply = vec![Reply { request: RequestId(1), outcome }];
        assert_eq!(must_see(applied_early(Effects { reply, ..Effects::default() })), Index(2));
    }
}

#[test]
fn a_read_must_see_the_entry_once_the_leader_has_committed_it() {
    let mut run = applied_early(Effects::default());
    run.heartbeat(1);
    run.settle(&[1, 2]);
    assert!(violated(&run).is_empty());
    assert_eq!(must_see(run), Index(2));
}

#[test]
fn the_first_server_that_applies_an_index_fixes_its_entry() {
    let mut run = applied_early(Effects::default());
    run.crash(1, 0);
    run.crash(2, 0);
    run.elect(3, &[1, 3]);
    assert!(violated(&run).contains(&"StateMachineSafety"), "{:?}", violated(&run));
}

#[test]
fn the_commit_of_a_leader_is_recorded_without_its_event() {
    let mut run = Run::new(3);
    run.elect(1, &[1, 2, 3]);
    let mut past =
        run.last_where(|past| past.before.history.committed != past.after.history.committed);
    past.effects().events.clear();

    let before = BeforeStep::of(&past.before.servers[0].state);
    let mut history = past.before.history;
    history.note_step(before, &past.after.servers[0].state, &past.result.step.unwrap());
    assert_eq!(history.published_index(), Index(1));
}
