//! Splits a text into tokens. Drops comments, separator lines and the text around a module.

use crate::error::{Error, Position, nearest};

/// A word, a number or a sign.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Token<'t> {
    /// The text. A sign has its first spelling in [`SIGNS`].
    pub(crate) text: &'t str,
    pub(crate) position: Position,
    /// The column on the screen, which decides where an item of a bulleted list ends.
    pub(crate) indent: usize,
    /// The offset of the first byte.
    pub(crate) start: usize,
    /// The offset after the last byte.
    pub(crate) end: usize,
}

/// The spellings of each sign, separated by spaces.
const SIGNS: &[&str] = &[
    r"/\ \land ∧",
    r"\/ \lor ∨",
    r"~ \lnot \neg ¬",
    "=> ⇒ ⟹",
    r"<=> \equiv ⇔ ⟺ ≡",
    r"\A \forall ∀",
    r"\E \exists ∃",
    "== ≜",
    "=",
    "# /= ≠",
    "<",
    ">",
    r"<= =< \leq ≤",
    r">= \geq ≥",
    r"\in ∈",
    r"\notin ∉",
    r"\subseteq ⊆",
    r"\cup \union ∪",
    r"\cap \intersect ∩",
    r"\",
    r"\o \circ ∘",
    r"\div ÷",
    ".. ‥",
    "+",
    "- −",
    "*",
    "%",
    "<< ⟨ 〈",
    ">> ⟩ 〉",
    "|-> ↦",
    "-> →",
    "[] □",
    "<> ◇ ⋄",
    "~> ↝ ⇝",
    "' ′ ’",
    "(",
    ")",
    "[",
    "]",
    "{",
    "}",
    ",",
    ":",
    ".",
];

/// Signs of full TLA+ and of other languages, with a remedy.
const FOREIGN: &[(&str, &str)] = &[
    ("!=", "write `#` or `/=`"),
    ("&& &", r"write `/\`"),
    ("|| |", r"write `\/`"),
    ("!", "write `~` for a negation"),
    ("==>", "write `=>`"),
    (":=", "write `==`"),
    ("// /* --", r"a comment begins with `\*`"),
    ("/", r"write `\div`"),
    (
        "\" “ ”",
        "there are no strings; the roles are Follower, Candidate and Leader, without quotes",
    ),
    ("-+->", "the temporal formulas are `<>[]P`, `[]<>P` and `P ~> Q`"),
    (r"\X \times ×", r"quantify over each set, as in `\A i \in S, j \in T : ...`"),
    ("` ;", "remove it"),
];

/// Returns the tokens of a text. A tab advances to the next multiple of `tab_width`.
pub(crate) fn tokens(
    text: &str,
    position: Position,
    tab_width: usize,
) -> Result<Vec<Token<'_>>, Error> {
    scan(Lexer { text, offset: 0, position, indent: 0, tab_width, is_full: false })
}

/// Returns the tokens of a text in full TLA+, with strings and other signs but no inner modules.
pub(crate) fn all_tokens(
    text: &str,
    position: Position,
    tab_width: usize,
) -> Result<Vec<Token<'_>>, Error> {
    scan(Lexer { text, offset: 0, position, indent: 0, tab_width, is_full: true })
}

/// Returns whether a token is a sign that the subset lacks.
pub(crate) fn is_foreign(text: &str) -> bool {
    let mut known = SIGNS.iter().flat_map(|signs| signs.split(' '));
    word_length(text) == 0 && !text.starts_with('"') && known.all(|sign| sign != text)
}

fn scan(mut lexer: Lexer<'_>) -> Result<Vec<Token<'_>>, Error> {
    let text = lexer.text;
    // An editor shows a new line there, but a comment would continue.
    let mut returns = text.trim_end().match_indices('\r').map(|(at, _)| at);
    if let Some(at) = returns.find(|at| !text[*at..].starts_with("\r\n")) {
        lexer.skip(at);
        let message = "a carriage return without a line feed; end each line with LF or CRLF";
        return Err(lexer.position.error(message));
    }
    let lines = || text.split_inclusive('\n');
    if let Some(header) = lines().position(is_header) {
        let length = lines().take(header).map(str::len).sum();
        lexer.skip_outside(length, "precedes the line with MODULE; move it below that line")?;
    }
    let (mut tokens, mut open_modules) = (Vec::new(), 0);
    while let Some(first) = lexer.rest().chars().next() {
        let rest = lexer.rest();
        if first.is_whitespace() || first == '\u{feff}' {
            lexer.skip(first.len_utf8());
        } else if rest.starts_with(r"\*") {
            lexer.skip(rest.find('\n').unwrap_or(rest.len()));
        } else if rest.starts_with("(*") {
            lexer.skip_comment()?;
        } else if rest.starts_with("----") {
            lexer.skip(rest.len() - rest.trim_start_matches('-').len());
        } else if rest.starts_with("====") && open_modules > 1 {
            lexer.skip(rest.len() - rest.trim_start_matches('=').len());
            open_modules -= 1;
        } else if rest.starts_with("====") && (open_modules == 1 || !lexer.is_full) {
            let why = "follows `====`, which ends the module; move it above that line";
            lexer.skip_outside(rest.len(), why)?;
        } else {
            let token = lexer.token(first)?;
            open_modules += usize::from(lexer.is_full && token.text == "MODULE");
            tokens.extend((open_modules < 2).then_some(token));
        }
    }
    Ok(tokens)
}

fn is_header(line: &str) -> bool {
    let line = line.trim_start_matches('\u{feff}').trim_start();
    line.starts_with("----") && line.trim_start_matches('-').trim_start().starts_with("MODULE")
}

fn is_definition(line: &str) -> bool {
    let Some((head, body)) = line.split_once("==").or_else(|| line.split_once('≜')) else {
        return false;
    };
    let name = head.split('(').next().unwrap_or_default().trim();
    !name.is_empty() && word_length(name) == name.len() && !body.starts_with('=')
}

fn word_length(text: &str) -> usize {
    text.bytes().take_while(|byte| byte.is_ascii_alphanumeric() || *byte == b'_').count()
}

struct Lexer<'t> {
    text: &'t str,
    offset: usize,
    position: Position,
    indent: usize,
    tab_width: usize,
    /// Whether it accepts full TLA+.
    is_full: bool,
}

impl<'t> Lexer<'t> {
    fn rest(&self) -> &'t str {
        &self.text[self.offset..]
    }

    fn skip(&mut self, bytes: usize) {
        for character in self.rest()[..bytes].chars().filter(|c| *c != '\u{feff}') {
            self.position.column += 1;
            self.indent += 1;
            if character == '\t' {
                self.indent = self.indent.next_multiple_of(self.tab_width);
            } else if character == '\n' {
                self.position =
                    Position { line: self.position.line + 1, column: 1, ..self.position };
                self.indent = 0;
            }
        }
        self.offset += bytes;
    }

    /// Skips text outside the module. TLA+ ignores a definition there, but its author would take it
    /// for checked.
    fn skip_outside(&mut self, bytes: usize, why: &str) -> Result<(), Error> {
        for line in self.rest()[..bytes].split_inclusive('\n') {
            if !self.is_full && is_definition(line.trim_start_matches('\u{feff}')) {
                return Err(self.position.error(format!("this definition {why}")));
            }
            self.skip(line.len());
        }
        Ok(())
    }

    /// Skips a comment, with the comments inside it.
    fn skip_comment(&mut self) -> Result<(), Error> {
        let bytes = self.rest().as_bytes();
        let (mut depth, mut length) = (1_usize, 2);
        while depth > 0 {
            (depth, length) = match bytes.get(length..length + 2) {
                Some(b"(*") => (depth + 1, length + 2),
                Some(b"*)") => (depth - 1, length + 2),
                Some(_) => (depth, length + 1),
                None => return Err(self.position.error("this comment has no end; add `*)`")),
            };
        }
        self.skip(length);
        Ok(())
    }

    fn token(&mut self, first: char) -> Result<Token<'t>, Error> {
        let Lexer { offset: start, position, indent, .. } = *self;
        let (text, length) = match word_length(self.rest()) {
            0 => match sign(self.rest(), first) {
                Ok(known) => known,
                Err(message) if !self.is_full => return Err(position.error(message)),
                Err(_) => {
                    let length = foreign_length(self.rest(), first);
                    (&self.rest()[..length], length)
                }
            },
            length => (&self.rest()[..length], length),
        };
        self.skip(length);
        Ok(Token { text, position, indent, start, end: self.offset })
    }
}

/// Returns the length of the string or the foreign sign with which a text begins.
fn foreign_length(text: &str, first: char) -> usize {
    let mut is_escaped = false;
    let ends_string = |c| {
        let ends = c == '\n' || (c == '"' && !is_escaped);
        is_escaped = c == '\\' && !is_escaped;
        ends
    };
    match first {
        '"' => text[1..].find(ends_string).map_or(text.len(), |end| end + 2),
        '\\' => 1 + word_length(&text[1..]),
        _ => text
            .bytes()
            .take_while(|byte| b"!&+-/:=>@|".contains(byte))
            .count()
            .max(first.len_utf8()),
    }
}

/// Returns the longest sign with which a text begins, and its length there.
fn sign(text: &str, first: char) -> Result<(&'static str, usize), String> {
    // A backslash and the letters after it are one sign.
    let letters = |rest: &str| rest.bytes().take_while(u8::is_ascii_alphabetic).count();
    let least = text.strip_prefix('\\').map_or(0, |rest| 1 + letters(rest));
    let length = |spellings: &str| {
        spellings.find(first)?;
        let found = spellings.split(' ').filter(|spelling| text.starts_with(spelling));
        found.map(str::len).filter(|length| *length >= least).max()
    };
    let known = SIGNS.iter().filter_map(|spellings| Some((length(spellings)?, *spellings))).max();
    let foreign = FOREIGN.iter().filter_map(|(signs, remedy)| Some((length(signs)?, *remedy)));
    let foreign = foreign.max().filter(|(length, _)| known.is_none_or(|known| known.0 < *length));
    match (known, foreign) {
        (_, Some((length, remedy))) => {
            Err(format!("`{}` is not in the subset; {remedy}", &text[..length]))
        }
        (Some((length, spellings)), None) => {
            Ok((spellings.split(' ').next().unwrap_or(spellings), length))
        }
        (None, None) if least > 0 => {
            let (word, all) = (&text[..least], SIGNS.iter().flat_map(|signs| signs.split(' ')));
            let remedy = match nearest(word, all.filter(|sign| sign.len() > 1)) {
                Some(sign) => format!("did you mean `{sign}`?"),
                None => r"for a difference of sets, put a space after `\`".to_owned(),
            };
            Err(format!("unknown operator `{word}`; {remedy}"))
        }
        (None, None) => Err(format!(
            "the character {first:?} (U+{:04X}) is not in the subset; remove it, or put it into a \
             comment",
            u32::from(first)
        )),
    }
}
