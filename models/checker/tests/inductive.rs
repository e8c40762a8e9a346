//! Tests that every step of the core preserves the invariant, and that the check detects
//! violations.

use quorate_cluster::{Action, ActionKind, Choices, Cluster, Entry, NetworkKind, Server, Setup};
use quorate_core::{
    CommitNotice, Flow, Index, Log, Parameters, Payload, Role, Round, ServerSet, Term,
};
use quorate_models::Stopper;
use quorate_models::inductive::{
    AllCases, Case, InductionResult, Plan, SIGNS, STEPS, States, check_one, induct, random_case,
};
use quorate_specification::{Abstract, Refinement, Transition};
use std::collections::{BTreeMap, BTreeSet};

type Histories = Abstract<quorate_cluster::Command>;

const SIZE: Plan =
    Plan { servers: 3, terms: 3, logs: 3, seed: 1, states: States::Random(0), without: None };

fn check(plan: Plan) -> InductionResult {
    induct(&plan, 2, &Stopper::default(), &mut |_, _| ())
}

fn check_without_failure(plan: Plan) -> InductionResult {
    let result = check(plan);
    if let Some(failure) = &result.failure {
        panic!("{plan:?}, state {}:\n{failure}", failure.number);
    }
    result
}

#[test]
fn every_step_preserves_invariant_and_coupling() {
    let sizes = [(3, 3, 3, 6_000), (3, 4, 4, 2_000), (4, 3, 2, 1_000), (5, 2, 2, 300)];
    for (servers, terms, logs, states) in sizes {
        let states = States::Random(states);
        let InductionResult { summary, .. } =
            check_without_failure(Plan { servers, terms, logs, states, ..SIZE });
        assert_eq!((summary.not_invariant, summary.not_coupled), (0, 0), "rejected states");
        if servers == 3 {
            assert_eq!(summary.never(), Vec::<String>::new());
            assert!(summary.distinct.len() as u64 > summary.states * 8 / 10);
            assert!(summary.shown().all(|(_, states)| states > 0), "no state shows some sign");
        }
    }
}

#[test]
fn check_without_a_state_keeps_nothing() {
    let plan = Plan { states: States::Random(20), ..SIZE };
    assert!(check(plan).is_kept());
    assert!(!check(Plan { without: Some("no_lemma"), ..plan }).is_kept());
    assert!(!check(Plan { states: States::Random(0), ..plan }).is_kept());
}

#[test]
fn all_states_of_tiny_clusters_are_listed() {
    let sizes = [(1, 1, 1), (1, 2, 2), (2, 1, 1)];
    let counts = sizes.map(|(servers, terms, logs)| {
        let InductionResult { summary, is_stopped, .. } =
            check_without_failure(Plan { servers, terms, logs, states: States::All, ..SIZE });
        assert!(!is_stopped);
        assert_eq!((summary.not_invariant, summary.not_coupled), (0, 0), "rejected states");
        (summary.states, summary.distinct.len(), summary.unreachable(), summary.all_steps())
    });
    // Recorded, so that a smaller check does not go unnoticed: states, distinct states up to
    // permutations, distinct states with a sign that they are unreachable, and steps.
    assert_eq!(counts, [(43, 43, 24, 254), (5002, 5002, 4163, 32219), (2335, 1175, 977, 72906)]);
}

#[test]
fn state_depends_only_on_its_number() {
    let plan = Plan { states: States::Random(500), ..SIZE };
    let one = induct(&plan, 1, &Stopper::default(), &mut |_, _| ());
    assert_eq!(one, check(plan));
    let violated = Plan { without: Some("ack_keep"), ..plan };
    let first = check(violated).failure.expect("a violation");
    assert_eq!(check_one(&violated, first.number).failure, Some(first));
    // The text of a state is enough to compare states.
    let texts: BTreeSet<String> =
        (0..500).filter_map(|number| Some(random_case(&plan, number).ok()?.to_string())).collect();
    assert!(texts.len() > 450, "{}", texts.len());
}

#[test]
fn stopped_check_is_incomplete() {
    let stopper = Stopper::default();
    stopper.interrupt();
    let result = induct(&Plan { states: States::All, ..SIZE }, 2, &stopper, &mut |_, _| ());
    assert!(result.is_stopped && result.summary.states == 0);
}

/// Returns the violation after a step from a state that violates only this lemma.
fn counterexample(lemma: &'static str, states: u64) -> Option<String> {
    let result = check(Plan { without: Some(lemma), states: States::Random(states), ..SIZE });
    result.failure.map(|failure| failure.violation.why)
}

/// The lemmas on configurations. A violation without one of them needs more leaders and changes
/// than a random state has: 20,000 states show none. So this file does not show that they are
/// needed.
const ON_CONFIGURATIONS: [&str; 5] =
    ["first_own", "changed_first", "changed", "lineage_first", "heirs_first"];

#[test]
fn each_lemma_is_needed_for_induction() {
    // The next two tests explain why these are not needed here.
    let exceptions = ["clog_term", "tlog_mono"];
    let names = Histories::INVARIANT.into_iter().map(|lemma| lemma.name);
    let names = names.filter(|name| !ON_CONFIGURATIONS.contains(name));
    let unneeded: Vec<&str> = names.filter(|name| counterexample(name, 20_000).is_none()).collect();
    assert_eq!(unneeded, exceptions, "no violation without these lemmas");
}

#[test]
fn other_lemmas_imply_monotonic_terms_in_leader_logs() {
    // If terms decreased, the leader of the later entry would hold an entry of a term after its
    // own. `tlog_match` and `tlog_term` exclude this.
    let plan = Plan { without: Some("tlog_mono"), states: States::Random(3_000), ..SIZE };
    let InductionResult { summary, .. } = check_without_failure(plan);
    assert_eq!((summary.states, summary.made), (0, 3_000));
}

#[test]
fn candidate_with_entry_of_its_own_term_is_harmless() {
    // Servers reject the vote request of such a candidate as malformed, so it never becomes the
    // leader. The abstract protocol needs the lemma.
    let plan = Plan { without: Some("clog_term"), states: States::Random(3_000), ..SIZE };
    assert!(check_without_failure(plan).summary.states > 300);
}

/// Returns a server without payloads and without details that cannot affect safety.
fn project_server(server: &Server) -> Server {
    let mut server = server.clone();
    let plain = |log: &Log<_>| -> Log<_> {
        log.entries()
            .iter()
            .map(|entry| Entry { payload: Payload::NoOp, ..entry.clone() })
            .collect()
    };
    server.state.log = plain(&server.state.log);
    server.disk.log = plain(&server.disk.log);
    for write in &mut server.disk.pending_writes {
        for entry in &mut write.entries {
            entry.payload = Payload::NoOp;
        }
    }
    server.state.disk_lagging = false;
    if let Role::Leader(leader) = &mut server.state.role {
        leader.recently_heard = ServerSet::EMPTY;
        leader.round = Round::ZERO;
        leader.successor = None;
        // A change to the same voters begins a new reign.
        leader.reign = leader.first_index;
        leader.writes.clear();
        leader.reads.clear();
        for progress in &mut leader.progress {
            progress.next_index = Index::ZERO;
            progress.round = Round::ZERO;
            progress.flow = Flow::Probing { waiting: false };
        }
    }
    server
}

/// The servers and the history, reduced to the compared parts.
type Projected = (Vec<Server>, Histories);

fn project(cluster: &Cluster, histories: &Histories) -> Projected {
    let mut histories = histories.clone();
    let nodes = histories.nodes.values_mut().map(|node| &mut node.log);
    let logs = nodes.chain(histories.candidates.values_mut());
    for entry in logs.chain(histories.leaders.values_mut().map(|l| &mut l.log)).flatten() {
        entry.payload = Payload::NoOp;
    }
    for entry in histories.applied.values_mut().flat_map(BTreeMap::values_mut) {
        entry.payload = Payload::NoOp;
    }
    // No rule depends on which majority acknowledged a chosen entry.
    for by in histories.chosen.values_mut().flat_map(BTreeMap::values_mut) {
        *by = ServerSet::EMPTY;
    }
    (cluster.servers.iter().map(project_server).collect(), histories)
}

/// Returns all reachable states with terms and logs within the limits of the plan. Crashes, losses,
/// duplicates and completed writes are not bounded.
fn reachable(plan: &Plan) -> BTreeSet<Projected> {
    let parameters = Parameters {
        batch: 1,
        window: 1,
        max_uncommitted: 4,
        max_reads: 1,
        commit_notice: CommitNotice::Immediate,
        careful_changes: false,
        pre_vote: false,
    };
    let setup = Setup::new(plan.servers, NetworkKind::Facts, parameters);
    let mut choices = Choices::all();
    choices.offer(ActionKind::Propose, false);
    choices.offer(ActionKind::Read, false);
    // A snapshot needs the history of the properties, which the search below forgets.
    choices.offer(ActionKind::Compact, false);
    let start = Cluster::new(&setup);
    let mut pending = vec![(Refinement::new(&start), start)];
    let mut known: BTreeSet<(Refinement, Cluster)> = pending.iter().cloned().collect();
    let mut found = BTreeSet::new();
    let mut actions = Vec::new();
    while let Some((refinement, before)) = pending.pop() {
        found.insert(project(&before, &refinement.abstract_state));
        actions.clear();
        before.enabled_actions(&choices, &mut actions);
        add_proposals(plan, &before, &mut actions);
        for action in &actions {
            let mut after = before.clone();
            let result = after.perform(&parameters, action).expect("the action is enabled");
            let is_within = |Server { state, .. }: &Server| {
                state.current_term <= Term(plan.terms) && state.log.last_index() <= Index(plan.logs)
            };
            if !after.servers.iter().all(is_within) {
                continue;
            }
            let mut next = refinement.clone();
            let transition = Transition { before: &before, action, result: &result, after: &after };
            next.check(&transition, None).expect("the core refines the abstract protocol");
            for sign in SIGNS {
                assert!(!(sign.shows)(&next.abstract_state, &after), "{}:\n{after}", sign.name);
            }
            // The memory of properties and clients does not distinguish states here.
            after.history = Default::default();
            after.clients = Default::default();
            if known.insert((next.clone(), after.clone())) {
                pending.push((next, after));
            }
        }
    }
    found
}

/// Adds a proposal for each leader whose log can grow.
fn add_proposals(plan: &Plan, cluster: &Cluster, actions: &mut Vec<Action>) {
    for Server { state, .. } in &cluster.servers {
        if matches!(state.role, Role::Leader(_)) && state.log.last_index() < Index(plan.logs) {
            let requests = vec![cluster.next_request()];
            actions.push(Action::Propose { server: state.id, requests });
        }
    }
}

/// Compares the generated with the reachable states. Returns the numbers of
///
/// - generated states,
/// - generated states that are reachable,
/// - generated server states that are unreachable with any history,
/// - reachable states that are not generated.
fn compare(plan: &Plan) -> (usize, usize, usize, usize) {
    let reached = reachable(plan);
    let of_servers: BTreeSet<&Vec<Server>> = reached.iter().map(|(servers, _)| servers).collect();
    let cases: Vec<Case> = AllCases::new(plan).filter_map(Result::ok).collect();
    let generated: BTreeSet<Projected> =
        cases.iter().map(|case| project(&case.cluster, &case.histories)).collect();
    let both = generated.intersection(&reached).count();
    let servers: BTreeSet<&Vec<Server>> = generated.iter().map(|(servers, _)| servers).collect();
    let servers_reached = servers.intersection(&of_servers).count();
    // A generated server has at most one pending write.
    let is_listed = |(servers, _): &&Projected| {
        servers.iter().all(|server| server.disk.pending_writes.len() <= 1)
    };
    let missing: Vec<&Projected> = reached.difference(&generated).filter(is_listed).collect();
    for (servers, histories) in missing.iter().take(2) {
        println!("not generated: {servers:#?}\n{histories:#?}");
    }
    (generated.len(), both, servers.len() - servers_reached, missing.len())
}

#[test]
fn generated_states_include_all_reachable_ones() {
    let sizes = [(1, 1, 1), (1, 2, 2), (2, 1, 1)];
    let found = sizes.map(|(servers, terms, logs)| {
        compare(&Plan { servers, terms, logs, states: States::All, ..SIZE })
    });
    assert!(found.iter().all(|(.., missing)| *missing == 0), "reachable states are missing");
    // Recorded, so that a smaller check does not go unnoticed. A leadership transfer adds reachable
    // states: it sends AppendEntries without entries, so a follower can know the leader before it
    // has an entry.
    assert_eq!(found, [(43, 9, 19, 0), (5002, 126, 260, 0), (2335, 132, 490, 0)]);
}

#[test]
fn actions_include_proposals_and_crashes() {
    let case = (0..).find_map(|number| random_case(&SIZE, number).ok()).expect("a state");
    let kinds: BTreeSet<ActionKind> =
        quorate_models::inductive::actions(&case).iter().map(Action::kind).collect();
    assert!(kinds.contains(&ActionKind::Propose) && kinds.contains(&ActionKind::Crash));
    assert_eq!(STEPS.iter().collect::<BTreeSet<_>>().len(), STEPS.len());
}
