//! Refuses what could change the meaning of the core from a distance, even in code that never runs.

use super::lower::{IMPORTS, Lowered, Lowering, lists, name};
use super::refusal::Remedy;
use syn::punctuated::Punctuated;
use syn::visit::{self, Visit};
use syn::{Item, UseTree};

/// The attributes that neither remove nor rewrite code. `scope.rs` checks each `serde`.
const ATTRIBUTES: &str = "doc must_use inline non_exhaustive deprecated allow expect serde no_std";

/// The macros that declare no item of their own.
const MACROS: &str = "assert assert_eq debug_assert debug_assert_eq cfg matches vec write";

/// The traits that the core may derive.
const DERIVED: &str =
    "Clone Copy PartialEq Eq PartialOrd Ord Hash Debug Default Serialize Deserialize";

/// A visit of each node of a file.
struct Survey<'a> {
    lowering: &'a mut Lowering,
    /// Whether the file belongs to a crate that uses the core.
    is_outside: bool,
    is_in_item: bool,
    /// The first refusal.
    result: Lowered<()>,
}

/// Checks a file of the core, or one that the harness adds to it.
pub(super) fn survey(file: &syn::File, is_outside: bool, lowering: &mut Lowering) -> Lowered<()> {
    let mut survey = Survey { lowering, is_outside, is_in_item: false, result: Ok(()) };
    survey.visit_file(file);
    survey.result
}

impl Survey<'_> {
    /// Refuses a node unless a condition holds.
    fn require(
        &mut self,
        holds: bool,
        node: &impl syn::spanned::Spanned,
        what: &str,
        remedy: Remedy,
    ) {
        if !holds && self.result.is_ok() {
            self.result = self.lowering.refuse(node, what, remedy);
        }
    }

    /// Returns whether all imports are listed, or are items of a module under their own names.
    fn is_plain(&self, tree: &UseTree, prefix: &str) -> bool {
        let path = match tree {
            UseTree::Path(path) => {
                return self.is_plain(&path.tree, &format!("{prefix}{}::", path.ident));
            }
            UseTree::Group(group) => {
                return group.items.iter().all(|tree| self.is_plain(tree, prefix));
            }
            UseTree::Rename(_) => return false,
            UseTree::Name(item) => format!("{prefix}{}", item.ident),
            UseTree::Glob(_) => format!("{prefix}*"),
        };

        let is_module = |name| self.lowering.modules.contains(&name);
        match path.split("::").collect::<Vec<_>>()[..] {
            ["quorate_core", _] => self.is_outside,
            _ if self.is_outside => false,
            ["crate", _] => true,
            ["crate", module, _] | [module, _] if is_module(module) => true,
            _ => lists(IMPORTS, &path),
        }
    }
}

impl<'ast> Visit<'ast> for Survey<'_> {
    /// An `impl` inside of a function applies everywhere, even if the function never runs.
    fn visit_item(&mut self, item: &'ast Item) {
        self.require(!self.is_in_item, item, "an item inside of another", Remedy::ITEM);
        self.is_in_item = true;
        visit::visit_item(self, item);
        self.is_in_item = false;
    }

    fn visit_item_use(&mut self, import: &'ast syn::ItemUse) {
        self.require(self.is_plain(&import.tree, ""), import, "this import", Remedy::PATH);
        visit::visit_item_use(self, import);
    }

    fn visit_attribute(&mut self, attribute: &'ast syn::Attribute) {
        let is_known = match attribute.path().get_ident().map_or("?", name) {
            "derive" => {
                let list = Punctuated::<syn::Ident, syn::Token![,]>::parse_terminated;
                let traits = attribute.parse_args_with(list);
                traits
                    .is_ok_and(|traits| traits.iter().all(|derived| lists(DERIVED, name(derived))))
            }
            other => {
                // With `allow(overflowing_literals)`, rustc truncates a literal that is too large.
                let arguments = attribute.meta.require_list().map(|list| list.tokens.to_string());
                lists(ATTRIBUTES, other)
                    && !arguments.is_ok_and(|text| text.contains("overflowing"))
            }
        };
        self.require(is_known, attribute, "this attribute", Remedy::ATTRIBUTE);
    }

    fn visit_generics(&mut self, generics: &'ast syn::Generics) {
        // Only a capital tells a parameter from a variable or a primitive type.
        let has_capital = |identifier| name(identifier).starts_with(char::is_uppercase);
        let mut are_plain = generics.where_clause.is_none();
        for parameter in generics.const_params() {
            are_plain &= has_capital(&parameter.ident) && parameter.default.is_none();
        }
        for parameter in generics.type_params() {
            are_plain &= has_capital(&parameter.ident) && parameter.default.is_none();
            // Other traits allow calls such as `T::default()`, which only the type selects.
            let bounds = self.lowering.bounds(&parameter.bounds);
            are_plain &= bounds.iter().all(|bound| lists("Clone IntoIterator", bound.name));
        }

        self.require(are_plain, generics, "these generics", Remedy::GENERICS);
        visit::visit_generics(self, generics);
    }

    /// Unsafe code could change a value behind a `&`.
    fn visit_expr_unsafe(&mut self, block: &'ast syn::ExprUnsafe) {
        self.require(false, block, "unsafe code", Remedy::ITEM);
    }

    /// The arguments of a macro are only tokens, which the other checks do not see.
    fn visit_macro(&mut self, call: &'ast syn::Macro) {
        let text = call.tokens.to_string();
        let mut words = text.split(|letter: char| !letter.is_alphanumeric());
        let hides = text.contains('#')
            || words.any(|word| {
                lists("impl unsafe include", word) || self.is_outside && word == "crate"
            });
        let is_known = lists(MACROS, call.path.get_ident().map_or("?", name));
        self.require(is_known && !hides && text.is_ascii(), call, "this macro", Remedy::MACRO);
    }

    /// Outside of ASCII, two spellings can be the same name for rustc.
    fn visit_ident(&mut self, identifier: &'ast syn::Ident) {
        self.require(
            name(identifier).is_ascii(),
            identifier,
            "a name that Rust normalizes",
            Remedy::NAME,
        );
        self.require(
            !self.is_outside || identifier != "crate",
            identifier,
            "a path into another crate than the core",
            Remedy::PATH,
        );
    }

    /// `pub(crate)` names no item.
    fn visit_visibility(&mut self, _: &'ast syn::Visibility) {}

    /// `references` explains why the executor would misread a `&mut` to a `&`.
    fn visit_type_reference(&mut self, to: &'ast syn::TypeReference) {
        let holds_shared = to.mutability.is_some() && self.lowering.ty(&to.elem).is_shared();
        self.require(!holds_shared, to, "a `&mut` to a `&`", Remedy::BORROW);
        visit::visit_type_reference(self, to);
    }
}
