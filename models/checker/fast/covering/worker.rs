//! One thread of a covering search. It visits cores, and adds the successors of their new supplies
//! to the table.

use super::cores::{Core, EXPLORED};
use super::index::{MANY_QUERIES, SupplyIndex};
use super::moves::{Move, Moves};
use super::queue::Position;
use super::supplies::{Supplies, covers};
use super::trail::{START, Trail};
use super::translation::{Arrival, Translation};
use super::{Covering, Halt, Tally};
use crate::fast::state::{FastState, MAX_SERVERS};
use crate::fast::state_checks::servers_fingerprint;
use crate::fast::symmetry::Renamings;
use quorate_search::Fingerprint;
use stateright::Model;

/// The number of supplies that an arrival adds between two tests of whether the search must end.
const HALT_TEST_INTERVAL: usize = 256;

/// A thread of a search.
pub(super) struct Worker<'a> {
    moves: Moves<'a>,
    /// The supplies that the current visit explores.
    batch: Supplies,
    /// Their successors after one move, or after the stays.
    successors: Supplies,
    /// The target of each move that leaves the core, and then unused ones. They are large, so each
    /// visit overwrites them in place.
    targets: Vec<Target>,
    table: TableWriter<'a>,
    pub(super) trail: Trail,
}

/// The core to which a move leads.
struct Target {
    state: FastState,
    renamings: Renamings,
    position: Position,
}

/// The access of a thread to the table of cores.
struct TableWriter<'a> {
    search: &'a Covering<'a>,
    translation: Translation<'a>,
    index: SupplyIndex,
    /// The indices of the supplies of the last arrival that were not covered.
    added: Vec<usize>,
    /// The cores that this thread must queue.
    reached: Vec<(Position, Fingerprint)>,
    /// The work that it has not reported yet.
    tally: Tally,
}

impl<'a> Worker<'a> {
    pub(super) fn new(search: &'a Covering<'a>, thread: usize) -> Worker<'a> {
        let table = TableWriter {
            search,
            translation: Translation::new(search.model, &search.budgets),
            index: SupplyIndex::default(),
            added: Vec::new(),
            reached: Vec::new(),
            tally: Tally::default(),
        };
        Worker {
            moves: Moves::new(search.model, &search.budgets),
            batch: Supplies::default(),
            successors: Supplies::default(),
            targets: Vec::new(),
            table,
            trail: Trail::new(thread, search.threads),
        }
    }

    /// Works until the search ends. The first thread adds the initial state.
    pub(super) fn run(&mut self, thread: usize) -> Result<(), Halt> {
        let search = self.table.search;
        let started = if thread == 0 { self.start() } else { Ok(()) };
        let result = started.and_then(|()| self.work(thread));
        search.report(&mut self.table.tally);
        search.model.steps.status.count_actions(&self.moves.fired);
        result
    }

    /// Adds the initial core, with full budgets and the messages in flight.
    fn start(&mut self) -> Result<(), Halt> {
        let Covering { model, budgets, .. } = self.table.search;
        let initial = model.init_states().remove(0);
        let mut state = model.steps.parts.assemble(initial.servers(), initial.ghost);
        let renamings = model.steps.parts.complete_core(&mut state);
        self.successors.reset(1);
        self.successors.push([budgets.full].into_iter(), START);

        let state = &state;
        let supplies = &self.successors;
        let sends = &initial.messages;
        let arrival = Arrival { state, renamings: &renamings, messages: &[], supplies, sends };
        self.table.add(&arrival, Position::new(0, model.steps.parts.progress(state)), false)
    }

    /// Visits the cores that the queue hands out, until it has no more.
    fn work(&mut self, thread: usize) -> Result<(), Halt> {
        let search = self.table.search;
        let mut taken = Vec::new();
        while let Some(position) =
            search.queue.exchange(thread, &mut self.table.reached, &mut taken)
        {
            search.cores.prefetch(position, &taken);
            taken.drain(..).try_for_each(|core| self.visit(core, position))?;
            search.report(&mut self.table.tally);
        }
        Ok(())
    }

    /// Explores the new supplies of a core.
    fn visit(&mut self, key: Fingerprint, position: Position) -> Result<(), Halt> {
        let search = self.table.search;
        search.proceed()?;

        // The visit works on a copy, so that other threads can add to the core meanwhile.
        let mut state = {
            let mut shard = search.cores.lock(position);
            let core = shard.cores.get_mut(&key).expect("a queued core is in the table");
            core.is_queued = false;
            core.take_new(&mut self.batch);
            self.moves.messages.clear();
            self.moves.messages.extend(core.messages());
            core.state(&search.model.steps.parts)
        };
        if self.batch.len() == 0 {
            return Ok(());
        }

        self.moves.find(&mut state, &mut self.batch);
        self.stay(&mut state, position)?;

        // From here on, each supply of the batch has its own id, which its successors get as
        // origin.
        self.trail.record(key, &mut self.batch.origins).ok_or(Halt::TooLarge)?;
        self.table.tally.explored += self.batch.len() as u64;
        self.find_targets(&state, position);
        (0..self.moves.leaving.len()).try_for_each(|index| self.leave(index))
    }

    /// Adds the supplies that stays lead to, both to the core and to the batch.
    fn stay(&mut self, state: &mut FastState, position: Position) -> Result<(), Halt> {
        let steps = &self.table.search.model.steps;
        self.moves.stay(&self.batch, &mut self.successors, &mut self.table.index, &steps.status);
        if self.successors.len() > 0 {
            let renamings = &steps.parts.complete_core(state);
            let messages = &self.moves.messages[..];
            let supplies = &self.successors;
            let arrival = Arrival { state, renamings, messages, supplies, sends: &[] };
            self.table.add(&arrival, position, true)?;

            // Each supply that the core has accepted replaces those of the batch that it covers.
            let TableWriter { index, added, .. } = &mut self.table;
            let batch = &mut self.batch;
            let is_indexed = added.len() >= MANY_QUERIES;
            if is_indexed {
                index.load(batch);
            }
            for (supply, origin) in
                added.iter().map(|at| (supplies.get(*at), supplies.origins[*at]))
            {
                if is_indexed {
                    index.remove_covered(supply);
                    index.push(supply.iter().copied());
                } else {
                    batch.retain(|_, old| !covers(supply, old));
                }
                batch.push(supply.iter().copied(), origin);
            }
            if is_indexed {
                batch.retain(|number, _| index.keeps(number));
            }
        }
        Ok(())
    }

    /// Computes the core to which each move leads.
    fn find_targets(&mut self, state: &FastState, from: Position) {
        let model = self.table.search.model;
        let parts = &self.table.search.model.steps.parts;
        let mut servers = [0; MAX_SERVERS];
        servers.iter_mut().zip(parts.progress(state)).for_each(|(slot, progress)| *slot = progress);

        while self.targets.len() < self.moves.leaving.len() {
            self.targets.push(Target {
                state: state.clone(),
                renamings: Renamings::new(),
                position: from,
            });
        }

        let targets = &mut self.targets[..self.moves.leaving.len()];
        for (to, Move { action, effect, .. }) in targets.iter_mut().zip(&self.moves.leaving) {
            to.state.servers = state.servers;
            to.state.ghost = state.ghost;
            to.state.keys = state.keys;
            to.state.budget_use = state.budget_use;
            model.replace_core(&mut to.state, *action, effect);
            let after = parts.server(effect.result.server).progress;
            to.position = from.after_step(&servers, usize::from(action.place), after);
        }

        for to in targets {
            to.renamings = parts.complete_core(&mut to.state);
        }
    }

    /// Takes a move from all supplies of the batch that allow it.
    fn leave(&mut self, index: usize) -> Result<(), Halt> {
        let Move { effect, price, .. } = &self.moves.leaving[index];
        let Target { state, renamings, position } = &self.targets[index];
        self.successors.reset(self.batch.width());
        price.pay_all(&self.batch, &mut self.successors);
        if let Some(price) = self.table.search.budgets.duplicate(price) {
            price.pay_all(&self.batch, &mut self.successors);
        }

        let Some(&origin) = self.successors.origins.first() else { return Ok(()) };
        if effect.violated.is_some() {
            return Err(Halt::Violation { origin, core: None });
        }

        let messages = &self.moves.messages[..];
        let supplies = &self.successors;
        let arrival = Arrival { state, renamings, messages, supplies, sends: &effect.result.sends };
        self.table.add(&arrival, *position, false)
    }
}

impl TableWriter<'_> {
    /// Adds the supplies of an arrival that its core does not cover, and checks the core if it is
    /// new. If `are_explored`, the current visit explores them.
    fn add(&mut self, arrival: &Arrival<'_>, at: Position, are_explored: bool) -> Result<(), Halt> {
        let search = self.search;
        let Arrival { state, supplies, .. } = arrival;
        let mut shard = search.cores.lock(at);
        let mut is_new = false;
        let core = shard.cores.entry(state.fingerprint).or_insert_with(|| {
            is_new = true;
            let messages = arrival.messages.len() + arrival.sends.len();
            Core::new(state, arrival.renamings[0], messages, supplies.len())
        });
        self.translation.prepare(arrival, core).ok_or(Halt::TooLarge)?;

        self.added.clear();
        let is_indexed = supplies.len() >= MANY_QUERIES;
        if is_indexed {
            core.begin_indexed(&mut self.index);
        }
        for (index, (supply, origin)) in supplies.iter().enumerate() {
            let origin = if are_explored { EXPLORED } else { origin };
            let images = self.translation.images(supply);
            let removed = match is_indexed {
                true => core.add_indexed(images, origin, &mut self.index).then_some(0),
                false => core.add(images, origin),
            };
            if let Some(removed) = removed {
                self.added.push(index);
                self.tally.removed += removed as u64;
            }
            // One step can take seconds if its cores have many supplies.
            if index % HALT_TEST_INTERVAL == HALT_TEST_INTERVAL - 1 {
                search.proceed()?;
            }
        }
        if is_indexed && !self.added.is_empty() {
            self.tally.removed += core.end_indexed(&self.index) as u64;
        }

        if !are_explored && !self.added.is_empty() && !core.is_queued {
            core.is_queued = true;
            self.reached.push((at, state.fingerprint));
        }

        // Cores with the same servers have the same shard, so it knows whether their set is new.
        let servers = is_new.then(|| servers_fingerprint(&search.model.steps, state));
        let new_servers = servers.filter(|servers| shard.server_sets.insert(*servers));
        drop(shard);

        self.tally.generated += supplies.len() as u64;
        self.tally.added += self.added.len() as u64;
        self.tally.cores += u64::from(is_new);

        // The checks can take long, so they run without the lock.
        if is_new && !search.holds(state, new_servers)? {
            let core = Some(state.fingerprint);
            return Err(Halt::Violation { origin: supplies.origins[0], core });
        }
        Ok(())
    }
}
