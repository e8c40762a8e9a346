//! Checks that the proof is not vacuous: contradictory hypotheses would prove any goal.
//!
//! A path is *consistent* if z3 finds no contradiction in its hypotheses. With quantifiers it seldom
//! finds a model either, so this is evidence and no proof, and the test counts the models. A
//! consistent path must reach each statement of each executed function, unless `unreached.txt` says
//! why none does. Each step also needs a path that is consistent with its hidden hypotheses.

use crate::executor::term::{Operator, intern, node, or};
use crate::executor::{
    Answer, At, Machine, Path, Program, Ranges, Script, Settings, Solver, Term, explore,
};
use crate::proof::harness_files;
use crate::sources::{path, rows, source};
use std::collections::{BTreeMap, BTreeSet};

/// The steps of z3 in which it may find a contradiction.
const STEPS: u32 = 400_000;

/// The part of some consistent hypotheses for which z3 has a model.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Model {
    OfAll,
    WithoutQuantifiers,
    Missing,
}

fn ask(solver: &mut Solver, formulas: &[Term], ranges: Ranges) -> Answer {
    let formulas =
        formulas.iter().copied().filter(|formula| ranges == Ranges::All || formula.is_ground());
    let mut script = Script::new(&formulas.collect::<Vec<_>>(), ranges);
    // The last command makes the query trivial that `Solver::ask` appends.
    script.text += &format!("(set-option :rlimit {STEPS})(check-sat)");
    script.text += "(set-option :rlimit 0)(assert false)";
    Answer::parse(solver.ask(&script, 0, "").unwrap().lines().next().unwrap()).unwrap()
}

/// Returns `None` if the formulas contradict each other.
fn check(solver: &mut Solver, formulas: &[Term]) -> Option<Model> {
    let ground = ask(solver, formulas, Ranges::Ground);
    match if ground == Answer::Sat { ask(solver, formulas, Ranges::All) } else { ground } {
        Answer::Unsat => None,
        Answer::Sat => Some(Model::OfAll),
        Answer::Unknown if ground == Answer::Sat => Some(Model::WithoutQuantifiers),
        Answer::Unknown => Some(Model::Missing),
    }
}

/// Returns the statements whose conditions are consistent with the facts. It tries many at once.
fn witness(solver: &mut Solver, facts: &[Term], open: &[(At, Term)]) -> Vec<(At, Model)> {
    let formulas: Vec<Term> = facts.iter().copied().chain(open.iter().map(|x| x.1)).collect();
    match check(solver, &formulas) {
        Some(model) => open.iter().map(|(at, _)| (*at, model)).collect(),
        None if open.len() == 1 => Vec::new(),
        None => {
            let halves = open.chunks(open.len().div_ceil(2));
            halves.flat_map(|half| witness(solver, facts, half)).collect()
        }
    }
}

fn visit(solver: &mut Solver, path: &Path, reached: &mut BTreeMap<At, Model>) {
    // A closure that runs for each element of a list needs to reach a statement for one of them.
    let element = |k| node(Operator::Symbol(intern(&format!("element{k}")), None), vec![], "Int");
    let variable = |k| node(Operator::Variable(k), vec![], "Int");
    let mut table = (0..8).map(|k| (variable(k), element(k))).collect();
    let visible = path.facts.iter().filter(|fact| fact.tags.contains(&"facts"));
    let facts: Vec<Term> = visible.map(|fact| fact.formula).collect();
    let mut open = Vec::new();
    for (at, ways) in path.reached.iter().filter(|(at, _)| !reached.contains_key(at)) {
        let condition = or(ways.clone()).substitute(&mut table);
        let formulas = [&facts[..], &[condition]].concat();
        if condition == Term::Bool(true) || ask(solver, &formulas, Ranges::Ground) != Answer::Unsat
        {
            open.push((*at, condition));
        }
    }
    if !open.is_empty() {
        reached.extend(witness(solver, &facts, &open));
    }
}

fn check_all_steps() {
    let harness = harness_files(&path("harness")).unwrap();
    let program = Program::load(&path("../../src/core"), &harness).unwrap();
    let (mut reached, mut executed) = (BTreeMap::new(), BTreeSet::new());
    for step in &program.steps {
        let cache = std::env::var_os("QUORATE_PROOF_CACHE").map(Into::into);
        let mut solver = Solver::new(Settings { program: "z3".into(), seed: 0, cache });
        let mut is_consistent = false;
        let run = |m: &mut Machine<'_>| {
            m.trace = true;
            m.run(step)
        };
        let explored = explore(program, &mut solver, &run, &mut |path, solver| {
            let all: Vec<Term> = path.facts.iter().map(|fact| fact.formula).collect();
            is_consistent = is_consistent || check(solver, &all).is_some();
            visit(solver, &path, &mut reached);
            executed.extend(path.executed);
            true
        });
        assert_eq!((explored, is_consistent), (Ok(()), true), "step {}", step.name);
    }
    let mut missed = Vec::new();
    for function in program.core.values().filter(|function| executed.contains(function.name)) {
        for at in function.statements.iter().filter(|at| !reached.contains_key(at)) {
            let text = source(&format!("../../src/core/{}", at.file));
            let line = text.lines().nth(at.line - 1).unwrap().chars().skip(at.column);
            missed.push(format!("{} ## {}", function.name, line.collect::<String>()));
        }
    }
    let mut models = BTreeMap::new();
    reached.values().for_each(|model| *models.entry(model).or_insert(0) += 1);
    println!(
        "{} statements are reached, and {} not. Models: {models:?}",
        reached.len(),
        missed.len()
    );
    let list = source("unreached.txt");
    let mut stale = Vec::new();
    for row in rows(&list) {
        let at = missed.iter().position(|text| row.len() == 3 && *text == row[..2].join(" ## "));
        at.map_or_else(|| stale.push(row), |at| drop(missed.remove(at)));
    }
    missed.sort();
    let missed = missed.join("\n");
    assert!(
        missed.is_empty() && stale.is_empty(),
        "unreached.txt lacks:\n{missed}\nIt has too much: {stale:#?}"
    );
}

#[test]
#[ignore = "needs z3, and runs all paths of the proof"]
fn a_consistent_path_reaches_each_statement() {
    // The executor recurses as deeply as the code that it runs.
    std::thread::Builder::new()
        .stack_size(256 << 20)
        .spawn(check_all_steps)
        .unwrap()
        .join()
        .unwrap();
}
