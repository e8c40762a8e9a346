//! Refusals: what the executor does not read, where it is, and what to write instead.
//!
//! A refusal cannot be built without a remedy. Each form that a remedy quotes occurs in
//! `tests/samples.rs`, so the executor reads it, and agrees with rustc on it.

use super::term::{Name, intern};
use std::fmt;

/// A position in a file.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct At {
    /// The path from the folder of the core, or one that begins with `harness/`.
    pub file: Name,
    /// The line, from 1.
    pub line: usize,
    /// The column, from 0.
    pub column: usize,
}

impl std::fmt::Display for At {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}:{}", self.file, self.line)
    }
}

/// Why the executor stops at some code.
#[derive(Clone, Debug)]
pub struct Refusal {
    /// The cause. Without one, it is the line that runs.
    pub(super) at: Option<At>,
    pub(super) what: String,
    remedy: Remedy,
}

impl Refusal {
    pub(super) fn new(at: Option<At>, what: impl Into<String>, remedy: Remedy) -> Refusal {
        Refusal { at, what: what.into(), remedy }
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}. {}.", self.at.unwrap_or_default(), self.what, self.remedy.0)
    }
}

impl From<Refusal> for String {
    fn from(refusal: Refusal) -> String {
        refusal.to_string()
    }
}

/// What the author of refused code can do.
#[derive(Clone, Copy, Debug)]
pub struct Remedy(Name);

macro_rules! remedies {
    ($($name:ident $text:literal)*) => {
        impl Remedy {
            $(pub(super) const $name: Remedy = Remedy($text);)*
            /// The texts of all fixed remedies.
            pub const ALL: &[&str] = &[$($text),*];
        }
    };
}

remedies! {
    OPERATOR "Write `a = a.saturating_add(1)`, or use `saturating_sub`, `saturating_mul` or \
        `checked_rem`. For a bool, write `flag = flag || a != b`"
    DIVISOR "Use a positive constant, as in `a / 2`"
    CAST "Write `u64::try_from(count).unwrap_or(0)` or `usize::try_from(a).unwrap_or(usize::MAX)`. \
        Both need a value of 64 bits, so widen a smaller one with `u64::from(id.get())`"
    CONVERT "Use `collect::<Vec<u64>>()`, `u64::try_from(count)`, a loop, or a function of your own"
    INDEX "Write `list.get(k)` or `queue.get_mut(k)`"
    RANGE "Write a range with both ends, or `.skip(1)` on an iterator"
    CONTROL "Use `if`, `match`, `while` and `for` without labels, and `return` to leave a nested \
        loop"
    STATEMENT "Write one place and its value in each statement, as in `let a = 1;` or `s.a = item;`"
    PATTERN "Use plain variables, as in `Figure::Line(size) if size < limit`. Match on a `&mut` to \
        change a part, and use `==` for a constant and `match` for an error"
    GUARD "Use `if` and `else` in place of the guard"
    MACRO "Use `assert!`, `assert_eq!`, `matches!`, `vec![a]` or `[None; 4]`, with plain \
        expressions"
    PATH "Use a method, such as `a.min(b)`, or import the item under its own name, as in \
        `use core::mem;`. IMPORTS in proofs/core/executor/lower.rs lists those of other crates"
    DECLARE "Write the type, as in `let index: Index =`, and convert with a function of your \
        own. If you have changed a type of the core, change the harness likewise"
    DATA "Use `u64`, `usize`, `bool`, `Option`, `Vec`, or a struct or enum of these. The type of a \
        command must be named C"
    DEFAULT "Write the value, such as `VecDeque::new()`, or use `u64`, `bool`, `Option` or `Vec`"
    COMPARE "Use `==` and `<` on numbers and on the fields of structs, and `.zip(` for two lists"
    ITEM "Use a plain `fn`, `const`, `struct`, `enum` or `impl` at the top level of a module of \
        lib.rs, without discriminants or unsafe code"
    DERIVE "Use `#[derive(` for comparisons and clones, and else a method of your own type"
    ATTRIBUTE "Write the code without it. For the default of an enum, write `impl Default for`"
    GENERICS "Use capitals, no defaults, and no bounds but `Clone` and `IntoIterator`. For a \
        closure, write `f: impl Fn(u64) -> u64`"
    NAME "Use another name, in ASCII and in Rust's usual case"
    LOOP "Write a loop, as in `for item in &mut s.array`"
    CLOSURE "Use a function that takes the variables as parameters, in place of the closure"
    BORROW "Use a variable that owns its value and has a declared type, as in \
        `let mut indices: [Index; 3] =`, and add to a list with `push`"
    CONTRACT "Use the parameters of its contract in proofs/core/harness/trusted, or change that too"
    HARNESS "Change the harness to fit the core; see proofs/core/lib.rs for its language"
    ASSUMPTION "State it before the core runs, or prove it in a step"
    ERROR "Write a `match` on the result, and `return` its error"
    MODEL "Compare its parts, such as the sets of servers in a configuration, or use `matches!`"
    SOLVER "Use a z3 that runs; --solver names one"
}

impl Remedy {
    /// Returns the remedy for an expression outside of the closed list.
    pub(super) fn of(expression: &syn::Expr) -> Remedy {
        match expression {
            syn::Expr::Cast(_) => Remedy::CAST,
            syn::Expr::Index(_) => Remedy::INDEX,
            syn::Expr::Infer(_) => Remedy::STATEMENT,
            _ => Remedy::CONTROL,
        }
    }

    /// Returns the remedy that the harness passes to `refuse`.
    pub(super) fn of_harness(text: Name) -> Remedy {
        Remedy(text)
    }

    /// Returns the remedy for an unknown library function, given the known ones of its type.
    pub(super) fn one_of(mut known: Vec<Name>) -> Remedy {
        known.sort_unstable();
        known.dedup();
        let list = if known.is_empty() { "" } else { ", or one of these: " };
        let list = list.to_owned() + &known.join(", ");
        Remedy(intern(&format!("Use a loop, a `match` or a function of your own{list}")))
    }

    /// Returns the remedy for a type whose const parameter must have one value.
    pub(super) fn argument(ty: Name, parameter: Name, value: Name) -> Remedy {
        Remedy(intern(&format!(
            "Write `{ty}<_, {value}>` outside of macros, and `{parameter}` in no other type"
        )))
    }

    /// Returns the remedy for a name that this line of the harness misses.
    pub(super) fn rename(at: At) -> Remedy {
        Remedy(intern(&format!("If you have renamed it, rename it in {at} too")))
    }
}
