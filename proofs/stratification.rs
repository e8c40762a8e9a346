//! Checks whether a query is decidable.
//!
//! A solver may not terminate on formulas with quantifiers. It does if functions and existential
//! quantifiers create only finitely many new elements. This is the case if the sorts have no cyclic
//! dependency: a sort depends on the sorts of the arguments from which its elements are created.
//! Each counterexample is then finite [PadonEtAl17].
//!
//! An existential variable depends on the universal variables that occur free in its scope. A
//! negation swaps both kinds of quantifiers. An equation between formulas uses each of them in both
//! ways.
//!
//! [PadonEtAl17]: <https://doi.org/10.1145/3140568>

use crate::ast::{Description, Expression, Sort, Variable};
use quorate_cluster::CollectMap;
use std::collections::{BTreeMap, BTreeSet};

/// A formula that a query asserts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Assertion {
    /// The source of the formula, for messages.
    pub origin: String,
    /// The formula. Its free variables are constants.
    pub formula: Expression,
}

/// The dependencies between sorts, each with its source.
type Edges = BTreeMap<(Sort, Sort), String>;

/// The sorts on which each variable in scope depends. A universal variable depends on its own sort.
type Scope = BTreeMap<String, BTreeSet<Sort>>;

/// Returns the sorts in an order in which each depends only on earlier ones.
///
/// # Errors
/// Returns a description of a cycle. The query may then be undecidable.
pub fn stratify(description: &Description, assertions: &[Assertion]) -> Result<Vec<Sort>, String> {
    let mut graph = Graph { description, edges: Edges::new(), origin: "" };
    for symbol in &description.symbols {
        graph.origin = &symbol.name;
        symbol.arguments.iter().for_each(|argument| graph.add(argument, &symbol.result));
    }
    let axioms = description.axioms.iter().map(|axiom| (&axiom.name, &axiom.formula));
    let assertions = assertions.iter().map(|asserted| (&asserted.origin, &asserted.formula));
    for (origin, formula) in axioms.chain(assertions) {
        graph.origin = origin;
        graph.visit(formula, Some(true), &Scope::new());
    }
    let sorts = description.sorts.iter().map(|sort| Sort::Named(sort.name.clone()));
    sorted(sorts.collect(), &graph.edges)
}

/// Sorts topologically.
fn sorted(mut sorts: Vec<Sort>, edges: &Edges) -> Result<Vec<Sort>, String> {
    let mut out = Vec::new();
    while !sorts.is_empty() {
        let depends = |sort: &Sort| {
            sorts.iter().any(|from| edges.contains_key(&(from.clone(), sort.clone())))
        };
        let Some(at) = sorts.iter().position(|sort| !depends(sort)) else {
            let is_left = |edge: &(Sort, Sort)| sorts.contains(&edge.0) && sorts.contains(&edge.1);
            // A sort without outgoing dependencies is not part of a cycle.
            if let Some(at) = sorts
                .iter()
                .position(|sort| !edges.keys().any(|edge| edge.0 == *sort && is_left(edge)))
            {
                sorts.remove(at);
                continue;
            }
            let why = edges.iter().filter(|(edge, _)| is_left(edge)).map(|((from, to), origin)| {
                let (from, to) = (crate::smt::sort(from), crate::smt::sort(to));
                format!("{origin} makes a {to} of each {from}")
            });
            return Err(why.collect::<Vec<_>>().join(", "));
        };
        out.push(sorts.remove(at));
    }
    Ok(out)
}

/// The dependencies between the sorts of a query.
struct Graph<'a> {
    description: &'a Description,
    edges: Edges,
    /// The source of the formula that is being visited.
    origin: &'a str,
}

impl Graph<'_> {
    fn add(&mut self, from: &Sort, to: &Sort) {
        if *from != Sort::Bool && *to != Sort::Bool {
            let edge = (from.clone(), to.clone());
            self.edges.entry(edge).or_insert_with(|| self.origin.to_owned());
        }
    }

    /// Adds the dependencies of a formula that is asserted, or negated if `holds` is false. Without
    /// `holds`, it is used in both ways.
    fn visit(&mut self, formula: &Expression, holds: Option<bool>, scope: &Scope) {
        let negated = holds.map(|holds| !holds);
        match formula {
            Expression::Constant(_) | Expression::Variable(_) => {}
            Expression::Not(part) => self.visit(part, negated, scope),
            Expression::And(parts) | Expression::Or(parts) => {
                parts.iter().for_each(|part| self.visit(part, holds, scope));
            }
            Expression::Implies(a, b) => {
                self.visit(a, negated, scope);
                self.visit(b, holds, scope);
            }
            Expression::Equal(a, b) => {
                self.both_ways(a, scope);
                self.both_ways(b, scope);
            }
            Expression::IfThenElse(condition, yes, no) => {
                self.both_ways(condition, scope);
                self.visit(yes, holds, scope);
                self.visit(no, holds, scope);
            }
            Expression::Apply { arguments, .. } => {
                arguments.iter().for_each(|argument| self.both_ways(argument, scope));
            }
            Expression::Call { definition, arguments, .. } => {
                arguments.iter().for_each(|argument| self.both_ways(argument, scope));
                let Some(known) = self.description.definition(definition) else { return };
                let parameters = known.parameters.iter().zip(arguments);
                let inner = parameters.map(|(parameter, argument)| {
                    (parameter.name.clone(), dependencies(argument, scope))
                });
                self.visit(&known.body, holds, &inner.collect_map());
            }
            Expression::Forall(variables, body) | Expression::Exists(variables, body) => {
                let is_forall = matches!(formula, Expression::Forall(..));
                for way in [true, false].into_iter().filter(|way| negated != Some(*way)) {
                    self.quantified(variables, body, is_forall == way, way, scope);
                }
            }
        }
    }

    fn both_ways(&mut self, formula: &Expression, scope: &Scope) {
        self.visit(formula, None, scope);
    }

    fn quantified(
        &mut self,
        variables: &[Variable],
        body: &Expression,
        is_universal: bool,
        holds: bool,
        scope: &Scope,
    ) {
        let mut inner = scope.clone();
        let dependencies = dependencies(body, scope);
        for variable in variables {
            let sorts = if is_universal {
                let mut own = BTreeSet::new();
                own.insert(variable.sort.clone());
                own
            } else {
                dependencies.iter().for_each(|from| self.add(from, &variable.sort));
                dependencies.clone()
            };
            inner.insert(variable.name.clone(), sorts);
        }
        self.visit(body, Some(holds), &inner);
    }
}

/// Returns the sorts of the universal variables on which a formula depends.
fn dependencies(formula: &Expression, scope: &Scope) -> BTreeSet<Sort> {
    let mut found = BTreeSet::new();
    formula.visit(&mut |part| {
        if let Expression::Variable(name) = part {
            found.extend(scope.get(name).into_iter().flatten().cloned());
        }
    });
    found
}
