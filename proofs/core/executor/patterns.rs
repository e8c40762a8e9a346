//! The meaning of patterns. Each test is a branch, so on one path a pattern matches or does not.

use super::lookup::Constructor;
use super::machine::Machine;
use super::refusal::Remedy;
use super::syntax::{ItemPath, Pattern};
use super::term::{Name, Term};
use super::value::{Binding, Run, Value, refuse};

impl Machine<'_> {
    /// Matches a value and binds variables. After a mismatch, the caller must drop these.
    pub(super) fn bind(&mut self, pattern: &'static Pattern, value: Value) -> Run<bool> {
        match pattern {
            Pattern::Any => Ok(true),
            Pattern::Bind(name) => {
                let variable = self.allocate(value).variable;
                self.variables.push(Binding { name, variable });
                Ok(true)
            }
            Pattern::Literal(literal) => {
                let is_equal = value.equal(&self.evaluate(literal)?)?;
                self.branch(is_equal)
            }
            Pattern::Reference(inner) => {
                let target = if let Value::Ref(place) = value { place.target()? } else { value };
                self.bind(inner, target)
            }

            // Rust binds the variables of the first alternative that matches.
            Pattern::Or(alternatives) => {
                let scope_start = self.variables.len();
                for alternative in alternatives {
                    if self.bind(alternative, value.clone())? {
                        return Ok(true);
                    }
                    self.variables.truncate(scope_start);
                }
                Ok(false)
            }
            Pattern::Data { path, fields } => self.bind_data(*path, fields, value),
        }
    }

    /// Matches a struct, variant or tuple.
    fn bind_data(
        &mut self,
        path: ItemPath,
        fields: &'static [(Name, Pattern)],
        value: Value,
    ) -> Run<bool> {
        let place = match &value {
            Value::Ref(place) => Some(place.clone().through()?),
            _ => None,
        };
        let data = self.opened(value.load()?)?;

        let Value::Data { shape, tag, .. } = data else { return self.refuse_pattern(path, &data) };
        let variant = match self.constructor(path) {
            Some(Constructor { shape: named, variant }) if named == shape => variant,
            None if shape.name == "()" && path.name == "()" => 0,
            _ => return self.refuse_pattern(path, &data),
        };
        if !self.decide_variant(tag, variant, shape.variants.len())? {
            return Ok(false);
        }

        let variant = shape.variants[variant];
        for (name, pattern) in fields {
            // Rust's default binding mode: a pattern on a `&mut` binds a `&mut` to each field.
            let field = match &place {
                Some(place) => self.lend(self.field_place(place.clone(), variant, name)?)?,
                None => self.field(data.clone(), variant, name)?,
            };
            if !self.bind(pattern, field)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Refuses a pattern that names no variant of the value. It may be a constant that matches.
    fn refuse_pattern(&self, path: ItemPath, value: &Value) -> Run<bool> {
        // rustc accepts no such pattern, so it stems from the translation of `?`.
        if path.name == "Some" && value.type_name() == "Result" {
            return refuse("`?` on a `Result`", Remedy::ERROR);
        }

        let what = format!("the pattern `{}` for {}", path.name, value.type_name());
        if self.is_for_core() {
            refuse(what, Remedy::PATTERN)
        } else {
            self.unknown(&[path.owner], what)
        }
    }

    /// Decides whether a tag is that of a variant. It is that of exactly one of `count` variants,
    /// so decisions about the others can save the branch.
    pub(super) fn decide_variant(&mut self, tag: Term, variant: usize, count: usize) -> Run<bool> {
        let is = |variant: usize| tag.equals(variant.into());
        let others =
            || (0..count).filter(|other| *other != variant).map(|other| self.known(is(other)));

        match self.known(is(variant)) {
            Some(value) => Ok(value),
            None if others().any(|other| other == Some(true)) => Ok(false),
            None if others().all(|other| other == Some(false)) => Ok(true),
            None => self.branch(is(variant)),
        }
    }
}
