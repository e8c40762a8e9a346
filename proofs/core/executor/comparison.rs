//! The formulas for `==` and `<`, as `#[derive(PartialEq, PartialOrd)]` defines them.
//!
//! `items` refuses each other implementation of these traits. References compare their targets.

use super::refusal::Remedy;
use super::syntax::Shape;
use super::term::{BOOL, FALSE, INT, TRUE, Term, ZERO, and, forall, or, scoped};
use super::value::{Run, Value, refuse};

/// The code that compares.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Caller {
    /// The core, or the library on its behalf.
    Core,
    Harness,
}

impl Value {
    /// Returns the formula `self == other` of the harness.
    pub fn equal(&self, other: &Value) -> Run<Term> {
        self.equals(other, Caller::Harness)
    }

    /// Returns the formula `self == other`.
    pub(super) fn equals(&self, other: &Value, caller: Caller) -> Run<Term> {
        match (self, other) {
            (Value::Ref(place), _) => place.get()?.equals(other, caller),
            (_, Value::Ref(place)) => self.equals(&place.get()?, caller),

            _ if caller == Caller::Core && self.is_opaque() => refuse_model(),
            (Value::Scalar { term, .. }, _) => Ok(term.equals(other.term_of_sort(term.sort())?)),
            (Value::Text(left), Value::Text(right)) => Ok(Term::Bool(left == right)),

            (Value::Data { shape, .. }, _) if shape.name == "Iter" => refuse_ranges(),
            _ if let Some(operands) = Operands::of(self, other) => operands.are_equal(caller),

            (Value::Items(left), Value::Items(right)) => {
                let pairs = left.iter().zip(right.iter());
                let equations = pairs.map(|(left, right)| left.equals(right, caller));
                let equations: Vec<Term> = equations.collect::<Run<_>>()?;
                Ok(and([Term::Bool(left.len() == right.len()), and(equations)]))
            }
            (Value::Items(items), list) | (list, Value::Items(items)) if items.is_empty() => {
                Ok(list.length()?.equals(ZERO))
            }
            (Value::Items(_) | Value::List(_), _) => self.equals_list(other, caller),

            (Value::Map(left), Value::Map(right)) => {
                let (keys, is_equal) = scoped(&left.sorts(), |keys| {
                    left.apply(keys)?.equals(&right.apply(keys)?, caller)
                });
                Ok(forall(&keys, is_equal?))
            }
            _ => refuse(format!("{} == {}", self.type_name(), other.type_name()), Remedy::DECLARE),
        }
    }

    /// Returns the formula that two lists have the same length, and equal elements up to there.
    fn equals_list(&self, other: &Value, caller: Caller) -> Run<Term> {
        let len = self.length()?;
        let base = self.base()?;
        let (keys, is_equal) = scoped(&[INT], |keys| {
            let k = keys[0] - base;
            self.at(k)?.equals(&other.at(k)?, caller)
        });

        let is_inside = and([base.at_most(keys[0]), keys[0].below(base + len)]);
        Ok(and([len.equals(other.length()?), forall(&keys, is_inside.implies(is_equal?))]))
    }

    /// Returns the formula `self < other`.
    pub(super) fn is_less(&self, other: &Value, caller: Caller) -> Run<Term> {
        match (self, other) {
            (Value::Ref(place), _) => place.get()?.is_less(other, caller),
            (_, Value::Ref(place)) => self.is_less(&place.get()?, caller),
            _ if self.is_opaque() => refuse_model(),
            (Value::Scalar { .. }, _) => Ok(self.integer()?.below(other.integer()?)),
            (Value::Data { shape, .. }, _) if shape.name == "Iter" => refuse_ranges(),
            _ if let Some(operands) = Operands::of(self, other) => operands.are_ascending(caller),
            _ => refuse(format!("the order of {}", self.type_name()), Remedy::COMPARE),
        }
    }

    /// Returns whether this is an element of an uninterpreted sort.
    fn is_opaque(&self) -> bool {
        matches!(self, Value::Scalar { term, .. } if !matches!(term.sort(), INT | BOOL))
    }
}

/// Refuses to compare models. The equality of an uninterpreted sort need not be that of the type
/// that it stands for.
fn refuse_model() -> Run<Term> {
    refuse("a comparison of a whole configuration or payload", Remedy::MODEL)
}

/// Refuses to compare ranges. The library keeps only their items, so `3..3` would equal `4..4`.
fn refuse_ranges() -> Run<Term> {
    refuse("a comparison of ranges", Remedy::COMPARE)
}

/// Two values of the same struct, tuple or enum.
struct Operands<'a> {
    shape: &'static Shape,
    left_tag: Term,
    right_tag: Term,
    left_fields: &'a [Value],
    right_fields: &'a [Value],
}

impl<'a> Operands<'a> {
    fn of(left: &'a Value, right: &'a Value) -> Option<Operands<'a>> {
        let Value::Data { shape, tag: left_tag, fields: left_fields } = left else { return None };
        let Value::Data { shape: other, tag: right_tag, fields: right_fields } = right else {
            return None;
        };
        if shape != other {
            return None;
        }
        Some(Operands {
            shape,
            left_tag: *left_tag,
            right_tag: *right_tag,
            left_fields,
            right_fields,
        })
    }

    /// Returns the derived `==`: the variants are the same, and all of their fields are equal.
    fn are_equal(&self, caller: Caller) -> Run<Term> {
        self.in_same_variant(TRUE, |left, right, later_are_equal| {
            Ok(and([left.equals(right, caller)?, later_are_equal]))
        })
    }

    /// Returns the derived `<`: the earlier variant is less, and else the first field that differs
    /// decides.
    fn are_ascending(&self, caller: Caller) -> Run<Term> {
        let by_fields = self.in_same_variant(FALSE, |left, right, later_are_less| {
            let is_less = left.is_less(right, caller)?;
            let is_equal = left.equals(right, caller)?;
            Ok(or([is_less, and([is_equal, later_are_less])]))
        })?;
        Ok(or([self.left_tag.below(self.right_tag), by_fields]))
    }

    /// Returns the formula that both values have the same variant, and that its fields are in a
    /// relation. `prepend` gets one field of both, and the relation of the fields after it.
    fn in_same_variant(
        &self,
        without_fields: Term,
        prepend: impl Fn(&Value, &Value, Term) -> Run<Term>,
    ) -> Run<Term> {
        let mut cases = Vec::new();
        for variant in 0..self.shape.variants.len() {
            let is_variant = self.left_tag.equals(variant.into());
            if is_variant == FALSE {
                continue;
            }

            let mut relation = without_fields;
            for field in self.shape.fields_of(variant).rev() {
                let left = &self.left_fields[field.index];
                let right = &self.right_fields[field.index];
                // A value that lacks the field has another variant, so the tags decide.
                let is_absent = *left == Value::Absent || *right == Value::Absent;
                if self.shape.variants.len() == 1 || !is_absent {
                    relation = prepend(left, right, relation)?;
                }
            }
            cases.push(is_variant.implies(relation));
        }
        Ok(and([self.left_tag.equals(self.right_tag), and(cases)]))
    }
}
