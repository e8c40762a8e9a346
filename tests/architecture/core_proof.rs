//! Checks the files of the core's proof: the coupling has the names of the specification, the
//! files that are not trusted assume nothing, and the others give a reason for each assumption.

use crate::source::{File, Workspace};
use quorate_specification::COUPLING;
use std::collections::BTreeSet;

const HARNESS: &str = "proofs/core/harness/";
const TRUSTED: &str = "proofs/core/harness/trusted/";
const CHECKED: &str = "proofs/core/harness/checked/";

/// Predicates of the specification that the proof states in another form, with its names for them.
const RESTATED: [(&str, &[&str]); 6] = [
    ("nodes_are_disks", &["node_has_its_term", "node_has_its_vote", "node_has_its_log"]),
    ("first_index_begins_the_term", &["reign_is_constant"]),
    ("reign_begins_with_the_last_change", &["reign_is_constant", "reign_is_chosen"]),
    ("members_are_tracked", &["voters_are_tracked"]),
    ("last_applied_is_applied", &["applied_is_durable", "applied_is_chosen"]),
    (
        "pending_writes_refine",
        &["pending_term_is_new", "pending_vote_is_free", "pending_segment_is_new"],
    ),
];

/// The built-in functions that assume something, change something, or name a symbol.
const RESERVED: &str =
    "assume know defined defined_as stop forget place only local body read unread named";

/// The built-in functions that depend on the form of a value. A predicate must mean the same where
/// it is proved and where it is assumed, so only hints may call them.
const SYNTACTIC: &str =
    "same is_constant is_absent is_wide is_read borrows entails variant with_variant field";

/// How the declarations of hints begin: of lemmas, and of a witness that a contract checks.
const HINTS: [&str; 3] = ["fn lemma", "fn bound_of(", "fn numbers_in("];

/// The trusted functions that are mere definitions, so that any file may call them.
const DEFINITIONS: &str = "memory numbered is_log last_of sealed has_configuration voter has count \
                           size are_most is_command is_proposed request_at membership_index_of";

/// The functions that add a hypothesis or end a path, with the only files that may call them.
const RESTRICTED: [(&str, &[&str]); 6] = [
    ("assume", &[]),
    ("stop", &[]),
    ("know", &["prelude.rs", "trusted/assumptions.rs"]),
    ("note_given", &["trusted/assumptions.rs"]),
    ("defined", &["prelude.rs", "library.rs", "trusted/contracts.rs"]),
    ("defined_as", &["prelude.rs", "library.rs"]),
];

fn files(folder: &str) -> Vec<&'static File> {
    Workspace::get().rust.iter().filter(|file| file.path.starts_with(folder)).collect()
}

fn is_name(character: char) -> bool {
    character.is_alphanumeric() || character == '_'
}

/// Checks that the proof has each predicate of the coupling, as a pair `("name", formula)`.
fn check_names(proof: &str) -> Vec<String> {
    let mut complaints = Vec::new();
    for name in COUPLING.iter().map(|coupling| coupling.name) {
        let restated = RESTATED.iter().find(|(known, _)| *known == name);
        let expected = restated.map_or_else(|| vec![name], |(_, names)| names.to_vec());
        let missing = expected.into_iter().filter(|name| !proof.contains(&format!("(\"{name}\",")));
        complaints.extend(missing.map(|missing| {
            format!("{CHECKED}: no predicate {missing}; add it, or list {name} in RESTATED")
        }));
    }
    let is_unknown = |name: &&str| COUPLING.iter().all(|coupling| coupling.name != *name);
    let unknown = RESTATED.iter().map(|(name, _)| *name).filter(is_unknown);
    complaints.extend(unknown.map(|name| format!("the coupling has no {name}; update RESTATED")));
    complaints
}

/// Returns the names that follow a keyword in the trusted files.
fn declared(keyword: &str) -> Vec<&'static str> {
    let rests = files(TRUSTED).into_iter().flat_map(|file| file.code.split(keyword).skip(1));
    rests.filter_map(|rest| rest.split(|c| !is_name(c)).next()).collect()
}

/// Checks that a file only computes values from its arguments, and states goals.
fn check_assumes_nothing(file: &File) -> Vec<String> {
    let mut functions = declared("\nfn ");
    functions.retain(|name| !DEFINITIONS.split(' ').any(|known| known == *name));
    functions.extend(RESERVED.split(' '));
    let mut words = declared("\nstatic mut ");
    words.extend(["K", "static", "pub"]);
    let (mut complaints, mut is_hint) = (Vec::new(), false);
    for (line, code) in (1..).zip(file.code.lines()) {
        is_hint = HINTS.iter().any(|hint| code.starts_with(hint)) || is_hint && code != "}";
        let mut found = functions.clone();
        found.extend(SYNTACTIC.split(' ').filter(|_| !is_hint));
        found.retain(|name| is_called(code, name));
        found.extend(code.split(|c| !is_name(c)).filter(|word| words.contains(word)));
        found.extend(["#[", "&mut"].into_iter().filter(|token| code.contains(token)));
        complaints.extend(found.iter().map(|name| {
            format!("{}:{line}: `{name}` needs trust; move this to {TRUSTED}", file.path)
        }));
    }
    complaints
}

/// Checks that a file of the harness assumes nothing without a reason.
fn check_reasons(file: &File) -> Vec<String> {
    let short = file.path.trim_start_matches(HARNESS);
    let mut complaints = Vec::new();
    for (line, code) in (1..).zip(file.code.lines()) {
        for (name, allowed) in RESTRICTED {
            if is_called(code, name) && !allowed.contains(&short) {
                let remedy = "use `given` or `proved_by`";
                complaints.push(format!("{}:{line}: `{name}` has no reason; {remedy}", file.path));
            }
        }
    }
    complaints
}

/// Returns the names of the unproved assumptions in the harness.
fn given_names() -> BTreeSet<&'static str> {
    let mut names = BTreeSet::new();
    for file in files(HARNESS).into_iter().filter(|file| !file.path.ends_with("assumptions.rs")) {
        for call in ["given(", "given_as("] {
            for arguments in file.text.split(call).skip(1) {
                let literal = arguments.trim_start().strip_prefix('"').expect("a literal name");
                names.extend(literal.split('"').next());
            }
        }
    }
    names
}

/// Checks that the auxiliary variables are unbounded integers. Each step assumes that a variable of
/// another type is in its range, and no step proves that of a witness.
fn check_witness_types(file: &File) -> Vec<String> {
    let (mut complaints, mut is_field) = (Vec::new(), false);
    for (line, code) in (1..).zip(file.code.lines()) {
        is_field =
            code.starts_with("struct ") || code.starts_with("enum ") || is_field && code != "}";
        let Some(start) = code.find([':', '(']).filter(|_| is_field) else { continue };
        let words = code[start..].split(|c| !is_name(c) && c != ':');
        let mut types = words.filter(|word| !word.is_empty() && !word.ends_with(':'));
        if !types.all(|word| ["int", "_", "Map", "Choice", "Cause"].contains(&word)) {
            complaints.push(format!("{}:{line}: a witness with a range; use `int`", file.path));
        }
    }
    complaints
}

/// Returns whether a line calls a function of this name, and not a method.
fn is_called(code: &str, name: &str) -> bool {
    code.match_indices(name).any(|(at, _)| {
        let (before, after) = (&code[..at], &code[at + name.len()..]);
        let is_method = before.ends_with('.') && !before.ends_with("..");
        !is_method
            && !before.ends_with(is_name)
            && (after.starts_with('(') || after.starts_with("::<"))
    })
}

fn proof() -> String {
    let is_hint = |file: &&File| file.path.ends_with("hints.rs");
    let all = files(TRUSTED).into_iter().chain(files(CHECKED)).filter(|file| !is_hint(file));
    all.flat_map(|file| file.text.split_whitespace()).collect()
}

#[test]
fn the_proof_of_the_core_has_the_coupling_of_the_specification() {
    crate::expect_none(&check_names(&proof()));
    for name in ["commit_is_chosen", "voters_are_tracked"] {
        assert_eq!(check_names(&proof().replace(name, "renamed")).len(), 1, "{name}");
    }
}

#[test]
fn only_the_trusted_files_of_the_proof_assume_anything() {
    assert!(files(CHECKED).len() >= 4, "{CHECKED} has moved");
    let checks = |file| [check_assumes_nothing(file), check_witness_types(file)].concat();
    crate::expect_none(&files(CHECKED).into_iter().flat_map(checks).collect::<Vec<_>>());
}

#[test]
fn assumptions_in_checked_files_are_found() {
    let count = |text| check_assumes_nothing(&File::new("x.rs", text)).len();
    let bad = ["assume(false)", "named::<int>(\"k\")", "WORLD.a", "perform(x)", "#[step]"];
    for text in bad.into_iter().chain(["fn f(w: &mut World)", "A { ..after(a) }", "kept(K)"]) {
        assert_eq!(count(text), 1, "{text}");
    }
    assert_eq!(count("a.log(n) && memory(state) && input // assume(false)"), 0);
    assert_eq!(count("fn lemmas() {\n    same(a, b)\n}\nfn holds() {\n    same(a, b)\n}"), 1);
    let count = |text| check_witness_types(&File::new("x.rs", text)).len();
    assert_eq!(count("struct A {\n    a: Map<int, Index>,\n    b: int,\n}\nfn f(a: u64) {}"), 1);
}

#[test]
fn each_hypothesis_has_a_reason() {
    crate::expect_none(&files(HARNESS).into_iter().flat_map(check_reasons).collect::<Vec<_>>());
    for text in ["assume(x)", "know(tags, x)", "stop()", "defined(x)"] {
        assert_eq!(check_reasons(&File::new("trusted/steps.rs", text)).len(), 1, "{text}");
    }
}

#[test]
fn the_readme_explains_exactly_the_unproved_assumptions() {
    let readme = include_str!("../../proofs/core/README.md");
    let table = readme.lines().skip_while(|line| !line.starts_with("| name | assumption |"));
    let rows = table.skip(2).map_while(|row| row.split('|').nth(1));
    assert_eq!(given_names(), rows.map(str::trim).collect());
}
