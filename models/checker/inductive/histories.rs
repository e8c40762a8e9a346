//! Generates histories that satisfy the inductive invariant.

use super::choices::Choices;
use super::plan::Plan;
use quorate_cluster::{Command, Entry, Setup};
use quorate_core::{Configuration, Index, LogPosition, Payload, ServerId, ServerSet, Term};
use quorate_specification::rules;
use quorate_specification::{Abstract, Leadership};
use std::collections::BTreeMap;

/// Returns whether a history satisfies every safety property, and every lemma except `without`.
pub(super) fn is_sound(histories: &Abstract<Command>, without: Option<&str>) -> bool {
    histories.check_invariant_but(without).is_ok() && histories.check_safety().is_ok()
}

/// Returns the paths in the tree of leaders' logs, by increasing term and length.
///
/// These are the empty log and every log that ends with an entry of the leader that created it, in
/// a term up to `newest`.
pub(super) fn paths(state: &Abstract<Command>, newest: Term) -> Vec<&[Entry]> {
    let led = state.leaders.range(..=newest).flat_map(|(term, leader)| {
        let own = leader.log.iter().enumerate().filter(|(_, entry)| entry.term == *term);
        own.map(|(position, _)| &leader.log[..=position])
    });
    std::iter::once(&[][..]).chain(led).collect()
}

pub(super) fn generate_history(
    plan: &Plan,
    setup: &Setup,
    choices: &mut Choices,
) -> Abstract<Command> {
    let state = Abstract::new(setup.configuration(), setup.ids().collect());
    let mut generator = Generator { plan, state, commands: 0, has_changed: false, choices };
    generator.add_terms();
    for term in (1..=plan.terms).map(Term) {
        let voters = generator.reached(term);
        generator.add_leader(term, voters);
        generator.add_votes(term, voters);
    }
    generator.add_logs();
    generator.add_acknowledgements();
    generator.add_chosen();
    generator.add_applied();
    generator.state
}

pub(super) struct Generator<'a> {
    pub(super) plan: &'a Plan,
    pub(super) state: Abstract<Command>,
    /// The number of commands in all logs.
    commands: u64,
    /// Whether a log has a membership change. Then some entries are chosen from the start, and each
    /// later choice must respect them.
    pub(super) has_changed: bool,
    pub(super) choices: &'a mut Choices,
}

impl Generator<'_> {
    fn add_terms(&mut self) {
        for node in self.state.nodes.values_mut() {
            let terms = usize::try_from(self.plan.terms).unwrap_or(0);
            node.term = Term(self.choices.favouring(terms, 20, terms + 1) as u64);
        }
    }

    /// Returns the servers that have reached a term.
    pub(super) fn reached(&self, term: Term) -> ServerSet {
        let nodes = self.state.nodes.iter();
        nodes.filter_map(|(id, node)| (node.term >= term).then_some(*id)).collect()
    }

    /// Returns a path up to a term that has the entries which these servers must keep. Random
    /// choices favour the longest path of the newest leader.
    fn any_path(&mut self, newest: Term, servers: ServerSet, percent: u8) -> Vec<Entry> {
        let mut paths = paths(&self.state, newest);
        let kept = self.kept_by(servers, newest);
        paths.retain(|path| has_all(path, &kept));
        let last = paths.len().saturating_sub(1);
        paths[self.choices.favouring(last, percent, paths.len())].to_vec()
    }

    /// Returns the entries up to a term that one of the servers has acknowledged and that may be
    /// chosen. Without changes, there are no acknowledgements yet.
    fn kept_by(&self, servers: ServerSet, newest: Term) -> Vec<LogPosition> {
        let acked = self.state.acked.iter();
        let acked = acked.filter(|((term, id), _)| *term <= newest && servers.contains(*id));
        let entries = acked.flat_map(|((term, _), last)| {
            let positions =
                (1..=last.0).map(|index| LogPosition { term: *term, index: Index(index) });
            positions.filter(|position| self.state.choosable(position.term, position.index))
        });
        entries.collect()
    }

    /// Returns one of the servers.
    fn any_of(&mut self, servers: ServerSet) -> Option<ServerId> {
        servers.iter().nth(self.choices.below(servers.len()))
    }

    /// Returns a majority among the given servers, which must contain one.
    pub(super) fn any_majority(
        &mut self,
        configuration: &Configuration,
        servers: ServerSet,
    ) -> ServerSet {
        let mut majority = servers;
        for server in servers.iter() {
            let without: ServerSet = majority.iter().filter(|other| *other != server).collect();
            if rules::is_quorum(configuration, without) && self.choices.probably(25) {
                majority = without;
            }
        }
        majority
    }

    /// Adds a leader that a majority of `voters` has elected, if there can be one.
    fn add_leader(&mut self, term: Term, voters: ServerSet) {
        let mut beginnings = self.beginnings(term, voters);
        if beginnings.is_empty() || !self.choices.probably(80) {
            return;
        }
        let is_random = !self.choices.is_exhaustive();
        // A server that is still in the term may still act as its leader.
        let here: ServerSet =
            voters.iter().filter(|id| self.state.nodes[id].term == term).collect();
        let is_here = is_random && !here.is_empty() && self.choices.probably(60);
        let Some(server) = self.any_of(if is_here { here } else { voters }) else { return };
        let last = beginnings.len() - 1;
        let mut log = beginnings.swap_remove(self.choices.favouring(last, 45, beginnings.len()));
        let votes = self.any_majority(&self.state.last_configuration(&log), voters);
        for voter in votes.iter() {
            self.state.voted.insert((term, voter), server);
        }
        // No lemma requires that a leader continues the log with which it was a candidate.
        let is_same = is_random && self.choices.probably(85);
        let candidate_log =
            if is_same { log.clone() } else { self.candidate_log(term, server, 30) };
        self.state.candidates.insert((term, server), candidate_log);
        log.push(Entry { term, payload: Payload::NoOp });
        self.state.leaders.insert(term, Leadership { server, votes, log });
        for _ in 0..self.choices.up_to(self.plan.logs - self.state.leader_log(term).len() as u64) {
            let payload = self.change(term).unwrap_or_else(|| self.next_payload());
            if let Some(leader) = self.state.leaders.get_mut(&term) {
                leader.log.push(Entry { term, payload });
            }
        }
    }

    /// Returns the payload of an entry without a change. It is seldom a no-op.
    fn next_payload(&mut self) -> Payload<Command> {
        if !self.choices.is_exhaustive() && self.choices.probably(10) {
            return Payload::NoOp;
        }
        self.commands += 1;
        Payload::Command(Command(self.commands))
    }

    /// Returns a possible log of a candidate, which has the entries that its voters must keep.
    fn candidate_log(&mut self, term: Term, candidate: ServerId, percent: u8) -> Vec<Entry> {
        let votes =
            self.state.voted.iter().filter(|((of, _), to)| (*of, **to) == (term, candidate));
        let voters = votes.map(|((_, voter), _)| *voter).collect();
        self.any_path(Term(term.0 - 1), voters, percent)
    }

    /// Adds the votes that did not elect the leader, and the candidates.
    fn add_votes(&mut self, term: Term, voters: ServerSet) {
        let all: Vec<ServerId> = voters.iter().collect();
        for (own, voter) in all.iter().enumerate() {
            if !self.state.voted.contains_key(&(term, *voter)) && self.choices.probably(60) {
                let candidate = all[self.choices.favouring(own, 30, all.len())];
                let kept = self.kept_by([*voter].into_iter().collect(), Term(term.0 - 1));
                let log = self.state.candidates.get(&(term, candidate));
                if log.is_none_or(|log| has_all(log, &kept)) {
                    self.state.voted.insert((term, *voter), candidate);
                }
            }
        }
        for server in all {
            let mut votes = self.state.voted.iter();
            let has_votes = votes.any(|((of, _), to)| (*of, *to) == (term, server));
            let is_candidate = self.state.candidates.contains_key(&(term, server));
            if !is_candidate && (has_votes || self.choices.probably(10)) {
                let log = self.candidate_log(term, server, 40);
                self.state.candidates.insert((term, server), log);
            }
        }
    }

    /// Gives each server a path as its log: often that of its leader, or its own as a candidate.
    fn add_logs(&mut self) {
        let ids: Vec<ServerId> = self.state.nodes.keys().copied().collect();
        for id in ids {
            let term = self.state.nodes[&id].term;
            let log = if self.has_changed {
                self.any_path(term, [id].into_iter().collect(), 60)
            } else {
                let paths = paths(&self.state, term);
                let leader = self.state.leaders.get(&term);
                let candidate = self.state.candidates.get(&(term, id)).filter(|_| leader.is_none());
                let likely = candidate.or(leader.map(|leader| &leader.log));
                let likely = likely.and_then(|log| paths.iter().position(|path| path == log));
                let likely = likely.unwrap_or(paths.len() - 1);
                paths[self.choices.favouring(likely, 60, paths.len())].to_vec()
            };
            if let Some(node) = self.state.nodes.get_mut(&id) {
                node.log = log;
            }
        }
    }

    /// Adds acknowledgements, as long as no entry that may be chosen is lost.
    fn add_acknowledgements(&mut self) {
        let mut pairs: Vec<(Term, ServerId, u64)> = Vec::new();
        for (term, leader) in &self.state.leaders {
            let last = leader.log.len() as u64;
            pairs.extend(self.reached(*term).iter().map(|server| (*term, server, last)));
        }
        self.choices.shuffle(&mut pairs);
        let can_break = |name: &str| {
            let is_relevant = name != "heirs_first" || self.has_changed;
            is_relevant && ACKNOWLEDGEMENT_LEMMAS.contains(&name) && Some(name) != self.plan.without
        };
        let lemmas = Abstract::<Command>::INVARIANT.into_iter();
        let lemmas: Vec<_> = lemmas.filter(|lemma| can_break(lemma.name)).collect();
        for (term, server, last) in pairs {
            let least = self.state.acked_index(term, server);
            // A greater index never restores a lemma, so the allowed ones end at some index.
            let is_allowed = |index: &Index| {
                self.state.acked.insert((term, server), *index);
                lemmas.iter().all(|lemma| (lemma.holds)(&self.state).is_ok())
            };
            let more = (least.0 + 1..=last).map(Index).take_while(is_allowed).count();
            self.state.acked.remove(&(term, server));
            let acked = least.plus(self.choices.favouring(more, 60, more + 1) as u64);
            if acked > Index::ZERO {
                self.state.acked.insert((term, server), acked);
            }
        }
    }

    /// Chooses some of the entries that a majority has acknowledged.
    fn add_chosen(&mut self) {
        let state = &self.state;
        let mut chosen = Vec::new();
        for (term, leader) in &state.leaders {
            for (index, entry) in (1..).map(Index).zip(&leader.log) {
                let acked = state.nodes.keys().filter(|id| state.acked_index(*term, **id) >= index);
                let mut by: ServerSet = acked.copied().collect();
                let is_own = entry.term == *term;
                let configuration = state.configuration_at(&leader.log, index);
                if !is_own || !rules::is_quorum(&configuration, by) || !self.choices.probably(65) {
                    continue;
                }
                // Any majority of them suffices.
                let omitted = self.choices.irrelevant(by.len() + 1);
                let others = by.iter().enumerate().filter(|(place, _)| *place != omitted);
                let others: ServerSet = others.map(|(_, id)| id).collect();
                if rules::is_quorum(&configuration, others) {
                    by = others;
                }
                chosen.push((*term, index, by));
            }
        }
        for (term, index, by) in chosen {
            self.state.chosen.entry(term).or_default().insert(index, by);
        }
    }

    /// Applies some of the chosen entries. An exhaustive listing applies a prefix, and takes the
    /// first chooser of each entry.
    fn add_applied(&mut self) {
        let nodes = self.state.nodes.iter();
        let nodes: Vec<(ServerId, u64)> =
            nodes.map(|(id, node)| (*id, node.log.len() as u64)).collect();
        for (server, last) in nodes {
            let mut is_applied = true;
            for index in (1..=last).map(Index) {
                let mut choosers = choosers(&self.state, server, index);
                if self.choices.is_exhaustive() {
                    choosers.truncate(usize::from(is_applied));
                }
                for (chooser, entry) in choosers {
                    is_applied = self.choices.probably(75);
                    if is_applied {
                        let applied = self.state.applied.entry((server, index)).or_default();
                        applied.insert(chooser, entry);
                    }
                }
            }
        }
    }
}

/// The lemmas that an acknowledgement can violate.
const ACKNOWLEDGEMENT_LEMMAS: [&str; 4] = ["heirs_first", "ack_keep", "vote_keep", "lead_keep"];

/// Returns whether a log has all these entries.
fn has_all(log: &[Entry], entries: &[LogPosition]) -> bool {
    let entry_at = |index: Index| log.get(usize::try_from(index.0).ok()?.checked_sub(1)?);
    entries.iter().all(|kept| entry_at(kept.index).is_some_and(|held| held.term == kept.term))
}

/// Returns whether a history satisfies a lemma.
pub(super) fn holds(state: &Abstract<Command>, lemma: &str) -> bool {
    let mut lemmas = Abstract::<Command>::INVARIANT.into_iter();
    lemmas.any(|known| known.name == lemma && (known.holds)(state).is_ok())
}

/// Returns every chosen position that covers the entry of a server at an index, in a term that the
/// server has reached.
fn choosers(
    state: &Abstract<Command>,
    server: ServerId,
    index: Index,
) -> Vec<(LogPosition, Entry)> {
    let Some(node) = state.nodes.get(&server) else { return Vec::new() };
    let at = |log: &[Entry]| log.get(usize::try_from(index.0).ok()?.checked_sub(1)?).cloned();
    let Some(entry) = at(&node.log) else { return Vec::new() };
    let of_term = |(term, indices): (&Term, &BTreeMap<Index, ServerSet>)| {
        let led = state.leaders.get(term).and_then(|leader| at(&leader.log));
        let is_equal = led.as_ref() == Some(&entry);
        let indices = indices.range(index..).filter(|_| is_equal);
        indices.map(|(last, _)| LogPosition { term: *term, index: *last }).collect::<Vec<_>>()
    };
    let chosen = state.chosen.range(..=node.term).flat_map(of_term);
    chosen.map(|chooser| (chooser, entry.clone())).collect()
}
