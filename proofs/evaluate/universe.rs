//! The elements of each sort, collected from the states of a step.
//!
//! The description holds for any number of servers, terms, indices and values. A structure contains
//! only those of its states:
//!
//! - all servers
//! - the configurations of all log entries
//! - all majorities of these configurations, because the formulas must hold for all of them
//! - all terms and all indices from zero to the greatest
//! - the payloads of all log entries, each with the configuration in force from the entry on
//!
//! Index zero stands for the position before the first entry of a log. It has term zero and the
//! initial configuration.
//!
//! An action with another value has no counterpart in the description. An example is a commit by
//! servers that are not a majority.

use quorate_cluster::Command;
use quorate_core::{
    AbstractAction, Configuration, Entry, Index, LogPosition, Payload, ServerId, ServerSet, Term,
};
use quorate_specification::rules;
use quorate_specification::{Abstract, AbstractStep};
use std::fmt;

use super::tables::Element;

/// The elements of each sort. The number of an element is its position.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Universe {
    /// The sort `node`.
    pub servers: Vec<ServerId>,
    /// The sort `config`, sorted. It contains the initial configuration.
    pub configurations: Vec<Configuration>,
    /// The sort `quorum`: each set of servers that is a majority of some configuration.
    pub majorities: Vec<ServerSet>,
    /// The sort `term`, from zero to this term.
    pub last_term: Term,
    /// The sort `index`, from zero to this index.
    pub last_index: Index,
    /// The sort `value`, sorted. It contains a no-op with the initial configuration.
    pub values: Vec<Value>,
}

/// The payload of an entry, and the configuration in force from the entry on.
pub type Value = (Payload<Command>, Configuration);

/// A value that is not an element of its sort.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NoElement {
    /// The sort.
    pub sort: &'static str,
    /// The value.
    pub what: String,
}

impl fmt::Display for NoElement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} is not an element of sort {}", self.what, self.sort)
    }
}

impl Universe {
    /// Collects the elements of a state.
    pub fn of_state(state: &Abstract<Command>) -> Universe {
        let mut universe = Universe::of_initial_members(state);
        universe.add_state(state);
        universe.end()
    }

    /// Collects the elements of a step: the action and both states.
    pub fn of_step(step: &AbstractStep<'_>) -> Universe {
        let mut universe = Universe::of_initial_members(step.before);
        universe.add_state(step.before);
        universe.add_state(step.after);
        universe.add_action(step);
        universe.end()
    }

    fn of_initial_members(state: &Abstract<Command>) -> Universe {
        Universe {
            servers: state.nodes.keys().copied().collect(),
            configurations: Vec::new(),
            majorities: Vec::new(),
            last_term: Term::ZERO,
            last_index: Index::ZERO,
            values: vec![(Payload::NoOp, state.founders)],
        }
    }

    fn add_term(&mut self, term: Term) {
        self.last_term = self.last_term.max(term);
    }

    fn add_index(&mut self, index: Index) {
        self.last_index = self.last_index.max(index);
    }

    fn add_log(&mut self, state: &Abstract<Command>, log: &[Entry<Command>]) {
        self.add_index(Index(log.len() as u64));
        let mut configuration = state.founders;
        for entry in log {
            self.add_term(entry.term);
            let value = value_of(&entry.payload, configuration);
            configuration = value.1;
            if self.values.last() != Some(&value) {
                self.values.push(value);
            }
        }
    }

    fn add_state(&mut self, state: &Abstract<Command>) {
        for node in state.nodes.values() {
            self.add_term(node.term);
            self.add_log(state, &node.log);
        }
        state.voted.keys().for_each(|(term, _)| self.add_term(*term));
        for ((term, _), log) in &state.candidates {
            self.add_term(*term);
            self.add_log(state, log);
        }
        for (term, leader) in &state.leaders {
            self.add_term(*term);
            self.add_log(state, &leader.log);
        }
        for ((term, _), index) in &state.acked {
            self.add_term(*term);
            self.add_index(*index);
        }
        for (term, chosen) in &state.chosen {
            self.add_term(*term);
            chosen.keys().for_each(|index| self.add_index(*index));
        }
        for ((_, index), entries) in &state.applied {
            self.add_index(*index);
            for (chooser, entry) in entries {
                self.add_term(chooser.term);
                self.add_index(chooser.index);
                self.add_term(entry.term);
                self.values.push(applied_value(state, *index, chooser.term, entry));
            }
        }
    }

    fn add_action(&mut self, step: &AbstractStep<'_>) {
        let state = step.before;
        match *step.action {
            AbstractAction::BumpTerm { term, .. }
            | AbstractAction::BecomeCandidate { term, .. }
            | AbstractAction::GrantVote { term, .. } => self.add_term(term),
            AbstractAction::BecomeLeader { term, server, .. } => {
                self.add_term(term);
                let log = state.candidate_log(term, server);
                self.add_index(Index(log.len() as u64 + 1));
                self.values.push((Payload::NoOp, state.last_configuration(log)));
            }
            AbstractAction::LeaderAppend { term, index }
            | AbstractAction::ChangeConfiguration { term, index } => {
                self.add_term(term);
                self.add_index(index);
                self.values
                    .extend(step.payload.map(|payload| appended_value(state, term, payload)));
            }
            AbstractAction::Commit { term, index, .. } => {
                self.add_term(term);
                self.add_index(index);
            }
            AbstractAction::Replicate { term, previous, last, .. } => {
                self.add_term(term);
                self.add_index(previous);
                self.add_index(last);
            }
            AbstractAction::Apply { index, .. } => self.add_index(index),
        }
    }

    fn end(mut self) -> Universe {
        self.values.sort_unstable();
        self.values.dedup();
        self.configurations = self.values.iter().map(|(_, configuration)| *configuration).collect();
        self.configurations.sort_unstable();
        self.configurations.dedup();
        let subsets = self.servers.iter().copied().collect::<ServerSet>().subsets();
        let is_majority = |set: &ServerSet| {
            self.configurations.iter().any(|configuration| rules::is_quorum(configuration, *set))
        };
        self.majorities = subsets.into_iter().filter(is_majority).collect();
        self
    }

    /// Returns the element for a server.
    ///
    /// # Errors
    /// Fails if there is no such server.
    pub fn node(&self, server: ServerId) -> Result<Element, NoElement> {
        let place = self.servers.iter().position(|known| *known == server);
        element("node", place, || server.to_string())
    }

    /// Returns the element for a set of servers.
    ///
    /// # Errors
    /// Fails if the set is not a majority of any configuration.
    pub fn quorum(&self, servers: ServerSet) -> Result<Element, NoElement> {
        let place = self.majorities.iter().position(|known| *known == servers);
        element("quorum", place, || in_words(servers))
    }

    /// Returns the element for a term.
    ///
    /// # Errors
    /// Fails if the term is later than all terms in the states.
    pub fn term(&self, term: Term) -> Result<Element, NoElement> {
        let place = usize::try_from(term.0).ok().filter(|_| term <= self.last_term);
        element("term", place, || format!("term {term}"))
    }

    /// Returns the element for an index.
    ///
    /// # Errors
    /// Fails if the index is greater than all indices in the states.
    pub fn index(&self, index: Index) -> Result<Element, NoElement> {
        let place = usize::try_from(index.0).ok();
        element("index", place.filter(|_| index <= self.last_index), || format!("index {index}"))
    }

    /// Returns the elements for the index and the term of an entry.
    ///
    /// # Errors
    /// Fails if one of them is greater than all in the states.
    pub(super) fn position(&self, position: LogPosition) -> Result<[Element; 2], NoElement> {
        Ok([self.index(position.index)?, self.term(position.term)?])
    }

    /// Returns the element for the payload and the configuration of an entry.
    ///
    /// # Errors
    /// Fails if no entry in the states has both.
    pub fn value(&self, value: &Value) -> Result<Element, NoElement> {
        let place = self.values.binary_search(value).ok();
        element("value", place, || format!("{value:?}"))
    }

    /// Returns the element for a configuration.
    ///
    /// # Errors
    /// Fails if it is never in force in the states.
    pub fn configuration(&self, configuration: &Configuration) -> Result<Element, NoElement> {
        let place = self.configurations.binary_search(configuration).ok();
        element("config", place, || configuration.to_string())
    }

    /// Returns the number of elements of a sort.
    pub(super) fn size(&self, sort: &str) -> Option<usize> {
        let count = |last: u64| usize::try_from(last).unwrap_or(usize::MAX);
        Some(match sort {
            "node" => self.servers.len(),
            "quorum" => self.majorities.len(),
            "term" => count(self.last_term.0).saturating_add(1),
            "index" => count(self.last_index.0).saturating_add(1),
            "config" => self.configurations.len(),
            "value" => self.values.len(),
            _ => return None,
        })
    }

    /// Prints an element.
    pub(super) fn in_words(&self, sort: &str, element: Element) -> String {
        let at = usize::from(element);
        let known = match sort {
            "node" => self.servers.get(at).map(ToString::to_string),
            "quorum" => self.majorities.get(at).map(|servers| in_words(*servers)),
            "term" | "index" => Some(element.to_string()),
            "config" => self.configurations.get(at).map(ToString::to_string),
            "value" => self.values.get(at).map(|(payload, _)| format!("{payload:?}")),
            _ => None,
        };
        known.unwrap_or_else(|| (element != 0).to_string())
    }
}

/// Returns the value of an entry that follows one with this configuration.
pub fn value_of(payload: &Payload<Command>, before: Configuration) -> Value {
    let next = payload.membership().map_or(before, |next| next.configuration);
    (payload.clone(), next)
}

/// Returns the value of the next entry of a leader.
pub(super) fn appended_value(
    state: &Abstract<Command>,
    term: Term,
    payload: &Payload<Command>,
) -> Value {
    value_of(payload, state.last_configuration(state.leader_log(term)))
}

/// Returns the value of an entry that a server applied, because the leader of a term had chosen it.
pub(super) fn applied_value(
    state: &Abstract<Command>,
    index: Index,
    chosen_in: Term,
    entry: &Entry<Command>,
) -> Value {
    value_of(&entry.payload, state.configuration_at(state.leader_log(chosen_in), index))
}

fn in_words(servers: ServerSet) -> String {
    let names: Vec<String> = servers.iter().map(|server| server.to_string()).collect();
    format!("{{{}}}", names.join(", "))
}

fn element(
    sort: &'static str,
    place: Option<usize>,
    what: impl Fn() -> String,
) -> Result<Element, NoElement> {
    let place = place.and_then(|place| Element::try_from(place).ok());
    place.ok_or_else(|| NoElement { sort, what: what() })
}
