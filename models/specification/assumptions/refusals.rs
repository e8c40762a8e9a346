//! Finds the requests that a server does more than refuse, although it does not lead.
//!
//! Every server can get every input. But a server that does not lead usually refuses requests and
//! ignores its heartbeat timer, and such steps would only use up the budgets of a check. So the
//! checks try each of these inputs on a copy of the server, and leave out the plain refusals.

use crate::assertions::guarded;
use quorate_cluster::{Action, ActionKind, Choices, Cluster, Effects, Setup, State, step_core};
use quorate_core::{Event, Outcome, Parameters, Reply, RequestId, ServerId, Successor};

/// Returns the inputs among `choices` that are meant for a leader, as actions of a server.
pub fn leader_inputs(
    setup: &Setup,
    choices: &Choices,
    state: &State,
    requests: impl Iterator<Item = RequestId>,
) -> Vec<Action> {
    let (server, ids) = (state.id, Vec::<ServerId>::from_iter(setup.ids()));
    let mut actions = vec![Action::HeartbeatTimeout(server)];
    for request in requests {
        actions.push(Action::Propose { server, requests: vec![request] });
        actions.push(Action::Read { server, request });
    }
    if choices.offers(ActionKind::Change) {
        let configurations = choices.changes.after(state.configuration(), &ids);
        actions.extend(configurations.into_iter().map(|next| Action::Change { server, next }));
    }
    let transfer = |id: &ServerId| Action::Transfer { server, successor: Successor::Server(*id) };
    actions.extend(ids.iter().map(transfer));
    actions.retain(|action| choices.offers(action.kind()));
    actions
}

/// Removes the plain refusals from some actions of a server. Such an action is meant for a leader,
/// leaves the server as it is, and has no effect but the reply that a request has failed.
pub fn remove_refused(parameters: &Parameters, state: &State, actions: &mut Vec<Action>) {
    let mut copy = None;
    actions.retain(|action| {
        let Some(input) = action.input() else { return true };
        let mut after = copy.take().unwrap_or_else(|| state.clone());
        let mut effects = Effects::default();
        let stepped = guarded(|| step_core(parameters, &mut after, input, &mut effects));
        copy = (after == *state).then_some(after);
        !(stepped.is_ok() && copy.is_some() && only_refuse(action, effects))
    });
}

/// Returns whether the effects of an action are no more than its refusal.
pub fn only_refuse(action: &Action, mut effects: Effects) -> bool {
    let is_refusal = match (action, &core::mem::take(&mut effects.reply)[..]) {
        (Action::Propose { requests, .. }, [Reply { request, outcome: Outcome::NotLeader(_) }]) => {
            *requests == [*request]
        }
        (Action::Read { request: asked, .. }, [Reply { request, outcome }]) => {
            asked == request && matches!(outcome, Outcome::ReadFailed(_))
        }
        (Action::HeartbeatTimeout(_) | Action::Change { .. } | Action::Transfer { .. }, []) => true,
        _ => false,
    };
    effects.events.retain(|event| !matches!(event, Event::ChangeRefused(_)));
    is_refusal && effects.is_empty()
}

/// Completes the result of [`Cluster::enabled_actions`] with the inputs that it omits, unless they
/// are plain refusals.
pub fn add_unrefused(setup: &Setup, choices: &Choices, cluster: &Cluster, out: &mut Vec<Action>) {
    use ActionKind::{Change, HeartbeatTimeout, Propose, Read, Transfer};
    let is_offered =
        [HeartbeatTimeout, Propose, Read, Change, Transfer].map(|kind| choices.offers(kind));
    if !is_offered.contains(&true) || cluster.due_action(choices.sync, choices.snapshots).is_some()
    {
        return;
    }
    for state in cluster.servers.iter().map(|server| &server.state) {
        let request = [cluster.next_request()].into_iter();
        let mut inputs = leader_inputs(setup, choices, state, request);
        inputs.retain(|input| !out.contains(input));
        remove_refused(&setup.parameters, state, &mut inputs);
        out.append(&mut inputs);
    }
}

#[cfg(test)]
mod tests {
    use super::{Action, Choices, Cluster, Effects, Outcome, Reply, RequestId, Setup};
    use super::{add_unrefused, only_refuse};
    use quorate_cluster::NetworkKind;
    use quorate_core::{Index, Parameters, ServerId};

    #[test]
    fn only_the_failure_of_its_own_request_is_a_plain_refusal() {
        let server = ServerId::new(1).expect("a server");
        let read = Action::Read { server, request: RequestId(1) };
        let answered = |request, outcome| Effects {
            reply: vec![Reply { request: RequestId(request), outcome }],
            ..Effects::default()
        };
        let refused = answered(1, Outcome::ReadFailed(None));
        assert!(only_refuse(&read, refused.clone()));
        let restoring = Effects { restore: Some(Index(1)), ..refused };
        let (served, another) = (Outcome::Readable(Index(0)), Outcome::ReadFailed(None));
        for effects in [Effects::default(), answered(1, served), answered(2, another), restoring] {
            assert!(!only_refuse(&read, effects.clone()), "{effects:?}");
        }
        assert!(!only_refuse(&Action::ElectionTimeout(server), Effects::default()));
    }

    #[test]
    fn omitted_inputs_are_added_if_they_have_an_effect() {
        let setup = Setup::new(1, NetworkKind::InFlight, Parameters::default());
        let (mut cluster, server) = (Cluster::new(&setup), ServerId::new(1).expect("a server"));
        let added = |cluster: &Cluster| {
            let mut actions = Vec::new();
            add_unrefused(&setup, &Choices::all(), cluster, &mut actions);
            Vec::from_iter(actions.iter().map(Action::name))
        };
        assert_eq!(added(&cluster), [""; 0]);
        for action in [Action::ElectionTimeout(server), Action::Sync { server, count: 1 }] {
            cluster.perform(&setup.parameters, &action).expect("a possible action");
        }
        assert_eq!(added(&cluster), ["heartbeat_timeout", "propose", "read"]);
    }
}
