//! The closed list of Rust items, which this file adds to the program. Everything else is refused.

use super::lower::{Lowered, Lowering, SourceFile, attribute, lists, name, receiver_type};
use super::names::{BUILTINS, RESERVED};
use super::program::{Contract, LIBRARY, Model, Program, Replacement, StepFamily};
use super::refusal::{Refusal, Remedy};
use super::syntax::{
    Field, Function, ItemKind, ItemPath, NO_VARIANT, Parameter, Pattern, Shape, Type,
};
use super::term::{Name, intern};
use std::mem;
use syn::spanned::Spanned;
use syn::{ImplItem, Item, ReceiverKind};

/// The traits that the core may implement by hand. None is called implicitly.
const TRAITS: &str = "Display Debug Error Default From TryFrom FromIterator";

/// The arguments of the attributes that give a function of the harness a role in the proof.
struct Roles {
    steps: Vec<Name>,
    loops: Vec<Name>,
    replaced: Vec<Name>,
    proved: Vec<Name>,
}

impl Roles {
    /// Reads the attributes. The name of a constant stands for its text.
    fn of(attributes: &[syn::Attribute], lowering: &Lowering) -> Roles {
        let arguments = |wanted| {
            let resolve = |argument| lowering.texts.get(argument).copied().unwrap_or(argument);
            attribute(attributes, wanted).into_iter().map(resolve).collect()
        };
        Roles {
            steps: arguments("step"),
            loops: arguments("looping"),
            replaced: arguments("replaces"),
            proved: arguments("proves"),
        }
    }

    fn is_empty(&self) -> bool {
        [&self.steps, &self.loops, &self.replaced, &self.proved].into_iter().all(Vec::is_empty)
    }
}

impl Program {
    /// Adds all items of a file.
    pub(super) fn declare_file(
        &mut self,
        file: &SourceFile,
        lowering: &mut Lowering,
    ) -> Lowered<()> {
        lowering.file = file.name;
        lowering.is_trusted = file.is_trusted();
        for item in &file.syntax.items {
            self.item(item, lowering)?;
        }
        Ok(())
    }

    /// Adds an item at the top level of a file.
    fn item(&mut self, item: &Item, lowering: &mut Lowering) -> Lowered<()> {
        lowering.owner = "";
        lowering.implementation = None;
        match item {
            Item::ExternCrate(import) if import.ident == "alloc" && import.rename.is_none() => {}
            // `survey` checks that an import gives no item another name.
            Item::Use(_) => {}
            // No code can read such a constant.
            Item::Const(constant) if constant.ident == "_" => {}

            Item::Struct(syn::ItemStruct { ident, .. })
            | Item::Enum(syn::ItemEnum { ident, .. })
            | Item::Type(syn::ItemType { ident, .. }) => self.type_item(ident, item, lowering)?,
            Item::Const(syn::ItemConst { ident, vis, ty, expr, .. }) => {
                let item = constant(ItemKind::Const, ty, expr, lowering);
                self.declare(ident, vis, item, lowering)?;
            }
            Item::Static(syn::ItemStatic { ident, vis, ty, expr, .. }) if !lowering.is_core => {
                let item = constant(ItemKind::Static, ty, expr, lowering);
                self.declare(ident, vis, item, lowering)?;
            }
            Item::Fn(syn::ItemFn { attrs, vis, sig, block, .. }) => {
                self.function(attrs, vis, sig, block, lowering)?;
            }
            Item::Impl(block) => self.implementation(block, lowering)?,
            _ => return lowering.refuse(item, "this item", Remedy::ITEM),
        }
        Ok(())
    }

    /// Adds a struct, enum or alias.
    fn type_item(
        &mut self,
        identifier: &syn::Ident,
        item: &Item,
        lowering: &mut Lowering,
    ) -> Lowered<()> {
        let ty = name(identifier);
        lowering.owner = ty;
        let is_taken = self.shapes.contains_key(ty) || self.aliases.contains_key(ty);
        let may_hide_primitive = lowering.is_core && !ty.starts_with(char::is_uppercase);
        if is_taken || may_hide_primitive {
            return lowering.refuse(identifier, "a second type with this name", Remedy::NAME);
        }

        match item {
            Item::Struct(item) if !lowering.is_core && attribute(&item.attrs, "sort") == [""] => {
                self.sorts.push(ty);
            }
            Item::Struct(syn::ItemStruct { generics, fields, .. }) => {
                self.shape(identifier, generics, vec![(NO_VARIANT, fields)], lowering)?;
            }
            // Without a variant, the range of the tag would be a contradiction. A discriminant
            // could change the derived order.
            Item::Enum(syn::ItemEnum { generics, variants, .. })
                if !variants.is_empty()
                    && variants.iter().all(|variant| variant.discriminant.is_none()) =>
            {
                let variants =
                    variants.iter().map(|variant| (name(&variant.ident), &variant.fields));
                self.shape(identifier, generics, variants.collect(), lowering)?;
            }
            Item::Type(alias) if alias.generics.params.is_empty() => {
                let target = lowering.ty(&alias.ty);
                if let [original] = attribute(&alias.attrs, "replaces")[..]
                    && lowering.is_trusted
                {
                    self.models.push(Model { original, ty: target });
                } else {
                    self.aliases.insert(ty, target);
                }
            }
            _ => return lowering.refuse(item, "this item", Remedy::ITEM),
        }
        Ok(())
    }

    /// Adds a struct or enum with these variants.
    fn shape(
        &mut self,
        identifier: &syn::Ident,
        generics: &syn::Generics,
        variants: Vec<(Name, &syn::Fields)>,
        lowering: &mut Lowering,
    ) -> Lowered<()> {
        let generics = generics.type_params().map(|parameter| name(&parameter.ident)).collect();
        let at = lowering.is_core.then(|| lowering.at(identifier));
        let is_of_harness = !lowering.is_core && lowering.file != LIBRARY;
        let mut shape =
            Shape { name: lowering.owner, at, is_of_harness, generics, ..Shape::default() };

        for (variant, fields) in variants {
            shape.variants.push(variant);
            for (position, field) in fields.iter().enumerate() {
                let name = field.ident.as_ref().map_or(intern(&position.to_string()), name);
                let ty = lowering.ty(&field.ty);
                // An unknown type may be a cell or a pointer.
                if ty.mentions("?") {
                    return lowering.refuse(&field.ty, "a field of this type", Remedy::DATA);
                }
                let at = lowering.is_core.then(|| lowering.at(&field.ty));
                shape.fields.push(Field { index: shape.fields.len(), variant, name, ty, at });
            }
        }

        self.shapes.insert(shape.name, Box::leak(Box::new(shape)));
        Ok(())
    }

    /// Adds the items of an `impl`. Those of a trait count as items of the type.
    fn implementation(&mut self, block: &syn::ItemImpl, lowering: &mut Lowering) -> Lowered<()> {
        let has_other_trait = match &block.trait_ {
            Some((path, _)) => !lists(TRAITS, lowering.item_path(path)?.name),
            None => false,
        };
        let owner = lowering.ty(&block.self_ty).name;
        lowering.owner = owner;
        // A value does not show whether it is in a box or behind a `&`, so these can own no item.
        let is_own =
            owner.starts_with(char::is_uppercase) && (owner == "Vec" || !lists(RESERVED, owner));
        if has_other_trait || lowering.is_core && !is_own {
            return lowering.refuse(&block.self_ty, "this implementation", Remedy::DERIVE);
        }

        if let Some((path, _)) = &block.trait_ {
            let ty = block.self_ty.span().source_text().unwrap_or_default();
            let implemented = path.span().source_text().unwrap_or_default();
            lowering.implementation = Some(intern(&format!("<{ty} as {implemented}>")));
        }
        for item in &block.items {
            match item {
                ImplItem::Fn(syn::ImplItemFn { attrs, vis, sig, block, .. }) => {
                    self.function(attrs, vis, sig, block, lowering)?;
                }
                ImplItem::Const(syn::ImplItemConst { ident, vis, ty, expr, .. }) => {
                    let item = constant(ItemKind::Const, ty, expr, lowering);
                    self.declare(ident, vis, item, lowering)?;
                }
                ImplItem::Type(_) => {}
                _ => return lowering.refuse(item, "this item", Remedy::ITEM),
            }
        }
        Ok(())
    }

    /// Adds a function or method.
    fn function(
        &mut self,
        attributes: &[syn::Attribute],
        visibility: &syn::Visibility,
        signature: &syn::Signature,
        body: &syn::Block,
        lowering: &mut Lowering,
    ) -> Lowered<()> {
        let mut parameters = Vec::new();
        for input in &signature.inputs {
            parameters.push(match input {
                syn::FnArg::Receiver(receiver) => {
                    let ty = lowering.ty(&receiver_type(receiver));
                    Parameter { pattern: Pattern::Bind("self"), ty }
                }
                syn::FnArg::Typed(typed) => {
                    Parameter { pattern: lowering.pattern(&typed.pat)?, ty: lowering.ty(&typed.ty) }
                }
            });
        }

        // An `async` body does not run at its call, and `self: Type` changes the method lookup.
        let is_plain = |receiver: &syn::Receiver| {
            matches!(receiver.kind, ReceiverKind::Value | ReceiverKind::Reference(..))
        };
        let is_unusual =
            signature.asyncness.is_some() || !signature.receiver().is_none_or(is_plain);
        let roles = Roles::of(attributes, lowering);
        if is_unusual || !lowering.is_trusted && !roles.is_empty() {
            return lowering.refuse(signature, "this kind of function", Remedy::ITEM);
        }

        let result = match &signature.output {
            syn::ReturnType::Type(_, ty) => lowering.ty(ty),
            syn::ReturnType::Default => Type::default(),
        };
        let splits = !roles.steps.is_empty()
            || !roles.loops.is_empty()
            || !attribute(attributes, "splits").is_empty()
            || parameters.iter().any(|parameter| parameter.ty.name == "&mut");
        let function = Function {
            kind: ItemKind::Function,
            parameters,
            result,
            splits,
            is_replacement: !roles.replaced.is_empty(),
            body: Some(lowering.block(body)),
            ..Function::default()
        };
        let function = self.declare(&signature.ident, visibility, function, lowering)?;

        if let Err(other) = self.assign_roles(function, roles) {
            let what = format!("the same attribute as {}", other.at);
            return lowering.refuse(signature, &what, Remedy::HARNESS);
        }
        Ok(())
    }

    /// Records the roles of a function. The error is another function that has one of them.
    fn assign_roles(
        &mut self,
        function: &'static Function,
        roles: Roles,
    ) -> Result<(), &'static Function> {
        for cases in roles.steps {
            self.step_families.push(StepFamily { function, cases });
        }
        for name in roles.proved.into_iter().flat_map(|names| names.split(", ")) {
            self.contracts.push(Contract { function: name, steps: function });
        }
        for name in roles.loops {
            if let Some(other) = self.loops.insert(name, function) {
                return Err(other);
            }
        }
        for name in roles.replaced {
            let replacement = Replacement { name, function };
            if let Some(other) = self.replacements.insert(ItemPath::parse(name), replacement) {
                return Err(other.function);
            }
        }
        Ok(())
    }

    /// Names the function, constant or static that has just been lowered, and adds it.
    fn declare(
        &mut self,
        identifier: &syn::Ident,
        visibility: &syn::Visibility,
        mut function: Function,
        lowering: &mut Lowering,
    ) -> Lowered<&'static Function> {
        // The conversions to different lists need different names. Only the harness can call them.
        let owner = match lowering.implementation {
            Some(qualified) if lowering.owner == "Vec" && identifier == "from" => qualified,
            _ => lowering.owner,
        };
        let path = ItemPath { owner, name: name(identifier) };
        function.name = path.text();
        function.at = lowering.at(identifier);
        function.is_core = lowering.is_core;
        function.public = matches!(visibility, syn::Visibility::Public(_));
        function.is_exported = function.public || lowering.implementation.is_some();
        function.statements = mem::take(&mut lowering.statements);
        function.variables = mem::take(&mut lowering.variables);

        // Only a capital tells a constant from a function, or from a variable in a pattern.
        let needs_capital = function.kind != ItemKind::Function;
        let has_wrong_case = path.name.starts_with(char::is_uppercase) != needs_capital;
        let hides_builtin = path.is_free() && lists(BUILTINS, path.name);
        if hides_builtin || function.is_core && has_wrong_case {
            return lowering.refuse(identifier, "this name", Remedy::NAME);
        }

        let table = if function.is_core { &mut self.core } else { &mut self.harness };
        if let Some(other) = table.get(&path) {
            let what = format!("{} has the same name", other.at);
            let refusal = Refusal::new(Some(function.at), what, Remedy::NAME);
            if !function.is_core {
                return Err(refusal);
            }
            // The core may have several, such as `ServerId::fmt`, as long as no step calls them.
            function.kind = ItemKind::Duplicate;
            function.body = Some(Err(refusal));
        }

        let function = Box::leak(Box::new(function));
        table.insert(path, function);
        Ok(function)
    }
}

/// Translates a constant or static into a function without parameters.
fn constant(
    kind: ItemKind,
    ty: &syn::Type,
    value: &syn::Expr,
    lowering: &mut Lowering,
) -> Function {
    let result = lowering.ty(ty);
    let body = Some(lowering.expression(value));
    Function { kind, result, body, ..Function::default() }
}
