//! The order of the gate's checks, and the record of those that have run.
//!
//! The gate works in rounds, so that a bug costs about as much time as the cheapest check that
//! shows it. Each round searches the generated models up to some size, then simulates, and then
//! searches the named models up to that size. A search that outgrows its round is repeated in a
//! later one.
//!
//! The checks of [liveness] run in between: the two cheapest before the rounds, and the others after
//! the second round, by which most unsafe edits are refuted.
//!
//! Each *promised* model that the rounds have left open is then searched to its end. These are
//! `small-cluster`, each feature and each pair on three servers, and each feature on four. **No
//! estimate decides what that promise covers, and no clock decides the order of the checks.**

use crate::checks::{Check, Ending, NotRun, Outcome, Simulation};
use crate::models::{self, Model, Origin};
use crate::{Duty, LeftOut, Record, liveness};
use quorate_cluster::cold_sort;
use quorate_models::StopReason;

/// The estimated size of the largest models of the first round, in states.
const FIRST_SIZE: u64 = 1_000;

/// The factor by which each round raises that size.
const GROWTH: u64 = 2;

/// The factor by which a search may exceed the size of its round. Estimates are rough, and the
/// states of some models are cheap.
const SLACK: u64 = 8;

/// The steps of the core that the product search may take in a round, for each state that the exact
/// search may keep.
const STEPS_PER_KEPT_STATE: u64 = 16;

/// About the factor by which the product search is faster than the exact one.
const SPEEDUP_OF_SHORTCUT: u64 = 4;

/// The sizes of the simulated clusters.
const SIMULATED_SERVERS: [u8; 3] = [3, 4, 5];

/// The least number of actions in a simulation. A shorter one may never depose a leader.
const MIN_ACTIONS: u64 = 100_000;

/// The actions of each simulation in the first rounds. Each later round doubles the last number.
const ACTIONS: [u64; 8] =
    [MIN_ACTIONS, MIN_ACTIONS, MIN_ACTIONS, MIN_ACTIONS, 135_000, 425_000, 1_475_000, 4_000_000];

/// The greatest number of actions in a simulation. Longer ones would leave no time for the searches.
const MAX_ACTIONS: u64 = 160_000_000;

/// The simulation that runs before all other checks, because it finds most crude bugs at once.
const FIRST_SIMULATION: Simulation = Simulation::new(3, 0, 50_000).end_to_end();

/// The greatest number of rounds.
pub(crate) const MAX_ROUNDS: u32 = 40;

/// The number of rounds that precede most checks of liveness.
const ROUNDS_BEFORE_LIVENESS: u32 = 2;

/// How much the gate tries.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Extent {
    pub(crate) rounds: u32,
    /// Whether the promised models follow the rounds.
    pub(crate) exhausts: bool,
    /// Whether further rounds use up the budget.
    pub(crate) searches_longer: bool,
}

/// A part of the gate's work. The variants are in the order in which they run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Phase {
    /// A short simulation.
    FirstSimulation,
    /// The checks of liveness without any feature.
    BasicLiveness,
    /// Inductive checks of [Raft's own rules](crate::OwnRules).
    OwnRulesInSteps,
    /// The round with this number, from 1.
    Round(u32),
    /// The other checks of liveness, which follow the second round.
    Liveness,
    /// The searches of the promised models that the rounds have left open.
    Promised,
    /// Short searches and simulations of Raft's own rules, after a pass.
    OwnRulesInRuns,
    /// A round of a gate that [searches longer](crate::Gate::longer).
    FurtherRound(u32),
}

/// A check that is due.
#[derive(Clone, Debug)]
pub(crate) struct Task {
    pub(crate) check: Check,
    /// An estimate of its work, in states of average cost.
    pub(crate) cost: u64,
    /// The index of its model in the plan, unless it runs only once.
    pub(crate) model: Option<usize>,
}

/// The checks of the gate, with their results so far.
#[derive(Clone)]
pub(crate) struct Plan {
    extent: Extent,
    models: Vec<Model>,
    /// The last search of each model, and then the other checks that have run.
    records: Vec<Record>,
}

impl Plan {
    pub(crate) fn new(extent: Extent, left_out: &LeftOut) -> Plan {
        let mut models = Vec::new();
        if extent.exhausts {
            // This search takes longest, so it begins first, and the pairs run beside it.
            models.push(models::small_cluster());
        }
        models.extend(models::generated());
        models.extend(models::named());
        if extent.searches_longer {
            models.extend(models::further_triples());
        }
        for model in &mut models {
            model.is_promised &= !left_out.includes_any(&model.features);
        }
        models.extend(liveness::models(left_out));
        Plan::of(models, extent)
    }

    pub(crate) fn of(models: Vec<Model>, extent: Extent) -> Plan {
        let record = |model: &Model| {
            let mut record = Record::of(model, Duty::Optional);
            if model.is_promised && (extent.exhausts || record.is_liveness) {
                record.duty = Duty::Promised;
            }
            record
        };
        Plan { extent, records: models.iter().map(record).collect(), models }
    }

    /// Returns the phases in their order.
    pub(crate) fn phases(&self) -> Vec<Phase> {
        let Extent { rounds, exhausts, searches_longer } = self.extent;
        let mut phases = vec![Phase::FirstSimulation, Phase::BasicLiveness, Phase::OwnRulesInSteps];
        let early_rounds = rounds.min(ROUNDS_BEFORE_LIVENESS);
        phases.extend((1..=early_rounds).map(Phase::Round));
        phases.push(Phase::Liveness);
        phases.extend((early_rounds + 1..=rounds).map(Phase::Round));
        if exhausts {
            phases.push(Phase::Promised);
        }
        phases.push(Phase::OwnRulesInRuns);
        if searches_longer {
            phases.extend((rounds + 1..=MAX_ROUNDS).map(Phase::FurtherRound));
        }
        phases
    }

    /// Returns the checks of a phase, in their order. Those of Raft's own rules are not part of the
    /// plan.
    pub(crate) fn tasks_of(&self, phase: Phase) -> Vec<Task> {
        match phase {
            Phase::FirstSimulation => vec![simulation_task(FIRST_SIMULATION)],
            Phase::Round(round) => self.tasks_of_round(round, &[Origin::Generated]),
            Phase::FurtherRound(round) => {
                self.tasks_of_round(round, &[Origin::Generated, Origin::Further])
            }
            Phase::BasicLiveness => self.promised_tasks(&[Origin::BasicLiveness]),
            Phase::Liveness => self.promised_tasks(&[Origin::Liveness]),
            Phase::Promised => self.promised_tasks(&[Origin::SmallCluster, Origin::Generated]),
            Phase::OwnRulesInSteps | Phase::OwnRulesInRuns => Vec::new(),
        }
    }

    /// Returns the checks of a round, which takes the generated models of some origins.
    fn tasks_of_round(&self, round: u32, origins: &[Origin]) -> Vec<Task> {
        let size = size_of_round(round);

        let mut generated = Vec::new();
        let mut named = Vec::new();
        for (index, model) in self.models.iter().enumerate() {
            if self.open_size(index).is_none_or(|open| open > size) {
                continue;
            }
            let task = self.search_task(index, Some(size.saturating_mul(SLACK)));
            if origins.contains(&model.origin) {
                generated.push(task);
            } else if model.origin == Origin::Named {
                named.push(task);
            }
        }
        if origins.contains(&Origin::Further) {
            cold_sort(&mut generated, |task| task.cost);
        }

        let actions = actions_of_round(round);
        // Episodes with rare inputs cost more, and aim at fewer kinds of bugs.
        let rare_actions = (actions / 4).max(MIN_ACTIONS / 2);
        let simulation =
            |servers, actions| Simulation::new(servers, round.into(), actions).end_to_end();

        let mut tasks = generated;
        for servers in SIMULATED_SERVERS {
            tasks.push(simulation_task(simulation(servers, actions)));
        }
        for servers in SIMULATED_SERVERS {
            tasks.push(simulation_task(simulation(servers, rare_actions).with_rare_inputs()));
        }
        tasks.extend(named);
        tasks
    }

    /// Returns the searches of the promised models of some origins that are still open. They have no
    /// limit of states, so only time or memory can stop one.
    fn promised_tasks(&self, origins: &[Origin]) -> Vec<Task> {
        let is_due = |index: &usize| {
            origins.contains(&self.models[*index].origin)
                && self.records[*index].duty == Duty::Promised
                && self.open_size(*index).is_some()
        };
        (0..self.models.len()).filter(is_due).map(|index| self.search_task(index, None)).collect()
    }

    /// Returns the estimated size of a model, if another search of it can add anything.
    fn open_size(&self, index: usize) -> Option<u64> {
        match self.records[index].outcome.ending {
            Ending::NotRun(NotRun::NoProductSearch) => None,
            Ending::NotRun(_) => Some(self.models[index].size),
            Ending::Stopped(StopReason::States(limit)) => Some(limit),
            _ => None,
        }
    }

    fn search_task(&self, index: usize, state_limit: Option<u64>) -> Task {
        let model = &self.models[index];
        let mut check = model.check.clone();
        let mut cost = self.open_size(index).unwrap_or(0);

        check.adapt_search(|search| {
            search.state_limit = state_limit;
            let Some(shortcut) = &mut search.shortcut else { return };
            cost /= SPEEDUP_OF_SHORTCUT;
            match state_limit {
                Some(limit) => {
                    let of_round = limit.saturating_mul(STEPS_PER_KEPT_STATE);
                    shortcut.step_limit = shortcut.step_limit.min(of_round);
                }
                None => shortcut.is_required = model.needs_product_search(),
            }
        });
        Task { check, cost, model: Some(index) }
    }

    /// Estimates the work of these phases, if each search ends at its first try.
    pub(crate) fn cost_of(&self, phases: &[Phase]) -> u64 {
        let mut plan = self.clone();
        let mut cost = 0;
        for phase in phases {
            let tasks = plan.tasks_of(*phase);
            cost += cost_of(&tasks);
            for index in tasks.iter().filter_map(|task| task.model) {
                plan.records[index].outcome.ending = Ending::Exhausted;
            }
        }
        cost
    }

    /// Records the outcome of a task. A promised model keeps its duty.
    pub(crate) fn record(&mut self, task: &Task, duty: Duty, outcome: Outcome) -> &Record {
        let Some(index) = task.model else {
            return self.records.push_mut(Record::new(task.check.clone(), duty, outcome));
        };

        let record = &mut self.records[index];
        if record.duty != Duty::Promised {
            record.duty = duty;
        }
        record.outcome = outcome;
        record
    }

    /// Gives the reason why the remaining models are not searched.
    pub(crate) fn give_up(&mut self, why: NotRun) {
        for record in &mut self.records {
            if let Ending::NotRun(reason @ NotRun::LaterRound) = &mut record.outcome.ending {
                *reason = why;
            }
        }
    }

    pub(crate) fn records(&self) -> &[Record] {
        &self.records
    }

    pub(crate) fn into_records(self) -> Vec<Record> {
        self.records
    }
}

/// Returns the estimated size of the largest models of a round.
const fn size_of_round(round: u32) -> u64 {
    FIRST_SIZE.saturating_mul(GROWTH.saturating_pow(round - 1))
}

/// Returns the length of each simulation of a round. **No search decides it,** or an edit that makes a
/// search faster could escape a simulation.
fn actions_of_round(round: u32) -> u64 {
    if let Some(actions) = ACTIONS.get(round as usize - 1) {
        return *actions;
    }
    actions_of_round(round - 1).saturating_mul(GROWTH).min(MAX_ACTIONS)
}

fn cost_of(tasks: &[Task]) -> u64 {
    tasks.iter().map(|task| task.cost).sum()
}

fn simulation_task(simulation: Simulation) -> Task {
    let Simulation { servers, seed, actions, has_rare_inputs, .. } = simulation;
    let kind = if has_rare_inputs { "rare-inputs" } else { "simulation" };
    let check = Check::simulation(&format!("{kind}-{servers}/seed-{seed}"), simulation);
    Task { check, cost: actions, model: None }
}

#[cfg(test)]
mod tests {
    use super::{Extent, FIRST_SIZE, Phase, Plan, Task};
    use crate::checks::{Ending, Outcome};
    use crate::models::{Model, Origin};
    use crate::testing::model;
    use crate::{Duty, LeftOut};
    use quorate_models::StopReason;
    use std::collections::BTreeSet;

    const WHOLE: Extent = Extent { rounds: 7, exhausts: true, searches_longer: false };
    const ONLY_ROUNDS: Extent = Extent { exhausts: false, ..WHOLE };

    fn names(plan: &Plan, phase: Phase) -> Vec<String> {
        plan.tasks_of(phase).into_iter().map(|task| task.check.name).collect()
    }

    #[test]
    fn the_promise_is_small_cluster_each_pair_on_three_servers_and_each_feature_on_four() {
        let mut expected = BTreeSet::from(["small-cluster".to_owned()]);
        let rows = [
            &["change", "two-changes", "joint", "learner"][..],
            &["command"],
            &["read", "waiting-reads"],
            &["crash"],
            &["split-vote", "third-election", "restarts"],
            &["third-term"],
            &["pre-vote"],
            &["transfer"],
            &["snapshot", "any-snapshot"],
            &["pipelining"],
            &["heartbeat"],
        ];
        for (index, row) in rows.iter().enumerate() {
            for first in *row {
                let cluster = if *first == "learner" { "2of3" } else { "3of3" };
                expected.insert(format!("{cluster}/{first}"));
                if *first != "learner" {
                    expected.insert(format!("4of4/{first}"));
                }
                if index == 0 {
                    expected.insert(format!("3of4/{first}"));
                }
                let later = rows[index + 1..].concat();
                expected.extend(later.iter().map(|second| format!("{cluster}/{first}+{second}")));
            }
        }

        let plan = Plan::new(WHOLE, &LeftOut::default());
        assert_eq!(BTreeSet::from_iter(names(&plan, Phase::Promised)), expected);
        let has_limit = |task: &Task| task.check.as_search().unwrap().state_limit.is_some();
        assert!(!plan.tasks_of(Phase::Promised).iter().any(has_limit));
        assert_eq!(names(&Plan::new(ONLY_ROUNDS, &LeftOut::default()), Phase::Promised), [""; 0]);
    }

    #[test]
    fn a_leader_refuses_a_read_within_seven_rounds() {
        let requires_it = |task: &Task| {
            let search = task.check.as_search();
            search
                .is_some_and(|search| search.model_check().required_goals().contains(&"read_busy"))
        };
        assert!(
            Plan::new(WHOLE, &LeftOut::default()).tasks_of(Phase::Round(7)).iter().any(requires_it)
        );
    }

    #[test]
    fn the_promise_changes_no_round() {
        for round in [1, 7, 40].map(Phase::Round) {
            assert_eq!(
                names(&Plan::new(WHOLE, &LeftOut::default()), round),
                names(&Plan::new(ONLY_ROUNDS, &LeftOut::default()), round)
            );
        }
    }

    #[test]
    fn a_round_has_generated_models_then_simulations_and_then_named_models() {
        let named = Model { origin: Origin::Named, ..model("2of2/read") };
        let large = Model { size: FIRST_SIZE + 1, ..model("2of2/crash") };
        let plan = Plan::of(vec![named, model("2of2/command"), large], WHOLE);
        let models = |round| {
            Vec::from_iter(plan.tasks_of(Phase::Round(round)).iter().map(|task| task.model))
        };
        assert_eq!(models(1), [Some(1), None, None, None, None, None, None, Some(0)]);
        assert_eq!(models(2), [Some(1), Some(2), None, None, None, None, None, None, Some(0)]);
    }

    #[test]
    fn only_a_search_that_has_outgrown_its_round_is_repeated() {
        let models = ["3of3/split-vote", "3of3/snapshot", "3of3/heartbeat"].map(model);
        let mut plan = Plan::of(models.into(), WHOLE);
        let endings = [
            Ending::Exhausted,
            Ending::Stopped(StopReason::Memory(1)),
            Ending::Stopped(StopReason::States(16 * FIRST_SIZE)),
        ];
        for (task, ending) in plan.tasks_of(Phase::Round(3)).iter().zip(endings) {
            let record = plan.record(task, Duty::Tried, Outcome::new(ending, 0));
            assert_eq!(record.duty, Duty::Promised);
        }

        assert!(plan.tasks_of(Phase::Round(4)).iter().all(|task| task.model.is_none()));
        assert_eq!(names(&plan, Phase::Round(5))[0], "3of3/heartbeat");
        assert_eq!(names(&plan, Phase::Promised), ["3of3/heartbeat"]);
    }

    #[test]
    fn liveness_follows_the_second_round_or_the_only_one() {
        let phases = |rounds| Plan::of(Vec::new(), Extent { rounds, ..WHOLE }).phases();
        assert_eq!(phases(7)[1], Phase::BasicLiveness);
        assert_eq!(phases(7)[4..7], [Phase::Round(2), Phase::Liveness, Phase::Round(3)]);
        assert_eq!(phases(1)[3..6], [Phase::Round(1), Phase::Liveness, Phase::Promised]);

        let plan = Plan::new(ONLY_ROUNDS, &LeftOut::default());
        assert_eq!(names(&plan, Phase::BasicLiveness), ["live-3of3", "live-3of3/no-pre-vote"]);
    }

    #[test]
    fn a_feature_that_is_left_out_loses_its_promise_but_stays_in_the_rounds() {
        let whole = Plan::new(WHOLE, &LeftOut::default());
        let without = Plan::new(WHOLE, &LeftOut::default().with("transfer").unwrap());
        assert_eq!(names(&without, Phase::Round(7)), names(&whole, Phase::Round(7)));
        for phase in [Phase::Liveness, Phase::Promised] {
            let mut expected = names(&whole, phase);
            expected.retain(|name| !name.contains("transfer"));
            assert_eq!(names(&without, phase), expected);
        }
    }

    #[test]
    fn the_first_round_has_each_feature() {
        let plan = Plan::new(ONLY_ROUNDS, &LeftOut::default());
        let indices = plan.tasks_of(Phase::Round(1)).into_iter().filter_map(|task| task.model);
        let features = BTreeSet::from_iter(indices.flat_map(|index| &plan.models[index].features));
        assert_eq!(features.len(), crate::features::FEATURES.len());
    }

    #[test]
    fn only_a_promised_model_of_four_servers_is_left_out_without_the_product_search() {
        let plan = Plan::of(vec![model("3of3/read"), model("4of4/read")], WHOLE);
        let required = |phase| {
            let tasks = plan.tasks_of(phase);
            let searches = tasks.iter().filter_map(|task| task.check.as_search());
            Vec::from_iter(searches.map(|search| search.shortcut.unwrap().is_required))
        };
        assert_eq!(required(Phase::Promised), [false, true]);
        assert_eq!(required(Phase::Round(7)), [false, false]);
    }

    #[test]
    fn no_search_decides_the_length_of_a_simulation() {
        let lengths = |plan: &Plan, round| {
            let simulations = plan.tasks_of(Phase::Round(round)).into_iter();
            Vec::from_iter(simulations.filter(|task| task.model.is_none()).map(|task| task.cost))
        };
        let whole = Plan::new(WHOLE, &LeftOut::default());
        for round in [1, 7, 8, 40] {
            assert_eq!(lengths(&whole, round), lengths(&Plan::of(Vec::new(), WHOLE), round));
        }
        assert!(lengths(&whole, 8)[0] > lengths(&whole, 7)[0]);
    }

    #[test]
    fn further_rounds_take_each_triple_and_each_pair_on_four_servers_the_cheapest_first() {
        let longer = Plan::new(Extent { searches_longer: true, ..WHOLE }, &LeftOut::default());
        let further = names(&longer, Phase::FurtherRound(40));
        let position = |name| further.iter().position(|own| own == name).expect(name);
        assert!(position("3of3/split-vote+snapshot+heartbeat") < position("4of4/joint+crash"));
        assert!(position("4of4/joint+crash") < position("3of3/two-changes+waiting-reads+crash"));
        assert_eq!(BTreeSet::from_iter(&further).len(), further.len());

        let whole = Plan::new(WHOLE, &LeftOut::default());
        assert_eq!(names(&longer, Phase::Round(7)), names(&whole, Phase::Round(7)));
    }

    #[test]
    fn the_estimate_counts_each_model_once() {
        let model = model("2of2/split-vote");
        let size = model.size;
        let phases = Plan::new(WHOLE, &LeftOut::default()).phases();
        let without = Plan::of(Vec::new(), WHOLE).cost_of(&phases);
        assert_eq!(Plan::of(vec![model], WHOLE).cost_of(&phases), without + size);
    }
}
