//! Symbolic values, and the places that hold them.
//!
//! Values are immutable. `&T` and `Box<T>` are the value itself, and `&mut T` is a path to a place.
//! This is right for code that the borrow checker accepts, and that has neither `unsafe` nor cells.

use super::refusal::{Refusal, Remedy};
use super::syntax::{At, Closure, Field, Function, Shape};
use super::term::{self, Name, Operator, TRUE, Term, ZERO, and, forall, or, scoped};
use rustc_hash::FxHashMap;
use std::cell::{Cell, RefCell};
use std::rc::Rc;

/// The name of the type of a [`Value::Pending`].
pub const UNDECLARED: Name = "a value of an undeclared type";

/// Why an evaluation has no value.
#[derive(Debug)]
pub enum Stop {
    /// The executor does not know the meaning of the code. The proof fails.
    Refused(Box<Refusal>),
    /// The paths of the computation cannot be merged into one value.
    Impure(&'static str),
    /// The path has no more goals.
    End,
    Return(Value),
    Continue,
    Break,
}

pub type Run<T> = Result<T, Stop>;

/// Refuses the code that runs.
pub fn refuse<T>(what: impl Into<String>, remedy: Remedy) -> Run<T> {
    refuse_at(None, what, remedy)
}

/// Refuses a declaration, or else the code that runs.
pub fn refuse_at<T>(at: Option<At>, what: impl Into<String>, remedy: Remedy) -> Run<T> {
    Err(Stop::Refused(Refusal::new(at, what, remedy).into()))
}

/// Attributes a refusal to a declaration, unless it already has a cause.
pub fn due_to(at: Option<At>, mut result: Run<Value>) -> Run<Value> {
    if let Err(Stop::Refused(refusal)) = &mut result {
        refusal.at = refusal.at.or(at);
    }
    result
}

#[derive(Clone, PartialEq, Debug)]
pub enum Value {
    /// What no run can read: a field of another variant, or an element outside of a list.
    Absent,
    /// A term, and whether its type is known to be `u64` or `usize`.
    Scalar(Term, bool),
    Text(Name),
    /// A struct, tuple or enum: the number of its variant, and the fields of all variants.
    Data(&'static Shape, Term, Rc<[Value]>),
    /// A list of constant length.
    Items(Rc<Vec<Value>>),
    /// A list of any length: its length, its base, and a function whose value at `base + k` is
    /// element k. The base keeps arithmetic out of quantified formulas.
    List(Rc<(Term, Term, Lambda)>),
    Map(Rc<Lambda>),
    Ref(Place),
    Closure(Rc<Captured>),
    /// The path of a function or constructor, and the function that names it.
    Item((Name, Name), &'static Function),
    /// A call such as `from_iter`, which waits for a declared type.
    Pending(Name, Rc<[Value]>),
}

#[derive(Clone, PartialEq, Debug)]
pub struct Lambda {
    pub parameters: Vec<Term>,
    pub body: Value,
}

#[derive(PartialEq, Debug)]
pub struct Captured {
    pub code: &'static Closure,
    pub function: &'static Function,
    pub variables: Vec<(Name, Rc<Variable>)>,
    /// When the closure was created or last called.
    pub used: Cell<u64>,
}

/// The storage of a variable or temporary.
#[derive(Debug)]
pub struct Variable {
    pub created: u64,
    pub written: Cell<u64>,
    pub is_read_only: bool,
    /// Whether it belongs to the core, and no declared type rules out that it holds a `&`.
    pub may_share: Cell<bool>,
    pub value: RefCell<Value>,
}

#[derive(Clone, PartialEq, Debug)]
pub struct Place {
    pub variable: Rc<Variable>,
    pub path: Vec<Part>,
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Part {
    Field(&'static Field),
    Element(Term),
}

/// Returns a number that is greater than at each earlier call.
pub fn now() -> u64 {
    thread_local!(static CLOCK: Cell<u64> = const { Cell::new(1) });
    CLOCK.replace(CLOCK.get() + 1)
}

impl PartialEq for Variable {
    fn eq(&self, other: &Variable) -> bool {
        std::ptr::eq(self, other)
    }
}

impl Variable {
    pub fn new(value: Value, created: u64, is_read_only: bool) -> Rc<Variable> {
        let (written, may_share) = Default::default();
        Rc::new(Variable { created, written, is_read_only, may_share, value: value.into() })
    }
}

impl Place {
    pub fn new(value: Value) -> Place {
        Place { variable: Variable::new(value, now(), false), path: Vec::new() }
    }

    pub fn to(mut self, part: Part) -> Place {
        self.path.push(part);
        self
    }

    pub fn get(&self) -> Run<Value> {
        self.path.iter().try_fold(self.variable.value.borrow().clone(), |x, part| x.part(*part))
    }

    /// Returns the value for `*`. Rust may have dereferenced a `&mut &mut T` without a sign.
    pub fn target(&self) -> Run<Value> {
        let value = self.get()?;
        if matches!(value, Value::Ref(_)) {
            refuse("a `&mut` to a `&mut`", Remedy::BORROW)
        } else {
            Ok(value)
        }
    }

    /// Returns the place behind all references in this one.
    pub fn through(self) -> Run<Place> {
        if let Value::Ref(next) = self.get()? { next.through() } else { Ok(self) }
    }
}

impl Lambda {
    pub fn new(sorts: &[Name], body: impl FnOnce(&[Term]) -> Run<Value>) -> Run<Lambda> {
        let (variables, body) = scoped(sorts, body);
        let body = body?;
        let parameter = |(k, x): (usize, &Name)| term::node(Operator::Parameter(k), vec![], x);
        let parameters: Vec<Term> = (body.rank()..).zip(sorts).map(parameter).collect();
        let body = body.substitute(&mut variables.into_iter().zip(parameters.clone()).collect())?;
        Ok(Lambda { parameters, body })
    }

    pub fn sorts(&self) -> Vec<Name> {
        self.parameters.iter().map(|parameter| parameter.sort()).collect()
    }

    pub fn apply(&self, arguments: &[Term]) -> Run<Value> {
        if !arguments.iter().map(|argument| argument.sort()).eq(self.sorts()) {
            return refuse(
                format!("the arguments of this map have the sorts {:?}", self.sorts()),
                Remedy::HARNESS,
            );
        }
        self.body.substitute(&mut self.parameters.iter().copied().zip(arguments.to_vec()).collect())
    }

    fn substitute(&self, table: &mut FxHashMap<Term, Term>) -> Run<Lambda> {
        Ok(Lambda { parameters: self.parameters.clone(), body: self.body.substitute(table)? })
    }
}

impl From<Term> for Value {
    fn from(term: Term) -> Value {
        Value::Scalar(term, term.sort() == "Int")
    }
}

impl Value {
    pub fn tuple(fields: Vec<Value>) -> Value {
        Value::Data(Shape::tuple(fields.len()), ZERO, fields.into())
    }

    pub fn unit() -> Value {
        thread_local!(static UNIT: Value = Value::tuple(Vec::new()));
        UNIT.with(Value::clone)
    }

    pub fn items(items: Vec<Value>) -> Value {
        Value::Items(items.into())
    }

    /// Returns the list whose element k is `element(k)`.
    pub fn list(len: Term, base: Term, mut element: impl FnMut(Term) -> Run<Value>) -> Run<Value> {
        if let (Term::Int(len), ZERO) = (len, base) {
            return (0..len).map(|k| element(Term::Int(k))).collect::<Run<_>>().map(Value::items);
        }
        Ok(Value::List((len, base, Lambda::new(&["Int"], |i| element(i[0] + -base))?).into()))
    }

    /// Returns the length and the base of a list.
    pub fn extent(&self) -> Run<(Term, Term)> {
        match self {
            Value::Items(items) => Ok((Term::Int(items.len() as i128), ZERO)),
            Value::List(list) => Ok((list.0, list.1)),
            _ => refuse(format!("expected a list, found {}", self.type_name()), Remedy::DECLARE),
        }
    }

    /// Returns the value behind all references.
    pub fn load(self) -> Run<Value> {
        if let Value::Ref(place) = self { place.get()?.load() } else { Ok(self) }
    }

    /// Returns the term of a scalar of this sort, or of any sort for "".
    pub fn term(&self, sort: Name) -> Run<Term> {
        match self {
            Value::Scalar(term, _) if sort.is_empty() || term.sort() == sort => Ok(*term),
            Value::Ref(place) => place.get()?.term(sort),
            Value::Scalar(..) if sort == "Bool" => refuse("this operator", Remedy::OPERATOR),
            _ => refuse(
                format!("expected a scalar {sort}, found {}", self.type_name()),
                Remedy::DECLARE,
            ),
        }
    }

    pub fn type_name(&self) -> Name {
        match self {
            Value::Scalar(term, _) => term.sort(),
            Value::Data(shape, ..) => shape.name,
            Value::Items(_) | Value::List(_) => "List",
            Value::Absent => "an absent value",
            Value::Pending(..) => UNDECLARED,
            Value::Text(_) => "a string",
            Value::Ref(_) => "a reference",
            Value::Map(_) | Value::Closure(_) | Value::Item(..) => "a function",
        }
    }

    pub fn part(&self, part: Part) -> Run<Value> {
        match (self, part) {
            (Value::Absent, _) => Ok(Value::Absent),
            (Value::Data(shape, _, fields), Part::Field(field)) if shape.has(field) => {
                Ok(fields[field.index].clone())
            }
            (Value::List(list), Part::Element(k)) => list.2.apply(&[k + list.1]),
            (Value::Items(items), Part::Element(Term::Int(k))) => Ok(usize::try_from(k)
                .ok()
                .and_then(|k| items.get(k).cloned())
                .unwrap_or(Value::Absent)),
            (Value::Items(items), Part::Element(k)) => {
                items.iter().enumerate().try_rfold(Value::Absent, |later, (at, item)| {
                    item.merge(k.equals(Term::Int(at as i128)), &later)
                })
            }
            _ => refuse(format!("{} has no such part", self.type_name()), Remedy::DECLARE),
        }
    }

    pub fn at(&self, k: Term) -> Run<Value> {
        self.part(Part::Element(k))
    }

    /// Returns a copy in which the part at `path` is `new`, if `guard` holds.
    pub fn updated(&self, path: &[Part], guard: Term, new: &Value) -> Run<Value> {
        match (self, path) {
            (_, []) => new.merge(guard, self),
            (Value::Absent, _) => Ok(Value::Absent),
            (Value::Data(shape, tag, fields), [Part::Field(field), rest @ ..]) => {
                let mut fields = fields.to_vec();
                fields[field.index] = self.part(path[0])?.updated(rest, guard, new)?;
                Ok(Value::Data(shape, *tag, fields.into()))
            }
            (_, [Part::Element(at), rest @ ..]) => {
                let (len, base) = self.extent()?;
                Value::list(len, base, |k| {
                    self.at(k)?.updated(rest, and([guard, k.equals(*at)]), new)
                })
            }
            _ => refuse(format!("{} has no such part", self.type_name()), Remedy::DECLARE),
        }
    }

    /// Returns `if condition { self } else { other }`.
    pub fn merge(&self, condition: Term, other: &Value) -> Run<Value> {
        Ok(match (self, other) {
            _ if condition == TRUE => self.clone(),
            _ if condition == !TRUE => other.clone(),
            (Value::Absent, only) | (only, Value::Absent) => only.clone(),
            (Value::Scalar(a, wide), Value::Scalar(b, too)) if a.sort() == b.sort() => {
                Value::Scalar(condition.choose(*a, *b), *wide || *too)
            }
            (Value::Data(shape, a, ours), Value::Data(same, b, theirs)) if shape == same => {
                let fields = ours.iter().zip(theirs.iter()).map(|(a, b)| a.merge(condition, b));
                Value::Data(shape, condition.choose(*a, *b), fields.collect::<Run<_>>()?)
            }
            _ if self == other => self.clone(),
            (Value::Items(_) | Value::List(_), Value::Items(_) | Value::List(_)) => {
                let ((a, ours), (b, theirs)) = (self.extent()?, other.extent()?);
                let base = if ours == ZERO { theirs } else { ours };
                Value::list(condition.choose(a, b), base, |k| {
                    self.at(k)?.merge(condition, &other.at(k)?)
                })?
            }
            (Value::Map(a), Value::Map(b)) => Value::Map(
                Lambda::new(&a.sorts(), |x| a.apply(x)?.merge(condition, &b.apply(x)?))?.into(),
            ),
            _ => return Err(Stop::Impure("values that cannot be merged")),
        })
    }

    /// Returns whether the value gives access to a variable.
    pub fn borrows(&self) -> bool {
        self.has_leaf(|leaf| matches!(leaf, Value::Ref(_) | Value::Closure(_)))
    }

    pub fn has_closure(&self) -> bool {
        self.has_leaf(|leaf| match leaf {
            Value::Ref(place) => place.get().is_ok_and(|value| value.has_closure()),
            _ => matches!(leaf, Value::Closure(_)),
        })
    }

    fn has_leaf(&self, test: fn(&Value) -> bool) -> bool {
        match self {
            Value::Data(_, _, parts) => parts.iter().any(|part| part.has_leaf(test)),
            Value::Items(parts) => parts.iter().any(|part| part.has_leaf(test)),
            Value::List(list) => list.2.body.has_leaf(test),
            _ => test(self),
        }
    }

    /// Returns whether the core may overwrite the value with another. It must not remove a struct
    /// that the harness has put in the place of a list.
    pub fn yields_to(&self, new: &Value) -> bool {
        match (self, new) {
            (Value::Data(_, _, old), Value::Data(_, _, new)) => {
                old.iter().zip(new.iter()).all(|(old, new)| old.yields_to(new))
            }
            (Value::Data(..), list) | (list, Value::Data(..)) => list.type_name() != "List",
            _ => true,
        }
    }

    /// Returns a number that exceeds those of all parameters in the value.
    fn rank(&self) -> usize {
        let of = |lambda: &Lambda| lambda.body.rank() + lambda.parameters.len();
        match self {
            Value::Data(_, _, parts) => parts.iter().map(Value::rank).fold(0, usize::max),
            Value::Items(parts) => parts.iter().map(Value::rank).fold(0, usize::max),
            Value::List(list) => of(&list.2),
            Value::Map(lambda) => of(lambda),
            _ => 0,
        }
    }

    fn substitute(&self, table: &mut FxHashMap<Term, Term>) -> Run<Value> {
        let mut all =
            |parts: &[Value]| parts.iter().map(|x| x.substitute(table)).collect::<Run<Vec<_>>>();
        Ok(match self {
            Value::Absent | Value::Text(_) => self.clone(),
            Value::Scalar(term, wide) => Value::Scalar(term.substitute(table), *wide),
            Value::Data(shape, tag, fields) => {
                let fields = all(fields)?.into();
                Value::Data(shape, tag.substitute(table), fields)
            }
            Value::Items(items) => Value::items(all(items)?),
            Value::List(list) => {
                let (len, base) = (list.0.substitute(table), list.1.substitute(table));
                Value::List((len, base, list.2.substitute(table)?).into())
            }
            Value::Map(lambda) => Value::Map(lambda.substitute(table)?.into()),
            Value::Ref(place) => {
                let path = place.path.iter().map(|part| match part {
                    Part::Element(k) => Part::Element(k.substitute(table)),
                    Part::Field(_) => *part,
                });
                Value::Ref(Place { variable: place.variable.clone(), path: path.collect() })
            }
            _ => return refuse(format!("{} in a list or map", self.type_name()), Remedy::LOOP),
        })
    }

    /// Returns the derived `self == other`.
    pub fn equal(&self, other: &Value) -> Run<Term> {
        self.compare(other, false, false)
    }

    /// Returns the derived `<` if `less`, and else `==`. The equality of an uninterpreted sort need
    /// not be that of the type that it models, so the core must not use it.
    pub fn compare(&self, other: &Value, less: bool, in_core: bool) -> Run<Term> {
        let equal = |a: &Value, b: &Value| a.compare(b, false, in_core);
        Ok(match (self, other) {
            (Value::Ref(a), _) => a.get()?.compare(other, less, in_core)?,
            (_, Value::Ref(b)) => self.compare(&b.get()?, less, in_core)?,
            (Value::Scalar(..), _) if less => self.term("Int")?.below(other.term("Int")?),
            (Value::Scalar(a, _), _) if !in_core || matches!(a.sort(), "Int" | "Bool") => {
                a.equals(other.term(a.sort())?)
            }
            (Value::Data(shape, ..), _) if shape.name == "Iter" => {
                return refuse("a comparison of ranges", Remedy::COMPARE);
            }
            (Value::Data(shape, a, ours), Value::Data(same, b, theirs)) if shape == same => {
                let mut cases = Vec::new();
                for variant in 0..shape.variants.len() {
                    let mut rest = Term::Bool(!less);
                    let is_it = a.equals(Term::Int(variant as i128));
                    for field in shape.fields_of(variant).rev().filter(|_| is_it != !TRUE) {
                        let (x, y) = (&ours[field.index], &theirs[field.index]);
                        // One of the tags is another one, so the fields do not matter.
                        if shape.variants.len() == 1 || ![x, y].contains(&&Value::Absent) {
                            let before = if less { x.compare(y, true, in_core)? } else { !TRUE };
                            rest = or([before, and([equal(x, y)?, rest])]);
                        }
                    }
                    cases.push(is_it.implies(rest));
                }
                or([if less { a.below(*b) } else { !TRUE }, and([a.equals(*b), and(cases)])])
            }
            _ if less => {
                return refuse(format!("the order of {}", self.type_name()), Remedy::COMPARE);
            }
            (Value::Text(a), Value::Text(b)) => Term::Bool(a == b),
            (Value::Items(a), Value::Items(b)) => {
                let pairs = a.iter().zip(b.iter()).map(|(a, b)| equal(a, b));
                and([Term::Bool(a.len() == b.len()), and(pairs.collect::<Run<Vec<_>>>()?)])
            }
            (Value::Items(items), list) | (list, Value::Items(items)) if items.is_empty() => {
                list.extent()?.0.equals(ZERO)
            }
            (Value::Items(_) | Value::List(_), _) => {
                let (len, base) = self.extent()?;
                let (i, same) =
                    scoped(&["Int"], |i| equal(&self.at(i[0] + -base)?, &other.at(i[0] + -base)?));
                let is_inside = and([base.at_most(i[0]), i[0].below(base + len)]);
                and([len.equals(other.extent()?.0), forall(&i, is_inside.implies(same?))])
            }
            (Value::Map(a), Value::Map(b)) => {
                let (x, same) = scoped(&a.sorts(), |x| equal(&a.apply(x)?, &b.apply(x)?));
                forall(&x, same?)
            }
            _ => {
                return refuse(
                    format!("{} == {}", self.type_name(), other.type_name()),
                    Remedy::DECLARE,
                );
            }
        })
    }
}
