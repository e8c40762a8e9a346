//! The functions with which the harness changes or inspects a path. `lib.rs` describes them.
//!
//! The core cannot call them, so they model no rule of Rust.

use super::machine::{FACTS, LoopScope, Machine, Switch};
use super::merging::Stores;
use super::operations::{compute, text};
use super::refusal::Remedy;
use super::syntax::{ItemPath, NO_VARIANT, Type};
use super::term::{FALSE, Name, TRUE, Term, ZERO, and, forall, scope, scoped};
use super::value::Value::{Closure, Items, Ref, Text};
use super::value::{Captured, Lambda, Place, Run, Stop, UNDECLARED, Value, refuse};

impl Machine<'_> {
    /// Calls a built-in. Those that have an effect on the path come first.
    pub(super) fn builtin(&mut self, name: Name, arguments: &[Value]) -> Run<Value> {
        match (name, arguments) {
            ("know", [Text(tags), formula]) => {
                self.know(tags.split(',').map(str::trim).collect(), formula.formula()?);
            }
            ("note_given", [Text(name), Text(harmless)]) => self.note_given(name, harmless)?,
            ("require_steps", [Text(names)]) => self.require_steps(names)?,
            ("goal_from", [Text(name), formula, Items(attempts)]) => {
                let formula = formula.formula()?;
                let attempts: Vec<Name> = attempts.iter().map(text).collect::<Run<_>>()?;
                self.goal(name, formula, &attempts);
                // Later goals may use it, because the proof fails unless it holds.
                self.know(vec![name, "goals"], formula);
            }
            ("reveal", [Text(wanted)]) => {
                for fact in &mut self.path.facts {
                    if wanted.split(',').any(|tag| fact.tags.contains(&tag.trim())) {
                        fact.tags.push(FACTS);
                    }
                }
            }

            // A switch in one case of a merged computation would also affect the next.
            ("read" | "unread", _) if self.is_merging() => return Err(Stop::Impure("`read`")),
            ("read", [Text(pattern)]) => self.switches.push(Switch { pattern, is_read: true }),
            ("unread", [Text(pattern)]) => self.switches.push(Switch { pattern, is_read: false }),
            ("body", [Text(name), rest @ ..]) => {
                let path = ItemPath::parse(name);
                let Some(function) = self.program.core.get(&path) else {
                    let what = format!("the core has no function `{name}`");
                    return self.unknown(&[path.owner], what);
                };
                return self.run_body(function, rest.to_vec());
            }

            ("stop", []) => return Err(Stop::End),
            ("refuse", [Text(what), Text(remedy)]) => {
                return refuse(*what, Remedy::of_harness(remedy));
            }
            ("show", _) => eprintln!("{}: {arguments:?}", self.at),

            ("forget", [Ref(place), Text(part), new]) => return self.forget(place, part, new),
            ("only", [parts, function]) => {
                return self.changing_only(parts, |machine| machine.apply(function, Vec::new()));
            }
            ("merging", [function]) => {
                let mut run = |machine: &mut Self| machine.apply(function, Vec::new());
                return self.merged_or_split(Stores::Merged, &mut run);
            }
            _ => return self.query(name, arguments),
        }
        Ok(Value::unit())
    }

    /// Calls a built-in that asks about the path, or evaluates a closure for all arguments.
    fn query(&mut self, name: Name, arguments: &[Value]) -> Run<Value> {
        Ok(match (name, arguments) {
            ("is_read", [Text(name)]) => Term::Bool(self.is_read(name)).into(),
            ("entails", [formula]) => Term::Bool(self.entails(formula.formula()?)?).into(),
            ("local", [Text(wanted)]) => self.local_variable(wanted)?,
            ("field", [value, Text(path)]) => self.field_at(value, path)?,
            ("default_like", [example]) if self.program.is_concrete(self.type_of(example)) => {
                self.default(&Type::named(self.type_of(example)))?
            }
            ("default_like", [_]) => self.call("Default::default", Vec::new())?,

            ("forall" | "exists", [function @ Closure(closure)]) => {
                let sorts = self.parameter_sorts(closure)?;
                let (variables, body) =
                    scoped(&sorts, |keys| self.apply_pure(function, keys, TRUE));
                let body = body?.formula()?;
                match name {
                    "forall" => forall(&variables, body).into(),
                    _ => (!forall(&variables, !body)).into(),
                }
            }
            ("map", [function @ Closure(closure)]) => {
                let sorts = self.parameter_sorts(closure)?;
                let map = Lambda::new(&sorts, |keys| self.apply_pure(function, keys, TRUE))?;
                Value::Map(map.into())
            }
            ("list", [len, base, element]) => {
                let len = len.integer()?;
                Value::list(len, base.integer()?, |k| {
                    // The goals and hypotheses of the closure concern only real elements.
                    let is_inside = and([ZERO.at_most(k), k.below(len)]);
                    self.apply_pure(element, &[k], is_inside)
                })?
            }

            ("claim" | "initial" | "parameters" | "guards" | "successor" | "updates", _) => {
                self.protocol(name, arguments)?
            }
            _ if let Some(value) = compute(name, arguments)? => value,
            _ => {
                let types: Vec<Name> = arguments.iter().map(Value::type_name).collect();
                let what = format!("`{name}({})` is not known", types.join(", "));
                return self.unknown(&[UNDECLARED], what);
            }
        })
    }

    /// Returns true only if the hypotheses imply a formula.
    fn entails(&mut self, formula: Term) -> Run<bool> {
        match formula {
            TRUE => Ok(true),
            FALSE => Ok(false),
            // A query cannot have open variables.
            _ if !scope().is_empty() => Ok(false),
            _ => Ok(!self.is_possible(!formula)?),
        }
    }

    /// Returns the sorts over which the parameters of a closure range.
    fn parameter_sorts(&mut self, closure: &Captured) -> Run<Vec<Name>> {
        closure.code.parameters.iter().map(|parameter| self.sort(&parameter.ty)).collect()
    }

    /// Calls a function that must have no effects, under a condition.
    fn apply_pure(&mut self, function: &Value, keys: &[Term], condition: Term) -> Run<Value> {
        self.pure(condition, &mut |machine| {
            machine.apply(function, keys.iter().copied().map(Value::from).collect())
        })
    }

    /// Returns the part of a value at a path such as `role.Leader.0`.
    fn field_at(&mut self, value: &Value, path: Name) -> Run<Value> {
        let mut words = path.split('.');
        let mut value = value.clone().load()?;
        while let Some(word) = words.next() {
            value = if word.starts_with(char::is_uppercase) {
                self.field(value, word, words.next().unwrap_or(""))?
            } else {
                self.field(value, NO_VARIANT, word)?
            };
        }
        Ok(value)
    }

    /// Returns a `&mut` to a variable around the loop that begins, or `None` if it is not in scope.
    fn local_variable(&mut self, wanted: Name) -> Run<Value> {
        let Some(LoopScope { function, variables }) = &self.loop_scope else {
            return refuse("`local` without a loop", Remedy::HARNESS);
        };

        match variables.iter().rfind(|binding| binding.name == wanted) {
            Some(binding) => {
                let place = Place::whole(binding.variable.clone()).through()?;
                self.call("Some", vec![Ref(place)])
            }
            None if function.variables.contains(&wanted) => self.call("None", Vec::new()),
            None => {
                let what = format!("`{}` has no variable `{wanted}`", function.name);
                refuse(what, Remedy::rename(self.at))
            }
        }
    }
}
