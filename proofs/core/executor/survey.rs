//! Refuses what could change the meaning of the core from a distance, even in code that never runs.

use super::lower::{IMPORTS, Lowered, Lowering, lists, name};
use super::refusal::Remedy;
use syn::punctuated::Punctuated;
use syn::visit::{self, Visit};
use syn::{Item, UseTree};

const ATTRIBUTES: &str = "doc must_use inline non_exhaustive deprecated allow expect serde no_std";
const MACROS: &str = "assert assert_eq debug_assert debug_assert_eq cfg matches vec write";
const DERIVED: &str =
    "Clone Copy PartialEq Eq PartialOrd Ord Hash Debug Default Serialize Deserialize";

struct Survey<'a> {
    lowering: &'a mut Lowering,
    /// Whether the file belongs to a crate that uses the core.
    is_outside: bool,
    is_in_item: bool,
    result: Lowered<()>,
}

pub fn survey(file: &syn::File, is_outside: bool, lowering: &mut Lowering) -> Lowered<()> {
    let mut survey = Survey { lowering, is_outside, is_in_item: false, result: Ok(()) };
    survey.visit_file(file);
    survey.result
}

impl Survey<'_> {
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
            UseTree::Path(x) => return self.is_plain(&x.tree, &format!("{prefix}{}::", x.ident)),
            UseTree::Group(x) => return x.items.iter().all(|tree| self.is_plain(tree, prefix)),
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
        let traits =
            attribute.parse_args_with(Punctuated::<syn::Ident, syn::Token![,]>::parse_terminated);
        let is_known = match attribute.path().get_ident().map_or("?", name) {
            "derive" => traits.is_ok_and(|traits| traits.iter().all(|x| lists(DERIVED, name(x)))),
            other => {
                lists(ATTRIBUTES, other)
                    && !attribute
                        .meta
                        .require_list()
                        .is_ok_and(|x| x.tokens.to_string().contains("overflowing"))
            }
        };
        self.require(is_known, attribute, "this attribute", Remedy::ATTRIBUTE);
    }

    fn visit_generics(&mut self, generics: &'ast syn::Generics) {
        // Only a capital tells a parameter from a variable or a primitive type.
        let types = generics.type_params().map(|x| (&x.ident, x.default.is_some()));
        let constants = generics.const_params().map(|x| (&x.ident, x.default.is_some()));
        let are_free = types
            .chain(constants)
            .all(|(x, has_default)| name(x).starts_with(char::is_uppercase) && !has_default);
        let mut bounds = generics.type_params().flat_map(|x| self.lowering.bounds(&x.bounds));
        let are_plain = bounds.all(|bound| lists("Clone IntoIterator", bound.name));
        drop(bounds);
        self.require(
            are_free && are_plain && generics.where_clause.is_none(),
            generics,
            "these generics",
            Remedy::GENERICS,
        );
        visit::visit_generics(self, generics);
    }

    fn visit_expr_unsafe(&mut self, block: &'ast syn::ExprUnsafe) {
        self.require(false, block, "unsafe code", Remedy::ITEM);
    }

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

    fn visit_type_reference(&mut self, to: &'ast syn::TypeReference) {
        let holds_shared = to.mutability.is_some() && self.lowering.ty(&to.elem).is_shared();
        self.require(!holds_shared, to, "a `&mut` to a `&`", Remedy::BORROW);
        visit::visit_type_reference(self, to);
    }
}
