//! Prints formulas as SMT-LIB.
//!
//! Besides the formulas, a script asserts only the ranges of their symbols, and the definitions of
//! abbreviations. Prefixes keep the names apart: `$` for a symbol, `?` for a bound variable, `d!`
//! for an abbreviation, and `h` for a hypothesis.

use super::term::{BOOL, INT, Node, Operator, Range, Term};
use rustc_hash::{FxHashMap, FxHashSet};

/// The length of text above which a term gets a name, so that shared terms are printed only once.
const MAX_INLINE: usize = 90;

/// The ranges of symbols that a script asserts. With fewer, `unsat` is only harder to get.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Ranges {
    /// Those of all symbols.
    #[default]
    All,
    /// Only those that need no quantifier.
    Ground,
}

/// Formulas with the declarations and ranges of their symbols.
#[derive(Default)]
pub struct Script {
    /// The commands.
    pub text: String,
    /// The applications of symbols that have no bound variable. A counterexample shows them.
    pub leaves: Vec<String>,
    ranges: Ranges,
    /// The text or abbreviation of each term so far.
    printed: FxHashMap<Term, String>,
    /// The lines of `text`.
    lines: FxHashSet<String>,
}

impl Script {
    /// Returns a script that asserts all formulas.
    pub fn new(formulas: &[Term], ranges: Ranges) -> Script {
        Script::with_names(formulas, ranges, 0)
    }

    /// Returns a script in which the first `count` formulas have the names `h0`, `h1`, and so on.
    pub fn with_names(formulas: &[Term], ranges: Ranges, count: usize) -> Script {
        let mut script = Script { ranges, ..Script::default() };
        for (k, formula) in formulas.iter().enumerate() {
            let text = script.print(*formula);
            let text = if k < count { format!("(! {text} :named h{k})") } else { text };
            script.add_once(format!("(assert {text})\n"));
        }
        script
    }

    /// Appends a line, unless the script already has it.
    fn add_once(&mut self, line: String) {
        if !self.lines.contains(&line) {
            self.text += &line;
            self.lines.insert(line);
        }
    }

    /// Returns the text of a term, and declares what it mentions.
    fn print(&mut self, term: Term) -> String {
        let node = match term {
            Term::Bool(value) => return value.to_string(),
            Term::Int(number) if number < 0 => return format!("(- {})", -number),
            Term::Int(number) => return number.to_string(),
            Term::Node(node) => node,
        };
        if let Some(text) = self.printed.get(&term) {
            return text.clone();
        }

        let mut text = self.print_node(node);
        // A constant cannot stand for a term with a bound variable.
        if text.len() > MAX_INLINE && term.is_ground() {
            let name = format!("d!{}", self.lines.len());
            let sort = node.sort;
            self.add_once(format!("(declare-const {name} {sort})(assert (= {name} {text}))\n"));
            text = name;
        }
        self.printed.insert(term, text.clone());
        text
    }

    /// Returns the text of an operator with its arguments.
    fn print_node(&mut self, node: &'static Node) -> String {
        if !matches!(node.sort, INT | BOOL) {
            self.add_once(format!("(declare-sort {} 0)\n", node.sort));
        }
        let mut arguments = Vec::new();
        for argument in &node.arguments {
            arguments.push(self.print(*argument));
        }

        match node.operator {
            Operator::Smt("forall") => {
                let body = arguments.pop().unwrap_or_default();
                format!("(forall ({}) {body})", binders(&arguments, node))
            }
            Operator::Smt(operator) => apply(operator, &arguments),
            Operator::Symbol(name, range) => {
                let name = format!("${name}");
                self.declare_symbol(&name, range, node);
                let text = apply(&name, &arguments);
                if Term::Node(node).is_ground() {
                    self.leaves.push(text.clone());
                }
                text
            }
            Operator::Bound(number) => format!("?{number}"),
            // This name is not declared, so z3 answers with an error, and the proof fails.
            Operator::Variable(_) | Operator::Parameter(_) => "a-variable-left-its-scope".into(),
        }
    }

    /// Declares the function that a node applies, with the range of its results.
    fn declare_symbol(&mut self, name: &str, range: Option<Range>, node: &Node) {
        let sorts: Vec<_> = node.arguments.iter().map(|argument| argument.sort()).collect();
        let mut line = format!("(declare-fun {name} ({}) {})", sorts.join(" "), node.sort);

        if let Some(Range { low, high }) = range {
            let variables: Vec<String> = (0..sorts.len()).map(|k| format!("?a{k}")).collect();
            let call = apply(name, &variables);
            let bounds = match high {
                Some(high) => format!("(<= {low} {call} {high})"),
                None => format!("(<= {low} {call})"),
            };
            if variables.is_empty() {
                line += &format!("(assert {bounds})");
            } else if self.ranges == Ranges::All {
                let binders = binders(&variables, node);
                line += &format!("(assert (forall ({binders}) (! {bounds} :pattern ({call}))))");
            }
        }
        self.add_once(line + "\n");
    }
}

/// Returns the text of an application.
fn apply(function: &str, arguments: &[String]) -> String {
    if arguments.is_empty() {
        function.into()
    } else {
        format!("({function} {})", arguments.join(" "))
    }
}

/// Returns the variables of a quantifier, with the sorts of the first arguments of a node.
fn binders(names: &[String], node: &Node) -> String {
    let pairs = names.iter().zip(&node.arguments);
    pairs.map(|(name, argument)| format!("({name} {})", argument.sort())).collect()
}
