//! Compares the reference page with the code.

use crate::meaning::cluster;
use quorate_formula::{Module, View, limits};
use std::collections::BTreeSet;

const PAGE: &str = include_str!("../../../src/guide/reference_properties.md");

/// Returns the cells of one column of all tables in a section.
fn column(section: &str, column: usize) -> impl Iterator<Item = &'static str> {
    let text = PAGE.split("\n## ").find(|text| text.starts_with(section)).expect("a section");
    let rows = text.lines().filter(|line| line.starts_with("| "));
    rows.filter_map(move |row| row.split('|').nth(column))
}

#[test]
fn the_page_has_all_variables_and_limits() {
    let names = column("Variables", 1).flat_map(|cell| cell.split('`').skip(1).step_by(2));
    let variables = View::of(&cluster()).variables().into_iter().map(|(name, _)| name);
    assert_eq!(names.collect::<BTreeSet<_>>(), variables.collect());
    let number = |cell: &str| cell.replace(|c: char| !c.is_ascii_digit(), "").parse().ok();
    let documented: Vec<usize> = column("Limits", 2).filter_map(number).collect();
    use limits::*;
    let actual = [
        MAX_DEPTH,
        MAX_EXPRESSIONS,
        MAX_NAMES,
        MAX_IMPLICATIONS,
        MAX_TYPE_SIZE,
        MAX_VALUE_SIZE,
        MAX_OPERATIONS,
    ];
    assert_eq!(documented, actual);
}

#[test]
fn the_example_has_an_invariant_and_a_step_property() {
    let example = PAGE.split("```").nth(1).and_then(|block| block.strip_prefix("tla"));
    let module = Module::parse(example.expect("an example")).expect("valid");
    let kinds: Vec<bool> = module.properties().iter().map(|formula| formula.is_step()).collect();
    assert_eq!(kinds, [false, true]);
}

#[test]
fn each_name_and_field_of_the_section_on_steps_can_be_read() {
    let quoted = |cell: &'static str| cell.split('`').skip(1).step_by(2);
    let names: Vec<&str> = column("Steps", 1).chain(column("Steps", 2)).flat_map(quoted).collect();
    let is_field = |name: &&str| name.starts_with('m');
    let is_type = |name: &&str| ["Server", "Bool"].contains(name) || name.starts_with("Set(");

    for name in names.iter().copied().filter(|name| !is_type(name)) {
        let value = if is_field(&name) { format!("m.{name}") } else { name.to_owned() };
        let text = format!(r"P(i) == \A m \in sent : {value} = {value}");
        assert!(Module::parse(&text).is_ok(), "{name}");
    }
    assert_eq!(names.iter().copied().filter(is_field).count(), 13);
}
