//! Refuses a core that has grown beyond what the steps of the proof cover.
//!
//! The steps execute whatever `step_into` calls. They would not notice a new kind of output, a new
//! function with which a caller makes a value, or another encoding. So this file lists them all.

use crate::executor::lower::{lists, name, receiver_type};
use crate::executor::term::Name;
use crate::executor::{Program, Type};
use syn::spanned::Spanned;
use syn::visit::{self, Visit};

/// The structs that tell the caller what to do, with the fields that the proof knows.
const OUTPUTS: [(&str, &str); 5] = [
    ("Effects", "write send restore apply reply timers events replaced"),
    ("Write", "snapshot truncate_to entries term voted_for action"),
    ("Applied", "first last"),
    ("Reply", "request outcome"),
    ("Timers", "election heartbeat"),
];

/// The types that the proof checks when they leave a step, and the only fields that may hold them.
const CHECKED: &str = "Message Write Outcome Applied";
const CARRIERS: &str = "Envelope::message Input::Receive::0 Reply::outcome Step::effects \
    Effects::write Effects::send Effects::apply Effects::reply";

/// The types whose invariant the proof assumes of any value. Their fields are private to a file,
/// and each function of it that makes or changes a value is a case of a step.
const GUARDED: [[&str; 3]; 4] = [
    ["ServerSet", "types.rs", "new_set"],
    ["Configuration", "configuration.rs", "new_configuration"],
    ["Log", "log.rs", "log"],
    ["LogParts", "parts.rs", "log_parts"],
];

/// The makers that other steps prove.
const PROVED: &str = "ServerSet::EMPTY ServerSet::default ServerSet::insert ServerSet::from_iter \
    ServerSet::try_from Configuration::try_from Configuration::settled State::new State::recover \
    Effects::default Effects::clear step step_into";

/// The makers that no step proves. The proof assumes that the core gets none of their results.
pub const EXCLUDED: &str =
    "ServerSet::subsets LogParts::deserialize Log::deserialize State::deserialize";

/// All attributes `serde`, with their owners. Without one, serde encodes each field as it is.
const ENCODINGS: [(&str, &str); 4] = [
    ("ServerSet", r#"#[serde(try_from = "Vec<ServerId>", into = "Vec<ServerId>")]"#),
    ("Configuration", r#"#[serde(try_from = "Sets", into = "Sets")]"#),
    ("Founders", r#"#[serde(try_from = "Vec<Member>", into = "Vec<Member>")]"#),
    ("Effects::replaced", "#[serde(skip)]"),
];

/// Checks the files of a program, whose texts `core` returns.
pub fn check(
    program: &Program,
    core: &dyn Fn(&str) -> Result<String, String>,
) -> Result<(), String> {
    let mut complaints = Vec::new();
    for file in &program.files {
        let syntax = syn::parse_file(&core(file)?).map_err(|error| format!("{file}: {error}"))?;
        Scope { program, file, owners: Vec::new(), complaints: &mut complaints }
            .visit_file(&syntax);
    }
    if complaints.is_empty() { Ok(()) } else { Err(complaints.join("\n")) }
}

struct Scope<'a> {
    program: &'a Program,
    file: Name,
    /// The type, variant and field around the current node.
    owners: Vec<String>,
    complaints: &'a mut Vec<String>,
}

impl Scope<'_> {
    fn require(&mut self, holds: bool, node: &impl Spanned, what: &str, remedy: &str) {
        if !holds {
            let (file, line, item) = (self.file, node.span().start().line, self.owners.join("::"));
            self.complaints.push(format!("{file}:{line}: `{item}` {what}. {remedy}."));
        }
    }

    fn within(&mut self, owner: impl ToString, run: impl FnOnce(&mut Self)) {
        self.owners.push(owner.to_string());
        run(self);
        self.owners.pop();
    }

    /// Returns whether one of these types is a wanted one, or contains one at any depth.
    fn holds(&self, types: &[Name], wanted: &str) -> bool {
        let mut open: Vec<Type> = types.iter().map(|name| Type::named(name)).collect();
        let mut seen = std::collections::BTreeSet::new();
        while let Some(ty) = open.pop() {
            if seen.insert(ty.name) {
                let fields = self.program.shapes.get(ty.name).into_iter().flat_map(|x| &x.fields);
                open.extend(
                    fields.map(|x| &x.ty).chain(self.program.aliases.get(ty.name)).cloned(),
                );
            }
            open.extend(ty.arguments);
        }
        seen.iter().any(|name| *name == "?" || lists(wanted, name))
    }

    /// Checks a function or constant that gives its caller values of these types.
    fn maker(&mut self, item: &syn::Ident, types: &[Name], is_public: bool) {
        let guarded =
            GUARDED.iter().find(|[ty, file, _]| *file == self.file && self.holds(types, ty));
        let is_output = self.holds(types, CHECKED) || self.holds(types, "State");
        let (owner, steps) = match guarded {
            Some([ty, _, steps]) => (*ty, *steps),
            None if is_output && Program::is_outside(self.file) => ("", "transport"),
            None if is_output && is_public => ("", ""),
            None => return,
        };
        let step = format!("{steps}.{item}");
        let has_step =
            self.owners.concat() == owner && self.program.steps.iter().any(|x| x.name == step);
        let remedy = match steps {
            "" => "Add a step to the harness, and the name to proofs/core/scope.rs".into(),
            _ => format!("Add the step `{step}` to proofs/core/harness/trusted"),
        };
        self.within(item, |scope| {
            let is_listed = [PROVED, EXCLUDED].iter().any(|x| lists(x, &scope.owners.join("::")));
            let what = "makes or changes a value that the proof relies on";
            scope.require(has_step || is_listed, item, what, &remedy);
        });
    }
}

impl<'ast> Visit<'ast> for Scope<'_> {
    /// The executor accepts only modules of tests inside of a file.
    fn visit_item_mod(&mut self, _: &'ast syn::ItemMod) {}

    fn visit_item_struct(&mut self, item: &'ast syn::ItemStruct) {
        let ty = name(&item.ident);
        self.within(ty, |scope| {
            visit::visit_item_struct(scope, item);
            let is_converted = item.attrs.iter().any(|x| x.path().is_ident("serde"));
            let is_plain = GUARDED.iter().all(|guarded| guarded[0] != ty) && ty != "State";
            let derives = item.attrs.iter().filter(|x| x.path().is_ident("derive"));
            let derived: String = derives.filter_map(|x| x.span().source_text()).collect();
            for (derive, makes) in [("Default", true), ("Deserialize", !is_converted && !is_plain)]
            {
                if makes && derived.contains(derive) {
                    scope.maker(
                        &syn::Ident::new(&derive.to_lowercase(), item.ident.span()),
                        &[ty],
                        true,
                    );
                }
            }
        });
    }

    fn visit_item_enum(&mut self, item: &'ast syn::ItemEnum) {
        self.within(name(&item.ident), |scope| visit::visit_item_enum(scope, item));
    }

    fn visit_variant(&mut self, variant: &'ast syn::Variant) {
        self.within(&variant.ident, |scope| visit::visit_variant(scope, variant));
    }

    fn visit_fields(&mut self, fields: &'ast syn::Fields) {
        let owner = self.owners.join("::");
        for (k, field) in fields.iter().enumerate() {
            let own = field.ident.as_ref().map_or(k.to_string(), ToString::to_string);
            let is_known = OUTPUTS.iter().all(|(ty, known)| *ty != owner || lists(known, &own))
                && (lists(CARRIERS, &format!("{owner}::{own}"))
                    || !self.holds(&names(&field.ty), CHECKED));
            let is_private =
                |file| file == self.file && matches!(field.vis, syn::Visibility::Inherited);
            let exposed = GUARDED.iter().find(|[ty, file, _]| *ty == owner && !is_private(*file));
            self.within(own, |scope| {
                let remedy = "Give it a meaning in the harness, and add it to proofs/core/scope.rs";
                scope.require(is_known, &field.ty, "is an output that no step checks", remedy);
                if let Some([_, file, _]) = exposed {
                    let what = format!("must be private to {file}");
                    scope.require(false, &field.ty, &what, "Add a method that reads it");
                }
                scope.visit_field(field);
            });
        }
    }

    fn visit_attribute(&mut self, attribute: &'ast syn::Attribute) {
        if attribute.path().is_ident("serde") {
            let (owner, text) = (self.owners.join("::"), attribute.span().source_text());
            let is_known = ENCODINGS.contains(&(&owner, &text.unwrap_or_default()));
            let remedy = "Show that it keeps each value, and add it to proofs/core/scope.rs";
            self.require(is_known, attribute, "has a new encoding", remedy);
        }
    }

    fn visit_item_fn(&mut self, item: &'ast syn::ItemFn) {
        self.maker(&item.sig.ident, &outputs(&item.sig), is_public(&item.vis));
    }

    fn visit_item_const(&mut self, item: &'ast syn::ItemConst) {
        self.maker(&item.ident, &names(&item.ty), is_public(&item.vis));
    }

    fn visit_item_impl(&mut self, block: &'ast syn::ItemImpl) {
        let own = names(&block.self_ty);
        for item in &block.items {
            let (item, mut types, visibility) = match item {
                syn::ImplItem::Fn(x) => (&x.sig.ident, outputs(&x.sig), &x.vis),
                syn::ImplItem::Const(x) => (&x.ident, names(&x.ty), &x.vis),
                syn::ImplItem::Type(x) => (&x.ident, names(&x.ty), &x.vis),
                _ => continue,
            };
            if types.contains(&"Self") {
                types.extend(&own);
            }
            let owner = own.iter().find(|name| name.starts_with(char::is_uppercase));
            let is_public = block.trait_.is_some() || is_public(visibility);
            self.within(owner.unwrap_or(&"?"), |scope| scope.maker(item, &types, is_public));
        }
    }
}

fn is_public(visibility: &syn::Visibility) -> bool {
    matches!(visibility, syn::Visibility::Public(_))
}

/// Returns the names in a type, with `mut` for each `&mut` and `Fn` for each function pointer.
fn names(ty: &syn::Type) -> Vec<Name> {
    struct Names(Vec<Name>);
    impl Visit<'_> for Names {
        fn visit_ident(&mut self, identifier: &syn::Ident) {
            self.0.push(name(identifier));
        }
        fn visit_type(&mut self, ty: &syn::Type) {
            match ty {
                syn::Type::Reference(to) if to.mutability.is_some() => self.0.push("mut"),
                syn::Type::FnPtr(_) => self.0.push("Fn"),
                _ => {}
            }
            visit::visit_type(self, ty);
        }
    }
    let mut names = Names(Vec::new());
    names.visit_type(ty);
    names.0
}

/// Returns the names of the types that a function returns, changes, or passes to a closure.
fn outputs(signature: &syn::Signature) -> Vec<Name> {
    let inputs = signature.inputs.iter().map(|input| match input {
        syn::FnArg::Receiver(receiver) => names(&receiver_type(receiver)),
        syn::FnArg::Typed(typed) => names(&typed.ty),
    });
    let lent = inputs.filter(|names| names.iter().any(|x| lists("mut Fn FnMut FnOnce Extend", x)));
    let result =
        if let syn::ReturnType::Type(_, ty) = &signature.output { names(ty) } else { vec![] };
    lent.flatten().chain(result).collect()
}
