//! Random well-typed formulas. Each is a text, and a closure with its meaning, so the meaning
//! depends on no parser. The text has only the parentheses that TLA+ needs.

use crate::naive::{Naive, Variables, apply};
use fastrand::Rng;
use std::rc::Rc;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Sort {
    Bool,
    Int,
    Server,
    Role,
    Value,
    Entry,
    Leader,
    Set(&'static Sort),
    Seq(&'static Sort),
    /// A function of servers.
    Each(&'static Sort),
}

use Sort::{Bool, Each, Entry, Int, Leader, Role, Seq, Server, Set, Value};

const ELEMENTS: &[Sort] = &[
    Int,
    Int,
    Server,
    Server,
    Server,
    Entry,
    Role,
    Value,
    Leader,
    Set(&Server),
    Seq(&Entry),
    Bool,
];

const VARIABLES: &[(&str, Sort)] = &[
    ("currentTerm durableTerm commitIndex lastApplied", Int),
    ("state", Role),
    ("votedFor durableVote leader", Server),
    ("votesGranted voters outgoing learners initialVoters", Set(&Server)),
    ("nextIndex matchIndex", Each(&Int)),
    ("log durableLog", Seq(&Entry)),
];

/// The infix operators with their range of precedence and their other spellings.
const INFIX: &[(&str, u8, u8)] = &[
    ("=> ⇒", 1, 1),
    (r"<=> \equiv ≡", 2, 2),
    (r"/\ \land ∧", 3, 3),
    (r"\/ \lor ∨", 3, 3),
    ("=", 5, 5),
    ("# /= ≠", 5, 5),
    ("<", 5, 5),
    (">", 5, 5),
    (r"<= =< \leq ≤", 5, 5),
    (r">= \geq ≥", 5, 5),
    (r"\in ∈", 5, 5),
    (r"\notin ∉", 5, 5),
    (r"\subseteq ⊆", 5, 5),
    (r"\cup \union ∪", 8, 8),
    (r"\cap \intersect ∩", 8, 8),
    (r"\", 8, 8),
    ("..", 9, 9),
    ("+", 10, 10),
    ("%", 10, 11),
    ("-", 11, 11),
    ("*", 13, 13),
    (r"\div ÷", 13, 13),
    (r"\o \circ", 13, 13),
];
const ASSOCIATIVE: [&str; 8] = [r"/\", r"\/", r"\cup", r"\cap", "+", "-", "*", r"\o"];
const PREFIX: &[(&str, u8)] = &[("~", 4), ("SUBSET", 8), ("UNION", 8), ("DOMAIN", 9), ("-", 12)];
const ATOM: u8 = 20;

type Meaning = Rc<dyn Fn(&mut Variables) -> Option<Naive>>;

#[derive(Clone)]
pub(crate) struct Term {
    pub(crate) text: String,
    pub(crate) meaning: Meaning,
    /// The precedence and the sign of the outermost operator.
    outermost: (u8, &'static str),
}

impl Term {
    fn new(
        parts: &[&str],
        level: u8,
        meaning: impl Fn(&mut Variables) -> Option<Naive> + 'static,
    ) -> Term {
        // Later lines of a part move with its first one.
        let mut text = String::new();
        for part in parts {
            let column = text.rsplit('\n').next().unwrap_or_default().chars().count();
            text += &part.replace('\n', &format!("\n{}", " ".repeat(column)));
        }
        Term { text, meaning: Rc::new(meaning), outermost: (level, "") }
    }

    fn constant(text: &str, value: Naive) -> Term {
        Term::new(&[text], ATOM, move |_| Some(value.clone()))
    }

    fn named(name: &str) -> Term {
        let key = name.to_owned();
        Term::new(&[name], ATOM, move |variables| Some(variables[&key].clone()))
    }

    /// Returns the text as an operand that must bind tighter than a level.
    fn above(&self, level: u8) -> String {
        match self.outermost.0 > level {
            true => self.text.clone(),
            false => Term::new(&["(", &self.text, ")"], ATOM, |_| None).text,
        }
    }
}

pub(crate) struct Generator {
    rng: Rng,
    is_step: bool,
    scope: Vec<(Sort, Term)>,
    names: usize,
}

impl Generator {
    /// Returns a Boolean formula. That of a step calls the acting server `me`.
    pub(crate) fn formula(seed: u64, is_step: bool) -> Term {
        let mut generator =
            Generator { rng: Rng::with_seed(seed), is_step, scope: Vec::new(), names: 0 };
        if is_step {
            generator.scope.push((Server, Term::named("me")));
            return generator.term(Bool, 4);
        }
        generator.binder(Bool, &Server, 5)
    }

    fn pick<T: Copy>(&mut self, all: &[T]) -> T {
        all[self.rng.usize(..all.len())]
    }

    fn word(&mut self, words: &'static str) -> &'static str {
        self.pick(&words.split(' ').collect::<Vec<_>>())
    }

    fn element(&mut self) -> &'static Sort {
        &ELEMENTS[self.rng.usize(..ELEMENTS.len())]
    }

    fn name(&mut self) -> String {
        self.names += 1;
        format!("x{}", self.names)
    }

    fn term(&mut self, sort: Sort, depth: u32) -> Term {
        let Some(below) = depth.checked_sub(1) else { return self.leaf(sort) };
        let element = self.element();
        match (self.rng.u32(..16), sort) {
            (0, _) => self.conditional(sort, below),
            (1, _) => self.definition(sort, below),
            (2..=4, Bool | Set(_) | Each(_)) | (2, Int) => self.binder(sort, element, below),
            (5..=8, Bool) => self.connective(below),
            (_, Bool) | (3..=10, _) => self.operation(sort, element, below),
            _ => self.leaf(sort),
        }
    }

    fn leaf(&mut self, sort: Sort) -> Term {
        let bound: Vec<_> = self.scope.iter().filter(|(of, _)| *of == sort).collect();
        if !bound.is_empty() && self.rng.u32(..4) > 0 {
            return bound[self.rng.usize(..bound.len())].1.clone();
        }
        if let Some((names, _)) = VARIABLES.iter().find(|(_, of)| *of == sort)
            && (self.rng.u32(..3) > 0 || matches!(sort, Each(_)))
            && self.scope.iter().any(|(of, _)| *of == Server)
        {
            let name = self.word(names);
            if !self.is_step {
                let server = self.leaf(Server);
                return self.applied("[", vec![Term::named(name), server]);
            }
            let (prime, text) = self.pick(&[("", "[me]"), ("'", "'[me]"), ("'", "[me]'")]);
            let variable = Term::named(&format!("{name}{prime}"));
            let read = self.applied("[", vec![variable, Term::named("me")]);
            return Term { text: format!("{name}{text}"), ..read };
        }
        let (number, word) = (self.rng.i64(0..4), self.word("Follower Candidate Leader"));
        let atom = |text: &str| Term::constant(text, Naive::Atom(text.to_owned()));
        match sort {
            Bool if self.is_step => Term::named("restarted"),
            Bool if number < 2 => Term::constant("TRUE", Naive::Bool(true)),
            Bool => Term::constant("FALSE", Naive::Bool(false)),
            Int => Term::constant(&number.to_string(), Naive::Int(number)),
            Server => atom("Nil"),
            Role => atom(word),
            Value => atom("NoOp"),
            Set(Server) => Term::named("Server"),
            Set(Leader) if !self.is_step => Term::named("leaders"),
            Seq(Entry) if !self.is_step => Term::named("committed"),
            Seq(Int) if !self.is_step => Term::named("committedIn"),
            Set(of) => self.call("{", &vec![*of; number as usize], 0),
            Seq(of) => self.call("<<", &vec![*of; number as usize], 0),
            Entry => self.call("entry", &[Value, Int], 0),
            Leader => {
                let (server, term) = (self.leaf(Server), self.leaf(Int));
                let parts = ["[term |-> ", &term.text, ", server |-> ", &server.text, "]"];
                let (server, term) = (server.meaning.clone(), term.meaning.clone());
                Term::new(&parts, ATOM, move |variables| {
                    Some(Naive::Record(
                        [("server", server(variables)?), ("term", term(variables)?)].into(),
                    ))
                })
            }
            Each(_) => self.binder(sort, &Server, 0),
        }
    }

    fn operation(&mut self, sort: Sort, any: &'static Sort, depth: u32) -> Term {
        let mut rules: Vec<(&str, Vec<Sort>)> = match sort {
            Bool => vec![
                ("= #", vec![*any; 2]),
                ("= #", vec![self.pick(&[Set(any), Seq(any), Each(&Int)]); 2]),
                ("< > <= >=", vec![Int; 2]),
                ("< > <= >=", vec![Int; 2]),
                (r"\in \notin", vec![*any, Set(any)]),
                (r"\subseteq", vec![Set(any); 2]),
                ("IsPrefix", vec![Seq(&Entry); 2]),
                ("~", vec![Bool]),
                ("<=>", vec![Bool; 2]),
            ],
            Int => vec![
                (r"+ - * + - * % \div", vec![Int; 2]),
                ("+ - *", vec![Int; 2]),
                ("-", vec![Int]),
                ("Len", vec![Seq(&Entry)]),
                ("Cardinality", vec![Set(any)]),
                ("Min Max", vec![Set(&Int)]),
                ("term", vec![self.pick(&[Entry, Leader])]),
                ("[", vec![Each(&Int), Server]),
                ("Head Last", vec![Seq(&Int)]),
            ],
            Server => vec![("server", vec![Leader]), ("[", vec![Each(&Server), Server])],
            Value => vec![("value", vec![Entry])],
            Entry => vec![("[", vec![Seq(&Entry), Int]), ("Head Last", vec![Seq(&Entry)])],
            Set(of) => {
                vec![(r"\cup \cap \", vec![sort; 2]), ("{", vec![*of; 2]), ("Range", vec![Seq(of)])]
            }
            Seq(of) => vec![
                (r"\o", vec![sort; 2]),
                ("Append", vec![sort, *of]),
                ("SubSeq", vec![sort, Int, Int]),
                ("Tail", vec![sort]),
            ],
            Role | Leader | Each(_) => return self.leaf(sort),
        };
        rules.extend(match sort {
            Set(Int) => vec![("..", vec![Int; 2]), ("DOMAIN", vec![Seq(&Entry)])],
            Set(Server) => vec![("UNION", vec![Set(&Set(&Server))]), ("DOMAIN", vec![Each(&Int)])],
            Set(Set(Server)) => vec![("SUBSET", vec![Set(&Server)])],
            _ => Vec::new(),
        });
        let (signs, operands) = rules.swap_remove(self.rng.usize(..rules.len()));
        let sign = self.word(signs);
        self.call(sign, &operands, depth)
    }

    fn call(&mut self, sign: &'static str, sorts: &[Sort], depth: u32) -> Term {
        let operands = sorts.iter().map(|sort| self.term(*sort, depth)).collect();
        self.applied(sign, operands)
    }

    /// Applies an operator that evaluates all of its operands.
    fn applied(&mut self, sign: &'static str, operands: Vec<Term>) -> Term {
        let written = self.written(sign, &operands);
        let meaning = move |variables: &mut Variables| {
            let values = operands.iter().map(|operand| (operand.meaning)(variables));
            apply(sign, &values.collect::<Option<Vec<_>>>()?)
        };
        Term { meaning: Rc::new(meaning), ..written }
    }

    /// Returns the text of an operator, without a meaning.
    fn written(&mut self, sign: &'static str, operands: &[Term]) -> Term {
        let text = |parts: &[&str], level| Term::new(parts, level, |_| None);
        let infix = INFIX.iter().find(|(signs, ..)| signs.split(' ').next() == Some(sign));
        let prefix = PREFIX.iter().find(|(known, _)| *known == sign);
        match (sign, operands, infix, prefix) {
            (_, [a, b], Some(&(signs, low, high)), _) => {
                let chains = a.outermost.1 == sign && ASSOCIATIVE.contains(&sign);
                let left = a.above(if chains { 0 } else { high });
                let parts = [&left, " ", self.word(signs), " ", &b.above(high)];
                Term { outermost: (low, sign), ..text(&parts, low) }
            }
            (_, [a], _, Some(&(_, level))) => text(&[sign, " ", &a.above(level)], level),
            ("[", [a, b], ..) => text(&[&a.above(ATOM - 1), "[", &b.text, "]"], ATOM),
            ("term" | "value" | "server", [a], ..) => text(&[&a.above(ATOM - 1), ".", sign], ATOM),
            ("entry", [a, b], ..) => {
                text(&["[value |-> ", &a.text, ", term |-> ", &b.text, "]"], ATOM)
            }
            _ => {
                let (open, close) = match sign {
                    "{" => ("", "}"),
                    "<<" => (" ", " >>"),
                    _ => ("(", ")"),
                };
                let all = operands.iter().flat_map(|operand| [", ", &operand.text]).skip(1);
                text(&[sign, open].into_iter().chain(all).chain([close]).collect::<Vec<_>>(), ATOM)
            }
        }
    }

    fn connective(&mut self, depth: u32) -> Term {
        let sign = self.word(r"/\ \/ =>");
        let operands = [self.term(Bool, depth), self.term(Bool, depth)];
        let mut written = self.written(sign, &operands);
        if sign != "=>" && self.rng.bool() {
            let items = operands
                .each_ref()
                .map(|item| Term::new(&[sign, " ", &item.text], 0, |_| None).text);
            written = Term::new(&[&items.join(" \\* a comment\n")], 0, |_| None);
        }
        let [a, b] = operands.map(|operand| operand.meaning);
        let meaning = move |variables: &mut Variables| match (sign, a(variables)?.is_true()) {
            (r"/\", false) => Some(Naive::Bool(false)),
            (r"\/", true) | ("=>", false) => Some(Naive::Bool(true)),
            _ => b(variables),
        };
        Term { meaning: Rc::new(meaning), ..written }
    }

    fn conditional(&mut self, sort: Sort, depth: u32) -> Term {
        let terms = [Bool, sort, sort].map(|sort| self.term(sort, depth));
        let [w0, w1, w2] =
            self.pick(&[["IF ", " THEN ", " ELSE "], ["CASE ", " -> ", " [] OTHER -> "]]);
        let [t0, t1, t2] = terms
            .each_ref()
            .map(|term| if w0 == "IF " { term.text.clone() } else { term.above(0) });
        Term::new(&[w0, &t0, w1, &t1, w2, &t2], 0, move |variables| {
            let branch = if (terms[0].meaning)(variables)?.is_true() { 1 } else { 2 };
            (terms[branch].meaning)(variables)
        })
    }

    /// Returns a `LET` with a constant or an operator. The argument is evaluated where it is used.
    fn definition(&mut self, sort: Sort, depth: u32) -> Term {
        let (of, name, operator) = (*self.element(), self.name(), self.name());
        let argument = self.term(of, depth);
        self.scope
            .push((of, Term { text: name.clone(), outermost: (ATOM, ""), ..argument.clone() }));
        let body = self.term(sort, depth);
        self.scope.pop();
        let (head, call) = (format!("LET {operator}({name}) == "), format!(" IN {operator}("));
        let parts = match self.rng.bool() {
            true => ["LET ", &name, " == ", &argument.text, " IN ", &body.text],
            false => [&head, &body.text, &call, &argument.text, ")", ""],
        };
        Term { meaning: body.meaning.clone(), ..Term::new(&parts, 0, |_| None) }
    }

    fn binder(&mut self, sort: Sort, any: &'static Sort, depth: u32) -> Term {
        let (kind, of, result) = match sort {
            Bool => (self.word(r"\A \E ∀ ∃"), any, Bool),
            Set(of) if self.rng.bool() => ("filter", of, Bool),
            Set(of) => ("map", any, *of),
            Each(of) => ("function", &Server, *of),
            _ => ("CHOOSE", &Int, Bool),
        };
        let (set, name) = (self.term(Set(of), depth.min(2)), self.name());
        self.scope.push((*of, Term::named(&name)));
        let body = self.term(result, depth);
        self.scope.pop();
        let (bound, domain, mapped) = (format!(r" {name} \in "), set.above(5), body.above(5));
        let (parts, level) = match kind {
            "filter" => (["{", &bound, &domain, " : ", &body.text, "}"], ATOM),
            "map" => (["{", &mapped, " :", &bound, &domain, "}"], ATOM),
            "function" => (["[", &bound, &domain, " |-> ", &body.text, "]"], ATOM),
            _ => ([kind, &bound, &domain, " : ", &body.text, ""], 0),
        };
        let (set, body) = (set.meaning.clone(), body.meaning.clone());
        Term::new(&parts, level, move |variables| {
            let mut pairs = Vec::new();
            for element in set(variables)?.elements() {
                variables.insert(name.clone(), element.clone());
                pairs.push((element, body(variables)?));
            }
            let mut pairs = pairs.into_iter();
            Some(match kind {
                r"\A" | "∀" => Naive::Bool(pairs.all(|pair| pair.1.is_true())),
                r"\E" | "∃" => Naive::Bool(pairs.any(|pair| pair.1.is_true())),
                "CHOOSE" => pairs.find(|pair| pair.1.is_true())?.0,
                "filter" => {
                    Naive::Set(pairs.filter(|pair| pair.1.is_true()).map(|pair| pair.0).collect())
                }
                "map" => Naive::Set(pairs.map(|pair| pair.1).collect()),
                _ => Naive::Function(pairs.collect()),
            })
        })
    }
}
