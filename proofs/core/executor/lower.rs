//! The closed list of Rust expressions, patterns and types. Everything else is refused.
//!
//! Some forms become simpler ones here: `?` and `matches!` a `match`, `for_each` a `for`, and
//! arithmetic, ranges and assertions calls of `harness/library.rs`.

use super::refusal::{Refusal, Remedy};
use super::syntax::{
    Arm, At, Closure, Code, Comparison, Connective, Expression, ItemPath, Kind, MAX_TUPLE,
    Parameter, Pattern, Type, Width,
};
use super::term::{Name, Term, intern};
use std::collections::BTreeMap;
use syn::parse::{Parse, ParseStream};
use syn::punctuated::Punctuated;
use syn::spanned::Spanned;
use syn::{BinOp, Expr, Lit, Pat, Stmt, Token, UnOp};

/// A result whose error has a file and line.
pub(super) type Lowered<T> = Result<T, Refusal>;

/// The items of other crates that the core may import, or name by their full path.
pub(super) const IMPORTS: &str = "alloc::vec alloc::vec::Vec alloc::boxed::Box alloc::borrow::Cow \
    alloc::string::String alloc::collections::VecDeque alloc::collections::BTreeMap \
    alloc::collections::BTreeSet core::fmt core::mem core::num::NonZeroU32 core::error::Error \
    serde::Serialize serde::Deserialize";

/// The built-ins that the files in `harness/checked` must not use, because they assume something.
const TRUSTED: &str = "know assume forget stop read unread";

/// The variable that a translation introduces. No identifier of the source can clash with it.
const ITEM: Name = "#item";

/// The proof is about a build without debug assertions.
const DEBUG_ASSERTIONS: bool = false;

/// Returns whether a word is in a list of words that are separated by spaces.
pub fn lists(words: &str, word: &str) -> bool {
    words.split(' ').any(|listed| listed == word)
}

/// Returns the argument of each attribute with this name, or "" for one that has none.
pub(super) fn attribute(attributes: &[syn::Attribute], wanted: &str) -> Vec<Name> {
    let found = attributes.iter().filter(|attribute| attribute.path().is_ident(wanted));
    let tokens = found.map(|found| found.meta.require_list().map(|list| list.tokens.to_string()));
    tokens.map(|tokens| intern(tokens.unwrap_or_default().trim_matches('"'))).collect()
}

/// Returns the name of an identifier. In Rust, `r#name` is the same as `name`.
pub fn name(identifier: &syn::Ident) -> Name {
    intern(identifier.to_string().trim_start_matches("r#"))
}

/// A parsed file of the core or the harness.
pub(super) struct SourceFile {
    pub name: Name,
    pub syntax: syn::File,
}

impl SourceFile {
    /// Returns whether the file may assume something.
    pub(super) fn is_trusted(&self) -> bool {
        !self.name.starts_with("harness/checked/")
    }
}

/// Translates the items of one file.
#[derive(Default)]
pub(super) struct Lowering {
    pub file: Name,
    pub is_core: bool,
    /// Whether the file may assume something.
    pub is_trusted: bool,
    /// The modules of the core.
    pub modules: Vec<Name>,
    /// The constants of trusted files that are literal texts.
    pub texts: BTreeMap<Name, Name>,
    /// The meaning of `Self`.
    pub owner: Name,
    /// The current implementation of a trait, in the form `<Type as Trait>`.
    pub implementation: Option<Name>,
    /// The statements of the current item so far.
    pub statements: Vec<At>,
    /// The variables that it has bound so far.
    pub variables: Vec<Name>,
    /// The names that expressions have used so far, from which a closure takes its captures.
    pub used_names: Vec<Name>,
}

impl Lowering {
    /// Returns a translator that only locates refusals in a file.
    pub(super) fn of(file: Name) -> Lowering {
        Lowering { file, ..Lowering::default() }
    }

    /// Returns where a node begins.
    pub(super) fn at(&self, node: &impl Spanned) -> At {
        let start = node.span().start();
        At { file: self.file, line: start.line, column: start.column }
    }

    /// Returns a refusal that quotes the first line of a node.
    pub(super) fn refusal(&self, node: &impl Spanned, what: &str, remedy: Remedy) -> Refusal {
        let text = node.span().source_text().unwrap_or_default();
        let what = format!("{what}: `{}`", text.lines().next().unwrap_or_default());
        Refusal::new(Some(self.at(node)), what, remedy)
    }

    /// Fails with such a refusal.
    pub(super) fn refuse<T>(&self, node: &impl Spanned, what: &str, remedy: Remedy) -> Lowered<T> {
        Err(self.refusal(node, what, remedy))
    }

    /// Returns the item that a path names. This is right because no two items have one name.
    pub(super) fn item_path(&self, path: &syn::Path) -> Lowered<ItemPath> {
        let names: Vec<Name> = path.segments.iter().map(|segment| name(&segment.ident)).collect();

        // Drop the crate and the module.
        let imported = (2..=names.len()).rfind(|end| lists(IMPORTS, &names[..*end].join("::")));
        let local = match &names[..] {
            ["crate", module, rest @ ..] if !rest.is_empty() && self.modules.contains(module) => {
                rest
            }
            ["crate", rest @ ..] => rest,
            _ => &names[imported.map_or(0, |end| end - 1)..],
        };

        let own = |name| if name == "Self" { self.owner } else { name };
        match *local {
            // A variable could hide the function.
            [item] if names.len() > 1 && item.starts_with(|first: char| !first.is_uppercase()) => {
                self.refuse(path, "the full path of a function", Remedy::PATH)
            }
            [item] if self.is_trusted || !lists(TRUSTED, item) => Ok(ItemPath::free(own(item))),
            [owner, item] => Ok(ItemPath { owner: own(owner), name: item }),
            _ => self.refuse(path, "this path", Remedy::PATH),
        }
    }

    /// Translates a type. One that is not known is `?`, of which the executor cannot make values.
    pub(super) fn ty(&mut self, ty: &syn::Type) -> Type {
        let of = |name, arguments| Type { name, arguments, length: None };
        match ty {
            syn::Type::Infer(_) => Type::default(),
            syn::Type::Path(syn::TypePath { qself: None, path, .. }) => self.named_type(path),
            syn::Type::Reference(to) => {
                of(if to.mutability.is_some() { "&mut" } else { "&" }, vec![self.ty(&to.elem)])
            }
            syn::Type::Tuple(tuple) => of("()", tuple.elems.iter().map(|ty| self.ty(ty)).collect()),
            syn::Type::Slice(slice) => of("[]", vec![self.ty(&slice.elem)]),
            syn::Type::Array(array) => Type {
                length: self.expression(&array.len).ok(),
                ..of("[;]", vec![self.ty(&array.elem)])
            },
            syn::Type::ImplTrait(bounds) => of("impl", self.bounds(&bounds.bounds)),
            _ => Type::named("?"),
        }
    }

    /// Translates the traits among some bounds, as if they were types.
    pub(super) fn bounds(
        &mut self,
        bounds: &Punctuated<syn::TypeParamBound, Token![+]>,
    ) -> Vec<Type> {
        let traits = bounds.iter().filter_map(|bound| match bound {
            syn::TypeParamBound::Trait(bound) => Some(self.named_type(&bound.path)),
            _ => None,
        });
        traits.collect()
    }

    /// Translates a type with a name. An associated type is not known.
    fn named_type(&mut self, path: &syn::Path) -> Type {
        match self.item_path(path) {
            Ok(item) if item.is_free() => {
                Type { name: item.name, arguments: self.type_arguments(path), length: None }
            }
            _ => Type::named("?"),
        }
    }

    /// Translates the types in the angle brackets at the end of a path.
    fn type_arguments(&mut self, path: &syn::Path) -> Vec<Type> {
        let last = path.segments.last().map(|segment| &segment.arguments);
        let Some(syn::PathArguments::AngleBracketed(list)) = last else { return Vec::new() };
        let types = list.args.iter().filter_map(|argument| match argument {
            syn::GenericArgument::Type(ty)
            | syn::GenericArgument::AssocType(syn::AssocType { ty, .. }) => Some(self.ty(ty)),
            _ => None,
        });
        types.collect()
    }

    /// Translates a pattern that may have a type.
    fn parameter(&mut self, pattern: &Pat) -> Lowered<Parameter> {
        Ok(match pattern {
            Pat::Type(typed) => {
                Parameter { pattern: self.pattern(&typed.pat)?, ty: self.ty(&typed.ty) }
            }
            _ => Parameter { pattern: self.pattern(pattern)?, ty: Type::default() },
        })
    }

    /// Translates a pattern. `ref` is refused, because the executor matches a copy of the value.
    pub(super) fn pattern(&mut self, pattern: &Pat) -> Lowered<Pattern> {
        Ok(match pattern {
            Pat::Wild(_) => Pattern::Any,
            Pat::Lit(literal) => Pattern::Literal(self.expression(&Expr::Lit(literal.clone()))?),
            // Constants, variants and types begin with a capital, and nothing else may.
            Pat::Ident(syn::PatIdent { by_ref: None, subpat: None, ident, .. }) => {
                let name = name(ident);
                if name.starts_with(char::is_uppercase) {
                    Pattern::Data { path: ItemPath::free(name), fields: vec![] }
                } else {
                    self.variables.push(name);
                    Pattern::Bind(name)
                }
            }
            Pat::Reference(to) => Pattern::Reference(self.pattern(&to.pat)?.into()),
            Pat::Or(or) => {
                Pattern::Or(or.cases.iter().map(|case| self.pattern(case)).collect::<Lowered<_>>()?)
            }

            Pat::Path(syn::PatPath { qself: None, path, .. }) => {
                Pattern::Data { path: self.item_path(path)?, fields: vec![] }
            }
            Pat::Tuple(tuple) => {
                Pattern::Data { path: ItemPath::free("()"), fields: self.positional(&tuple.elems)? }
            }
            Pat::TupleStruct(syn::PatTupleStruct { qself: None, path, elems, .. }) => {
                Pattern::Data { path: self.item_path(path)?, fields: self.positional(elems)? }
            }
            Pat::Struct(syn::PatStruct { qself: None, path, fields: written, .. }) => {
                let mut fields = Vec::new();
                for field in written {
                    fields.push((member(&field.member), self.pattern(&field.pat)?));
                }
                Pattern::Data { path: self.item_path(path)?, fields }
            }
            _ => return self.refuse(pattern, "this pattern", Remedy::PATTERN),
        })
    }

    /// Names patterns by their positions. A `..` must be last, because it would shift the others.
    fn positional(&mut self, parts: &Punctuated<Pat, Token![,]>) -> Lowered<Vec<(Name, Pattern)>> {
        let has_rest = matches!(parts.last(), Some(Pat::Rest(_)));
        let count = if has_rest { parts.len() - 1 } else { parts.len() };
        (0..count).map(|k| Ok((intern(&k.to_string()), self.pattern(&parts[k])?))).collect()
    }

    /// Translates several expressions.
    fn all<'a>(&mut self, list: impl IntoIterator<Item = &'a Expr>) -> Lowered<Vec<Code>> {
        list.into_iter().map(|expression| self.expression(expression)).collect()
    }

    /// Marks code that some path must reach.
    fn statement(&mut self, inner: Code) -> Code {
        self.statements.push(inner.at);
        if self.is_core { code(inner.at, Kind::Statement(inner)) } else { inner }
    }

    /// Translates a block.
    pub(super) fn block(&mut self, block: &syn::Block) -> Lowered<Code> {
        let mut list = Vec::new();
        for statement in &block.stmts {
            let at = self.at(statement);
            let lowered = match statement {
                Stmt::Expr(expression, _) => self.expression(expression)?,
                Stmt::Macro(call) => code(at, self.macro_call(&call.mac)?),
                Stmt::Local(syn::Local { pat, init: Some(init), .. }) => {
                    let Parameter { pattern, ty } = self.parameter(pat)?;
                    let source = code(at, Kind::Typed { value: self.expression(&init.expr)?, ty });
                    let binding = code(at, Kind::Let { pattern, source });
                    let otherwise = self.optional(at, after_keyword(&init.diverge))?;
                    code(at, Kind::LetElse { binding, otherwise })
                }
                _ => return self.refuse(statement, "this statement", Remedy::STATEMENT),
            };
            list.push(self.statement(lowered));
        }

        // After a final semicolon, the value of the block is `()`.
        let at = self.at(block);
        if let Some(
            Stmt::Expr(_, Some(_)) | Stmt::Macro(syn::StmtMacro { semi_token: Some(_), .. }),
        ) = block.stmts.last()
        {
            list.push(unit(at));
        }
        Ok(code(at, Kind::Block(list)))
    }

    /// Translates an expression whose absence means `()`.
    fn optional(&mut self, at: At, expression: Option<&Expr>) -> Lowered<Code> {
        match expression {
            Some(expression) => self.expression(expression),
            None => Ok(unit(at)),
        }
    }

    /// Translates a condition. A chain with `let` becomes a list, so that its variables outlive
    /// the `&&`.
    fn conditions(&mut self, condition: &Expr) -> Lowered<Vec<Code>> {
        let kind = match condition {
            Expr::Let(test) => Kind::Let {
                pattern: self.pattern(&test.pat)?,
                source: self.expression(&test.expr)?,
            },
            Expr::Binary(syn::ExprBinary { op: BinOp::And(_), left, right, .. }) => {
                let list = [self.conditions(left)?, self.conditions(right)?].concat();
                if list.iter().any(|part| matches!(part.kind, Kind::Let { .. })) {
                    return Ok(list);
                }
                Kind::Lazy { operator: Connective::And, left: list[0], right: list[1] }
            }
            _ => return Ok(vec![self.expression(condition)?]),
        };
        Ok(vec![code(self.at(condition), kind)])
    }

    /// Translates an expression.
    pub(super) fn expression(&mut self, expression: &Expr) -> Lowered<Code> {
        let kind = match expression {
            Expr::Paren(inner) => return self.expression(&inner.expr),
            Expr::Block(syn::ExprBlock { label: None, block, .. }) => return self.block(block),
            Expr::Lit(literal) => self.literal(literal)?,
            Expr::Path(syn::ExprPath { qself: None, path: written, .. }) => {
                let path = self.item_path(written)?;
                self.used_names.push(path.name);
                Kind::Path { path, type_argument: self.type_arguments(written).pop() }
            }
            Expr::Field(field) => {
                Kind::Field { base: self.expression(&field.base)?, name: member(&field.member) }
            }
            // Rust checks the bounds of an index, and the executor does not.
            Expr::Index(syn::ExprIndex { expr, index, .. }) if !self.is_core => {
                Kind::Index { list: self.expression(expr)?, index: self.expression(index)? }
            }

            Expr::Reference(to) if to.mutability.is_some() => {
                Kind::BorrowMut(self.expression(&to.expr)?)
            }
            Expr::Reference(to) => Kind::Borrow(self.expression(&to.expr)?),
            Expr::Unary(unary) => match unary.op {
                UnOp::Deref(_) => Kind::Deref(self.expression(&unary.expr)?),
                UnOp::Not(_) => Kind::Not(self.expression(&unary.expr)?),
                UnOp::Neg(_) if !self.is_core => library("negate", self.all([&*unary.expr])?),
                _ => return self.refuse(unary, "this operator", Remedy::OPERATOR),
            },
            Expr::Binary(binary) => self.binary(binary)?,
            Expr::Assign(syn::ExprAssign { left, right, .. }) => {
                Kind::Assign { target: self.expression(left)?, value: self.expression(right)? }
            }

            Expr::Tuple(tuple) if tuple.elems.len() <= MAX_TUPLE => {
                Kind::Tuple(self.all(&tuple.elems)?)
            }
            Expr::Array(array) => Kind::Array(self.all(&array.elems)?),
            Expr::Repeat(array) => library("repeated", self.all([&*array.expr, &*array.len])?),
            Expr::Range(range) => self.range(range)?,
            Expr::Struct(syn::ExprStruct { qself: None, path, fields: written, rest, .. }) => {
                let mut fields = Vec::new();
                for field in written {
                    fields.push((member(&field.member), self.expression(&field.expr)?));
                }
                let path = self.item_path(path)?;
                let rest = rest.as_ref().map(|rest| self.expression(rest)).transpose()?;
                Kind::Struct { path, fields, rest }
            }
            Expr::Closure(closure) if closure.asyncness.is_none() => self.closure(closure)?,

            Expr::Call(syn::ExprCall { func, args, .. }) => {
                Kind::Call { callee: self.expression(func)?, arguments: self.all(args)? }
            }
            Expr::MethodCall(call) => return self.method_call(call),
            Expr::Macro(call) => self.macro_call(&call.mac)?,
            _ => self.control(expression)?,
        };
        Ok(code(self.at(expression), kind))
    }

    /// Translates a literal. Without a suffix, only rustc's inference knows the type of a number.
    fn literal(&self, literal: &syn::ExprLit) -> Lowered<Kind> {
        let refusal = || self.refuse(literal, "this literal", Remedy::DATA);
        match &literal.lit {
            Lit::Bool(value) => Ok(boolean(value.value)),
            Lit::Str(text) => Ok(Kind::Text(intern(&text.value()))),
            Lit::Int(number) if let Ok(value) = number.base10_parse::<u64>() => {
                let width = match number.suffix() {
                    "u64" | "usize" => Width::Wide,
                    "u32" | "" => Width::Unknown,
                    _ => return refusal(),
                };
                Ok(Kind::Scalar { term: Term::Int(value.into()), width })
            }
            _ => refusal(),
        }
    }

    /// Translates a range. An iterator is a finite list here, so `start..` has no model.
    fn range(&mut self, range: &syn::ExprRange) -> Lowered<Kind> {
        let ends = self.all(range.start.iter().chain(&range.end).map(|end| &**end))?;
        let name = match (&range.start, range.limits, &range.end) {
            (Some(_), syn::RangeLimits::HalfOpen(_), Some(_)) => "range",
            (Some(_), syn::RangeLimits::Closed(_), Some(_)) => "range_inclusive",
            (None, syn::RangeLimits::HalfOpen(_), Some(_)) => "range_to",
            (None, _, None) => "range_full",
            _ => return self.refuse(range, "this range", Remedy::RANGE),
        };
        Ok(library(name, ends))
    }

    /// Translates a closure, and notes the names that it may capture.
    fn closure(&mut self, closure: &syn::ExprClosure) -> Lowered<Kind> {
        let names_before = self.used_names.len();
        let parameters = closure.inputs.iter().map(|input| self.parameter(input));
        let parameters = parameters.collect::<Lowered<_>>()?;
        let body = self.expression(&closure.body)?;
        let body = self.statement(body);

        let is_move = closure.capture.is_some();
        let names = self.used_names[names_before..].to_vec();
        Ok(Kind::Closure(Closure { parameters, body, is_move, names }))
    }

    /// Translates a branch, loop or jump, and refuses any other expression.
    fn control(&mut self, expression: &Expr) -> Lowered<Kind> {
        let at = self.at(expression);
        Ok(match expression {
            Expr::If(test) => Kind::If {
                conditions: self.conditions(&test.cond)?,
                then: self.block(&test.then_branch)?,
                otherwise: self.optional(at, after_keyword(&test.else_branch))?,
            },
            Expr::Match(test) => {
                let mut arms = Vec::new();
                for arm in &test.arms {
                    let body = self.expression(&arm.body)?;
                    let body = self.statement(body);
                    arms.push(match &arm.pat {
                        Pat::Guard(guarded) => {
                            self.arm(&guarded.pat, Some(&guarded.guard), body)?
                        }
                        pattern => self.arm(pattern, None, body)?,
                    });
                }
                Kind::Match { source: self.expression(&test.expr)?, arms }
            }
            // `value?` is `match value { Some(item) => item, _ => return None }`. For a `Result`,
            // the pattern is refused when it runs.
            Expr::Try(inner) => {
                let fields = vec![("0", Pattern::Bind(ITEM))];
                let pattern = Pattern::Data { path: ItemPath::free("Some"), fields };
                let some = Arm { pattern, guard: vec![], body: path(at, ITEM) };
                let none = wildcard_arm(code(at, Kind::Return(path(at, "None"))));
                Kind::Match { source: self.expression(&inner.expr)?, arms: vec![some, none] }
            }

            Expr::ForLoop(syn::ExprForLoop { label: None, pat, expr, body, .. }) => Kind::For {
                pattern: self.pattern(pat)?,
                source: self.expression(expr)?,
                body: self.block(body)?,
            },
            Expr::While(syn::ExprWhile { label: None, cond, body, .. }) => {
                Kind::While { conditions: self.conditions(cond)?, body: self.block(body)? }
            }

            Expr::Return(result) => Kind::Return(self.optional(at, result.expr.as_deref())?),
            Expr::Continue(syn::ExprContinue { label: None, .. }) => Kind::Continue,
            Expr::Break(syn::ExprBreak { label: None, expr: None, .. }) => Kind::Break,
            _ => return self.refuse(expression, "this expression", Remedy::of(expression)),
        })
    }

    /// Translates the pattern and the guard of an arm.
    fn arm(&mut self, pattern: &Pat, guard: Option<&Expr>, body: Code) -> Lowered<Arm> {
        let Some(guard) = guard else {
            return Ok(Arm { pattern: self.pattern(pattern)?, guard: vec![], body });
        };

        // Rust evaluates a guard for each alternative that matches, and the executor only once.
        if self.is_core && pattern.span().source_text().is_none_or(|text| text.contains('|')) {
            return self.refuse(pattern, "a guard after alternatives", Remedy::GUARD);
        }
        Ok(Arm { pattern: self.pattern(pattern)?, guard: self.conditions(guard)?, body })
    }

    /// Translates a binary operator.
    fn binary(&mut self, binary: &syn::ExprBinary) -> Lowered<Kind> {
        let left = self.expression(&binary.left)?;
        let right = self.expression(&binary.right)?;
        let compare = |operator| Kind::Compare { operator, left, right };
        let not = |operator| Kind::Not(code(left.at, compare(operator)));

        Ok(match binary.op {
            BinOp::And(_) => Kind::Lazy { operator: Connective::And, left, right },
            BinOp::Or(_) => Kind::Lazy { operator: Connective::Or, left, right },

            BinOp::Eq(_) => compare(Comparison::Equal),
            BinOp::Lt(_) => compare(Comparison::Less),
            BinOp::Gt(_) => compare(Comparison::Greater),
            // Each order is derived from that of integers, so it is total.
            BinOp::Ne(_) => not(Comparison::Equal),
            BinOp::Ge(_) => not(Comparison::Less),
            BinOp::Le(_) => not(Comparison::Greater),

            BinOp::Div(_) => library("divide", vec![left, right]),
            // These can overflow in Rust, but not in the executor.
            BinOp::Add(_) if !self.is_core => library("add", vec![left, right]),
            BinOp::Sub(_) if !self.is_core => library("subtract", vec![left, right]),
            _ => return self.refuse(binary, "this operator", Remedy::OPERATOR),
        })
    }

    /// Translates a call of a method.
    fn method_call(&mut self, call: &syn::ExprMethodCall) -> Lowered<Code> {
        let at = self.at(&call.method);
        let name = name(&call.method);
        let receiver = self.expression(&call.receiver)?;
        let arguments = self.all(&call.args)?;

        // `items.for_each(f)` is `for item in items { f(item) }`, so it can have an invariant.
        if name == "for_each"
            && let [callee @ Expression { kind: Kind::Closure(_), .. }] = arguments[..]
        {
            let body = code(at, Kind::Call { callee, arguments: vec![path(at, ITEM)] });
            return Ok(code(
                at,
                Kind::For { pattern: Pattern::Bind(ITEM), source: receiver, body },
            ));
        }

        let value = code(at, Kind::Method { receiver, name, arguments });
        let Some(turbofish) = &call.turbofish else { return Ok(value) };
        match turbofish.args.first() {
            // The type argument of `collect` is the type of its result.
            Some(syn::GenericArgument::Type(ty)) if name == "collect" => {
                Ok(code(at, Kind::Typed { value, ty: self.ty(ty) }))
            }
            _ => self.refuse(call, "these type arguments", Remedy::DECLARE),
        }
    }

    /// Expands a macro of Rust's library. The core can neither define nor import another.
    fn macro_call(&mut self, call: &syn::Macro) -> Lowered<Kind> {
        let at = self.at(call);
        let name = call.path.get_ident().map_or("", name);
        if name == "matches"
            && let Ok(Matches { value, pattern, guard }) = call.parse_body()
        {
            let yes = self.arm(&pattern, guard.as_ref(), code(at, boolean(true)))?;
            let no = wildcard_arm(code(at, boolean(false)));
            return Ok(Kind::Match { source: self.expression(&value)?, arms: vec![yes, no] });
        }

        let Ok(list) = call.parse_body_with(Punctuated::<Expr, Token![,]>::parse_terminated) else {
            return self.refuse(call, "this macro", Remedy::MACRO);
        };
        let list = self.all(&list)?;
        let condition = match (name, &list[..]) {
            ("vec", _) => return Ok(Kind::Array(list)),
            ("cfg", [Expression { kind: Kind::Path { path, .. }, .. }])
                if *path == ItemPath::free("debug_assertions") =>
            {
                return Ok(boolean(DEBUG_ASSERTIONS));
            }
            ("assert" | "debug_assert", [condition, ..]) => *condition,
            ("assert_eq" | "debug_assert_eq", [left, right, ..]) => {
                code(at, Kind::Compare { operator: Comparison::Equal, left, right })
            }
            _ => return self.refuse(call, "this macro", Remedy::MACRO),
        };

        // An assertion is proved, so its message is never evaluated.
        let is_enabled = DEBUG_ASSERTIONS || !name.starts_with("debug");
        Ok(Kind::If {
            conditions: vec![code(at, boolean(is_enabled))],
            then: code(at, library("no_panic", vec![condition])),
            otherwise: unit(at),
        })
    }
}

/// The arguments of `matches!(value, pattern if guard)`.
struct Matches {
    value: Expr,
    pattern: Pat,
    guard: Option<Expr>,
}

impl Parse for Matches {
    fn parse(input: ParseStream<'_>) -> syn::Result<Matches> {
        let value = input.parse()?;
        input.parse::<Token![,]>()?;
        let pattern = Pat::parse_multi_with_leading_vert(input)?;
        let guard = match input.parse::<Option<Token![if]>>()? {
            Some(_) => Some(input.parse()?),
            None => None,
        };
        input.parse::<Option<Token![,]>>()?;
        Ok(Matches { value, pattern, guard })
    }
}

/// Returns the type of `self`. An unknown kind of receiver counts as one that can change it.
pub(crate) fn receiver_type(receiver: &syn::Receiver) -> syn::Type {
    match &receiver.kind {
        syn::ReceiverKind::Value => syn::parse_quote!(Self),
        syn::ReceiverKind::Reference(_, _, None) => syn::parse_quote!(&Self),
        syn::ReceiverKind::Typed(_, ty) => (**ty).clone(),
        _ => syn::parse_quote!(&mut Self),
    }
}

/// Returns the expression after an optional `else` or `if`.
fn after_keyword<K>(clause: &Option<(K, Box<Expr>)>) -> Option<&Expr> {
    clause.as_ref().map(|(_, expression)| &**expression)
}

fn code(at: At, kind: Kind) -> Code {
    Box::leak(Box::new(Expression { at, kind }))
}

fn unit(at: At) -> Code {
    code(at, Kind::Tuple(vec![]))
}

fn path(at: At, name: Name) -> Code {
    code(at, Kind::Path { path: ItemPath::free(name), type_argument: None })
}

fn boolean(value: bool) -> Kind {
    Kind::Scalar { term: Term::Bool(value), width: Width::Unknown }
}

fn library(name: Name, arguments: Vec<Code>) -> Kind {
    Kind::Library { name, arguments }
}

/// Returns `_ => body`.
fn wildcard_arm(body: Code) -> Arm {
    Arm { pattern: Pattern::Any, guard: vec![], body }
}

/// Returns the name of a field. That of a positional one is its number.
fn member(member: &syn::Member) -> Name {
    match member {
        syn::Member::Named(identifier) => name(identifier),
        syn::Member::Unnamed(position) => intern(&position.index.to_string()),
    }
}
