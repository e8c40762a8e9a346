//! Statistics about the checked states and steps.

use super::case::{Case, Rejected};
use super::signs::SIGNS;
use super::step::{CheckedStep, STEPS, place};
use quorate_cluster::{Action, Permute};
use quorate_core::{AbstractAction, Event, Role, ServerId};
use quorate_specification::assumptions::permutations;
use quorate_specification::{Exercised, place_of};
use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};

/// The last row of a [`Table`], which includes all greater numbers.
const LAST_ROW: usize = 6;

/// A histogram: the number of states with 0, 1, 2, ... items of some kind.
pub type Table = [u64; LAST_ROW + 1];

/// Statistics about the checked states and steps.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Summary {
    /// The number of generated states.
    pub made: u64,
    /// The number of states that were rejected because of the invariant.
    pub not_invariant: u64,
    /// The number of states that were rejected because of the coupling.
    pub not_coupled: u64,
    /// The number of checked states.
    pub states: u64,
    /// The distinct checked states, up to permutations of the servers. Maps the fingerprint of each
    /// to its [`SIGNS`], as bits in their order.
    pub distinct: BTreeMap<u64, u32>,
    /// The number of steps of each kind, in the order of [`STEPS`].
    pub steps: [u64; STEPS.len()],
    /// The number of steps of each kind that changed a server.
    pub changed: [u64; STEPS.len()],
    /// The number of abstract actions of each kind, in the order of [`AbstractAction::NAMES`].
    pub performed: [u64; AbstractAction::NAMES.len()],
    /// The exercised guards.
    pub exercised: Exercised,
    /// States by the number of terms with a leader.
    pub leaders: Table,
    /// States by the length of the longest log.
    pub lengths: Table,
    /// States by the number of chosen entries.
    pub chosen: Table,
    /// States by the number of pending writes.
    pub pending_writes: Table,
    /// The numbers of followers, candidates and leaders.
    pub roles: [u64; 3],
    /// The number of states with several leaders.
    pub two_leaders: u64,
    /// The number of states in which logs differ.
    pub different_logs: u64,
    /// The number of true messages in all states.
    pub messages: u64,
}

impl Summary {
    /// Returns the number of steps.
    pub fn all_steps(&self) -> u64 {
        self.steps.iter().sum()
    }

    /// Returns the number of distinct states with a sign that they are unreachable.
    pub fn unreachable(&self) -> usize {
        self.distinct.values().filter(|shown| **shown != 0).count()
    }

    /// Returns the number of distinct states that show each sign.
    pub fn shown(&self) -> impl Iterator<Item = (&'static str, usize)> + '_ {
        (0..).zip(SIGNS).map(|(place, sign)| {
            (sign.name, self.distinct.values().filter(|shown| **shown & 1 << place != 0).count())
        })
    }

    /// Returns the kinds of steps and abstract actions that never happened, and the kinds of steps
    /// that never had an effect.
    pub fn never(&self) -> Vec<String> {
        let steps = STEPS.iter().zip(self.steps.iter().zip(self.changed));
        let steps = steps.filter_map(|(name, (steps, changed))| match (steps, changed) {
            (0, _) => Some((*name).to_owned()),
            (_, 0) => Some(format!("{name} with an effect")),
            _ => None,
        });
        let performed = AbstractAction::NAMES.iter().zip(self.performed);
        let performed =
            performed.filter(|(_, times)| *times == 0).map(|(name, _)| (*name).to_owned());
        steps.chain(performed).collect()
    }

    /// Adds the statistics of another thread.
    pub(super) fn merge(&mut self, other: Summary) {
        self.made += other.made;
        self.not_invariant += other.not_invariant;
        self.not_coupled += other.not_coupled;
        self.states += other.states;
        self.distinct.extend(other.distinct);
        add_each(&mut self.steps, &other.steps);
        add_each(&mut self.changed, &other.changed);
        add_each(&mut self.performed, &other.performed);
        self.exercised.add(other.exercised);
        add_each(&mut self.leaders, &other.leaders);
        add_each(&mut self.lengths, &other.lengths);
        add_each(&mut self.chosen, &other.chosen);
        add_each(&mut self.pending_writes, &other.pending_writes);
        add_each(&mut self.roles, &other.roles);
        self.two_leaders += other.two_leaders;
        self.different_logs += other.different_logs;
        self.messages += other.messages;
    }

    pub(super) fn record_rejected(&mut self, reason: Rejected) {
        self.made += 1;
        match reason {
            Rejected::Invariant => self.not_invariant += 1,
            Rejected::Coupling => self.not_coupled += 1,
        }
    }

    pub(super) fn record_case(&mut self, case: &Case) {
        let Case { histories, cluster, messages, .. } = case;
        self.made += 1;
        self.states += 1;
        let signs = (0..).zip(SIGNS);
        let shown = signs.filter(|(_, sign)| (sign.shows)(histories, cluster));
        let shown = shown.fold(0, |shown, (place, _)| shown | 1 << place);
        self.distinct.insert(fingerprint(case), shown);
        let longest = histories.leaders.values().map(|leader| leader.log.len()).max().unwrap_or(0);
        let pending_writes =
            cluster.servers.iter().map(|server| server.disk.pending_writes.len()).sum();
        count(&mut self.leaders, histories.leaders.len());
        count(&mut self.lengths, longest);
        count(&mut self.chosen, histories.chosen.values().map(|indices| indices.len()).sum());
        count(&mut self.pending_writes, pending_writes);
        let mut roles = [0; 3];
        for server in &cluster.servers {
            roles[match server.state.role {
                Role::Follower(_) => 0,
                Role::Candidate(_) => 1,
                Role::Leader(_) => 2,
            }] += 1;
        }
        add_each(&mut self.roles, &roles);
        self.two_leaders += u64::from(roles[2] > 1);
        let differ = cluster.servers.windows(2).any(|pair| pair[0].state.log != pair[1].state.log);
        self.different_logs += u64::from(differ);
        self.messages += messages.len() as u64;
    }

    pub(super) fn record_step(&mut self, action: &Action, step: &CheckedStep) {
        let CheckedStep { result, changed, exercised } = step;
        self.steps[place(action)] += 1;
        self.changed[place(action)] += u64::from(*changed);
        self.exercised.add(*exercised);
        let events = result.step.iter().flat_map(|step| &step.effects.events);
        let performed = events.filter_map(|event| match event {
            Event::Performed(action) => Some(action),
            _ => None,
        });
        for action in result.synced.iter().chain(performed) {
            self.performed[place_of(action)] += 1;
        }
    }
}

fn count(table: &mut Table, number: usize) {
    table[number.min(LAST_ROW)] += 1;
}

fn add_each(ours: &mut [u64], others: &[u64]) {
    for (our, other) in ours.iter_mut().zip(others) {
        *our += other;
    }
}

/// Returns a fingerprint that does not depend on the names of the servers: the least one of all
/// permutations.
fn fingerprint(case: &Case) -> u64 {
    let ids: Vec<ServerId> = case.setup.ids().collect();
    let permuted = |order: Vec<ServerId>| {
        let names = |server: ServerId| order[server.get() as usize - 1];
        let mut hasher = DefaultHasher::new();
        case.histories.permute(&names).hash(&mut hasher);
        // Messages in flight and parameters do not distinguish states here.
        let mut servers: Vec<_> = case.cluster.servers.iter().map(|s| s.permute(&names)).collect();
        servers.sort_unstable_by_key(|server| server.state.id);
        servers.hash(&mut hasher);
        hasher.finish()
    };
    permutations(&ids).into_iter().map(permuted).min().unwrap_or_default()
}
