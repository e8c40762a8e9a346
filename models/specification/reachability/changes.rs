//! Reachability goals for membership changes.

use super::clients::read_served;
use super::elections::{leader_elected, stepped_down};
use super::{Step, arrival, entry_at, leads, performed, step};
use crate::transition::Transition;
use quorate_core::{AbstractAction, Configuration, Message, ServerSet, StepDown};

/// Returns whether a leader appended a configuration that passes a test. The test receives the
/// configuration in force before.
fn changed(
    transition: &Transition<'_>,
    test: impl Fn(&Step<'_>, [&Configuration; 2]) -> bool,
) -> bool {
    let has_changed = performed(transition, |action| {
        matches!(action, AbstractAction::ChangeConfiguration { .. })
    });
    let step = step(transition).filter(|_| has_changed);
    step.is_some_and(|step| test(&step, [step.before.configuration(), step.after.configuration()]))
}

pub(super) fn server_replaced(transition: &Transition<'_>) -> bool {
    changed(transition, |_, [old, new]| {
        let lacks =
            |some: ServerSet, all: ServerSet| some.iter().any(|server| !all.contains(server));
        old.is_joint()
            && !new.is_joint()
            && lacks(old.outgoing(), new.voters())
            && lacks(new.voters(), old.outgoing())
    })
}

pub(super) fn change_rolled_back(transition: &Transition<'_>) -> bool {
    step(transition).is_some_and(|Step { before, after, .. }| {
        let index = before.log.last_membership_index();
        let [old, new] = [before, after].map(|state| entry_at(transition, &state.log, index));
        old != new && before.configuration() != after.configuration()
    })
}

pub(super) fn leader_removed_itself(transition: &Transition<'_>) -> bool {
    changed(transition, |step, [old, new]| {
        let id = step.after.id;
        old.has_voter(id) && !new.has_voter(id)
    })
}

pub(super) fn learner_promoted(transition: &Transition<'_>) -> bool {
    changed(transition, |_, [old, new]| {
        old.learners().iter().any(|learner| new.voters().contains(learner))
    })
}

pub(super) fn new_voter_decided(transition: &Transition<'_>) -> bool {
    let Some(Step { before, .. }) = step(transition) else { return false };
    performed(transition, |action| {
        let AbstractAction::BecomeLeader { votes, .. } = action else { return false };
        let is_founder =
            |voter| votes.contains(voter) && before.first_configuration.has_voter(voter);
        !before.configuration().has_majority(is_founder)
    })
}

pub(super) fn leader_handed_over(transition: &Transition<'_>) -> bool {
    stepped_down(transition, StepDown::HandedOver)
}

pub(super) fn learner_acknowledged(transition: &Transition<'_>) -> bool {
    arrival(transition).is_some_and(|(Step { before, .. }, envelope)| {
        matches!(envelope.message, Message::AppendAccepted { .. })
            && leads(before)
            && envelope.term == before.current_term
            && before.configuration().learners().contains(envelope.from)
    })
}

/// Returns whether a step begins and ends in a joint configuration.
fn stays_joint(transition: &Transition<'_>) -> bool {
    step(transition).is_some_and(|Step { before, after, .. }| {
        before.configuration().is_joint() && after.configuration().is_joint()
    })
}

pub(super) fn elected_while_joint(transition: &Transition<'_>) -> bool {
    stays_joint(transition) && leader_elected(transition)
}

pub(super) fn read_served_while_joint(transition: &Transition<'_>) -> bool {
    stays_joint(transition) && read_served(transition)
}
