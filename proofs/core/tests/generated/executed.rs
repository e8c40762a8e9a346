//! Runs one program in the executor, and compares its outputs with those of the compiled program.

use crate::executor::term::{Name, Operator, Range, TRUE, and, node, or};
use crate::executor::{Answer, Machine, Path, Place, Program, Solver, Term, Type, Value, explore};
use crate::values::{equals, read};

/// The number of paths after which a run is given up.
const PATHS: usize = 24;

pub(super) enum Verdict {
    /// The outputs are equal. These functions ran.
    Agrees(Vec<Name>),
    /// A proof would fail: the executor refuses the program, or has a goal that does not hold.
    Refused,
    /// There are too many paths, or z3 has no answer.
    Undecided,
    Differs(&'static str),
}

/// An input, and the output of the compiled program unless it panics.
pub(super) struct Case {
    input: Value,
    output: Option<Value>,
}

impl Case {
    pub(super) fn parse(program: &'static Program, line: &str) -> Case {
        let (input, output) = line.split_once(" => ").expect("an input and an output");
        let value = |ty, text| read(program, &Type::named(ty), &format_args!("{text}"));
        let output = (output != "panic").then(|| value("Output", output));
        Case { input: value("Sample", input), output }
    }
}

/// Runs a function once for all cases. If there are several, a symbol selects the input, so its
/// numbers, variants and lengths are symbolic.
pub(super) fn judge(
    program: &'static Program,
    f: Name,
    cases: &[Case],
    z3: &mut Solver,
) -> Verdict {
    let last = cases.len() - 1;
    let symbol =
        node(Operator::Symbol("case", Some(Range::between(0, last as u64))), vec![], "Int");
    let is_case = |k| if last == 0 { TRUE } else { symbol.equals(Term::Int(k as i128)) };
    let run = |m: &mut Machine<'_>| {
        let add = |others, k: usize| cases[k].input.merge(is_case(k), &others);
        let place = Place::new((0..last).try_fold(cases[last].input.clone(), add)?);
        m.trace = true;
        let result = m.call(f, vec![Value::Ref(place.clone())])?;
        let output = m.call("Output", vec![result, place.get()?])?;
        // A value that still waits for its type is refused at its first use.
        output.equal(&output).map(|_| output)
    };
    let mut paths = Vec::new();
    let explored = explore(program, z3, &run, &mut |path, _| {
        paths.push(path);
        paths.len() < PATHS
    });
    if paths.len() == PATHS {
        return Verdict::Undecided;
    }
    let mut ask = |formula| match formula {
        Term::Bool(true) => Answer::Sat,
        Term::Bool(false) => Answer::Unsat,
        _ => z3.check(&[formula], 0).unwrap(),
    };
    let failures = paths.iter().flat_map(|path| &path.goals);
    let failures = failures.map(|goal| and([and(goal.attempts.concat()), !goal.formula]));
    if explored.is_err() || ask(or(failures)) != Answer::Unsat {
        return Verdict::Refused;
    }
    // Returns the formula that case k has a path that returns, with a wrong output or with any.
    let has_path = |k: usize, is_wrong: bool| {
        let returns = |path: &Path| {
            let is_equal = equals(path.result.as_ref()?, cases[k].output.as_ref()?);
            let facts = path.facts.iter().map(|fact| fact.formula);
            Some(and(facts.chain(is_wrong.then_some(!is_equal))))
        };
        and([is_case(k), or(paths.iter().filter_map(returns))])
    };
    let covered: Vec<Answer> = (0..=last).map(|k| ask(has_path(k, false))).collect();
    match ask(or((0..=last).map(|k| has_path(k, true)))) {
        Answer::Sat => Verdict::Differs("a path has another output"),
        _ if covered.contains(&Answer::Unsat) => Verdict::Differs("a path or a panic is lost"),
        Answer::Unsat if !covered.contains(&Answer::Unknown) => {
            Verdict::Agrees(paths.into_iter().flat_map(|path| path.executed).collect())
        }
        _ => Verdict::Undecided,
    }
}
