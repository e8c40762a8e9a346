//! The search of one model, and the test that it is not vacuous.

mod shortcut;

pub use shortcut::Shortcut;

use super::{Absence, Context, Discovery, Ending, Finding, Outcome};
use quorate_cluster::ActionKind;
use quorate_models::{
    Bounds, Calm, CheckOutcome, Engine, Limits, ModelCheck, Named, Safeguards, Verdict, Witness,
    default_memory_limit,
};
use quorate_specification::custom::Properties;
use quorate_specification::{Transition, Violation};

/// An exhaustive check that `quorate check` can repeat.
#[derive(Clone, Debug)]
pub struct Search {
    /// The named model that it begins with. Its goals and counts apply only to its own bounds.
    pub model: Named,
    /// The bounds of the search.
    pub bounds: Bounds,
    /// The selected built-in property or group, unless all are checked. It is never one of the
    /// refinement.
    pub property: Option<&'static str>,
    /// The search engine.
    pub engine: Engine,
    /// The calm networks, if it checks Convergence.
    pub convergence: Option<Calm>,
    /// The rules that servers use in those networks.
    pub safeguards: Safeguards,
    /// Whether the cluster must also recover while a minority stays down.
    pub minority_down: bool,
    /// The number of states at which it stops.
    pub state_limit: Option<u64>,
    /// What must happen in it, besides the goals of the model.
    pub required: Vec<Requirement>,
    /// How the product search tries first, if it does.
    pub shortcut: Option<Shortcut>,
}

/// Something that must happen in a search.
#[derive(Clone, Copy, Debug)]
pub struct Requirement {
    /// The name under which a vacuous search misses it.
    pub name: &'static str,
    /// What shows that it has happened.
    pub evidence: Evidence,
}

/// Shows that something has happened in a search.
#[derive(Clone, Copy, Debug)]
pub enum Evidence {
    /// The search has reached this goal.
    Goal(&'static str),
    /// A step has passed this test, which reads only the acting server.
    Step(fn(&Transition<'_>) -> bool),
    /// A run has this many terms, and a leader in the last. Their numbers need not be consecutive.
    Terms(u64),
    /// A server has taken or accepted an action of this kind.
    Action(ActionKind),
}

impl Search {
    /// Returns the default check of a named model.
    ///
    /// # Panics
    /// If no model has this name.
    pub fn named(name: &str) -> Search {
        let model = *quorate_models::find(name).expect("a named model");
        Search {
            model,
            bounds: model.bounds,
            property: None,
            engine: Engine::Default,
            convergence: None,
            safeguards: Safeguards::default(),
            minority_down: true,
            state_limit: None,
            required: Vec::new(),
            shortcut: None,
        }
    }

    /// Changes some bounds.
    #[must_use]
    pub fn adapted(mut self, change: impl FnOnce(&mut Bounds)) -> Search {
        change(&mut self.bounds);
        self
    }

    /// Returns the check, without the user's properties and without resources.
    pub fn model_check(&self) -> ModelCheck {
        let refinement = self.bounds.refinement && self.property.is_none();
        let mut check = ModelCheck::named(&self.model)
            .bounds(Bounds { refinement, ..self.bounds })
            .engine(self.engine)
            .property(self.property)
            .safeguards(self.safeguards);
        if !self.minority_down {
            check = check.recovery(true).minority_down(false);
        }
        if let Some(calm) = self.convergence {
            check = check.convergence(calm);
        }
        check
    }

    pub(super) fn run(&self, properties: &Properties, context: &Context<'_>) -> Outcome {
        let time = Some(context.limit);
        let with_resources = || {
            self.model_check()
                .properties(properties)
                .threads(context.threads)
                .limits(Limits { time, states: self.state_limit, memory: default_memory_limit() })
                .begun(context.begun)
                .stopper(context.stopper.clone())
        };
        if let Some(shortcut) = self.shortcut
            && let Some(outcome) = shortcut.outcome(self, &with_resources, context)
        {
            return outcome;
        }

        let mut check = with_resources();
        // The covering search cannot judge a Rust property that reads the messages in flight.
        if self.engine == Engine::Covering && properties.reading_messages().is_some() {
            check = check.engine(Engine::DepthFirst);
        }

        let mut witnesses = Vec::new();
        for Requirement { name, evidence } in &self.required {
            if let Evidence::Step(is_wanted) = evidence {
                let witness = Witness::new(*is_wanted);
                check = check.witness(witness.clone());
                witnesses.push((*name, witness));
            }
        }

        // One search need not test each formula, so the caller judges that after all of them.
        match check.run_despite_unchecked(&mut |now| context.watch(now.search.counts.distinct)) {
            Ok(checked) => Outcome {
                contradictions: checked.contradictions.clone(),
                ..Outcome::new(self.ending(&checked, &witnesses), checked.report.counts.distinct)
            },
            Err(error) => Outcome::new(Ending::Undecided(error), 0),
        }
    }

    fn ending(&self, checked: &CheckOutcome, witnesses: &[(&str, Witness)]) -> Ending {
        let report = &checked.report;
        match &report.verdict {
            Verdict::Violated(found) => Ending::Violated(Box::new(Finding {
                violation: Violation { property: found.property, why: found.why.clone() },
                script: found.script.clone(),
                discovery: Discovery::Search((**found).clone()),
            })),
            Verdict::Incomplete(reason) => Ending::Stopped(*reason),
            Verdict::CountChanged(recorded) => {
                Ending::CountChanged(*recorded, Box::new(checked.clone()))
            }
            Verdict::Vacuous => Ending::Vacuous(Absence::Events(report.missing.clone())),
            Verdict::Exhausted => {
                let pass = if checked.product.is_some() { Ending::Safe } else { Ending::Exhausted };
                Ending::unless_missing(pass, self.missing(checked, witnesses))
            }
        }
    }

    /// Returns the names of the requirements that a finished search has not met.
    fn missing(&self, checked: &CheckOutcome, witnesses: &[(&str, Witness)]) -> Vec<&'static str> {
        let is_met = |requirement: &Requirement| match requirement.evidence {
            Evidence::Goal(goal) => checked.report.reached.contains(&goal),
            Evidence::Terms(count) => checked.terms.is_some_and(|seen| seen.until_leader >= count),
            Evidence::Action(kind) => checked.report.fired[kind as usize] > 0,
            Evidence::Step(_) => witnesses
                .iter()
                .any(|(name, witness)| *name == requirement.name && witness.has_seen()),
        };
        let missing = self.required.iter().filter(|requirement| !is_met(requirement));
        missing.map(|requirement| requirement.name).collect()
    }
}
