//! Reports the functions of the servers that neither the tests nor the simulation enter.
//!
//! The report is not a gate, because timing decides whether a test enters some functions.
//! Instrumentation changes time and memory, so a test that fails here is only named.

use super::profiles::Profiles;
use super::{server_runs, source};
use crate::test_targets::INSTRUMENTED_FOLDER;
use crate::workspace_root;
use std::collections::{BTreeMap, BTreeSet};

/// The packages of the report.
const PACKAGES: [&str; 6] = [
    "quorate-runtime",
    "quorate-wal",
    "quorate-peers",
    "quorate-replica",
    "quorate-kv",
    "quorate-server",
];

/// The folders that contain them.
const FOLDERS: [&str; 2] = ["src/replica/", "src/server/"];

/// What no run can show.
const BLIND_SPOTS: [&str; 3] = [
    "processes that a test starts with an empty environment",
    "closures, branches within functions, and functions that a macro names",
    "the modules `testing`, and code that this build does not compile",
];

/// A function of the source, with all its generic instances.
struct Function {
    /// The path in the workspace and the line number.
    location: String,
    name: String,
    is_entered: bool,
}

/// Prints and saves the report. Fails only if it cannot be made.
pub(super) fn report() -> Result<(), String> {
    let profiles = Profiles::empty("functions")?;
    let runs = server_runs::run(&PACKAGES, &profiles)?;

    let merged = profiles.merge()?;
    let programs = Vec::from_iter(runs.programs.iter().map(|program| program.path.as_path()));
    let lcov = merged.lcov(&programs, &FOLDERS)?;
    let symbols = merged.entered_symbols()?;
    let entered: BTreeSet<&str> = symbols.lines().collect();

    let mut lines = Vec::new();
    let mut counts = Vec::new();
    for folder in FOLDERS {
        let functions = functions_in(folder, &lcov, &entered, source::read)?;
        let total = functions.len();
        let missed = Vec::from_iter(functions.iter().filter(|function| !function.is_entered));
        if missed.len() == total {
            return Err(format!("no counters for {folder}; try rustup component add llvm-tools"));
        }
        counts.push(format!("{} of {total} functions in {folder} are not entered", missed.len()));
        for Function { location, name, .. } in missed {
            lines.push(format!("{location}: not entered: {name}"));
        }
    }
    lines.extend(counts);
    lines.extend(runs.failed.iter().map(|name| format!("failed under instrumentation: {name}")));
    lines.extend(runs.omitted.iter().map(|tests| format!("not run: {tests}")));
    lines.extend(BLIND_SPOTS.map(|code| format!("not measured: {code}")));

    let text = lines.join("\n") + "\n";
    let file = workspace_root().join(INSTRUMENTED_FOLDER).join("functions.txt");
    print!("== coverage: {}\n{text}", file.display());
    std::fs::write(&file, text).map_err(|error| format!("{}: {error}", file.display()))
}

/// Returns the functions of a folder, without test code. In the format of lcov, `SF:` begins a
/// file, and `FN:` states the first line and the symbol of an instance or a closure.
fn functions_in(
    folder: &str,
    lcov: &str,
    entered: &BTreeSet<&str>,
    read: impl Fn(&str) -> Result<String, String>,
) -> Result<Vec<Function>, String> {
    let mut functions = Vec::new();
    for records in lcov.split("\nend_of_record") {
        let path = records.lines().find_map(|record| record.strip_prefix("SF:"));
        let Some(path) = path else { continue };
        let Some((_, file)) = path.rsplit_once(folder) else { continue };
        if source::is_test_file(file) {
            continue;
        }

        let mut is_entered_at: BTreeMap<usize, bool> = BTreeMap::new();
        for record in records.lines().filter_map(|record| record.strip_prefix("FN:")) {
            let (number, symbol) = record.split_once(',').unwrap_or_default();
            let number: usize = number.parse().map_err(|_| format!("unknown record {record:?}"))?;
            *is_entered_at.entry(number).or_default() |= entered.contains(symbol);
        }

        for (number, name) in source::functions(&read(path)?) {
            if let Some(&is_entered) = is_entered_at.get(&number) {
                let location = format!("{folder}{file}:{number}");
                functions.push(Function { location, name, is_entered });
            }
        }
    }
    Ok(functions)
}

#[test]
fn instances_are_merged_and_closures_and_tests_are_left_out() {
    let text = "fn generic<T>() {\n    run(|| ());\n}\nfn unused() {}\n";
    let lcov = "SF:/x/src/replica/wal/a.rs\nFN:1,of_u8\nFN:1,of_u16\nFN:2,closure\nFN:4,unused\n\
                end_of_record\nSF:/x/src/replica/wal/tests/b.rs\nFN:1,helper\nend_of_record\n\
                SF:/x/src/replica/peers/c.rs\nFN:1,other\nend_of_record\n";
    let entered = BTreeSet::from(["of_u8"]);
    let functions = functions_in("src/replica/wal/", lcov, &entered, |_| Ok(text.into())).unwrap();

    let found = functions.iter().map(|function| (function.location.as_str(), function.is_entered));
    assert_eq!(
        Vec::from_iter(found),
        [("src/replica/wal/a.rs:1", true), ("src/replica/wal/a.rs:4", false)]
    );
}
