//! The closed list of Rust expressions, patterns and types. Everything else is refused.

use super::refusal::{Refusal, Remedy};
use super::syntax::{At, Closure, Code, Key, Kind, Pattern, Type};
use super::term::{Name, Term, intern};
use syn::parse::ParseStream;
use syn::punctuated::Punctuated;
use syn::spanned::Spanned;
use syn::{BinOp, Expr, Lit, Pat, Stmt, Token, UnOp};

/// A result whose error has a file and line.
pub type Lowered<T> = Result<T, Refusal>;

/// The items of other crates that the core may import, or name by their full path.
pub const IMPORTS: &str = "alloc::vec alloc::vec::Vec alloc::boxed::Box alloc::borrow::Cow \
    alloc::string::String alloc::collections::VecDeque alloc::collections::BTreeMap \
    alloc::collections::BTreeSet core::fmt core::mem core::num::NonZeroU32 core::error::Error \
    serde::Serialize serde::Deserialize";

/// The built-ins that the files in `harness/checked` must not use, because they assume something.
const TRUSTED: &str = "know assume forget stop read unread";

pub fn lists(words: &str, word: &str) -> bool {
    words.split(' ').any(|listed| listed == word)
}

/// Returns the argument of each attribute with this name, or "" for one that has none.
pub(super) fn attribute(attributes: &[syn::Attribute], wanted: &str) -> Vec<Name> {
    let found = attributes.iter().filter(|attribute| attribute.path().is_ident(wanted));
    let tokens = found.map(|found| found.meta.require_list().map(|list| list.tokens.to_string()));
    tokens.map(|tokens| intern(tokens.unwrap_or_default().trim_matches('"'))).collect()
}

pub fn name(identifier: &syn::Ident) -> Name {
    intern(identifier.to_string().trim_start_matches("r#"))
}

/// Translates the items of one file.
#[derive(Default)]
pub struct Lowering {
    pub file: Name,
    pub is_core: bool,
    pub is_trusted: bool,
    pub modules: Vec<Name>,
    /// The meaning of `Self`.
    pub owner: Name,
    pub statements: Vec<At>,
    pub variables: Vec<Name>,
    names: Vec<Name>,
}

impl Lowering {
    pub fn of(file: Name) -> Lowering {
        Lowering { file, ..Lowering::default() }
    }

    pub fn at(&self, node: &impl Spanned) -> At {
        let start = node.span().start();
        At { file: self.file, line: start.line, column: start.column }
    }

    pub fn refusal(&self, node: &impl Spanned, what: &str, remedy: Remedy) -> Refusal {
        let text = node.span().source_text().unwrap_or_default();
        let what = format!("{what}: `{}`", text.lines().next().unwrap_or_default());
        Refusal::new(Some(self.at(node)), what, remedy)
    }

    pub fn refuse<T>(&self, node: &impl Spanned, what: &str, remedy: Remedy) -> Lowered<T> {
        Err(self.refusal(node, what, remedy))
    }

    /// Returns the item that a path names. This is right because no two items have one name.
    pub fn key(&self, path: &syn::Path) -> Lowered<Key> {
        let names: Vec<Name> = path.segments.iter().map(|segment| name(&segment.ident)).collect();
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
            [item] if names.len() > 1 && item.starts_with(|x: char| !x.is_uppercase()) => {
                self.refuse(path, "the full path of a function", Remedy::PATH)
            }
            [item] if self.is_trusted || !lists(TRUSTED, item) => Ok(("", own(item))),
            [owner, item] => Ok((own(owner), item)),
            _ => self.refuse(path, "this path", Remedy::PATH),
        }
    }

    /// Translates a type. One that is not known is `?`, of which the executor cannot make values.
    pub fn ty(&mut self, ty: &syn::Type) -> Type {
        let of = |name, arguments| Type { name, arguments, length: None };
        match ty {
            syn::Type::Infer(_) => Type::default(),
            syn::Type::Path(syn::TypePath { qself: None, path }) => self.named_type(path),
            syn::Type::Reference(to) => {
                of(if to.mutability.is_some() { "&mut" } else { "&" }, vec![self.ty(&to.elem)])
            }
            syn::Type::Tuple(tuple) => of("()", tuple.elems.iter().map(|x| self.ty(x)).collect()),
            syn::Type::Slice(slice) => of("[]", vec![self.ty(&slice.elem)]),
            syn::Type::Array(array) => Type {
                length: self.expression(&array.len).ok(),
                ..of("[;]", vec![self.ty(&array.elem)])
            },
            syn::Type::ImplTrait(bounds) => of("impl", self.bounds(&bounds.bounds)),
            _ => Type::named("?"),
        }
    }

    pub fn bounds(&mut self, bounds: &Punctuated<syn::TypeParamBound, Token![+]>) -> Vec<Type> {
        let traits = bounds.iter().filter_map(|bound| match bound {
            syn::TypeParamBound::Trait(bound) => Some(self.named_type(&bound.path)),
            _ => None,
        });
        traits.collect()
    }

    fn named_type(&mut self, path: &syn::Path) -> Type {
        let Ok(("", name)) = self.key(path) else { return Type::named("?") };
        Type { name, arguments: self.type_arguments(path), length: None }
    }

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

    pub fn typed_pattern(&mut self, pattern: &Pat) -> Lowered<(Pattern, Type)> {
        match pattern {
            Pat::Type(typed) => Ok((self.pattern(&typed.pat)?, self.ty(&typed.ty))),
            _ => Ok((self.pattern(pattern)?, Type::default())),
        }
    }

    pub fn pattern(&mut self, pattern: &Pat) -> Lowered<Pattern> {
        Ok(match pattern {
            Pat::Wild(_) => Pattern::Any,
            Pat::Lit(literal) => Pattern::Literal(self.expression(&Expr::Lit(literal.clone()))?),
            // Constants, variants and types begin with a capital, and nothing else may.
            Pat::Ident(syn::PatIdent { by_ref: None, subpat: None, ident, .. }) => {
                match name(ident) {
                    name if name.starts_with(char::is_uppercase) => {
                        Pattern::Data(("", name), vec![])
                    }
                    name => {
                        self.variables.push(name);
                        Pattern::Bind(name)
                    }
                }
            }
            Pat::Reference(to) => Pattern::Reference(self.pattern(&to.pat)?.into()),
            Pat::Or(or) => {
                Pattern::Or(or.cases.iter().map(|x| self.pattern(x)).collect::<Lowered<_>>()?)
            }
            Pat::Path(syn::PatPath { qself: None, path, .. }) => {
                Pattern::Data(self.key(path)?, vec![])
            }
            Pat::Tuple(tuple) => Pattern::Data(("", "()"), self.positional(&tuple.elems)?),
            Pat::TupleStruct(syn::PatTupleStruct { qself: None, path, elems, .. }) => {
                Pattern::Data(self.key(path)?, self.positional(elems)?)
            }
            Pat::Struct(syn::PatStruct { qself: None, path, fields, .. }) => {
                let fields = fields.iter().map(|x| Ok((member(&x.member), self.pattern(&x.pat)?)));
                let fields = fields.collect::<Lowered<_>>()?;
                Pattern::Data(self.key(path)?, fields)
            }
            _ => return self.refuse(pattern, "this pattern", Remedy::PATTERN),
        })
    }

    fn positional(&mut self, parts: &Punctuated<Pat, Token![,]>) -> Lowered<Vec<(Name, Pattern)>> {
        let count = parts.len() - usize::from(matches!(parts.last(), Some(Pat::Rest(_))));
        (0..count).map(|k| Ok((intern(&k.to_string()), self.pattern(&parts[k])?))).collect()
    }

    fn all<'a>(&mut self, list: impl IntoIterator<Item = &'a Expr>) -> Lowered<Vec<Code>> {
        list.into_iter().map(|expression| self.expression(expression)).collect()
    }

    /// Marks code that some path must reach.
    fn statement(&mut self, inner: Code) -> Code {
        self.statements.push(inner.0);
        if self.is_core { code(inner.0, Kind::Statement(inner)) } else { inner }
    }

    pub fn block(&mut self, block: &syn::Block) -> Lowered<Code> {
        let (at, mut list) = (self.at(block), Vec::new());
        for statement in &block.stmts {
            let at = self.at(statement);
            let lowered = match statement {
                Stmt::Expr(expression, _) => self.expression(expression)?,
                Stmt::Macro(call) => code(at, self.macro_call(&call.mac)?),
                Stmt::Local(syn::Local { pat, init: Some(init), .. }) => {
                    let (pattern, ty) = self.typed_pattern(pat)?;
                    let value = code(at, Kind::Typed(self.expression(&init.expr)?, ty));
                    let otherwise = self.optional(at, init.diverge.as_ref().map(|(_, x)| &**x))?;
                    code(at, Kind::Require(code(at, Kind::Let(pattern, value)), otherwise))
                }
                _ => return self.refuse(statement, "this statement", Remedy::STATEMENT),
            };
            list.push(self.statement(lowered));
        }
        if let Some(
            Stmt::Expr(_, Some(_)) | Stmt::Macro(syn::StmtMacro { semi_token: Some(_), .. }),
        ) = block.stmts.last()
        {
            list.push(code(at, Kind::Tuple(vec![])));
        }
        Ok(code(at, Kind::Block(list)))
    }

    fn optional(&mut self, at: At, expression: Option<&Expr>) -> Lowered<Code> {
        expression.map_or(Ok(code(at, Kind::Tuple(vec![]))), |x| self.expression(x))
    }

    /// Translates a condition. A chain with `let` becomes a list.
    fn conditions(&mut self, condition: &Expr) -> Lowered<Vec<Code>> {
        let at = self.at(condition);
        if let Expr::Let(test) = condition {
            return Ok(vec![code(
                at,
                Kind::Let(self.pattern(&test.pat)?, self.expression(&test.expr)?),
            )]);
        }
        let Expr::Binary(syn::ExprBinary { op: BinOp::And(_), left, right, .. }) = condition else {
            return Ok(vec![self.expression(condition)?]);
        };
        let list = [self.conditions(left)?, self.conditions(right)?].concat();
        let binds = list.iter().any(|part| matches!(part.1, Kind::Let(..)));
        Ok(if binds { list } else { vec![code(at, Kind::Lazy(true, list[0], list[1]))] })
    }

    pub fn expression(&mut self, expression: &Expr) -> Lowered<Code> {
        let at = self.at(expression);
        let kind = match expression {
            Expr::Paren(inner) => return self.expression(&inner.expr),
            Expr::Block(syn::ExprBlock { label: None, block, .. }) => return self.block(block),
            Expr::Lit(literal) => match &literal.lit {
                Lit::Bool(value) => Kind::Scalar(Term::Bool(value.value), false),
                Lit::Str(text) => Kind::Text(intern(&text.value())),
                Lit::Int(number)
                    if let (Ok(value), "" | "u32" | "u64" | "usize") =
                        (number.base10_parse::<u64>(), number.suffix()) =>
                {
                    Kind::Scalar(Term::Int(value.into()), lists("u64 usize", number.suffix()))
                }
                _ => return self.refuse(literal, "this literal", Remedy::DATA),
            },
            Expr::Path(syn::ExprPath { qself: None, path, .. }) => {
                self.names.push(self.key(path)?.1);
                Kind::Path(self.key(path)?, self.type_arguments(path).pop())
            }
            Expr::Field(field) => Kind::Field(self.expression(&field.base)?, member(&field.member)),
            Expr::Index(x) if !self.is_core => {
                Kind::Index(self.expression(&x.expr)?, self.expression(&x.index)?)
            }
            Expr::Reference(to) if to.mutability.is_some() => {
                Kind::BorrowMut(self.expression(&to.expr)?)
            }
            Expr::Reference(to) => Kind::Borrow(self.expression(&to.expr)?),
            Expr::Unary(unary) => match unary.op {
                UnOp::Deref(_) => Kind::Deref(self.expression(&unary.expr)?),
                UnOp::Not(_) => Kind::Not(self.expression(&unary.expr)?),
                UnOp::Neg(_) if !self.is_core => Kind::Library("negate", self.all([&*unary.expr])?),
                _ => return self.refuse(unary, "this operator", Remedy::OPERATOR),
            },
            Expr::Binary(binary) => self.binary(binary)?,
            Expr::Assign(x) => Kind::Assign(self.expression(&x.left)?, self.expression(&x.right)?),
            Expr::Tuple(tuple) if tuple.elems.len() <= 12 => Kind::Tuple(self.all(&tuple.elems)?),
            Expr::Array(array) => Kind::Array(self.all(&array.elems)?),
            Expr::Repeat(x) => Kind::Library("repeated", self.all([&*x.expr, &*x.len])?),
            Expr::Range(range) => {
                let ends = self.all(range.start.iter().chain(&range.end).map(|end| &**end))?;
                match (&range.start, range.limits, &range.end) {
                    (Some(_), syn::RangeLimits::HalfOpen(_), Some(_)) => {
                        Kind::Library("range", ends)
                    }
                    (Some(_), _, Some(_)) => Kind::Library("range_inclusive", ends),
                    (None, syn::RangeLimits::HalfOpen(_), Some(_)) => {
                        Kind::Library("range_to", ends)
                    }
                    (None, _, None) => Kind::Library("range_full", ends),
                    _ => return self.refuse(range, "this range", Remedy::RANGE),
                }
            }
            Expr::Struct(syn::ExprStruct { qself: None, path, fields, rest, .. }) => {
                let fields =
                    fields.iter().map(|x| Ok((member(&x.member), self.expression(&x.expr)?)));
                let fields = fields.collect::<Lowered<_>>()?;
                Kind::Struct(self.key(path)?, fields, self.all(rest.as_deref())?.pop())
            }
            Expr::Call(call) => Kind::Call(self.expression(&call.func)?, self.all(&call.args)?),
            Expr::MethodCall(call) => return self.method_call(call),
            Expr::Macro(call) => self.macro_call(&call.mac)?,
            _ => self.control(expression)?,
        };
        Ok(code(at, kind))
    }

    fn control(&mut self, expression: &Expr) -> Lowered<Kind> {
        let at = self.at(expression);
        Ok(match expression {
            Expr::If(test) => {
                let otherwise = test.else_branch.as_ref().map(|(_, otherwise)| &**otherwise);
                Kind::If(
                    self.conditions(&test.cond)?,
                    self.block(&test.then_branch)?,
                    self.optional(at, otherwise)?,
                )
            }
            Expr::Match(test) => {
                let arms = test.arms.iter().map(|arm| {
                    let body = self.expression(&arm.body)?;
                    let body = self.statement(body);
                    self.arm(&arm.pat, arm.guard.as_ref().map(|(_, guard)| &**guard), body)
                });
                let arms = arms.collect::<Lowered<_>>()?;
                Kind::Match(self.expression(&test.expr)?, arms)
            }
            Expr::Try(inner) => {
                let (item, none) = (path(at, "#item"), code(at, Kind::Return(path(at, "None"))));
                let some = Pattern::Data(("", "Some"), vec![("0", Pattern::Bind("#item"))]);
                Kind::Match(
                    self.expression(&inner.expr)?,
                    vec![(some, vec![], item), (Pattern::Any, vec![], none)],
                )
            }
            Expr::ForLoop(syn::ExprForLoop { label: None, pat, expr, body, .. }) => {
                Kind::For(self.pattern(pat)?, self.expression(expr)?, self.block(body)?)
            }
            Expr::While(syn::ExprWhile { label: None, cond, body, .. }) => {
                Kind::While(self.conditions(cond)?, self.block(body)?)
            }
            Expr::Return(result) => Kind::Return(self.optional(at, result.expr.as_deref())?),
            Expr::Continue(syn::ExprContinue { label: None, .. }) => Kind::Continue,
            Expr::Break(syn::ExprBreak { label: None, expr: None, .. }) => Kind::Break,
            Expr::Closure(closure @ syn::ExprClosure { asyncness: None, .. }) => {
                let first = self.names.len();
                let parameters =
                    closure.inputs.iter().map(|x| self.typed_pattern(x)).collect::<Lowered<_>>()?;
                let body = self.expression(&closure.body)?;
                let (is_move, names) = (closure.capture.is_some(), self.names[first..].to_vec());
                Kind::Closure(Closure { parameters, body: self.statement(body), is_move, names })
            }
            _ => return self.refuse(expression, "this expression", Remedy::of(expression)),
        })
    }

    fn arm(
        &mut self,
        pattern: &Pat,
        guard: Option<&Expr>,
        body: Code,
    ) -> Lowered<(Pattern, Vec<Code>, Code)> {
        // Rust evaluates a guard once for each alternative that matches.
        if guard.is_some()
            && self.is_core
            && pattern.span().source_text().is_none_or(|text| text.contains('|'))
        {
            return self.refuse(pattern, "a guard after alternatives", Remedy::GUARD);
        }
        Ok((
            self.pattern(pattern)?,
            guard.map_or(Ok(vec![]), |guard| self.conditions(guard))?,
            body,
        ))
    }

    fn binary(&mut self, binary: &syn::ExprBinary) -> Lowered<Kind> {
        let (a, b) = (self.expression(&binary.left)?, self.expression(&binary.right)?);
        let not = |operator| Kind::Not(code(a.0, Kind::Compare(operator, a, b)));
        Ok(match binary.op {
            BinOp::And(_) => Kind::Lazy(true, a, b),
            BinOp::Or(_) => Kind::Lazy(false, a, b),
            BinOp::Eq(_) => Kind::Compare("==", a, b),
            BinOp::Lt(_) => Kind::Compare("<", a, b),
            BinOp::Gt(_) => Kind::Compare(">", a, b),
            BinOp::Ne(_) => not("=="),
            BinOp::Ge(_) => not("<"),
            BinOp::Le(_) => not(">"),
            BinOp::Div(_) => Kind::Library("divide", vec![a, b]),
            BinOp::Add(_) if !self.is_core => Kind::Library("add", vec![a, b]),
            BinOp::Sub(_) if !self.is_core => Kind::Library("subtract", vec![a, b]),
            _ => return self.refuse(binary, "this operator", Remedy::OPERATOR),
        })
    }

    fn method_call(&mut self, call: &syn::ExprMethodCall) -> Lowered<Code> {
        let (at, method) = (self.at(&call.method), name(&call.method));
        let (receiver, arguments) = (self.expression(&call.receiver)?, self.all(&call.args)?);
        if let ("for_each", &[each @ (_, Kind::Closure(_))]) = (method, &arguments[..]) {
            let round = code(at, Kind::Call(each, vec![path(at, "#item")]));
            return Ok(code(at, Kind::For(Pattern::Bind("#item"), receiver, round)));
        }
        let result = code(at, Kind::Method(receiver, method, arguments));
        match call.turbofish.as_ref().map(|types| types.args.first()) {
            None => Ok(result),
            Some(Some(syn::GenericArgument::Type(ty))) if method == "collect" => {
                Ok(code(at, Kind::Typed(result, self.ty(ty))))
            }
            Some(_) => self.refuse(call, "these type arguments", Remedy::DECLARE),
        }
    }

    fn macro_call(&mut self, call: &syn::Macro) -> Lowered<Kind> {
        let (at, name) = (self.at(call), call.path.get_ident().map_or("", name));
        let constant = |value| code(at, Kind::Scalar(Term::Bool(value), false));
        let matches = |input: ParseStream<'_>| {
            let (value, _, pattern) = (
                input.parse::<Expr>()?,
                input.parse::<Token![,]>()?,
                Pat::parse_multi_with_leading_vert(input)?,
            );
            let guard =
                input.parse::<Option<Token![if]>>()?.map(|_| input.parse::<Expr>()).transpose()?;
            input.parse::<Option<Token![,]>>().map(|_| (value, pattern, guard))
        };
        if let ("matches", Ok((value, pattern, guard))) = (name, call.parse_body_with(matches)) {
            let arms = vec![
                self.arm(&pattern, guard.as_ref(), constant(true))?,
                (Pattern::Any, vec![], constant(false)),
            ];
            return Ok(Kind::Match(self.expression(&value)?, arms));
        }
        let Ok(list) = call.parse_body_with(Punctuated::<Expr, Token![,]>::parse_terminated) else {
            return self.refuse(call, "this macro", Remedy::MACRO);
        };
        let (list, is_debug) = (self.all(&list)?, Kind::Scalar(Term::Bool(false), false));
        // An assertion is proved, so its message is never evaluated.
        let condition = match (name, &list[..]) {
            ("vec", _) => return Ok(Kind::Array(list)),
            ("cfg", [(_, Kind::Path(("", "debug_assertions"), _))]) => return Ok(is_debug),
            ("assert" | "debug_assert", [condition, ..]) => *condition,
            ("assert_eq" | "debug_assert_eq", [a, b, ..]) => code(at, Kind::Compare("==", a, b)),
            _ => return self.refuse(call, "this macro", Remedy::MACRO),
        };
        let is_enabled =
            if name.starts_with("debug") { code(at, is_debug) } else { constant(true) };
        Ok(Kind::If(
            vec![is_enabled],
            code(at, Kind::Library("no_panic", vec![condition])),
            code(at, Kind::Tuple(vec![])),
        ))
    }
}

fn code(at: At, kind: Kind) -> Code {
    Box::leak(Box::new((at, kind)))
}

fn path(at: At, name: Name) -> Code {
    code(at, Kind::Path(("", name), None))
}

fn member(member: &syn::Member) -> Name {
    match member {
        syn::Member::Named(identifier) => name(identifier),
        syn::Member::Unnamed(position) => intern(&position.index.to_string()),
    }
}
