//! The meaning of expressions, as values and as places. `control` has those that branch or jump.
//!
//! Rust evaluates operands from left to right, except in an assignment. A move is a copy here,
//! because rustc has checked that nothing reads the source again.

use super::comparison::Caller;
use super::machine::Machine;
use super::refusal::Remedy;
use super::syntax::{Code, Comparison, Field, ItemPath, Kind, NO_VARIANT, Shape, Type};
use super::term::{Name, Term};
use super::value::{Part, Place, Run, Value, refuse, refuse_at};

impl Machine<'_> {
    /// Returns the value of an expression on this path, and performs its effects.
    pub(super) fn evaluate(&mut self, code: Code) -> Run<Value> {
        self.arrive(code);
        Ok(match &code.kind {
            Kind::Scalar { term, width } => Value::Scalar { term: *term, width: *width },
            Kind::Text(text) => Value::Text(text),
            // A variable shadows an item.
            Kind::Path { path, .. } => match self.variable(*path)? {
                Some(variable) => variable.get(),
                None => self.item(*path)?,
            },

            // Rust dereferences the base of a field or an index automatically.
            Kind::Field { base, name } => {
                let base = self.evaluate(base)?.load()?;
                self.field(base, NO_VARIANT, name)?
            }
            Kind::Index { list, index } => {
                let list = self.evaluate(list)?.load()?;
                list.at(self.evaluate(index)?.integer()?)?
            }

            // A `&` or a box is the value itself.
            Kind::Deref(inner) => match self.evaluate(inner)? {
                Value::Ref(place) => place.target()?,
                value => value,
            },
            Kind::Borrow(inner) => self.evaluate(inner)?.load()?,
            Kind::BorrowMut(inner) => {
                let place = self.place(inner)?;
                self.lend(place)?
            }

            Kind::Tuple(fields) => Value::tuple(self.evaluate_all(fields)?),
            Kind::Array(items) => Value::items(self.evaluate_all(items)?),
            Kind::Struct { path, fields, rest } => self.struct_literal(*path, fields, *rest)?,
            Kind::Closure(closure) => self.capture(closure),

            Kind::Call { callee, arguments } => self.call_expression(code, callee, arguments)?,
            Kind::Method { receiver, name, arguments } => {
                self.call_method(code, receiver, name, arguments)?
            }
            Kind::Library { name, arguments } => {
                let arguments = self.evaluate_all(arguments)?;
                self.call_library(name, arguments)?
            }

            Kind::Typed { value, ty } => {
                let value = self.evaluate(value)?;
                self.conform(value, ty)?
            }
            Kind::Not(inner) => (!self.evaluate(inner)?.formula()?).into(),
            Kind::Compare { operator, left, right } => self.compare(*operator, left, right)?.into(),
            Kind::Assign { target, value } => {
                // Rust evaluates the value before the place.
                let value = self.evaluate(value)?;
                self.assign(target, value)?;
                Value::unit()
            }
            _ => return self.control(code),
        })
    }

    /// Notes the line that runs, for goals and refusals.
    pub(super) fn arrive(&mut self, code: Code) {
        self.at = code.at;
        if self.function.is_core {
            self.at_in_core = code.at;
        }
    }

    /// Evaluates expressions from left to right.
    pub(super) fn evaluate_all(&mut self, list: &[Code]) -> Run<Vec<Value>> {
        list.iter().map(|code| self.evaluate(code)).collect()
    }

    /// Returns the formula of a comparison.
    fn compare(&mut self, operator: Comparison, left: Code, right: Code) -> Run<Term> {
        // Rust evaluates the left operand first, also for `>`.
        let left = self.evaluate(left)?.load()?;
        let right = self.evaluate(right)?;

        let caller = if self.is_for_core() { Caller::Core } else { Caller::Harness };
        match operator {
            Comparison::Equal => left.equals(&right, caller),
            Comparison::Less => left.is_less(&right, caller),
            Comparison::Greater => right.is_less(&left, caller),
        }
    }

    /// Evaluates `Path { field: value, ..rest }`.
    fn struct_literal(
        &mut self,
        path: ItemPath,
        written: &[(Name, Code)],
        rest: Option<Code>,
    ) -> Run<Value> {
        let Some(constructor) = self.constructor(path) else {
            return self.unknown(&[path.owner], format!("the type `{}` is not known", path.name));
        };

        // Rust evaluates the fields in the order in which they are written, and then the rest.
        let mut given = Vec::new();
        for (name, code) in written {
            given.push((*name, self.evaluate(code)?));
        }
        let rest = match rest {
            Some(rest) => {
                let rest = self.evaluate(rest)?;
                Some(self.conform(rest, &Type::named(constructor.shape.name))?.load()?)
            }
            None => None,
        };

        let mut values = Vec::new();
        for field in constructor.fields() {
            if let Some((_, value)) = given.iter().find(|(name, _)| *name == field.name) {
                values.push(value.clone());
            } else if let Some(rest) = &rest {
                values.push(self.field(rest.clone(), NO_VARIANT, field.name)?);
            } else {
                let what = format!("{} gives `{}` no value", self.at, field.name);
                return refuse_at(field.at, what, Remedy::HARNESS);
            }
        }
        self.construct(constructor, values)
    }

    /// Returns the value of a field.
    pub(super) fn field(&mut self, value: Value, variant: &str, name: &str) -> Run<Value> {
        match self.opened(value)? {
            Value::Absent => Ok(Value::Absent),
            Value::Data { shape, fields, .. }
                if let Some(field) = self.visible(shape, variant, name) =>
            {
                Ok(fields[field.index].clone())
            }
            other => {
                let ty = other.type_name();
                self.unknown(&[ty], format!("{ty} has no field `{name}`"))
            }
        }
    }

    /// Returns the place of a field.
    pub(super) fn field_place(&self, place: Place, variant: &str, name: &str) -> Run<Place> {
        match place.get()? {
            Value::Data { shape, .. } if let Some(field) = self.visible(shape, variant, name) => {
                Ok(place.to(Part::Field(field)))
            }
            other => {
                let ty = other.type_name();
                refuse(format!("{ty} has no field `{name}` that can be changed"), Remedy::BORROW)
            }
        }
    }

    /// Finds a field. Those of a model are not those of the type that it stands for.
    fn visible(&self, shape: &'static Shape, variant: &str, name: &str) -> Option<&'static Field> {
        if self.function.is_core && self.program.modelled_by(shape.name).is_some() {
            return None;
        }
        shape.field(variant, name)
    }

    /// Returns the storage for a variable or temporary of the current function.
    pub(super) fn allocate(&self, value: Value) -> Place {
        let place = Place::new(value);
        place.variable.may_share.set(self.function.is_core);
        place
    }

    /// Evaluates an expression where Rust expects a place.
    pub(super) fn place(&mut self, code: Code) -> Run<Place> {
        match &code.kind {
            Kind::Path { path, .. } if let Some(variable) = self.variable(*path)? => {
                Ok(Place::whole(variable))
            }
            Kind::Field { base, name } => {
                let base = self.place(base)?.through()?;
                self.field_place(base, NO_VARIANT, name)
            }
            Kind::Index { list, index } => {
                let list = self.place(list)?.through()?;
                let index = self.evaluate(index)?.integer()?;
                Ok(list.to(Part::Element(index)))
            }
            Kind::Deref(inner) => {
                let place = self.place(inner)?;
                let Value::Ref(referent) = place.get()? else { return Ok(place) };
                // This refuses a second reference behind the first.
                referent.target()?;
                Ok(referent)
            }

            // Rust puts any other value, also a constant, into a new temporary.
            _ => {
                let value = self.evaluate(code)?;
                Ok(self.allocate(value))
            }
        }
    }

    /// Performs `target = value`.
    fn assign(&mut self, target: Code, value: Value) -> Run<()> {
        match &target.kind {
            // Rust assigns the parts of a tuple from left to right.
            Kind::Tuple(targets) => {
                for (target, field) in targets.iter().zip(&Shape::tuple(targets.len()).fields) {
                    self.assign(target, value.part(Part::Field(field))?)?;
                }
                Ok(())
            }

            Kind::Path { .. } | Kind::Field { .. } | Kind::Deref(_) | Kind::Index { .. } => {
                let place = self.place(target)?;
                // The value has the type of the place. A declaration or the old value tells which.
                let value = match place.path.last() {
                    Some(Part::Field(field)) if !field.ty.is_inferred() => {
                        self.conform(value, &field.ty)?
                    }
                    _ if matches!(value, Value::Pending { .. }) => {
                        self.conform(value, &Type::named(self.type_of(&place.get()?)))?
                    }
                    _ => value,
                };
                self.store(&place, &value)
            }

            // Rust destructures an array or a struct, which `place` would take for a temporary.
            _ => refuse("an assignment to this expression", Remedy::STATEMENT),
        }
    }
}
