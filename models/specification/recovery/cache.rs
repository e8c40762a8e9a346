//! Checks possibility properties in many states, and computes each step of a server only once.
//!
//! A search has far more combinations of servers than states of one server, and schedules from
//! different combinations soon take the same steps. So the cache numbers states and messages, and a
//! known step costs one lookup. It compares whole values, so the results are exactly those of
//! [`Possibility::check`].
#![allow(clippy::disallowed_types, reason = "no map is iterated")]

use super::possibility::Possibility;
use super::schedule::Schedule;
use super::status::{Places, Status};
use super::steps::{CoreSteps, Steps, Stimulus};
use crate::assertions::guarded;
use crate::assumptions::SymmetryTest;
use core::hash::{BuildHasher, Hash};
use core::ops::Range;
use quorate_cluster::{Envelope, State};
use quorate_core::{Index, Parameters};
use std::collections::{HashMap, HashSet, VecDeque};
use std::sync::Arc;

/// The greatest number of remembered quorums for each state of a server.
const RECOVERED_PER_STATE: usize = 8;

/// The remembered steps of schedules. `H` hashes states, messages and steps.
#[derive(Debug)]
pub struct RecoveryCache<H> {
    steps: RememberedSteps<H>,
    capacity: usize,
}

impl<H: BuildHasher + Default> RecoveryCache<H> {
    /// Creates a cache for servers with these parameters. It starts anew when it holds more than
    /// `capacity` states of servers.
    pub fn new(parameters: Parameters, capacity: usize) -> RecoveryCache<H> {
        RecoveryCache { steps: RememberedSteps::new(parameters), capacity }
    }

    /// Shows each new step to a test of symmetry, if there is one.
    #[doc(hidden)]
    #[must_use]
    pub fn testing(mut self, symmetry: Option<Arc<SymmetryTest>>) -> RecoveryCache<H> {
        self.steps.core.symmetry = symmetry;
        self
    }

    /// Returns whether a cluster has all of these properties. `servers` are n1, n2, and so on.
    pub fn hold<'a>(
        &mut self,
        possibilities: &[Possibility],
        servers: impl Iterator<Item = &'a State>,
    ) -> bool {
        if self.steps.statuses.len() > self.capacity {
            let symmetry = self.steps.core.symmetry.take();
            *self = RecoveryCache::new(*self.steps.parameters(), self.capacity).testing(symmetry);
        }
        let play = || {
            let mut schedule = Schedule::begin(&mut self.steps, servers);
            possibilities.iter().all(|possibility| possibility.play(&mut schedule).is_ok())
        };
        guarded(play).unwrap_or(false)
    }
}

/// Distinct values, numbered from 0.
#[derive(Debug)]
struct Numbered<T, H> {
    values: Vec<Arc<T>>,
    numbers: HashMap<Arc<T>, u32, H>,
}

impl<T: Eq + Hash, H: BuildHasher + Default> Numbered<T, H> {
    fn new() -> Numbered<T, H> {
        Numbered { values: Vec::new(), numbers: HashMap::default() }
    }

    fn number(&mut self, value: T) -> u32 {
        *self.numbers.entry(Arc::new(value)).or_insert_with_key(|value| {
            self.values.push(Arc::clone(value));
            self.values.len() as u32 - 1
        })
    }

    fn get(&self, number: u32) -> &T {
        &self.values[number as usize]
    }
}

/// The result of a step.
#[derive(Clone, Debug)]
struct Remembered {
    server: u32,
    /// Its part of [`RememberedSteps::sent`].
    sent: Range<u32>,
    written: Option<Index>,
}

#[derive(Debug)]
struct RememberedSteps<H> {
    core: CoreSteps,
    states: Numbered<State, H>,
    /// The status of each state, by its number.
    statuses: Vec<Status>,
    messages: Numbered<Envelope, H>,
    results: HashMap<(u32, Stimulus<u32>), Remembered, H>,
    /// The messages of all steps, each with the place of its receiver.
    sent: Vec<(usize, u32)>,
    /// The servers that have recovered while the others were down.
    recovered: HashSet<Running, H>,
}

/// The number of the server at each place, or `u32::MAX` if it is down.
type Running = [u32; u8::BITS as usize];

#[inline]
fn running(servers: &[u32], up: Places) -> Running {
    core::array::from_fn(|place| if up.contains(place) { servers[place] } else { u32::MAX })
}

impl<H: BuildHasher + Default> RememberedSteps<H> {
    fn new(parameters: Parameters) -> RememberedSteps<H> {
        RememberedSteps {
            core: CoreSteps::new(parameters),
            states: Numbered::new(),
            statuses: Vec::new(),
            messages: Numbered::new(),
            results: HashMap::default(),
            sent: Vec::new(),
            recovered: HashSet::default(),
        }
    }

    fn number(&mut self, state: State) -> u32 {
        let number = self.states.number(state);
        if number as usize == self.statuses.len() {
            self.statuses.push(Status::of(self.states.get(number)));
        }
        number
    }

    /// Computes and remembers a step. The core runs on a copy, so a failed assertion leaves the
    /// tables intact.
    #[cold]
    fn learn(&mut self, server: u32, stimulus: Stimulus<u32>) -> Remembered {
        let mut state = self.states.get(server).clone();
        let input = stimulus.map(|message| self.messages.get(message).clone());
        let mut sent = VecDeque::new();
        let written = self.core.step(&mut state, input, &mut sent);
        let first = self.sent.len() as u32;
        for (receiver, envelope) in sent {
            self.sent.push((receiver, self.messages.number(envelope)));
        }
        let sent = first..self.sent.len() as u32;
        let after = if state == *self.states.get(server) { server } else { self.number(state) };
        let result = Remembered { server: after, sent, written };
        self.results.insert((server, stimulus), result.clone());
        result
    }
}

impl<H: BuildHasher + Default> Steps for RememberedSteps<H> {
    type Server = u32;
    type Message = u32;

    fn parameters(&self) -> &Parameters {
        self.core.parameters()
    }

    fn server(&mut self, state: &State) -> u32 {
        let known = self.states.numbers.get(state).copied();
        known.unwrap_or_else(|| self.number(state.clone()))
    }

    fn state<'a>(&'a self, server: &'a u32) -> &'a State {
        self.states.get(*server)
    }

    #[inline]
    fn status(&self, server: &u32) -> Status {
        self.statuses[*server as usize]
    }

    #[inline]
    fn step(
        &mut self,
        server: &mut u32,
        stimulus: Stimulus<u32>,
        sent: &mut VecDeque<(usize, u32)>,
    ) -> Option<Index> {
        let known = self.results.get(&(*server, stimulus)).cloned();
        let result = known.unwrap_or_else(|| self.learn(*server, stimulus));
        *server = result.server;
        for message in &self.sent[result.sent.start as usize..result.sent.end as usize] {
            sent.push_back(*message);
        }
        result.written
    }

    fn have_recovered(&self, servers: &[u32], up: Places) -> bool {
        self.recovered.contains(&running(servers, up))
    }

    fn note_recovery(&mut self, servers: &[u32], up: Places) {
        // Large clusters have many more quorums than servers.
        if self.recovered.len() > RECOVERED_PER_STATE * self.statuses.len() {
            self.recovered.clear();
        }
        self.recovered.insert(running(servers, up));
    }
}
