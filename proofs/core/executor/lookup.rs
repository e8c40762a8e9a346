//! Finds the variable, function or constructor that a path names.
//!
//! No lookup needs a module or an import, because `names` and `items` allow each name one meaning.

use super::machine::{Machine, Switch};
use super::program::LIBRARY;
use super::refusal::Remedy;
use super::syntax::{Field, Function, ItemKind, ItemPath, NO_VARIANT, Shape};
use super::term::Name;
use super::value::{Binding, Run, UNDECLARED, Value, Variable, refuse, refuse_at};
use std::mem;
use std::rc::Rc;

/// The functions of the harness that a lookup can find.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Access {
    /// Only the models of Rust's library.
    Public,
    All,
}

/// A struct, or one variant of an enum.
#[derive(Clone, Copy)]
pub(super) struct Constructor {
    pub shape: &'static Shape,
    pub variant: usize,
}

impl Constructor {
    /// Returns the fields in the order of their declaration.
    pub(super) fn fields(self) -> impl Iterator<Item = &'static Field> {
        self.shape.fields_of(self.variant)
    }
}

impl Machine<'_> {
    /// Returns whether the replacement with this name is switched off.
    pub(super) fn is_read(&self, name: &str) -> bool {
        let covers = |switch: &&Switch| match switch.pattern.strip_suffix('*') {
            Some(prefix) => name.starts_with(prefix),
            None => name == switch.pattern,
        };
        self.switches.iter().rfind(covers).is_some_and(|switch| switch.is_read)
    }

    /// Returns the function that is called instead of another, and notes this for the report.
    pub(super) fn use_replacement(&mut self, path: ItemPath) -> Option<&'static Function> {
        let replacement = self.program.replacements.get(&path)?;
        if self.is_read(replacement.name) {
            return None;
        }
        self.path.replaced.insert(replacement.name);
        Some(replacement.function)
    }

    /// Returns what the current function sees of the harness.
    pub(super) fn access(&self) -> Access {
        if self.function.is_core { Access::Public } else { Access::All }
    }

    /// Selects the function for a call. `linking` has refused a path that both programs define.
    pub(super) fn dispatch(&mut self, path: ItemPath, access: Access) -> Option<&'static Function> {
        if let Some(replacement) = self.use_replacement(path) {
            return Some(replacement);
        }
        match self.program.harness.get(&path) {
            Some(function) if function.public || access == Access::All => Some(function),
            _ => self.program.core.get(&path).copied(),
        }
    }

    /// Returns the variable or static that a path names. Its first use initializes a static.
    pub(super) fn variable(&mut self, path: ItemPath) -> Run<Option<Rc<Variable>>> {
        // A later variable shadows an earlier one. The core sees no static.
        let statics = if self.function.is_core { &[] } else { &self.statics[..] };
        let mut visible = self.variables[self.frame..].iter().rev().chain(statics);
        if let Some(binding) = visible.find(|binding| binding.name == path.name && path.is_free()) {
            return Ok(Some(binding.variable.clone()));
        }

        if self.function.is_core || !path.name.starts_with(char::is_uppercase) {
            return Ok(None);
        }
        match self.program.harness.get(&path) {
            Some(item) if item.kind == ItemKind::Static => self.initialize(item).map(Some),
            _ => Ok(None),
        }
    }

    /// Gives a static its first value. This outlives the current case of a merged computation, so
    /// it must use neither its conditions nor a fresh value, whose name the next case reuses.
    fn initialize(&mut self, item: &'static Function) -> Run<Rc<Variable>> {
        let fresh_before = self.fresh_values;
        let conditions = mem::take(&mut self.merge_conditions);
        let value = self.invoke(item, Vec::new());
        self.merge_conditions = conditions;
        if self.fresh_values != fresh_before {
            return refuse("a static that begins with a fresh value", Remedy::HARNESS);
        }

        let variable = Variable::new_static(value?);
        self.statics.push(Binding { name: item.name, variable: variable.clone() });
        Ok(variable)
    }

    /// Returns the value of a path that names no variable. A constant or a variant without fields
    /// is evaluated at each use. Anything else is a function, which waits for its call.
    pub(super) fn item(&mut self, path: ItemPath) -> Run<Value> {
        let item = Value::Item { path, user: self.function };
        let is_function = match self.constructor(path) {
            Some(constructor) => constructor.fields().next().is_some(),
            None => !path.name.starts_with(char::is_uppercase),
        };
        if is_function { Ok(item) } else { self.apply(&item, Vec::new()) }
    }

    /// Finds a struct or variant. Only the variants of Rust's prelude need no owner.
    pub(super) fn constructor(&self, path: ItemPath) -> Option<Constructor> {
        let find = |ty: Name, variant: Name| {
            let shape = self.program.shapes.get(ty)?;
            let variant = shape.variants.iter().position(|name| *name == variant)?;
            Some(Constructor { shape, variant })
        };
        match path.name {
            _ if !path.is_free() => find(path.owner, path.name),
            "Some" | "None" => find("Option", path.name),
            "Ok" | "Err" => find("Result", path.name),
            _ => find(path.name, NO_VARIANT),
        }
    }

    /// Refuses a name that none of these types has. The first type is the most specific.
    pub(super) fn unknown<T>(&self, owners: &[Name], what: String) -> Run<T> {
        // If the harness uses the name, the core may have renamed it.
        if !self.function.is_core && self.at.file != LIBRARY {
            let at = self.program.shapes.get(owners[0]).and_then(|shape| shape.at);
            return refuse_at(at, what, Remedy::rename(self.at));
        }
        if owners[0] == UNDECLARED {
            return refuse(what, Remedy::DECLARE);
        }

        let offered = self.program.harness.iter().filter(|(path, item)| {
            owners.contains(&path.owner) && item.public && item.kind == ItemKind::Function
        });
        refuse(what, Remedy::one_of(offered.map(|(path, _)| path.name).collect()))
    }
}
