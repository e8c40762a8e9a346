//! Symbolic values, and the places that hold them.
//!
//! Values are immutable. `&T` and `Box<T>` are the value itself, and `&mut T` is a path to a place.
//! This is right for code that the borrow checker accepts, and that has neither `unsafe` nor cells:
//! a value does not change while a `&` to it is in use, so a copy reads the same.

use super::refusal::{Refusal, Remedy};
use super::syntax::{At, Closure, Field, Function, ItemPath, Shape, Width};
use super::term::{BOOL, INT, Name, Term, ZERO, and};
use std::cell::{Cell, RefCell};
use std::rc::Rc;

/// The name of the type of a [`Value::Pending`].
pub(super) const UNDECLARED: Name = "a value of an undeclared type";

/// Why an evaluation has no value.
#[derive(Debug)]
pub enum Stop {
    /// The executor does not know the meaning of the code. The proof fails.
    Refused(Box<Refusal>),
    /// The paths of the computation cannot be merged into one value.
    Impure(&'static str),
    /// The path has no more goals.
    End,
    /// A `return` unwinds to its function or closure.
    Return(Value),
    /// A `continue` unwinds to its loop.
    Continue,
    /// A `break` unwinds to its loop.
    Break,
}

/// The result of an evaluation.
pub type Run<T> = Result<T, Stop>;

/// Refuses the code that runs.
pub(super) fn refuse<T>(what: impl Into<String>, remedy: Remedy) -> Run<T> {
    refuse_at(None, what, remedy)
}

/// Refuses a declaration, or else the code that runs.
pub(super) fn refuse_at<T>(at: Option<At>, what: impl Into<String>, remedy: Remedy) -> Run<T> {
    Err(Stop::Refused(Refusal::new(at, what, remedy).into()))
}

/// Attributes a refusal to a declaration, unless it already has a cause.
pub(super) fn due_to(at: Option<At>, mut result: Run<Value>) -> Run<Value> {
    if let Err(Stop::Refused(refusal)) = &mut result {
        refusal.at = refusal.at.or(at);
    }
    result
}

/// A value of Rust whose numbers, variants and lengths are terms.
///
/// `==` compares the form of two values. [`Value::equal`] returns the formula that they are equal.
#[derive(Clone, PartialEq, Debug)]
pub enum Value {
    /// What no run can read: a field of another variant, or an element outside of a list.
    Absent,
    /// An integer, a bool, or an element of an uninterpreted sort.
    Scalar {
        /// The value.
        term: Term,
        /// What is known about its type.
        width: Width,
    },
    /// A string literal.
    Text(Name),
    /// A struct, tuple or enum.
    Data {
        /// The type.
        shape: &'static Shape,
        /// The number of the variant.
        tag: Term,
        /// The fields of all variants, because the tag may be symbolic.
        fields: Rc<[Value]>,
    },
    /// A list of constant length.
    Items(Rc<Vec<Value>>),
    /// A list of any length.
    List(Rc<SymbolicList>),
    /// A total function, which only the harness has.
    Map(Rc<Lambda>),
    /// A `&mut`.
    Ref(Place),
    /// A closure.
    Closure(Rc<Captured>),
    /// A function or constructor.
    Item {
        /// Its name.
        path: ItemPath,
        /// The function that names it. This decides which items are visible.
        user: &'static Function,
    },
    /// A call that Rust selects by the type of its result. It waits for a declared type.
    Pending {
        /// `default`, `from` or `from_iter`.
        function: Name,
        /// The arguments of the call.
        arguments: Rc<[Value]>,
    },
}

/// A list whose element k is `element(base + k)`, for each k below `len`.
#[derive(PartialEq, Debug)]
pub struct SymbolicList {
    pub(super) len: Term,
    /// An offset that keeps arithmetic out of quantified formulas.
    pub(super) base: Term,
    pub(super) element: Lambda,
}

/// A function from terms to a value.
#[derive(Clone, PartialEq, Debug)]
pub struct Lambda {
    pub(super) parameters: Vec<Term>,
    pub(super) body: Value,
}

/// A closure with the variables that it has captured.
#[derive(PartialEq, Debug)]
pub struct Captured {
    pub(super) code: &'static Closure,
    /// The function in which the closure is written.
    pub(super) function: &'static Function,
    pub(super) variables: Vec<Binding>,
    /// When the closure was created or last called.
    pub(super) used: Cell<Moment>,
}

/// A point in the order in which the executor does things.
#[derive(Clone, Copy, PartialEq, PartialOrd, Debug)]
pub(super) struct Moment(u64);

impl Moment {
    /// The moment before all code runs.
    const START: Moment = Moment(0);

    /// Returns a later moment than each earlier call.
    pub(super) fn now() -> Moment {
        thread_local!(static CLOCK: Cell<u64> = const { Cell::new(0) });
        CLOCK.set(CLOCK.get() + 1);
        Moment(CLOCK.get())
    }
}

/// The storage of a variable or temporary.
#[derive(Debug)]
pub(super) struct Variable {
    pub created: Moment,
    pub written: Cell<Moment>,
    /// Whether it is the copy that a `move` closure has.
    pub is_read_only: bool,
    /// Whether it belongs to the core, and no declared type rules out that it holds a `&`.
    pub may_share: Cell<bool>,
    pub value: RefCell<Value>,
}

impl PartialEq for Variable {
    fn eq(&self, other: &Variable) -> bool {
        std::ptr::eq(self, other)
    }
}

impl Variable {
    fn new(value: Value) -> Variable {
        Variable {
            created: Moment::now(),
            written: Cell::new(Moment::START),
            is_read_only: false,
            may_share: Cell::new(false),
            value: RefCell::new(value),
        }
    }

    /// Returns a static. It is older than each computation, however late its first use is.
    pub(super) fn new_static(value: Value) -> Rc<Variable> {
        Rc::new(Variable { created: Moment::START, ..Variable::new(value) })
    }

    /// Returns a copy for a `move` closure.
    pub(super) fn read_only_copy(&self) -> Rc<Variable> {
        Rc::new(Variable { is_read_only: true, ..Variable::new(self.get()) })
    }

    pub(super) fn is_static(&self) -> bool {
        self.created == Moment::START
    }

    /// Returns the current value.
    pub(super) fn get(&self) -> Value {
        self.value.borrow().clone()
    }
}

/// A variable with its name.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Binding {
    pub name: Name,
    pub variable: Rc<Variable>,
}

/// A variable, or a part of one at any depth.
#[derive(Clone, PartialEq, Debug)]
pub struct Place {
    pub(super) variable: Rc<Variable>,
    pub(super) path: Vec<Part>,
}

/// One step from a value to a part of it.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Part {
    Field(&'static Field),
    Element(Term),
}

impl Place {
    /// Returns a new variable with this value.
    pub fn new(value: Value) -> Place {
        Place::whole(Rc::new(Variable::new(value)))
    }

    /// Returns the place of a whole variable.
    pub(super) fn whole(variable: Rc<Variable>) -> Place {
        Place { variable, path: Vec::new() }
    }

    /// Returns a part of this place.
    pub(super) fn to(mut self, part: Part) -> Place {
        self.path.push(part);
        self
    }

    /// Returns the current value.
    pub fn get(&self) -> Run<Value> {
        self.path.iter().try_fold(self.variable.get(), |value, part| value.part(*part))
    }

    /// Returns the value for `*`. Rust may have coerced a `&mut &mut T` to a `&mut T`, so the
    /// executor could not tell which of two references the `*` follows.
    pub(super) fn target(&self) -> Run<Value> {
        let value = self.get()?;
        if matches!(value, Value::Ref(_)) {
            return refuse("a `&mut` to a `&mut`", Remedy::BORROW);
        }
        Ok(value)
    }

    /// Returns the place behind all references in this one, as Rust's auto-dereferencing does.
    pub(super) fn through(self) -> Run<Place> {
        if let Value::Ref(next) = self.get()? { next.through() } else { Ok(self) }
    }
}

impl From<Term> for Value {
    /// Returns a scalar. An integer counts as wide.
    fn from(term: Term) -> Value {
        let width = if term.sort() == INT { Width::Wide } else { Width::Unknown };
        Value::Scalar { term, width }
    }
}

impl Value {
    /// Returns an integer that may have fewer than 64 bits.
    pub fn narrow(term: Term) -> Value {
        Value::Scalar { term, width: Width::Unknown }
    }

    /// Returns a tuple.
    pub fn tuple(fields: Vec<Value>) -> Value {
        Value::Data { shape: Shape::tuple(fields.len()), tag: ZERO, fields: fields.into() }
    }

    /// Returns `()`.
    pub fn unit() -> Value {
        thread_local!(static UNIT: Value = Value::tuple(Vec::new()));
        UNIT.with(Value::clone)
    }

    /// Returns a list of constant length.
    pub fn items(items: Vec<Value>) -> Value {
        Value::Items(items.into())
    }

    /// Returns the list whose element k is `element(k)`.
    pub fn list(len: Term, base: Term, mut element: impl FnMut(Term) -> Run<Value>) -> Run<Value> {
        if let Term::Int(len) = len
            && base == ZERO
        {
            return (0..len).map(|k| element(Term::Int(k))).collect::<Run<_>>().map(Value::items);
        }
        let element = Lambda::new(&[INT], |keys| element(keys[0] - base))?;
        Ok(Value::List(SymbolicList { len, base, element }.into()))
    }

    pub(super) fn is_list(&self) -> bool {
        matches!(self, Value::Items(_) | Value::List(_))
    }

    /// Returns the length of a list.
    pub fn length(&self) -> Run<Term> {
        match self {
            Value::Items(items) => Ok(items.len().into()),
            Value::List(list) => Ok(list.len),
            _ => self.refuse_as("a list"),
        }
    }

    /// Returns the base of a list.
    pub(super) fn base(&self) -> Run<Term> {
        match self {
            Value::Items(_) => Ok(ZERO),
            Value::List(list) => Ok(list.base),
            _ => self.refuse_as("a list"),
        }
    }

    /// Returns the value behind all references.
    pub(super) fn load(self) -> Run<Value> {
        if let Value::Ref(place) = self { place.get()?.load() } else { Ok(self) }
    }

    /// Returns the term of an integer.
    pub(super) fn integer(&self) -> Run<Term> {
        self.term_of_sort(INT)
    }

    /// Returns the term of a bool.
    pub(super) fn formula(&self) -> Run<Term> {
        self.term_of_sort(BOOL)
    }

    /// Returns the term of a scalar of this sort.
    pub(super) fn term_of_sort(&self, sort: Name) -> Run<Term> {
        match self {
            Value::Scalar { term, .. } if term.sort() == sort => Ok(*term),
            Value::Ref(place) => place.get()?.term_of_sort(sort),
            // Rust's `!` also inverts the bits of an integer.
            Value::Scalar { .. } if sort == BOOL => refuse("this operator", Remedy::OPERATOR),
            _ => self.refuse_as(&format!("a scalar {sort}")),
        }
    }

    /// Returns the term of a scalar of any sort.
    pub(super) fn any_term(&self) -> Run<Term> {
        match self {
            Value::Scalar { term, .. } => Ok(*term),
            Value::Ref(place) => place.get()?.any_term(),
            _ => self.refuse_as("a scalar "),
        }
    }

    /// Refuses a value of an unexpected kind.
    fn refuse_as<T>(&self, expected: &str) -> Run<T> {
        refuse(format!("expected {expected}, found {}", self.type_name()), Remedy::DECLARE)
    }

    /// Returns the owner of the value's methods, or a description if it has none of its own.
    pub(super) fn type_name(&self) -> Name {
        match self {
            Value::Scalar { term, .. } => term.sort(),
            Value::Data { shape, .. } => shape.name,
            Value::Items(_) | Value::List(_) => "List",
            Value::Absent => "an absent value",
            Value::Pending { .. } => UNDECLARED,
            Value::Text(_) => "a string",
            Value::Ref(_) => "a reference",
            Value::Map(_) | Value::Closure(_) | Value::Item { .. } => "a function",
        }
    }

    /// Returns a field or an element. The caller must know that the variant or position exists.
    pub(super) fn part(&self, part: Part) -> Run<Value> {
        match (self, part) {
            (Value::Absent, _) => Ok(Value::Absent),
            (Value::Data { shape, fields, .. }, Part::Field(field)) if shape.has(field) => {
                Ok(fields[field.index].clone())
            }

            (Value::List(list), Part::Element(k)) => list.element.apply(&[k + list.base]),
            (Value::Items(items), Part::Element(Term::Int(k))) => {
                let item = usize::try_from(k).ok().and_then(|k| items.get(k));
                Ok(item.cloned().unwrap_or(Value::Absent))
            }
            // A symbolic position selects among all items.
            (Value::Items(items), Part::Element(k)) => {
                let mut selected = Value::Absent;
                for (position, item) in items.iter().enumerate().rev() {
                    selected = item.merge(k.equals(position.into()), &selected)?;
                }
                Ok(selected)
            }
            _ => refuse(format!("{} has no such part", self.type_name()), Remedy::DECLARE),
        }
    }

    /// Returns element k of a list.
    pub fn at(&self, k: Term) -> Run<Value> {
        self.part(Part::Element(k))
    }

    /// Returns a copy in which the part at `path` is `new`, if `guard` holds.
    pub(super) fn updated(&self, path: &[Part], guard: Term, new: &Value) -> Run<Value> {
        match (self, path) {
            (_, []) => new.merge(guard, self),
            (Value::Absent, _) => Ok(Value::Absent),
            (Value::Data { shape, tag, fields }, [Part::Field(field), rest @ ..]) => {
                let mut fields = fields.to_vec();
                fields[field.index] = self.part(Part::Field(field))?.updated(rest, guard, new)?;
                Ok(Value::Data { shape, tag: *tag, fields: fields.into() })
            }
            // The position may be symbolic, so each element changes if it is the one.
            (_, [Part::Element(at), rest @ ..]) => Value::list(self.length()?, self.base()?, |k| {
                self.at(k)?.updated(rest, and([guard, k.equals(*at)]), new)
            }),
            _ => refuse(format!("{} has no such part", self.type_name()), Remedy::DECLARE),
        }
    }

    /// Returns whether the value gives access to a variable.
    pub(super) fn borrows(&self) -> bool {
        self.has_leaf(|leaf| matches!(leaf, Value::Ref(_) | Value::Closure(_)))
    }

    /// Returns whether the value contains a closure, or refers to one.
    pub(super) fn has_closure(&self) -> bool {
        self.has_leaf(|leaf| match leaf {
            Value::Ref(place) => place.get().is_ok_and(|value| value.has_closure()),
            _ => matches!(leaf, Value::Closure(_)),
        })
    }

    /// Returns whether a test holds for some part that has no fields or elements itself.
    fn has_leaf(&self, test: fn(&Value) -> bool) -> bool {
        match self {
            Value::Data { fields, .. } => fields.iter().any(|field| field.has_leaf(test)),
            Value::Items(items) => items.iter().any(|item| item.has_leaf(test)),
            Value::List(list) => list.element.body.has_leaf(test),
            _ => test(self),
        }
    }
}
