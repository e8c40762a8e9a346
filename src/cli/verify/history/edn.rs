//! Reads a value in [EDN](https://github.com/edn-format/edn), or as Clojure prints it.
//!
//! Equal values have the same form here, however they were spelled, and so they print alike.

use super::{memory, number};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// The maximum depth of a value. Reading, copying and printing recurse.
const MAX_DEPTH: usize = 127;

/// Replaces text that is not Unicode. Unlike U+FFFD, this noncharacter is reserved for internal use.
pub(super) const UNDECODABLE: char = '\u{fdd0}';

/// The error for a text that ends within a value.
pub(super) const UNFINISHED: &str = "an unfinished value; expected EDN";

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Edn<'a> {
    Nil,
    Str(Cow<'a, str>),
    Key(Cow<'a, str>),
    /// A number, a symbol, a Boolean, a character or a regular expression.
    Atom(Cow<'a, str>),
    /// A list or a vector, which EDN compares by their elements.
    List(Vec<Edn<'a>>),
    Set(BTreeSet<Edn<'a>>),
    Map(BTreeMap<Edn<'a>, Edn<'a>>),
    Tagged(&'a str, Box<Edn<'a>>),
}

impl fmt::Display for Edn<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let joined = |parts: &mut dyn Iterator<Item = String>, gap| Vec::from_iter(parts).join(gap);
        match self {
            Edn::Nil => write!(f, "nil"),
            Edn::Str(text) => write!(f, "{}", serde_json::Value::from(&**text)),
            Edn::Key(name) => write!(f, ":{name}"),
            Edn::Atom(text) => write!(f, "{text}"),
            Edn::List(all) => write!(f, "[{}]", joined(&mut all.iter().map(Edn::to_string), " ")),
            Edn::Set(all) => write!(f, "#{{{}}}", joined(&mut all.iter().map(Edn::to_string), " ")),
            Edn::Map(fields) => {
                let mut fields = fields.iter().map(|(key, value)| format!("{key} {value}"));
                write!(f, "{{{}}}", joined(&mut fields, ", "))
            }
            Edn::Tagged(tag, value) => write!(f, "#{tag} {value}"),
        }
    }
}

pub(super) struct Reader<'a> {
    /// The text after the last value, or after the cause of an error.
    pub(super) rest: &'a str,
    /// Whether the text is valid JSON, which differs from EDN in colons and `null`.
    is_json: bool,
    /// Whether 1, 1.0 and 1M differ. They do within a set or a map that needs this for distinct keys.
    keeps_types: bool,
}

impl<'a> Reader<'a> {
    pub(super) fn new(text: &'a str, is_json: bool) -> Self {
        Reader { rest: text, is_json, keeps_types: false }
    }

    /// Reads a value that is nested in `depth` others.
    pub(super) fn value(&mut self, depth: usize) -> Result<Edn<'a>, String> {
        if depth > MAX_DEPTH {
            return Err(format!("deeply nested values; expected at most {MAX_DEPTH} levels"));
        }
        self.skip(depth)?;
        Ok(match self.rest.as_bytes() {
            [] | [b'\\'] => return Err(UNFINISHED.into()),
            [b')' | b']' | b'}', ..] => {
                return Err(format!("an unmatched {}; expected EDN", self.take(1)));
            }
            [b'(', ..] => Edn::List(self.items("(", ')', depth)?),
            [b'[', ..] => Edn::List(self.items("[", ']', depth)?),
            [b'{', ..] => self.map(depth)?,
            [b'"', ..] => Edn::Str(unescaped(self.quoted("\"", b'"')?)?),
            [b'#', b'{', ..] => Edn::Set(self.keyed("#{", 1, depth)?.into_iter().collect()),
            [b'#', b'"', ..] => Edn::Atom(format!("#\"{}\"", self.quoted("#\"", b'"')?).into()),
            [b'#', b'<', ..] => Edn::Atom(format!("#<{}>", self.quoted("#<", b'>')?).into()),
            [b'#', b'#' | b'\'', ..] => Edn::Atom(self.word(2).into()),
            [b'#', ..] => Edn::Tagged(&self.word(1)[1..], Box::new(self.value(depth + 1)?)),
            [b':', ..] => Edn::Key(self.word(1)[1..].into()),
            [b'\\', ..] => Edn::Atom(character(self.word(2)).into()),
            [b'0'..=b'9', ..] | [b'+' | b'-', b'0'..=b'9', ..] => {
                let spell = if self.keeps_types { number::typed } else { number::canonical };
                Edn::Atom(spell(self.word(1)).ok_or("an invalid number; expected EDN")?.into())
            }
            _ => match (self.word(1), self.is_json) {
                ("nil", _) | ("null", true) => Edn::Nil,
                (symbol, _) => Edn::Atom(symbol.into()),
            },
        })
    }

    /// Skips separators, comments, discarded values and metadata.
    fn skip(&mut self, depth: usize) -> Result<(), String> {
        loop {
            let is_separator = |c: char| c.is_whitespace() || c == ',' || c == ':' && self.is_json;
            self.rest = self.rest.trim_start_matches(is_separator);
            if self.rest.starts_with(';') {
                self.take(self.rest.find('\n').unwrap_or(self.rest.len()));
            } else if let Some(rest) = self.rest.strip_prefix("#_").or(self.rest.strip_prefix('^'))
            {
                self.rest = rest;
                self.value(depth + 1)?;
            } else {
                return Ok(());
            }
        }
    }

    fn take(&mut self, bytes: usize) -> &'a str {
        let taken;
        (taken, self.rest) = self.rest.split_at(bytes);
        taken
    }

    /// Reads at least this many characters, and then up to a delimiter.
    fn word(&mut self, least: usize) -> &'a str {
        let mut characters = self.rest.char_indices().skip(least);
        let end = characters.find(|(_, c)| c.is_whitespace() || ",;\"\\()[]{}".contains(*c));
        self.take(end.map_or(self.rest.len(), |(at, _)| at))
    }

    fn quoted(&mut self, opening: &str, closing: u8) -> Result<&'a str, String> {
        let (bytes, mut end) = (self.rest.as_bytes(), opening.len());
        while *bytes.get(end).ok_or(UNFINISHED)? != closing {
            end += if bytes[end] == b'\\' { 2 } else { 1 };
        }
        Ok(&self.take(end + 1)[opening.len()..end])
    }

    fn items(&mut self, open: &str, close: char, depth: usize) -> Result<Vec<Edn<'a>>, String> {
        self.take(open.len());
        let mut items = Vec::new();
        loop {
            self.skip(depth)?;
            if self.rest.starts_with(close) {
                self.take(1);
                return Ok(items);
            }
            memory::push(&mut items, self.value(depth + 1)?)?;
        }
    }

    /// Reads the items of a set or a map, which has `width` of them for each key.
    fn keyed(&mut self, open: &str, width: usize, depth: usize) -> Result<Vec<Edn<'a>>, String> {
        let mut typed = Reader { keeps_types: true, ..*self };
        let items = self.items(open, '}', depth)?;
        let mut keys = BTreeSet::new();
        let is_final = self.keeps_types || self.is_json;
        if is_final || items.iter().step_by(width).all(|key| keys.insert(key)) {
            return Ok(items);
        }
        typed.items(open, '}', depth)
    }

    fn map(&mut self, depth: usize) -> Result<Edn<'a>, String> {
        let (mut items, mut fields) = (self.keyed("{", 2, depth)?.into_iter(), BTreeMap::new());
        while let Some(key) = items.next() {
            let value = items.next().ok_or("a key without a value; expected EDN")?;
            if fields.insert(key, value).is_some() && !self.is_json {
                return Err("a repeated key; expected EDN".into());
            }
        }
        Ok(Edn::Map(fields))
    }
}

/// Refuses a text with undecodable parts, because different ones would compare equal.
pub(super) fn decoded(text: String) -> Result<String, &'static str> {
    (!text.contains(UNDECODABLE)).then_some(text).ok_or("text that is not Unicode; expected UTF-8")
}

/// Returns one spelling for each character, such as `\a` for `\u0061`.
fn character(word: &str) -> String {
    let code = word.strip_prefix("\\u").and_then(|digits| u32::from_str_radix(digits, 16).ok());
    match code.and_then(char::from_u32) {
        Some('\n') => "\\newline".into(),
        Some('\r') => "\\return".into(),
        Some('\t') => "\\tab".into(),
        Some(' ') => "\\space".into(),
        Some(character) => format!("\\{character}"),
        None => word.into(),
    }
}

fn unescaped(mut text: &str) -> Result<Cow<'_, str>, String> {
    const INVALID: &str = "an invalid escape in a string; expected EDN";
    if !text.contains('\\') {
        return Ok(text.into());
    }
    // An escape is a unit of UTF-16, so a character may need two.
    let mut units = Vec::new();
    while let Some((plain, escape)) = text.split_once('\\') {
        let (unit, length) = match "btnfr\"'/\\".find(|letter| escape.starts_with(letter)) {
            Some(at) => (b"\x08\t\n\x0c\r\"'/\\"[at].into(), 1),
            None => {
                let digits = escape.get(1..5).filter(|_| escape.starts_with('u'));
                (u16::from_str_radix(digits.ok_or(INVALID)?, 16).or(Err(INVALID))?, 5)
            }
        };
        units.extend(plain.encode_utf16().chain([unit]));
        text = &escape[length..];
    }
    units.extend(text.encode_utf16());
    Ok(char::decode_utf16(units).map(|character| character.unwrap_or(UNDECODABLE)).collect())
}
