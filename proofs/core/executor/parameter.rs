//! The one name that the core may share with the harness: a const parameter with a single value.
//!
//! The executor knows no types, so it cannot tell the value of a const parameter. The harness can
//! state it with `#[parameter_of("Type")] pub const SIZE: usize = VALUE;`. That is right if the
//! last argument of the type is always `VALUE` or `SIZE`, and no other type mentions `SIZE`. Then
//! rustc has nothing from which it could infer another value.

use super::lower::{Lowering, SourceFile, attribute, name};
use super::refusal::{Refusal, Remedy};
use super::term::Name;
use syn::visit::{self, Visit};
use syn::{GenericArgument, Ident, Item};

/// The const parameter `name` of the type `ty`, and the constant that is its value.
#[derive(Clone, Copy)]
pub(super) struct ConstParameter {
    ty: Name,
    name: Name,
    value: Name,
}

impl ConstParameter {
    /// Returns the parameters to which the harness gives a value.
    pub(super) fn all(harness: &[SourceFile]) -> Vec<ConstParameter> {
        let parameter = |item: &Item| {
            let Item::Const(constant) = item else { return None };
            let syn::Expr::Path(value) = &*constant.expr else { return None };
            let ty = attribute(&constant.attrs, "parameter_of").pop()?;
            let value = name(value.path.get_ident()?);
            Some(ConstParameter { ty, name: name(&constant.ident), value })
        };
        harness.iter().flat_map(|file| &file.syntax.items).filter_map(parameter).collect()
    }

    /// Returns whether an identifier declares this parameter, in the struct or in an `impl`. rustc
    /// demands that the header of an `impl` mentions it in a type, which can only be the struct.
    pub(super) fn is_declared_by(&self, identifier: &Ident, file: &syn::File) -> bool {
        let mut declared = file.items.iter().filter_map(|item| match item {
            Item::Struct(item) if name(&item.ident) == self.ty => {
                item.generics.const_params().last()
            }
            Item::Impl(item) => item.generics.const_params().last(),
            _ => None,
        });
        name(identifier) == self.name && declared.any(|last| std::ptr::eq(&last.ident, identifier))
    }

    /// Returns a refusal for each place that could give the parameter another value.
    pub(super) fn other_values(&self, file: &syn::File, lowering: &Lowering) -> Vec<Refusal> {
        let mut uses = Uses { parameter: self, depth: 0, others: Vec::new() };
        uses.visit_file(file);
        let what = format!("this may give `{}` another size", self.ty);
        let remedy = Remedy::argument(self.ty, self.name, self.value);
        uses.others.iter().map(|span| lowering.refusal(span, &what, remedy)).collect()
    }
}

/// Searches a file for the places that could give a parameter another value.
struct Uses<'a> {
    parameter: &'a ConstParameter,
    /// The number of types around the current node.
    depth: usize,
    others: Vec<proc_macro2::Span>,
}

impl Visit<'_> for Uses<'_> {
    fn visit_type(&mut self, ty: &syn::Type) {
        self.depth += 1;
        visit::visit_type(self, ty);
        self.depth -= 1;
    }

    fn visit_path_segment(&mut self, segment: &syn::PathSegment) {
        let own = name(&segment.ident);
        let ConstParameter { ty, name: parameter, value } = *self.parameter;

        let is_right = match &segment.arguments {
            syn::PathArguments::AngleBracketed(list) if own == ty => {
                for other in list.args.iter().rev().skip(1) {
                    self.visit_generic_argument(other);
                }
                matches!(list.args.last(), Some(GenericArgument::Type(syn::Type::Path(last)))
                    if last.path.is_ident(value) || last.path.is_ident(parameter))
            }
            arguments => {
                self.visit_path_arguments(arguments);
                own != parameter || self.depth == 0
            }
        };
        if !is_right {
            self.others.push(segment.ident.span());
        }
    }

    /// The arguments of a macro are only tokens here.
    fn visit_macro(&mut self, call: &syn::Macro) {
        if call.tokens.to_string().contains(self.parameter.ty) {
            self.others.push(call.bang_token.span);
        }
    }
}
