//! Translates the formulas of `replication.epr` and `clients.epr` into terms.
//!
//! Servers are integers. Terms and indices are naturals, with their usual order and 0 as the least.
//! The other sorts stay uninterpreted. An abstract state is a struct with a map for each symbol.

use super::machine::Machine;
use super::program::Program;
use super::refusal::Remedy;
use super::syntax::{Field, NO_VARIANT, Shape, Type};
use super::term::{INT, Name, TRUE, Term, ZERO, and, forall, intern, or, scoped};
use super::value::Value::{Items, Text};
use super::value::{Lambda, Part, Run, Value, refuse};
use quorate_proofs::ast::{Action, Description, Expression, Sort, Variable, When};
use std::rc::Rc;

/// The type of an abstract state.
const STATE: Name = "Abstract";

/// The symbols for the orders of terms and indices, and for their least elements.
const INTERPRETED: [&str; 4] = ["tle", "ile", "t0", "i0"];

/// Returns the type that the harness has for a sort.
fn type_of(sort: &Sort) -> Type {
    Type::named(match sort {
        Sort::Bool => "bool",
        Sort::Named(name) if ["node", "term", "index"].contains(&&name[..]) => "int",
        Sort::Named(name) => intern(name),
    })
}

/// Returns the formula that the values of all terms and indices are naturals.
fn are_natural(variables: &[Variable], values: &[Term]) -> Term {
    let mut bounds = Vec::new();
    for (variable, value) in variables.iter().zip(values) {
        if matches!(&variable.sort, Sort::Named(name) if name == "term" || name == "index") {
            bounds.push(ZERO.at_most(*value));
        }
    }
    and(bounds)
}

/// Returns the terms of scalars.
fn scalars(values: &[Value]) -> Run<Vec<Term>> {
    values.iter().map(Value::any_term).collect()
}

/// Returns the pair `(name, value)` of the harness.
fn named(name: &str, value: impl Into<Value>) -> Value {
    Value::tuple(vec![Text(intern(name)), value.into()])
}

impl Program {
    /// Declares the uninterpreted sorts, and the type of an abstract state.
    pub(super) fn declare_protocol(&mut self) {
        let sorts =
            self.protocol.sorts.iter().map(|sort| type_of(&Sort::Named(sort.name.clone())).name);
        self.sorts.extend(sorts.filter(|sort| *sort != "int"));

        let mut shape = Shape { name: STATE, variants: vec![NO_VARIANT], ..Shape::default() };
        for symbol in &self.protocol.symbols {
            if INTERPRETED.contains(&&symbol.name[..]) {
                continue;
            }
            let arguments = symbol.arguments.iter().chain([&symbol.result]).map(type_of).collect();
            shape.fields.push(Field {
                index: shape.fields.len(),
                variant: NO_VARIANT,
                name: intern(&symbol.name),
                ty: Type { name: "Map", arguments, length: None },
                at: None,
            });
        }
        self.shapes.insert(STATE, Box::leak(Box::new(shape)));
    }
}

/// What the names in a formula mean.
struct Meaning<'a> {
    protocol: &'static Description,
    shape: &'static Shape,
    /// The abstract state before an action.
    now: &'a Value,
    /// The abstract state after it.
    after: &'a Value,
    /// The variables with their values, innermost last.
    variables: Vec<(&'a str, Term)>,
}

/// A symbol in one abstract state.
struct Symbol {
    field: &'static Field,
    map: Rc<Lambda>,
}

impl<'a> Meaning<'a> {
    /// Binds more variables.
    fn with(&self, variables: &'a [Variable], values: &[Term]) -> Meaning<'a> {
        let bound = variables.iter().map(|variable| &variable.name[..]).zip(values.iter().copied());
        Meaning { variables: self.variables.iter().copied().chain(bound).collect(), ..*self }
    }

    /// Binds the parameters of an action.
    fn performing(&self, action: &'a Action, arguments: &[Value]) -> Run<Meaning<'a>> {
        if arguments.len() != action.parameters.len() {
            let what = format!("{} with {} arguments", action.name, arguments.len());
            return refuse(what, Remedy::HARNESS);
        }
        Ok(self.with(&action.parameters, &scalars(arguments)?))
    }

    /// Finds a symbol in an abstract state.
    fn symbol(&self, state: &Value, name: &str) -> Run<Symbol> {
        if let Some(field) = self.shape.field(NO_VARIANT, name)
            && let Value::Map(map) = state.part(Part::Field(field))?
        {
            return Ok(Symbol { field, map });
        }
        refuse(format!("`{name}` is not a map"), Remedy::HARNESS)
    }

    fn terms(&self, list: &'a [Expression]) -> Run<Vec<Term>> {
        list.iter().map(|expression| self.term(expression)).collect()
    }

    /// Translates an expression.
    fn term(&self, expression: &'a Expression) -> Run<Term> {
        let state = |when: &When| if *when == When::Now { self.now } else { self.after };
        Ok(match expression {
            Expression::Constant(value) => Term::Bool(*value),
            Expression::Variable(wanted)
                if let Some((_, value)) =
                    self.variables.iter().rfind(|(name, _)| name == wanted) =>
            {
                *value
            }
            Expression::Apply { symbol, when, arguments } => {
                match (&symbol[..], &self.terms(arguments)?[..]) {
                    ("t0" | "i0", []) => ZERO,
                    ("tle" | "ile", [left, right]) => left.at_most(*right),
                    (_, keys) => self.symbol(state(when), symbol)?.map.apply(keys)?.any_term()?,
                }
            }
            Expression::Call { definition, when, arguments }
                if let Some(called) = self.protocol.definition(definition) =>
            {
                let inside = self.with(&called.parameters, &self.terms(arguments)?);
                Meaning { now: state(when), ..inside }.term(&called.body)?
            }

            Expression::Not(inner) => !self.term(inner)?,
            Expression::And(parts) => and(self.terms(parts)?),
            Expression::Or(parts) => or(self.terms(parts)?),
            Expression::Implies(left, right) => self.term(left)?.implies(self.term(right)?),
            Expression::Equal(left, right) => self.term(left)?.equals(self.term(right)?),
            Expression::IfThenElse(condition, then, otherwise) => {
                self.term(condition)?.choose(self.term(then)?, self.term(otherwise)?)
            }
            Expression::Forall(variables, body) => {
                self.for_all(variables, |inside| inside.term(body))?
            }
            Expression::Exists(variables, body) => {
                !self.for_all(variables, |inside| Ok(!inside.term(body)?))?
            }

            Expression::Variable(name) | Expression::Call { definition: name, .. } => {
                return refuse(format!("`{name}` is not known"), Remedy::HARNESS);
            }
        })
    }

    /// Quantifies a formula. Terms and indices range only over the naturals.
    fn for_all(
        &self,
        variables: &'a [Variable],
        body: impl FnOnce(Meaning<'a>) -> Run<Term>,
    ) -> Run<Term> {
        let sort = |variable: &Variable| match type_of(&variable.sort).name {
            "int" => INT,
            other => other,
        };
        let sorts: Vec<Name> = variables.iter().map(sort).collect();
        let (values, body) = scoped(&sorts, |values| body(self.with(variables, values)));
        Ok(forall(&values, are_natural(variables, &values).implies(body?)))
    }

    /// Returns the axiom or claim with this name.
    fn claim(&self, name: &str) -> Run<Term> {
        if let Some(axiom) = self.protocol.axioms.iter().find(|axiom| axiom.name == name) {
            return self.term(&axiom.formula);
        }
        match self.protocol.claim(name) {
            Some(claim) => self.term(&claim.formula),
            None => refuse(format!("no claim `{name}`"), Remedy::HARNESS),
        }
    }

    /// Returns the formula that the state is initial.
    fn initial(&self) -> Run<Term> {
        let conditions = self.protocol.initial.iter().map(|initial| self.term(&initial.formula));
        Ok(and(conditions.collect::<Run<Vec<_>>>()?))
    }

    /// Returns `state` with the symbols that an update defines. It assumes that each quantified
    /// equation has the new symbol on its left, applied to the variables in their order, and only
    /// old symbols on its right. The harness must choose each other symbol that an action modifies.
    fn define(&self, update: &'a Expression, state: Value) -> Run<Value> {
        match update {
            Expression::And(parts) => self.define_all(parts, state),
            Expression::Call { definition, arguments, .. }
                if let Some(called) = self.protocol.definition(definition) =>
            {
                self.with(&called.parameters, &self.terms(arguments)?).define(&called.body, state)
            }
            Expression::Forall(variables, body)
                if let Expression::Equal(left, new) = &**body
                    && let Expression::Apply { symbol, .. } = &**left =>
            {
                let old = self.symbol(self.now, symbol)?;
                let new = Lambda::new(&old.map.sorts(), |values| {
                    Ok(self.with(variables, values).term(new)?.into())
                })?;
                state.updated(&[Part::Field(old.field)], TRUE, &Value::Map(new.into()))
            }
            _ => Ok(state),
        }
    }

    fn define_all(&self, updates: &'a [Expression], state: Value) -> Run<Value> {
        updates.iter().try_fold(state, |state, update| self.define(update, state))
    }

    /// Returns named formulas that together imply that an action is enabled.
    fn guards(&self, action: &'a Action, arguments: &[Term], witnesses: &[Term]) -> Run<Value> {
        let mut guards = vec![named("arguments", are_natural(&action.parameters, arguments))];
        for guard in &action.guards {
            let formula = match &guard.formula {
                // An instance implies the existential formula.
                Expression::Exists(variables, body) if variables.len() == witnesses.len() => {
                    let instance = self.with(variables, witnesses).term(body)?;
                    and([are_natural(variables, witnesses), instance])
                }
                formula => self.term(formula)?,
            };
            guards.push(named(&guard.name, formula));
        }
        Ok(Value::items(guards))
    }

    /// Returns named formulas that together say that an action leads from `now` to `after`.
    fn updates(&self, action: &'a Action) -> Run<Value> {
        let mut updates = Vec::new();
        for update in &action.updates {
            updates.push(named(&format!("effect of {}", action.name), self.term(update)?));
        }

        for field in &self.shape.fields {
            if !action.modifies.iter().any(|name| name == field.name) {
                let part = Part::Field(field);
                let stays = self.now.part(part)?.equal(&self.after.part(part)?)?;
                updates.push(named(&format!("{} leaves {} alone", action.name, field.name), stays));
            }
        }
        Ok(Value::items(updates))
    }
}

impl Machine<'_> {
    /// Calls a built-in about the abstract protocol.
    pub(super) fn protocol(&mut self, name: Name, arguments: &[Value]) -> Run<Value> {
        let protocol = &self.program.protocol;
        let shape = self.program.shapes[STATE];
        let arguments: Vec<Value> =
            arguments.iter().cloned().map(Value::load).collect::<Run<_>>()?;
        let between = |now, after| Meaning { protocol, shape, now, after, variables: Vec::new() };
        let action = arguments.iter().find_map(|argument| match argument {
            Text(name) => protocol.action(name),
            _ => None,
        });

        match (name, &arguments[..], action) {
            ("claim", [now, Text(name)], _) => Ok(between(now, now).claim(name)?.into()),
            ("initial", [now], _) => Ok(between(now, now).initial()?.into()),

            // In these patterns, `_` is the name of the action.
            ("parameters", [_], Some(action)) => {
                let mut values = Vec::new();
                for parameter in &action.parameters {
                    values.push(named(&parameter.name, self.fresh(&type_of(&parameter.sort))?));
                }
                Ok(Value::items(values))
            }
            ("guards", [now, _, Items(values), Items(witnesses)], Some(action)) => {
                let meaning = between(now, now).performing(action, values)?;
                meaning.guards(action, &scalars(values)?, &scalars(witnesses)?)
            }
            ("successor", [now, _, Items(values)], Some(action)) => {
                let meaning = between(now, now).performing(action, values)?;
                meaning.define_all(&action.updates, now.clone())
            }
            ("updates", [now, after, _, Items(values)], Some(action)) => {
                between(now, after).performing(action, values)?.updates(action)
            }
            _ => refuse(format!("`{name}` with these arguments"), Remedy::HARNESS),
        }
    }
}
