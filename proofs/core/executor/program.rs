//! Loads the core and the harness into one program.
//!
//! The executor finds an item by its name alone. So loading refuses whatever could give a name a
//! second meaning, or give an operator another meaning than the derived one.

use super::lower::{Lowering, SourceFile, attribute, lists, name};
use super::names::{self, RESERVED};
use super::survey::survey;
use super::syntax::{Function, ItemPath, Shape, Type};
use super::term::{Name, intern};
use quorate_proofs::ast::Description;
use rustc_hash::FxHashMap;
use std::path::{Path, PathBuf};
use syn::Item;

/// The size of the largest source file.
pub const MAX_SOURCE_BYTES: u64 = 1 << 20;

/// The file of the harness that models Rust's library.
pub(super) const LIBRARY: &str = "harness/library.rs";

/// One case of the induction.
#[derive(Debug)]
pub struct Step {
    /// The name of the function, followed by a dot and the argument if there is one.
    pub name: String,
    /// A function of the harness.
    pub function: &'static Function,
    /// The name of a variant or of an abstract action, or the path of a function.
    pub argument: Option<Name>,
}

impl Step {
    /// Returns whether this is the name of the step, or of its family.
    pub fn is_named(&self, name: &str) -> bool {
        self.name == name || self.function.name == name
    }
}

/// One name in an attribute `proves`.
pub struct Contract {
    /// A function of the core.
    pub function: Name,
    /// The function of the steps whose goals state its result.
    pub steps: &'static Function,
}

/// An attribute `step`, which `linking` expands once all enums are known.
pub(super) struct StepFamily {
    pub function: &'static Function,
    /// The argument of the attribute: an enum, `actions`, the path of a function, or nothing.
    pub cases: Name,
}

/// A function of the harness that is called instead of another.
pub struct Replacement {
    /// The name of the other function.
    pub name: Name,
    /// What runs instead.
    pub function: &'static Function,
}

/// A type of the harness that stands for one of the core.
pub(super) struct Model {
    pub original: Name,
    pub ty: Type,
}

/// The items of the core and the harness, and the abstract protocol.
pub struct Program {
    /// The files of the core, and those that the harness adds to it.
    pub files: Vec<Name>,
    /// The functions and constants of these files.
    pub core: FxHashMap<ItemPath, &'static Function>,
    /// The functions, constants and statics of the harness.
    pub harness: FxHashMap<ItemPath, &'static Function>,
    /// The replacements, by the path of the function that they replace.
    pub replacements: FxHashMap<ItemPath, Replacement>,
    /// The invariants of loops, by the name of their function.
    pub loops: FxHashMap<Name, &'static Function>,
    /// All structs and enums.
    pub shapes: FxHashMap<Name, &'static Shape>,
    /// The type aliases that are no models.
    pub aliases: FxHashMap<Name, Type>,
    /// The cases of the induction.
    pub steps: Vec<Step>,
    /// The functions whose results a step proves.
    pub contracts: Vec<Contract>,
    pub(super) step_families: Vec<StepFamily>,
    pub(super) models: Vec<Model>,
    /// The uninterpreted sorts.
    pub(super) sorts: Vec<Name>,
    pub(super) protocol: Description,
}

impl Program {
    fn new(protocol: Description) -> Program {
        Program {
            files: Vec::new(),
            core: FxHashMap::default(),
            harness: FxHashMap::default(),
            replacements: FxHashMap::default(),
            loops: FxHashMap::default(),
            shapes: FxHashMap::default(),
            aliases: FxHashMap::default(),
            steps: Vec::new(),
            contracts: Vec::new(),
            step_families: Vec::new(),
            models: Vec::new(),
            sorts: Vec::new(),
            protocol,
        }
    }

    /// Loads the crate in the folder `core`, and the files of the harness.
    pub fn load(core: &Path, harness: &[PathBuf]) -> Result<&'static Program, String> {
        let read = |file: &Path| {
            quorate_text::read(file, MAX_SOURCE_BYTES)
                .map_err(|error| format!("{}: {error}", file.display()))
        };
        let harness = harness.iter().map(|file| Ok((file.display().to_string(), read(file)?)));
        let harness: Vec<_> = harness.collect::<Result<_, String>>()?;
        Program::parse(&|file| read(&core.join(file)), &harness)
    }

    /// Loads `lib.rs` and its modules, whose texts `core` returns, and the texts of `harness`.
    pub fn parse(
        core: &dyn Fn(&str) -> Result<String, String>,
        harness: &[(String, String)],
    ) -> Result<&'static Program, String> {
        let protocol = quorate_proofs::parse(quorate_proofs::WITH_CLIENTS)
            .map_err(|error| error.to_string())?;
        let Sources { modules, core, harness } = Sources::parse(core, harness)?;

        let refusals = names::check(&core, &harness);
        if !refusals.is_empty() {
            return Err(refusals.into_iter().map(String::from).collect::<Vec<_>>().join("\n"));
        }

        let mut program = Program::new(protocol);
        program.declare_protocol();
        program.files = core.iter().map(|file| file.name).collect();
        let mut lowering = Lowering { modules, is_core: true, ..Lowering::default() };
        for file in &core {
            program.declare_file(file, &mut lowering)?;
        }
        lowering.is_core = false;
        // These constants decide which steps exist, so only a trusted file may define them.
        let trusted = harness.iter().filter(|file| file.is_trusted());
        let items = trusted.flat_map(|file| &file.syntax.items);
        lowering.texts = items.filter_map(text_constant).collect();
        for file in &harness {
            program.declare_file(file, &mut lowering)?;
        }

        lowering.is_core = true;
        for file in &core {
            lowering.file = file.name;
            survey(&file.syntax, Program::is_outside(file.name), &mut lowering)?;
        }

        program.link()?;
        Ok(Box::leak(Box::new(program)))
    }

    /// Returns whether one of [`Program::files`] belongs to another crate than the core.
    pub fn is_outside(file: &str) -> bool {
        file.starts_with("../")
    }

    /// Returns whether a name is that of one type, and not of a type parameter or an alias.
    pub(super) fn is_concrete(&self, name: Name) -> bool {
        self.shapes.contains_key(name) || lists("Vec VecDeque u64 usize bool", name)
    }

    /// Returns the type of the core that a type of the harness stands for, if that is a model.
    pub(super) fn modelled_by(&self, ty: Name) -> Option<Name> {
        self.models.iter().find(|model| model.ty.name == ty).map(|model| model.original)
    }
}

/// All files of a program.
struct Sources {
    /// The modules that the core's `lib.rs` declares.
    modules: Vec<Name>,
    core: Vec<SourceFile>,
    harness: Vec<SourceFile>,
}

impl Sources {
    /// Finds and parses the files.
    fn parse(
        text_of: &dyn Fn(&str) -> Result<String, String>,
        harness_texts: &[(String, String)],
    ) -> Result<Sources, String> {
        // Any other kind of module stays among the items, where it is refused.
        let mut root = parse_file("lib.rs", &text_of("lib.rs")?)?;
        let modules: Vec<Name> = root.items.iter().filter_map(plain_module).collect();
        root.items.retain(|item| plain_module(item).is_none());

        let mut harness = Vec::new();
        for (file, text) in harness_texts {
            let short = file.rsplit_once("harness/").map_or(&file[..], |(_, short)| short);
            let name = intern(&format!("harness/{short}"));
            harness.push(SourceFile { name, syntax: parse_file(file, text)? });
        }

        let mut core = vec![SourceFile { name: "lib.rs", syntax: root }];
        let of_modules = modules.iter().map(|module| intern(&format!("{module}.rs")));
        let added = harness.iter().flat_map(|file| attribute(&file.syntax.attrs, "reads"));
        for name in of_modules.chain(added) {
            core.push(SourceFile { name, syntax: parse_file(name, &text_of(name)?)? });
        }
        Ok(Sources { modules, core, harness })
    }
}

/// Parses a file without its modules of tests, which rustc omits from a server too.
fn parse_file(file: &str, text: &str) -> Result<syn::File, String> {
    let mut syntax = syn::parse_file(text)
        .map_err(|error| format!("{file}:{}: {error}", error.span().start().line))?;
    syntax.items.retain(|item| match item {
        Item::Mod(module) => attribute(&module.attrs, "cfg") != ["test"],
        _ => true,
    });
    Ok(syntax)
}

/// Returns the name and the text in `const NAME: &str = "text";`.
fn text_constant(item: &Item) -> Option<(Name, Name)> {
    let Item::Const(constant) = item else { return None };
    let syn::Expr::Lit(syn::ExprLit { lit: syn::Lit::Str(text), .. }) = &*constant.expr else {
        return None;
    };
    Some((name(&constant.ident), intern(&text.value())))
}

/// Returns the name in `mod name;`, unless it could hide a type or a crate. An attribute could
/// select another file.
fn plain_module(item: &Item) -> Option<Name> {
    let Item::Mod(syn::ItemMod { content: None, attrs, ident, .. }) = item else { return None };
    let name = name(ident);
    let is_plain =
        attrs.is_empty() && name.starts_with(char::is_lowercase) && !lists(RESERVED, name);
    is_plain.then_some(name)
}
