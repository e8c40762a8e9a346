//! A refusal names the edited line, and a form that the executor accepts.

use crate::command::run_edited;
use crate::executor::refusal::Remedy;
use crate::sources::{rows, source};

/// The samples run in the executor, and each of their statements is reached.
#[test]
fn each_quoted_form_occurs_in_the_samples() {
    let (samples, library) = (source("tests/samples.rs"), source("harness/library.rs"));
    let of_library = library.split("refuse(").skip(1).filter_map(|call| call.split('"').nth(3));
    for remedy in Remedy::ALL.iter().copied().chain(of_library) {
        assert!(remedy.starts_with(char::is_uppercase), "`{remedy}` is no sentence");
        let missing = remedy.split('`').skip(1).step_by(2).find(|form| !samples.contains(form));
        assert_eq!(missing, None, "tests/samples.rs lacks a form of: {remedy}");
    }
}

#[test]
#[ignore = "needs z3, and the unchanged core"]
fn a_harmless_edit_holds_after_its_remedy() {
    for paragraph in include_str!("harmless.txt").split("\n\n").skip(1) {
        let (place, edits) = paragraph.split_once('\n').expect("a place and its edits");
        let [step, file, old] = rows(place).next().unwrap()[..] else { panic!("{place}") };
        let run = |new: &str| run_edited(step, file, old, &new.replace("$0", old));
        let text = source(&format!("../../src/core/{file}"));
        let at = format!("{file}:{}: ", text[..text.find(old).expect(old)].split('\n').count());
        for row in rows(edits) {
            let (code, output) = run(row[0]);
            let refusal = output.split_once("refused: ").or(output.split_once("NOT PROVED: "));
            let fits = refusal.is_some_and(|(_, why)| why.starts_with(&at) && why.contains(row[1]));
            assert!(code == 2 && fits, "expected a refusal at {at}{row:?}\n{output}");
            let (code, output) = run(row[2]);
            assert_eq!(code, 0, "{row:?}\n{output}");
        }
    }
}
