//! The models of the sweep: one for each feature and each pair of features on each small cluster,
//! the cheap triples of features, and the named models.

use super::features::{Evidence, FEATURES, Family, Feature};
use quorate_cluster::{NetworkKind, SyncGranularity, cold_sort};
use quorate_models::{BOUNDS, Bounds, Mode, NAMED, Named};
use std::fmt::Write;
use std::ops::RangeInclusive;

/// The sizes of the generated clusters. Only four servers tell half of the voters from a majority,
/// and let a cluster of three grow.
pub(super) const SERVERS: RangeInclusive<u8> = 2..=4;

/// The bounds without any feature. A leader commits its no-op and is replaced, while the network
/// loses, repeats and reorders messages.
const BASE: Bounds = Bounds {
    network: NetworkKind::Facts,
    max_term: 2,
    max_log: 2,
    elections: 2,
    sync: SyncGranularity::Immediate,
    ..Bounds::LEAST
};

/// The feature that each triple has. A write gives the other two features something to lose.
const IN_EACH_TRIPLE: &str = "command";

/// The size of the clusters with triples: the smallest in which a majority can leave a server out.
const SERVERS_OF_TRIPLES: u8 = 3;

/// The estimated size of the largest model with a triple.
const MAX_SIZE_OF_TRIPLES: u64 = 2_000_000;

/// The size of the clusters on which each feature and each pair is promised.
const SERVERS_OF_PROMISE: u8 = 3;

/// The estimated size of `single`, the only model of seven rounds in which a leader refuses a read. Its
/// recorded count is twice that, because it includes the refinement.
const SIZE_OF_SINGLE: u64 = 57_342;

/// The goals that each generated model must reach.
const BASE_GOALS: [&str; 2] = ["noop_committed", "leader_after_leader"];

/// The named model whose bounds the command line of a generated model overrides.
const OVERRIDDEN: &str = "elections";

/// A model that the sweep searches.
#[derive(Clone)]
pub(super) struct Model {
    pub(super) name: String,
    pub(super) origin: Origin,
    /// The arguments of `quorate check` that select it.
    pub(super) arguments: String,
    /// What must happen in its search, each with its name.
    pub(super) required: Vec<(&'static str, Evidence)>,
    /// An estimate of the work of its search, in states of average cost.
    pub(super) size: u64,
    /// The value of `--search` for it.
    pub(super) search: &'static str,
    /// Whether `--exhaust` searches it to its end, whatever its size is.
    pub(super) is_promised: bool,
}

/// Where a model comes from.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Origin {
    Generated { servers: u8 },
    Named,
}

/// Returns the generated models, the smallest first.
pub(super) fn generated() -> Vec<Model> {
    let mut models = Vec::new();
    let mut add = |features: &[&Feature], bounds: &Bounds, is_promised: bool| {
        let is_possible = features.iter().all(|feature| feature.min_voters <= bounds.voters);
        let is_cheap = bounds.servers == SERVERS_OF_TRIPLES
            && estimated_size(features, bounds) <= MAX_SIZE_OF_TRIPLES;
        if is_possible && (features.len() <= 2 || is_cheap) {
            models.push(Model { is_promised, ..Model::of_features(features, bounds) });
        }
    };
    for servers in SERVERS {
        for features in combinations() {
            let mut bounds = Bounds { servers, voters: servers, ..BASE };
            features.iter().for_each(|feature| (feature.enable)(&mut bounds));
            let is_promised = servers == SERVERS_OF_PROMISE && features.len() <= 2;
            add(&features, &bounds, is_promised);

            // A membership change can add a voter only if there is a spare server.
            let changes = features.iter().any(|feature| feature.family == Some(Family::Membership));
            if changes && bounds.voters == servers {
                bounds.voters -= 1;
                add(&features, &bounds, false);
            }
        }
    }
    cold_sort(&mut models, |model| model.size);
    models
}

/// Returns the named models that an exact search can finish, the smallest first.
pub(super) fn named() -> Vec<Model> {
    let exact = NAMED.iter().filter(|model| !model.uses_product_by_default());
    let mut models: Vec<Model> = exact.map(Model::of_named).collect();
    cold_sort(&mut models, |model| model.size);
    models
}

/// Returns the model of the small cluster, which only the product search can finish. It is promised,
/// and fits into no round. That search has no goals, and replays a story instead.
pub(super) fn small_cluster() -> Model {
    let model = Model::of_named(quorate_models::find("small-cluster").expect("a named model"));
    Model { required: Vec::new(), size: u64::MAX, search: "product", is_promised: true, ..model }
}

/// Returns each feature alone, each pair of features that do not exclude each other, and each such
/// pair with [`IN_EACH_TRIPLE`].
fn combinations() -> Vec<Vec<&'static Feature>> {
    let third = FEATURES.iter().find(|feature| feature.name == IN_EACH_TRIPLE).expect("a feature");

    let mut combinations = Vec::new();
    for (place, first) in FEATURES.iter().enumerate() {
        combinations.push(vec![first]);
        for second in &FEATURES[place + 1..] {
            if first.family.is_some() && first.family == second.family {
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

impl Model {
    fn of_features(features: &[&Feature], bounds: &Bounds) -> Model {
        let Bounds { servers, voters, .. } = *bounds;
        let names = Vec::from_iter(features.iter().map(|feature| feature.name)).join("+");
        let mut required = required_goals(&BASE_GOALS);
        required.extend(features.iter().map(|feature| (feature.name, feature.evidence)));
        Model {
            name: format!("{voters}of{servers}/{names}"),
            origin: Origin::Generated { servers },
            arguments: arguments(bounds),
            required,
            size: estimated_size(features, bounds),
            search: "covering",
            is_promised: false,
        }
    }

    fn of_named(model: &Named) -> Model {
        let recorded = model.recorded_covering().or_else(|| model.recorded(Mode::Fast));
        Model {
            name: model.name.into(),
            origin: Origin::Named,
            arguments: model.name.into(),
            required: required_goals(model.required),
            size: if model.name == "single" { SIZE_OF_SINGLE } else { recorded.unwrap_or(0) },
            search: "covering",
            is_promised: false,
        }
    }
}

fn required_goals(goals: &[&'static str]) -> Vec<(&'static str, Evidence)> {
    goals.iter().map(|goal| (*goal, Evidence::Goal(goal))).collect()
}

/// Returns the arguments of `quorate check` for these bounds.
fn arguments(bounds: &Bounds) -> String {
    let defaults = quorate_models::find(OVERRIDDEN).expect("a named model").bounds;
    let mut arguments = OVERRIDDEN.to_owned();
    for bound in BOUNDS {
        let value = bound.show(bounds);
        if value != bound.show(&defaults) {
            let _ = write!(arguments, " --{} {value}", bound.flag);
        }
    }
    arguments
}

/// Estimates the size of a generated model. Features multiply the work, and do so more in a
/// larger cluster. The numbers are a rough fit to the times that the sweep prints.
fn estimated_size(features: &[&Feature], bounds: &Bounds) -> u64 {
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
