//! Evaluates the checks of states, each [`Clause`] once for the parts that it reads.
//!
//! Most states have only parts that have already passed. Their checks cost four lookups, and need no
//! cluster.

use super::ids::ServerPartId;
use super::lossy_cache::{Key, RecentKeys};
use super::parts::Ghost;
use super::state::FastState;
use super::steps::Steps;
use quorate_cluster::{Cluster, Server};
use quorate_specification::properties::{Check, Clause, Facts, PropertyInfo};
use std::slice;

/// The binary logarithm of the number of remembered verdicts.
const CACHE_BITS: u32 = 18;

/// The data that some clauses read. It begins their key.
#[derive(Clone, Copy)]
enum Reads {
    ServerAndCommitted,
    ServerAndGhost,
    Replicas,
}

/// The checks of states of some properties.
#[derive(Debug)]
pub(super) struct Clauses {
    /// The clauses by the data that they read.
    clauses: [Vec<Clause>; 3],
    /// The checks that read whole states.
    others: Vec<Check>,
    /// Recent data on which all clauses that read it have held.
    held: RecentKeys,
}

impl Clauses {
    pub(super) fn new(properties: &[&PropertyInfo]) -> Clauses {
        let mut clauses = <[Vec<Clause>; 3]>::default();
        let mut others = Vec::new();
        for property in properties {
            let classified = property.clause().and_then(|clause| match clause {
                Clause::Server(_) => Some((Reads::ServerAndCommitted, clause)),
                Clause::Facts(_) | Clause::Votes(_) => Some((Reads::ServerAndGhost, clause)),
                Clause::Replicas(_) => Some((Reads::Replicas, clause)),
                _ => None,
            });
            if let Some((reads, clause)) = classified {
                clauses[reads as usize].push(clause);
            }

            // A clause is the first check of its property.
            let rest = property.checks.iter().skip(usize::from(classified.is_some()));
            others.extend(rest.filter(|check| matches!(check, Check::State(_) | Check::Votes(_))));
        }
        Clauses { clauses, others, held: RecentKeys::new(CACHE_BITS) }
    }

    /// Returns whether all checks hold in a state.
    pub(super) fn hold(&self, steps: &Steps, state: &FastState) -> bool {
        let parts = &steps.parts;
        let key = |reads: Reads, facts: u32| Key::EMPTY.and(reads as u32).and(facts);
        let committed = parts.committed(state.ghost);

        // The ghost state determines the committed entries, so a hit on the outer key stands for
        // both kinds of clauses.
        let server_passes = |id: &ServerPartId| {
            let passes = |reads| {
                let Ghost { history, clients, .. } = parts.ghost(state.ghost);
                let server: &[Server] = slice::from_ref(&parts.server(*id).server);
                let facts = Facts::new(history, clients);
                self.all(reads, |clause| clause.holds(server, &facts, &history.votes).is_ok())
            };
            self.remember(key(Reads::ServerAndGhost, state.ghost.0).and(id.0), || {
                let key = key(Reads::ServerAndCommitted, committed.0).and(id.0);
                passes(Reads::ServerAndGhost)
                    && self.remember(key, || passes(Reads::ServerAndCommitted))
            })
        };

        let replicas_pass = |cluster: &Cluster| {
            let Cluster { servers, history, .. } = cluster;
            let facts = cluster.into();
            self.all(Reads::Replicas, |clause| {
                clause.holds(servers, &facts, &history.votes).is_ok()
            })
        };
        let others_pass =
            |cluster: &Cluster| self.others.iter().all(|check| check.state(cluster).is_ok());

        let replicas = state.servers().iter().map(|id| parts.server(*id).replica.0);
        let replicas = replicas.fold(key(Reads::Replicas, committed.0), Key::and);
        state.servers().iter().all(server_passes)
            && self.remember(replicas, || steps.with_cluster(state, replicas_pass))
            && (self.others.is_empty() || steps.with_cluster(state, others_pass))
    }

    fn all(&self, reads: Reads, holds: impl Fn(&Clause) -> bool) -> bool {
        self.clauses[reads as usize].iter().all(holds)
    }

    /// Returns whether a test passes, unless it has recently passed on the same data.
    #[inline(always)]
    fn remember(&self, data: Key, test: impl FnOnce() -> bool) -> bool {
        if self.held.contains(data) {
            return true;
        }
        let passes = test();
        if passes {
            self.held.insert(data);
        }
        passes
    }
}
