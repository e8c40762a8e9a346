//! The verification conditions: the queries that together prove a description.
//!
//! A claim holds in every reachable state if it holds initially and every action preserves it. Each
//! query asks for a counterexample to a part of this:
//!
//! | query | asks for | expected |
//! |---|---|---|
//! | `init.INVARIANT` | an initial state that violates the invariant | unsatisfiable |
//! | `ACTION.INVARIANT` | a state with all invariants, and a step of the action that violates this one | unsatisfiable |
//! | `lemma.LEMMA` | a state with all invariants and earlier lemmas that violates the lemma | unsatisfiable |
//! | `property.PROPERTY` | a state with all invariants that violates the property | unsatisfiable |
//! | `happens.ACTION` | a state with all invariants, and a step of the action that changes it | satisfiable |
//!
//! The last kind considers only states with at most two elements of each sort, because solvers find
//! those quickly. An invariant needs no query for an action that modifies none of its symbols.
//!
//! "With all invariants" includes the lemmas. It excludes the hidden invariants, because their
//! quantifiers would make queries undecidable. Only the proofs of lemmas and of hidden invariants
//! use them, and only for the constants of the goal.

use crate::ast::{Action, Claim, ClaimKind, Description, Expression, Sort, Variable};
use crate::smt;
use crate::stratification::Assertion;

/// The last command of a query.
const CHECK: &str = "(check-sat)\n";

/// A query for a solver.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Query {
    /// Its name.
    pub name: String,
    /// The subject.
    pub about: About,
    /// The query in SMT-LIB, up to `(check-sat)`.
    pub text: String,
    /// The asserted formulas without the axioms, for the decidability check.
    pub assertions: Vec<Assertion>,
}

/// The subject of a query.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum About {
    /// An invariant in the initial state.
    Start {
        /// The invariant.
        claim: String,
    },
    /// An invariant after an action.
    Step {
        /// The action.
        action: String,
        /// The invariant.
        claim: String,
    },
    /// A lemma.
    Lemma {
        /// The lemma.
        claim: String,
    },
    /// A property that follows from the invariants.
    Property {
        /// The property.
        claim: String,
    },
    /// An action that must be possible.
    Happens {
        /// The action.
        action: String,
    },
    /// An axiom.
    Axiom {
        /// The axiom.
        axiom: String,
        /// Whether the query uses the theory of finite sets, which only cvc5 supports.
        needs_sets: bool,
    },
}

impl Query {
    /// Returns whether the expected answer is "satisfiable".
    pub fn must_be_satisfiable(&self) -> bool {
        matches!(self.about, About::Happens { .. })
    }

    /// Returns whether the query uses the theory of finite sets, which only cvc5 supports.
    pub fn needs_sets(&self) -> bool {
        matches!(self.about, About::Axiom { needs_sets: true, .. })
    }

    /// Returns the claim that the query is about, if there is one.
    pub fn claim(&self) -> Option<&str> {
        match &self.about {
            About::Start { claim }
            | About::Step { claim, .. }
            | About::Lemma { claim }
            | About::Property { claim } => Some(claim),
            About::Happens { .. } | About::Axiom { .. } => None,
        }
    }

    /// Returns whether a command-line argument selects this query, by its name or by a part between
    /// dots.
    pub fn is_meant_by(&self, word: &str) -> bool {
        self.name == word || self.name.split('.').any(|part| part == word)
    }
}

/// The prefix of the constants that replace the variables of a goal.
pub(crate) const GOAL: &str = "goal.";

/// Returns all queries of a description except those about axioms ([`crate::axioms`]).
pub fn queries(description: &Description) -> Vec<Query> {
    beyond(None, description)
}

/// Returns the queries of a description, except those that are only about the actions and claims
/// of `base`, with which the description begins.
pub(crate) fn beyond(base: Option<&Description>, description: &Description) -> Vec<Query> {
    let is_new = |claim: &&Claim| base.is_none_or(|base| !base.claims.contains(claim));
    let is_added = |action: &&Action| base.is_none_or(|base| !base.actions.contains(action));
    let mut out = Vec::new();
    out.extend(description.invariants().filter(is_new).map(|claim| start(description, claim)));
    for action in &description.actions {
        let touched = |claim: &&Claim| description.mentions(&claim.formula, &action.modifies);
        let open = description.invariants().filter(|claim| is_added(&action) || is_new(claim));
        out.extend(open.filter(touched).map(|claim| step(description, action, claim)));
    }
    let claims_of = |kind| description.claims_of(kind).filter(is_new);
    out.extend(claims_of(ClaimKind::Lemma).map(|claim| lemma(description, claim)));
    out.extend(claims_of(ClaimKind::Property).map(|claim| property(description, claim)));
    // z3 finds the steps of clients much faster if only indices can differ.
    let is_single = |sort: &str| base.is_some() && sort != "index";
    let added = description.actions.iter().filter(is_added);
    out.extend(added.map(|action| happens(description, action, &is_single)));
    out
}

/// Returns the number of pairs of an action and an invariant that need no query, because the action
/// modifies none of the invariant's symbols.
pub fn untouched(description: &Description) -> usize {
    let pairs = description
        .actions
        .iter()
        .flat_map(|action| description.invariants().map(move |claim| (action, claim)));
    pairs.filter(|(action, claim)| !description.mentions(&claim.formula, &action.modifies)).count()
}

/// A query under construction.
struct Draft<'a> {
    description: &'a Description,
    text: String,
    assertions: Vec<Assertion>,
    /// The constants of the goal.
    goal: Vec<Variable>,
}

impl<'a> Draft<'a> {
    fn new(description: &'a Description, title: &str) -> Draft<'a> {
        let text =
            format!("{}(set-logic ALL)\n{}", smt::comment(title), smt::vocabulary(description));
        Draft { description, text, assertions: Vec::new(), goal: Vec::new() }
    }

    fn constants(&mut self, variables: &[Variable]) {
        for variable in variables {
            self.text.push_str(&smt::constant(&variable.name, &variable.sort));
        }
    }

    fn assert(&mut self, origin: &str, formula: Expression) {
        self.text.push_str(&smt::comment(origin));
        self.text.push_str(&smt::assertion(self.description, &formula));
        self.assertions.push(Assertion { origin: origin.to_owned(), formula });
    }

    /// Assumes the invariants and the lemmas, except the hidden invariants.
    fn invariants(&mut self) {
        self.claims(&[ClaimKind::Invariant, ClaimKind::InductiveProperty, ClaimKind::Lemma], None);
    }

    /// Assumes the claims of these kinds, up to the given one.
    fn claims(&mut self, kinds: &[ClaimKind], end: Option<&Claim>) {
        let claims = self.description.claims.iter().take_while(|claim| Some(*claim) != end);
        for claim in claims.filter(|claim| kinds.contains(&claim.kind)) {
            self.assert(&format!("claim {}", claim.name), claim.formula.clone());
        }
    }

    fn action(&mut self, action: &Action) {
        self.constants(&action.parameters);
        for guard in &action.guards {
            self.assert(&format!("guard {}", guard.name), guard.formula.clone());
        }
        for update in &action.updates {
            self.assert(&format!("update of {}", action.name), update.clone());
        }
        for kept in smt::frame(self.description, &action.modifies) {
            self.assert("unmodified symbol", kept);
        }
    }

    /// Asserts the negation of a formula. Constants replace the variables of its outermost
    /// quantifiers, so that the counterexample names them.
    fn deny(&mut self, origin: &str, formula: &Expression) {
        match formula {
            Expression::Forall(variables, body) => {
                let body = self.with_constants(variables, body);
                self.deny(origin, &body);
            }
            Expression::Implies(premise, conclusion) => {
                self.affirm(origin, premise);
                self.deny(origin, conclusion);
            }
            other => self.assert(origin, Expression::Not(Box::new(other.clone()))),
        }
    }

    /// Asserts a premise of the goal, with constants for its outermost variables.
    fn affirm(&mut self, origin: &str, formula: &Expression) {
        match formula {
            Expression::Exists(variables, body) => {
                let body = self.with_constants(variables, body);
                self.affirm(origin, &body);
            }
            Expression::And(parts) => parts.iter().for_each(|part| self.affirm(origin, part)),
            other => self.assert(origin, other.clone()),
        }
    }

    /// Declares a constant of the goal for each variable, and replaces the variables by them.
    fn with_constants(&mut self, variables: &[Variable], body: &Expression) -> Expression {
        let first = self.goal.len();
        for variable in variables {
            // Quantifiers side by side may use the same name.
            let mut name = format!("{GOAL}{}", variable.name);
            while self.goal.iter().any(|known| known.name == name) {
                name.push('_');
            }
            self.goal.push(Variable { name, sort: variable.sort.clone() });
        }
        let constants = self.goal[first..].to_vec();
        self.constants(&constants);
        instance(body, variables, &constants)
    }

    /// Assumes the hidden invariants for the constants of the goal.
    fn hidden_invariants(&mut self) {
        for claim in self.description.claims_of(ClaimKind::HiddenInvariant) {
            let Expression::Forall(variables, body) = &claim.formula else { continue };
            let mut choices: Vec<Vec<Variable>> = vec![Vec::new()];
            for variable in variables {
                let fits = self.goal.iter().filter(|constant| constant.sort == variable.sort);
                let fits: Vec<&Variable> = fits.collect();
                let longer = |choice: &Vec<Variable>| -> Vec<Vec<Variable>> {
                    fits.iter().map(|one| [choice.clone(), vec![(*one).clone()]].concat()).collect()
                };
                choices = choices.iter().flat_map(longer).collect();
            }
            for constants in choices {
                let origin = format!("hidden invariant {}", claim.name);
                self.assert(&origin, instance(body, variables, &constants));
            }
        }
    }

    /// Assumes that each sort has at most two elements, or only one.
    fn few_elements(&mut self, is_single: &dyn Fn(&str) -> bool) {
        let equal = |a: &Variable, b: &Variable| {
            let [a, b] = [a, b].map(|known| Box::new(Expression::Variable(known.name.clone())));
            Expression::Equal(a, b)
        };
        for sort in &self.description.sorts {
            let named = |name: String| Variable { name, sort: Sort::Named(sort.name.clone()) };
            let [one, other] =
                ["one", "other"].map(|which| named(format!("{which}.{}", sort.name)));
            self.constants(&[one.clone(), other.clone()]);
            let any = named("x0".to_owned());
            let is_known = Expression::Or(vec![equal(&any, &one), equal(&any, &other)]);
            self.assert("few elements", Expression::Forall(vec![any], Box::new(is_known)));
            if is_single(&sort.name) {
                self.assert("one element", equal(&one, &other));
            }
        }
    }

    fn finish(mut self, name: String, about: About) -> Query {
        self.text.push_str(CHECK);
        Query { name, about, text: self.text, assertions: self.assertions }
    }
}

/// Returns the text of a query about structures with at most `count` elements of each sort.
pub(crate) fn with_few_elements(description: &Description, query: &Query, count: usize) -> String {
    let mut text = query.text.trim_end_matches(CHECK).to_owned();
    let is_declared = |sort: &&String| query.text.contains(&format!("(declare-sort {sort} "));
    for sort in description.sorts.iter().map(|sort| &sort.name).filter(is_declared) {
        let mut choices = String::new();
        for element in (1..=count).map(|number| format!("element.{number}.{sort}")) {
            text.push_str(&smt::constant(&element, &Sort::Named(sort.clone())));
            choices.push_str(&format!(" (= x0 {element})"));
        }
        text.push_str(&format!("(assert (forall ((x0 {sort})) (or{choices})))\n"));
    }
    text + CHECK
}

/// Replaces variables by constants. Variables do not shadow each other, so none is captured.
fn instance(formula: &Expression, variables: &[Variable], constants: &[Variable]) -> Expression {
    formula.rebuild(&mut |part| match &part {
        Expression::Variable(name) => {
            let mut pairs = variables.iter().zip(constants);
            let found = pairs.find(|(variable, _)| variable.name == *name);
            found.map_or(part, |(_, constant)| Expression::Variable(constant.name.clone()))
        }
        _ => part,
    })
}

fn start(description: &Description, claim: &Claim) -> Query {
    let name = format!("init.{}", claim.name);
    let title =
        format!("{name}: is there an initial state in which this does not hold? {}", claim.reading);
    let mut draft = Draft::new(description, &title);
    for initial in &description.initial {
        draft.assert(&format!("init {}", initial.name), initial.formula.clone());
    }
    draft.deny(&format!("not {}", claim.name), &claim.formula);
    draft.finish(name, About::Start { claim: claim.name.clone() })
}

fn step(description: &Description, action: &Action, claim: &Claim) -> Query {
    let name = format!("{}.{}", action.name, claim.name);
    let title =
        format!("{name}: is there a step after which this does not hold? {}", claim.reading);
    let mut draft = Draft::new(description, &title);
    draft.invariants();
    draft.action(action);
    draft.deny(&format!("not {} afterwards", claim.name), &claim.formula.after());
    if claim.kind == ClaimKind::HiddenInvariant {
        draft.hidden_invariants();
    }
    let (action, claim) = (action.name.clone(), claim.name.clone());
    draft.finish(name, About::Step { action, claim })
}

/// A lemma may use earlier lemmas, but not later ones, so that no lemma is its own reason.
fn lemma(description: &Description, claim: &Claim) -> Query {
    let name = format!("lemma.{}", claim.name);
    let title = format!("{name}: is there a state in which this does not hold? {}", claim.reading);
    let mut draft = Draft::new(description, &title);
    draft.claims(&[ClaimKind::Invariant, ClaimKind::InductiveProperty], None);
    draft.claims(&[ClaimKind::Lemma], Some(claim));
    draft.deny(&format!("not {}", claim.name), &claim.formula);
    draft.hidden_invariants();
    draft.finish(name, About::Lemma { claim: claim.name.clone() })
}

fn property(description: &Description, claim: &Claim) -> Query {
    let name = format!("property.{}", claim.name);
    let title = format!("{name}: is there a state in which this does not hold? {}", claim.reading);
    let mut draft = Draft::new(description, &title);
    draft.invariants();
    draft.deny(&format!("not {}", claim.name), &claim.formula);
    draft.finish(name, About::Property { claim: claim.name.clone() })
}

fn happens(description: &Description, action: &Action, is_single: &dyn Fn(&str) -> bool) -> Query {
    let name = format!("happens.{}", action.name);
    let title = format!("{name}: is there a step of this kind that changes something?");
    let mut draft = Draft::new(description, &title);
    draft.invariants();
    draft.action(action);
    let modified =
        description.symbols.iter().filter(|symbol| action.modifies.contains(&symbol.name));
    let changed =
        modified.map(|symbol| Expression::Not(Box::new(smt::unchanged(symbol)))).collect();
    draft.assert("something changes", Expression::Or(changed));
    draft.few_elements(is_single);
    draft.finish(name, About::Happens { action: action.name.clone() })
}
