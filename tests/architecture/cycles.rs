//! Finds files that import each other, directly or through others.
//!
//! A reader of such files has no place to begin. The rule follows the paths in `use` declarations
//! and expressions to the file that declares the item, also through re-exports.
//!
//! A module and the modules inside it may use each other: the outer one declares the
//! common types and lists its parts.

use crate::source::{File, line_of, without_test_modules};
use std::collections::{BTreeMap, BTreeSet};

/// A path in code, such as `crate::log::Entry`, and its position.
#[derive(Clone)]
struct CodePath {
    segments: Vec<String>,
    at: usize,
}

/// The paths in the code of one file.
struct Module<'a> {
    file: &'a File,
    /// The paths that `use` declarations bind to names.
    names: BTreeMap<String, CodePath>,
    /// The paths in `use` declarations and expressions.
    paths: Vec<CodePath>,
}

/// All modules, each under its path without `.rs`, `/mod.rs`, `/lib.rs` or `/main.rs`.
struct Modules<'a>(BTreeMap<String, Module<'a>>);

/// Finds the imports that are part of a cycle.
pub(crate) fn check(files: &[File]) -> Vec<String> {
    let modules = Modules::read(files);
    let imports: BTreeMap<&str, BTreeMap<&str, usize>> =
        modules.0.keys().map(|name| (name.as_str(), modules.imports_of(name))).collect();
    let mut complaints = Vec::new();
    for (from, targets) in &imports {
        let file = modules.0[*from].file;
        for (to, at) in targets.iter().filter(|(to, _)| reaches(&imports, to, from)) {
            let (line, other) = (line_of(&file.code, *at), &modules.0[*to].file.path);
            complaints.push(format!(
                "{}:{line}: {other} also imports this file, perhaps through others; move the common part",
                file.path
            ));
        }
    }
    complaints
}

/// Returns each import as the importing file, the position in it, and the imported file.
pub(crate) fn imports(files: &[File]) -> Vec<(&File, usize, &File)> {
    let modules = Modules::read(files);
    let mut imports = Vec::new();
    for (name, module) in &modules.0 {
        for (target, at) in modules.imports_of(name) {
            imports.push((module.file, at, modules.0[target].file));
        }
    }
    imports
}

/// Returns whether a chain of imports leads from one module to another.
fn reaches(imports: &BTreeMap<&str, BTreeMap<&str, usize>>, from: &str, to: &str) -> bool {
    let mut reached = BTreeSet::from([from]);
    let mut waiting = vec![from];
    while let Some(module) = waiting.pop() {
        waiting.extend(imports[module].keys().filter(|target| reached.insert(**target)));
    }
    reached.contains(to)
}

/// Returns whether one module is the other or lies inside it.
fn contains(outer: &str, inner: &str) -> bool {
    inner.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

impl<'a> Modules<'a> {
    fn read(files: &'a [File]) -> Modules<'a> {
        let name = |file: &File| {
            let name = file.path.trim_end_matches(".rs");
            let is_folder = |end: &&str| ["mod", "lib", "main"].contains(end);
            let folder = name.rsplit_once('/').filter(|(_, end)| is_folder(end));
            folder.map_or(name, |(folder, _)| folder).to_string()
        };
        Modules(files.iter().map(|file| (name(file), Module::read(file))).collect())
    }

    /// Returns the modules that a module imports, with the position of the first path to each.
    fn imports_of(&self, name: &str) -> BTreeMap<&str, usize> {
        let mut targets = BTreeMap::new();
        for path in &self.0[name].paths {
            if let Some(target) = self.resolve(name, &path.segments, 0)
                && !contains(target, name)
                && !contains(name, target)
            {
                targets.entry(target).or_insert(path.at);
            }
        }
        targets
    }

    /// Returns the module that declares the item of a path. Items of other crates have none.
    fn resolve(&self, from: &str, path: &[String], depth: usize) -> Option<&str> {
        let (first, mut rest) = path.split_first()?;
        let mut module = match first.as_str() {
            "crate" => self.crate_root(from)?,
            "super" => self.get(from.rsplit_once('/')?.0)?,
            "self" => self.get(from)?,
            _ => {
                rest = path;
                self.get(from)?
            }
        };
        for (index, segment) in rest.iter().enumerate() {
            if segment == "super" {
                module = self.get(module.rsplit_once('/')?.0)?;
            } else if let Some(child) = self.get(&format!("{module}/{segment}")) {
                module = child;
            } else if let Some(bound) = self.0[module].names.get(segment) {
                // A name can be bound to a path that begins with the same name: `use log::log`.
                let path = [&bound.segments, &rest[index + 1..]].concat();
                return if depth < 8 { self.resolve(module, &path, depth + 1) } else { None };
            } else {
                let is_relative = rest.len() == path.len() && index == 0;
                return if is_relative { None } else { Some(module) };
            }
        }
        Some(module)
    }

    fn get(&self, name: &str) -> Option<&str> {
        self.0.get_key_value(name).map(|(name, _)| name.as_str())
    }

    fn crate_root(&self, name: &str) -> Option<&str> {
        let is_root = |file: &File| file.path.ends_with("lib.rs") || file.path.ends_with("main.rs");
        let folders = std::iter::successors(Some(name), |name| Some(name.rsplit_once('/')?.0));
        folders.filter_map(|folder| self.get(folder)).find(|folder| is_root(self.0[*folder].file))
    }
}

impl<'a> Module<'a> {
    fn read(file: &'a File) -> Module<'a> {
        let code = without_test_modules(&file.code);
        let (mut names, mut paths) = (BTreeMap::new(), Vec::new());
        let mut at = 0;
        while let Some(start) = code[at..].find(is_part_of_name) {
            let mut tree = Vec::new();
            let end = read_tree(&code, at + start, &[], &mut tree);
            if code[..at + start].trim_end().ends_with("use") {
                names.extend(tree.iter().cloned());
            }
            paths.extend(tree.into_iter().map(|(_, path)| path));
            at = end;
        }
        paths.retain(|path| path.segments.len() > 1);
        Module { file, names, paths }
    }
}

fn is_part_of_name(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// Reads a path or a tree of paths, each with the name that it binds. Returns the end of the tree.
fn read_tree(
    code: &str,
    start: usize,
    prefix: &[String],
    paths: &mut Vec<(String, CodePath)>,
) -> usize {
    let skip_space = |at: usize| code.len() - code[at..].trim_start().len();
    let read_name = |at: usize| {
        let end = code[at..].find(|c| !is_part_of_name(c)).map_or(code.len(), |length| at + length);
        (code[at..end].to_string(), end)
    };
    let mut segments = prefix.to_vec();
    let mut at = skip_space(start);
    loop {
        let (name, end) = read_name(at);
        if name.is_empty() && code[at..].starts_with('{') && !segments.is_empty() {
            at += 1;
            while !code[at..].starts_with('}') && at < code.len() {
                at = skip_space(read_tree(code, at, &segments, paths));
                at += usize::from(code[at..].starts_with(','));
                at = skip_space(at);
            }
            return at + 1;
        }
        if name.is_empty() {
            at += usize::from(code[at..].starts_with('*'));
            break;
        }
        if name != "self" || segments.is_empty() {
            segments.push(name);
        }
        at = end;
        if !code[at..].starts_with("::") {
            break;
        }
        at += "::".len();
    }
    let mut name = segments.last().cloned().unwrap_or_default();
    if let Some(alias) = code[at..].strip_prefix(" as ") {
        (name, at) = read_name(code.len() - alias.len());
    }
    paths.push((name, CodePath { segments, at: start }));
    at
}

#[cfg(test)]
fn count(files: &[(&str, &str)]) -> usize {
    let files = files.iter().map(|(name, text)| File::new(&format!("src/x/{name}"), text));
    check(&files.collect::<Vec<_>>()).len()
}

#[test]
fn imports_in_a_cycle_are_found() {
    let a = ("a.rs", "use crate::b::B;\nfn f(b: B) {}");
    assert_eq!(count(&[("lib.rs", "mod a; mod b;"), a, ("b.rs", "struct B;")]), 0);
    assert_eq!(count(&[("lib.rs", ""), a, ("b.rs", "use crate::{a::{f, g as h}};")]), 2);
    assert_eq!(count(&[("lib.rs", ""), a, ("b.rs", "fn g() { crate::a::f(B) }")]), 2);
    let long = [("b.rs", "use super::c::*;"), ("c.rs", "use crate::{a, std::fmt};")];
    assert_eq!(count(&[("lib.rs", ""), a, long[0], long[1]]), 3);
}

#[test]
fn imports_are_followed_through_reexports() {
    let root = ("lib.rs", "mod a;\nmod b;\npub use a::A;\npub use b::{B as C};");
    let a = ("a.rs", "use crate::C;\nstruct A;");
    assert_eq!(count(&[root, a, ("b.rs", "struct B;")]), 0);
    assert_eq!(count(&[root, a, ("b.rs", "use crate::A;")]), 2);
}

#[test]
fn a_module_and_its_parts_may_use_each_other() {
    let outer = ("m/mod.rs", "mod c;\npub use c::C;\nstruct M(C);\nfn f() { crate::n::g() }");
    let inner = ("m/c.rs", "use super::M;\npub struct C;");
    assert_eq!(count(&[("lib.rs", ""), outer, inner, ("n.rs", "")]), 0);
    assert_eq!(count(&[("lib.rs", ""), outer, inner, ("n.rs", "use crate::m::M;")]), 2);
}

#[test]
fn imports_of_tests_are_ignored() {
    let tests = "#[cfg(test)]\nmod tests { use crate::b::B; }";
    assert_eq!(count(&[("lib.rs", ""), ("a.rs", tests), ("b.rs", "use crate::a::A;")]), 0);
}
