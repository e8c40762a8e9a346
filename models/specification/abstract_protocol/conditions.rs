//! Evaluates the guards. Each function has the name of its guard, and returns the values that
//! violate it.
//!
//! [`GUARDS`](super::GUARDS) explains the guards.

use super::configurations::is_near;
use super::guards::GuardFailed;
use super::{Abstract, AbstractServer, Leadership, logs};
use crate::rules;
use quorate_core::{Configuration, Entry, Index, LogPosition, Payload, ServerId, ServerSet, Term};

/// Returns a [`GuardFailed`] with a reason unless the condition holds.
fn require(
    holds: bool,
    action: &'static str,
    guard: &'static str,
    why: impl FnOnce() -> String,
) -> Result<(), GuardFailed> {
    require_some(holds.then_some(()), action, guard, why)
}

/// Returns the value, or a [`GuardFailed`] with a reason if there is none.
fn require_some<T>(
    value: Option<T>,
    action: &'static str,
    guard: &'static str,
    why: impl FnOnce() -> String,
) -> Result<T, GuardFailed> {
    value.ok_or_else(|| GuardFailed { action, guard, why: why() })
}

pub(super) fn value_is_given<V>(
    action: &'static str,
    term: Term,
    index: Index,
    value: Option<V>,
) -> Result<V, GuardFailed> {
    require_some(value, action, "value_is_given", || {
        format!("the leader of term {term} has no such entry at index {index}")
    })
}

pub(super) fn configuration_stays<C>(payload: &Payload<C>) -> Result<(), GuardFailed> {
    let stays = payload.membership().is_none();
    require(stays, "leader_append", "configuration_stays", || {
        "the entry has another configuration".to_owned()
    })
}

/// `is_chosen`, where no chosen entry covers the index.
pub(super) fn some_chooser(
    index: Index,
    chooser: Option<LogPosition>,
) -> Result<LogPosition, GuardFailed> {
    require_some(chooser, "apply", "is_chosen", || {
        format!("no term has chosen index {index} or a later one")
    })
}

/// Guards on terms and votes.
impl<C> Abstract<C> {
    pub(super) fn is_a_node(
        &self,
        action: &'static str,
        server: ServerId,
    ) -> Result<&AbstractServer<C>, GuardFailed> {
        require_some(self.nodes.get(&server), action, "is_a_node", || {
            format!("there is no server {server}")
        })
    }

    /// Returns the term of a server, or zero if it does not exist.
    fn term_of(&self, server: ServerId) -> Term {
        self.nodes.get(&server).map_or(Term::ZERO, |node| node.term)
    }

    pub(super) fn term_not_left(
        &self,
        action: &'static str,
        server: ServerId,
        term: Term,
    ) -> Result<(), GuardFailed> {
        let current = self.term_of(server);
        require(current <= term, action, "term_not_left", || {
            format!("{server} is in term {current}, after term {term}")
        })
    }

    pub(super) fn term_not_seen(
        &self,
        action: &'static str,
        server: ServerId,
        term: Term,
    ) -> Result<(), GuardFailed> {
        let current = self.term_of(server);
        require(current < term, action, "term_not_seen", || {
            format!("{server} is in term {current} and has reached term {term}")
        })
    }

    pub(super) fn is_candidate(
        &self,
        action: &'static str,
        candidate: ServerId,
        term: Term,
    ) -> Result<&[Entry<C>], GuardFailed> {
        let log = self.candidates.get(&(term, candidate)).map(Vec::as_slice);
        require_some(log, action, "is_candidate", || {
            format!("{candidate} is not a candidate of term {term}")
        })
    }

    pub(super) fn vote_is_free(
        &self,
        server: ServerId,
        candidate: ServerId,
        term: Term,
    ) -> Result<(), GuardFailed> {
        let other = self.voted.get(&(term, server)).filter(|voted| **voted != candidate);
        other.map_or(Ok(()), |other| {
            let why = format!("{server} voted for {other} in term {term}, not for {candidate}");
            Err(GuardFailed { action: "grant_vote", guard: "vote_is_free", why })
        })
    }

    pub(super) fn log_is_up_to_date(
        candidate: ServerId,
        candidate_log: &[Entry<C>],
        voter: ServerId,
        voter_log: &[Entry<C>],
    ) -> Result<(), GuardFailed> {
        let theirs = logs::last_position(candidate_log);
        let ours = logs::last_position(voter_log);
        require(
            rules::recency(theirs) >= rules::recency(ours),
            "grant_vote",
            "log_is_up_to_date",
            || {
                format!(
                    "the log of {voter} ends at {ours}, the log of candidate {candidate} at {theirs}"
                )
            },
        )
    }

    pub(super) fn not_leader_yet(&self, server: ServerId, term: Term) -> Result<(), GuardFailed> {
        let leads = self.leaders.get(&term).is_some_and(|leader| leader.server == server);
        require(!leads, "become_leader", "not_leader_yet", || {
            format!("{server} is already the leader of term {term}")
        })
    }

    pub(super) fn votes_are_a_quorum(
        &self,
        votes: ServerSet,
        log: &[Entry<C>],
    ) -> Result<(), GuardFailed> {
        is_a_quorum(votes, self.last_configuration(log), "become_leader", "votes_are_a_quorum")
    }

    pub(super) fn votes_were_cast(
        &self,
        server: ServerId,
        term: Term,
        votes: ServerSet,
    ) -> Result<(), GuardFailed> {
        let missing = votes.iter().find(|voter| self.voted.get(&(term, *voter)) != Some(&server));
        missing.map_or(Ok(()), |voter| {
            let why = match self.voted.get(&(term, voter)) {
                Some(other) => format!("{voter} voted for {other}, not {server}, in term {term}"),
                None => format!("{voter} has not voted in term {term}"),
            };
            Err(GuardFailed { action: "become_leader", guard: "votes_were_cast", why })
        })
    }
}

/// Guards on logs.
impl<C> Abstract<C> {
    pub(super) fn term_has_leader(
        &self,
        action: &'static str,
        term: Term,
    ) -> Result<&Leadership<C>, GuardFailed> {
        require_some(self.leaders.get(&term), action, "term_has_leader", || {
            format!("term {term} has no leader")
        })
    }

    pub(super) fn index_is_next(
        action: &'static str,
        leader: &Leadership<C>,
        index: Index,
    ) -> Result<(), GuardFailed> {
        let next = logs::last_index(&leader.log).next();
        require(index == next, action, "index_is_next", || {
            format!(
                "the index is {index}, but the next entry of leader {} has index {next}",
                leader.server
            )
        })
    }

    pub(super) fn configuration_is_chosen(
        &self,
        term: Term,
        leader: &Leadership<C>,
    ) -> Result<(), GuardFailed> {
        let reign = leader.reign(term);
        let indices = self.chosen.get(&term);
        let is_chosen = indices.is_some_and(|indices| indices.range(reign..).next().is_some());
        require(is_chosen, "change_configuration", "configuration_is_chosen", || {
            format!("the leader of term {term} has committed no entry since index {reign}")
        })
    }

    pub(super) fn configuration_is_near(
        &self,
        leader: &Leadership<C>,
        next: &Configuration,
    ) -> Result<(), GuardFailed> {
        let current = self.last_configuration(&leader.log);
        require(is_near(&current, next), "change_configuration", "configuration_is_near", || {
            format!("a majority of {} need not meet one of {}", voters(next), voters(&current))
        })
    }

    pub(super) fn leader_holds_last(
        leader: &Leadership<C>,
        term: Term,
        last: Index,
    ) -> Result<(), GuardFailed> {
        let holds = logs::at(&leader.log, last).is_some();
        require(holds, "replicate", "leader_holds_last", || {
            format!("the log of the leader of term {term} has no entry at index {last}")
        })
    }

    pub(super) fn previous_not_after_last(previous: Index, last: Index) -> Result<(), GuardFailed> {
        require(previous <= last, "replicate", "previous_not_after_last", || {
            format!("the copied entries begin after index {previous} and end at {last}")
        })
    }

    pub(super) fn previous_matches(
        server: ServerId,
        log: &[Entry<C>],
        term: Term,
        leader_log: &[Entry<C>],
        previous: Index,
    ) -> Result<(), GuardFailed> {
        let (held, led) = (logs::term_at(log, previous), logs::term_at(leader_log, previous));
        let matches = previous == Index::ZERO || (held.is_some() && held == led);
        require(matches, "replicate", "previous_matches", || {
            let (held, led) = (entry_term(held), entry_term(led));
            format!(
                "at index {previous} {server} has {held}, and the leader of term {term} has {led}"
            )
        })
    }

    pub(super) fn entry_is_of_term(
        leader: &Leadership<C>,
        term: Term,
        index: Index,
    ) -> Result<(), GuardFailed> {
        let found = logs::term_at(&leader.log, index);
        require(found == Some(term), "commit", "entry_is_of_term", || {
            format!("at index {index} the leader of term {term} has {}", entry_term(found))
        })
    }

    pub(super) fn acknowledgers_are_a_quorum(
        &self,
        acknowledged: ServerSet,
        leader: &Leadership<C>,
        index: Index,
    ) -> Result<(), GuardFailed> {
        let configuration = self.configuration_at(&leader.log, index);
        is_a_quorum(acknowledged, configuration, "commit", "acknowledgers_are_a_quorum")
    }

    pub(super) fn all_acknowledged(
        &self,
        term: Term,
        index: Index,
        acknowledged: ServerSet,
    ) -> Result<(), GuardFailed> {
        let missing = acknowledged.iter().find(|server| self.acked_index(term, *server) < index);
        missing.map_or(Ok(()), |server| {
            let acked = self.acked_index(term, server);
            let why = format!(
                "{server} has acknowledged index {acked} to the leader of term {term}, not {index}"
            );
            Err(GuardFailed { action: "commit", guard: "all_acknowledged", why })
        })
    }

    pub(super) fn is_chosen(&self, chooser: LogPosition) -> Result<(), GuardFailed> {
        let indices = self.chosen.get(&chooser.term);
        let chosen = indices.is_some_and(|indices| indices.contains_key(&chooser.index));
        require(chosen, "apply", "is_chosen", || {
            format!("the leader of term {} has not chosen index {}", chooser.term, chooser.index)
        })
    }

    pub(super) fn chosen_term_seen(&self, server: ServerId, term: Term) -> Result<(), GuardFailed> {
        let current = self.term_of(server);
        require(current >= term, "apply", "chosen_term_seen", || {
            format!("{server} is in term {current}, before term {term}")
        })
    }

    pub(super) fn index_not_after_chosen(
        index: Index,
        chooser: LogPosition,
    ) -> Result<(), GuardFailed> {
        require(index <= chooser.index, "apply", "index_not_after_chosen", || {
            format!("index {index} is after the chosen index {}", chooser.index)
        })
    }

    pub(super) fn holds_chosen_entry<'a>(
        &self,
        server: ServerId,
        node: &'a AbstractServer<C>,
        index: Index,
        term: Term,
    ) -> Result<&'a Entry<C>, GuardFailed> {
        let held = logs::at(&node.log, index);
        let led = self.leaders.get(&term).and_then(|leader| logs::term_at(&leader.log, index));
        let chosen = held.filter(|entry| Some(entry.term) == led);
        require_some(chosen, "apply", "holds_chosen_entry", || {
            let led = entry_term(led);
            let held = entry_term(held.map(|entry| entry.term));
            format!("at index {index} {server} has {held}, and the leader of term {term} has {led}")
        })
    }
}

/// Checks that servers are a majority of a configuration.
fn is_a_quorum(
    servers: ServerSet,
    configuration: Configuration,
    action: &'static str,
    guard: &'static str,
) -> Result<(), GuardFailed> {
    require(rules::is_quorum(&configuration, servers), action, guard, || {
        format!("{} is not a majority of {}", set(servers), voters(&configuration))
    })
}

/// Formats the voters of a configuration.
fn voters(configuration: &Configuration) -> String {
    let sets: Vec<String> = rules::voter_sets(configuration).map(set).collect();
    sets.join(" and ")
}

/// Describes the term of an entry that may be missing.
fn entry_term(term: Option<Term>) -> String {
    term.map_or_else(|| "no entry".to_owned(), |term| format!("an entry of term {term}"))
}

/// Formats a set of servers.
fn set(servers: ServerSet) -> String {
    let names: Vec<String> = servers.iter().map(|server| server.to_string()).collect();
    format!("{{{}}}", names.join(", "))
}
