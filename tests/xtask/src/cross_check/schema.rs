//! Writes a mutant schema: one core that contains all mutants, so that the checker is built once.
//!
//! Each function begins with its mutated bodies, and an environment variable selects one of them. The
//! mutant is active only while a server takes a step or recovers. The properties and the model of the
//! disk call the core too, and a mutant there could make them report a violation that does not exist.

use super::mutant::Mutant;
use std::collections::BTreeMap;
use std::ops::Range;

/// The variable with the number of the mutant. Without it, the core is unchanged, and prints
/// [`REACHED`] and the number of each mutant whose function it executes.
pub(super) const VARIABLE: &str = "QUORATE_MUTANT";
pub(super) const REACHED: &str = "reached ";

/// The functions that activate the mutant.
const ENTRIES: [&str; 2] = ["pub fn step_into<", "pub fn recover("];

/// The comments around a mutated body. The number of the mutant follows the first.
const MARKS: [&str; 2] = ["// mutant ", "// end of the mutant"];

/// Returns the items that the root of the core needs for this number of mutants.
pub(super) fn switch(count: usize) -> String {
    format!(
        r#"
extern crate std;
use std::{{cell::Cell, sync::LazyLock, sync::Once}};
std::thread_local!(static IS_ACTIVE: Cell<bool> = const {{ Cell::new(false) }});
static SELECTED: LazyLock<Option<usize>> =
    LazyLock::new(|| std::env::var("{VARIABLE}").ok()?.parse().ok());
struct Active(bool);
impl Drop for Active {{
    fn drop(&mut self) {{ IS_ACTIVE.set(self.0) }}
}}
#[inline]
fn is_mutant(number: usize) -> bool {{ IS_ACTIVE.get() && is_selected(number) }}
#[inline(never)]
fn is_selected(number: usize) -> bool {{
    static PRINT: [Once; {count}] = [const {{ Once::new() }}; {count}];
    if SELECTED.is_none() {{
        PRINT[number].call_once(|| std::eprintln!("{REACHED}{{number}}"));
    }}
    *SELECTED == Some(number)
}}
"#
    )
}

/// Returns the body of the mutant's function with its braces, if a schema can hold the mutant.
/// A `const fn` cannot read the variable, and two bodies of `-> impl Trait` have different types.
pub(super) fn body(mutant: &Mutant) -> Option<Range<usize>> {
    let function = mutant.function.clone()?;
    let lines = mutant.source[function.clone()].split_inclusive('\n');
    let attributes = lines.take_while(|line| line.trim_start().starts_with(['/', '#']));
    let start = function.start + attributes.map(str::len).sum::<usize>();
    let (signature, _) = mutant.source[start..].split_once('{')?;
    let fits = !signature.contains("const fn ") && !signature.contains("-> impl ");
    fits.then_some(start + signature.len()..function.end)
}

/// Returns the text of a file with these mutants of it.
pub(super) fn text<'a>(source: &str, mutants: impl Iterator<Item = &'a Mutant>) -> String {
    let mut insertions: BTreeMap<usize, String> = BTreeMap::new();
    for start in ENTRIES.iter().filter_map(|entry| source.find(entry)) {
        let activation = "let _active = crate::Active(crate::IS_ACTIVE.replace(true));";
        insertions.extend(source[start..].find('{').map(|at| (start + at, activation.into())));
    }
    for (mutant, body) in mutants.filter_map(|mutant| Some((mutant, body(mutant)?))) {
        let ([begin, end], number) = (MARKS, mutant.number);
        let mutated = mutant.mutated(body.clone());
        *insertions.entry(body.start).or_default() += &format!(
            "\n{begin}{number}\nif crate::is_mutant({number}) {{ return {mutated}; }}\n{end}\n"
        );
    }
    let mut text = source.to_owned();
    insertions.iter().rev().for_each(|(brace, insertion)| text.insert_str(brace + 1, insertion));
    text
}

/// Returns the number of the mutant to which a line of a schema belongs.
pub(super) fn mutant_at(text: &str, line: usize) -> Option<usize> {
    let is_mark = |line: &&str| MARKS.iter().any(|mark| line.starts_with(mark));
    text.lines().take(line).filter(is_mark).last()?.strip_prefix(MARKS[0])?.parse().ok()
}

#[test]
fn function_begins_with_its_mutated_body() {
    use serde_json::json;
    let place = |line, column| json!({ "line": line, "column": column });
    let listed = json!({
        "name": "a", "file": "a.rs", "replacement": "!=",
        "span": { "start": place(3, 5), "end": place(3, 7) },
        "function": { "span": { "start": place(1, 1), "end": place(4, 2) } },
    });
    let mutant = |signature| {
        Mutant::parse(7, &listed, format!("/// {{§}}\n{signature} {{\n'§' == c\n}}\n")).unwrap()
    };
    assert_eq!(["const fn f()", "fn f() -> impl Eq"].map(|f| body(&mutant(f))), [None, None]);
    let mutant = mutant("fn f()");
    let schema = text(&mutant.source, [&mutant].into_iter());
    let lines: Vec<&str> = schema.lines().collect();
    assert_eq!(lines[3..6], ["if crate::is_mutant(7) { return {", "'§' != c", "}; }"]);
    assert_eq!(lines[8..], ["'§' == c", "}"]);
    assert_eq!([2, 5, 9].map(|line| mutant_at(&schema, line)), [None, Some(7), None]);
}
