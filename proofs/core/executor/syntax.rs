//! The language that the executor evaluates. `lower` translates Rust into it.

pub use super::refusal::At;
use super::refusal::Refusal;
use super::term::{Name, Term, intern};
use std::sync::LazyLock;

/// The size of the largest tuple for which Rust's library implements comparisons.
pub(super) const MAX_TUPLE: usize = 12;

/// The name of the only variant of a struct or tuple.
pub(super) const NO_VARIANT: Name = "";

/// The name of an item or variable, without its module.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct ItemPath {
    /// The type that owns the item. It is empty for a *free* item, which belongs to no type.
    pub owner: Name,
    /// The last segment of the path.
    pub name: Name,
}

impl ItemPath {
    /// Returns the path of an item that belongs to no type.
    pub fn free(name: Name) -> ItemPath {
        ItemPath { owner: "", name }
    }

    /// Reads `Owner::name` or `name`.
    pub fn parse(text: Name) -> ItemPath {
        match text.split_once("::") {
            Some((owner, name)) => ItemPath { owner, name },
            None => ItemPath::free(text),
        }
    }

    pub(super) fn is_free(self) -> bool {
        self.owner.is_empty()
    }

    /// Returns the text that `parse` reads.
    pub(super) fn text(self) -> Name {
        if self.is_free() { self.name } else { intern(&format!("{}::{}", self.owner, self.name)) }
    }
}

/// A type as it is written.
#[derive(Clone, Debug, Default)]
pub struct Type {
    /// An identifier, or `&`, `&mut`, `impl`, `()` for a tuple, `[]` for a slice, `[;]` for an
    /// array, or `?` for any other form. It is empty if the type is left to inference.
    pub name: Name,
    /// The types inside of this one. Those of `impl` are its bounds.
    pub arguments: Vec<Type>,
    /// The length of an array.
    pub(super) length: Option<Code>,
}

impl Type {
    /// Returns a type without arguments.
    pub fn named(name: Name) -> Type {
        Type { name, ..Type::default() }
    }

    /// Returns whether the type is `_`, or not written at all.
    pub(super) fn is_inferred(&self) -> bool {
        self.name.is_empty()
    }

    /// Returns whether the type mentions a `&`.
    pub(super) fn is_shared(&self) -> bool {
        self.mentions("&")
    }

    /// Returns whether a name occurs in the type, at any depth.
    pub(super) fn mentions(&self, name: Name) -> bool {
        self.name == name || self.arguments.iter().any(|argument| argument.mentions(name))
    }
}

/// What is known about the size of an integer. The library saturates at `u64::MAX`, so it refuses
/// such arithmetic on an integer that may be narrower.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Width {
    /// The type is `u64` or `usize`, or an integer of the harness.
    Wide,
    /// The type may be any other.
    Unknown,
}

impl Width {
    /// Combines what is known about two values to which rustc gives the same type.
    pub(super) fn unify(self, other: Width) -> Width {
        if self == Width::Wide { self } else { other }
    }
}

/// A struct, tuple or enum.
#[derive(Debug, Default)]
pub struct Shape {
    /// The name of the type. That of each tuple is `()`.
    pub name: Name,
    /// The declaration, if it is in the core.
    pub at: Option<At>,
    /// Whether the harness declares it, other than as a model of Rust's library.
    pub is_of_harness: bool,
    /// The type parameters.
    pub generics: Vec<Name>,
    /// The variants in the order of their declaration. A struct has one, with an empty name.
    pub variants: Vec<Name>,
    /// The fields of all variants.
    pub fields: Vec<Field>,
}

/// A field of a [`Shape`].
#[derive(Debug)]
pub struct Field {
    /// The position among the fields of all variants.
    pub index: usize,
    /// The variant that has the field.
    pub variant: Name,
    /// An identifier, or a position such as `0`.
    pub name: Name,
    /// The declared type.
    pub ty: Type,
    /// The declaration, if it is in the core.
    pub at: Option<At>,
}

impl Shape {
    /// Returns the shape of all tuples of this size.
    pub(super) fn tuple(size: usize) -> &'static Shape {
        static TUPLES: LazyLock<[Shape; MAX_TUPLE + 1]> = LazyLock::new(|| {
            let field = |index: usize| Field {
                index,
                variant: NO_VARIANT,
                name: intern(&index.to_string()),
                ty: Type::default(),
                at: None,
            };
            std::array::from_fn(|size| Shape {
                is_of_harness: false,
                name: "()",
                at: None,
                generics: vec![],
                variants: vec![NO_VARIANT],
                fields: (0..size).map(field).collect(),
            })
        });
        &TUPLES[size]
    }

    /// Returns the fields of one variant, in the order of their declaration.
    pub fn fields_of(&self, variant: usize) -> impl DoubleEndedIterator<Item = &Field> {
        self.fields.iter().filter(move |field| field.variant == self.variants[variant])
    }

    /// Finds a field of a variant by its name.
    pub(super) fn field(&self, variant: &str, name: &str) -> Option<&Field> {
        self.fields.iter().find(|field| field.name == name && field.variant == variant)
    }

    /// Returns whether this very field belongs to the shape, and not just one with its name.
    pub(super) fn has(&self, field: &Field) -> bool {
        self.fields.get(field.index) == Some(field)
    }
}

/// What a [`Function`] is in the source.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum ItemKind {
    /// A function or method.
    #[default]
    Function,
    /// A constant, which is evaluated at each use.
    Const,
    /// A static of the harness, which is evaluated at its first use on a path.
    Static,
    /// Several items of the core with one path. Each use is refused.
    Duplicate,
}

/// A function, constant or static.
#[derive(Debug, Default)]
pub struct Function {
    /// The name with its owner, such as `Log::get`.
    pub name: Name,
    /// The declaration.
    pub at: At,
    /// The parameters, including `self`.
    pub parameters: Vec<Parameter>,
    /// The declared type of the result.
    pub result: Type,
    /// The body, or why it is refused. The refusal counts only if a step calls the function.
    pub(super) body: Option<Result<Code, Refusal>>,
    /// What the item is in the source.
    pub kind: ItemKind,
    /// Whether it belongs to the core, and not to the harness.
    pub is_core: bool,
    /// Whether it is `pub`. The public functions of the harness model Rust's library.
    pub public: bool,
    /// Whether it is `pub`, or belongs to a trait.
    pub is_exported: bool,
    /// Whether the executor does not try to merge the paths of a call.
    pub splits: bool,
    /// Whether it has the attribute `replaces`.
    pub is_replacement: bool,
    /// The statements, arms and closures in its body.
    pub statements: Vec<At>,
    /// The names that its patterns bind.
    pub variables: Vec<Name>,
}

/// A parameter of a function or closure, or the left side of a `let`.
#[derive(Debug)]
pub struct Parameter {
    pub(super) pattern: Pattern,
    /// The declared type.
    pub ty: Type,
}

/// The source of a closure.
#[derive(Debug)]
pub(super) struct Closure {
    pub parameters: Vec<Parameter>,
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

/// The forms of patterns.
#[derive(Debug)]
pub(super) enum Pattern {
    /// `_`
    Any,
    /// `name` or `mut name`
    Bind(Name),
    Literal(Code),
    /// `&pattern` or `&mut pattern`
    Reference(Box<Pattern>),
    Or(Vec<Pattern>),
    /// A struct or variant, or a tuple with the path `()`.
    Data {
        path: ItemPath,
        fields: Vec<(Name, Pattern)>,
    },
}

/// An arm of a `match`.
#[derive(Debug)]
pub(super) struct Arm {
    pub pattern: Pattern,
    /// The conditions after `if`, which must all hold.
    pub guard: Vec<Code>,
    pub body: Code,
}

/// An expression of the program, which lives as long as the process.
pub(super) type Code = &'static Expression;

/// An expression with its position in the source.
#[derive(Debug)]
pub(super) struct Expression {
    pub at: At,
    pub kind: Kind,
}

impl Expression {
    /// Returns whether the expression is a variable or a part of one, and so has no effects.
    pub(super) fn is_plain(&self) -> bool {
        match self.kind {
            Kind::Path { .. } => true,
            Kind::Field { base, .. } | Kind::Deref(base) => base.is_plain(),
            _ => false,
        }
    }
}

/// The operators that compare. The other three are their negations.
#[derive(Clone, Copy, Debug)]
pub(super) enum Comparison {
    Equal,
    Less,
    Greater,
}

/// The operators that may skip their right operand.
#[derive(Clone, Copy, Debug)]
pub(super) enum Connective {
    And,
    Or,
}

/// The forms of expressions.
#[derive(Debug)]
pub(super) enum Kind {
    Scalar {
        term: Term,
        width: Width,
    },
    Text(Name),
    Path {
        path: ItemPath,
        type_argument: Option<Type>,
    },
    Field {
        base: Code,
        name: Name,
    },
    Index {
        list: Code,
        index: Code,
    },
    Deref(Code),
    Borrow(Code),
    BorrowMut(Code),
    Tuple(Vec<Code>),
    Array(Vec<Code>),
    Struct {
        path: ItemPath,
        fields: Vec<(Name, Code)>,
        rest: Option<Code>,
    },
    Closure(Closure),
    Call {
        callee: Code,
        arguments: Vec<Code>,
    },
    Method {
        receiver: Code,
        name: Name,
        arguments: Vec<Code>,
    },
    /// A call of the library that an operator or macro stands for.
    Library {
        name: Name,
        arguments: Vec<Code>,
    },
    /// An expression with a declared type.
    Typed {
        value: Code,
        ty: Type,
    },
    Not(Code),
    Compare {
        operator: Comparison,
        left: Code,
        right: Code,
    },
    Lazy {
        operator: Connective,
        left: Code,
        right: Code,
    },
    Assign {
        target: Code,
        value: Code,
    },
    Block(Vec<Code>),
    /// A statement of the core, which some path must reach.
    Statement(Code),
    /// Binds variables until the end of the block or branch, and returns whether it matches.
    Let {
        pattern: Pattern,
        source: Code,
    },
    /// A statement `let`. Without an `else`, `otherwise` is `()`.
    LetElse {
        binding: Code,
        otherwise: Code,
    },
    If {
        conditions: Vec<Code>,
        then: Code,
        otherwise: Code,
    },
    Match {
        source: Code,
        arms: Vec<Arm>,
    },
    For {
        pattern: Pattern,
        source: Code,
        body: Code,
    },
    While {
        conditions: Vec<Code>,
        body: Code,
    },
    Return(Code),
    Continue,
    Break,
}
