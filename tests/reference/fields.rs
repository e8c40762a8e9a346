//! Compares the tables of JSON fields with real objects.
//!
//! A row has paths such as `a.b` or `a[].b`, and their type. A type that is a link stands for the
//! table in that section, which may be in another file.

use crate::assert_same;
use crate::page::{Page, code};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// The files whose tables other files use as types, each with the end of its path.
const SHARED: [(&str, Page); 2] = [
    ("/guide/reference_reports.md", Page(include_str!("../../src/guide/reference_reports.md"))),
    ("/explorer/README.md", Page(include_str!("../../models/explorer/README.md"))),
];

/// The documented fields of an object: the type of each path.
pub(crate) struct Fields {
    heading: String,
    types: BTreeMap<String, String>,
}

impl Fields {
    /// Reads the table in a section, and those that it links to.
    pub(crate) fn of(page: Page, heading: &str) -> Fields {
        let mut types = BTreeMap::new();
        for row in page.section(heading).rows("field") {
            for path in code(&row[0]) {
                let mut kind = row[1].clone();
                if let Some(link) = Link::parse(&row[1]) {
                    let inner = link.fields(page).types;
                    let prefixed = |(field, kind)| (format!("{path}.{field}"), kind);
                    types.extend(inner.into_iter().map(prefixed));
                    kind = format!("object{}", link.rest);
                }
                types.insert(path, kind);
            }
        }
        Fields { heading: heading.to_owned(), types }
    }

    /// Removes the fields below a path, and returns their names.
    pub(crate) fn remove_below(&mut self, path: &str) -> Vec<String> {
        let prefix = format!("{path}.");
        let removed = self.types.extract_if(.., |field, _| field.starts_with(&prefix));
        removed.map(|(field, _)| field[prefix.len()..].to_owned()).collect()
    }

    /// Asserts that the samples together have exactly these fields, with these types.
    #[track_caller]
    pub(crate) fn assert_describes(&self, samples: &[Value]) {
        let mut seen = BTreeSet::new();
        samples.iter().for_each(|sample| self.visit("", sample, &mut seen));
        assert_same(&self.heading, self.types.keys(), seen);
    }

    fn visit(&self, path: &str, value: &Value, seen: &mut BTreeSet<String>) {
        let documented = self.types.get(path);
        let actual = match value {
            Value::Null => "null",
            Value::Bool(_) => "boolean",
            Value::Number(_) => "number",
            Value::String(_) => "string",
            Value::Array(_) => "list",
            Value::Object(_) if documented.is_some_and(|kinds| kinds.starts_with("map")) => "map",
            Value::Object(_) => "object",
        };
        if let Some(kinds) = documented {
            let fits = kinds.split(" or ").any(|kind| kind == actual);
            assert!(fits, "{}: {path} is {value}, not {kinds}", self.heading);
        }
        let element = format!("{path}[]");
        let has_elements = self.types.keys().any(|field| field.starts_with(&element));
        match value {
            Value::Object(fields) if actual == "object" => {
                for (name, field) in fields {
                    self.visit(format!("{path}.{name}").trim_start_matches('.'), field, seen);
                }
            }
            Value::Array(items) if has_elements => {
                items.iter().for_each(|item| self.visit(&element, item, seen));
            }
            _ => _ = seen.insert(path.to_owned()),
        }
        // An object needs a row of its own only if it can be null.
        seen.extend(documented.map(|_| path.to_owned()));
    }
}

/// A type that begins with a link to a section.
struct Link<'a> {
    /// The heading of the section, with its first letter in lower case.
    text: &'a str,
    /// The path of the section's file. It is empty within a page.
    file: &'a str,
    /// What follows the link, such as ` or null`.
    rest: &'a str,
}

impl Link<'_> {
    fn parse(kind: &str) -> Option<Link<'_>> {
        let (text, after_text) = kind.strip_prefix('[')?.split_once("](")?;
        let (target, rest) = after_text.split_once(')')?;
        let (file, _) = target.split_once('#')?;
        Some(Link { text, file, rest })
    }

    /// Reads the table to which this link on the page `from` leads.
    fn fields(&self, from: Page) -> Fields {
        let heading = self.text[..1].to_uppercase() + &self.text[1..];
        if self.file.is_empty() {
            return Fields::of(from, &heading);
        }
        let shared = SHARED.into_iter().find(|(path, _)| self.file.ends_with(path));
        let (_, page) = shared.unwrap_or_else(|| panic!("SHARED lacks {}", self.file));
        Fields::of(page, &heading)
    }
}
