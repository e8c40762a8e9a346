//! Turns operators' requests into inputs for the core, and keeps their answers.

use super::changes::{
    Answer, ChangeError, ChangeProgress, ChangeResult, MemberChange, Step, check_no_vote,
    next_membership,
};
use super::cluster_version::ClusterVersion;
use crate::interface::error::Error;
use crate::interface::problem::Problem;
use quorate_core::{
    ChangeRefusal, Configuration, Index, Input, Membership, ServerId, ServerSet, State, Successor,
};

/// The driver's state for membership changes and leadership transfers.
#[derive(Default)]
pub(crate) struct OperatorState {
    /// The commit index at the last heartbeat.
    last_commit: Index,
    /// The commit index one heartbeat earlier, which a successor must have reached.
    earlier_commit: Index,
    /// The results that wait until the status is published.
    answers: Vec<(Answer, ChangeResult)>,
}

impl OperatorState {
    /// Notes the commit index at a heartbeat, against which a successor is measured.
    pub(crate) fn note_heartbeat<C>(&mut self, state: &State<C>) {
        self.earlier_commit = self.last_commit;
        self.last_commit = state.commit_index;
    }

    /// Returns the input of the core for the next step that an operator requests, or the answer if
    /// no step is necessary or possible.
    pub(crate) fn plan<C>(
        &self,
        state: &State<C>,
        now: &Membership,
        version: &ClusterVersion,
        request: Step,
        problems: &[Problem],
    ) -> Result<Input<C>, ChangeResult> {
        let hint = state.leader_hint();
        if hint != Some(state.id) {
            return Err(Err(Error::NotLeader { hint }.into()));
        }

        match request {
            Step::Change(change) => Self::plan_change(state, now, version, &change, problems),
            Step::RemoveLearner(id) => {
                let has_vote = now.configuration.has_voter(id);
                check_no_vote(id, has_vote).map_err(|why| Err(ChangeError::Refused(why)))?;
                Self::plan_change(state, now, version, &MemberChange::Remove(id), problems)
            }
            Step::Transfer(successor) => {
                plan_transfer(state, successor, self.earlier_commit, problems)
            }
        }
    }

    fn plan_change<C>(
        state: &State<C>,
        now: &Membership,
        version: &ClusterVersion,
        change: &MemberChange,
        problems: &[Problem],
    ) -> Result<Input<C>, ChangeResult> {
        let index = state.log.last_membership_index();
        match version.check_learner(now, change).and_then(|()| next_membership(now, change)) {
            Ok(Some(next)) => match check_disks(now, &next.configuration, problems) {
                Ok(()) => Ok(Input::Change(next)),
                Err(why) => Err(Err(ChangeError::Refused(why))),
            },
            Ok(None) if state.membership_is_committed() => Err(Ok(ChangeProgress::Done(index))),
            Ok(None) => Err(Ok(ChangeProgress::Waiting(format!(
                "the change at index {index} is not committed yet"
            )))),
            Err(why) => Err(Err(ChangeError::Refused(why))),
        }
    }

    /// Holds back the result of a request until the status is published.
    pub(crate) fn add_answer(&mut self, answer: Answer, result: ChangeResult) {
        self.answers.push((answer, result));
    }

    /// Answers the operators' requests.
    pub(crate) fn answer(&mut self) {
        for (answer, result) in self.answers.drain(..) {
            answer.give(result);
        }
    }
}

/// Returns the problem of a server whose disk went back in time.
fn rollback_of(problems: &[Problem], server: ServerId) -> Option<&Problem> {
    problems.iter().find(|problem| problem.is_rollback_of(server))
}

/// Checks that a configuration has a majority without the servers whose disks went back in time.
/// They answer, so the core takes them for servers that have caught up.
fn check_disks(now: &Membership, next: &Configuration, problems: &[Problem]) -> Result<(), String> {
    let is_intact = |voter| rollback_of(problems, voter).is_none();
    // A replacement keeps the number of voters, but the present ones must commit it.
    let remedy = if now.configuration.has_majority(is_intact) {
        "replace it first"
    } else {
        "remove it first, and then add and promote a new server"
    };

    match next.all_voters().iter().find(|voter| !is_intact(*voter)) {
        Some(voter) if !next.has_majority(is_intact) => Err(format!(
            "the cluster would depend on {voter}, whose disk went back in time; {remedy}"
        )),
        _ => Ok(()),
    }
}

/// Returns the input with which the leader hands over, or the answer if it cannot.
///
/// A leader accepts no requests until its successor has the whole log [Ongaro14 §3.10]. So it
/// begins only if the successor has an entry of this term, and all that were `committed` one or two
/// heartbeats ago. Under load, even a healthy follower may never have the very last ones.
fn plan_transfer<C>(
    state: &State<C>,
    successor: Successor,
    committed: Index,
    problems: &[Problem],
) -> Result<Input<C>, ChangeResult> {
    let me = state.id;
    let voters = state.configuration().voters();
    // A voter that leaves a joint configuration would have to hand over again.
    let candidates: ServerSet = successor.among(voters, me).collect();

    let refused = |why: String| Err(Err(ChangeError::Refused(why)));
    match successor {
        Successor::Server(id) if id == me => {
            return Err(Ok(ChangeProgress::Done(state.log.last_index())));
        }
        Successor::Server(id) if candidates.is_empty() => {
            return refused(format!("{id} has no vote; the servers are {}", state.configuration()));
        }
        Successor::Any if candidates.is_empty() => {
            return refused(format!("{me} is the only server with a vote; promote another one"));
        }
        Successor::Server(id) => {
            if let Some(problem) = rollback_of(problems, id) {
                return refused(problem.to_string());
            }
        }
        Successor::Any => {}
    }

    let waiting = |why: String| Err(Ok(ChangeProgress::Waiting(why)));
    let closest = state.role.leader().and_then(|leader| {
        let answers = |id| candidates.contains(id) && leader.recently_heard.contains(id);
        let answering = leader.progress.iter().filter(|progress| answers(progress.server));
        Some((answering.max_by_key(|progress| progress.match_index)?, leader.first_index))
    });
    match closest {
        None => waiting("the successor does not answer; start it".into()),
        Some((progress, first)) if progress.match_index < committed.max(first) => waiting(format!(
            "{}, and clients would have to wait for it; let it catch up, or choose another server",
            distance_of(state, progress.server)
        )),
        Some(_) => Ok(Input::Transfer(successor)),
    }
}

/// Returns the outcome of a step that an operator has requested. `refused` is the reason of the
/// core, if it has not taken the step.
pub(crate) fn outcome<C>(state: &State<C>, refused: Option<ChangeRefusal>) -> ChangeResult {
    let index = state.log.last_membership_index();
    let waiting = |why: String| Ok(ChangeProgress::Waiting(why));
    match refused {
        None => Ok(ChangeProgress::Begun(state.log.last_index())),
        Some(ChangeRefusal::Pending | ChangeRefusal::TooDifferent)
            if !state.membership_is_committed() =>
        {
            waiting(format!("another change is under way, at index {index}"))
        }
        Some(ChangeRefusal::Pending | ChangeRefusal::TooDifferent) => {
            waiting("the leader has just been elected".into())
        }
        Some(ChangeRefusal::NotInStep(late)) if !state.configuration().has_voter(late) => {
            waiting(distance_of(state, late))
        }
        // Each server counts as silent for a moment after the leader's election timeout.
        Some(ChangeRefusal::NotInStep(late)) => waiting(format!(
            "{late} does not answer or is far behind, and the cluster would depend on it; start it, \
             or replace it first"
        )),
    }
}

/// Describes how far a server is behind.
fn distance_of<C>(state: &State<C>, server: ServerId) -> String {
    let progress = state.role.leader().and_then(|leader| leader.progress_of(server));
    let durable = progress.map_or(Index::ZERO, |progress| progress.match_index);
    match state.log.last_index().beyond(durable) {
        0 => format!("{server} has not answered for a moment"),
        entries => format!("{server} is {entries} entries behind"),
    }
}

impl From<Error> for ChangeError {
    fn from(error: Error) -> ChangeError {
        ChangeError::Failed(error)
    }
}

#[cfg(test)]
mod tests {
    use super::{ChangeProgress, outcome};
    use quorate_core::{
        ChangeRefusal, Configuration, Entry, Index, Payload, ServerId, ServerSet, State, Term,
    };

    #[test]
    fn committed_change_is_no_longer_under_way() {
        let id = ServerId::new(1).unwrap();
        let single = Configuration::new(ServerSet::only(id)).unwrap();
        let mut state = State::<()>::new(id, single);
        let payload = Payload::Membership(Box::new(single.into()));
        state.log = [Entry { term: Term(1), payload }].into_iter().collect();
        let waits_for = |state: &State<()>, expected: &str| {
            let progress = outcome(state, Some(ChangeRefusal::Pending));
            assert_eq!(progress, Ok(ChangeProgress::Waiting(expected.into())));
        };
        waits_for(&state, "another change is under way, at index 1");
        // The leader of a later term has not committed an entry of its own yet.
        state.commit_index = Index(1);
        waits_for(&state, "the leader has just been elected");
    }
}
