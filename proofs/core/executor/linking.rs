//! Joins the harness to the core once all items are known: refuses conflicts, and lists the steps.

use super::lower::{Lowered, lists};
use super::program::{Program, Step, StepFamily};
use super::refusal::{Refusal, Remedy};
use super::syntax::{Function, ItemKind, ItemPath, Type};
use super::term::{Name, intern};

/// The depth at which a type is assumed to hold a `&mut`. This ends the search in a recursive one.
const MAX_DEPTH: usize = 12;

impl Program {
    /// Checks the harness against the core, and makes a step of each case.
    pub(super) fn link(&mut self) -> Lowered<()> {
        for (path, original) in &self.core {
            self.check_item(*path, original)?;
        }
        for family in std::mem::take(&mut self.step_families) {
            let steps = self.steps_of(&family)?;
            self.steps.extend(steps);
        }
        Ok(())
    }

    /// Refuses an item of the core for which a lookup would find something else.
    fn check_item(&self, path: ItemPath, original: &Function) -> Lowered<()> {
        if let Some(other) = self.conflict(path, original) {
            let what = format!("`{}` conflicts with {}", original.name, other.at);
            return Err(Refusal::new(Some(original.at), what, Remedy::CONTRACT));
        }

        // A value does not know the aliases of its type, and a constructor hides a constant.
        let belongs_to_alias = self.aliases.contains_key(path.owner) && path.name != "from";
        let is_named_like_type = path.is_free() && self.shapes.contains_key(path.name);
        if belongs_to_alias || is_named_like_type {
            let what = "an item of an alias, or with the name of a type";
            let remedy = if path.is_free() { Remedy::NAME } else { Remedy::DERIVE };
            return Err(Refusal::new(Some(original.at), what, remedy));
        }
        Ok(())
    }

    /// Returns the function of the harness that would run instead of one of the core, unless it is
    /// a replacement that fits.
    fn conflict(&self, path: ItemPath, original: &Function) -> Option<&'static Function> {
        if let Some(other) = self.harness.get(&path) {
            return Some(other);
        }

        // A contract must know all that its one function can change. `open` and `seal` are no
        // contracts, but the conversions of a model.
        let replacement = self.replacements.get(&path)?.function;
        let fits = self.lent_parameters(replacement) == self.lent_parameters(original)
            && original.kind != ItemKind::Duplicate
            && !matches!(path.name, "open" | "seal");
        if fits { None } else { Some(replacement) }
    }

    /// Returns the positions of the parameters through which a function may change something.
    fn lent_parameters(&self, function: &Function) -> Vec<usize> {
        let parameters = &function.parameters;
        (0..parameters.len()).filter(|position| self.lends(&parameters[*position].ty, 0)).collect()
    }

    /// Returns whether a function may change its caller's values through a parameter of this type.
    fn lends(&self, ty: &Type, depth: usize) -> bool {
        if lists("&mut FnMut FnOnce ?", ty.name) || depth > MAX_DEPTH {
            return true;
        }
        // Even a `&mut` is read-only behind a `&`.
        if ty.name == "&" {
            return false;
        }

        let fields = self.shapes.get(ty.name).into_iter().flat_map(|shape| &shape.fields);
        let mut inner =
            fields.map(|field| &field.ty).chain(&ty.arguments).chain(self.aliases.get(ty.name));
        inner.any(|ty| self.lends(ty, depth + 1))
    }

    /// Returns one step for each variant or action, so that a new one cannot be forgotten.
    fn steps_of(&self, family: &StepFamily) -> Lowered<Vec<Step>> {
        let StepFamily { function, cases } = *family;
        let step = |argument: Name| Step {
            name: format!("{}.{}", function.name, ItemPath::parse(argument).name),
            function,
            argument: Some(argument),
        };

        match self.shapes.get(cases) {
            Some(shape) => Ok(shape.variants.iter().copied().map(step).collect()),
            None if cases == "actions" => {
                Ok(self.protocol.actions.iter().map(|action| step(intern(&action.name))).collect())
            }
            None if cases.contains("::") => Ok(vec![step(cases)]),
            None if cases.is_empty() => {
                Ok(vec![Step { name: function.name.into(), function, argument: None }])
            }
            None => {
                let what = format!("there is no enum {cases}");
                Err(Refusal::new(Some(function.at), what, Remedy::rename(function.at)))
            }
        }
    }
}
