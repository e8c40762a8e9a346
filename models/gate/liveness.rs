//! The small models in which the gate checks that the cluster keeps working.
//!
//! A core that does nothing is safe. So from each state of these models, the cluster must recover
//! once faults end (Recoverability), and every fair schedule must lead to a working leader that
//! answers requests (Convergence). Neither property implies the other: the reads in the schedules
//! of Convergence can wake a follower that Recoverability finds stalled.
//!
//! These checks play schedules from each state, so the models only have to reach the state in which
//! a cluster gets stuck. They have one term and one entry fewer than those for safety.

use crate::checks::{Check, Evidence, Requirement, Search};
use crate::features::{FEATURES, Feature};
use crate::left_out::{CONVERGENCE, LeftOut, MINORITY_DOWN, NO_PRE_VOTE, REQUESTS_KEPT};
use crate::models::{self, IN_EACH_TRIPLE, Model, Origin};
use quorate_cluster::ActionKind;
use quorate_models::{Bounds, Calm, Engine};
use quorate_specification::convergence;
use quorate_specification::properties::{Property, RequestsKept};
use quorate_specification::recovery::RECOVERABILITY;

/// The bounds without any feature.
const BASE: Bounds = Bounds { max_term: 1, max_log: 1, elections: 1, ..models::BASE };

/// The estimated size of a model without features, in states of average cost.
const SIZE_WITHOUT_FEATURES: u64 = 20_000;

/// The same for the model in which a learner is promoted.
const SIZE_OF_PROMOTION: u64 = 1_000_000;

/// Returns the models, apart from what is left out.
pub(crate) fn models(left_out: &LeftOut) -> Vec<Model> {
    let mut all = vec![with_all_faults()];
    if !left_out.contains(NO_PRE_VOTE) {
        all.push(without_safeguards());
    }
    all.extend(with_features());
    if !left_out.contains(REQUESTS_KEPT) {
        all.extend(with_a_deposed_leader());
    }
    all.push(with_a_learner());
    // With Pre-Vote, this model has too many states for any budget.
    if !left_out.contains(NO_PRE_VOTE) {
        all.push(with_a_promotion());
    }

    all.retain(|model| !left_out.includes_any(&model.features));
    for model in &mut all {
        model.check.adapt_search(|search| give_up_assumptions(search, left_out));
    }
    all
}

/// Returns whether a violation of a property means that a client can wait forever.
pub(crate) fn is_about_progress(property: &str) -> bool {
    [RECOVERABILITY, convergence::CONVERGENCE, RequestsKept::NAME].contains(&property)
}

fn give_up_assumptions(search: &mut Search, left_out: &LeftOut) {
    if left_out.contains(NO_PRE_VOTE) {
        search.bounds.pre_vote = true;
    }
    if left_out.contains(MINORITY_DOWN) {
        search.minority_down = false;
        search.convergence = search.convergence.map(|_| Calm::default());
    }
    if left_out.contains(CONVERGENCE) {
        search.convergence = None;
    }
}

/// Returns three servers with each kind of lasting fault.
fn with_all_faults() -> Model {
    let search = search_of(BASE, Calm::usual(3));
    Model { origin: Origin::BasicLiveness, ..model("3of3", search) }
}

/// Returns the Raft of the paper. Pre-Vote hides some bugs of the election timer.
fn without_safeguards() -> Model {
    let mut search = search_of(BASE, Calm::DOWN);
    search.safeguards.pre_vote = false;
    search.safeguards.leader_timeouts = false;
    Model { origin: Origin::BasicLiveness, ..model("3of3/no-pre-vote", search) }
}

/// Returns each pair of features on two servers, and each feature with a write on three.
fn with_features() -> Vec<Model> {
    let combinations = models::combinations();
    let pairs = combinations.iter().filter(|features| features.len() == 2);
    let with_a_write = combinations.iter().filter(|features| {
        features.len() <= 2 && features.iter().any(|feature| feature.name == IN_EACH_TRIPLE)
    });

    let mut all = Vec::new();
    for (servers, features) in pairs.map(|pair| (2, pair)).chain(with_a_write.map(|some| (3, some)))
    {
        for bounds in models::clusters(features, &models::enabled(features, servers, &BASE)) {
            let required = features.iter().flat_map(|feature| actions_of(feature)).collect();
            let search = Search { required, ..search_of(bounds, Calm::DOWN) };
            all.push(Model {
                features: features.iter().map(|feature| feature.name).collect(),
                size: models::estimated_size(features, &bounds),
                ..model(&models::name_of(features, &bounds), search)
            });
        }
    }
    all
}

/// Requires each kind of action whose budget a feature raises. One term is too short for some of the
/// evidence that the models for safety demand.
fn actions_of(feature: &Feature) -> Vec<Requirement> {
    let bounds = models::enabled(&[feature], BASE.servers, &BASE);
    let raised = bounds.budgets().filter(|(kind, _, limit)| *limit > BASE.limit(*kind));
    let required = |kind| Requirement { name: feature.name, evidence: Evidence::Action(kind) };
    raised.map(|(kind, ..)| required(kind)).collect()
}

/// Returns a write and a read, each at a leader that leaves office: for a later term, by CheckQuorum,
/// by a transfer, or after its removal. No schedule shows that it then forgets the request, because
/// the cluster works on. [`RequestsKept`] does.
fn with_a_deposed_leader() -> Vec<Model> {
    let base = Bounds { leader_timeouts: true, ..models::BASE };
    let feature = |name| FEATURES.iter().find(|feature| feature.name == name).expect("a feature");

    let mut all = Vec::new();
    for request in ["command", "read"] {
        for names in [vec![request], vec![request, "transfer"], vec![request, "change"]] {
            let features = Vec::from_iter(names.iter().copied().map(feature));
            let bounds = models::enabled(&features, 2, &base);
            let search = Search { bounds, ..Search::named(models::OVERRIDDEN) };
            let mut model = model(&format!("2of2/deposed+{}", names.join("+")), search);
            model.check.adapt_search(|search| search.property = Some(RequestsKept::NAME));
            all.push(Model { features: names, ..model });
        }
    }
    all
}

/// Returns three voters and a learner. Only here can a leader reach a learner, but no quorum.
fn with_a_learner() -> Model {
    let bounds = Bounds { servers: 4, voters: 3, learners: 1, ..BASE };
    let model = model("3of4/learner", search_of(bounds, Calm::TWO_WAY_CUTS));
    Model { features: vec!["learner"], ..model }
}

/// Returns the same with two terms and a change, so that the learner can have the newest log.
fn with_a_promotion() -> Model {
    let mut search = Search::named("learners-4").adapted(|bounds| {
        bounds.learners = 1;
        bounds.changes = 1;
        bounds.max_log = 2;
    });
    search
        .required
        .push(Requirement { name: "change", evidence: Evidence::Action(ActionKind::Change) });
    let model = model("3of4/learner+change", search);
    Model { features: vec!["learner", "change"], size: SIZE_OF_PROMOTION, ..model }
}

fn search_of(bounds: Bounds, calm: Calm) -> Search {
    Search { bounds, convergence: Some(calm), ..Search::named(models::OVERRIDDEN) }
}

fn model(name: &str, search: Search) -> Model {
    let search = Search { property: Some(RECOVERABILITY), engine: Engine::Covering, ..search };
    Model {
        check: Check::search(&format!("live-{name}"), search),
        origin: Origin::Liveness,
        features: Vec::new(),
        size: SIZE_WITHOUT_FEATURES,
        is_promised: true,
    }
}

#[cfg(test)]
mod tests {
    use super::{Calm, LeftOut, Search, models};
    use crate::testing::outcome_of;
    use crate::{Absence, Ending};
    use std::collections::BTreeSet;

    fn searches(name: &str) -> Vec<Search> {
        let models = models(&LeftOut::default().with(name).unwrap());
        models.iter().map(|model| model.check.as_search().unwrap().clone()).collect()
    }

    #[test]
    fn the_list_has_each_pair_on_two_servers_and_each_feature_with_a_write_on_three() {
        let names = BTreeSet::from_iter(
            models(&LeftOut::default()).into_iter().map(|model| model.check.name),
        );
        let count = |cluster: &str| names.iter().filter(|name| name.contains(cluster)).count();
        assert_eq!([count("of2/"), count("of3"), count("of4/")], [176 + 6, 2 + 21, 2]);
        for name in ["live-1of2/change+command", "live-2of3/learner+command", "live-3of3/command"] {
            assert!(names.contains(name), "{name}");
        }
    }

    #[test]
    fn each_name_drops_only_what_it_says() {
        let all = models(&LeftOut::default()).len();
        assert!(searches("transfer").iter().all(|search| search.bounds.transfers == 0));
        assert!(searches("transfer").iter().any(|search| search.bounds.reads > 0));

        let with_pre_vote = searches("no-pre-vote");
        assert_eq!(with_pre_vote.len(), all - 2);
        assert!(with_pre_vote.iter().all(|search| search.bounds.pre_vote && search.minority_down));

        let has_no_fault = |search: &Search| {
            !search.minority_down && search.convergence.is_none_or(|calm| calm == Calm::default())
        };
        assert!(searches("minority-down").iter().all(has_no_fault));

        assert_eq!(searches("requests-kept").len(), all - 6);

        let only_recovery = searches("convergence");
        assert_eq!(only_recovery.len(), all);
        assert!(only_recovery.iter().all(|search| search.convergence.is_none()));
    }

    #[test]
    fn a_check_is_vacuous_if_the_core_refuses_the_request_of_its_feature() {
        let mut all = models(&LeftOut::default()).into_iter();
        let mut check =
            all.find(|model| model.check.name == "live-1of2/change+command").unwrap().check;
        assert!(outcome_of(&check).ending.is_pass());

        check.adapt_search(|search| search.bounds.changes = 0);
        let ending = outcome_of(&check).ending;
        assert!(
            matches!(&ending, Ending::Vacuous(Absence::Events(missing)) if *missing == ["change"])
        );
    }
}
