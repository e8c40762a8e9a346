//! Builds the syntax tree, with the precedences and the bulleted lists of TLA+.

use crate::error::{Error, Position};
use crate::lexer::{Token, is_foreign, tokens};
use crate::limits::MAX_DEPTH;
use crate::syntax::{Binder, Bounds, Definition, Expression, File, Form, Name, too_deep};

const KEYWORDS: &str = "CASE CHOOSE CONSTANT CONSTANTS DOMAIN ELSE EXTENDS IF IN LET LOCAL MODULE \
                        OTHER SUBSET THEN UNCHANGED UNION VARIABLE VARIABLES";

/// Keywords of full TLA+, with a remedy.
const UNSUPPORTED: &[(&str, &str)] = &[
    ("ASSUME ASSUMPTION AXIOM COROLLARY LEMMA PROPOSITION THEOREM", "remove the statement"),
    ("RECURSIVE LAMBDA", r"quantify over indices, as in `\A n \in DOMAIN log[i] : ...`"),
    ("INSTANCE", "copy the definitions into this file"),
    ("EXCEPT", r"write the function as `[x \in S |-> IF ... THEN ... ELSE ...]`"),
    ("ENABLED", "state the condition on the variables"),
];

const TEMPORAL: &str = "temporal formulas about steps are not in the subset; write `Name(i) == A` \
                        for `[][A]_vars`, where i is the server that acts";

pub(crate) const TABS: &str =
    "the bulleted lists of this text depend on the width of a tab; indent with spaces";

/// The characters of a conjunct after which a report cuts it.
const QUOTED: usize = 80;

/// The precedence of an infix operator. Two operators with overlapping ranges need parentheses,
/// unless they are the same associative one.
#[derive(Clone, Copy)]
struct Precedence {
    low: u8,
    high: u8,
    is_associative: bool,
}

fn precedence(sign: &str) -> Option<Precedence> {
    let (low, high, is_associative) = match sign {
        "=>" => (1, 1, false),
        "<=>" | "~>" => (2, 2, false),
        r"/\" | r"\/" => (3, 3, true),
        "=" | "#" | "<" | ">" | "<=" | ">=" | r"\in" | r"\notin" | r"\subseteq" => (5, 5, false),
        r"\cup" | r"\cap" => (8, 8, true),
        r"\" => (8, 8, false),
        ".." => (9, 9, false),
        "+" => (10, 10, true),
        "%" => (10, 11, false),
        "-" => (11, 11, true),
        "*" | r"\o" => (13, 13, true),
        r"\div" => (13, 13, false),
        _ => return None,
    };
    Some(Precedence { low, high, is_associative })
}

/// Parses a file.
pub(crate) fn file(text: &str, start: Position) -> Result<File, Error> {
    parse(text, start, |parser| parser.file())
}

/// Parses a text that is one expression.
pub(crate) fn expression(text: &str) -> Result<Expression, Error> {
    parse(text, Position::START, |parser| parser.expression())
}

/// Parses one definition of a whole specification.
pub(crate) fn definition(tokens: &[Token<'_>]) -> Result<Definition, Error> {
    parse_all(tokens.to_vec(), |parser| parser.definition())
}

/// Parses the value of a constant.
pub(crate) fn literal(tokens: &[Token<'_>]) -> Result<Expression, Error> {
    parse_all(tokens.to_vec(), |parser| parser.expression())
}

fn parse_all<T>(
    tokens: Vec<Token<'_>>,
    rule: fn(&mut Parser<'_>) -> Result<T, Error>,
) -> Result<T, Error> {
    let mut parser = Parser { tokens, next: 0, bullet: None, depth: 0 };
    let parsed = rule(&mut parser)?;
    if parser.is_done() { Ok(parsed) } else { Err(parser.expected("an operator")) }
}

/// Parses a text whose meaning must not depend on the width of a tab.
fn parse<T: PartialEq>(
    text: &str,
    start: Position,
    rule: fn(&mut Parser<'_>) -> Result<T, Error>,
) -> Result<T, Error> {
    let with_tabs = |width| parse_all(tokens(text, start, width)?, rule);
    let parsed = with_tabs(8);
    let mut lines = text.lines().zip(1..);
    let tab = lines.find_map(|(content, line)| {
        Some(Position { line, column: 1 + content.chars().position(|c| c == '\t')?, ..start })
    });
    let differs = |width| with_tabs(width).ok().as_ref() != parsed.as_ref().ok();
    match tab {
        Some(tab) if differs(4) || differs(2) => Err(tab.error(TABS)),
        _ => parsed,
    }
}

fn operator(sign: &str, operands: Vec<Expression>, at: Position) -> Result<Expression, Error> {
    Expression::new(Form::Operator(sign.to_owned(), operands), at)
}

fn remedy_for(word: &str) -> Option<&'static str> {
    let found = UNSUPPORTED.iter().find(|(words, _)| words.split(' ').any(|known| known == word));
    found.map(|(_, remedy)| *remedy)
}

pub(crate) fn is_name(word: &str) -> bool {
    word.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_')
        && !KEYWORDS.split(' ').any(|keyword| keyword == word)
        && remedy_for(word).is_none()
}

struct Parser<'t> {
    tokens: Vec<Token<'t>>,
    next: usize,
    /// The bullet of the innermost list. A token that is not to its right ends the item.
    bullet: Option<Token<'t>>,
    depth: usize,
}

/// Tokens.
impl<'t> Parser<'t> {
    fn is_done(&self) -> bool {
        self.next == self.tokens.len()
    }

    /// Returns the text of a token after the next one, or "" beyond the item or the text.
    fn ahead(&self, distance: usize) -> &'t str {
        let is_inside = |token: &&Token<'_>| self.bullet.is_none_or(|b| token.indent > b.indent);
        self.tokens.get(self.next + distance).filter(is_inside).map_or("", |token| token.text)
    }

    fn peek(&self) -> &'t str {
        self.ahead(0)
    }

    fn position(&self) -> Position {
        let token = self.tokens.get(self.next).or(self.tokens.last());
        token.map_or(Position::START, |token| token.position)
    }

    fn take(&mut self, text: &str) -> bool {
        let is_next = self.peek() == text;
        self.next += usize::from(is_next);
        is_next
    }

    fn require(&mut self, text: &str) -> Result<(), Error> {
        if self.take(text) { Ok(()) } else { Err(self.expected(&format!("`{text}`"))) }
    }

    fn expected(&self, what: &str) -> Error {
        let Some(Token { text: found, .. }) = self.tokens.get(self.next) else {
            return self.position().error(format!("expected {what}, but the text ends here"));
        };
        if let Some(remedy) = remedy_for(found) {
            return self.position().error(format!("`{found}` is not in the subset; {remedy}"));
        }
        if is_foreign(found) {
            return self.position().error(format!("`{found}` is not in the subset"));
        }
        let remedy = match (*found, self.bullet) {
            (_, Some(bullet)) if self.peek().is_empty() => {
                format!(", which ends the item at {}; indent it further", bullet.position)
            }
            ("<>", _) => "; an inequality is written `#`".to_owned(),
            ("==", _) => "; a comparison is written `=`".to_owned(),
            ("=", _) if what == "`==`" => "; a definition is written `Name == ...`".to_owned(),
            ("->", _) => "; an implication is written `=>`".to_owned(),
            ("and" | "AND", _) => r"; write `/\`".to_owned(),
            ("or" | "OR", _) => r"; write `\/`".to_owned(),
            ("in", _) if what == r"`\in`" => r"; write `\in`".to_owned(),
            (":", _) if what == r"`\in`" => r"; name a set, as in `\A i \in Server :`".to_owned(),
            _ => String::new(),
        };
        self.position().error(format!("expected {what}, found `{found}`{remedy}"))
    }

    fn name(&mut self) -> Result<Name, Error> {
        if !is_name(self.peek()) {
            return Err(self.expected("a name"));
        }
        let name = Name { text: self.peek().to_owned(), position: self.position() };
        self.next += 1;
        Ok(name)
    }

    /// Quotes an operand of `/\` that spans the tokens from `first` to the last one taken.
    fn quote(&self, operand: &mut Expression, sign: &str, first: usize) {
        if sign != r"/\" {
            return;
        }
        let Token { position, start: mut end, .. } = self.tokens[first];
        let mut text = String::new();
        for token in &self.tokens[first..self.next] {
            if text.len() > QUOTED {
                text.push_str(" ...");
                break;
            }
            text.extend([if token.start > end { " " } else { "" }, token.text]);
            end = token.end;
        }
        let file = position.file.map(|file| format!("{file}, ")).unwrap_or_default();
        operand.quote = Some(format!("`{text}` in {file}line {}", position.line).into());
    }

    /// Parses one or more items with commas between them.
    fn commas<T>(&mut self, item: fn(&mut Self) -> Result<T, Error>) -> Result<Vec<T>, Error> {
        let mut items = vec![item(self)?];
        while self.take(",") {
            items.push(item(self)?);
        }
        Ok(items)
    }
}

/// Definitions.
impl Parser<'_> {
    fn file(&mut self) -> Result<File, Error> {
        let mut file = File::default();
        if self.take("MODULE") {
            self.name()?;
        }
        while !self.is_done() {
            if self.take("EXTENDS") {
                self.commas(Self::name)?;
            } else if matches!(self.peek(), "VARIABLE" | "VARIABLES" | "CONSTANT" | "CONSTANTS") {
                self.next += 1;
                file.declared.extend(self.commas(Self::name)?);
            } else {
                file.definitions.push(self.definition()?);
            }
        }
        Ok(file)
    }

    fn definition(&mut self) -> Result<Definition, Error> {
        let first = self.next;
        let is_local = self.take("LOCAL");
        if !is_name(self.peek()) || matches!(self.peek(), "and" | "AND" | "or" | "OR") {
            return Err(self.expected("a definition such as `Name == ...`"));
        }
        let name = self.name()?;
        let mut parameters = Vec::new();
        if self.take("(") {
            parameters = self.commas(Self::name)?;
            self.require(")")?;
        }
        self.require("==")?;
        let body = self.expression()?;
        let span = self.tokens[first].start..self.tokens[self.next - 1].end;
        Ok(Definition { name, parameters, body, is_local, span })
    }
}

/// Expressions.
impl Parser<'_> {
    fn expression(&mut self) -> Result<Expression, Error> {
        self.binding_at_least(0)
    }

    /// Parses an expression whose infix operators have at least this precedence.
    fn binding_at_least(&mut self, least: u8) -> Result<Expression, Error> {
        if self.depth == MAX_DEPTH {
            return Err(too_deep(self.position()));
        }
        self.depth += 1;
        let first = self.next;
        let mut left = self.prefixed()?;
        let mut previous: Option<(&str, Precedence)> = None;
        while let Some(own) = precedence(self.peek()).filter(|own| own.low >= least) {
            let (sign, at) = (self.peek(), self.position());
            if let Some((other, earlier)) = previous
                && own.high >= earlier.low
                && !(own.is_associative && sign == other)
            {
                return Err(
                    at.error(format!("`{sign}` after `{other}` is ambiguous; add parentheses"))
                );
            }
            self.quote(&mut left, sign, first);
            let mut operands = vec![left];
            while (operands.len() == 1 || matches!(sign, r"/\" | r"\/")) && self.take(sign) {
                operands.push(self.operand(sign, own.high + 1)?);
            }
            left = operator(sign, operands, at)?;
            previous = Some((sign, own));
        }
        self.depth -= 1;
        Ok(left)
    }

    fn operand(&mut self, sign: &str, least: u8) -> Result<Expression, Error> {
        let first = self.next;
        let mut operand = self.binding_at_least(least)?;
        self.quote(&mut operand, sign, first);
        Ok(operand)
    }

    /// Parses the forms that begin with an operator or a keyword.
    fn prefixed(&mut self) -> Result<Expression, Error> {
        let (first, at) = (self.peek(), self.position());
        let least = match first {
            r"/\" | r"\/" => return self.bulleted(),
            r"\A" => return self.quantified(Binder::All),
            r"\E" => return self.quantified(Binder::Exists),
            "CHOOSE" => return self.quantified(Binder::Choose),
            "IF" | "CASE" => return self.cases(),
            "LET" => return self.let_in(),
            "~" => 5,
            "SUBSET" | "UNION" => 9,
            "DOMAIN" => 10,
            "-" => 13,
            "UNCHANGED" | "[]" | "<>" => 16,
            _ => return self.postfixed(),
        };
        self.next += 1;
        operator(first, vec![self.binding_at_least(least)?], at)
    }

    fn bulleted(&mut self) -> Result<Expression, Error> {
        let bullet = self.tokens[self.next];
        let outer = self.bullet.replace(bullet);
        let is_bullet =
            |token: &Token<'_>| (token.text, token.indent) == (bullet.text, bullet.indent);
        let mut items = Vec::new();
        while self.tokens.get(self.next).is_some_and(is_bullet) {
            self.next += 1;
            items.push(self.operand(bullet.text, 0)?);
        }
        self.bullet = outer;
        operator(bullet.text, items, bullet.position)
    }

    fn bounds(&mut self) -> Result<Bounds, Error> {
        let names = self.commas(Self::name)?;
        self.require(r"\in")?;
        Ok(Bounds { names, set: self.expression()? })
    }

    fn only_bound(&mut self) -> Result<Vec<Bounds>, Error> {
        let names = vec![self.name()?];
        self.require(r"\in")?;
        Ok(vec![Bounds { names, set: self.expression()? }])
    }

    fn quantified(&mut self, binder: Binder) -> Result<Expression, Error> {
        let at = self.position();
        self.next += 1;
        let bounds = match binder {
            Binder::Choose => self.only_bound()?,
            _ => self.commas(Self::bounds)?,
        };
        self.require(":")?;
        Expression::new(Form::Bind(binder, bounds, Box::new(self.expression()?)), at)
    }

    fn cases(&mut self) -> Result<Expression, Error> {
        let at = self.position();
        let mut parts = Vec::new();
        if self.peek() == "IF" {
            for keyword in ["IF", "THEN", "ELSE"] {
                self.require(keyword)?;
                parts.push(self.expression()?);
            }
            return operator("CASE", parts, at);
        }
        while parts.len() % 2 == 0 && self.take(if parts.is_empty() { "CASE" } else { "[]" }) {
            if parts.is_empty() || !self.take("OTHER") {
                parts.push(self.expression()?);
            }
            self.require("->")?;
            parts.push(self.expression()?);
        }
        operator("CASE", parts, at)
    }

    fn let_in(&mut self) -> Result<Expression, Error> {
        let at = self.position();
        self.next += 1;
        let mut definitions = vec![self.definition()?];
        while is_name(self.peek()) && matches!(self.ahead(1), "==" | "(") {
            definitions.push(self.definition()?);
        }
        self.require("IN")?;
        Expression::new(Form::Let(definitions, Box::new(self.expression()?)), at)
    }

    fn postfixed(&mut self) -> Result<Expression, Error> {
        let mut left = self.atom()?;
        loop {
            let at = self.position();
            left = if self.take("[") {
                let index = self.expression()?;
                if self.peek() == "," {
                    return Err(self
                        .position()
                        .error("a function has one argument; write f[i][j]"));
                }
                self.require("]")?;
                operator("[", vec![left, index], at)?
            } else if self.take(".") {
                let Name { text, position } = self.name()?;
                Expression::new(Form::Field(Box::new(left), text), position)?
            } else if self.take("'") {
                operator("'", vec![left], at)?
            } else {
                return Ok(left);
            };
        }
    }

    fn atom(&mut self) -> Result<Expression, Error> {
        let (first, at) = (self.peek(), self.position());
        let form = if self.take("(") {
            let inner = self.expression()?;
            return self.require(")").map(|()| inner);
        } else if self.take("<<") {
            let elements = self.elements(">>")?;
            if self.peek().starts_with('_') && !matches!(self.ahead(1), "==" | "(") {
                return Err(at.error(TEMPORAL));
            }
            Form::Operator(first.to_owned(), elements)
        } else if self.take("{") {
            self.set()?
        } else if self.take("[") {
            self.function_or_record(at)?
        } else if first.starts_with(|c: char| c.is_ascii_digit()) {
            self.next += 1;
            let message = || format!("`{first}` is not a number; expected digits, below 2^63");
            Form::Number(first.parse().map_err(|_| at.error(message()))?)
        } else if is_name(first) || first.starts_with('"') {
            self.next += 1;
            let arguments = if self.take("(") { self.elements(")")? } else { Vec::new() };
            Form::Call(first.to_owned(), arguments)
        } else {
            return Err(self.expected("an expression"));
        };
        Expression::new(form, at)
    }

    fn elements(&mut self, end: &str) -> Result<Vec<Expression>, Error> {
        let elements = if self.peek() == end { Vec::new() } else { self.commas(Self::expression)? };
        self.require(end).map(|()| elements)
    }

    /// Parses the rest of `{a, b}`, `{x \in S : P}` or `{e : x \in S}`.
    fn set(&mut self) -> Result<Form, Error> {
        if self.take("}") {
            return Ok(Form::Operator("{".to_owned(), Vec::new()));
        }
        let variable = Name { text: self.peek().to_owned(), position: self.position() };
        let begins_with_bound = is_name(self.peek()) && self.ahead(1) == r"\in";
        let mut elements = self.commas(Self::expression)?;
        let form = if elements.len() == 1 && self.take(":") {
            let first = elements.remove(0);
            match first.form {
                Form::Operator(sign, mut operands) if begins_with_bound && sign == r"\in" => {
                    let bounds = Bounds { names: vec![variable], set: operands.remove(1) };
                    Form::Bind(Binder::Filter, vec![bounds], Box::new(self.expression()?))
                }
                _ => Form::Bind(Binder::Map, self.commas(Self::bounds)?, Box::new(first)),
            }
        } else {
            Form::Operator("{".to_owned(), elements)
        };
        self.require("}").map(|()| form)
    }

    /// Parses the end of `[A]_v`. The lexer takes `_v` for one word.
    fn subscripted(&mut self, action: Expression) -> Result<Form, Error> {
        if !self.take("_") {
            self.tokens[self.next].text = &self.peek()[1..];
        }
        Ok(Form::Operator("]_".to_owned(), vec![action, self.binding_at_least(16)?]))
    }

    /// Parses the rest of `[x \in S |-> e]` or `[field |-> e, ...]`.
    fn function_or_record(&mut self, at: Position) -> Result<Form, Error> {
        let form = match self.ahead(1) {
            r"\in" => {
                let bounds = self.only_bound()?;
                self.require("|->")?;
                Form::Bind(Binder::Function, bounds, Box::new(self.expression()?))
            }
            "|->" => Form::Record(self.commas(|parser| {
                let field = parser.name()?;
                parser.require("|->")?;
                Ok((field, parser.expression()?))
            })?),
            _ => {
                let action = self.expression()?;
                if at.file.is_some() && self.ahead(1).starts_with('_') && self.take("]") {
                    return self.subscripted(action);
                }
                return Err(match self.peek() {
                    "]" if self.ahead(1).starts_with('_') => at.error(TEMPORAL),
                    "]" | "," => at.error("a sequence is written `<<a, b>>`"),
                    "->" | ":" => at.error(
                        "sets of functions or records are not in the subset; remove the condition, \
                         because all variables have fixed types",
                    ),
                    _ => self.expected("`|->`"),
                });
            }
        };
        self.require("]").map(|()| form)
    }
}
