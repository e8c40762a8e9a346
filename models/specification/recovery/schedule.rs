//! A cluster that follows a fair schedule: writes finish at once, and messages arrive in the order
//! in which they were sent. Servers that are down take no steps.

use super::status::{Places, Status};
use super::steps::{Steps, Stimulus};
use quorate_cluster::State;
use quorate_core::{Index, Role};
use std::collections::VecDeque;

/// The number of rounds that a schedule may take. A leader of an old term needs a round or two to
/// step down, and an election needs a round. The others are for heartbeats, which repeat lost
/// messages and carry the last commit index.
pub(super) const ROUNDS: u64 = 10;

/// The number of messages after which a cluster must be at rest.
const MAX_DELIVERIES: usize = 100_000;

/// A cluster that can return to its beginning, so that several schedules start from there.
pub(super) struct Schedule<'a, S: Steps> {
    steps: &'a mut S,
    beginning: Vec<S::Server>,
    servers: Vec<S::Server>,
    up: Places,
    in_flight: VecDeque<(usize, S::Message)>,
    /// The index of the proposed command, once a leader has reported it as written.
    written: Option<Index>,
}

impl<'a, S: Steps> Schedule<'a, S> {
    /// Finishes all writes of the servers. The messages that this sends are lost.
    pub(super) fn begin<'s>(steps: &'a mut S, states: impl Iterator<Item = &'s State>) -> Self {
        let mut in_flight = VecDeque::with_capacity(16);
        let begin = |state| {
            let mut server = steps.server(state);
            steps.step(&mut server, Stimulus::Begin, &mut in_flight);
            server
        };
        let beginning: Vec<S::Server> = states.map(begin).collect();
        Schedule { steps, beginning, servers: Vec::new(), up: Places(0), in_flight, written: None }
    }

    /// Returns to the beginning, with these servers up.
    pub(super) fn restart(&mut self, up: Places) {
        self.servers.clone_from(&self.beginning);
        self.up = up;
        self.in_flight.clear();
        self.written = None;
    }

    /// Plays a recovery that reads only the servers that are `up`, unless it has succeeded for the
    /// same ones beside other servers.
    pub(super) fn recover_once(
        &mut self,
        up: Places,
        play: impl FnOnce(&mut Self) -> Result<u64, String>,
    ) -> Result<(), String> {
        if !self.steps.have_recovered(&self.beginning, up) {
            play(self)?;
            self.steps.note_recovery(&self.beginning, up);
        }
        Ok(())
    }

    /// Returns the status of each server at the beginning.
    pub(super) fn beginning(&self) -> Vec<Status> {
        self.beginning.iter().map(|server| self.steps.status(server)).collect()
    }

    pub(super) fn has_pre_votes(&self) -> bool {
        self.steps.parameters().pre_vote
    }

    pub(super) const fn up(&self) -> Places {
        self.up
    }

    pub(super) const fn written(&self) -> Option<Index> {
        self.written
    }

    pub(super) fn state(&self, place: usize) -> &State {
        self.steps.state(&self.servers[place])
    }

    pub(super) fn status(&self, place: usize) -> Status {
        self.steps.status(&self.servers[place])
    }

    /// Returns the leader with the newest term, among the servers that are up.
    pub(super) fn leader(&self) -> Option<usize> {
        let leaders = self.up.iter().filter(|place| self.status(*place).is_leader);
        leaders.max_by_key(|place| self.status(*place).term)
    }

    /// Gives a server an input.
    pub(super) fn step(&mut self, place: usize, stimulus: Stimulus<S::Message>) {
        let written = self.steps.step(&mut self.servers[place], stimulus, &mut self.in_flight);
        self.written = written.or(self.written);
    }

    /// Delivers messages until none is in flight.
    pub(super) fn settle(&mut self) -> Result<(), String> {
        for _ in 0..MAX_DELIVERIES {
            let Some((receiver, message)) = self.in_flight.pop_front() else { return Ok(()) };
            if self.up.contains(receiver) {
                self.step(receiver, Stimulus::Receive(message));
            }
        }
        Err(format!("the servers still exchange messages after {MAX_DELIVERIES} deliveries"))
    }

    /// Describes how far a server has come with an election.
    pub(super) fn describe_election(&self, place: usize) -> String {
        let State { id, current_term: term, role, .. } = self.state(place);
        match role {
            Role::Leader(_) => format!("{id} leads term {term}"),
            Role::Candidate(candidate) => {
                format!(
                    "{id} has only the votes of {} in term {term}",
                    list(candidate.votes.iter())
                )
            }
            Role::Follower(follower) => match follower.pre_votes.filter(|set| !set.is_empty()) {
                Some(granted) => format!("{id} has only the pre-votes of {}", list(granted.iter())),
                None => format!("{id} remains a follower in term {term}"),
            },
        }
    }
}

/// Returns the items in words: `n1, n2 and n3`.
pub(super) fn list(items: impl Iterator<Item = impl ToString>) -> String {
    let items: Vec<String> = items.map(|item| item.to_string()).collect();
    match items.as_slice() {
        [] => "no server".to_owned(),
        [only] => only.clone(),
        [others @ .., last] => format!("{} and {last}", others.join(", ")),
    }
}
