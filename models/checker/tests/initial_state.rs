//! From the end of a scenario, every search reaches what the plain model reaches.

use quorate_cluster::{
    Action, ActionKind, Choices, Cluster, NetworkKind, Server, Setup, Snapshots, SyncGranularity,
};
use quorate_core::{Parameters, ServerId, ServerSet};
use quorate_models::{Bounds, Engine, InitialState, Limits, Mode, ModelCheck, Verdict, find};
use quorate_specification::custom::Properties;
use quorate_specification::{Check, Property, Scenario, replay, script};
use std::collections::BTreeSet;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};
use std::sync::Mutex;

/// The most states of a case in the plain model. Some scenarios lead to millions.
const MAX_STATES: u64 = 1_200;

/// The searches of the fast model.
const FAST: [fn(ModelCheck) -> ModelCheck; 3] = [
    |check| check.engine(Engine::BreadthFirst).threads(1),
    |check| check.engine(Engine::BreadthFirst).threads(2),
    |check| check.engine(Engine::Covering).threads(1),
];

fn plain(check: ModelCheck) -> ModelCheck {
    check.mode(Mode::Plain).engine(Engine::BreadthFirst).threads(1)
}

/// The end of a random scenario, and the bounds of a search from there.
struct Case {
    text: String,
    setup: Setup,
    end: Cluster,
    down: ServerSet,
    bounds: Bounds,
}

impl Case {
    fn generate(seed: u64) -> Case {
        let random = &mut fastrand::Rng::with_seed(seed);
        let parameters = Parameters { pre_vote: random.u8(..4) == 0, ..Parameters::default() };
        let setup = Setup::new(3, NetworkKind::Faulty, parameters);
        let mut end = Cluster::new(&setup);
        let mut actions = Vec::new();
        let mut perform = |end: &mut Cluster, action: Action| {
            end.perform(&parameters, &action).expect("an enabled action");
            actions.push(action);
        };

        for _ in 0..random.usize(10..60) {
            if let Some(action) = random_action(&end, random) {
                perform(&mut end, action);
            }
        }
        // Each further message doubles the states of the plain model.
        while end.network.arriving().count() > 3 {
            let lost = random.choice(Vec::from_iter(end.network.arriving().cloned()));
            perform(&mut end, Action::Drop(lost.expect("a message")));
        }

        let bounds = random_bounds(random).with_setting(&setup).after(&end);
        while let Some(due) = end.due_action(bounds.sync, bounds.snapshots) {
            perform(&mut end, due);
        }
        let down = ServerId::new(random.u32(1..=3)).filter(|_| random.bool());
        let text = script(&setup, &actions, None);
        Case { text, setup, end, down: down.into_iter().collect(), bounds }
    }

    fn check(&self, custom: &Properties) -> ModelCheck {
        let Case { text, setup, end, down, bounds } = self;
        let initial = InitialState::after_scenario(text.clone(), *setup, end, *down, bounds);
        let check = ModelCheck::beginning_in(initial, *bounds);
        check.properties(custom).property(custom.names().next())
    }
}

/// Returns the first generated cases that are small enough for the plain model.
fn small_cases(count: usize) -> impl Iterator<Item = Case> {
    let never = Properties::until("FALSE").expect("an expression");
    let is_small = move |case: &Case| {
        let limits = Limits { states: Some(MAX_STATES), ..Limits::default() };
        let check = plain(case.check(&never)).limits(limits);
        let report = check.run_despite_unchecked(&mut |_| {}).expect("a verdict").report;
        report.counts.distinct < MAX_STATES
    };
    (0..).map(Case::generate).filter(is_small).take(count)
}

/// Prefers the actions that make progress, so that scenarios have leaders and entries.
fn random_action(cluster: &Cluster, random: &mut fastrand::Rng) -> Option<Action> {
    use ActionKind::{Change, Crash, Cut, Deliver, ElectionTimeout, Propose, Read, Sync, Transfer};
    let has_leader = cluster.servers.iter().any(|server| server.state.role.is_leader());
    let kind = match random.u8(..40) {
        0..20 => Deliver,
        20..30 => Sync,
        30..34 if !has_leader => ElectionTimeout,
        30..34 => Propose,
        rare => [ElectionTimeout, Crash, Cut, Read, Transfer, Change][usize::from(rare - 34)],
    };

    let mut enabled = Vec::new();
    cluster.enabled_actions(&Choices::only(kind), &mut enabled);
    random.choice(enabled)
}

/// Returns bounds that allow one event besides the messages and writes of the scenario.
fn random_bounds(random: &mut fastrand::Rng) -> Bounds {
    let least = Bounds {
        elections: 0,
        network: if random.bool() { NetworkKind::Facts } else { NetworkKind::InFlight },
        sync: if random.bool() { SyncGranularity::Immediate } else { SyncGranularity::WholeQueue },
        snapshots: if random.u8(..4) == 0 { Snapshots::Immediate } else { Snapshots::Never },
        ..Bounds::LEAST
    };
    match random.u8(..5) {
        0 => Bounds { elections: 1, sync: SyncGranularity::Immediate, ..least },
        1 => Bounds { commands: 1, ..least },
        2 => Bounds { reads: 1, ..least },
        3 => Bounds { crashes: 1, ..least },
        _ => Bounds { heartbeats: 1, ..least },
    }
}

/// The states that [`Recorded`] has seen, as hashes of their servers and of the rest. Only one test
/// uses it.
static SEEN: Mutex<BTreeSet<(u64, u64)>> = Mutex::new(BTreeSet::new());

/// Holds always, and records each state without its messages.
struct Recorded;

impl Property for Recorded {
    const NAME: &'static str = "Recorded";
    const CITATION: &'static str = "";
    const READING: &'static str = "Always true.";
    const CHECKS: &'static [Check] = &[Check::State(|state| {
        let servers = hash(Vec::from_iter(state.servers.iter().map(without_dead_field)));
        let rest = hash((state.history.committed(), state.clients));
        SEEN.lock().expect("no check panics").insert((servers, rest));
        Ok(())
    })];
}

fn hash(value: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::new().hash_one(value)
}

fn without_dead_field(server: &Server) -> Server {
    let mut server = server.clone();
    if let quorate_core::Role::Leader(leader) = &mut server.state.role {
        leader.recently_heard = ServerSet::EMPTY;
    }
    server
}

#[test]
fn every_search_reaches_the_states_of_the_plain_model() {
    let custom = Properties::default().with_symmetric::<Recorded>().expect("a new name");
    let states = |check: ModelCheck| {
        let outcome = check.run_despite_unchecked(&mut |_| {}).expect("a verdict");
        assert!(matches!(outcome.report.verdict, Verdict::Exhausted));
        assert_eq!(outcome.contradictions, []);
        let seen = std::mem::take(&mut *SEEN.lock().expect("no check panics"));

        // The covering search begins breadth first, which alone sees all states of a small case.
        if let Some(covering) = outcome.covering {
            let servers = BTreeSet::from_iter(seen.iter().map(|(servers, _)| servers));
            assert_eq!(covering.server_sets, servers.len() as u64);
        }
        seen
    };

    let mut total = 0;
    for case in small_cases(30) {
        let expected = states(plain(case.check(&custom)));
        for search in FAST {
            assert!(states(search(case.check(&custom))) == expected, "{}", case.text);
        }
        total += expected.len();
    }
    assert!(total > 500, "{total}");
}

/// Questions about states and steps, each with both answers among the cases.
const QUESTIONS: [&str; 4] = [
    r"state[actor] # Leader /\ state'[actor] = Leader",
    r"\A i, j \in Server : log[i] = log[j] /\ commitIndex[i] > 0",
    r"ReadServed \in replies",
    r"\E m \in received : m.mterm < currentTerm[actor]",
];

/// Returns the length of the run that answers a question, after a test that it replays.
fn answer(check: ModelCheck, question: &Properties, down: ServerSet) -> Option<usize> {
    let run = match check.run_despite_unchecked(&mut |_| {}).expect("a verdict").report.verdict {
        Verdict::Violated(run) => run,
        Verdict::Exhausted => return None,
        other => panic!("{other:?}"),
    };
    assert_eq!(Some(run.property), question.names().next());

    // The replay refuses a message that crosses a cut, or that is no longer in flight.
    let replayed = replay(&Scenario::parse(&run.script).expect("a scenario")).expect(&run.script);
    for step in replayed.performed.iter().rev().take(run.steps.len()) {
        assert!(
            step.action.server().is_some_and(|server| !down.contains(server)),
            "{}",
            run.script
        );
    }
    Some(run.steps.len())
}

#[test]
fn every_search_gives_the_answer_of_the_plain_model() {
    let cases = Vec::from_iter(small_cases(30));
    for expression in QUESTIONS {
        let question = Properties::until_state_or_step(expression).expect("an expression");
        let mut answers = BTreeSet::new();
        for case in &cases {
            let expected = answer(plain(case.check(&question)), &question, case.down).is_some();
            for search in FAST {
                let found = answer(search(case.check(&question)), &question, case.down);
                assert_eq!(found.is_some(), expected, "{expression}\n{}", case.text);
            }
            answers.insert(expected);
        }
        assert_eq!(answers.len(), 2, "{expression}");
    }
}

#[test]
fn an_empty_scenario_has_the_answers_of_its_model() {
    let bounds = Bounds { refinement: false, ..find("small").expect("a model").bounds };
    let setup = bounds.setup();
    let end = Cluster::new(&setup);
    let bounds = bounds.with_setting(&setup).after(&end);
    let case = Case { text: script(&setup, &[], None), setup, end, down: ServerSet::EMPTY, bounds };

    let others =
        ["Len(committed) = 2", "Len(committed) = 3", r"\E i \in Server : currentTerm[i] = 2"];
    for expression in QUESTIONS[..3].iter().chain(&others) {
        let question = Properties::until_state_or_step(expression).expect("an expression");
        let of_model = ModelCheck::new(find("small").expect("a model").bounds)
            .properties(&question)
            .property(question.names().next());
        let [expected, found] = [of_model, case.check(&question)]
            .map(|check| answer(FAST[0](check), &question, case.down));
        assert_eq!(found, expected, "{expression}");
    }
}
