//! The commands that no longer exist, and what replaces them.

/// The words of a command, and the advice. The first match counts.
const REPLACED: [(&str, &str); 12] = [
    ("bench", "cargo xtask reproduce replay trace; the other microbenchmarks are gone"),
    ("bench-check", "cargo xtask reproduce searches"),
    ("bench-cluster compare", "cargo xtask reproduce binaries OLD NEW"),
    ("bench-cluster", "cargo xtask reproduce load failover, or the name of another part"),
    ("bench-processes", "cargo xtask test processes, which compares 1, 2 and 4 processes"),
    ("endurance --continue", "cargo xtask endurance --seed S, with the next seed"),
    ("reproduce --again", "cargo xtask reproduce NAME, which always measures"),
    ("reproduce --update", "cargo xtask reproduce NAME, and copy its figures"),
    ("reproduce checks", "the commands in tests/README.md"),
    ("reproduce models", "cargo xtask models, and then git diff"),
    ("reproduce mutants", "cargo xtask mutants, and then git diff"),
    ("reproduce parts", "cargo xtask reproduce replay trace"),
];

/// Returns the message for a command line that uses a replaced command.
pub(crate) fn advice(arguments: &[String]) -> Option<String> {
    let (command, rest) = arguments.split_first()?;
    // A row was named like `models/small`.
    let has = |word: &str| rest.iter().any(|given| given.split('/').next() == Some(word));
    let (old, new) = REPLACED.into_iter().find(|(old, _)| match old.split_once(' ') {
        Some((first, second)) => command == first && has(second),
        None => command == old,
    })?;
    Some(format!("cargo xtask {old} no longer exists; use {new}"))
}

#[test]
fn each_replaced_command_has_its_own_advice() {
    let of = |line: &str| advice(&Vec::from_iter(line.split(' ').map(String::from)));
    for (old, new) in REPLACED {
        assert!(of(&format!("{old} x")).is_some_and(|advice| advice.ends_with(new)), "{old}");
    }
    assert!(of("reproduce load models/small").is_some_and(|advice| advice.contains("git diff")));
    assert_eq!(
        ["reproduce load", "test bench", "models", "endurance"].map(of),
        [const { None }; 4]
    );
}
