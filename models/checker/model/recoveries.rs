//! Tests the possibility properties from each reachable set of server states.
//!
//! A cluster that does nothing satisfies every safety property. So a search also tests for every
//! state whether the cluster still commits a command and completes a transfer after the last fault
//! ([`quorate_specification::recovery`]). A test begins with the loss of all messages and reads no
//! history. Its result depends only on the servers, and there are far fewer sets of servers than
//! states.

use crate::model::assumptions::{CONTRADICTED, Scope};
use crate::model::counters::{Counters, SHARDS, own_shard};
use crate::model::start_hook::{Hook, StartHook};
use dashmap::DashSet;
use quorate_cluster::{Cluster, Permute, Setup, State};
use quorate_core::ServerId;
use quorate_search::Fingerprint;
use quorate_specification::assumptions::{SymmetryTest, permutations};
use quorate_specification::convergence::CONVERGENCE;
use quorate_specification::recovery::{Possibility, RecoveryCache};
use rustc_hash::{FxBuildHasher, FxHasher};
use std::array;
use std::hash::BuildHasherDefault;
use std::sync::{Arc, Mutex, PoisonError};

/// The number of server states that the cache of one thread holds. Each takes about a kilobyte.
const CACHED_STATES: usize = 1 << 16;

/// The sets of servers that a search has tested, as fingerprints.
#[derive(Debug, Default)]
pub(crate) struct TestedServers {
    reached: DashSet<Fingerprint, FxBuildHasher>,
    /// The number of further sets, which a covering search stores with its cores.
    counted: Counters<1>,
    /// The sets from which a recovery succeeded.
    recovering: DashSet<Fingerprint, FxBuildHasher>,
}

impl TestedServers {
    /// Adds a set that the search has reached. Returns whether it is new.
    pub(crate) fn insert(&self, servers: Fingerprint) -> bool {
        self.reached.insert(servers)
    }

    /// Counts a set that the caller stores, and never names again. Returns whether it is new.
    pub(crate) fn count_once(&self, servers: Fingerprint) -> bool {
        let is_new = !self.reached.contains(&servers);
        self.counted.add(0, u64::from(is_new));
        is_new
    }

    /// Returns whether the cluster recovers from a set. Runs `test` unless the result is known.
    pub(crate) fn recover(&self, servers: Fingerprint, test: impl FnOnce() -> bool) -> bool {
        if self.recovering.contains(&servers) {
            return true;
        }
        let recovers = test();
        if recovers {
            self.recovering.insert(servers);
        }
        recovers
    }

    /// Returns the inserted sets.
    pub(crate) fn reached(&self) -> impl Iterator<Item = Fingerprint> {
        self.reached.iter().map(|servers| *servers)
    }

    /// Returns the number of sets that the search has reached.
    pub(crate) fn count(&self) -> u64 {
        self.reached.len() as u64 + self.counted.totals()[0]
    }
}

/// The tests of one search.
#[derive(Debug)]
pub(crate) struct RecoveryCheck {
    setup: Setup,
    /// The test of symmetry, if one naming of the servers stands for all.
    symmetry: Option<Arc<SymmetryTest>>,
    possibilities: Vec<Possibility>,
    /// Sees each new set of servers.
    pub(crate) hook: Option<Arc<StartHook>>,
    pub(crate) tested: TestedServers,
    /// One cache for each thread.
    caches: Box<[Mutex<RecoveryCache<BuildHasherDefault<FxHasher>>>; SHARDS]>,
}

impl RecoveryCheck {
    /// Returns the tests of these properties, unless there is neither a property nor a hook.
    pub(crate) fn new(
        scope: &Scope,
        possibilities: &[Possibility],
        hook: Hook<'_>,
    ) -> Option<RecoveryCheck> {
        let setup = scope.bounds.setup();
        let symmetry = scope.symmetry.as_deref().map(SymmetryTest::fork);
        let cache = |_| {
            Mutex::new(
                RecoveryCache::new(setup.parameters, CACHED_STATES).testing(symmetry.clone()),
            )
        };

        (!possibilities.is_empty() || hook.is_some()).then(|| RecoveryCheck {
            setup,
            symmetry: symmetry.clone(),
            possibilities: possibilities.to_vec(),
            hook: hook.cloned(),
            tested: TestedServers::default(),
            caches: Box::new(array::from_fn(cache)),
        })
    }

    /// Shows the servers of a cluster to the hook. Returns whether the search ends there.
    pub(crate) fn ends_at(&self, cluster: &Cluster) -> bool {
        self.hook.as_ref().is_some_and(|hook| hook.ends_at(&cluster.servers, false))
    }

    /// Returns whether these servers pass all tests under their own names. If they do not,
    /// [`RecoveryCheck::violated`] decides.
    pub(crate) fn passes<'a>(&self, servers: impl Iterator<Item = &'a State>) -> bool {
        let mut cache = self.caches[own_shard()].lock().unwrap_or_else(PoisonError::into_inner);
        self.possibilities.is_empty()
            || (cache.hold(&self.possibilities, servers) && !self.is_asymmetric())
    }

    fn is_asymmetric(&self) -> bool {
        self.symmetry.as_ref().is_some_and(|test| test.asymmetry().is_some())
    }

    /// Returns the first property that a cluster violates under all names of its servers. A
    /// schedule breaks ties by name, but the fast model does not distinguish names. Without symmetry,
    /// only the cluster's own names count.
    pub(crate) fn violated(&self, cluster: &Cluster) -> Option<&'static str> {
        // Another process may have found the violation, so the steps are tested here too.
        if !self.passes(cluster.servers.iter().map(|server| &server.state)) && self.is_asymmetric()
        {
            return Some(CONTRADICTED);
        }

        // The first permutation is the identity.
        let mut orders = permutations(&self.setup.ids().collect::<Vec<ServerId>>());
        orders.truncate(if self.symmetry.is_some() { usize::MAX } else { 1 });
        let renamed = |order: &Vec<ServerId>| {
            cluster.permute(&|server: ServerId| order[server.get() as usize - 1])
        };
        let always_fails = |possibility: &&Possibility| {
            orders.iter().all(|order| possibility.check(&self.setup, &renamed(order)).is_err())
        };

        let failed = self.possibilities.iter().find(always_fails);
        failed.map(|failed| failed.name()).or_else(|| self.ends_at(cluster).then_some(CONVERGENCE))
    }
}
