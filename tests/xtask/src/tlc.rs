//! `cargo xtask tlc` and the step `tlc`: TLC checks `proofs/tla/Raft.tla`, and runs of the core
//! against it.
//!
//! `proofs/tla/README.md` explains the checks. The command and the step call the same functions.

mod command;
mod core_runs;
mod edited_cores;
mod exporter;
mod installation;
mod rejection;
mod runner;
mod specification;
mod weakenings;

pub(crate) use command::run;

use crate::passed::Passed;
use crate::programs::{CARGO, GIT};
use crate::step::{Step, Work};
use crate::tally::Tally;
use exporter::Exporter;
use installation::{JAR, JAVA};
use runner::Tlc;
use specification::{QUICK_MODELS, SCRIPTS};
use std::fs;
use std::path::Path;
use weakenings::WEAKENINGS;

/// Checks the core, the quick models, and the scripted counterexamples.
pub(crate) const STEP: Step = Step {
    name: "tlc",
    needs: &[CARGO, JAVA, JAR],
    work: Work::Sequence(&[Work::Lines(&[exporter::UNIT_TESTS]), Work::Call(test_quickly)]),
};

/// Adds the other models and weakenings, and the edited cores.
pub(crate) const FULL_STEP: Step =
    Step { name: "tlc", needs: &[CARGO, GIT, JAVA, JAR], work: Work::Resume(test_the_rest) };

fn test_quickly() -> Tally {
    let tlc = match Tlc::find() {
        Ok(tlc) => tlc,
        Err(problem) => return Tally::failure(&format!("tlc: {problem}")),
    };
    let mut tests = Tests { passed: &Passed::default(), tally: Tally::default() };

    for model in QUICK_MODELS {
        tests.run(model, || specification::must_hold(&tlc, model));
    }
    for weakening in WEAKENINGS.iter().filter(|weakening| weakening.model == SCRIPTS) {
        tests.run(&weakening.to_string(), || weakening.must_be_refuted(&tlc));
    }
    tests.run("false formulas", || specification::false_formulas_must_be_violated(&tlc));

    tests.run("the core", || core_runs::must_be_accepted(&tlc, &Exporter::build()?));
    tests.run("refused scenarios", || core_runs::must_be_refused(&Exporter::build()?));
    tests.run("an empty module", || core_runs::no_run_must_fail(&tlc));
    tests.tally
}

fn test_the_rest(passed: &Passed) -> Tally {
    let found = Tlc::find().and_then(|tlc| Ok((tlc, specification::models()?)));
    let (tlc, models) = match found {
        Ok(found) => found,
        Err(problem) => return Tally::failure(&format!("tlc: {problem}")),
    };
    let mut tests = Tests { passed, tally: Tally::default() };

    for model in models.iter().filter(|model| !QUICK_MODELS.contains(&model.as_str())) {
        tests.run(model, || specification::must_hold(&tlc, model));
    }
    for weakening in WEAKENINGS.iter().filter(|weakening| weakening.model != SCRIPTS) {
        tests.run(&weakening.to_string(), || weakening.must_be_refuted(&tlc));
    }
    tests.run("without the unneeded guards", || weakenings::unneeded_must_be_harmless(&tlc));

    for mutation in edited_cores::MUTATIONS {
        tests.run(mutation.name, || mutation.must_be_rejected(&tlc));
    }
    for variant in edited_cores::VARIANTS {
        tests.run(variant.name, || variant.must_name_its_messages(&tlc));
    }
    tests.tally
}

/// Runs and counts the tests of a step.
struct Tests<'a> {
    passed: &'a Passed,
    tally: Tally,
}

impl Tests<'_> {
    /// Runs a test, unless it has passed earlier. The test returns what it has found.
    fn run(&mut self, name: &str, test: impl FnOnce() -> Result<String, String>) {
        let name = format!("tlc: {name}");
        self.tally.add(self.passed.or_run(&name, || match test() {
            Ok(finding) => {
                println!("== {name}: {finding}");
                Tally { passed: 1, ..Tally::default() }
            }
            Err(problem) => Tally::failure(&format!("{name}: {problem}")),
        }));
    }
}

/// Reads a file. The error names it.
fn read(path: &Path) -> Result<String, String> {
    fs::read_to_string(path).map_err(|error| format!("{}: {error}", path.display()))
}

/// Writes a file, and creates its folder. The error names the file.
fn write(path: &Path, text: &str) -> Result<(), String> {
    let folder = path.parent().map_or(Ok(()), fs::create_dir_all);
    let written = folder.and_then(|()| fs::write(path, text));
    written.map_err(|error| format!("{}: {error}", path.display()))
}

/// Returns the names of the files in a folder that have this extension, without it and in order.
fn file_stems(folder: &Path, extension: &str) -> Result<Vec<String>, String> {
    let failed = |error| format!("{}: {error}", folder.display());
    let mut stems = Vec::new();
    for entry in fs::read_dir(folder).map_err(failed)? {
        let name = entry.map_err(failed)?.file_name();
        stems.extend(name.to_string_lossy().strip_suffix(extension).map(String::from));
    }
    stems.sort();
    Ok(stems)
}
