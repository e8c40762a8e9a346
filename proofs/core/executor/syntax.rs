//! The language that the executor evaluates. `lower` translates Rust into it.

pub use super::refusal::At;
use super::refusal::Refusal;
use super::term::{Name, intern};
use std::sync::LazyLock;

/// The type that owns an item, or "", and the name of the item.
pub type Key = (Name, Name);

/// A type as it is written. The names of the special ones are `&`, `&mut`, `()` and `[;]`.
#[derive(Clone, Debug, Default)]
pub struct Type {
    pub name: Name,
    pub arguments: Vec<Type>,
    /// The length of an array.
    pub length: Option<Code>,
}

impl Type {
    pub fn named(name: Name) -> Type {
        Type { name, ..Type::default() }
    }

    /// Returns whether the type mentions a `&`.
    pub fn is_shared(&self) -> bool {
        self.mentions("&")
    }

    pub fn mentions(&self, name: Name) -> bool {
        self.name == name || self.arguments.iter().any(|argument| argument.mentions(name))
    }
}

/// A struct or enum. A struct has the one variant "".
#[derive(Debug, Default)]
pub struct Shape {
    pub name: Name,
    /// The declaration, if it is in the core.
    pub at: Option<At>,
    pub generics: Vec<Name>,
    pub variants: Vec<Name>,
    pub fields: Vec<Field>,
}

#[derive(Debug)]
pub struct Field {
    /// The position among the fields of all variants.
    pub index: usize,
    pub variant: Name,
    pub name: Name,
    pub ty: Type,
    /// The declaration, if it is in the core.
    pub at: Option<At>,
}

impl Shape {
    pub fn tuple(size: usize) -> &'static Shape {
        static TUPLES: LazyLock<[Shape; 13]> = LazyLock::new(|| {
            let field = |index: usize| Field {
                index,
                variant: "",
                name: intern(&index.to_string()),
                ty: Type::default(),
                at: None,
            };
            std::array::from_fn(|size| Shape {
                name: "()",
                at: None,
                generics: vec![],
                variants: vec![""],
                fields: (0..size).map(field).collect(),
            })
        });
        &TUPLES[size]
    }

    pub fn fields_of(&self, variant: usize) -> impl DoubleEndedIterator<Item = &Field> {
        self.fields.iter().filter(move |field| field.variant == self.variants[variant])
    }

    pub fn field(&self, variant: &str, name: &str) -> Option<&Field> {
        self.fields.iter().find(|field| field.name == name && field.variant == variant)
    }

    pub fn has(&self, field: &Field) -> bool {
        self.fields.get(field.index) == Some(field)
    }
}

/// A function, constant or static.
#[derive(Debug, Default)]
pub struct Function {
    pub name: Name,
    pub at: At,
    pub parameters: Vec<(Pattern, Type)>,
    pub result: Type,
    /// The body, or why it is refused.
    pub body: Option<Result<Code, Refusal>>,
    /// "fn", "const" or "static".
    pub keyword: Name,
    pub is_core: bool,
    pub public: bool,
    /// Whether the executor does not try to merge the paths of a call.
    pub splits: bool,
    pub is_replacement: bool,
    pub statements: Vec<At>,
    /// The names that its patterns bind.
    pub variables: Vec<Name>,
}

#[derive(Debug)]
pub struct Closure {
    pub parameters: Vec<(Pattern, Type)>,
    pub body: Code,
    pub is_move: bool,
    /// The variables that the body may use.
    pub names: Vec<Name>,
}

macro_rules! equal_if_identical {
    ($($type:ty),*) => {$(impl PartialEq for $type {
        fn eq(&self, other: &Self) -> bool {
            std::ptr::eq(self, other)
        }
    })*};
}
equal_if_identical!(Shape, Field, Function, Closure);

#[derive(Debug)]
pub enum Pattern {
    Any,
    Bind(Name),
    Literal(Code),
    Reference(Box<Pattern>),
    Or(Vec<Pattern>),
    /// A struct or variant, or a tuple with the key `("", "()")`.
    Data(Key, Vec<(Name, Pattern)>),
}

pub type Code = &'static (At, Kind);

#[derive(Debug)]
pub enum Kind {
    Scalar(super::term::Term, bool),
    Text(Name),
    Path(Key, Option<Type>),
    Field(Code, Name),
    Index(Code, Code),
    Deref(Code),
    Borrow(Code),
    BorrowMut(Code),
    Tuple(Vec<Code>),
    Array(Vec<Code>),
    Struct(Key, Vec<(Name, Code)>, Option<Code>),
    Closure(Closure),
    Call(Code, Vec<Code>),
    Method(Code, Name, Vec<Code>),
    /// A call of the library that an operator or macro stands for.
    Library(Name, Vec<Code>),
    /// An expression with a declared type.
    Typed(Code, Type),
    Not(Code),
    /// `==`, `<` or `>`.
    Compare(Name, Code, Code),
    /// `&&` if the flag is true, and else `||`.
    Lazy(bool, Code, Code),
    Assign(Code, Code),
    Block(Vec<Code>),
    /// A statement of the core, which some path must reach.
    Statement(Code),
    /// Binds variables until the end of the block or branch, and returns whether it matches.
    Let(Pattern, Code),
    /// `let` with its `else`.
    Require(Code, Code),
    If(Vec<Code>, Code, Code),
    Match(Code, Vec<(Pattern, Vec<Code>, Code)>),
    For(Pattern, Code, Code),
    While(Vec<Code>, Code),
    Return(Code),
    Continue,
    Break,
}
