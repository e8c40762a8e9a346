//! The row of the gate's report about Raft's own rules.

use super::commands::{self, Formulas};
use crate::cli::report::search::line;
use crate::cli::shell::invocation::QUORATE;
use crate::cli::shell::text::count;
use quorate_gate::checks::Discovery;
use quorate_gate::{Finding, OwnRules};
use quorate_specification::Violation;
use quorate_specification::recovery::RECOVERABILITY;

/// Returns the row, without the command that shows a broken rule.
pub(super) fn row(rules: &OwnRules) -> String {
    let finding = rules.broken.as_ref().and_then(|record| record.outcome.ending.finding());
    line("own rules", &finding.map_or_else(|| unbroken(rules), broken))
}

/// Returns the command that shows a broken rule, if there is one.
pub(super) fn command(rules: &OwnRules) -> Option<String> {
    let record = rules.broken.as_ref()?;
    Some(commands::repeating(&record.check, record.outcome.ending.finding()?, &Formulas::default()))
}

fn broken(finding: &Finding) -> String {
    let Violation { property, why } = &finding.violation;
    match finding.discovery {
        Discovery::Step(_) => format!(
            "The proof's invariant does not cover the edit. From a generated state, which need not \
             be reachable, it breaks {property}: {why}"
        ),
        _ if *property == RECOVERABILITY => format!(
            "A run leaves the cluster stuck. This is probably a bug, unless the cause is what \
             --leave-out names. It breaks {property}: {why}"
        ),
        Discovery::Search(_) | Discovery::Episode(..) => format!(
            "The edit leaves the protocol that quorate proves, which is stricter than the thesis. \
             That need not harm a client, but the edit needs an argument of its own. It breaks \
             {property}: {why}"
        ),
    }
}

fn unbroken(rules: &OwnRules) -> String {
    let checks = count(rules.checks, "short check");
    let mut gaps = Vec::new();
    if rules.checks == 0 {
        gaps.push("no check of them has begun".to_owned());
    } else if rules.ended < rules.checks {
        gaps.push(format!("{} of {checks} did not end", rules.checks - rules.ended));
    }
    if let Some(why) = &rules.undecided {
        gaps.push(format!("a check has no verdict: {}", why.replace('\n', "; ")));
    }

    if gaps.is_empty() {
        format!("{checks} found no violation of Raft's own rules; `{QUORATE} ci` runs more")
    } else {
        format!(
            "INCOMPLETE: no violation of Raft's own rules was found, but {}",
            gaps.join(", and ")
        )
    }
}

#[cfg(test)]
mod tests {
    use super::{OwnRules, broken, unbroken};
    use quorate_gate::checks::{Budget, Check, Context, Search};
    use quorate_models::Stopper;
    use std::time::Duration;

    #[test]
    fn a_real_run_shows_that_an_edit_leaves_the_protocol() {
        let search = Search::named("pair").adapted(|bounds| bounds.wipes = 1);
        let check = Check::search("", Search { property: Some("CommittedDurable"), ..search });
        let budget = Budget::begin(Duration::MAX, Stopper::default());
        let outcome = check.run(&Default::default(), &Context::new(&budget, 1, &|_| {}));

        let text = broken(outcome.ending.finding().expect("a violation"));
        assert!(text.starts_with("The edit leaves the protocol that quorate proves"), "{text}");
        let (_, reason) = text.split_once("CommittedDurable:").expect(&text);
        assert!(reason.contains("index"), "{text}");
    }

    #[test]
    fn only_checks_that_have_ended_with_a_verdict_clear_an_edit() {
        let text = |checks, ended, undecided: Option<&str>| {
            let mut rules = OwnRules::default();
            rules.checks = checks;
            rules.ended = ended;
            rules.undecided = undecided.map(str::to_owned);
            unbroken(&rules)
        };
        assert!(text(2, 2, None).starts_with("2 short checks found no violation"));
        assert!(text(0, 0, None).starts_with("INCOMPLETE"));
        assert!(text(2, 1, None).ends_with("but 1 of 2 short checks did not end"));
        assert!(text(2, 2, Some("why")).ends_with("but a check has no verdict: why"));
    }
}
