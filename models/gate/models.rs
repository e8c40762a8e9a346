//! The models of the gate: one for each feature and each pair of features on each small cluster,
//! the triples of features on three servers, and the named models.

use crate::checks::{Check, Evidence, OwnProperties, Requirement, Search, Shortcut};
use crate::features::{FEATURES, Family, Feature};
use quorate_cluster::{NetworkKind, SyncGranularity, cold_sort};
use quorate_models::{Bounds, Engine, Mode, NAMED, Named};
use quorate_specification::properties::END_TO_END;
use std::ops::RangeInclusive;

/// The sizes of the generated clusters. Only four servers tell half of the voters from a majority,
/// and let a cluster of three grow.
const SERVERS: RangeInclusive<u8> = 2..=4;

/// The bounds without any feature. A leader commits its no-op and is replaced, while the network
/// loses, repeats and reorders messages.
pub(crate) const BASE: Bounds = Bounds {
    network: NetworkKind::Facts,
    max_term: 2,
    max_log: 2,
    elections: 2,
    sync: SyncGranularity::Immediate,
    ..Bounds::LEAST
};

/// The feature that each triple has. A write gives the other two features something to lose.
pub(crate) const IN_EACH_TRIPLE: &str = "command";

/// The size of the clusters with triples: the smallest in which a majority can leave a server out.
const SERVERS_OF_TRIPLES: u8 = 3;

/// The estimated size of the largest model with a triple that the usual rounds may take.
const MAX_SIZE_OF_TRIPLES: u64 = 2_000_000;

/// The size of the clusters on which each feature and each pair is promised.
const SERVERS_OF_PROMISE: u8 = 3;

/// The size of the clusters on which each feature is promised too, if the product search applies.
const SERVERS_OF_WIDER_PROMISE: u8 = 4;

/// The size of the smallest clusters that the product search tries. Smaller ones take milliseconds.
const SERVERS_OF_SHORTCUT: u8 = 3;

/// The steps of the core that the product search may take for each estimated state of a model, and
/// besides. The unchanged core needs at most a third of that.
const STEPS_PER_STATE: u64 = 20;
const SPARE_STEPS: u64 = 3_000_000;

/// The estimated size of `single`, the only model of seven rounds in which a leader refuses a read. Its
/// recorded count is twice that, because it includes the refinement.
const SIZE_OF_SINGLE: u64 = 57_342;

/// The model of the small cluster.
const SMALL_CLUSTER: &str = "small-cluster";

/// The estimated size of `small-cluster`, whose product search counts no states.
const SIZE_OF_SMALL_CLUSTER: u64 = 2_000_000;

/// The goals that each generated model must reach.
const BASE_GOALS: [&str; 2] = ["noop_committed", "leader_after_leader"];

/// The named model whose bounds the command line of a generated model overrides.
pub(crate) const OVERRIDDEN: &str = "elections";

/// A model that the gate searches.
#[derive(Clone, Debug)]
pub(crate) struct Model {
    /// Its search, without a limit of states.
    pub(crate) check: Check,
    pub(crate) origin: Origin,
    /// The names of its features, as far as the gate promises anything about them.
    pub(crate) features: Vec<&'static str>,
    /// An estimate of the work of its search, in states of average cost.
    pub(crate) size: u64,
    /// Whether the whole gate searches it to its end, whatever its size is.
    pub(crate) is_promised: bool,
}

/// Where a model comes from, which decides when it is searched.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Origin {
    Generated,
    Named,
    /// It has three features, and only a gate that searches longer takes it.
    Further,
    /// It belongs to no round, because only the product search can finish it.
    SmallCluster,
    /// It is checked for liveness, before the rounds.
    BasicLiveness,
    /// It is checked for liveness, between the rounds.
    Liveness,
}

/// Returns the generated models, the smallest first.
pub(crate) fn generated() -> Vec<Model> {
    let mut models = Vec::new();
    for servers in SERVERS {
        for features in combinations() {
            let usual = enabled(&features, servers, &BASE);
            for bounds in clusters(&features, &usual) {
                if features.len() <= 2 || is_cheap_triple(&features, &bounds) {
                    let is_promised = match servers {
                        SERVERS_OF_PROMISE => features.len() <= 2 && bounds == usual,
                        SERVERS_OF_WIDER_PROMISE => features.len() == 1,
                        _ => false,
                    };
                    models.push(Model { is_promised, ..Model::of_features(&features, &bounds) });
                }
            }
        }
    }
    cold_sort(&mut models, |model| model.size);
    models
}

/// Returns the models with three features that are not among the [`generated`] ones, the smallest first.
pub(crate) fn further_triples() -> Vec<Model> {
    let mut models = Vec::new();
    for features in triples() {
        for bounds in clusters(&features, &enabled(&features, SERVERS_OF_TRIPLES, &BASE)) {
            if !is_cheap_triple(&features, &bounds) {
                models.push(Model {
                    origin: Origin::Further,
                    ..Model::of_features(&features, &bounds)
                });
            }
        }
    }
    cold_sort(&mut models, |model| model.size);
    models
}

fn is_cheap_triple(features: &[&Feature], bounds: &Bounds) -> bool {
    bounds.servers == SERVERS_OF_TRIPLES
        && features.iter().any(|feature| feature.name == IN_EACH_TRIPLE)
        && estimated_size(features, bounds) <= MAX_SIZE_OF_TRIPLES
}

/// Returns some bounds with this many servers, and with these features.
pub(crate) fn enabled(features: &[&Feature], servers: u8, base: &Bounds) -> Bounds {
    let mut bounds = Bounds { servers, voters: servers, ..*base };
    features.iter().for_each(|feature| (feature.enable)(&mut bounds));
    bounds
}

/// Returns the [`enabled`] bounds of some features, and the same with a spare server if a membership
/// change can add it. Leaves out those with too few voters for a feature.
pub(crate) fn clusters(features: &[&Feature], usual: &Bounds) -> Vec<Bounds> {
    let mut clusters = vec![*usual];
    let changes = features.iter().any(|feature| feature.family == Some(Family::Membership));
    if changes && usual.voters == usual.servers {
        clusters.push(Bounds { voters: usual.voters - 1, ..*usual });
    }
    clusters.retain(|bounds| features.iter().all(|feature| feature.min_voters <= bounds.voters));
    clusters
}

/// Returns a name like `3of4/change+read`.
pub(crate) fn name_of(features: &[&Feature], bounds: &Bounds) -> String {
    let names = Vec::from_iter(features.iter().map(|feature| feature.name)).join("+");
    format!("{}of{}/{names}", bounds.voters, bounds.servers)
}

/// Returns the named models that an exact search can finish, the smallest first.
pub(crate) fn named() -> Vec<Model> {
    let exact = NAMED.iter().filter(|model| !model.uses_product_by_default());
    let mut models: Vec<Model> = exact.map(Model::of_named).collect();
    cold_sort(&mut models, |model| model.size);
    models
}

/// Returns the model of the small cluster. Its product search takes no properties of the user.
pub(crate) fn small_cluster() -> Model {
    let search = Search { engine: Engine::Product, ..end_to_end(SMALL_CLUSTER) };
    Model {
        check: Check::search(SMALL_CLUSTER, search).with(OwnProperties::None),
        origin: Origin::SmallCluster,
        features: vec!["command", "crash", "restarts", "pre-vote"],
        size: SIZE_OF_SMALL_CLUSTER,
        is_promised: true,
    }
}

/// Returns the covering search of a named model for the end-to-end properties.
fn end_to_end(model: &str) -> Search {
    Search { property: Some(END_TO_END), engine: Engine::Covering, ..Search::named(model) }
}

/// Returns each feature alone, each pair of features that do not exclude each other, and each such
/// pair with [`IN_EACH_TRIPLE`].
pub(crate) fn combinations() -> Vec<Vec<&'static Feature>> {
    let third = FEATURES.iter().find(|feature| feature.name == IN_EACH_TRIPLE).expect("a feature");

    let mut combinations = Vec::new();
    for (index, first) in FEATURES.iter().enumerate() {
        combinations.push(vec![first]);
        for second in &FEATURES[index + 1..] {
            if first.excludes(second) {
                continue;
            }
            combinations.push(vec![first, second]);
            if first.name != third.name && second.name != third.name {
                combinations.push(vec![first, second, third]);
            }
        }
    }
    combinations
}

/// Returns each triple of features that do not exclude each other.
fn triples() -> Vec<Vec<&'static Feature>> {
    let mut triples = Vec::new();
    for pair in combinations().into_iter().filter(|features| features.len() == 2) {
        let later = FEATURES.iter().skip_while(|feature| feature.name != pair[1].name).skip(1);
        for third in later.filter(|third| !pair.iter().any(|feature| feature.excludes(third))) {
            triples.push(vec![pair[0], pair[1], third]);
        }
    }
    triples
}

impl Model {
    /// Returns whether the gate promises it only if the product search applies.
    pub(crate) fn needs_product_search(&self) -> bool {
        let search = self.check.as_search().expect("a model is searched");
        self.origin == Origin::Generated && search.bounds.servers == SERVERS_OF_WIDER_PROMISE
    }

    fn of_features(features: &[&Feature], bounds: &Bounds) -> Model {
        let goals = BASE_GOALS.map(|name| Requirement { name, evidence: Evidence::Goal(name) });
        let mut required = goals.to_vec();
        for Feature { name, evidence, .. } in features {
            required.push(Requirement { name, evidence: *evidence });
        }

        let size = estimated_size(features, bounds);
        let step_limit = size.saturating_mul(STEPS_PER_STATE).saturating_add(SPARE_STEPS);
        let shortcut = Shortcut { step_limit, is_required: false };
        let shortcut = (bounds.servers >= SERVERS_OF_SHORTCUT).then_some(shortcut);

        let search = Search { bounds: *bounds, required, shortcut, ..end_to_end(OVERRIDDEN) };
        Model {
            check: Check::search(&name_of(features, bounds), search),
            origin: Origin::Generated,
            features: features.iter().map(|feature| feature.name).collect(),
            size,
            is_promised: false,
        }
    }

    fn of_named(model: &Named) -> Model {
        let recorded = model.recorded_covering().or_else(|| model.recorded(Mode::Fast));
        Model {
            check: Check::search(model.name, end_to_end(model.name)),
            origin: Origin::Named,
            features: Vec::new(),
            size: if model.name == "single" { SIZE_OF_SINGLE } else { recorded.unwrap_or(0) },
            is_promised: false,
        }
    }
}

/// Estimates the size of a generated model. Features multiply the work, and do so more in a
/// larger cluster. The numbers are a rough fit to the times that `quorate gate -v` prints.
pub(crate) fn estimated_size(features: &[&Feature], bounds: &Bounds) -> u64 {
    let (without_features, exponent) = match (bounds.voters, bounds.servers) {
        (1, 2) => (9.0, 0.6),
        (_, 2) => (28.0, 0.55),
        (2, 3) => (110.0, 1.0),
        (_, 3) => (320.0, 1.0),
        (3, _) => (900.0, 1.25),
        _ => (1_300.0, 1.25),
    };
    let growth: f64 = features.iter().map(|feature| feature.growth).product();
    (without_features * growth.powf(exponent)) as u64
}

#[cfg(test)]
mod tests {
    use super::generated;
    use crate::checks::{Absence, Ending, Evidence};
    use crate::features::FEATURES;
    use crate::testing::{adapted, bounds_of, model, outcome_of};
    use quorate_models::Bounds;
    use quorate_specification::reachability;
    use std::collections::BTreeSet;

    #[test]
    fn each_pair_has_a_model_on_each_cluster_and_the_smallest_is_first() {
        let models = generated();
        let names = BTreeSet::from_iter(models.iter().map(|model| model.check.name.as_str()));
        assert_eq!(names.len(), models.len());
        for cluster in ["1of2", "2of2", "2of3", "3of3", "3of4", "4of4"] {
            assert!(names.contains(format!("{cluster}/change+read").as_str()), "{cluster}");
        }
        assert!(!names.contains("3of3/change+joint") && !names.contains("2of3/command+read"));
        assert!(names.contains("3of3/restarts+any-snapshot+command"));
        assert!(!names.contains("4of4/restarts+any-snapshot+command"));
        assert!(models.is_sorted_by_key(|model| model.size));
    }

    #[test]
    fn a_pair_has_the_log_entries_of_both_features() {
        let bounds = bounds_of("3of4/joint+command");
        assert_eq!((bounds.voters, bounds.servers, bounds.changes, bounds.commands), (3, 4, 1, 1));
        assert_eq!(bounds.max_log, 5, "two no-ops, two configurations and a command");
    }

    #[test]
    fn each_feature_happens_in_its_own_model_and_not_without_it() {
        let without_features = Bounds { reads: 0, elections: 1, ..bounds_of("2of2/read") };
        for feature in FEATURES {
            if let Evidence::Goal(goal) = feature.evidence {
                assert!(reachability::find(goal).is_some(), "{goal}");
            }
            let voters = if feature.name == "learner" { 1 } else { 2 };
            let name = format!("{voters}of2/{}", feature.name);
            let ending = outcome_of(&model(&name).check).ending;
            assert!(matches!(ending, Ending::Exhausted), "{name}: {ending:?}");

            let vacuous = adapted(&name, |bounds| *bounds = without_features);
            let Ending::Vacuous(Absence::Events(missing)) = outcome_of(&vacuous.check).ending
            else {
                panic!("{name} is not vacuous without its feature");
            };
            assert!(missing.contains(&feature.name), "{missing:?}");
        }
    }
}
