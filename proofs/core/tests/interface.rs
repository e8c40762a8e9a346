//! Each public function of the core has a contract, or is listed as unproved.

use crate::command::{edited_core, run};
use crate::executor::Program;
use crate::proof::Outcome;
use crate::sources::{rows, source};
use quorate_core_proof::interface::check_contracts;
use std::collections::BTreeSet;

fn unproved(core: &str) -> BTreeSet<String> {
    let (code, output) = run(&["--core", core, "--unproved"]);
    assert_eq!(code, 0, "{output}");
    output.lines().map(String::from).collect()
}

#[test]
#[ignore = "needs the unchanged core"]
fn our_unproved_functions_are_listed() {
    let listed = rows(&source("unproved.txt")).map(|row| row[0].to_owned()).collect();
    assert_eq!(unproved("src/core"), listed, "write a contract, or update unproved.txt");
}

#[test]
#[ignore = "needs z3, and the unchanged core"]
fn a_new_function_only_joins_the_list() {
    let items = "impl From<ServerSet> for Vec<u32> { fn from(set: ServerSet) -> Self { \
        set.0.to_vec() } } impl Round { pub fn half(self) -> u64 { self.0 >> 1 } fn private() {}";
    let core = edited_core("new-functions", &[["types.rs", "impl Round {", items]]);

    let added = &unproved(&core) - &unproved("src/core");
    assert_eq!(Vec::from_iter(added), ["<Vec<u32> as From<ServerSet>>::from", "Round::half"]);
    assert_eq!(run(&["--core", &core, "encoded_set"]).0, 0);
}

#[test]
fn a_step_must_run_what_it_proves() {
    let steps = "#[step] #[proves(\"f\")] fn own() {} #[step] fn other() {}";
    let harness = [("steps.rs".into(), steps.into())];
    let program = Program::parse(&|_| Ok("pub fn f() {}".into()), &harness).unwrap();

    let mut outcomes = [Outcome::default(), Outcome::default()];
    outcomes[1].executed.insert("f");
    assert!(check_contracts(program, &outcomes).unwrap_err().contains("never runs `f`"));
    outcomes[0].executed.insert("f");
    assert_eq!(check_contracts(program, &outcomes), Ok(()));
}

#[test]
fn only_a_trusted_constant_can_name_the_cases_of_a_step() {
    let steps_with = |file: &str| {
        let steps = "enum All { a, b } #[step(CASES)] fn case(name: _) {}";
        let constant = "const CASES: &str = \"All\";";
        let harness = [("steps.rs".into(), steps.into()), (file.into(), constant.into())];
        Program::parse(&|_| Ok(String::new()), &harness).map(|program| program.steps.len())
    };
    assert_eq!(steps_with("harness/trusted/names.rs"), Ok(2));
    assert!(steps_with("harness/checked/names.rs").unwrap_err().contains("no enum CASES"));
}
