//! The functions that only the harness can call. `lib.rs` describes them.

use super::machine::{Machine, Rule, describe};
use super::program::split;
use super::refusal::Remedy;
use super::syntax::Type;
use super::term::{Name, Operator, TRUE, Term, ZERO, and, forall, intern, node, scope, scoped};
use super::value::Value::{Closure, Data, Items, List, Ref, Scalar, Text};
use super::value::{Lambda, Part, Place, Run, Stop, UNDECLARED, Value, refuse, refuse_at};

impl Machine<'_> {
    /// Calls a built-in that has an effect on the path.
    pub(super) fn builtin(&mut self, name: Name, arguments: &[Value]) -> Run<Value> {
        match (name, arguments) {
            ("know", [Text(tags), formula]) => {
                self.know(tags.split(',').map(str::trim).collect(), formula.term("Bool")?)
            }
            ("goal_from", [Text(name), formula, Items(attempts)]) => {
                self.goal(
                    name,
                    formula.term("Bool")?,
                    &attempts.iter().map(text).collect::<Run<Vec<_>>>()?,
                );
                self.know(vec![name, "goals"], formula.term("Bool")?);
            }
            ("reveal", [Text(wanted)]) => {
                let is_wanted =
                    |tags: &[Name]| wanted.split(',').any(|tag| tags.contains(&tag.trim()));
                self.path
                    .facts
                    .iter_mut()
                    .filter(|(tags, _)| is_wanted(tags))
                    .for_each(|(tags, _)| tags.push("facts"));
            }
            ("read" | "unread", _) if self.merging.is_some() => return Err(Stop::Impure("`read`")),
            ("read" | "unread", [Text(pattern)]) => self.switches.push((pattern, name == "read")),
            ("stop", []) => return Err(Stop::End),
            ("refuse", [Text(what), Text(remedy)]) => {
                return refuse(*what, Remedy::of_harness(remedy));
            }
            ("show", _) => eprintln!("{}: {arguments:?}", self.at),
            ("forget", [Ref(place), Text(part), new]) => {
                let place = place.clone().through()?;
                self.prepare_store(&place, part)?;
                let words: Vec<&str> = part.split('.').filter(|word| !word.is_empty()).collect();
                let whole = place.variable.value.borrow().updated(
                    &place.path,
                    TRUE,
                    &graft(&place.get()?, new, &words)?,
                )?;
                place.variable.value.replace(whole);
                return Ok(Value::tuple(vec![Ref(place), Text(part)]));
            }
            ("only", [parts, run]) => {
                return self.under(Rule::only(parts)?, |m| m.apply(run, Vec::new())).0;
            }
            ("merging", [run]) => {
                return self.merged_or_split(true, &mut |m| m.apply(run, Vec::new()));
            }
            ("body", [Text(name), rest @ ..]) => {
                let Some(function) = self.program.core.get(&split(name)) else {
                    return self
                        .unknown(&[split(name).0], format!("the core has no function `{name}`"));
                };
                return self.body(function, rest.to_vec());
            }
            _ => return self.query(name, arguments),
        }
        Ok(Value::unit())
    }

    /// Calls a built-in that asks about the path, or evaluates a closure for all arguments.
    fn query(&mut self, name: Name, arguments: &[Value]) -> Run<Value> {
        Ok(match (name, arguments) {
            ("is_read", [Text(name)]) => Term::Bool(self.is_read(name)).into(),
            ("entails", [formula]) => {
                let formula = formula.term("Bool")?;
                let is_known = formula == TRUE
                    || formula != !TRUE && scope().is_empty() && !self.is_possible(!formula)?;
                Term::Bool(is_known).into()
            }
            ("local", [Text(wanted)]) => self.local_variable(wanted)?,
            ("default_like", [example]) if self.program.is_concrete(self.type_of(example)) => {
                self.default(&Type::named(self.type_of(example)))?
            }
            ("default_like", [_]) => self.call("Default::default", Vec::new())?,
            ("forall" | "exists" | "map", [function @ Closure(closure)]) => {
                let sorts: Vec<Name> = closure
                    .code
                    .parameters
                    .iter()
                    .map(|(_, ty)| self.sort(ty))
                    .collect::<Run<_>>()?;
                let mut body = |keys: &[Term]| {
                    self.pure(TRUE, &mut |m| {
                        m.apply(function, keys.iter().map(|key| (*key).into()).collect())
                    })
                };
                if name == "map" {
                    return Ok(Value::Map(Lambda::new(&sorts, body)?.into()));
                }
                let (variables, body) = scoped(&sorts, |keys| body(keys)?.term("Bool"));
                if name == "forall" {
                    forall(&variables, body?)
                } else {
                    !forall(&variables, !body?)
                }
                .into()
            }
            ("list", [len, base, element]) => {
                let len = len.term("Int")?;
                Value::list(len, base.term("Int")?, |k| {
                    self.pure(and([ZERO.at_most(k), k.below(len)]), &mut |m| {
                        m.apply(element, vec![k.into()])
                    })
                })?
            }
            ("field", [value, Text(path)]) => self.field_at(value, path)?,
            ("claim" | "initial" | "parameters" | "guards" | "successor" | "updates", _) => {
                self.protocol(name, arguments)?
            }
            _ => match compute(name, arguments)? {
                Some(value) => value,
                None => {
                    let types: Vec<Name> = arguments.iter().map(Value::type_name).collect();
                    return self.unknown(
                        &[UNDECLARED],
                        format!("`{name}({})` is not known", types.join(", ")),
                    );
                }
            },
        })
    }

    /// Returns the part of a value at a path such as `role.Leader.0`.
    fn field_at(&mut self, value: &Value, path: Name) -> Run<Value> {
        let mut words = path.split('.');
        let mut value = value.clone().load()?;
        while let Some(word) = words.next() {
            let (variant, name) = if word.starts_with(char::is_uppercase) {
                (word, words.next().unwrap_or(""))
            } else {
                ("", word)
            };
            value = self.field(value, variant, name)?;
        }
        Ok(value)
    }

    /// Returns a `&mut` to a variable around the loop that begins, or `None` if it is not in scope.
    fn local_variable(&mut self, wanted: Name) -> Run<Value> {
        let Some((function, locals)) = &self.locals else {
            return refuse("`local` without a loop", Remedy::HARNESS);
        };
        match locals.iter().rfind(|(name, _)| *name == wanted).cloned() {
            Some((_, variable)) => {
                self.call("Some", vec![Ref(Place { variable, path: Vec::new() }.through()?)])
            }
            None if function.variables.contains(&wanted) => self.call("None", Vec::new()),
            None => {
                let what = format!("`{}` has no variable `{wanted}`", function.name);
                refuse(what, Remedy::rename(self.at))
            }
        }
    }
}

/// Calls a built-in whose result depends only on its arguments, if there is one.
fn compute(name: Name, arguments: &[Value]) -> Run<Option<Value>> {
    let truth = |value| Value::from(Term::Bool(value));
    Ok(Some(match (name, arguments) {
        ("ite", [condition, a, b]) => a.merge(condition.term("Bool")?, b)?,
        ("sum", [Scalar(_, a), Scalar(_, b)]) => {
            Scalar(arguments[0].term("Int")? + arguments[1].term("Int")?, *a || *b)
        }
        ("negative", [Scalar(_, wide)]) => Scalar(-arguments[0].term("Int")?, *wide),
        ("quotient", [Scalar(a, wide), Scalar(b @ Term::Int(divisor @ 1..), _)]) => match a {
            Term::Int(a) => Scalar(Term::Int(a.div_euclid(*divisor)), *wide),
            _ => Scalar(node(Operator::Smt("div"), vec![*a, *b], "Int"), *wide),
        },
        ("quotient", [Scalar(..), Scalar(..)]) => return refuse("this divisor", Remedy::DIVISOR),
        ("product", [Scalar(a, wide), Scalar(b, too)]) => match (a, b) {
            (Term::Int(a), Term::Int(b)) if let Some(product) = a.checked_mul(*b) => {
                Scalar(Term::Int(product), *wide || *too)
            }
            _ => Scalar(node(Operator::Smt("*"), vec![*a, *b], "Int"), *wide || *too),
        },
        ("length", [list]) => list.clone().load()?.extent()?.0.into(),
        ("base", [list]) => list.clone().load()?.extent()?.1.into(),
        ("window", [List(list), from, len]) => {
            List((len.term("Int")?, list.1 + from.term("Int")?, list.2.clone()).into())
        }
        ("window", [list, from, len]) => {
            let from = from.term("Int")?;
            Value::list(len.term("Int")?, ZERO, |k| list.at(from + k))?
        }
        ("joined", [a, b]) => {
            let ((len, base), (more, other)) = (a.extent()?, b.extent()?);
            let base = if matches!(a, Items(items) if items.is_empty()) { other } else { base };
            Value::list(len + more, base, |k| a.at(k)?.merge(k.below(len), &b.at(k + -len)?))?
        }
        ("same", [a, b]) => truth(a == b),
        ("is_constant", [value]) => truth(matches!(value, Scalar(Term::Int(_) | Term::Bool(_), _))),
        ("is_absent", [value]) => truth(*value == Value::Absent),
        ("is_option", [value]) => truth(value.type_name() == "Option"),
        ("borrows", [value]) => truth(value.borrows()),
        ("is_wide", [value]) => truth(matches!(value, Scalar(_, true))),
        ("pending", [Text(name), argument]) if !argument.borrows() => {
            Value::Pending(name, [argument.clone()].into())
        }
        ("pending", _) => return refuse("a conversion of a `&mut` or closure", Remedy::LOOP),
        ("text", parts) => Text(intern(&parts.iter().map(text).collect::<Run<String>>()?)),
        ("variant", [Data(shape, Term::Int(tag), _)]) => Text(shape.variants[*tag as usize]),
        ("with_variant", [Data(shape, _, fields), Text(wanted)])
            if let Some(tag) = shape.variants.iter().position(|x| x == wanted) =>
        {
            Data(shape, Term::Int(tag as i128), fields.clone())
        }
        _ => return Ok(None),
    }))
}

fn text(value: &Value) -> Run<Name> {
    if let Text(text) = value { Ok(text) } else { refuse("expected a string", Remedy::HARNESS) }
}

/// Returns `old` with a part of `new`.
fn graft(old: &Value, new: &Value, path: &[&str]) -> Run<Value> {
    let (variant, name, rest) = match (old, path) {
        (_, []) => return Ok(new.clone()),
        (Value::Absent, _) => return Ok(Value::Absent),
        (_, ["*", rest @ ..]) => {
            return Value::list(old.extent()?.0, old.extent()?.1, |k| {
                graft(&old.at(k)?, &new.at(k)?, rest)
            });
        }
        (Data(shape, ..), [variant, name, rest @ ..]) if shape.variants.contains(variant) => {
            (*variant, *name, rest)
        }
        (_, [name, rest @ ..]) => ("", *name, rest),
    };
    let field = if let Data(shape, ..) = old { shape.field(variant, name) } else { None };
    let Some(part) = field.map(Part::Field) else {
        let at = if let Data(shape, ..) = old { shape.at } else { None };
        return refuse_at(
            at,
            format!("{} has no field `{name}`", old.type_name()),
            Remedy::HARNESS,
        );
    };
    old.updated(&[part], TRUE, &graft(&old.part(part)?, &new.part(part)?, rest)?)
}

impl Rule {
    /// Returns the rule for a list of results of `forget`.
    pub(super) fn only(parts: &Value) -> Run<Rule> {
        let Items(parts) = parts else {
            return refuse("expected a list of places", Remedy::HARNESS);
        };
        let part = |part: &Value| match part {
            Data(_, _, pair)
                if let [Ref(place), Text(rest)] = &pair[..]
                    && !describe(&place.path, "").contains('*') =>
            {
                Ok((place.variable.clone(), describe(&place.path, rest)))
            }
            _ => refuse(
                "expected a result of `forget` or `place`, outside of lists",
                Remedy::HARNESS,
            ),
        };
        parts.iter().map(part).collect::<Run<_>>().map(Rule::Only)
    }
}
