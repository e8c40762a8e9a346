//! The meaning of expressions, patterns and loops.

use super::calls::is_plain;
use super::machine::{Machine, Rule};
use super::refusal::Remedy;
use super::syntax::{Closure, Code, Field, Key, Kind, Pattern, Shape, Type};
use super::term::{FALSE, Name, Term, ZERO, and};
use super::value::{Captured, Part, Place, Run, Stop, Value, Variable, now, refuse, refuse_at};

/// The number of rounds with symbolic decisions after which a loop without an invariant must end.
const ROUNDS: usize = 16;

impl Machine<'_> {
    pub(super) fn evaluate(&mut self, code: Code) -> Run<Value> {
        self.arrive(code);
        Ok(match &code.1 {
            Kind::Scalar(term, wide) => Value::Scalar(*term, *wide),
            Kind::Text(text) => Value::Text(text),
            Kind::Path(key, _) => match self.variable(*key)? {
                Some(variable) => variable.value.borrow().clone(),
                None => self.item(*key)?,
            },
            Kind::Field(base, name) => {
                let base = self.evaluate(base)?.load()?;
                self.field(base, "", name)?
            }
            Kind::Index(list, k) => {
                self.evaluate(list)?.load()?.at(self.evaluate(k)?.term("Int")?)?
            }
            Kind::Deref(inner) => match self.evaluate(inner)? {
                Value::Ref(place) => place.target()?,
                value => value,
            },
            Kind::Borrow(inner) => self.evaluate(inner)?.load()?,
            Kind::BorrowMut(inner) => self.place(inner).and_then(|place| self.lend(place))?,
            Kind::Tuple(fields) => Value::tuple(self.all(fields)?),
            Kind::Array(items) => Value::items(self.all(items)?),
            Kind::Struct(key, fields, rest) => self.literal(*key, fields, *rest)?,
            Kind::Closure(closure) => self.capture(closure)?,
            Kind::Call(callee, arguments) => self.call_expression(code, callee, arguments)?,
            Kind::Method(receiver, name, arguments) => {
                self.method(code, receiver, name, arguments)?
            }
            Kind::Library(name, arguments) => {
                let arguments = self.all(arguments)?;
                self.library(name, arguments)?
            }
            Kind::Typed(inner, ty) => {
                let value = self.evaluate(inner)?;
                self.conform(value, ty)?
            }
            Kind::Not(inner) => (!self.evaluate(inner)?.term("Bool")?).into(),
            Kind::Compare(operator, a, b) => {
                let (a, b) = (self.evaluate(a)?.load()?, self.evaluate(b)?);
                let (a, b) = if *operator == ">" { (b, a) } else { (a, b) };
                a.compare(&b, *operator != "==", self.is_for_core())?.into()
            }
            Kind::Assign(place, value) => {
                let value = self.evaluate(value)?;
                self.assign(place, value)?
            }
            _ => return self.control(code),
        })
    }

    fn control(&mut self, code: Code) -> Run<Value> {
        let size = self.variables.len();
        match &code.1 {
            Kind::Lazy(is_and, a, b) => {
                let a = self.evaluate(a)?.term("Bool")?;
                let mut run = |m: &mut Self| {
                    if m.branch(a)? == *is_and {
                        m.evaluate(b)
                    } else {
                        Ok(Term::Bool(!is_and).into())
                    }
                };
                if self.known(a).is_some() {
                    run(self)
                } else {
                    self.merged_or_split(false, &mut run)
                }
            }
            Kind::Block(list) => {
                let result = list.iter().try_fold(Value::unit(), |_, code| self.evaluate(code));
                self.variables.truncate(size);
                result
            }
            Kind::Statement(inner) if self.trace => {
                self.path.reached.entry(code.0).or_default().push(and(self.local.clone()));
                self.evaluate(inner)
            }
            Kind::Statement(inner) => self.evaluate(inner),
            Kind::Let(pattern, source) => {
                let value = self.evaluate(source)?;
                let matches = self.bind(pattern, value)?;
                self.declare_like(pattern, source);
                Ok(Term::Bool(matches).into())
            }
            Kind::Require(binding, _) if self.holds(&[binding], size)? => Ok(Value::unit()),
            Kind::Require(_, otherwise) => self
                .evaluate(otherwise)
                .and(refuse("a pattern that does not match", Remedy::PATTERN)),
            Kind::If(conditions, then, otherwise) => {
                let branch = if self.holds(conditions, size)? { then } else { otherwise };
                self.within(size, branch)
            }
            Kind::Match(source, arms) => {
                let value = self.evaluate(source)?;
                for (pattern, guard, body) in arms {
                    if self.bind(pattern, value.clone())? && self.guard(guard, source, size)? {
                        return self.within(size, body);
                    }
                    self.variables.truncate(size);
                }
                let case = if let Value::Text(text) = value { text } else { value.type_name() };
                self.goal(&format!("the `match` at {} covers {case}", code.0), FALSE, &["facts"]);
                Err(Stop::End)
            }
            Kind::For(pattern, over, body) => self.for_loop(pattern, over, body),
            Kind::While(conditions, body) => self.repeat(None, &mut |m, _| {
                Ok(m.holds(conditions, size)? && m.within(size, body).map(|_| true)?)
            }),
            Kind::Return(value) => Err(Stop::Return(self.evaluate(value)?)),
            Kind::Continue => Err(Stop::Continue),
            Kind::Break => Err(Stop::Break),
            _ => refuse("this expression", Remedy::CONTROL),
        }
    }

    pub(super) fn arrive(&mut self, code: Code) {
        self.at = code.0;
        if self.current().is_core {
            self.at_in_core = code.0;
            if self.trace && !self.path.forms.contains(&std::mem::discriminant(&code.1)) {
                self.path.forms.push(std::mem::discriminant(&code.1));
            }
        }
    }

    pub(super) fn all(&mut self, list: &[Code]) -> Run<Vec<Value>> {
        list.iter().map(|code| self.evaluate(code)).collect()
    }

    /// Evaluates code, and then drops all variables but the first `size`.
    fn within(&mut self, size: usize, code: Code) -> Run<Value> {
        let result = self.evaluate(code);
        self.variables.truncate(size);
        result
    }

    /// Decides conditions in order. If one fails, drops all variables but the first `size`.
    fn holds(&mut self, conditions: &[Code], size: usize) -> Run<bool> {
        for condition in conditions {
            let value = self.evaluate(condition)?.term("Bool")?;
            if !self.branch(value)? {
                self.variables.truncate(size);
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Decides a guard. Rust reads a matched place again afterwards, so the guard must not change it.
    fn guard(&mut self, guard: &[Code], matched: Code, size: usize) -> Run<bool> {
        if guard.is_empty() || !self.current().is_core || !is_plain(matched) {
            return self.holds(guard, size);
        }
        let read = |m: &mut Self| {
            let bindings = m.variables.split_off(size);
            let value = m.evaluate(matched)?;
            m.variables.extend(bindings);
            Ok((value.clone().load()?, value))
        };
        let (before, holds) = (read(self)?, self.holds(guard, size)?);
        if before == read(self)? {
            Ok(holds)
        } else {
            refuse("a guard changes the matched value", Remedy::GUARD)
        }
    }

    /// Returns the storage for a variable or temporary of the current function.
    fn allocate(&self, value: Value) -> Place {
        let place = Place::new(value);
        place.variable.may_share.set(self.current().is_core);
        place
    }

    fn capture(&mut self, code: &'static Closure) -> Run<Value> {
        let used =
            self.variables[self.frame..].iter().filter(|(name, _)| code.names.contains(name));
        let mut variables: Vec<_> = used.cloned().collect();
        for (_, variable) in variables.iter_mut().filter(|_| code.is_move) {
            *variable = Variable::new(variable.clone().value.borrow().clone(), now(), true);
        }
        Ok(Value::Closure(
            Captured { code, function: self.current(), variables, used: now().into() }.into(),
        ))
    }

    pub(super) fn field(&mut self, value: Value, variant: &str, name: &str) -> Run<Value> {
        match self.opened(value)? {
            Value::Absent => Ok(Value::Absent),
            Value::Data(shape, _, fields)
                if let Some(field) = self.visible(shape, variant, name) =>
            {
                Ok(fields[field.index].clone())
            }
            other => self.unknown(
                &[other.type_name()],
                format!("{} has no field `{name}`", other.type_name()),
            ),
        }
    }

    fn part_of(&self, place: Place, variant: &str, name: &str) -> Run<Place> {
        match place.get()? {
            Value::Data(shape, ..) if let Some(field) = self.visible(shape, variant, name) => {
                Ok(place.to(Part::Field(field)))
            }
            other => {
                let what =
                    format!("{} has no field `{name}` that can be changed", other.type_name());
                refuse(what, Remedy::BORROW)
            }
        }
    }

    /// Finds a field. Those of a model are not those of the type that it stands for.
    fn visible(&self, shape: &'static Shape, variant: &str, name: &str) -> Option<&'static Field> {
        let is_model = || self.program.models.iter().any(|(_, model)| model.name == shape.name);
        shape.field(variant, name).filter(|_| !self.current().is_core || !is_model())
    }

    /// Returns the place of an expression. That of a temporary value is new.
    pub(super) fn place(&mut self, code: Code) -> Run<Place> {
        match &code.1 {
            Kind::Path(key, _) if let Some(variable) = self.variable(*key)? => {
                Ok(Place { variable, path: Vec::new() })
            }
            Kind::Field(base, name) => {
                let base = self.place(base)?.through()?;
                self.part_of(base, "", name)
            }
            Kind::Index(list, k) => {
                Ok(self.place(list)?.through()?.to(Part::Element(self.evaluate(k)?.term("Int")?)))
            }
            Kind::Deref(inner) => {
                let place = self.place(inner)?;
                if let Value::Ref(inner) = place.get()? {
                    inner.target().map(|_| inner)
                } else {
                    Ok(place)
                }
            }
            _ => self.evaluate(code).map(|value| self.allocate(value)),
        }
    }

    fn assign(&mut self, target: Code, value: Value) -> Run<Value> {
        match &target.1 {
            Kind::Tuple(targets) => {
                for (target, field) in targets.iter().zip(&Shape::tuple(targets.len()).fields) {
                    self.assign(target, value.part(Part::Field(field))?)?;
                }
                Ok(Value::unit())
            }
            Kind::Path(..) | Kind::Field(..) | Kind::Deref(_) | Kind::Index(..) => {
                let place = self.place(target)?;
                let value = match place.path.last() {
                    Some(Part::Field(field)) if !field.ty.name.is_empty() => {
                        self.conform(value, &field.ty)?
                    }
                    _ if matches!(value, Value::Pending(..)) => {
                        self.conform(value, &Type::named(self.type_of(&place.get()?)))?
                    }
                    _ => value,
                };
                self.store(&place, &value)
            }
            _ => refuse("an assignment to this expression", Remedy::STATEMENT),
        }
    }

    fn literal(&mut self, key: Key, written: &[(Name, Code)], rest: Option<Code>) -> Run<Value> {
        let Some((shape, variant)) = self.constructor(key) else {
            return self.unknown(&[key.0], format!("the type `{}` is not known", key.1));
        };
        let written = written.iter().map(|(name, code)| Ok((*name, self.evaluate(code)?)));
        let written: Vec<(Name, Value)> = written.collect::<Run<_>>()?;
        let has_rest = rest.is_some();
        let rest = rest.map_or(Ok(Value::unit()), |rest| self.evaluate(rest))?;
        let rest = self.conform(rest, &Type::named(shape.name))?.load()?;
        let fields = shape.fields_of(variant).map(|field| {
            match written.iter().find(|(name, _)| *name == field.name) {
                Some((_, value)) => Ok(value.clone()),
                None if has_rest => self.field(rest.clone(), "", field.name),
                None => {
                    let what = format!("{} gives `{}` no value", self.at, field.name);
                    refuse_at(field.at, what, Remedy::HARNESS)
                }
            }
        });
        let fields = fields.collect::<Run<_>>()?;
        self.construct(shape, variant, fields)
    }

    /// Matches a value and binds variables. A pattern on a `&mut` binds `&mut`s.
    pub(super) fn bind(&mut self, pattern: &'static Pattern, value: Value) -> Run<bool> {
        let size = self.variables.len();
        match pattern {
            Pattern::Any => {}
            Pattern::Bind(name) => self.variables.push((name, self.allocate(value).variable)),
            Pattern::Literal(literal) => {
                let is_equal = value.equal(&self.evaluate(literal)?)?;
                return self.branch(is_equal);
            }
            Pattern::Reference(inner) => {
                return self.bind(
                    inner,
                    if let Value::Ref(place) = value { place.target()? } else { value },
                );
            }
            Pattern::Or(alternatives) => {
                for alternative in alternatives {
                    if self.bind(alternative, value.clone())? {
                        return Ok(true);
                    }
                    self.variables.truncate(size);
                }
                return Ok(false);
            }
            Pattern::Data(key, parts) => {
                let place = if let Value::Ref(place) = &value {
                    Some(place.clone().through()?)
                } else {
                    None
                };
                let data = self.opened(value.load()?)?;
                let (shape, tag, variant) = match (&data, self.constructor(*key)) {
                    (Value::Data(shape, tag, _), Some((named, variant))) if *shape == named => {
                        (*shape, *tag, variant)
                    }
                    (Value::Data(shape, ..), None) if (shape.name, key.1) == ("()", "()") => {
                        (*shape, ZERO, 0)
                    }
                    _ => {
                        let what = format!("the pattern `{}` for {}", key.1, data.type_name());
                        return if self.is_for_core() {
                            refuse(what, Remedy::PATTERN)
                        } else {
                            self.unknown(&[key.0], what)
                        };
                    }
                };
                if !self.is_variant(tag, variant, shape.variants.len())? {
                    return Ok(false);
                }
                for (name, pattern) in parts {
                    let part = match &place {
                        Some(place) => self.lend(self.part_of(
                            place.clone(),
                            shape.variants[variant],
                            name,
                        )?)?,
                        None => self.field(data.clone(), shape.variants[variant], name)?,
                    };
                    if !self.bind(pattern, part)? {
                        return Ok(false);
                    }
                }
            }
        }
        Ok(true)
    }

    /// Decides a tag. It is the number of exactly one variant.
    fn is_variant(&mut self, tag: Term, variant: usize, count: usize) -> Run<bool> {
        let is = |variant: usize| tag.equals(Term::Int(variant as i128));
        let others =
            || (0..count).filter(|other| *other != variant).map(|other| self.known(is(other)));
        match self.known(is(variant)) {
            Some(value) => Ok(value),
            None if others().any(|other| other == Some(true)) => Ok(false),
            None if others().all(|other| other == Some(false)) => Ok(true),
            None => self.branch(is(variant)),
        }
    }

    fn for_loop(&mut self, pattern: &'static Pattern, over: Code, body: Code) -> Run<Value> {
        let (size, over) = (self.variables.len(), self.evaluate(over)?);
        // A list has elements, and an iterator has slots, each of which is an `Option`.
        let has_slots = over.extent().is_err();
        let list = if has_slots { self.library("slots_of", vec![over])? } else { over };
        let round = |m: &mut Self, item: Value| {
            let item = match item {
                Value::Data(_, tag, fields) if has_slots && m.is_variant(tag, 1, 2)? => {
                    fields[0].clone()
                }
                _ if has_slots => return Ok(Value::unit()),
                item => item,
            };
            if m.bind(pattern, item)? {
                m.within(size, body)
            } else {
                refuse("this pattern", Remedy::PATTERN)
            }
        };
        let is_uncertain =
            |item: &Value| has_slots && matches!(item, Value::Data(_, Term::Node(_), _));
        let (len, _) = list.extent()?;
        let is_certain =
            len == ZERO || matches!(&list, Value::Items(items) if !items.iter().any(is_uncertain));
        self.repeat(Some((&list, is_certain)), &mut |m, k| {
            if !m.branch(k.below(len))? {
                return Ok(false);
            }
            let item = list.at(k)?;
            // With a constant number of slots, those that may be empty do not multiply the paths.
            let merges = matches!((len, k), (Term::Int(_), Term::Int(_))) && is_uncertain(&item);
            if merges {
                m.merged_or_split(true, &mut |m| round(m, item.clone()).map(|_| Value::unit()))?
            } else {
                round(m, item)?
            };
            Ok(true)
        })
    }

    /// Runs a loop. `round` runs round k, or returns false if the loop ends before it.
    fn repeat(
        &mut self,
        over: Option<(&Value, bool)>,
        round: &mut dyn FnMut(&mut Self, Term) -> Run<bool>,
    ) -> Run<Value> {
        let size = self.variables.len();
        let mut round = |m: &mut Self, k: Term| {
            let result = round(m, k);
            m.variables.truncate(size);
            match result {
                Err(Stop::Continue) => Ok(true),
                Err(Stop::Break) => Ok(false),
                other => other,
            }
        };
        let hook = self
            .program
            .loops
            .get(self.current().name)
            .filter(|_| !matches!(over, Some((_, true))));
        if let Some(hook) = hook.filter(|hook| !self.is_read(hook.name)) {
            self.locals = Some((self.current(), self.variables[self.frame..].to_vec()));
            let list = over.map(|(list, _)| list.clone());
            let rule =
                self.invoke(hook, list.iter().take(hook.parameters.len()).cloned().collect())?;
            return self.induct(&rule, list, &mut round);
        }
        let (mut k, mut symbolic) = (0, 0);
        while symbolic <= ROUNDS {
            let decisions = self.path.decisions.len() + self.local.len();
            if !round(self, Term::Int(k))? {
                return Ok(Value::unit());
            }
            let is_bounded = matches!(over, Some((Value::Items(_), _)));
            symbolic += usize::from(
                !is_bounded && self.path.decisions.len() + self.local.len() > decisions,
            );
            k += 1;
            if k > 1 << 20 {
                break;
            }
        }
        self.goal(
            &format!("a loop without an invariant ends within {ROUNDS} rounds"),
            FALSE,
            &["facts"],
        );
        Ok(Value::unit())
    }

    /// Proves an invariant by induction on the number of rounds, and goes on after the loop.
    fn induct(
        &mut self,
        rule: &Value,
        list: Option<Value>,
        round: &mut dyn FnMut(&mut Self, Term) -> Run<bool>,
    ) -> Run<Value> {
        if self.merging.is_some() {
            return Err(Stop::Impure("a loop with an invariant"));
        }
        let (changes, holds) =
            (self.field(rule.clone(), "", "changes")?, self.field(rule.clone(), "", "holds")?);
        let holds = |m: &mut Self, k: Term| {
            m.pure(!FALSE, &mut |m| m.apply(&holds, vec![k.into()]))?.term("Bool")
        };
        let (name, before) = (self.current().name, holds(self, ZERO)?);
        self.goal(&format!("the invariant holds before the loop in {name}"), before, &["facts"]);
        let mut k = self.fresh(&Type::named("nat"))?.term("Int")?;
        if let Some((len, _)) = list.map(|list| list.extent()).transpose()?
            && !self.branch(k.below(len))?
        {
            k = len;
        }
        let parts = self.apply(&changes, vec![k.into()])?;
        let invariant = holds(self, k)?;
        self.know(vec!["facts"], invariant);
        if !self.under(Rule::only(&parts)?, |m| round(m, k)).0? {
            return Ok(Value::unit());
        }
        let after = holds(self, k + Term::Int(1))?;
        self.goal(&format!("the loop in {name} keeps its invariant"), after, &["facts"]);
        Err(Stop::End)
    }
}
