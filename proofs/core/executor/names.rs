//! The rule for names: each name of the core has the meaning that rustc gives it, or is refused.
//!
//! The executor finds an item by its name alone, and the core, the harness and the executor share
//! one namespace. So the core may declare no item and no generic parameter whose name the other two
//! define, and no method with the name of a trait's. Other methods, variants and fields belong to
//! their type, and variables to their function. `program` and `survey` refuse all other ways to
//! introduce a name.

use super::lower::{Lowering, lists, name};
use super::parameter::Parameter;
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
    is_option";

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
    fn of(files: &'a [(Name, syn::File)]) -> Declared<'a> {
        let mut declared = Declared::default();
        files.iter().for_each(|(_, file)| declared.visit_file(file));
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
                let inherent = block.items.iter().filter(|_| block.trait_.is_none());
                self.methods.extend(inherent.filter_map(|item| match item {
                    syn::ImplItem::Fn(method) => Some(&method.sig.ident),
                    _ => None,
                }));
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
pub(super) fn check(core: &[(Name, syn::File)], harness: &[(Name, syn::File)]) -> Vec<Refusal> {
    let names = |list: &[&Ident]| list.iter().map(|x| name(x)).collect::<BTreeSet<Name>>();
    let (theirs, items) = (Declared::of(harness), names(&Declared::of(core).items));
    let mut taken = names(&[theirs.items, theirs.owners].concat());
    taken.extend(RESERVED.split(' ').chain(BUILTINS.split(' ')));
    let mut generic = names(&theirs.parameters);
    generic.insert(COMMAND);
    let (fixed, mut refusals) = (Parameter::all(harness), Vec::new());
    for entry @ (file, syntax) in core {
        let (mut ours, lowering) = (Declared::of(std::slice::from_ref(entry)), Lowering::of(file));
        ours.items.retain(|x| taken.contains(name(x)) || generic.contains(name(x)));
        ours.parameters.retain(|x| taken.contains(name(x)) || items.contains(name(x)));
        ours.methods.retain(|x| lists(TRAIT_METHODS, name(x)));
        for parameter in &fixed {
            ours.parameters.retain(|x| !parameter.is_declared_by(x, syntax));
            refusals.extend(parameter.other_values(syntax, &lowering));
        }
        let refuse = |x| lowering.refusal(x, "this name is taken", Remedy::NAME);
        refusals
            .extend([ours.items, ours.parameters, ours.methods].concat().into_iter().map(refuse));
    }
    refusals
}
