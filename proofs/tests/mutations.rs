//! Each mutation of the protocol must break the listed queries.

use quorate_proofs::ast::Description;
use quorate_proofs::mutation::{Mutation, mutations, own};
use quorate_proofs::prove::{Plan, ProofResult, QueryResult, Verdict, proof_result, prove};
use quorate_proofs::queries::{Query, queries};
use quorate_proofs::solver::{Attempt, Limits, Solver};
use quorate_proofs::{REPLICATION, WITH_CLIENTS, parse};
use std::path::Path;

fn all() -> Vec<Mutation> {
    own().unwrap_or_else(|problem| panic!("{problem}"))
}

/// Returns the queries of a mutated protocol. To save time, those of a bug omit the actions that
/// it does not list.
fn queries_of(mutation: &Mutation, mut broken: Description) -> Vec<Query> {
    let is_listed = |name: &str| mutation.fails.iter().any(|query| query.contains(name));
    broken.actions.retain(|action| mutation.is_unneeded() || is_listed(&action.name));
    queries(&broken)
}

#[test]
fn mutations_change_the_protocol_and_name_existing_queries() {
    let protocol = parse(REPLICATION).unwrap_or_else(|problem| panic!("{problem}"));
    let all = all();
    assert!(all.iter().filter(|mutation| !mutation.is_unneeded()).count() >= 20);
    for mutation in &all {
        let name = &mutation.name;
        assert_eq!(all.iter().filter(|other| other.name == *name).count(), 1, "{name}");
        let broken = mutation.apply().unwrap_or_else(|problem| panic!("{name}: {problem}"));
        assert_ne!(broken, protocol, "{name}");
        let queries = queries_of(mutation, broken);
        for query in &mutation.fails {
            assert!(queries.iter().any(|known| known.name == *query), "{name}: no query {query}");
        }
    }
}

#[test]
fn some_mutation_weakens_each_guard() {
    let protocol = parse(WITH_CLIENTS).unwrap_or_else(|problem| panic!("{problem}"));
    let changed: Vec<_> = all()
        .iter()
        .map(|mutation| mutation.apply().unwrap_or_else(|problem| panic!("{problem}")))
        .collect();
    let inherited = &protocol.action("leader_append").expect("it is an action").guards;
    for action in &protocol.actions {
        let is_copy = |guard| action.name == "append_write" && inherited.contains(guard);
        for guard in action.guards.iter().filter(|guard| !is_copy(*guard)) {
            let lacks = changed.iter().any(|description| {
                let same = description.action(&action.name);
                same.is_some_and(|same| !same.guards.contains(guard))
            });
            assert!(lacks, "no mutation takes away or weakens {} of {}", guard.name, action.name);
        }
    }
}

#[test]
fn invalid_mutations_are_rejected() {
    let problem = |text: &str| mutations(text).err().map(|problem| problem.to_string());
    assert!(
        problem("\n (mutant a \"A.\" (fails b) (without c d))")
            .is_some_and(|p| p.starts_with("2:2: "))
    );
    assert!(problem("(mutation a \"A.\" (fails) (without c d))").is_some());
    assert!(problem("(mutation a \"A.\" (fails b))").is_some());
    assert!(problem("(mutation a (fails b) (without c d))").is_some());
    let unknown = "(unneeded a \"A.\" (without commit no_such_guard))";
    let applied = mutations(unknown).unwrap_or_else(|problem| panic!("{problem}"))[0].apply();
    let problem = applied.err().map(|problem| problem.to_string());
    let expected = "1:18: change: a list that begins with \"without\"; expected one of something that is there";
    assert_eq!(problem.as_deref(), Some(expected));
}

/// Runs some queries about a mutated protocol.
fn ask(
    mutation: &Mutation,
    solver: Solver,
    is_wanted: impl Fn(&Query) -> bool,
) -> (Vec<Query>, Vec<QueryResult>) {
    let broken = mutation.apply().unwrap_or_else(|problem| panic!("{problem}"));
    let queries: Vec<Query> =
        queries_of(mutation, broken.clone()).into_iter().filter(is_wanted).collect();
    let directory =
        Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{}-{}", mutation.name, solver.name()));
    std::fs::create_dir_all(&directory).unwrap_or_else(|error| panic!("{error}"));
    let plan = Plan {
        attempts: vec![Attempt { solver, seed: 1 }],
        limits: Limits::default(),
        threads: 2,
        directory,
    };
    let decided = prove(&broken, &queries, &plan, &mut |_| (), &|| false);
    (queries, decided.unwrap_or_else(|error| panic!("{error}")))
}

/// Requires that all listed queries fail with a readable counterexample.
fn must_fail(mutation: &Mutation) {
    let (queries, decided) =
        ask(mutation, Solver::Cvc5, |query| mutation.fails.contains(&query.name));
    assert_eq!(decided.len(), mutation.fails.len());
    for found in &decided {
        let query = &queries[found.query];
        let Verdict::Fails(Some(structure)) = &found.verdict else {
            panic!("{}: {} is {:?}", mutation.name, query.name, found.verdict)
        };
        let broken = mutation.apply().unwrap_or_else(|problem| panic!("{problem}"));
        let lines = structure.render(&broken, query);
        assert!(lines.iter().any(|(label, _)| label == "violates"), "{lines:?}");
    }
}

#[test]
#[ignore = "needs cvc5"]
fn mutations_break_the_listed_queries() {
    all().iter().filter(|mutation| !mutation.is_unneeded()).for_each(must_fail);
}

#[test]
#[ignore = "needs z3"]
fn proof_succeeds_without_unneeded_guards() {
    // The proof of the protocol already answers the queries that the mutation does not change.
    let protocol = parse(REPLICATION).unwrap_or_else(|problem| panic!("{problem}"));
    let known = queries(&protocol);
    for mutation in all().iter().filter(|mutation| mutation.is_unneeded()) {
        let (queries, decided) = ask(mutation, Solver::Z3, |query| !known.contains(query));
        assert_eq!(proof_result(&queries, &decided), ProofResult::Proved, "{}", mutation.name);
    }
}
