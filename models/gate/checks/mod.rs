//! Single checks as values: a search, a simulation or an inductive check.
//!
//! The gate and `quorate ci` are both lists of such checks.

mod context;
mod induction;
mod outcome;
mod search;
mod simulation;

pub use context::{Activity, Budget, Context};
pub use induction::Induction;
pub use outcome::{Absence, Discovery, Ending, Finding, NotRun, Outcome};
pub use search::{Evidence, Requirement, Search, Shortcut};
pub use simulation::Simulation;

use quorate_specification::custom::Properties;

/// A check, with all that it needs to run on any thread.
#[derive(Clone, Debug)]
pub struct Check {
    /// The name under which reports list it.
    pub name: String,
    /// What it does.
    pub work: Work,
    /// The properties of the user that it checks too.
    pub own_properties: OwnProperties,
}

/// What a check does.
#[derive(Clone, Debug)]
pub enum Work {
    /// It explores a model.
    Search(Box<Search>),
    /// It performs random actions.
    Simulation(Simulation),
    /// It takes single steps from generated states.
    Induction(Induction),
}

/// A selection of the user's properties.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OwnProperties {
    /// None of them.
    None,
    /// All but the temporal formulas.
    Safety,
    /// All of them.
    All,
}

impl Check {
    /// Returns a search that includes the user's safety properties.
    pub fn search(name: &str, search: Search) -> Check {
        let work = Work::Search(Box::new(search));
        Check { name: name.into(), work, own_properties: OwnProperties::Safety }
    }

    /// Returns a simulation that includes the user's safety properties.
    pub fn simulation(name: &str, simulation: Simulation) -> Check {
        let work = Work::Simulation(simulation);
        Check { name: name.into(), work, own_properties: OwnProperties::Safety }
    }

    /// Returns an inductive check, which takes no properties of the user.
    pub fn induction(name: &str, induction: Induction) -> Check {
        let work = Work::Induction(induction);
        Check { name: name.into(), work, own_properties: OwnProperties::None }
    }

    /// Selects other properties of the user.
    #[must_use]
    pub fn with(self, own_properties: OwnProperties) -> Check {
        Check { own_properties, ..self }
    }

    /// Returns the search, if the check is one.
    pub fn as_search(&self) -> Option<&Search> {
        match &self.work {
            Work::Search(search) => Some(search),
            Work::Simulation(_) | Work::Induction(_) => None,
        }
    }

    /// Changes the search, if the check is one.
    pub fn adapt_search(&mut self, change: impl FnOnce(&mut Search)) {
        if let Work::Search(search) = &mut self.work {
            change(search);
        }
    }

    /// Runs the check, with its selection of the user's `properties`.
    pub fn run(&self, properties: &Properties, context: &Context<'_>) -> Outcome {
        let properties = &match self.own_properties {
            OwnProperties::None => Properties::default(),
            OwnProperties::Safety => properties.without_temporal(),
            OwnProperties::All => properties.clone(),
        };
        let outcome = match &self.work {
            Work::Search(search) => search.run(properties, context),
            Work::Simulation(simulation) => simulation.run(properties, context),
            Work::Induction(induction) => induction.run(context),
        };
        Outcome { elapsed: context.begun.elapsed(), ..outcome }
    }
}
