//! The step `coq`: compiles the Coq proofs and searches them for axioms.
//!
//! The sources are copied to `target/coq`, the [printers] add their files, and all are compiled in
//! the order of `proofs/coq/_CoqProject`. `Print Assumptions` must find no axiom of any theorem.
//! Then `coqchk`, which contains only the kernel of Coq, checks the compiled proofs and the
//! standard library again. Each file, each theorem and the second check count as one test.

mod edit;
mod printers;
mod process;
mod project;
mod session_bugs;
mod weakened_claims;

use crate::tally::Tally;
use printers::{Build, PRINTERS, SESSION_RUNS};
use project::{LIBRARY, Project};
use std::process::{Command, Stdio};

/// The output of Coq for a theorem without axioms.
const CLOSED: &str = "Closed under the global context";
/// The assumptions that `coqchk` lists. All lists must be empty.
const ASSUMPTIONS: [&str; 4] = [
    "Axioms",
    "Constants/Inductives relying on type-in-type",
    "Constants/Inductives relying on unsafe (co)fixpoints",
    "Inductives whose positivity is assumed",
];

/// Compiles and checks all proofs.
pub(crate) fn run() -> Tally {
    or_failure(check_proofs())
}

/// Checks that weakened claims break the proof, and that bugs of the sessions break the comparison.
pub(crate) fn run_mutations() -> Tally {
    let build = match Build::run() {
        Ok(build) => build,
        Err(problem) => return Tally::failure(&problem),
    };
    let mut tally = or_failure(weakened_claims::run(&build));
    tally.add(or_failure(session_bugs::run(&build)));
    tally
}

fn or_failure(result: Result<Tally, String>) -> Tally {
    result.unwrap_or_else(|problem| Tally::failure(&problem))
}

fn check_proofs() -> Result<Tally, String> {
    let build = Build::run()?;
    let project = Project::create("coq")?;
    for printer in &PRINTERS {
        build.print(printer, &[], &project.folder)?;
    }

    let mut tally = Tally::default();
    for module in &project.modules {
        println!("== coq: coqc {} {module}.v", LIBRARY.join(" "));
        let output = project.compile(module)?;
        print!("{output}");
        tally.count(true);

        let theorems = printed(&project.read(&format!("{module}.v"))?);
        let output: Vec<String> = output.lines().map(String::from).collect();
        closed(&theorems, &output).into_iter().for_each(|is_closed| tally.count(is_closed));
    }
    tally.count(check_again(&project));
    Ok(tally)
}

/// Returns the theorems in the `Print Assumptions` commands of a source.
fn printed(text: &str) -> Vec<String> {
    let commands = text.lines().filter_map(|line| line.strip_prefix("Print Assumptions "));
    commands.map(|name| name.trim_end_matches('.').to_string()).collect()
}

/// Returns whether each theorem has no axioms. An axiom can have any number of lines, so one
/// unexpected line fails all theorems of the file.
fn closed(theorems: &[String], output: &[String]) -> Vec<bool> {
    let all = output.len() == theorems.len() && output.iter().all(|line| line == CLOSED);
    let verdict = if all { "has no axioms" } else { "FAILED: may have axioms" };
    theorems.iter().for_each(|name| println!("== coq: theorem {name} {verdict}"));
    vec![all; theorems.len()]
}

/// Checks the compiled files and their dependencies with `coqchk`.
fn check_again(project: &Project) -> bool {
    let mut command = Command::new("coqchk");
    command.args(["-silent", "-o"]).args(LIBRARY);
    // The runs of the sessions are a test, on which no theorem depends.
    let proofs = project.modules.iter().filter(|module| *module != SESSION_RUNS.module);
    command.args(proofs.map(|module| format!("Quorate.{module}")));
    println!("== coq: coqchk -silent -o {} and all proofs", LIBRARY.join(" "));
    command.current_dir(&project.folder).stdin(Stdio::null());
    let checked = match command.output() {
        Ok(output) => {
            // The version of Coq determines which of both contains the summary.
            let text = [output.stdout, output.stderr].concat();
            let text = String::from_utf8_lossy(&text);
            print!("{text}");
            output.status.success() && has_no_assumptions(&text)
        }
        Err(error) => {
            println!("coqchk: {error}");
            false
        }
    };
    println!("== coq: second check {}", if checked { "finds no axiom" } else { "FAILED" });
    checked
}

/// Returns whether all lists in the summary of `coqchk` are empty.
fn has_no_assumptions(summary: &str) -> bool {
    let is_empty =
        |name: &str| summary.lines().any(|line| line.trim() == format!("* {name}: <none>"));
    ASSUMPTIONS.into_iter().all(is_empty)
}

#[cfg(test)]
mod tests {
    use super::{ASSUMPTIONS, CLOSED, closed, has_no_assumptions, printed};

    fn lines(text: &[&str]) -> Vec<String> {
        text.iter().map(|line| (*line).to_string()).collect()
    }

    #[test]
    fn theorems_with_axioms_fail() {
        let names = printed("Qed.\nPrint Assumptions a.\nPrint Assumptions b.\n");
        assert_eq!(names, ["a", "b"]);
        assert_eq!(closed(&names, &lines(&[CLOSED, CLOSED])), [true, true]);
        assert_eq!(closed(&names, &lines(&[CLOSED])), [false, false]);
        let axiom = ["Axioms:", "classic : forall P : Prop, P \\/ ~ P", CLOSED];
        assert_eq!(closed(&names, &lines(&axiom)), [false, false]);
        assert_eq!(closed(&names, &lines(&["Axioms:", CLOSED])), [false, false]);
    }

    #[test]
    fn each_list_of_assumptions_must_be_empty() {
        let summary = ASSUMPTIONS.map(|what| format!("* {what}: <none>"));
        assert!(has_no_assumptions(&summary.join("\n")));
        for at in 0..summary.len() {
            let mut other = summary.to_vec();
            other[at] = other[at].replace(" <none>", "");
            assert!(!has_no_assumptions(&other.join("\n")), "{other:?}");
        }
    }
}
