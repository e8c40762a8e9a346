//! Repeats a search without the property that has ended it.
//!
//! A search ends at its first violation. It can drop any formula, but checks either all built-in
//! properties or one. So once a built-in one fails, each open property gets a search of its own.

use super::Run;
use super::progress::ProgressPrinter;
use super::resolved::Resolved;
use super::verdicts::PropertyVerdict;
use crate::cli::report::end_to_end::Resources;
use crate::cli::report::invariants;
use quorate_models::{CheckError, CheckOutcome, Verdict, property_names};
use quorate_specification::convergence::CONVERGENCE;
use quorate_specification::custom::{BUILT_IN, EVALUATION, Properties};

type Searched = Result<CheckOutcome, CheckError>;

impl Run<'_> {
    /// Follows the first search with those that `--continue` or a whole specification needs.
    /// Formulas without a verdict become unchecked in `custom`.
    ///
    /// Returns the first search with a violation, or else the last one.
    pub(super) fn repeat(
        &self,
        mut last: Searched,
        resources: &Resources,
        custom: &mut Properties,
    ) -> (Searched, Vec<PropertyVerdict>) {
        let Run { arguments, .. } = *self;
        let (mut open, mut first, mut verdicts) = (custom.clone(), None, Vec::new());
        let is_wanted = arguments.continues || custom.is_specification();
        if !is_wanted || arguments.property.is_some() || arguments.checkpoint.is_some() {
            return (last, verdicts);
        }
        loop {
            if let Some((name, why)) = undecided(&last).filter(|(name, _)| open.contains(name)) {
                custom.give_up(&name, &why);
                open.give_up(&name, &why);
                invariants::warn_of_unchecked(&[(name, why)]);
            } else if !arguments.continues {
                return (last, verdicts);
            } else if let Some(name) = violated(&last) {
                verdicts.push(PropertyVerdict::of(name, &last, custom));
                if !open.contains(name) {
                    self.search_each(&open, name, resources, &mut verdicts);
                    break;
                }
                open.give_up(name, "violated");
                first.get_or_insert(last);
            } else {
                let names = open.names().chain([BUILT_IN]);
                verdicts.extend(names.map(|name| PropertyVerdict::of(name, &last, custom)));
                break;
            }
            last = Run { custom: &open, ..self.clone() }.search_again(resources);
        }
        (first.unwrap_or(last), verdicts)
    }

    /// Searches for each open formula, and for each built-in property but the violated one.
    fn search_each(
        &self,
        open: &Properties,
        violated: &str,
        resources: &Resources,
        verdicts: &mut Vec<PropertyVerdict>,
    ) {
        let is_asked = |name: &str| name != CONVERGENCE || self.arguments.asks_for_convergence();
        let built_in = property_names().filter(|name| *name != violated && is_asked(name));
        let own = open.names().map(|name| (name, open.select(Some(name))));
        for (name, custom) in own.chain(built_in.map(|name| (name, Properties::default()))) {
            let is_liveness = name == CONVERGENCE || custom.temporal().next().is_some();
            let arguments = &self.arguments.only(name, is_liveness);
            let resolved = &Resolved::new(arguments, &self.resolved.model);
            let run = Run { arguments, resolved, custom: &custom, ..self.clone() };
            let result = run.search_again(resources);
            // A search misses a property that the other options exclude.
            if !result.as_ref().is_ok_and(|outcome| outcome.report.missing.contains(&name)) {
                verdicts.push(PropertyVerdict::of(name, &result, &custom));
            }
        }
    }

    fn search_again(&self, resources: &Resources) -> Searched {
        let check = self.check(resources).stopper(resources.stopper.follow_up());
        let mut printer = ProgressPrinter::new(None);
        check.run_despite_unchecked(&mut move |progress| printer.show(progress))
    }
}

fn violated(result: &Searched) -> Option<&'static str> {
    let Verdict::Violated(found) = &result.as_ref().ok()?.report.verdict else { return None };
    Some(found.property)
}

/// Returns the property that has ended a search without a verdict, and the reason.
fn undecided(result: &Searched) -> Option<(String, String)> {
    let text = match result.as_ref().map(|outcome| &outcome.report.verdict) {
        Ok(Verdict::Violated(found)) if found.property == EVALUATION => found.why.clone(),
        Err(error @ CheckError::Liveness(..)) => error.to_string(),
        _ => return None,
    };
    // Both texts begin with the name.
    text.split_once(": ").map(|(name, why)| (name.to_owned(), why.to_owned()))
}
