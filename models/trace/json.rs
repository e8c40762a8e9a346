//! Parses a line into its fields. Their types are checked later, so that an error names the field.

use crate::logs::Entry;
use crate::refusal::Refusal;
use quorate_core::Term;
use serde::de::value::{MapAccessDeserializer, SeqAccessDeserializer};
use serde::de::{Error, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::Value;
use std::borrow::Cow;
use std::fmt;

/// The fields of any line. Other fields are ignored.
#[derive(Default, Deserialize)]
#[serde(default, bound(deserialize = "'de: 'a"))]
pub(crate) struct Fields<'a> {
    pub(crate) format: Field<'a>,
    pub(crate) version: Field<'a>,
    pub(crate) cluster: Field<'a>,
    pub(crate) voters: Field<'a>,
    pub(crate) learners: Field<'a>,
    pub(crate) changes: Field<'a>,
    pub(crate) configuration: Field<'a>,
    pub(crate) server: Field<'a>,
    pub(crate) event: Field<'a>,
    pub(crate) seq: Field<'a>,
    pub(crate) term: Field<'a>,
    pub(crate) vote: Field<'a>,
    pub(crate) role: Field<'a>,
    pub(crate) commit: Field<'a>,
    pub(crate) keep: Field<'a>,
    pub(crate) snapshot: Option<Inner<'a>>,
    /// It is `Some(None)` for `null`, which some languages write for an empty list.
    #[serde(deserialize_with = "present")]
    pub(crate) entries: Option<Option<Vec<Inner<'a>>>>,
    pub(crate) index: Field<'a>,
    pub(crate) entry: Option<Inner<'a>>,
    #[serde(rename = "type")]
    pub(crate) kind: Field<'a>,
    pub(crate) to: Field<'a>,
}

/// The fields of an entry or a snapshot.
#[derive(Default)]
pub(crate) struct Inner<'a> {
    pub(crate) term: Field<'a>,
    pub(crate) value: Field<'a>,
    pub(crate) configuration: Field<'a>,
    pub(crate) index: Field<'a>,
    /// The fields that the format does not have, with their names.
    others: Vec<(Cow<'a, str>, Field<'a>)>,
}

/// The value of a field. The usual ones need no allocation.
#[derive(Default, PartialEq)]
pub(crate) enum Field<'a> {
    #[default]
    Absent,
    Null,
    Number(u64),
    Text(Cow<'a, str>),
    Other(Box<Value>),
}

fn present<'de, T: Deserialize<'de>, D: Deserializer<'de>>(from: D) -> Result<Option<T>, D::Error> {
    T::deserialize(from).map(Some)
}

impl<'a> Fields<'a> {
    pub(crate) fn parse(line: &'a str) -> Result<Fields<'a>, Refusal> {
        if !line.starts_with('{') {
            let start: String = line.chars().take(20).collect();
            let why = format!("begins with {start:?}; expected one JSON object in each line");
            return Err(Refusal::Malformed(why));
        }
        serde_json::from_str(line).map_err(|error| {
            if error.is_eof() {
                return Refusal::Unfinished;
            }
            let text = error.to_string();
            let what = text.rsplit_once(" at line ").map_or(text.as_str(), |(what, _)| what);
            let remedy =
                if error.is_syntax() { "; expected one JSON object in each line" } else { "" };
            Refusal::Malformed(format!("column {}: {what}{remedy}", error.column()))
        })
    }
}

impl<'a> Inner<'a> {
    pub(crate) fn others(&self) -> impl Iterator<Item = (&str, &Field<'a>)> {
        self.others.iter().map(|(name, content)| (name.as_ref(), content))
    }

    /// Returns the term and the value.
    pub(crate) fn entry(&self) -> Result<Entry, Refusal> {
        let term = Term(self.term.number("term of an entry")?);
        let is_json = matches!(self.value, Field::Number(_) | Field::Other(_));
        Ok(Entry { is_json, ..Entry::new(term, &self.value_text()) })
    }

    /// Returns the value as text, which is empty for a no-op.
    pub(crate) fn value_text(&self) -> Cow<'_, str> {
        match &self.value {
            Field::Absent | Field::Null => Cow::Borrowed(""),
            Field::Text(text) => Cow::Borrowed(text),
            other => Cow::Owned(other.to_string()),
        }
    }
}

impl Field<'_> {
    /// Returns an error about this value.
    pub(crate) fn refused(&self, name: &str, expected: &str) -> Refusal {
        Refusal::Malformed(format!("{name}: {self}; expected {expected}"))
    }

    /// Returns a whole number. Protobuf writes it as a string, and some languages as `1.0`.
    pub(crate) fn number(&self, name: &str) -> Result<u64, Refusal> {
        let is_exact = |number: &f64| number.fract() == 0.0 && (0.0..9e15).contains(number);
        let number = match self {
            Field::Number(number) => Some(*number),
            Field::Text(text) => text.parse().ok(),
            Field::Other(value) => value.as_f64().filter(is_exact).map(|number| number as u64),
            Field::Absent | Field::Null => None,
        };
        number.ok_or_else(|| self.refused(name, "a whole number from 0"))
    }

    pub(crate) fn optional_number(&self, name: &str) -> Result<Option<u64>, Refusal> {
        (!self.is_empty()).then(|| self.number(name)).transpose()
    }

    pub(crate) fn is_empty(&self) -> bool {
        matches!(self, Field::Absent | Field::Null)
    }

    /// Returns whether the value says no more than an absent field: it is empty, null or false.
    pub(crate) fn is_blank(&self) -> bool {
        match self {
            Field::Absent | Field::Null => true,
            Field::Number(_) => false,
            Field::Text(text) => text.is_empty(),
            Field::Other(value) => match value.as_ref() {
                Value::Array(items) => items.is_empty(),
                Value::Object(fields) => fields.is_empty(),
                other => *other == Value::Bool(false),
            },
        }
    }

    /// Returns the meaning of one of some words, in any case.
    pub(crate) fn word<T: Copy>(&self, name: &str, words: &[(&str, T)]) -> Result<T, Refusal> {
        let is_it =
            |word: &str| matches!(self, Field::Text(text) if text.eq_ignore_ascii_case(word));
        let found = words.iter().find(|(word, _)| is_it(word));
        found.map(|(_, meaning)| *meaning).ok_or_else(|| {
            let words: Vec<&str> = words.iter().map(|(word, _)| *word).collect();
            self.refused(name, &format!("one of {}", words.join(", ")))
        })
    }

    /// Returns the name of a server: a string, or a number.
    pub(crate) fn name(&self) -> Option<Cow<'_, str>> {
        match self {
            Field::Text(text) => Some(Cow::Borrowed(text)),
            other => other.number("").ok().map(|number| Cow::Owned(number.to_string())),
        }
    }

    /// Returns a field of this object.
    pub(crate) fn get(&self, name: &str) -> Field<'_> {
        let Field::Other(object) = self else { return Field::Absent };
        object.get(name).and_then(|value| Field::deserialize(value).ok()).unwrap_or_default()
    }

    /// Returns the names of the fields of this object.
    pub(crate) fn keys(&self) -> impl Iterator<Item = &String> {
        let object = if let Field::Other(value) = self { value.as_object() } else { None };
        object.into_iter().flat_map(|object| object.keys())
    }

    /// Returns a list of names, which may be absent.
    pub(crate) fn names(&self) -> Option<Vec<String>> {
        let name = |item: &Value| Some(Field::deserialize(item).ok()?.name()?.into_owned());
        match self {
            Field::Other(value) => value.as_array()?.iter().map(name).collect(),
            other => other.is_empty().then(Vec::new),
        }
    }
}

impl fmt::Display for Field<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Field::Absent => f.write_str("none"),
            Field::Null => f.write_str("null"),
            Field::Number(number) => write!(f, "{number}"),
            Field::Text(text) => write!(f, "{text:?}"),
            Field::Other(value) => write!(f, "{value}"),
        }
    }
}

impl<'de: 'a, 'a> Deserialize<'de> for Field<'a> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Field<'a>, D::Error> {
        from.deserialize_any(AnyValue)
    }
}

impl<'de: 'a, 'a> Deserialize<'de> for Inner<'a> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Inner<'a>, D::Error> {
        from.deserialize_struct("entry", &[], AnyInner)
    }
}

/// Keeps the other fields of an entry. `#[serde(flatten)]` would copy the known ones too.
struct AnyInner;

impl<'de> Visitor<'de> for AnyInner {
    type Value = Inner<'de>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object with a term")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut fields: A) -> Result<Inner<'de>, A::Error> {
        let mut inner = Inner::default();
        while let Some((Field::Text(name), content)) = fields.next_entry()? {
            let known = match name.as_ref() {
                "term" => &mut inner.term,
                "value" => &mut inner.value,
                "configuration" => &mut inner.configuration,
                "index" => &mut inner.index,
                _ => {
                    inner.others.push((name, content));
                    continue;
                }
            };
            if std::mem::replace(known, content) != Field::Absent {
                return Err(Error::custom(format_args!("duplicate field `{name}`")));
            }
        }
        Ok(inner)
    }

    /// Reads the short form `[term, value]`, as a derived reader would.
    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Inner<'de>, A::Error> {
        let mut inner = Inner::default();
        for field in [&mut inner.term, &mut inner.value, &mut inner.configuration, &mut inner.index]
        {
            *field = items.next_element()?.unwrap_or_default();
        }
        Ok(inner)
    }
}

struct AnyValue;

fn other<'a>(value: impl Into<Value>) -> Field<'a> {
    Field::Other(Box::new(value.into()))
}

impl<'de> Visitor<'de> for AnyValue {
    type Value = Field<'de>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_unit<E: Error>(self) -> Result<Field<'de>, E> {
        Ok(Field::Null)
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<Field<'de>, E> {
        Ok(Field::Number(number))
    }

    fn visit_borrowed_str<E: Error>(self, text: &'de str) -> Result<Field<'de>, E> {
        Ok(Field::Text(Cow::Borrowed(text)))
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Field<'de>, E> {
        Ok(Field::Text(Cow::Owned(text.to_owned())))
    }

    fn visit_bool<E: Error>(self, value: bool) -> Result<Field<'de>, E> {
        Ok(other(value))
    }

    fn visit_i64<E: Error>(self, number: i64) -> Result<Field<'de>, E> {
        Ok(other(number))
    }

    fn visit_f64<E: Error>(self, number: f64) -> Result<Field<'de>, E> {
        Ok(other(number))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, items: A) -> Result<Field<'de>, A::Error> {
        Value::deserialize(SeqAccessDeserializer::new(items)).map(other)
    }

    fn visit_map<A: MapAccess<'de>>(self, fields: A) -> Result<Field<'de>, A::Error> {
        Value::deserialize(MapAccessDeserializer::new(fields)).map(other)
    }
}
