//! Asks the gate whether the violation of one of Raft's own rules can harm a client.

use crate::cli::report::end_to_end;
use crate::cli::report::results::row::Row;
use crate::cli::report::search::next;
use crate::cli::report::stale_read::Harm;
use crate::cli::shell::invocation::gate;
use quorate_gate::checks::Budget;
use quorate_gate::{Gate, GateVerdict, Judgement};
use quorate_specification::is_local;

/// If a row violates such a rule, spends a tenth of the budget on the gate, and adds its verdict.
pub(super) fn add_verdict(row: &mut Row, threads: usize, budget: &Budget) {
    if !row.property().is_some_and(is_local) {
        return;
    }
    let judgement = Gate::default()
        .threads(threads)
        .budget(budget.left().min(budget.total / 10))
        .stopper(budget.stopper.clone())
        .run(&mut |_| {});
    row.details += &end_to_end::line(&verdict(&judgement));
    row.details += &next(&[gate()]);
}

fn verdict(judgement: &Judgement) -> String {
    if let Some((record, finding)) = judgement.violation() {
        let property = finding.violation.property;
        let verdict = format!("VIOLATED {property}, in {}", record.name());
        return match Harm::of(property, &finding.script) {
            Some(harm) => format!("{verdict}. {}", harm.text()),
            None => verdict,
        };
    }

    let searches = judgement.records.iter().filter(|record| record.check.as_search().is_some());
    let exhausted = searches.filter(|record| record.outcome.ending.is_pass()).count();
    let word = if judgement.verdict == GateVerdict::Passed { "PASSED" } else { "INCOMPLETE" };
    format!("{word}: no violation found; the gate has exhausted {exhausted} models")
}

#[test]
fn only_a_local_violation_gets_an_end_to_end_verdict() {
    use crate::cli::report::results::row::Status;

    let text = |property| {
        let mut row =
            Row::new("", Status::Violated(property), "again\n".into()).with_steps("steps");
        add_verdict(&mut row, 1, &Budget::begin(Default::default(), Default::default()));
        Vec::from_iter(row.text().split_whitespace()).join(" ")
    };
    let expected = "again end to end INCOMPLETE: no violation found; the gate has exhausted 0 \
                    models next quorate gate steps";
    assert_eq!(text("CommittedDurable"), expected);
    assert_eq!(text("ElectionSafety"), "again steps");
}
