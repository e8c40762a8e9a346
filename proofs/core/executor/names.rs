//! The rule for names: each name of the core has the meaning that rustc gives it, or is refused.
//!
//! The executor finds an item by its name alone, and the core, the harness and the executor share
//! one namespace. So the core may declare no item and no generic parameter whose name the other two
//! define, and no method with the name of a trait's. Other methods, variants and fields belong to
//! their type, and variables to their function. `items` and `survey` refuse all other ways to
//! introduce a name.

use super::lower::{Lowering, SourceFile, lists, name};
use super::parameter::ConstParameter;
use super::refusal::{Refusal, Remedy};
use super::term::Name;
use std::collections::BTreeSet;
use syn::visit::{self, Visit};
use syn::{Ident, Item};

/// The names that Rust's prelude or the executor defines.
pub(super) const RESERVED: &str = "Option Some None Result Ok Err Vec VecDeque Box String \
    NonZeroU32 Cow BTreeMap BTreeSet Default From TryFrom FromIterator Iterator IntoIterator \
    Extend Clone Display Debug Error Fn FnMut FnOnce Into TryInto AsRef AsMut PartialEq PartialOrd \
    Ord Drop DoubleEndedIterator ExactSizeIterator Abstract Int Bool Any Map List core alloc serde \
    mem fmt bool u32 u64 usize drop size_of size_of_val align_of align_of_val";

/// The built-ins, which no function may hide.
pub(super) const BUILTINS: &str = "any named know goal_from reveal read unread stop refuse show \
    forget only merging body is_read entails local default_like forall exists map list field claim \
    initial parameters guards successor updates ite sum negative quotient product length base \
    window joined same is_constant is_absent borrows is_wide pending text variant with_variant \
    is_option note_given require_steps";

/// The methods of traits. Rust can prefer them to an inherent method of the same name.
const TRAIT_METHODS: &str = "clone clone_from eq ne lt le gt ge cmp partial_cmp min max clamp into \
    try_into into_iter for_each to_owned to_string as_ref as_mut hash fmt serialize default from \
    try_from from_iter";

/// The type parameter of which the executor makes values without an argument.
pub(super) const COMMAND: &str = "C";

/// The names that some files declare.
#[derive(Default)]
struct Declared<'a> {
    items: Vec<&'a Ident>,
    parameters: Vec<&'a Ident>,
    /// The types that get methods.
    owners: Vec<&'a Ident>,
    /// The functions of these types that belong to no trait.
    methods: Vec<&'a Ident>,
}

impl<'a> Declared<'a> {
    fn of(files: &'a [SourceFile]) -> Declared<'a> {
        let mut declared = Declared::default();
        for file in files {
            declared.visit_file(&file.syntax);
        }
        declared
    }
}

impl<'a> Visit<'a> for Declared<'a> {
    fn visit_item(&mut self, item: &'a Item) {
        match item {
            Item::Struct(syn::ItemStruct { ident, .. })
            | Item::Enum(syn::ItemEnum { ident, .. })
            | Item::Type(syn::ItemType { ident, .. })
            | Item::Const(syn::ItemConst { ident, .. })
            | Item::Static(syn::ItemStatic { ident, .. }) => self.items.push(ident),
            Item::Fn(function) => self.items.push(&function.sig.ident),
            Item::Impl(block) if let syn::Type::Path(ty) = &*block.self_ty => {
                self.owners.extend(ty.path.segments.last().map(|last| &last.ident));
                for item in &block.items {
                    if let syn::ImplItem::Fn(method) = item
                        && block.trait_.is_none()
                    {
                        self.methods.push(&method.sig.ident);
                    }
                }
            }
            _ => {}
        }
        visit::visit_item(self, item);
    }

    fn visit_generics(&mut self, generics: &'a syn::Generics) {
        self.parameters.extend(generics.type_params().map(|parameter| &parameter.ident));
        self.parameters.extend(generics.const_params().map(|parameter| &parameter.ident));
    }
}

/// Returns a refusal for each declaration of the core that breaks the rule.
pub(super) fn check(core: &[SourceFile], harness: &[SourceFile]) -> Vec<Refusal> {
    let names = |list: &[&Ident]| list.iter().copied().map(name).collect::<BTreeSet<Name>>();
    let core_items = names(&Declared::of(core).items);
    let of_harness = Declared::of(harness);
    let mut taken = names(&[of_harness.items, of_harness.owners].concat());
    taken.extend(RESERVED.split(' ').chain(BUILTINS.split(' ')));
    let mut harness_generics = names(&of_harness.parameters);
    harness_generics.insert(COMMAND);
    let const_parameters = ConstParameter::all(harness);

    let mut refusals = Vec::new();
    for file in core {
        // The executor would take a generic parameter for the item with its name.
        let Declared { mut items, mut parameters, mut methods, .. } =
            Declared::of(std::slice::from_ref(file));
        items.retain(|item| taken.contains(name(item)) || harness_generics.contains(name(item)));
        parameters
            .retain(|generic| taken.contains(name(generic)) || core_items.contains(name(generic)));
        methods.retain(|method| lists(TRAIT_METHODS, name(method)));

        // For these parameters, that is intended.
        let lowering = Lowering::of(file.name);
        for fixed in &const_parameters {
            parameters.retain(|generic| !fixed.is_declared_by(generic, &file.syntax));
            refusals.extend(fixed.other_values(&file.syntax, &lowering));
        }

        for identifier in [items, parameters, methods].concat() {
            refusals.push(lowering.refusal(identifier, "this name is taken", Remedy::NAME));
        }
    }
    refusals
}
