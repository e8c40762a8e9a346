//! The checks that `quorate ci` runs, and their order.

use crate::cli::shell::invocation::{QUORATE, with_servers};
use crate::cli::shell::text::labelled;
use quorate_cluster::{Snapshots, SyncGranularity, cold_sort};
use quorate_gate::checks::{Check, Induction, OwnProperties, Search, Simulation};
use quorate_models::{Calm, Engine, Mode, ModelCheck, NAMED, Named};
use quorate_specification::convergence::CONVERGENCE;
use quorate_specification::custom::Properties;

/// One check.
pub(super) enum Job {
    /// A check of the protocol.
    Protocol(Check),
    /// A simulation of whole servers.
    #[cfg(feature = "servers")]
    Servers,
}

/// A job, with an estimate of its CPU time in milliseconds. That decides only the order.
struct Estimated {
    job: Job,
    cost: u64,
}

/// The checks that run before all others, in this order. Each is the first to catch some mutation,
/// as `models/mutants/caught_in_ci.txt` records.
const FIRST: &[&str] = &[
    "small",
    "pair",
    "inductive",
    "inductive-4",
    "pre-vote-4",
    "shipped-small",
    "learners",
    "live-small",
    "reads",
    "joint-reads",
    "transfer-reads",
    "live-pre-vote",
    "snapshots",
    "live-4",
    "waiting-reads",
    "learners-4",
    "learner-reads",
    "slow-reads",
    "elections",
    "live-paper",
    "servers",
];

/// The named models that are no jobs. Each needs gigabytes of memory, and minutes of the budget.
const TOO_LARGE: [&str; 3] = ["pending-write", "pending-crash", "small-cluster-read"];

/// The estimated cost of `small-cluster`, whose product search counts no states.
const COST_OF_PRODUCT_SEARCH: u64 = 30_000;

/// The limit of a check with a `~>` formula, whose search of all states could use up the budget.
const LEADS_TO_STATES: u64 = 10_000_000;

/// Returns the rows of a report that name the checks which `ci` never runs.
pub(super) fn left_out() -> String {
    let [others @ .., last] = TOO_LARGE;
    let models = format!("{} and {last}", others.join(", "));
    let mut rows =
        labelled("left out", 10, &format!("the large models {models}; try {QUORATE} check MODEL"));
    if !cfg!(feature = "servers") {
        let remedy = with_servers(" simulate-servers");
        rows += &labelled("", 10, &format!("whole servers, which this build lacks; try {remedy}"));
    }
    rows
}

impl Job {
    /// Returns all checks: those of [`FIRST`], and then the others by increasing cost.
    pub(super) fn all(custom: &Properties) -> Vec<Job> {
        let mut jobs = other_checks();
        #[cfg(feature = "servers")]
        jobs.push(Estimated { job: Job::Servers, cost: 15_000 });
        for model in NAMED.iter().filter(|model| !TOO_LARGE.contains(&model.name)) {
            let check = Check::search(model.name, Search::named(model.name));
            if model.uses_product_by_default() {
                // That search takes no formulas, and no other finishes the model.
                jobs.push(estimated(COST_OF_PRODUCT_SEARCH, check.with(OwnProperties::None)));
            } else {
                jobs.push(estimated(cost_of(model), check));
            }
        }
        jobs.extend(checks_of_liveness(custom));

        let rank = |job: &Job| FIRST.iter().take_while(|name| **name != job.name()).count();
        cold_sort(&mut jobs, |Estimated { job, cost }| (rank(job), *cost));
        jobs.into_iter().map(|estimated| estimated.job).collect()
    }

    pub(super) fn name(&self) -> &str {
        match self {
            Job::Protocol(check) => &check.name,
            #[cfg(feature = "servers")]
            Job::Servers => "servers",
        }
    }

    /// Returns the properties of the user that the job evaluates.
    pub(super) const fn own_properties(&self) -> OwnProperties {
        match self {
            Job::Protocol(check) => check.own_properties,
            #[cfg(feature = "servers")]
            Job::Servers => OwnProperties::None,
        }
    }
}

const fn estimated(cost: u64, check: Check) -> Estimated {
    Estimated { job: Job::Protocol(check), cost }
}

/// Estimates the CPU time of a named model. Each set of servers needs a test of recovery.
fn cost_of(model: &Named) -> u64 {
    let check = ModelCheck::named(model);
    let is_covered = check.chosen_engine() == Engine::Covering;
    let states = check.recorded_states().or_else(|| model.recorded(Mode::Fast));
    let sets = model.recorded_sets().unwrap_or(0);
    let per_millisecond = if model.bounds.refinement && !is_covered { 60 } else { 500 };
    states.map_or(u64::MAX, |states| states / per_millisecond + sets / 25)
}

/// Returns the checks of the protocol besides the named models and the checks of liveness.
fn other_checks() -> Vec<Estimated> {
    let inductive = |name, servers, states| Check::induction(name, Induction { servers, states });

    // A read that arrives while the leader's disk lags behind its commit index.
    let slow_reads = Search::named("reads").adapted(|bounds| {
        bounds.sync = SyncGranularity::WholeQueue;
        bounds.max_term = 1;
        bounds.elections = 1;
        bounds.max_log = 1;
    });

    // Pre-Vote hides some bugs of the election timer. The user's temporal formulas may need it, so
    // this check leaves them out.
    let mut paper = Search::named("small").adapted(|bounds| {
        bounds.commands = 0;
        bounds.crashes = 0;
    });
    paper.convergence = Some(Calm::DOWN);
    paper.safeguards.pre_vote = false;
    paper.safeguards.leader_timeouts = false;

    vec![
        // An inductive check finds most bugs within its first states, so these run early.
        estimated(100, inductive("inductive", 3, 500)),
        // Only an even number of servers tells half of them from a majority.
        estimated(100, inductive("inductive-4", 4, 500)),
        estimated(16_000, inductive("inductive-long", 3, 10_000)),
        estimated(27_000, inductive("inductive-4-long", 4, 10_000)),
        estimated(500, Check::search("slow-reads", slow_reads)),
        estimated(100, Check::search("live-paper", paper)),
        estimated(3_000, Check::simulation("simulation", Simulation::new(5, 1, 200_000))),
    ]
}

/// Returns the checks of Convergence and of the user's temporal formulas.
fn checks_of_liveness(custom: &Properties) -> [Estimated; 5] {
    let live = |name, mut search: Search, calm: Option<Calm>| {
        search.property = Some(CONVERGENCE);
        search.convergence = Some(calm.unwrap_or(Calm::usual(search.bounds.servers)));
        if custom.temporal().any(|formula| formula.reads().logs()) {
            search.bounds.snapshots = Snapshots::Never;
        }
        if custom.temporal().any(|formula| formula.is_leads_to()) {
            search.state_limit = Some(LEADS_TO_STATES);
        }
        Check::search(name, search).with(OwnProperties::All)
    };

    // Three voters and a learner: only here can a leader reach a learner, but no quorum.
    let with_learner = Search::named("learner-reads").adapted(|bounds| {
        bounds.max_term = 1;
        bounds.elections = 1;
        bounds.reads = 0;
    });
    [
        estimated(600, live("live-small", Search::named("shipped-small"), None)),
        estimated(5_000, live("live-4", with_learner, Some(Calm::TWO_WAY_CUTS))),
        estimated(1_500, live("live-learners", Search::named("learners"), Some(Calm::DOWN))),
        estimated(2_000, live("live-pre-vote", Search::named("pre-vote"), None)),
        estimated(5_000, live("live-medium", Search::named("shipped-medium"), Some(Calm::DOWN))),
    ]
}

#[cfg(test)]
mod tests {
    use super::{Check, Job, NAMED, Properties, left_out};
    use crate::cli::verify::gate::commands::must_round_trip;
    use quorate_gate::checks::{Budget, Context};
    use quorate_models::Stopper;
    use std::time::Duration;

    const READS_LOGS: &str = r"Empty == <>[](\A i \in Server : Len(log[i]) = 0)";

    fn checks(custom: &Properties) -> Vec<Check> {
        let check = |job| match job {
            Job::Protocol(check) => Some(check),
            #[cfg(feature = "servers")]
            Job::Servers => None,
        };
        Job::all(custom).into_iter().filter_map(check).collect()
    }

    #[test]
    fn every_model_runs_or_is_named_and_inductive_checks_come_early() {
        let jobs = Job::all(&Properties::default());
        let names = Vec::from_iter(jobs.iter().map(Job::name));
        let left_out = left_out();
        for model in NAMED {
            let is_left_out = left_out.split([' ', ',', ';', '\n']).any(|word| word == model.name);
            assert_ne!(names.contains(&model.name), is_left_out, "{}", model.name);
        }
        let early: Vec<_> = names.iter().take_while(|name| **name != "smoke").collect();
        assert!(early.contains(&&"inductive") && early.contains(&&"inductive-4"), "{names:?}");
        assert_eq!(names.contains(&"servers"), cfg!(feature = "servers"));
    }

    #[test]
    fn the_command_of_each_search_runs_that_search() {
        for custom in [Properties::default(), Properties::parse(READS_LOGS).unwrap()] {
            checks(&custom).iter().filter_map(Check::as_search).for_each(must_round_trip);
        }
    }

    #[test]
    fn temporal_formulas_fail_the_checks_of_liveness() {
        let custom = Properties::parse(READS_LOGS).expect("a formula");
        let mut check =
            checks(&custom).into_iter().find(|check| check.name == "live-small").unwrap();
        check.adapt_search(|search| search.bounds.servers = 1);

        let budget = Budget::begin(Duration::MAX, Stopper::default());
        let outcome = check.run(&custom, &Context::new(&budget, 1, &|_| {}));
        assert_eq!(outcome.ending.finding().expect("a violation").violation.property, "Empty");
    }
}
