//! The formulas of `replication.epr` and `clients.epr`. Servers are integers, and terms and
//! indices are naturals.

use super::machine::Machine;
use super::program::Program;
use super::refusal::Remedy;
use super::syntax::{Field, Shape, Type};
use super::term::{Name, TRUE, Term, ZERO, and, forall, intern, or, scoped};
use super::value::Value::{Items, Text};
use super::value::{Lambda, Part, Run, Value, refuse};
use quorate_proofs::ast::{Action, Description, Expression, Sort, Variable, When};

fn type_of(sort: &Sort) -> Type {
    Type::named(match sort {
        Sort::Bool => "bool",
        Sort::Named(name) if ["node", "term", "index"].contains(&&name[..]) => "int",
        Sort::Named(name) => intern(name),
    })
}

/// Returns whether the values of all terms and indices are naturals.
fn are_natural(variables: &[Variable], values: &[Term]) -> Term {
    let is_ordered =
        |x: &Variable| matches!(&x.sort, Sort::Named(name) if name == "term" || name == "index");
    and(variables
        .iter()
        .zip(values)
        .filter(|(x, _)| is_ordered(x))
        .map(|(_, value)| ZERO.at_most(*value)))
}

impl Program {
    /// Declares the other sorts, and the struct `Abstract`, which has a map for each symbol.
    pub(super) fn declare_protocol(&mut self) {
        let sorts =
            self.protocol.sorts.iter().map(|sort| type_of(&Sort::Named(sort.name.clone())).name);
        self.sorts.extend(sorts.filter(|sort| *sort != "int"));
        let symbols = self
            .protocol
            .symbols
            .iter()
            .filter(|x| !["tle", "ile", "t0", "i0"].contains(&&x.name[..]));
        let fields = symbols.enumerate().map(|(index, symbol)| {
            let arguments = symbol.arguments.iter().chain([&symbol.result]).map(type_of).collect();
            Field {
                index,
                variant: "",
                name: intern(&symbol.name),
                ty: Type { name: "Map", arguments, length: None },
                at: None,
            }
        });
        let shape = Shape {
            at: None,
            name: "Abstract",
            generics: vec![],
            variants: vec![""],
            fields: fields.collect(),
        };
        self.shapes.insert("Abstract", Box::leak(Box::new(shape)));
    }
}

/// What the names in a formula mean.
#[derive(Clone)]
struct Meaning<'a> {
    protocol: &'static Description,
    shape: &'static Shape,
    now: &'a Value,
    after: &'a Value,
    variables: Vec<(&'a str, Term)>,
}

impl<'a> Meaning<'a> {
    fn with(&self, variables: &'a [Variable], values: &[Term]) -> Meaning<'a> {
        let bound = variables.iter().map(|variable| &variable.name[..]).zip(values.iter().copied());
        Meaning { variables: self.variables.iter().copied().chain(bound).collect(), ..*self }
    }

    fn symbol(&self, state: &Value, name: &str) -> Run<(Part, std::rc::Rc<Lambda>)> {
        match self.shape.field("", name).map(Part::Field) {
            Some(part) if let Value::Map(map) = state.part(part)? => Ok((part, map)),
            _ => refuse(format!("`{name}` is not a map"), Remedy::HARNESS),
        }
    }

    fn term(&self, formula: &'a Expression) -> Run<Term> {
        let all =
            |list: &'a [Expression]| list.iter().map(|x| self.term(x)).collect::<Run<Vec<_>>>();
        let state = |when: &When| if *when == When::Now { self.now } else { self.after };
        Ok(match formula {
            Expression::Constant(value) => Term::Bool(*value),
            Expression::Variable(wanted)
                if let Some((_, value)) =
                    self.variables.iter().rfind(|(name, _)| name == wanted) =>
            {
                *value
            }
            Expression::Apply { symbol, when, arguments } => {
                match (&symbol[..], &all(arguments)?[..]) {
                    ("t0" | "i0", []) => ZERO,
                    ("tle" | "ile", [a, b]) => a.at_most(*b),
                    (_, arguments) => {
                        self.symbol(state(when), symbol)?.1.apply(arguments)?.term("")?
                    }
                }
            }
            Expression::Call { definition, when, arguments }
                if let Some(called) = self.protocol.definition(definition) =>
            {
                Meaning { now: state(when), ..self.with(&called.parameters, &all(arguments)?) }
                    .term(&called.body)?
            }
            Expression::Not(inner) => !self.term(inner)?,
            Expression::And(parts) => and(all(parts)?),
            Expression::Or(parts) => or(all(parts)?),
            Expression::Implies(a, b) => self.term(a)?.implies(self.term(b)?),
            Expression::Equal(a, b) => self.term(a)?.equals(self.term(b)?),
            Expression::IfThenElse(condition, a, b) => {
                self.term(condition)?.choose(self.term(a)?, self.term(b)?)
            }
            Expression::Forall(variables, body) | Expression::Exists(variables, body) => {
                let sorts: Vec<Name> = variables
                    .iter()
                    .map(|x| type_of(&x.sort).name)
                    .map(|x| if x == "int" { "Int" } else { x })
                    .collect();
                let (values, body) =
                    scoped(&sorts, |values| self.with(variables, values).term(body));
                let sign = |term: Term| {
                    if matches!(formula, Expression::Forall(..)) { term } else { !term }
                };
                sign(forall(&values, are_natural(variables, &values).implies(sign(body?))))
            }
            Expression::Variable(name) | Expression::Call { definition: name, .. } => {
                return refuse(format!("`{name}` is not known"), Remedy::HARNESS);
            }
        })
    }

    /// Returns `state` with the symbols that an update defines.
    fn define(&self, update: &'a Expression, state: Value) -> Run<Value> {
        match update {
            Expression::And(parts) => {
                parts.iter().try_fold(state, |state, part| self.define(part, state))
            }
            Expression::Call { definition, arguments, .. }
                if let Some(called) = self.protocol.definition(definition) =>
            {
                let arguments: Vec<Term> =
                    arguments.iter().map(|x| self.term(x)).collect::<Run<_>>()?;
                self.with(&called.parameters, &arguments).define(&called.body, state)
            }
            Expression::Forall(variables, body)
                if let Expression::Equal(left, new) = &**body
                    && let Expression::Apply { symbol, .. } = &**left =>
            {
                let (part, old) = self.symbol(self.now, symbol)?;
                let new = Lambda::new(&old.sorts(), |values| {
                    Ok(self.with(variables, values).term(new)?.into())
                })?;
                state.updated(&[part], TRUE, &Value::Map(new.into()))
            }
            _ => Ok(state),
        }
    }

    fn guards(
        &self,
        action: &'a Action,
        arguments: &[Term],
        witnesses: &[Term],
    ) -> Run<Vec<(String, Term)>> {
        let guards = action.guards.iter().map(|guard| match &guard.formula {
            Expression::Exists(variables, body) if variables.len() == witnesses.len() => Ok((
                guard.name.clone(),
                and([
                    are_natural(variables, witnesses),
                    self.with(variables, witnesses).term(body)?,
                ]),
            )),
            formula => Ok((guard.name.clone(), self.term(formula)?)),
        });
        [Ok(("arguments".into(), are_natural(&action.parameters, arguments)))]
            .into_iter()
            .chain(guards)
            .collect()
    }

    fn updates(&self, action: &'a Action) -> Run<Vec<(String, Term)>> {
        let updates = action
            .updates
            .iter()
            .map(|update| Ok((format!("effect of {}", action.name), self.term(update)?)));
        let others = self
            .shape
            .fields
            .iter()
            .filter(|field| !action.modifies.iter().any(|name| name == field.name))
            .map(|field| {
                let stays = self
                    .now
                    .part(Part::Field(field))?
                    .equal(&self.after.part(Part::Field(field))?)?;
                Ok((format!("{} leaves {} alone", action.name, field.name), stays))
            });
        updates.chain(others).collect()
    }
}

impl Machine<'_> {
    pub(super) fn protocol(&mut self, name: Name, arguments: &[Value]) -> Run<Value> {
        let (protocol, shape) = (&self.program.protocol, self.program.shapes["Abstract"]);
        let arguments: Vec<Value> =
            arguments.iter().map(|x| x.clone().load()).collect::<Run<_>>()?;
        let meaning = |now, after| Meaning { protocol, shape, now, after, variables: Vec::new() };
        let terms = |list: &[Value]| list.iter().map(|x| x.term("")).collect::<Run<Vec<_>>>();
        let pair = |name: &str, value| Value::tuple(vec![Text(intern(name)), value]);
        let pairs = |list: Vec<(String, Term)>| {
            Value::items(list.iter().map(|(name, x)| pair(name, (*x).into())).collect())
        };
        let action = arguments
            .iter()
            .find_map(|x| if let Text(name) = x { protocol.action(name) } else { None });
        let performing = |now, after, action: &'static Action, values: &[Value]| match values.len()
            == action.parameters.len()
        {
            true => Ok(meaning(now, after).with(&action.parameters, &terms(values)?)),
            false => {
                refuse(format!("{} with {} arguments", action.name, values.len()), Remedy::HARNESS)
            }
        };
        match (name, &arguments[..], action) {
            ("claim", [a, Text(name)], _) => {
                let axiom = protocol
                    .axioms
                    .iter()
                    .find(|axiom| axiom.name == *name)
                    .map(|axiom| &axiom.formula);
                let Some(formula) = axiom.or(protocol.claim(name).map(|claim| &claim.formula))
                else {
                    return refuse(format!("no claim `{name}`"), Remedy::HARNESS);
                };
                Ok(meaning(a, a).term(formula)?.into())
            }
            ("initial", [a], _) => Ok(and(protocol
                .initial
                .iter()
                .map(|x| meaning(a, a).term(&x.formula))
                .collect::<Run<Vec<_>>>()?)
            .into()),
            ("parameters", [_], Some(action)) => action
                .parameters
                .iter()
                .map(|x| Ok(pair(&x.name, self.fresh(&type_of(&x.sort))?)))
                .collect::<Run<_>>()
                .map(Value::items),
            ("guards", [a, _, Items(values), Items(witnesses)], Some(action)) => {
                performing(a, a, action, values)?
                    .guards(action, &terms(values)?, &terms(witnesses)?)
                    .map(pairs)
            }
            ("successor", [a, _, Items(values)], Some(action)) => {
                let meaning = performing(a, a, action, values)?;
                action
                    .updates
                    .iter()
                    .try_fold(a.clone(), |state, update| meaning.define(update, state))
            }
            ("updates", [a, b, _, Items(values)], Some(action)) => {
                performing(a, b, action, values)?.updates(action).map(pairs)
            }
            _ => refuse(format!("`{name}` with these arguments"), Remedy::HARNESS),
        }
    }
}
