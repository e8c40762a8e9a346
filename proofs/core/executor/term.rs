//! Terms of first-order logic with integers. Constants are folded, and equal terms are shared.
//!
//! Each function that builds a term returns one with the same value in each model. Integers are
//! unbounded; only the range of a symbol says that it stands for a `u64`.

use rustc_hash::FxHashMap;
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::hash::{Hash, Hasher};
use std::sync::Mutex;

/// A string that lives as long as the process.
pub type Name = &'static str;

/// Returns the only copy of a string.
pub fn intern(text: &str) -> Name {
    static NAMES: Mutex<BTreeSet<Name>> = Mutex::new(BTreeSet::new());
    let mut names = NAMES.lock().expect("no thread panics with this lock");
    let name = names.get(text).copied().unwrap_or_else(|| text.to_owned().leak());
    names.insert(name);
    name
}

/// The sort of integers.
pub const INT: Name = "Int";
/// The sort of formulas.
pub const BOOL: Name = "Bool";

/// A formula, an integer, or an element of an uninterpreted sort.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Term {
    /// A constant formula.
    Bool(bool),
    /// A constant integer.
    Int(i128),
    /// Any other term.
    Node(&'static Node),
}

/// An operator with its arguments. Two nodes of one thread are equal only if they are the same.
#[derive(Debug)]
pub struct Node {
    pub(super) operator: Operator,
    pub(super) arguments: Vec<Term>,
    pub(super) sort: Name,
    /// The greatest number of a `Bound` in the term. It is 0 if there is no quantifier.
    height: usize,
    /// Whether a `Variable` or `Parameter` occurs, so that a substitution can change the term.
    has_variable: bool,
}

/// The values that an integer symbol can have.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Range {
    /// The least value.
    pub low: u64,
    /// The greatest value, if there is one.
    pub high: Option<u64>,
}

impl Range {
    /// Returns `low..=high`.
    pub fn between(low: u64, high: u64) -> Range {
        Range { low, high: Some(high) }
    }
}

/// The root of a term that is not constant.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Operator {
    /// A function of SMT-LIB. The arguments of `forall` are its variables and its body.
    Smt(Name),
    /// An uninterpreted function, with the range of its results.
    Symbol(Name, Option<Range>),
    /// The variable of an open scope, numbered by depth.
    Variable(usize),
    /// The parameter of a `Lambda`. Its number exceeds those of the lambdas inside.
    Parameter(usize),
    /// The variable of a quantifier. Its number exceeds those of the quantifiers inside.
    Bound(usize),
}

impl PartialEq for Node {
    fn eq(&self, other: &Node) -> bool {
        std::ptr::eq(self, other)
    }
}
impl Eq for Node {}
impl Hash for Node {
    fn hash<H: Hasher>(&self, state: &mut H) {
        std::ptr::hash(self, state);
    }
}

/// The formula that always holds.
pub const TRUE: Term = Term::Bool(true);
/// The formula that never holds.
pub const FALSE: Term = Term::Bool(false);
/// The integer 0.
pub const ZERO: Term = Term::Int(0);

/// Terms with their replacements.
pub type Substitution = FxHashMap<Term, Term>;

/// What identifies a node.
#[derive(PartialEq, Eq, Hash)]
struct NodeKey {
    operator: Operator,
    arguments: Vec<Term>,
    sort: Name,
}

thread_local! {
    /// All nodes of this thread.
    static NODES: RefCell<FxHashMap<NodeKey, Term>> = RefCell::default();
    /// The variables of the quantifiers and lambdas whose bodies are being evaluated.
    static SCOPE: RefCell<Vec<Term>> = RefCell::default();
}

/// Returns the only copy of an application, without folding it.
pub fn node(operator: Operator, arguments: Vec<Term>, sort: Name) -> Term {
    let create = |key: &NodeKey| {
        let arguments = key.arguments.clone();
        let own = if let Operator::Bound(number) = operator { number } else { 0 };
        let height = arguments.iter().map(|term| term.height()).fold(own, usize::max);
        let has_variable = matches!(operator, Operator::Variable(_) | Operator::Parameter(_))
            || arguments.iter().any(|term| matches!(term, Term::Node(node) if node.has_variable));
        Term::Node(Box::leak(Box::new(Node { operator, arguments, sort, height, has_variable })))
    };

    let key = NodeKey { operator, arguments, sort };
    NODES.with_borrow_mut(|nodes| *nodes.entry(key).or_insert_with_key(create))
}

/// Returns the substitution of each old term by the new one at its position.
pub(super) fn substitution(old: &[Term], new: &[Term]) -> Substitution {
    old.iter().copied().zip(new.iter().copied()).collect()
}

/// Returns the variables of all open scopes.
pub fn scope() -> Vec<Term> {
    SCOPE.with_borrow(Vec::clone)
}

/// Runs `body` with new variables, and returns them. The caller must bind them in the result.
pub fn scoped<T>(sorts: &[Name], body: impl FnOnce(&[Term]) -> T) -> (Vec<Term>, T) {
    let depth = SCOPE.with_borrow(Vec::len);
    let variable = |(k, sort): (usize, &Name)| node(Operator::Variable(depth + k), vec![], sort);
    let variables: Vec<Term> = sorts.iter().enumerate().map(variable).collect();

    SCOPE.with_borrow_mut(|scope| scope.extend(&variables));
    let result = body(&variables);
    SCOPE.with_borrow_mut(|scope| scope.truncate(depth));
    (variables, result)
}

/// Binds variables of [`scoped`]. No sort is empty, so a constant body needs no quantifier.
pub fn forall(variables: &[Term], body: Term) -> Term {
    if variables.is_empty() || matches!(body, Term::Bool(_)) {
        return body;
    }

    // The numbers exceed those of the quantifiers inside, so these capture no variable.
    let mut arguments: Vec<Term> = (body.height() + 1..)
        .zip(variables)
        .map(|(number, variable)| node(Operator::Bound(number), vec![], variable.sort()))
        .collect();
    let body = body.substitute(&mut substitution(variables, &arguments));
    arguments.push(body);
    node(Operator::Smt("forall"), arguments, BOOL)
}

/// Returns the formula that all of these hold.
pub fn and(terms: impl IntoIterator<Item = Term>) -> Term {
    junction("and", TRUE, terms)
}

/// Returns the formula that one of these holds.
pub fn or(terms: impl IntoIterator<Item = Term>) -> Term {
    junction("or", FALSE, terms)
}

/// Joins formulas. The constant `unit` changes nothing, and its negation decides the result.
fn junction(operator: Name, unit: Term, terms: impl IntoIterator<Item = Term>) -> Term {
    let terms: Vec<Term> = terms.into_iter().filter(|term| *term != unit).collect();
    match terms[..] {
        _ if terms.contains(&!unit) => !unit,
        [] => unit,
        [only] => only,
        _ => node(Operator::Smt(operator), terms, BOOL),
    }
}

/// Adds terms. Summands that cancel are removed, so that `(i - base) + base` is `i`.
fn sum(terms: &[Term]) -> Term {
    let mut constant = 0;
    let mut summands = Vec::new();
    for term in terms.iter().flat_map(Term::summands) {
        if let Term::Int(number) = term {
            constant += number;
        } else if let Some(at) = summands.iter().position(|other| *other == -*term) {
            summands.remove(at);
        } else {
            summands.push(*term);
        }
    }

    match summands[..] {
        [] => Term::Int(constant),
        [only] if constant == 0 => only,
        _ => {
            if constant != 0 {
                summands.push(Term::Int(constant));
            }
            node(Operator::Smt("+"), summands, INT)
        }
    }
}

impl Term {
    /// Returns [`INT`], [`BOOL`] or the name of an uninterpreted sort.
    pub fn sort(self) -> Name {
        match self {
            Term::Bool(_) => BOOL,
            Term::Int(_) => INT,
            Term::Node(node) => node.sort,
        }
    }

    /// Returns whether the term is a literal.
    pub fn is_constant(self) -> bool {
        !matches!(self, Term::Node(_))
    }

    /// Returns whether the term has neither a quantifier nor the variable of one.
    pub fn is_ground(self) -> bool {
        self.height() == 0
    }

    fn height(self) -> usize {
        if let Term::Node(node) = self { node.height } else { 0 }
    }

    /// Returns the arguments, if the term applies this function of SMT-LIB.
    fn arguments_of(self, operator: Name) -> Option<&'static [Term]> {
        let Term::Node(node) = self else { return None };
        (node.operator == Operator::Smt(operator)).then_some(&node.arguments)
    }

    /// Returns the arguments of a sum, or else the term itself.
    fn summands(&self) -> &[Term] {
        self.arguments_of("+").unwrap_or(std::slice::from_ref(self))
    }

    /// Returns the formula `!self || other`.
    pub fn implies(self, other: Term) -> Term {
        or([!self, other])
    }

    /// Returns the formula `self == other`.
    pub fn equals(self, other: Term) -> Term {
        match (self, other, self.arguments_of("ite")) {
            _ if self == other => TRUE,
            (Term::Int(_), Term::Int(_), _) | (Term::Bool(_), Term::Bool(_), _) => FALSE,
            // This decides the tags of merged enums.
            (_, Term::Int(_), Some(&[condition, a, b]))
                if matches!((a, b), (Term::Int(_), _) | (_, Term::Int(_))) =>
            {
                condition.choose(a.equals(other), b.equals(other))
            }
            _ => node(Operator::Smt("="), vec![self, other], BOOL),
        }
    }

    /// Returns the formula `self <= other`.
    pub fn at_most(self, other: Term) -> Term {
        match (self, other) {
            (Term::Int(a), Term::Int(b)) => Term::Bool(a <= b),
            _ if self == other => TRUE,
            _ => node(Operator::Smt("<="), vec![self, other], BOOL),
        }
    }

    /// Returns the formula `self < other`.
    pub fn below(self, other: Term) -> Term {
        !other.at_most(self)
    }

    /// Returns `if self { a } else { b }`.
    pub fn choose(self, a: Term, b: Term) -> Term {
        match (self, a, b) {
            (TRUE, ..) => a,
            (FALSE, ..) => b,
            _ if a == b => a,
            (_, TRUE, _) => or([self, b]),
            (_, FALSE, _) => and([!self, b]),
            (.., TRUE) => or([!self, a]),
            (.., FALSE) => and([self, a]),
            _ => node(Operator::Smt("ite"), vec![self, a, b], a.sort()),
        }
    }

    /// Replaces variables or parameters. The table also collects the results for subterms.
    pub fn substitute(self, table: &mut Substitution) -> Term {
        let Term::Node(old @ Node { has_variable: true, .. }) = self else { return self };
        if let Some(new) = table.get(&self) {
            return *new;
        }

        let arguments: Vec<Term> =
            old.arguments.iter().map(|term| term.substitute(table)).collect();
        // The new arguments may be constants, so fold again.
        let new = match (old.operator, &arguments[..]) {
            (Operator::Smt("and"), _) => and(arguments),
            (Operator::Smt("or"), _) => or(arguments),
            (Operator::Smt("+"), _) => sum(&arguments),
            (Operator::Smt("not"), &[a]) => !a,
            (Operator::Smt("-"), &[a]) => -a,
            (Operator::Smt("="), &[a, b]) => a.equals(b),
            (Operator::Smt("<="), &[a, b]) => a.at_most(b),
            (Operator::Smt("ite"), &[condition, a, b]) => condition.choose(a, b),
            _ => node(old.operator, arguments, old.sort),
        };
        table.insert(self, new);
        new
    }
}

impl std::ops::Not for Term {
    type Output = Term;
    fn not(self) -> Term {
        match (self, self.arguments_of("not")) {
            (Term::Bool(value), _) => Term::Bool(!value),
            (_, Some(inner)) => inner[0],
            _ => node(Operator::Smt("not"), vec![self], BOOL),
        }
    }
}

impl std::ops::Neg for Term {
    type Output = Term;
    fn neg(self) -> Term {
        match (self, self.arguments_of("-"), self.arguments_of("+")) {
            (Term::Int(number), ..) => Term::Int(-number),
            (_, Some(inner), _) => inner[0],
            (.., Some(summands)) => sum(&summands.iter().map(|term| -*term).collect::<Vec<_>>()),
            _ => node(Operator::Smt("-"), vec![self], INT),
        }
    }
}

impl std::ops::Add for Term {
    type Output = Term;
    fn add(self, other: Term) -> Term {
        sum(&[self, other])
    }
}

impl std::ops::Sub for Term {
    type Output = Term;
    fn sub(self, other: Term) -> Term {
        sum(&[self, -other])
    }
}

impl From<usize> for Term {
    fn from(number: usize) -> Term {
        Term::Int(number as i128)
    }
}
