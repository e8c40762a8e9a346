//! Refuses the uses of references that the executor would misread.
//!
//! A `&T` is a copy of the value, so a place that holds one looks like a place that holds a `T`. A
//! `&mut` or a closure that reads through it would follow the place, whereas Rust follows the
//! reference. So the core gets a `&mut` only to a place whose declared type rules out a `&`, and
//! must not overwrite a reference in a struct.

use super::lower::lists;
use super::machine::Machine;
use super::refusal::Remedy;
use super::syntax::{Code, ItemKind, ItemPath, Kind, Parameter, Pattern, Type};
use super::value::{Binding, Part, Place, Run, Value, refuse};

/// The types whose first argument declares the type of their elements.
const LISTS: &str = "Vec VecDeque [;]";

impl Machine<'_> {
    /// Returns whether a type rules out a `&`, except in fields that have their own declarations.
    fn is_unshared(&self, ty: &Type) -> bool {
        let Type { name, arguments, .. } = self.resolved(ty);
        if lists("&mut () [] [;] Box Vec VecDeque Option Result BTreeMap BTreeSet Map", name) {
            // `Self` hides the arguments.
            return !arguments.is_empty() && arguments.iter().all(|ty| self.is_unshared(ty));
        }
        let is_primitive = name.starts_with(char::is_lowercase) && *name != "impl";
        is_primitive || lists("NonZeroU32 String", name) || self.program.shapes.contains_key(name)
    }

    /// Returns whether a field or element of this type may be a `&`, or have one outside of a list.
    fn may_share(&self, ty: &Type) -> bool {
        !ty.is_inferred() && !lists(LISTS, ty.name) && !self.is_unshared(ty)
    }

    /// Returns the type of the innermost declared field or element that contains a place.
    fn declared(&self, place: &Place) -> Option<&'static Type> {
        // The field of an `Option` or `Result` has a type parameter, so the outer type tells more.
        let is_wrapper =
            |field| ["Option", "Result"].iter().any(|ty| self.program.shapes[ty].has(field));
        place.path.iter().fold(None, |outer, part| match (*part, outer) {
            (Part::Field(field), _) if !field.ty.is_inferred() && !is_wrapper(field) => {
                Some(&field.ty)
            }
            (Part::Element(_), Some(list)) if lists(LISTS, list.name) => list.arguments.first(),
            _ => outer,
        })
    }

    /// Records the type of the variable that a pattern has just bound.
    pub(super) fn declare(&self, pattern: &Pattern, ty: &Type) {
        if let Pattern::Bind(_) = pattern
            && let Some(Binding { variable, .. }) = self.variables.last()
            && variable.may_share.get()
        {
            variable.may_share.set(!self.is_unshared(ty));
        }
    }

    /// Does the same for a `let`. An array of one constant needs no declared type.
    pub(super) fn declare_like(&self, pattern: &Pattern, value: Code) {
        let Kind::Typed { value, ty } = &value.kind else { return };
        self.declare(pattern, ty);

        if let Kind::Library { name: "repeated", arguments } = &value.kind
            && let Kind::Path { path, .. } = &arguments[0].kind
            && let Some(constant) = self.program.core.get(path)
            && constant.kind == ItemKind::Const
        {
            self.declare(pattern, &constant.result);
        }
    }

    /// Returns a `&mut` to a place.
    pub(super) fn lend(&self, place: Place) -> Run<Value> {
        let may_share = place.variable.may_share.get();
        if self.is_for_core() && self.declared(&place).map_or(may_share, |ty| self.may_share(ty)) {
            return refuse("a `&mut` to a place that may hold a `&`", Remedy::BORROW);
        }
        Ok(Value::Ref(place))
    }

    /// Checks an argument of the current function, whose parameter may tell the type of a place.
    pub(super) fn receive(&self, argument: Value, ty: &Type) -> Run<Value> {
        match argument {
            // The library passes on only parts of a `&mut` parameter, which `lend` checks.
            _ if ty.name == "&mut" && !self.function.is_core => Ok(argument),
            Value::Ref(place) if ty.name == "&mut" && self.is_unshared(ty) => {
                if place.path.is_empty() {
                    place.variable.may_share.set(false);
                }
                Ok(Value::Ref(place))
            }
            Value::Ref(place) => self.lend(place),
            other => Ok(other),
        }
    }

    /// Returns whether a store over the value `old` may replace a reference in a field.
    pub(super) fn overwrites_reference(&self, place: &Place, old: &Value) -> bool {
        let is_variable = place.path.is_empty() && matches!(old, Value::Ref(_));
        !is_variable && self.has_reference(old, self.declared(place))
    }

    /// Returns whether a value may be a reference, or have one in a field. A closure captures a
    /// list or an enum as a whole, so their contents do not count.
    fn has_reference(&self, value: &Value, ty: Option<&Type>) -> bool {
        match value {
            _ if ty.is_some_and(|ty| self.may_share(ty)) => true,
            Value::Data { shape, fields, .. } if shape.variants.len() == 1 => {
                let mut declared = shape.fields.iter();
                declared.any(|field| self.has_reference(&fields[field.index], Some(&field.ty)))
            }
            _ => matches!(value, Value::Ref(_)),
        }
    }

    /// Checks a call of a replaced function. Its contract covers only the `&mut`s that it declares.
    pub(super) fn check_replaced(&self, path: ItemPath, arguments: &[Value]) -> Run<()> {
        let Some(original) = self.program.core.get(&path) else { return Ok(()) };
        for (Parameter { ty, .. }, argument) in original.parameters.iter().zip(arguments) {
            let only_reads =
                ty.name == "impl" && matches!(&ty.arguments[..], [bound] if bound.name == "Fn");
            if !only_reads && !lists("& &mut", ty.name) && argument.borrows() {
                let name = original.name;
                return refuse(
                    format!("`{name}` has a contract that does not cover this `&mut` or closure"),
                    Remedy::CONTRACT,
                );
            }
        }
        Ok(())
    }
}
