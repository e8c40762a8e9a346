//! Runs a product search, lets an exact search decide its suspicion, and computes the verdict.
//!
//! **The promise: only a finished search passes, and only a run of the exact model fails.** The chapter
//! in `models/checker/product/mod.rs` explains the search.

use crate::check::goal_searches::Part;
use crate::check::limits::memory_used;
use crate::check::search::{self, POLL_INTERVAL};
use crate::check::{covering, goal_searches};
use crate::fast::Guide;
use crate::model::assumptions::Scope;
use crate::product::{self, Brake, Halt, KeptVotes, Product, Tally};
use crate::{
    ASSERTIONS, Bounds, CheckOutcome, CheckProgress, Counts, CoveringError, Engine, Limits, Mode,
    Named, Options, ProductAttempt, ProductCounts, ProductError, ProductOutcome, ProductPhase,
    Progress, Report, SYMMETRY, StopReason, Verdict,
};
use quorate_cluster::ActionKind;
use quorate_specification::custom::Properties;
use quorate_specification::properties::{PROPERTIES, PropertyInfo};
use quorate_specification::recovery::Possibility;
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Instant;

/// The limits of states within which exact searches look for a run that tests the selected property.
const WITNESS_STATES: [u64; 3] = [2_000, 100_000, 5_000_000];

/// Returns what the options ask for that the product search cannot do, if there is anything.
pub(super) fn unsupported(bounds: &Bounds, options: &Options) -> Option<&'static str> {
    // Each field is named, so that a new option cannot be ignored.
    let Options {
        mode,
        validate,
        property,
        extra_check,
        goal,
        checkpoint,
        // The search takes these as they are, or passes them to the exact search.
        threads: _,
        limits: _,
        begun: _,
        stopper: _,
        witnessed_actions: _,
        // The builder knows whether the user has asked for recovery. It sets the others itself.
        recovery: _,
        minority_down: _,
        engine: _,
        required: _,
        recorded: _,
        reductions: _,
    } = options;

    let requests = [
        (bounds.mode(*mode) == Mode::Plain, "plain mode"),
        (*validate || *property == Some(SYMMETRY), "the validation of symmetry"),
        (property.and_then(Possibility::named).is_some(), "tests of recovery"),
        (bounds.compares(*property) || extra_check.is_some(), "refinement"),
        (goal.is_some(), "goals"),
        (checkpoint.is_some(), "checkpoints"),
    ];
    let asked = requests.into_iter().find_map(|(is_asked, what)| is_asked.then_some(what));
    asked.or_else(|| product::unsupported(bounds, &selected(options)))
}

fn selected(options: &Options) -> Vec<&'static PropertyInfo> {
    PROPERTIES.iter().filter(|property| property.is_selected(options.property)).collect()
}

/// Receives the progress of a search.
pub(super) type Watch<'a> = &'a mut dyn FnMut(&CheckProgress);

/// A check with the product search. Nothing in its options is [`unsupported`].
pub(super) struct ProductCheck<'a> {
    pub(super) scope: &'a Scope,
    pub(super) options: &'a Options,
    /// The named model, if the check has its bounds.
    pub(super) model: Option<Named>,
    /// Runs an exact search with other bounds, which makes assumptions of its own.
    pub(super) search_part: fn(Part<'_>, &Options, Watch<'_>) -> Option<Report>,
    /// The counts that the search must find.
    pub(super) recorded: Option<ProductCounts>,
    /// The steps of the core after which it gives up.
    pub(super) step_limit: Option<u64>,
    pub(super) watch: Watch<'a>,
}

/// The end of one product search.
struct Searched {
    /// `None` if its thread has panicked.
    result: Option<Result<(), Halt>>,
    /// The groups that lead to a suspicion.
    guide: Guide,
    counts: ProductCounts,
    /// The highest memory.
    memory: Option<u64>,
}

impl ProductCheck<'_> {
    /// Runs the check. After a contradiction, the caller must discard the outcome.
    pub(super) fn run(mut self) -> Result<CheckOutcome, ProductError> {
        if let Some(report) = self.options.refusal(&self.scope.bounds, &Properties::default()) {
            return Ok(CheckOutcome::of(Engine::Product, report));
        }

        let begun = Instant::now();
        let Searched { result, guide, counts, memory } = self.search_with_enough_votes();
        let mut product = ProductOutcome { counts, ..ProductOutcome::default() };
        let stopped_by = self.options.stopper.reason().unwrap_or(StopReason::Interrupted);
        let mut outcome = match result {
            Some(Ok(())) => outcome_of(Verdict::Exhausted, counts),
            Some(Err(Halt::Suspicion(property))) => {
                product.suspicion = Some(property);
                self.decide(property, guide)
                    .map_err(|why| ProductError::Undecided(property, why))?
            }
            Some(Err(Halt::Stopped | Halt::Contradicted)) => {
                outcome_of(Verdict::Incomplete(stopped_by), counts)
            }
            Some(Err(Halt::TooLarge)) => return Err(ProductError::TooLarge),
            Some(Err(Halt::NotClosed)) => return Err(ProductError::NotClosed),
            Some(Err(Halt::NeedsOldVotes)) => unreachable!("the second search forgets no votes"),
            None => outcome_of(Verdict::Incomplete(StopReason::Panicked), counts),
        };

        if matches!(outcome.report.verdict, Verdict::Exhausted) {
            self.confirm_pass(&mut outcome, &mut product);
        }
        outcome.report.elapsed = begun.elapsed();
        outcome.report.memory = outcome.report.memory.max(memory);
        Ok(CheckOutcome { product: Some(product), ..outcome })
    }

    /// Runs only the product search, and leaves everything but a pass to the caller.
    pub(super) fn attempt(mut self) -> ProductAttempt {
        if self.options.refusal(&self.scope.bounds, &Properties::default()).is_some() {
            return ProductAttempt::Unsuitable;
        }

        let Searched { result, counts, .. } = self.search_with_enough_votes();
        let stopped_by = self.options.stopper.reason().unwrap_or(StopReason::Interrupted);
        match result {
            Some(Ok(())) => ProductAttempt::Safe(counts),
            Some(Err(Halt::Suspicion(_))) => ProductAttempt::Suspicion,
            Some(Err(Halt::Contradicted)) => {
                ProductAttempt::Contradicted(self.scope.contradiction().expect("the scope has it"))
            }
            Some(Err(Halt::TooLarge)) => ProductAttempt::Unsuitable,
            Some(Err(Halt::Stopped)) => ProductAttempt::Stopped(stopped_by),
            // A bug in the checker must not go unnoticed.
            Some(Err(Halt::NotClosed | Halt::NeedsOldVotes)) | None => {
                ProductAttempt::Stopped(StopReason::Panicked)
            }
        }
    }

    /// Searches with as few votes as the properties allow, and again with all if the core needs them.
    fn search_with_enough_votes(&mut self) -> Searched {
        let searched = self.search(KeptVotes::needed(&self.scope.bounds, &selected(self.options)));
        if searched.result == Some(Err(Halt::NeedsOldVotes)) {
            return self.search(KeptVotes::All);
        }
        searched
    }

    /// Searches on another thread, while this one reports the progress and watches the limits.
    fn search(&mut self, votes: KeptVotes) -> Searched {
        let begun = Instant::now();
        let brake = Brake {
            stopper: self.options.stopper.clone(),
            member_limit: self.options.limits.states,
            step_limit: self.step_limit,
            tally: Arc::default(),
        };
        let tally = Arc::clone(&brake.tally);
        let mut product = Product::new(self.scope, &selected(self.options), votes, brake);
        let mut memory = self.observe(&tally, begun);

        // Nothing is sent on this channel. It disconnects when the search ends, even by a panic.
        let (running, ended) = mpsc::channel::<()>();
        let joined = thread::scope(|scope| {
            let worker = scope.spawn(|| {
                let _running = running;
                let result = product.run();
                let is_suspicion = matches!(result, Err(Halt::Suspicion(_)));
                (result, if is_suspicion { product.guide() } else { Guide::default() })
            });
            while ended.recv_timeout(POLL_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                memory = memory.max(self.observe(&tally, begun));
            }
            worker.join().ok()
        });

        let (result, guide) = joined.unzip();
        if matches!(result, Some(Ok(()) | Err(Halt::Stopped))) {
            // Freeing the tables takes seconds, and no large search needs their memory.
            let _ = thread::Builder::new().spawn(|| drop(product));
        }
        Searched { result, guide: guide.unwrap_or_default(), counts: tally.counts(), memory }
    }

    /// Reports the progress, and stops the search at a limit. Returns the memory in use.
    fn observe(&mut self, tally: &Tally, begun: Instant) -> Option<u64> {
        let counts = tally.counts();
        let phase = match tally.retested() {
            0 => ProductPhase::Groups(counts),
            tested => ProductPhase::Closure { tested, groups: counts.groups },
        };
        let states = Counts { distinct: counts.members, generated: 0 };
        let progress = Progress::new(states, memory_used(), begun.elapsed());
        (self.watch)(&CheckProgress { product: Some(phase), ..CheckProgress::of(progress) });

        let stopper = &self.options.stopper;
        let interrupt = stopper.is_interrupted().then_some(StopReason::Interrupted);
        if let Some(reason) = interrupt.or(search::exceeded_limit(self.options, &progress, 0)) {
            stopper.stop(reason);
        }
        progress.memory
    }

    /// Looks for a run that violates a property: first within the guide, and then among all states.
    fn decide(
        &mut self,
        property: &'static str,
        guide: Guide,
    ) -> Result<CheckOutcome, CoveringError> {
        let options = &Options { engine: Engine::Covering, recorded: None, ..self.options.clone() };
        let phase = Some(ProductPhase::Deciding(property));
        let watch =
            &mut |now: &CheckProgress| (self.watch)(&CheckProgress { product: phase, ..*now });

        let guided = covering::run_guided(self.scope, options, &guide, watch)?;
        match guided.report.verdict {
            Verdict::Violated(_) | Verdict::Incomplete(_) => Ok(guided),
            _ => covering::run(self.scope, options, &Properties::default(), None, watch),
        }
    }

    /// Shows that a pass is not vacuous, and compares its counts with the recorded ones.
    fn confirm_pass(&mut self, outcome: &mut CheckOutcome, product: &mut ProductOutcome) {
        let report = &mut outcome.report;
        if let Some(model) = self.model.filter(Named::uses_product_by_default) {
            self.show_goals(&model, report, product);
            if !matches!(report.verdict, Verdict::Exhausted) {
                return;
            }
        }

        // An exact search has goals of its own, and has left the groups unfinished.
        if product.suspicion.is_some() {
            return;
        }
        if let Some(recorded) = self.recorded
            && recorded != product.counts
        {
            report.verdict = Verdict::CountChanged(recorded.groups);
            product.changed_from = Some(recorded);
        } else if let Err(reason) = self.witness(&mut product.witnessed, &mut report.fired) {
            report.verdict = Verdict::Incomplete(reason);
        }
    }

    /// Requires real runs that reach the goals of a model: its story, or else those of exact
    /// searches.
    fn show_goals(&mut self, model: &Named, report: &mut Report, product: &mut ProductOutcome) {
        if let Some(story) = model.story() {
            match story.replay_within(self.scope) {
                Ok(goals) => {
                    product.witnessed = goals;
                    product.story = Some(story.name);
                }
                Err(why) => {
                    report.verdict = Verdict::Vacuous;
                    report.missing = vec![story.name];
                    product.story_error = Some(why);
                }
            }
            return;
        }

        let search_part = &mut |part: Part<'_>| (self.search_part)(part, self.options, self.watch);
        match goal_searches::search(model, search_part) {
            Ok(shown) if shown.missing.is_empty() => {
                product.witnessed = shown.reached;
                product.has_searched_goals = true;
            }
            Ok(shown) => {
                report.verdict = Verdict::Vacuous;
                report.missing = shown.missing;
            }
            Err(reason) => report.verdict = Verdict::Incomplete(reason),
        }
    }

    /// Adds the goals and the actions of short exact searches, until they show the subject of the
    /// selected property, and each action that was asked for. The groups cannot, because they
    /// include unreachable states.
    fn witness(
        &mut self,
        goals: &mut Vec<&'static str>,
        fired: &mut [u64; ActionKind::COUNT],
    ) -> Result<(), StopReason> {
        let no_formulas = &Properties::default();
        for states in WITNESS_STATES {
            let has_subject = no_formulas.missing_subject(self.options.property, goals).is_none();
            let mut actions = self.options.witnessed_actions.iter();
            if has_subject && actions.all(|kind| fired[*kind as usize] > 0) {
                break;
            }

            let options = Options {
                engine: Engine::Covering,
                property: Some(ASSERTIONS),
                limits: Limits { states: Some(states), ..self.options.limits },
                stopper: self.options.stopper.follow_up(),
                recorded: None,
                ..self.options.clone()
            };
            // Without a witness, the property counts as untested.
            let Ok(found) = covering::run(self.scope, &options, no_formulas, None, self.watch)
            else {
                break;
            };
            goals.extend(found.report.reached);
            *fired = found.report.fired;
            match found.report.verdict {
                Verdict::Incomplete(StopReason::States(_)) => {}
                Verdict::Incomplete(reason) => return Err(reason),
                _ => break,
            }
        }
        Ok(())
    }
}

/// Returns the outcome of a product search. It has no goals, because a goal in a group may be unreachable.
fn outcome_of(verdict: Verdict, counts: ProductCounts) -> CheckOutcome {
    let counts = Counts { distinct: counts.members, generated: 0 };
    CheckOutcome::of(Engine::Product, Report { verdict, counts, ..Report::unchecked(Vec::new()) })
}
