//! Tests what the calm search assumes about the core, besides symmetry.

use crate::assumptions::{Stepped, remove_refused};
use quorate_cluster::{Action, Command, State};
use quorate_core::{Input, Parameters, RequestId};

/// An id like those of clients, which no model reaches.
const FRESH: RequestId = RequestId(1 << 40);

/// An assumption of the calm search. If the core contradicts one, the search has no verdict.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Premise {
    /// All election timers and the heartbeat timers of leaders run when the calm begins.
    TimersRun,
    /// No request waits at a server that does not lead.
    OnlyLeadersServe,
    /// A request with a reused id is treated like one with a fresh id.
    IdsAreOpaque,
}

/// Returns the premise that a reachable state of a server contradicts, if any.
pub(super) fn contradicted_by(parameters: &Parameters, state: &State) -> Option<Premise> {
    if !restarts_timers(|input| Stepped::of(parameters, state.clone(), input)) {
        return Some(Premise::TimersRun);
    }
    (!state.role.is_leader() && accepts_requests(parameters, state))
        .then_some(Premise::OnlyLeadersServe)
}

/// Returns whether the steps of a server restart its expired timers.
fn restarts_timers(step: impl Fn(Input<Command>) -> Option<Stepped>) -> bool {
    let beats = |step: Stepped| step.effects.timers.heartbeat || !step.state.role.is_leader();
    step(Input::ElectionTimeout).is_none_or(|step| step.effects.timers.election)
        && step(Input::HeartbeatTimeout).is_none_or(beats)
}

fn accepts_requests(parameters: &Parameters, state: &State) -> bool {
    let server = state.id;
    let mut requests = vec![
        Action::Propose { server, requests: vec![FRESH] },
        Action::Read { server, request: FRESH },
    ];
    remove_refused(parameters, state, &mut requests);
    !requests.is_empty()
}

/// Returns whether a request has the same result with a fresh id, apart from that id.
pub(super) fn ignores_id(reused: RequestId, step: impl Fn(RequestId) -> Option<Stepped>) -> bool {
    // The text covers every field that holds an id, also those that an edit of the core adds.
    let text =
        |id| format!("{:?}", step(id)).replace(&format!("{FRESH:?}"), &format!("{reused:?}"));
    text(reused) == text(FRESH)
}

#[cfg(test)]
mod tests {
    use super::{Input, Parameters, RequestId, State, Stepped};
    use super::{accepts_requests, contradicted_by, ignores_id, restarts_timers};
    use quorate_cluster::{Action, Cluster, NetworkKind, Setup};
    use quorate_core::ServerId;

    /// Returns a single server before and after its election.
    fn follower_and_leader() -> [State; 2] {
        let setup = Setup::new(1, NetworkKind::InFlight, Parameters::default());
        let (mut cluster, server) = (Cluster::new(&setup), ServerId::new(1).expect("a server"));
        let follower = cluster.servers[0].state.clone();
        for action in [Action::ElectionTimeout(server), Action::Sync { server, count: 1 }] {
            cluster.perform(&setup.parameters, &action).expect("a possible action");
        }
        [follower, cluster.servers[0].state.clone()]
    }

    #[test]
    fn only_a_leader_may_accept_requests() {
        let (parameters, servers) = (&Parameters::default(), follower_and_leader());
        assert_eq!(servers.each_ref().map(|one| accepts_requests(parameters, one)), [false, true]);
        assert_eq!(servers.each_ref().map(|one| contradicted_by(parameters, one)), [None, None]);
    }

    #[test]
    fn each_server_must_restart_its_election_timer_and_a_leader_its_heartbeat_timer() {
        let passes = |election, heartbeat| {
            follower_and_leader().map(|state| {
                restarts_timers(|input| {
                    let mut step = Stepped::of(&Parameters::default(), state.clone(), input)?;
                    step.effects.timers.election &= election;
                    step.effects.timers.heartbeat &= heartbeat;
                    Some(step)
                })
            })
        };
        assert_eq!(passes(true, true), [true, true]);
        assert_eq!(passes(true, false), [true, false]);
        assert_eq!(passes(false, true), [false, false]);
    }

    #[test]
    fn a_step_may_store_an_id_but_not_depend_on_it() {
        let ([follower, leader], reused) = (follower_and_leader(), RequestId(u64::MAX));
        let read =
            |state: &State, id| Stepped::of(&Parameters::default(), state.clone(), Input::Read(id));
        assert!(ignores_id(reused, |id| read(&leader, id)));
        assert!(!ignores_id(reused, |id| read(if id == reused { &leader } else { &follower }, id)));
    }
}
