//! Checks the states of the fast model, once for each combination of parts that a check reads.

use super::clauses::Clauses;
use super::ids::{GhostId, ServerPartId};
use super::invariants::Invariants;
use super::lossy_cache::{Key, RecentKeys};
use super::part_tables::PartTables;
use super::parts::Ghost;
use super::state::{FastAction, FastState};
use super::steps::Steps;
use crate::model::assumptions::Scope;
use crate::model::recoveries::RecoveryCheck;
use crate::model::start_hook::Hook;
use dashmap::DashSet;
use quorate_cluster::ActionKind;
use quorate_search::Fingerprint;
use quorate_specification::recovery::Possibility;
use quorate_specification::{PropertyInfo, coupled_server};
use rustc_hash::FxBuildHasher;
use std::sync::atomic::{AtomicBool, Ordering};

// The binary logarithms of the sizes of the caches: for states without a violation, for sets of
// servers whose recovery was tested, and for those that have recovered.
const HELD_CACHE_BITS: u32 = 20;
const TESTED_CACHE_BITS: u32 = 16;
const RECOVERED_CACHE_BITS: u32 = 15;

/// The remembered checks of states.
#[derive(Debug)]
pub(super) struct StateChecks {
    /// Recent combinations of servers and ghost state without a violation.
    recently_held: RecentKeys,
    clauses: Clauses,
    /// The invariants that are formulas, if there are any.
    invariants: Option<Invariants>,
    /// The pairs of ghost state and server that are coupled.
    coupled: DashSet<(GhostId, ServerPartId), FxBuildHasher>,
    /// The recovery tests, if the search includes them.
    pub(super) recovery: Option<RecoveryTests>,
    is_reported: AtomicBool,
}

impl StateChecks {
    pub(super) fn new(properties: &[&PropertyInfo], parts: &PartTables) -> StateChecks {
        StateChecks {
            recently_held: RecentKeys::new(HELD_CACHE_BITS),
            clauses: Clauses::new(properties),
            invariants: (!parts.reads.is_empty()).then(Invariants::new),
            coupled: DashSet::default(),
            recovery: None,
            is_reported: AtomicBool::new(false),
        }
    }

    /// Returns whether every check of a state succeeds. Only the first violation is reported.
    pub(super) fn hold(&self, steps: &Steps, state: &FastState) -> bool {
        if !state.is_violated {
            let key = Key::of(state.servers(), state.ghost);
            if self.recently_held.contains(key) {
                return true;
            }
            if self.parts_hold(steps, state) {
                self.recently_held.insert(key);
                return true;
            }
        }

        // Only the first caller gets `false`.
        self.is_reported.swap(true, Ordering::Relaxed)
    }

    /// Returns whether every check of the servers and the ghost state succeeds. It tests the
    /// recovery of each set of servers once.
    fn parts_hold(&self, steps: &Steps, state: &FastState) -> bool {
        self.are_safe(steps, state)
            && self.recovery.as_ref().is_none_or(|recovery| recovery.hold(steps, state))
    }

    /// Returns whether some check of the servers and the ghost state fails, even if it has before.
    pub(super) fn fail(&self, steps: &Steps, state: &FastState) -> bool {
        !self.are_safe(steps, state)
            || self.recovery.as_ref().is_some_and(|recovery| !recovery.recovers(steps, state))
    }

    /// Returns whether every check besides the recovery tests succeeds.
    pub(super) fn are_safe(&self, steps: &Steps, state: &FastState) -> bool {
        self.clauses.hold(steps, state)
            && self.is_coupled(steps, state)
            && self.invariants.as_ref().is_none_or(|invariants| invariants.hold(steps, state))
    }

    /// Returns whether every server is coupled with the abstract protocol, if it belongs to the
    /// state.
    fn is_coupled(&self, steps: &Steps, state: &FastState) -> bool {
        let Ghost { refinement: Some(refinement), history, .. } = steps.parts.ghost(state.ghost)
        else {
            return true;
        };
        state.servers().iter().all(|id| {
            let pair = (state.ghost, *id);
            let server = &steps.parts.server(*id).server;
            let is_coupled = self.coupled.contains(&pair)
                || coupled_server(&refinement.abstract_state, server, &history.committed).is_ok();
            if is_coupled {
                self.coupled.insert(pair);
            }
            is_coupled
        })
    }
}

/// Tests whether the cluster recovers from the servers of a state.
///
/// The result is the same for states that differ only in the names of servers. A test for each set
/// of servers would still take a third of the search time. But a recovery begins with disks that
/// finish their writes, so one test serves all sets of servers that are equal afterwards.
#[derive(Debug)]
pub(super) struct RecoveryTests {
    pub(super) check: RecoveryCheck,
    recent: RecentKeys,
    /// Recent servers that have recovered. A hit saves a fingerprint and a lookup in a large table.
    recently_recovered: RecentKeys,
}

impl RecoveryTests {
    /// Returns the tests of these properties, unless there is neither a property nor a hook.
    pub(super) fn new(
        scope: &Scope,
        possibilities: &[Possibility],
        hook: Hook<'_>,
    ) -> Option<RecoveryTests> {
        let check = RecoveryCheck::new(scope, possibilities, hook)?;
        Some(RecoveryTests {
            check,
            recent: RecentKeys::new(TESTED_CACHE_BITS),
            recently_recovered: RecentKeys::new(RECOVERED_CACHE_BITS),
        })
    }

    /// Returns whether the cluster recovers. One violation ends the search, so known servers are
    /// not tested again.
    fn hold(&self, steps: &Steps, state: &FastState) -> bool {
        let key = Key::of(state.servers(), GhostId::INITIAL);
        if self.recent.contains(key) {
            return true;
        }
        self.recent.insert(key);
        !self.check.tested.insert(servers_fingerprint(steps, state)) || self.recovers(steps, state)
    }

    /// Returns whether the cluster recovers, even if these servers were tested before.
    #[inline(never)]
    pub(super) fn recovers(&self, steps: &Steps, state: &FastState) -> bool {
        if self.check.hook.is_some()
            && steps.with_cluster(state, |cluster| self.check.ends_at(cluster))
        {
            return false;
        }

        let finished = with_finished_writes(steps, state);
        let key = Key::of(finished.servers(), GhostId::INITIAL);
        if self.recently_recovered.contains(key) {
            return true;
        }

        let server = |id: &ServerPartId| &steps.parts.server(*id).server.state;
        let passes = || self.check.passes(finished.servers().iter().map(server));
        if self.check.tested.recover(servers_fingerprint(steps, &finished), passes) {
            self.recently_recovered.insert(key);
            return true;
        }

        // A snapshot may follow a finished write. So only the state itself can show a violation,
        // and the search reaches the finished one later.
        steps.with_cluster(state, |cluster| self.check.violated(cluster)).is_none()
    }
}

/// Returns a state in which every disk has finished its writes, as far as the bounds allow.
fn with_finished_writes(steps: &Steps, state: &FastState) -> FastState {
    let mut state = FastState { messages: Default::default(), ..*state };
    for place in 0..state.server_count {
        loop {
            let server = state.servers[usize::from(place)];
            let pending_writes = steps.parts.server(server).summary.pending_writes;
            // Only steps of the model are taken, because their goals count as reached.
            let Some(count) = steps.bounds.sync.counts(pending_writes).next_back() else { break };
            let sync = FastAction { kind: ActionKind::Sync, place, argument: count as u32 };
            let Some((_, result)) = steps.result(&state, sync) else { break };
            state.servers[usize::from(place)] = result.server;
        }
    }
    state
}

/// Returns the fingerprint of the servers only. It is the same if they differ only in names.
pub(super) fn servers_fingerprint(steps: &Steps, state: &FastState) -> Fingerprint {
    let mut servers = steps.parts.assemble(state.servers(), GhostId::INITIAL);
    steps.parts.complete(&mut servers);
    servers.fingerprint
}
