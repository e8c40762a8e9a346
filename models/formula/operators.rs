//! The built-in operators that evaluate all of their operands: their types, and their values.

use crate::datum::Datum;
use crate::limits::{MAX_OPERATIONS, MAX_VALUE_SIZE};
use crate::prefixes::{CommonPrefixes, Prefix};
use crate::types::Type;
use quorate_core::{Configuration, ServerSet};

/// The type of an operand or a result. `T` is the same type throughout a signature.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Shape {
    Bool,
    Int,
    Server,
    Role,
    Payload,
    T,
    Set(&'static Shape),
    Sequence(&'static Shape),
}

impl Shape {
    /// Returns the type of this shape for a `T`.
    pub(crate) fn with(self, t: &Type) -> Type {
        match self {
            Shape::Bool => Type::Bool,
            Shape::Int => Type::Int,
            Shape::Server => Type::Server,
            Shape::Role => Type::Role,
            Shape::Payload => Type::Payload,
            Shape::T => t.clone(),
            Shape::Set(element) => element.with(t).set(),
            Shape::Sequence(item) => item.with(t).sequence(),
        }
    }

    /// Returns what `T` is if a type has this shape, given what is known about `T`.
    pub(crate) fn fit(self, of: &Type, t: &Type) -> Option<Type> {
        match self {
            Shape::T => t.join(of),
            Shape::Set(element) => element.fit(of.element()?, t),
            Shape::Sequence(item) => item.fit(of.item()?, t),
            _ => self.with(t).join(of).map(|_| t.clone()),
        }
    }
}

/// A value, or the reason why there is none.
pub(crate) type Outcome<'a> = Result<Datum<'a>, String>;

/// Computes the value of an operator from its operands.
pub(crate) type Function = for<'a> fn(&[Datum<'a>], &mut Meter) -> Outcome<'a>;

/// A built-in operator.
pub(crate) struct Operator {
    pub(crate) name: &'static str,
    pub(crate) operands: &'static [Shape],
    pub(crate) result: Shape,
    pub(crate) function: Function,
}

const fn row(
    name: &'static str,
    operands: &'static [Shape],
    result: Shape,
    function: Function,
) -> Operator {
    Operator { name, operands, result, function }
}

const BOOL: Shape = Shape::Bool;
const INT: Shape = Shape::Int;
const T: Shape = Shape::T;
const SET: Shape = Shape::Set(&T);
const SEQ: Shape = Shape::Sequence(&T);
const INTS: Shape = Shape::Set(&INT);
const SERVERS: Shape = Shape::Set(&Shape::Server);

pub(crate) const OPERATORS: &[Operator] = &[
    row("<=>", &[BOOL, BOOL], BOOL, equal),
    row("=", &[T, T], BOOL, equal),
    row("#", &[T, T], BOOL, |x, meter| equal(x, meter).map(negated)),
    row("<", &[INT, INT], BOOL, |x, _| Ok(Datum::truth(x[0] < x[1]))),
    row(">", &[INT, INT], BOOL, |x, _| Ok(Datum::truth(x[0] > x[1]))),
    row("<=", &[INT, INT], BOOL, |x, _| Ok(Datum::truth(x[0] <= x[1]))),
    row(">=", &[INT, INT], BOOL, |x, _| Ok(Datum::truth(x[0] >= x[1]))),
    row("+", &[INT, INT], INT, |x, _| checked(x[0].scalar().checked_add(x[1].scalar()))),
    row("-", &[INT, INT], INT, |x, _| checked(x[0].scalar().checked_sub(x[1].scalar()))),
    row("-", &[INT], INT, |x, _| checked(x[0].scalar().checked_neg())),
    row("*", &[INT, INT], INT, |x, _| checked(x[0].scalar().checked_mul(x[1].scalar()))),
    row(r"\div", &[INT, INT], INT, |x, _| divided(x, i64::div_euclid)),
    row("%", &[INT, INT], INT, |x, _| divided(x, i64::rem_euclid)),
    row("..", &[INT, INT], INTS, range),
    row(r"\in", &[T, SET], BOOL, member),
    row(r"\notin", &[T, SET], BOOL, |x, meter| member(x, meter).map(negated)),
    row(r"\subseteq", &[SET, SET], BOOL, |x, meter| {
        Ok(Datum::truth(selected(x, false, meter)?.len() == 0))
    }),
    row(r"\cup", &[SET, SET], SET, |x, meter| meter.set(flattened(x))),
    row(r"\cap", &[SET, SET], SET, |x, meter| selected(x, true, meter)),
    row(r"\", &[SET, SET], SET, |x, meter| selected(x, false, meter)),
    row("SUBSET", &[SET], Shape::Set(&SET), subsets),
    row("UNION", &[Shape::Set(&SET)], SET, union),
    row("Cardinality", &[SET], INT, length),
    row("Min", &[INTS], INT, |x, _| end(&x[0], false, "set")),
    row("Max", &[INTS], INT, |x, _| end(&x[0], true, "set")),
    row("Len", &[SEQ], INT, length),
    row("Head", &[SEQ], T, |x, _| end(&x[0], false, "sequence")),
    row("Last", &[SEQ], T, |x, _| end(&x[0], true, "sequence")),
    row("Tail", &[SEQ], SEQ, |x, meter| {
        end(&x[0], false, "sequence")?;
        slice(&x[0], 1, x[0].len() - 1, meter)
    }),
    row("Append", &[SEQ, T], SEQ, |x, meter| {
        meter.list(x[0].parts().chain([x[1].clone()]).collect())
    }),
    row(r"\o", &[SEQ, SEQ], SEQ, |x, meter| meter.list(flattened(x))),
    row("SubSeq", &[SEQ, INT, INT], SEQ, subsequence),
    row("IsPrefix", &[SEQ, SEQ], BOOL, is_prefix),
    row("Range", &[SEQ], SET, |x, meter| meter.set(flattened(x))),
    row("VotersOf", &[Shape::Payload], SERVERS, |x, _| servers(&x[0], Configuration::voters)),
    row("OutgoingOf", &[Shape::Payload], SERVERS, |x, _| servers(&x[0], Configuration::outgoing)),
    row("OtherRole", &[INT], Shape::Role, other_role),
];

/// Counts the work of an evaluation. The count depends on the sizes of values and never on their
/// order, so it is the same for all names of the servers.
#[derive(Default)]
pub(crate) struct Meter {
    operations: usize,
    /// Its work is not counted, because the order of the servers decides which of two equal logs a
    /// set keeps. The size of the state bounds that work: one pass for each pair of logs.
    prefixes: CommonPrefixes,
}

impl Meter {
    /// Counts from zero again.
    pub(crate) const fn reset(&mut self) {
        self.operations = 0;
    }

    #[inline]
    pub(crate) fn spend(&mut self, operations: usize) -> Result<(), String> {
        self.operations = self.operations.saturating_add(operations);
        if self.operations <= MAX_OPERATIONS { Ok(()) } else { Err(too_long()) }
    }

    fn admit(&mut self, size: usize) -> Result<(), String> {
        if size <= MAX_VALUE_SIZE { self.spend(size) } else { Err(too_large()) }
    }

    pub(crate) fn list<'a>(&mut self, parts: Vec<Datum<'a>>) -> Outcome<'a> {
        self.admit(Datum::size_of(&parts)).map(|()| Datum::list(parts))
    }

    pub(crate) fn set<'a>(&mut self, elements: Vec<Datum<'a>>) -> Outcome<'a> {
        self.admit(Datum::size_of(&elements)).map(|()| Datum::set(elements))
    }
}

#[cold]
fn too_long() -> String {
    format!("the evaluation takes more than {MAX_OPERATIONS} operations; quantify over less")
}

fn too_large() -> String {
    format!("this value has more than {MAX_VALUE_SIZE} parts; use a smaller one")
}

fn negated(truth: Datum<'_>) -> Datum<'_> {
    Datum::truth(truth.scalar() == 0)
}

pub(crate) fn equal<'a>(x: &[Datum<'a>], meter: &mut Meter) -> Outcome<'a> {
    if let (Some(left), Some(right)) = (Prefix::of(&x[0]), Prefix::of(&x[1])) {
        let is_equal = x[0].len() == x[1].len() && meter.prefixes.is_prefix(&left, &right);
        return Ok(Datum::truth(is_equal));
    }
    meter.spend(x[0].size().min(x[1].size())).map(|()| Datum::truth(x[0] == x[1]))
}

/// A role that no server has. It is negative, because the roles of servers count from 0.
fn other_role<'a>(x: &[Datum<'a>], _: &mut Meter) -> Outcome<'a> {
    match x[0].scalar() {
        number @ 1.. => Ok(Datum::Scalar(-number)),
        number => Err(format!("there is no OtherRole({number}); count from 1")),
    }
}

fn checked<'a>(number: Option<i64>) -> Outcome<'a> {
    number
        .map(Datum::Scalar)
        .ok_or_else(|| "the result exceeds 64 bits; use smaller numbers".into())
}

fn divided<'a>(x: &[Datum<'a>], divide: fn(i64, i64) -> i64) -> Outcome<'a> {
    match x[1].scalar() {
        divisor @ 1.. => Ok(Datum::Scalar(divide(x[0].scalar(), divisor))),
        divisor => Err(format!("the divisor is {divisor}; test first that it is positive")),
    }
}

fn range<'a>(x: &[Datum<'a>], _: &mut Meter) -> Outcome<'a> {
    let (first, last) = (x[0].scalar(), x[1].scalar());
    match usize::try_from((i128::from(last) - i128::from(first) + 1).max(0)) {
        Ok(length @ ..=MAX_VALUE_SIZE) => Ok(Datum::Range { first, length }),
        _ => Err(too_large()),
    }
}

fn member<'a>(x: &[Datum<'a>], meter: &mut Meter) -> Outcome<'a> {
    meter.spend(x[0].size()).map(|()| Datum::truth(x[1].find(&x[0]).is_some()))
}

/// Returns the elements of the first set that are in the second one, or those that are not.
fn selected<'a>(x: &[Datum<'a>], is_in: bool, meter: &mut Meter) -> Outcome<'a> {
    meter.spend(x[0].size())?;
    meter.list(x[0].parts().filter(|element| x[1].find(element).is_some() == is_in).collect())
}

fn flattened<'a>(lists: &[Datum<'a>]) -> Vec<Datum<'a>> {
    lists.iter().flat_map(Datum::parts).collect()
}

pub(crate) fn union<'a>(x: &[Datum<'a>], meter: &mut Meter) -> Outcome<'a> {
    meter.spend(x[0].len())?;
    meter.set(flattened(&flattened(x)))
}

fn subsets<'a>(x: &[Datum<'a>], meter: &mut Meter) -> Outcome<'a> {
    let mut subsets = vec![Vec::new()];
    for element in x[0].parts() {
        if subsets.len() * x[0].len() > MAX_VALUE_SIZE {
            return Err(too_large());
        }
        meter.spend(subsets.len() * x[0].len())?;
        let smaller = subsets.len();
        subsets.extend_from_within(..);
        subsets[smaller..].iter_mut().for_each(|subset| subset.push(element.clone()));
    }
    meter.set(subsets.into_iter().map(Datum::list).collect())
}

fn length<'a>(x: &[Datum<'a>], _: &mut Meter) -> Outcome<'a> {
    Ok(Datum::number(x[0].len() as u64))
}

fn end<'a>(list: &Datum<'a>, is_last: bool, kind: &str) -> Outcome<'a> {
    match list.len() {
        0 => Err(format!("the {kind} is empty; test for that first, with IF or `=>`")),
        length => Ok(list.part(if is_last { length - 1 } else { 0 })),
    }
}

fn slice<'a>(sequence: &Datum<'a>, skip: usize, length: usize, meter: &mut Meter) -> Outcome<'a> {
    match *sequence {
        Datum::Entries { prefix, rest, skipped, .. } => {
            Ok(Datum::Entries { prefix, rest, skipped: skipped + skip, length })
        }
        _ => meter.list((skip..skip + length).map(|offset| sequence.part(offset)).collect()),
    }
}

/// Returns the offset of an index in a sequence.
fn offset(sequence: &Datum<'_>, index: &Datum<'_>) -> Result<usize, String> {
    let (index, length) = (index.scalar(), sequence.len());
    match usize::try_from(index) {
        Ok(index) if (1..=length).contains(&index) => Ok(index - 1),
        _ => Err(format!(
            "index {index} is outside a sequence of length {length}; test for that first, as in \
             `n \\in DOMAIN log[i] => ...`"
        )),
    }
}

fn subsequence<'a>(x: &[Datum<'a>], meter: &mut Meter) -> Outcome<'a> {
    if x[1] > x[2] {
        return slice(&x[0], 0, 0, meter);
    }
    let (first, last) = (offset(&x[0], &x[1])?, offset(&x[0], &x[2])?);
    slice(&x[0], first, last - first + 1, meter)
}

fn is_prefix<'a>(x: &[Datum<'a>], meter: &mut Meter) -> Outcome<'a> {
    if let (Some(start), Some(whole)) = (Prefix::of(&x[0]), Prefix::of(&x[1])) {
        return Ok(Datum::truth(meter.prefixes.is_prefix(&start, &whole)));
    }
    meter.spend(x[0].size().min(x[1].size()))?;
    let length = x[0].len();
    Ok(Datum::truth(length <= x[1].len() && x[0].parts().eq(x[1].parts().take(length))))
}

fn servers<'a>(payload: &Datum<'a>, select: fn(&Configuration) -> ServerSet) -> Outcome<'a> {
    let Datum::Payload(payload) = payload else { unreachable!("the type is a payload") };
    let selected = payload.membership().map(|membership| select(&membership.configuration));
    Ok(Datum::servers(selected.unwrap_or_default()))
}

/// `sequence[index]`.
pub(crate) fn item<'a>(x: &[Datum<'a>], _: &mut Meter) -> Outcome<'a> {
    Ok(x[0].part(offset(&x[0], &x[1])?))
}

/// `function[argument]`.
pub(crate) fn result<'a>(x: &[Datum<'a>], meter: &mut Meter) -> Outcome<'a> {
    meter.spend(x[1].size())?;
    let found = x[0].part(0).find(&x[1]).map(|offset| x[0].part(1).part(offset));
    found.ok_or_else(|| "the argument is outside the domain; test for that first".into())
}

/// `DOMAIN sequence`.
pub(crate) fn indices<'a>(x: &[Datum<'a>], _: &mut Meter) -> Outcome<'a> {
    Ok(Datum::up_to(x[0].len()))
}

/// `number \in Nat`.
pub(crate) fn is_natural<'a>(x: &[Datum<'a>], _: &mut Meter) -> Outcome<'a> {
    Ok(Datum::truth(x[0].scalar() >= 0))
}

/// `number \in Int`, which the type of the operand ensures.
pub(crate) fn is_integer<'a>(_: &[Datum<'a>], _: &mut Meter) -> Outcome<'a> {
    Ok(Datum::truth(true))
}
