//! The property `Formulas` refuses false steps and false messages.
//!
//! In a run, the refinement check would refuse them first, so these tests call `Formulas` directly.

use crate::walk::fresh;
use quorate_cluster::{Command, Envelope};
use quorate_core::{AbstractAction, Message, ServerId, Term};
use quorate_proofs::evaluate::Formulas;
use quorate_specification::{Abstract, AbstractStep, ExtraCheck};

const TERM: Term = Term(1);

fn n(number: u32) -> ServerId {
    ServerId::new(number).expect("not zero")
}

/// Returns a state in which n1 and n2 are candidates, and n3 has voted for n1.
fn contested_election() -> Abstract<Command> {
    let mut state = fresh(3, 3);
    state.become_candidate(n(1), TERM).expect("a new term");
    state.become_candidate(n(2), TERM).expect("a new term");
    state.grant_vote(n(3), n(1), TERM).expect("the first vote");
    state
}

fn check_step(
    before: &Abstract<Command>,
    action: &AbstractAction,
    after: &Abstract<Command>,
) -> Result<(), String> {
    let formulas = Formulas::own().expect("the description fits");
    formulas.check_step(&AbstractStep { before, action, payload: None, after })
}

#[test]
fn second_vote_in_a_term_is_refused() {
    let before = contested_election();
    let vote_for = |candidate| {
        let action = AbstractAction::GrantVote { server: n(3), candidate, term: TERM };
        let mut after = before.clone();
        after.voted.insert((TERM, n(3)), candidate);
        check_step(&before, &action, &after)
    };

    assert_eq!(vote_for(n(1)), Ok(()));
    let why = vote_for(n(2)).expect_err("n3 has voted for n1");
    assert_eq!(why, "no step of grant_vote: guard vote_is_free does not hold");
}

#[test]
fn allowed_step_to_a_state_that_breaks_an_invariant_is_refused() {
    // n3 has voted for a server that is not a candidate.
    let mut before = contested_election();
    before.candidates.remove(&(TERM, n(1)));

    let action = AbstractAction::BumpTerm { server: n(2), term: Term(2) };
    let mut after = before.clone();
    after.perform(&action, None).expect("the guards hold");

    let why = check_step(&before, &action, &after).expect_err("a vote without a candidate");
    assert!(why.starts_with("vote_seen does not hold"), "{why}");
}

#[test]
fn message_with_a_vote_that_was_not_cast_is_refused() {
    let formulas = Formulas::own().expect("the description fits");
    let state = contested_election();
    let send_vote = |to| {
        let envelope = Envelope { from: n(3), to, term: TERM, message: Message::VoteGranted };
        formulas.check_message(&state, &envelope)
    };

    assert_eq!(send_vote(n(1)), Ok(()));
    let why = send_vote(n(2)).expect_err("n3 has voted for n1");
    assert_eq!(why, "gave_vote does not hold");
}
