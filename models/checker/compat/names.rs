//! The names that release 833d06f has for the items of this crate.

#![expect(
    missing_docs,
    non_upper_case_globals,
    reason = "each note names the item that an alias stands for"
)]

use crate::fast::FastModel;
use crate::{
    Bounds, BudgetUse, Counts, Coverage, Kind, Mode, PlainModel, SearchStatus, Stopper, count_line,
};
use quorate_cluster::Setup;
use quorate_specification::ExtraCheck;
use std::sync::Arc;

#[deprecated(note = "use `BudgetUse`")]
pub type Spent = BudgetUse;
#[deprecated(note = "use `SearchStatus`")]
pub type Tracker = SearchStatus;

#[deprecated(note = "use `count_line`")]
pub fn counts_line(name: &str, mode: Mode, counts: Counts) -> String {
    count_line(name, mode, counts.distinct)
}

#[doc(hidden)]
impl Bounds {
    #[deprecated(note = "use `setup`")]
    pub fn setting(&self) -> Setup {
        self.setup()
    }
}

#[doc(hidden)]
impl Coverage {
    #[deprecated(note = "use `empty`")]
    pub const fn of_nothing(runs: u64, compared: u64) -> Coverage {
        Coverage::empty(runs, compared)
    }
}

#[doc(hidden)]
impl Kind {
    #[deprecated(note = "use `Kind::Goal`")]
    pub const Witness: Self = Self::Goal;
}

#[doc(hidden)]
impl Stopper {
    #[deprecated(note = "use `follow_up`")]
    pub fn beside(&self) -> Stopper {
        self.follow_up()
    }
}

#[doc(hidden)]
impl SearchStatus {
    #[deprecated(note = "use `may_continue`")]
    pub fn may_go_on(&self) -> bool {
        self.may_continue()
    }
}

#[doc(hidden)]
impl PlainModel {
    #[deprecated(note = "use `with_extra_check`")]
    pub fn with_opinion(self, extra_check: Option<Arc<dyn ExtraCheck>>) -> Self {
        self.with_extra_check(extra_check)
    }

    #[deprecated(note = "use `status`")]
    pub const fn tracker(&self) -> &SearchStatus {
        self.status()
    }
}

#[doc(hidden)]
impl FastModel {
    #[deprecated(note = "use `with_extra_check`")]
    pub fn with_opinion(self, extra_check: Option<Arc<dyn ExtraCheck>>) -> Self {
        self.with_extra_check(extra_check)
    }
}

pub(crate) mod fast {
    use crate::fast::Reductions;

    #[deprecated(note = "use `Reductions`")]
    pub type Tricks = Reductions;
}

pub(crate) mod simulation {
    use crate::simulation::SimulationResult;

    #[deprecated(note = "use `SimulationResult`")]
    pub type Outcome = SimulationResult;
}

pub(crate) mod inductive {
    use crate::inductive::{
        Case, CheckedStep, InductionResult, Plan, Rejected, Table, check_one, check_step,
        random_case,
    };
    use quorate_cluster::Action;
    use quorate_specification::Violation;

    #[deprecated(note = "use `CheckedStep`")]
    pub type Looked = CheckedStep;
    #[deprecated(note = "use `InductionResult`")]
    pub type Outcome = InductionResult;
    #[deprecated(note = "use `Rejected`")]
    pub type TurnedAway = Rejected;
    #[deprecated(note = "use `quorate_specification::INVARIANT`")]
    pub const INVARIANT: &str = quorate_specification::INVARIANT;
    #[deprecated(note = "use the last index of a `Table`")]
    pub const MOST: usize = size_of::<Table>() / size_of::<u64>() - 1;

    #[deprecated(note = "use `random_case`")]
    pub fn make_case(plan: &Plan, number: u64) -> Result<Case, Rejected> {
        random_case(plan, number)
    }

    #[deprecated(note = "use `check_one`")]
    pub fn look_at_one(plan: &Plan, number: u64) -> InductionResult {
        check_one(plan, number)
    }

    #[deprecated(note = "use `check_step`")]
    pub fn look_at(
        case: &Case,
        action: &Action,
        without: Option<&str>,
    ) -> Result<CheckedStep, Violation> {
        check_step(case, action, without)
    }
}
