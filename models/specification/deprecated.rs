//! The names that release 833d06f has for the items of this crate.

#![expect(missing_docs, reason = "each note names the item that an alias stands for")]

use crate::{
    Abstract, AbstractServer, CheckedCluster, Exercised, ExtraCheck, GOALS, Goal, PropertyInfo,
    Refinement, Transition, Violation, refine,
};
use quorate_cluster::{Cluster, Command};

pub use crate::ExtraCheck as StepCheck;
pub use crate::properties::ServerChange;
pub use crate::reachability::{newly_seen, seen_in};

#[deprecated(note = "use `AbstractServer`")]
pub type Node<C> = AbstractServer<C>;
#[deprecated(note = "use `Goal`")]
pub type Reachability = Goal;
#[deprecated(note = "use `CheckedCluster`")]
pub type Watched = CheckedCluster;
#[deprecated(note = "use `GOALS`")]
pub const WITNESSES: &[Goal] = GOALS;

#[deprecated(note = "use `refine`")]
pub fn refine_beside(
    state: &mut Abstract<Command>,
    transition: &Transition<'_>,
    extra_check: Option<&dyn ExtraCheck>,
) -> Result<Exercised, Violation> {
    refine(state, transition, extra_check)
}

impl Refinement {
    #[deprecated(note = "use `check`")]
    pub fn check_beside(
        &mut self,
        transition: &Transition<'_>,
        extra_check: Option<&dyn ExtraCheck>,
    ) -> Result<Exercised, Violation> {
        self.check(transition, extra_check)
    }
}

#[doc(hidden)]
impl Abstract<Command> {
    #[deprecated(note = "use `reconstruct`")]
    pub fn assumed_of(cluster: &Cluster) -> Abstract<Command> {
        Abstract::reconstruct(cluster)
    }
}

#[doc(hidden)]
impl PropertyInfo {
    #[deprecated(note = "use `is_selected`")]
    pub fn is_asked(&self, selection: Option<&str>) -> bool {
        self.is_selected(selection)
    }
}

#[deprecated(note = "use `reachability`")]
pub mod witnesses {
    pub use crate::reachability::{
        GOALS as WITNESSES, Goal as Reachability, find, in_set, missing_from, newly_seen,
        possible_in, seen_in,
    };
}

#[deprecated(note = "use the crate `quorate-linearizability`")]
pub mod linearizability {
    pub use quorate_linearizability::append_log::{
        AppendLog as CommandLog, Numbers as Commands, Request as LogOperation,
    };
    pub use quorate_linearizability::key_value::{
        Bytes, Contents, KeyValue, Request, Response as Answer, bytes,
    };
    pub use quorate_linearizability::{
        Access as Trace, BUDGET, Effect as Left, History, Object, Operation, OperationId as Call,
        RecordError as CannotRecord, Refutation, Verdict, check,
    };
}
