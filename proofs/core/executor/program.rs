//! Loads the core and the harness: the closed list of items and attributes.
//!
//! The executor finds an item by its name alone. So this file and `names` refuse whatever could
//! give a name a second meaning, or give an operator another meaning than the derived one.

use super::lower::{Lowered, Lowering, attribute, lists, name};
use super::names::{self, BUILTINS, RESERVED};
use super::refusal::{Refusal, Remedy};
use super::survey::survey;
use super::syntax::{Field, Function, Key, Pattern, Shape, Type};
use super::term::{Name, intern};
use quorate_proofs::ast::Description;
use rustc_hash::FxHashMap;
use std::path::{Path, PathBuf};
use syn::{ImplItem, Item};

/// The traits that the core may implement by hand. None is called implicitly.
const TRAITS: &str = "Display Debug Error Default From TryFrom FromIterator";

/// One case of the induction.
#[derive(Debug)]
pub struct Step {
    pub name: String,
    pub function: &'static Function,
    pub argument: Option<Name>,
}

pub struct Program {
    /// The files of the core, and those that the harness adds to it.
    pub files: Vec<Name>,
    pub core: FxHashMap<Key, &'static Function>,
    pub harness: FxHashMap<Key, &'static Function>,
    /// The functions of the harness that are called instead of others.
    pub replacements: FxHashMap<Key, (Name, &'static Function)>,
    /// The invariants of loops, by the name of their function.
    pub loops: FxHashMap<Name, &'static Function>,
    pub shapes: FxHashMap<Name, &'static Shape>,
    pub aliases: FxHashMap<Name, Type>,
    /// Types of the core, with the types that stand for them.
    pub models: Vec<(Name, Type)>,
    pub sorts: Vec<Name>,
    pub steps: Vec<Step>,
    pub protocol: Description,
}

fn parse(file: &str, text: &str) -> Result<syn::File, String> {
    syn::parse_file(text).map_err(|error| format!("{file}:{}: {error}", error.span().start().line))
}

pub fn split(name: Name) -> Key {
    name.split_once("::").unwrap_or(("", name))
}

pub fn joined((owner, name): Key) -> Name {
    intern(format!("{owner}::{name}").trim_start_matches("::"))
}

impl Program {
    fn new(protocol: Description) -> Program {
        let (files, core, harness, replacements, loops, shapes, aliases, models, sorts, steps) =
            Default::default();
        Program {
            files,
            core,
            harness,
            replacements,
            loops,
            shapes,
            aliases,
            models,
            sorts,
            steps,
            protocol,
        }
    }

    /// Loads the crate in the folder `core`, and the files of the harness.
    pub fn load(core: &Path, harness: &[PathBuf]) -> Result<&'static Program, String> {
        let read = |file: &Path| {
            quorate_text::read(file, 1 << 20)
                .map_err(|error| format!("{}: {error}", file.display()))
        };
        let harness = harness.iter().map(|file| Ok((file.display().to_string(), read(file)?)));
        Program::parse(
            &|file| read(&core.join(file)),
            &harness.collect::<Result<Vec<_>, String>>()?,
        )
    }

    /// Loads `lib.rs` and its modules, whose texts `core` returns, and the named texts of `harness`.
    pub fn parse(
        core: &dyn Fn(&str) -> Result<String, String>,
        harness: &[(String, String)],
    ) -> Result<&'static Program, String> {
        let protocol = quorate_proofs::parse(quorate_proofs::WITH_CLIENTS)
            .map_err(|error| error.to_string())?;
        let mut program = Program::new(protocol);
        program.declare_protocol();
        let mut files = vec![("lib.rs", parse("lib.rs", &core("lib.rs")?)?)];
        let mut lowering = Lowering::default();
        files[0].1.items.retain(|item| {
            let Item::Mod(syn::ItemMod { content: None, attrs, ident, .. }) = item else {
                return true;
            };
            let is_plain = attrs.is_empty()
                && name(ident).starts_with(char::is_lowercase)
                && !lists(RESERVED, name(ident));
            lowering.modules.extend(is_plain.then(|| name(ident)));
            !is_plain
        });
        let harness = harness.iter().map(|(file, text)| {
            let short = file.rsplit_once("harness/").map_or(&file[..], |(_, short)| short);
            Ok((intern(&format!("harness/{short}")), parse(file, text)?))
        });
        let harness: Vec<(Name, syn::File)> = harness.collect::<Result<_, String>>()?;
        let added = harness.iter().flat_map(|(_, syntax)| attribute(&syntax.attrs, "reads"));
        for file in lowering.modules.iter().map(|x| intern(&format!("{x}.rs"))).chain(added) {
            files.push((file, parse(file, &core(file)?)?));
        }
        program.files = files.iter().map(|(file, _)| *file).collect();
        let count = files.len();
        files.extend(harness);
        for (_, syntax) in &mut files {
            syntax.items.retain(
                |item| !matches!(item, Item::Mod(x) if attribute(&x.attrs, "cfg") == ["test"]),
            );
        }
        let refusals = names::check(&files[..count], &files[count..]);
        if !refusals.is_empty() {
            return Err(refusals.into_iter().map(String::from).collect::<Vec<_>>().join("\n"));
        }
        for (k, (file, syntax)) in files.iter().enumerate() {
            (lowering.file, lowering.is_core) = (*file, k < count);
            lowering.is_trusted = !file.starts_with("harness/checked/");
            syntax.items.iter().try_for_each(|item| program.item(item, &mut lowering))?;
        }
        for (file, syntax) in &files[..count] {
            (lowering.file, lowering.is_core) = (file, true);
            survey(syntax, Program::is_outside(file), &mut lowering)?;
        }
        program.link()?;
        Ok(Box::leak(Box::new(program)))
    }

    /// Returns whether one of [`Program::files`] belongs to another crate than the core.
    pub fn is_outside(file: &str) -> bool {
        file.starts_with("../")
    }

    /// Returns whether a name is that of one type, and not of a type parameter or an alias.
    pub fn is_concrete(&self, name: Name) -> bool {
        self.shapes.contains_key(name) || lists("Vec VecDeque u64 usize bool", name)
    }

    fn item(&mut self, item: &Item, lowering: &mut Lowering) -> Lowered<()> {
        lowering.owner = "";
        if let Item::Struct(syn::ItemStruct { ident, .. })
        | Item::Enum(syn::ItemEnum { ident, .. })
        | Item::Type(syn::ItemType { ident, .. }) = item
        {
            lowering.owner = name(ident);
            let is_odd = !name(ident).starts_with(char::is_uppercase);
            if self.shapes.contains_key(name(ident))
                || self.aliases.contains_key(name(ident))
                || lowering.is_core && is_odd
            {
                return lowering.refuse(ident, "a second type with this name", Remedy::NAME);
            }
        }
        match item {
            Item::ExternCrate(x) if x.ident == "alloc" && x.rename.is_none() => {}
            Item::Use(_) => {}
            Item::Struct(x) if !lowering.is_core && attribute(&x.attrs, "sort") == [""] => {
                self.sorts.push(name(&x.ident))
            }
            Item::Struct(x) => {
                self.shape(&x.ident, &x.generics, vec![("", &x.fields)], lowering)?
            }
            Item::Enum(x)
                if !x.variants.is_empty()
                    && x.variants.iter().all(|x| x.discriminant.is_none()) =>
            {
                self.shape(
                    &x.ident,
                    &x.generics,
                    x.variants.iter().map(|x| (name(&x.ident), &x.fields)).collect(),
                    lowering,
                )?;
            }
            Item::Type(alias) if alias.generics.params.is_empty() => {
                match attribute(&alias.attrs, "replaces")[..] {
                    [ty] if lowering.is_trusted => self.models.push((ty, lowering.ty(&alias.ty))),
                    _ => _ = self.aliases.insert(name(&alias.ident), lowering.ty(&alias.ty)),
                }
            }
            Item::Const(x) if x.ident == "_" => {}
            Item::Const(x) => self.constant("const", &x.ident, &x.ty, &x.expr, &x.vis, lowering)?,
            Item::Static(x) if !lowering.is_core => {
                self.constant("static", &x.ident, &x.ty, &x.expr, &x.vis, lowering)?
            }
            Item::Fn(x) => self.function(&x.attrs, &x.vis, &x.sig, &x.block, lowering)?,
            Item::Impl(block) => return self.implementation(block, lowering),
            _ => return lowering.refuse(item, "this item", Remedy::ITEM),
        }
        Ok(())
    }

    fn shape(
        &mut self,
        identifier: &syn::Ident,
        generics: &syn::Generics,
        variants: Vec<(Name, &syn::Fields)>,
        lowering: &mut Lowering,
    ) -> Lowered<()> {
        let generics = generics.type_params().map(|parameter| name(&parameter.ident)).collect();
        let at = lowering.is_core.then(|| lowering.at(identifier));
        let mut shape = Shape { name: lowering.owner, at, generics, ..Shape::default() };
        for (variant, fields) in variants {
            shape.variants.push(variant);
            for (k, field) in fields.iter().enumerate() {
                let name = field.ident.as_ref().map_or(intern(&k.to_string()), name);
                let ty = lowering.ty(&field.ty);
                if ty.mentions("?") {
                    return lowering.refuse(&field.ty, "a field of this type", Remedy::DATA);
                }
                shape.fields.push(Field {
                    index: shape.fields.len(),
                    variant,
                    name,
                    ty,
                    at: at.map(|_| lowering.at(&field.ty)),
                });
            }
        }
        self.shapes.insert(shape.name, Box::leak(Box::new(shape)));
        Ok(())
    }

    fn implementation(&mut self, block: &syn::ItemImpl, lowering: &mut Lowering) -> Lowered<()> {
        let implemented =
            block.trait_.as_ref().map(|(_, path, _)| lowering.key(path)).transpose()?;
        lowering.owner = lowering.ty(&block.self_ty).name;
        let is_own = lowering.owner.starts_with(char::is_uppercase)
            && (lowering.owner == "Vec" || !lists(RESERVED, lowering.owner));
        if lowering.is_core && !is_own || implemented.is_some_and(|(_, name)| !lists(TRAITS, name))
        {
            return lowering.refuse(&block.self_ty, "this implementation", Remedy::DERIVE);
        }
        block.items.iter().try_for_each(|item| match item {
            ImplItem::Fn(x) => self.function(&x.attrs, &x.vis, &x.sig, &x.block, lowering),
            ImplItem::Const(x) => {
                self.constant("const", &x.ident, &x.ty, &x.expr, &x.vis, lowering)
            }
            ImplItem::Type(_) => Ok(()),
            _ => lowering.refuse(item, "this item", Remedy::ITEM),
        })
    }

    fn constant(
        &mut self,
        keyword: Name,
        name: &syn::Ident,
        ty: &syn::Type,
        value: &syn::Expr,
        visibility: &syn::Visibility,
        lowering: &mut Lowering,
    ) -> Lowered<()> {
        let function = Function {
            keyword,
            result: lowering.ty(ty),
            body: Some(lowering.expression(value)),
            ..Function::default()
        };
        self.declare(name, visibility, function, lowering).map(drop)
    }

    fn function(
        &mut self,
        attributes: &[syn::Attribute],
        visibility: &syn::Visibility,
        signature: &syn::Signature,
        body: &syn::Block,
        lowering: &mut Lowering,
    ) -> Lowered<()> {
        let parameters = signature.inputs.iter().map(|input| match input {
            syn::FnArg::Receiver(receiver) => {
                Ok((Pattern::Bind("self"), lowering.ty(&receiver.ty)))
            }
            syn::FnArg::Typed(typed) => Ok((lowering.pattern(&typed.pat)?, lowering.ty(&typed.ty))),
        });
        let parameters: Vec<(Pattern, Type)> = parameters.collect::<Lowered<_>>()?;
        let [step, looping, replaces, splits] =
            ["step", "looping", "replaces", "splits"].map(|x| attribute(attributes, x));
        let is_odd = signature.asyncness.is_some()
            || signature.receiver().is_some_and(|x| x.colon_token.is_some());
        if is_odd || !lowering.is_trusted && step.len() + looping.len() + replaces.len() > 0 {
            return lowering.refuse(signature, "this kind of function", Remedy::ITEM);
        }
        let result = if let syn::ReturnType::Type(_, ty) = &signature.output {
            lowering.ty(ty)
        } else {
            Type::default()
        };
        let splits = step.len() + looping.len() + splits.len() > 0
            || parameters.iter().any(|(_, ty)| ty.name == "&mut");
        let function = Function {
            keyword: "fn",
            parameters,
            result,
            splits,
            is_replacement: !replaces.is_empty(),
            body: Some(lowering.block(body)),
            ..Function::default()
        };
        let function = self.declare(&signature.ident, visibility, function, lowering)?;
        self.steps.extend(step.into_iter().map(|cases| Step {
            name: cases.into(),
            function,
            argument: None,
        }));
        let other = looping.into_iter().find_map(|name| self.loops.insert(name, function));
        match other.or(replaces
            .into_iter()
            .find_map(|name| Some(self.replacements.insert(split(name), (name, function))?.1)))
        {
            Some(other) => lowering.refuse(
                signature,
                &format!("the same attribute as {}", other.at),
                Remedy::HARNESS,
            ),
            None => Ok(()),
        }
    }

    fn declare(
        &mut self,
        identifier: &syn::Ident,
        visibility: &syn::Visibility,
        mut function: Function,
        lowering: &mut Lowering,
    ) -> Lowered<&'static Function> {
        let key = (lowering.owner, name(identifier));
        function.name = joined(key);
        (function.at, function.is_core) = (lowering.at(identifier), lowering.is_core);
        function.public = matches!(visibility, syn::Visibility::Public(_));
        function.statements = std::mem::take(&mut lowering.statements);
        function.variables = std::mem::take(&mut lowering.variables);
        let table = if function.is_core { &mut self.core } else { &mut self.harness };
        let is_odd = key.1.starts_with(char::is_uppercase) == (function.keyword == "fn");
        if function.is_core && is_odd || lists(BUILTINS, key.1) && key.0.is_empty() {
            return lowering.refuse(identifier, "this name", Remedy::NAME);
        } else if let Some(other) = table.get(&key) {
            let why = format!("{} has the same name", other.at);
            let why = Refusal::new(Some(function.at), why, Remedy::NAME);
            (function.keyword, function.body) = ("duplicate", Some(Err(why.clone())));
            // The core may have several, such as `Vec::from`, as long as no step calls them.
            function.is_core.then_some(()).ok_or(why)?;
        }
        let function = Box::leak(Box::new(function));
        table.insert(key, function);
        Ok(function)
    }

    /// Returns whether a function may change its caller's values through a parameter of this type.
    fn lends(&self, ty: &Type, depth: usize) -> bool {
        let fields = self
            .shapes
            .get(ty.name)
            .into_iter()
            .flat_map(|shape| &shape.fields)
            .map(|field| &field.ty);
        let mut inner = fields.chain(&ty.arguments).chain(self.aliases.get(ty.name));
        lists("&mut FnMut FnOnce ?", ty.name)
            || depth > 12
            || ty.name != "&" && inner.any(|ty| self.lends(ty, depth + 1))
    }

    /// Checks the harness against the core, and makes a step of each case.
    fn link(&mut self) -> Lowered<()> {
        let modes = |function: &Function| {
            function
                .parameters
                .iter()
                .map(|(_, ty)| self.lends(ty, 0))
                .enumerate()
                .filter(|mode| mode.1)
                .collect::<Vec<_>>()
        };
        for (key, original) in &self.core {
            let other = self.harness.get(key);
            if let Some(other) = other.or(self.replacements.get(key).map(|x| &x.1).filter(|x| {
                modes(x) != modes(original)
                    || original.keyword == "duplicate"
                    || lists("open seal", key.1)
            })) {
                let what = format!("`{}` conflicts with {}", original.name, other.at);
                return Err(Refusal::new(Some(original.at), what, Remedy::CONTRACT));
            } else if self.aliases.contains_key(key.0) && key.1 != "from"
                || key.0.is_empty() && self.shapes.contains_key(key.1)
            {
                let what = "an item of an alias, or with the name of a type";
                let remedy = if key.0.is_empty() { Remedy::NAME } else { Remedy::DERIVE };
                return Err(Refusal::new(Some(original.at), what, remedy));
            }
        }
        for Step { name: cases, function, .. } in std::mem::take(&mut self.steps) {
            let arguments: Vec<Option<Name>> = match self.shapes.get(&cases[..]) {
                Some(shape) => shape.variants.iter().copied().map(Some).collect(),
                None if cases == "actions" => {
                    self.protocol.actions.iter().map(|x| Some(intern(&x.name))).collect()
                }
                None if cases.is_empty() => vec![None],
                None => {
                    let what = format!("there is no enum {cases}");
                    return Err(Refusal::new(Some(function.at), what, Remedy::rename(function.at)));
                }
            };
            let name = |argument: Option<Name>| {
                argument.map_or(function.name.into(), |x| format!("{}.{x}", function.name))
            };
            self.steps.extend(arguments.into_iter().map(|argument| Step {
                name: name(argument),
                function,
                argument,
            }));
        }
        Ok(())
    }
}
