//! Compares the executor with rustc on `samples`, and checks that these cover its closed lists.

use crate::executor::term::or;
use crate::executor::{ItemPath, Machine, Path, Place, Program, Type, Value};
use crate::samples::{self, Figure, Pair, Sample};
use crate::sources::{source, with_harness};
use crate::values::{compare, equals, read, solver};
use std::collections::BTreeSet;
use std::fmt::Debug;
use std::mem::discriminant;
use syn::visit::{self, Visit};

type Compiled = fn(&mut Sample) -> Box<dyn Debug>;

/// Lists the programs. rustc reports one that is missing here as dead code.
macro_rules! programs {
    ($($name:ident)*) => {
        const PROGRAMS: &[(&str, Compiled)] = &[$((stringify!($name), |s| Box::new(samples::$name(s)))),*];

        mod symbolic {$(
            #[test]
            #[ignore = "needs z3"]
            fn $name() {
                super::compare_symbolically(stringify!($name), |s| Box::new(super::samples::$name(s)));
            }
        )*}
    };
}
programs!(arithmetic comparisons assignments order_of_evaluation patterns options closures loops
    reading_lists changing_lists searches adaptors filters changing_elements conversions
    changing_options cutting_lists positions remedies widening);

pub(crate) fn sample(seed: u64) -> Sample {
    let random = &mut fastrand::Rng::with_seed(seed);
    let (flag, is_some, figure) = (random.bool(), random.u8(..3) > 0, random.usize(..3));
    let lengths = [random.usize(..=3), random.usize(..=3)];
    let mut number = || [0, 0, 1, 1, 2, 2, 3, 3, u64::MAX][random.usize(..9)];
    let corner = Pair { x: number(), y: number() };
    Sample {
        a: number(),
        b: number(),
        flag,
        maybe: is_some.then(&mut number),
        figure: [Figure::Dot, Figure::Line(number()), Figure::Frame { corner }][figure],
        pair: Pair { x: number(), y: number() },
        array: [number(), number(), number()],
        list: (0..lengths[0]).map(|_| number()).collect(),
        queue: (0..lengths[1]).map(|_| number()).collect(),
    }
}

fn load() -> &'static Program {
    with_harness(&|_| Ok(source("tests/samples.rs")), &[]).unwrap()
}

/// Runs a program on one constant input, or on a symbolic one that equals any of the samples.
fn run(program: &'static Program, name: &'static str, f: Compiled, seeds: &[u64]) -> Vec<Path> {
    let (ty, is_symbolic) = (Type::named("Sample"), seeds.len() > 1);
    let case = |seed: &u64| {
        let mut sample = sample(*seed);
        let input = read(program, &ty, &sample);
        let result = read(program, &program.core[&ItemPath::free(name)].result, &f(&mut sample));
        (input, Value::tuple(vec![result, read(program, &ty, &sample)]))
    };
    let cases: Vec<(Value, Value)> = seeds.iter().map(case).collect();
    let run = |m: &mut Machine<'_>| {
        let input = if is_symbolic { m.any(&ty, "s", &[])? } else { cases[0].0.clone() };
        m.know(vec!["facts"], or(cases.iter().map(|case| equals(&input, &case.0))));
        m.trace = true;
        let place = Place::new(input.clone());
        let result = m.call(name, vec![Value::Ref(place.clone())])?;
        Ok(Value::tuple(vec![input, Value::tuple(vec![result, place.get()?])]))
    };
    let samples = || seeds.iter().map(|seed| sample(*seed)).collect::<Vec<_>>();
    compare(program, &mut solver(is_symbolic), &run, &cases)
        .unwrap_or_else(|why| panic!("{name}: {why}\nThe cases: {:?}", samples()))
}

fn compare_symbolically(name: &'static str, compiled: Compiled) {
    run(load(), name, compiled, &(0..12).collect::<Vec<u64>>());
}

#[test]
fn programs_equal_rustc_and_use_the_whole_library() {
    let (program, mut executed, mut reached) = (load(), BTreeSet::new(), BTreeSet::new());
    for (name, compiled) in PROGRAMS {
        for path in (0..200).flat_map(|seed| run(program, name, *compiled, &[seed])) {
            executed.extend(path.executed);
            reached.extend(path.reached.into_keys());
        }
    }
    let library = program.harness.values().filter(|function| function.public);
    let unused: Vec<_> = library.map(|x| x.name).filter(|x| !executed.contains(x)).collect();
    assert_eq!(unused, [""; 0], "tests/samples.rs needs a program for each library function");
    let statements = program.core.values().flat_map(|function| &function.statements);
    let missed: Vec<_> = statements.filter(|at| !reached.contains(*at)).collect();
    assert!(missed.is_empty(), "no sample reaches {missed:?}");
}

/// The variants of syn's enums that occur in a file.
#[derive(Default)]
struct Forms(BTreeSet<(&'static str, String)>);

macro_rules! visit {
    ($($method:ident $type:ident)*) => {
        impl<'ast> Visit<'ast> for Forms {$(
            fn $method(&mut self, node: &'ast syn::$type) {
                self.0.insert((stringify!($type), format!("{:?}", discriminant(node))));
                visit::$method(self, node);
            }
        )*}
    };
}
visit!(visit_expr Expr visit_pat Pat visit_stmt Stmt visit_lit Lit visit_bin_op BinOp visit_un_op UnOp);

/// The executor accepts all samples. So they have all of its forms if they have as many.
#[test]
fn programs_use_each_accepted_form() {
    const ONLY_IN_THE_HARNESS: [&str; 4] = ["Expr::Index", "UnOp::Neg", "BinOp::Add", "BinOp::Sub"];
    let (mut forms, lower) = (Forms::default(), source("executor/lower.rs"));
    forms.visit_file(&syn::parse_file(&source("tests/samples.rs")).unwrap());
    for ty in ["Expr", "Pat", "Stmt", "Lit", "BinOp", "UnOp"] {
        let paths = lower.split(|c: char| !c.is_alphanumeric() && c != ':');
        let is_variant = |path: &&str| {
            path.split_once("::").is_some_and(|x| x.0 == ty && x.1.starts_with(char::is_uppercase))
        };
        let mut accepted: BTreeSet<&str> = paths.filter(is_variant).collect();
        accepted.retain(|form| !ONLY_IN_THE_HARNESS.contains(form));
        let used = forms.0.iter().filter(|form| form.0 == ty).count();
        assert_eq!(used, accepted.len(), "tests/samples.rs lacks one of {accepted:?}");
    }
}
